//! The `g-counter` binary. It runs the hardened solution, unless `--strategy` selects another program.
//!
//! Read `simple.rs` first. The hardened solution starts in `hardened/mod.rs`, and writes to seq-kv in
//! `hardened/share.rs`.

use std::process::ExitCode;
use std::time::Duration;

use challenge_cli::DataDir;
use clap::{Parser, ValueEnum};
use g_counter::{Ack, Options, Strategy};

/// Challenge 4: a grow-only counter on top of seq-kv.
#[derive(Parser)]
struct Arguments {
    /// The step of the lesson, or the solution, to run.
    #[arg(long, visible_alias = "policy", value_enum, default_value = "hardened")]
    strategy: Strategy,
    /// When to acknowledge an add. Used by --strategy hardened.
    #[arg(long, value_enum, default_value_t = AckArg::SeqKv)]
    ack: AckArg,
    /// The age in milliseconds at which the other nodes' counts are read again. Used by --strategy hardened. [default: 1300, or
    /// 600 with --ack local]
    #[arg(long, value_name = "MS")]
    period: Option<u64>,
    #[command(flatten)]
    data_dir: DataDir,
}

#[derive(Clone, Copy, ValueEnum)]
enum AckArg {
    /// After seq-kv has stored the add.
    SeqKv,
    /// After the node's own disk has the add. That takes half the messages, and survives a crash but not a lost disk.
    Local,
}

fn main() -> ExitCode {
    let arguments: Arguments = challenge_cli::parse();
    let ack = match arguments.ack {
        AckArg::SeqKv => Ack::SeqKv,
        AckArg::Local => Ack::Local,
    };
    let period = arguments.period.map_or(ack.period(), Duration::from_millis);
    glomers::run(move |cx| {
        arguments.data_dir.apply(cx);
        arguments.strategy.node(cx, Options { ack, period })
    })
}
