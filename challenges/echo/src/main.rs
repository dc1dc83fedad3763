//! The `echo` binary, which runs either the final solution or the first step of the lesson.

mod strategy;

use std::process::ExitCode;

use clap::Parser;
use echo::Echo;

use crate::strategy::Strategy;

/// Challenge 1: a node that echoes each request.
#[derive(Parser)]
struct Args {
    /// Which step of the lesson to run. The default is the final solution.
    #[arg(long, visible_alias = "policy", value_enum, default_value = "simple")]
    strategy: Strategy,

    /// Any remaining arguments are accepted and ignored.
    #[arg(hide = true, trailing_var_arg = true, allow_hyphen_values = true)]
    ignored: Vec<String>,
}

fn main() -> ExitCode {
    match Args::parse().strategy {
        Strategy::Simple => glomers::run(|_| Echo),
        Strategy::ByHand => match echo::by_hand::run() {
            Ok(()) => ExitCode::SUCCESS,
            Err(error) => {
                eprintln!("{error}");
                ExitCode::FAILURE
            }
        },
    }
}
