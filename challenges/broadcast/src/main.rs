//! The `broadcast` binary. It runs the hardened solution, unless `--strategy` selects another program.
//!
//! Read `simple.rs` first. The hardened solution stores its values in `hardened/mod.rs`, and spreads them through the
//! star in `challenges/dissemination/src/star/mod.rs`.

use std::process::ExitCode;

use broadcast::{Strategy, Windows};
use challenge_cli::DataDir;
use clap::{Parser, ValueEnum};

/// Challenges 3a to 3e: a node that broadcasts every value to all other nodes.
#[derive(Parser)]
struct Arguments {
    /// The step of the lesson, or the solution, to run.
    #[arg(long, visible_alias = "policy", value_enum, default_value = "hardened")]
    strategy: Strategy,
    /// The trade-off between message count and latency. Used by --strategy hardened.
    #[arg(long, value_enum, default_value = "balanced")]
    profile: Profile,
    #[command(flatten)]
    data_dir: DataDir,
}

#[derive(Clone, Copy, ValueEnum)]
enum Profile {
    /// Fewest messages. Meets the 2 s latency limit of challenge 3e at 100 ms per hop.
    Frugal,
    /// Few messages. Meets the 600 ms latency limit of challenge 3d at 100 ms per hop.
    Balanced,
    /// Lowest latency. Sends each value directly to every node.
    Swift,
}

fn main() -> ExitCode {
    let arguments = challenge_cli::parse_with(|arguments: &Arguments, option| {
        arguments.strategy == Strategy::Durable && option == "data-dir"
    });
    // The batching windows limit how long a node may delay a value before sending it.
    let windows = match arguments.profile {
        Profile::Frugal => Windows::frugal(),
        Profile::Balanced => Windows::balanced(),
        Profile::Swift => Windows::swift(),
    };
    glomers::run(move |cx| {
        arguments.data_dir.apply(cx);
        arguments.strategy.node(cx, windows)
    })
}
