//! Runs a [`Flood`](bench::Flood) node.

fn main() -> std::process::ExitCode {
    glomers::run(|_| bench::Flood::default())
}
