//! `glomers-lesson`: replays the simulated runs that a lesson cites, optionally with another of the lesson's steps
//! (node implementations). `make lesson-NAME` calls it.

use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use book::pictures::{list_runs, replay};
use clap::Parser;

/// Replays a simulated run of a lesson, and prints its verdict and metrics.
#[derive(Parser)]
#[command(name = "glomers-lesson")]
struct Arguments {
    /// The directory of the challenge, such as challenges/broadcast
    challenge: PathBuf,
    /// The name of a run in the challenge's lesson.toml [default: list the runs]
    run: Option<String>,
    /// Run another step in the same scenario
    #[arg(long, requires = "run")]
    step: Option<String>,
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let report = match &arguments.run {
        Some(run) => replay(&arguments.challenge, run, arguments.step.as_deref()),
        None => list_runs(&arguments.challenge),
    };
    let result = report.and_then(|report| match writeln!(io::stdout(), "{report}") {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            Err(format!("cannot write to stdout: {error}"))
        }
        _ => Ok(()),
    });
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(problem) => {
            eprintln!("error: {problem}");
            ExitCode::FAILURE
        }
    }
}
