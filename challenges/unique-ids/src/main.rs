//! The `unique-ids` binary. It runs the hardened solution, unless `--strategy` selects another program.

use clap::Parser;
use unique_ids::Strategy;

/// Challenge 2: a node that generates globally unique ids.
#[derive(Parser)]
struct Arguments {
    /// The step of the lesson, or the solution, to run.
    #[arg(long, visible_alias = "policy", value_enum, default_value = "hardened")]
    strategy: Strategy,
}

fn main() -> std::process::ExitCode {
    let Arguments { strategy } = Arguments::parse();
    glomers::run(move |cx| strategy.node(cx))
}
