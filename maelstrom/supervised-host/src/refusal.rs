//! The error that prevents a simulation, which runs a program in virtual time.

use std::fmt;

use eddy_harness::cluster::host::BuildTool;
use eddy_supervisor::Error;

use super::container;

/// The error for a run that cannot be simulated. This error does not mean that the nodes are incorrect.
#[derive(Debug)]
pub struct CannotSimulate {
    /// The node that cannot be simulated, or `None` if the machine does not support simulation.
    node: Option<String>,
    cause: String,
}

impl CannotSimulate {
    /// Creates the error for a machine that does not support simulation.
    pub(super) fn for_machine(error: &Error) -> CannotSimulate {
        CannotSimulate {
            node: None,
            cause: error.to_string(),
        }
    }

    /// Creates the error for a node that cannot be simulated.
    pub(super) fn for_node(name: &str, cause: impl fmt::Display) -> CannotSimulate {
        CannotSimulate {
            node: Some(name.to_owned()),
            cause: cause.to_string(),
        }
    }

    /// Adds how to start the node without its build tool, if it has one.
    pub(super) fn behind(mut self, tool: Option<BuildTool>) -> CannotSimulate {
        if let Some(BuildTool { name, advice, .. }) = tool {
            self.cause += &format!(
                ". The cause may be {name}. {}",
                advice.trim_end_matches('.')
            );
        }
        self
    }

    /// Returns only the cause of the error, without the advice that follows it in the full message.
    pub fn cause(&self) -> &str {
        &self.cause
    }

    /// Returns a sentence that says how to simulate in a container instead.
    pub fn container_advice() -> String {
        container::advice()
    }
}

impl fmt::Display for CannotSimulate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cause = &self.cause;
        match &self.node {
            None => write!(
                f,
                "cannot simulate here: {cause}.\n\
                 Run the test in real time instead, without the option that asks for simulation.\n{}",
                container::advice()
            ),
            Some(name) => write!(
                f,
                "Node {name} cannot be simulated: {cause}.\nRun the test in real time instead (with --bench eddy, \
                 and without --simulate)."
            ),
        }
    }
}

impl std::error::Error for CannotSimulate {}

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
            assert!(advice.contains("scripts/eddy-container"), "{text}");
        }
    }
}
