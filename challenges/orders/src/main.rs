//! The `orders` binary. It runs the hardened solution, unless `--strategy` selects another program.
//!
//! Read `simple.rs` first. The hardened solution starts in `hardened/mod.rs`, and commits an order across shards in
//! `hardened/orders.rs`.

use std::process::ExitCode;
use std::time::Duration;

use challenge_cli::DataDir;
use clap::error::ErrorKind;
use clap::{CommandFactory, Parser};
use orders::archive::MemoryFiles;
use orders::{Options, REQUEST_TIMEOUT, Strategy};
use raft::StartMode;

/// A sharded order service that never oversells its stock.
#[derive(Parser)]
struct Arguments {
    /// The step of the lesson, or the solution, to run.
    #[arg(long, visible_alias = "policy", value_enum, default_value = "hardened")]
    strategy: Strategy,

    #[command(flatten)]
    data_dir: DataDir,

    /// What a node does if it has no data. The default is `infer` with --data-dir, and otherwise `found` at a first start.
    /// Used by the strategies `one-log`, `parts` and `hardened`.
    #[arg(long, value_name = "MODE", value_enum)]
    start: Option<StartMode>,

    /// Number of shards, which must be the same on all nodes and across restarts. Used by the strategies `ring`,
    /// `parts` and `hardened`.
    #[arg(long, default_value_t = Options::default().shards, value_parser = clap::value_parser!(u32).range(1..=1024))]
    shards: u32,

    /// Number of spares: nodes that start without shards and join later. The spares are the last nodes in the node
    /// list. The number must be the same on all nodes. Used by the strategies `one-log`, `parts` and `hardened`.
    #[arg(long, value_name = "COUNT", default_value_t = 0)]
    spares: usize,

    /// Seconds between joins: the first spare joins after one interval, the second after two, and so on. With 0, all
    /// spares join immediately.
    #[arg(long, value_name = "SECONDS", default_value = "0", value_parser = parse_seconds)]
    join_interval: Duration,

    /// Seconds that a node may be unresponsive before its replicas move to other nodes. By default, no node is
    /// replaced. Used by the strategies `one-log`, `parts` and `hardened`.
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..))]
    replace_after: Option<u64>,

    /// Seconds that an order must be idle (get no requests) before it can move from memory to the archive. Used by the
    /// strategies `one-log`, `parts` and `hardened`.
    #[arg(long, value_name = "SECONDS", default_value = "10", value_parser = parse_seconds)]
    idle: Duration,

    /// Milliseconds after which a request times out. The lesson's steps and `simple` do not use it.
    #[arg(long, value_name = "MS", default_value_t = REQUEST_TIMEOUT.as_millis() as u64)]
    request_timeout: u64,
}

impl Arguments {
    /// Returns whether the chosen strategy uses an option.
    fn strategy_uses(&self, option: &str) -> bool {
        match self.strategy {
            Strategy::Hardened | Strategy::Parts => true,
            Strategy::OneLog => option != "shards",
            Strategy::Ring => matches!(option, "shards" | "request-timeout"),
            Strategy::Bully => option == "request-timeout",
            Strategy::OneNode | Strategy::Primary | Strategy::SharedLog | Strategy::Simple => false,
        }
    }
}

/// Parses a number of seconds, which may be fractional.
fn parse_seconds(text: &str) -> Result<Duration, String> {
    let seconds: f64 = text.parse().map_err(|e| format!("not a number: {e}"))?;
    Duration::try_from_secs_f64(seconds).map_err(|e| e.to_string())
}

fn main() -> ExitCode {
    let arguments = challenge_cli::parse_with(Arguments::strategy_uses);
    if arguments.spares == 0 && !arguments.join_interval.is_zero() {
        eprintln!("warning: --join-interval has no effect without --spares");
    }
    if arguments.start.is_some() && !arguments.strategy_uses("start") {
        let text = "--start needs a strategy that stores its data: one-log, parts or hardened";
        Arguments::command()
            .error(ErrorKind::ArgumentConflict, text)
            .exit();
    }
    let options = Options {
        shards: arguments.shards,
        spares: arguments.spares,
        join_interval: arguments.join_interval,
        replace_after: arguments.replace_after.map(Duration::from_secs),
        idle: arguments.idle,
        request_timeout: Duration::from_millis(arguments.request_timeout),
        start_mode: arguments.start,
        ..Options::default()
    };
    glomers::run(move |cx| {
        arguments.data_dir.apply(cx);
        arguments
            .strategy
            .node(cx, MemoryFiles::default().of(cx.id()), &options)
    })
}
