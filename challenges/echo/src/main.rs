//! The `echo` binary. It runs the hardened solution, unless `--strategy` selects another program.
//!
//! Read `simple.rs` first. The hardened solution is `hardened/mod.rs`.

use std::process::ExitCode;

use clap::Parser;
use echo::Strategy;

/// Challenge 1: a node that echoes each request.
#[derive(Parser)]
struct Arguments {
    /// The step of the lesson, or the solution, to run.
    #[arg(long, visible_alias = "policy", value_enum, default_value = "hardened")]
    strategy: Strategy,
}

fn main() -> ExitCode {
    let arguments: Arguments = challenge_cli::parse();
    match arguments.strategy {
        Strategy::ByHand => match echo::by_hand::run() {
            Ok(()) => ExitCode::SUCCESS,
            Err(error) => {
                eprintln!("{error}");
                ExitCode::FAILURE
            }
        },
        strategy => glomers::run(move |_| strategy.node()),
    }
}
