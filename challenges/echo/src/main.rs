//! The `echo` binary, which runs a step of the lesson or the hardened solution.

mod strategy;

use std::process::ExitCode;

use clap::Parser;
use echo::{Echo, SimpleEcho};

use crate::strategy::Strategy;

/// Challenge 1: a node that echoes each request.
#[derive(Parser)]
struct Args {
    /// Which step of the lesson to run. The default is the hardened solution.
    #[arg(long, visible_alias = "policy", value_enum, default_value = "hardened")]
    strategy: Strategy,

    /// Any remaining arguments are accepted and ignored.
    #[arg(hide = true, trailing_var_arg = true, allow_hyphen_values = true)]
    ignored: Vec<String>,
}

fn main() -> ExitCode {
    match Args::parse().strategy {
        Strategy::Hardened => glomers::run(|_| Echo),
        Strategy::Simple => glomers::run(|_| SimpleEcho),
        Strategy::ByHand => match echo::by_hand::run() {
            Ok(()) => ExitCode::SUCCESS,
            Err(error) => {
                eprintln!("{error}");
                ExitCode::FAILURE
            }
        },
    }
}
