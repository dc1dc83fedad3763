//! The `g-set` binary. It runs the hardened solution, unless `--strategy` selects another program.
//!
//! Read `simple.rs` first. The hardened solution starts in `hardened/mod.rs`, and gossips through the star in
//! `challenges/dissemination/src/lib.rs`.

use std::process::ExitCode;
use std::time::Duration;

use challenge_cli::DataDir;
use clap::Parser;
use g_set::{ROUND, Strategy};

/// A grow-only set, replicated as a CRDT, for Maelstrom's g-set workload.
#[derive(Parser)]
struct Arguments {
    /// The step of the lesson, or the solution, to run.
    #[arg(long, visible_alias = "policy", value_enum, default_value = "hardened")]
    strategy: Strategy,
    /// Milliseconds between gossip rounds. A longer interval means fewer messages and higher latency. Used by
    /// --strategy hardened.
    #[arg(long, visible_alias = "round-ms", value_name = "MS", default_value_t = ROUND.as_millis() as u64)]
    round: u64,
    #[command(flatten)]
    data_dir: DataDir,
}

fn main() -> ExitCode {
    let arguments: Arguments = challenge_cli::parse();
    let round = Duration::from_millis(arguments.round);
    glomers::run(move |cx| {
        arguments.data_dir.apply(cx);
        arguments.strategy.node(cx, round)
    })
}
