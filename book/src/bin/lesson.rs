//! `glomers-lesson`: replays a simulated run that a lesson cites. `make lesson-NAME` calls this program.
//!
//! A lesson presents a series of node implementations, called *steps*. The challenge's `lesson.toml` defines the runs,
//! including the step that each run uses. `--step` selects a different step.

use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use book::pictures::{list_runs, replay};
use clap::Parser;

/// Replays one of a lesson's simulated runs, and prints the verdict and metrics.
#[derive(Parser)]
#[command(name = "glomers-lesson")]
struct Arguments {
    /// The directory of the challenge, such as challenges/broadcast
    challenge: PathBuf,
    /// The name of a run in the challenge's lesson.toml [default: list the runs]
    run: Option<String>,
    /// Replay the run with this step (node implementation) of the lesson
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
