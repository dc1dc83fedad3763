//! The `txn-rw-register` binary. It runs the hardened solution, unless `--strategy` selects another program.
//!
//! Read `simple.rs` first. The hardened solution starts in `hardened/mod.rs`, and gossips through the star in
//! `challenges/dissemination/src/lib.rs`.

use std::process::ExitCode;
use std::time::Duration;

use challenge_cli::DataDir;
use clap::Parser;
use txn_rw_register::{ROUND, Strategy};

/// Challenges 6a to 6c: totally available transactions over registers.
#[derive(Parser)]
struct Arguments {
    /// The step of the lesson, or the solution, to run.
    #[arg(long, visible_alias = "policy", value_enum, default_value = "hardened")]
    strategy: Strategy,
    /// Milliseconds between gossip rounds. A longer interval means fewer messages and higher latency. Used by
    /// --strategy hardened.
    #[arg(long, visible_alias = "round", value_name = "MS", default_value_t = ROUND.as_millis() as u64, value_parser = clap::value_parser!(u64).range(1..))]
    round_ms: u64,
    #[command(flatten)]
    data_dir: DataDir,
}

fn main() -> ExitCode {
    let arguments = challenge_cli::parse_with(|arguments: &Arguments, option| {
        arguments.strategy == Strategy::Durable && option == "data-dir"
    });
    let round = Duration::from_millis(arguments.round_ms);
    glomers::run(move |cx| {
        arguments.data_dir.apply(cx);
        arguments.strategy.node(cx, round)
    })
}
