//! The entry point of the `jobs` binary.

use std::process::ExitCode;

use clap::Parser;
use jobs::Variant;

/// A load balancer that distributes jobs across all nodes.
#[derive(Parser)]
struct Arguments {
    /// How to choose the worker for a job.
    #[arg(long, visible_alias = "strategy", value_enum, default_value = "best")]
    policy: Variant,
}

fn main() -> ExitCode {
    let policy = Arguments::parse().policy;
    glomers::run(move |cx| policy.node(cx))
}
