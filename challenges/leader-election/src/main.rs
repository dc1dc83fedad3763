//! The `leader-election` binary. It runs the hardened solution, unless `--strategy` selects another program.
//!
//! Read `simple.rs` first. The hardened solution starts in `hardened/mod.rs`, and elects its leader in
//! `hardened/elector/`.

use std::process::ExitCode;
use std::time::Duration;

use challenge_cli::DataDir;
use clap::error::ErrorKind;
use clap::{CommandFactory, Parser};
use leader_election::{Clock, Strategy, Timing};
use raft::StartMode;

/// A node that takes part in leader election.
#[derive(Parser)]
struct Arguments {
    /// The step of the lesson, or the solution, to run.
    #[arg(long, visible_alias = "policy", value_enum, default_value = "hardened")]
    strategy: Strategy,

    #[command(flatten)]
    data_dir: DataDir,

    /// What a node does if it has no data. The default is `infer` with --data-dir, and otherwise `found` at a first start.
    /// Used by --strategy hardened.
    #[arg(long, value_name = "MODE", value_enum)]
    start: Option<StartMode>,

    /// Lease duration in milliseconds. The other timeouts are derived from it. Used by --strategy hardened.
    #[arg(long, value_name = "MS", default_value_t = 1000, value_parser = clap::value_parser!(u64).range(10..))]
    lease: u64,

    /// Rates of the monotonic clocks of n0, n1 and so on, each from 0.1 to 10. Unlisted nodes use rate 1. Leases are
    /// unsafe if the rates differ by more than 1%. Used by --strategy hardened.
    #[arg(long, value_name = "RATE,…", value_delimiter = ',', value_parser = parse_clock_rate)]
    clock_rates: Vec<f64>,
}

fn parse_clock_rate(text: &str) -> Result<f64, String> {
    let rate: f64 = text.parse().map_err(|_| "not a number".to_owned())?;
    if (0.1..=10.0).contains(&rate) {
        Ok(rate)
    } else {
        Err("not between 0.1 and 10".to_owned())
    }
}

fn main() -> ExitCode {
    let arguments: Arguments = challenge_cli::parse();
    if arguments.start.is_some() && arguments.strategy != Strategy::Hardened {
        let text = "--start needs a strategy that stores its data: hardened";
        Arguments::command()
            .error(ErrorKind::ArgumentConflict, text)
            .exit();
    }
    let timing = Timing::of_lease(Duration::from_millis(arguments.lease));
    glomers::run(move |cx| {
        let rate = cx
            .index_of(cx.id())
            .and_then(|index| arguments.clock_rates.get(index));
        let clock = Clock::at_rate(rate.copied().unwrap_or(1.0));
        arguments.data_dir.apply(cx);
        arguments.strategy.node(cx, arguments.start, timing, clock)
    })
}
