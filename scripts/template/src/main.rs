//! `@NAME@`, the binary.

use std::process::ExitCode;

use @CRATE@::Strategy;
use clap::Parser;

/// A node of @NAME@.
#[derive(Parser)]
struct Arguments {
    /// The step of the lesson.
    #[arg(long, value_enum, default_value = "hardened")]
    strategy: Strategy,
}

fn main() -> ExitCode {
    let strategy = Arguments::parse().strategy;
    glomers::run(move |cx| strategy.node(cx))
}
