//! The `jobs` binary. It runs the hardened solution, unless `--strategy` selects another program.

use std::process::ExitCode;

use clap::Parser;
use jobs::Variant;

/// A load balancer that distributes jobs across all nodes.
#[derive(Parser)]
struct Arguments {
    /// How to choose the worker for a job.
    #[arg(long, visible_alias = "policy", value_enum, default_value = "hardened")]
    strategy: Variant,
}

fn main() -> ExitCode {
    let strategy = Arguments::parse().strategy;
    glomers::run(move |cx| strategy.node(cx))
}
