//! The test harnesses that can run a test. The command line calls a harness a *bench*, as in `--bench`.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use crate::spec::{own_program_name, shell_quote};

/// A test harness.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Bench {
    /// Eddy in virtual time: fast, and the same results every time (Linux on x86-64 or aarch64)
    Simulated,
    /// Eddy in real time
    Eddy,
    /// Maelstrom
    Maelstrom,
}

impl Bench {
    /// Returns the name that is used in tables, in JSON, and as the argument of `--bench`.
    pub fn name(self) -> &'static str {
        match self {
            Bench::Simulated => "simulated",
            Bench::Eddy => "eddy",
            Bench::Maelstrom => "maelstrom",
        }
    }

    /// Returns a command of Eddy's, such as `test 3d`, in the form that runs it on this harness. Simulation needs no option.
    pub fn command(self, command: &str) -> String {
        let command = format!("{} {command}", own_program_name());
        match (self, std::env::var("MAELSTROM")) {
            (Bench::Simulated, _) => command,
            // Make passes its own variables on, so the user's shell may not have this one.
            (Bench::Maelstrom, Ok(path)) if !path.is_empty() => {
                format!(
                    "MAELSTROM={} {command} --bench maelstrom",
                    shell_quote(&path)
                )
            }
            _ => format!("{command} --bench {}", self.name()),
        }
    }

    /// Returns a phrase that says where a test ran, such as `in simulation`.
    pub fn phrase(self) -> &'static str {
        match self {
            Bench::Simulated => "in simulation",
            Bench::Eddy => "in real time",
            Bench::Maelstrom => "on Maelstrom",
        }
    }
}
