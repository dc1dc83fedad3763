//! The `broadcast` binary. It runs the hardened solution, unless `--strategy` selects another program.
//!
//! Read `simple.rs` first. The hardened solution stores its values in `hardened/mod.rs`, and spreads them through the
//! star in `challenges/dissemination/src/star/mod.rs`.

use std::path::PathBuf;
use std::process::ExitCode;

use broadcast::{Strategy, Windows};
use clap::{Parser, ValueEnum};
use storage::Storage;

/// Challenges 3a to 3e: a node that broadcasts every value to all other nodes.
#[derive(Parser)]
struct Arguments {
    /// The step of the lesson, or the solution, to run.
    #[arg(long, visible_alias = "policy", value_enum, default_value = "hardened")]
    strategy: Strategy,
    /// The trade-off between message count and latency. Used by --strategy hardened.
    #[arg(long, value_enum, default_value = "balanced")]
    profile: Profile,
    /// Directory for the nodes' data, with one subdirectory per node. Defaults to $EDDY_DATA_DIR, or else to a temporary
    /// directory that lasts as long as the test. Used by --strategy hardened.
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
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
    let arguments: Arguments = challenge_cli::parse();
    // The batching windows limit how long a node may delay a value before sending it.
    let windows = match arguments.profile {
        Profile::Frugal => Windows::frugal(),
        Profile::Balanced => Windows::balanced(),
        Profile::Swift => Windows::swift(),
    };
    let storage = Storage::data_dir(arguments.data_dir);
    glomers::run(move |cx| arguments.strategy.node(cx, storage, windows))
}
