//! The `kafka` binary. It runs the hardened solution, unless `--strategy` selects another program.
//!
//! Read `simple.rs` first. `hardened/mod.rs` has a map of the hardened solution.

use std::process::ExitCode;
use std::time::Duration;

use challenge_cli::DataDir;
use clap::{Parser, value_parser};
use kafka::{Settings, Strategy};

/// Challenges 5a to 5c: a Kafka-style replicated log. Start all nodes with the same options.
#[derive(Parser)]
struct Arguments {
    /// The step of the lesson, or the solution, to run.
    #[arg(long, visible_alias = "policy", value_enum, default_value = "hardened")]
    strategy: Strategy,
    /// Number of nodes that must store a message before it is acknowledged. Used by --strategy hardened.
    /// [default: half of the nodes, rounded up, and at least 3]
    #[arg(long, allow_negative_numbers = true, value_name = "COUNT", value_parser = value_parser!(u32).range(1..))]
    replicas: Option<u32>,
    /// Number of replicas with which writes go on after others have failed. The loss of that many disks can lose
    /// acknowledged writes. Used by --strategy hardened.
    /// [default: half of the nodes, rounded up, at least 2, and at most --replicas]
    #[arg(long, allow_negative_numbers = true, value_name = "COUNT", value_parser = value_parser!(u32).range(1..))]
    min_in_sync: Option<u32>,
    /// Maximum time that a write is delayed for batching. Used by --strategy hardened.
    #[arg(long, allow_negative_numbers = true, value_name = "MILLISECONDS", default_value_t = 5, value_parser = value_parser!(u64).range(..=500))]
    budget_ms: u64,
    #[command(flatten)]
    data_dir: DataDir,
}

fn main() -> ExitCode {
    let arguments = challenge_cli::parse_with(|arguments: &Arguments, option| {
        arguments.strategy == Strategy::Durable && option == "data-dir"
    });
    let settings = Settings {
        replicas: arguments.replicas.map(|count| count as usize),
        min_in_sync: arguments.min_in_sync.map(|count| count as usize),
        budget: Duration::from_millis(arguments.budget_ms),
    };
    glomers::run(move |cx| {
        arguments.data_dir.apply(cx);
        arguments.strategy.node(cx, settings)
    })
}
