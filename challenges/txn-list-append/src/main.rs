//! The `txn-list-append` binary. It runs the hardened solution, unless `--strategy` selects another program.
//!
//! Read `simple.rs` first. The hardened solution starts in `hardened/mod.rs`, and runs the Raft in
//! `challenges/raft/src/server/`.

use std::process::ExitCode;
use std::time::Duration;

use challenge_cli::DataDir;
use clap::error::ErrorKind;
use clap::{CommandFactory, Parser};
use raft::{Options, StartMode};
use txn_list_append::{REQUEST_TIMEOUT, Strategy};

/// Strictly serializable transactions for Maelstrom's txn-list-append workload.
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

    /// Milliseconds after which a transaction times out. Used by --strategy hardened.
    #[arg(long, value_name = "MS", default_value_t = REQUEST_TIMEOUT.as_millis() as u64)]
    request_timeout: u64,
}

fn main() -> ExitCode {
    let arguments: Arguments = challenge_cli::parse();
    if arguments.start.is_some() && arguments.strategy != Strategy::Hardened {
        let text = "--start needs a strategy that stores its data: hardened";
        Arguments::command()
            .error(ErrorKind::ArgumentConflict, text)
            .exit();
    }
    let request_timeout = Duration::from_millis(arguments.request_timeout);
    let options = Options {
        start_mode: arguments.start,
        ..Options::with_request_timeout(request_timeout)
    };
    glomers::run(move |cx| {
        arguments.data_dir.apply(cx);
        arguments.strategy.node(cx, options)
    })
}
