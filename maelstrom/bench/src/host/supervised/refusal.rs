//! Errors that prevent or abort a simulation, which runs a program in virtual time.

use std::fmt;
use std::time::Duration;

use eddy_supervisor::Error;

use super::container;
use crate::limits::Limit;

/// The error for a run that cannot be simulated. This error does not mean that the nodes are incorrect.
#[derive(Debug)]
pub struct CannotSimulate(String);

impl CannotSimulate {
    /// Creates the error for a machine that does not support simulation.
    pub(super) fn for_machine(error: &Error) -> CannotSimulate {
        CannotSimulate(format!(
            "cannot simulate here: {error}.\n\
             Run the test in real time instead, without the option that asks for simulation.\n{}",
            container::instructions()
        ))
    }

    /// Returns only the cause of the error, without the advice that follows it in the full message.
    pub fn cause(&self) -> &str {
        let line = self.0.lines().next().unwrap_or_default();
        line.split_once(": ")
            .map_or(line, |(_, cause)| cause)
            .trim_end_matches('.')
    }

    /// Creates the error for a node that cannot be simulated.
    pub(super) fn for_node(name: &str, cause: impl fmt::Display) -> CannotSimulate {
        CannotSimulate(format!(
            "Node {name} cannot be simulated: {cause}.\nRun the test in real time instead (with --bench eddy, \
             and without --simulate)."
        ))
    }
}

impl fmt::Display for CannotSimulate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for CannotSimulate {}

/// The error for a run that was aborted because it exceeded its [message limit](super::SupervisedHost::limit_messages).
#[derive(Debug)]
pub struct TooManyMessages {
    pub(super) limit: u64,
    /// The time at which the run was aborted.
    pub(super) at: Duration,
}

impl fmt::Display for TooManyMessages {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "The nodes sent more than {} messages in the first {:.1} s, far more than the challenge allows.",
            Limit::Count(self.limit),
            self.at.as_secs_f64()
        )
    }
}

impl std::error::Error for TooManyMessages {}

#[cfg(test)]
mod tests {
    use eddy_supervisor::Unavailable;

    use super::*;

    #[test]
    fn error_includes_the_cause_and_the_container_command() {
        let ptrace_denied = Unavailable::Denied {
            facility: "ptrace",
            source: std::io::ErrorKind::PermissionDenied.into(),
        };
        for (cause, keyword) in [
            (ptrace_denied, "ptrace"),
            (Unavailable::OperatingSystem("macos"), "macos"),
        ] {
            let text = CannotSimulate::for_machine(&Error::Unavailable(cause)).to_string();
            let (first_line, advice) = text.split_once('\n').unwrap();
            assert!(first_line.to_lowercase().contains(keyword), "{text}");
            assert!(advice.contains("docker run"), "{text}");
        }
    }
}
