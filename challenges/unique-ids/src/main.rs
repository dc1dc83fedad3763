//! The `unique-ids` binary. It runs the hardened solution, unless `--strategy` selects another program.
//!
//! Read `simple.rs` first. The hardened solution is `hardened/mod.rs`.

use std::process::ExitCode;

use clap::Parser;
use unique_ids::Strategy;

/// Challenge 2: a node that generates globally unique ids.
#[derive(Parser)]
struct Arguments {
    /// The step of the lesson, or the solution, to run.
    #[arg(long, visible_alias = "policy", value_enum, default_value = "hardened")]
    strategy: Strategy,
}

fn main() -> ExitCode {
    let arguments: Arguments = challenge_cli::parse();
    glomers::run(move |cx| arguments.strategy.node(cx))
}
