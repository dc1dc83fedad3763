//! Why a program cannot run in virtual time, and what the user can do instead.

use std::fmt;

use eddy_supervisor::{Error, Unavailable};

/// A container in which Eddy may trace its nodes. Docker's default seccomp profile forbids some of the system calls.
const CONTAINER: &str = "docker run --rm -it --cap-add SYS_PTRACE --security-opt seccomp=unconfined \
                         -v \"$PWD\":/work -w /work rust bash";

/// The error of a run that the simulator cannot perform. It says nothing about the correctness of the nodes.
#[derive(Debug)]
pub struct CannotSimulate(String);

impl CannotSimulate {
    /// Explains why no program can be simulated on this machine.
    pub(super) fn here(error: &Error) -> CannotSimulate {
        let machine = match error {
            Error::Unavailable(Unavailable::Denied { .. }) => "",
            // An emulated x86-64 container has no ptrace.
            _ => " on an x86-64 machine",
        };
        CannotSimulate(format!(
            "cannot simulate here: {error}.\nRun the test in real time (without --simulate, --seeds and --swarm), or \
             build Eddy and your program in a Linux container{machine} that allows ptrace:\n  {CONTAINER}"
        ))
    }

    /// Explains why a node cannot be simulated.
    pub(super) fn node(name: &str, cause: impl fmt::Display) -> CannotSimulate {
        CannotSimulate(format!(
            "Node {name} cannot be simulated: {cause}.\nRun the test in real time instead (without --simulate, \
             --seeds and --swarm)."
        ))
    }
}

impl fmt::Display for CannotSimulate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for CannotSimulate {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unavailable_simulator_shows_the_cause_and_the_container_command() {
        let denied = Unavailable::Denied {
            facility: "ptrace",
            source: std::io::ErrorKind::PermissionDenied.into(),
        };
        for (cause, word) in [
            (denied, "ptrace"),
            (Unavailable::OperatingSystem("macos"), "macos"),
        ] {
            let text = CannotSimulate::here(&Error::Unavailable(cause)).to_string();
            let (first_line, advice) = text.split_once('\n').unwrap();
            assert!(first_line.to_lowercase().contains(word), "{text}");
            assert!(
                advice.contains("docker run --rm -it --cap-add SYS_PTRACE"),
                "{text}"
            );
        }
    }
}
