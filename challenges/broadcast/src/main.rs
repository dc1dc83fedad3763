//! The `broadcast` binary. It runs the hardened solution, unless `--strategy` selects another program.
//!
//! Read `simple.rs` first. The hardened solution stores its values in `hardened/mod.rs`, and spreads them through the
//! star in `challenges/dissemination/src/lib.rs`.

use std::process::ExitCode;
use std::time::Duration;

use broadcast::{Pace, Strategy};
use challenge_cli::DataDir;
use clap::{Parser, ValueEnum};

/// Challenges 3a to 3e: a node that broadcasts every value to all other nodes.
#[derive(Parser)]
struct Arguments {
    /// The step of the lesson, or the solution, to run.
    #[arg(long, visible_alias = "policy", value_enum, default_value = "hardened")]
    strategy: Strategy,
    /// Milliseconds within which every value reaches every node, if there are no faults. A longer time saves
    /// messages. Used by --strategy hardened. [default: 600]
    #[arg(long, value_name = "MS", value_parser = clap::value_parser!(u64).range(1..))]
    max_latency: Option<u64>,
    /// A named trade-off between message count and latency, in place of --max-latency. Used by --strategy hardened.
    #[arg(
        long,
        value_enum,
        default_value = "balanced",
        conflicts_with = "max_latency"
    )]
    profile: Profile,
    #[command(flatten)]
    data_dir: DataDir,
}

#[derive(Clone, Copy, ValueEnum)]
enum Profile {
    /// The same as --max-latency 1700, for challenge 3e.
    Frugal,
    /// The same as --max-latency 600, for challenge 3d.
    Balanced,
    /// Lowest latency. Sends each value directly to every node.
    Swift,
}

fn main() -> ExitCode {
    let arguments = challenge_cli::parse_with(|arguments: &Arguments, option| {
        arguments.strategy == Strategy::Durable && option == "data-dir"
    });
    let pace = match (arguments.max_latency, arguments.profile) {
        (Some(limit_ms), _) => Pace::MaxLatency(Duration::from_millis(limit_ms)),
        (None, Profile::Frugal) => Pace::FRUGAL,
        (None, Profile::Balanced) => Pace::BALANCED,
        (None, Profile::Swift) => Pace::Direct,
    };
    glomers::run(move |cx| {
        arguments.data_dir.apply(cx);
        arguments.strategy.node(cx, pace)
    })
}
