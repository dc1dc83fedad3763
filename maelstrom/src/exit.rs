//! The exit codes that are not verdicts.

use std::fmt;

use crate::results::SuiteResult;

/// The exit code for bad arguments.
pub const EXIT_USAGE: u8 = 254;

/// The exit code for a run that aborted: a node crashed or did not start, the user interrupted it, or
/// Eddy itself failed.
pub const EXIT_CRASH: u8 = 255;

/// What is wrong with the arguments.
#[derive(Debug)]
pub struct Usage(String);

impl fmt::Display for Usage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Usage {}

/// Returns the error of a command whose arguments are wrong, which ends it with [`EXIT_USAGE`].
pub fn usage(problem: impl fmt::Display) -> anyhow::Error {
    Usage(format!("{problem:#}")).into()
}

/// Returns the exit code of a command that ran these suites: 0 if all are met or excused, and 1 if one is not.
pub fn exit_code(results: &[SuiteResult]) -> u8 {
    if results.iter().any(|result| result.is_interrupted) {
        EXIT_CRASH
    } else {
        u8::from(!results.iter().all(|it| it.is_met() || it.is_excused()))
    }
}
