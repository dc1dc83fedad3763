//! The test harnesses that can run a test. The command line calls a harness a *bench*, as in `--bench`.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

/// A test harness.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Harness {
    /// Eddy in virtual time: fast, and the same results every time (Linux on x86-64 or aarch64)
    Simulated,
    /// Eddy in real time
    Eddy,
    /// Maelstrom
    Maelstrom,
}

impl Harness {
    /// Returns the name that is used in tables, in JSON, and as the argument of `--bench`.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Harness::Simulated => "simulated",
            Harness::Eddy => "eddy",
            Harness::Maelstrom => "maelstrom",
        }
    }

    /// Returns a phrase that says where a test ran, such as `in simulation`.
    pub(crate) fn phrase(self) -> &'static str {
        match self {
            Harness::Simulated => "in simulation",
            Harness::Eddy => "in real time",
            Harness::Maelstrom => "on Maelstrom",
        }
    }
}
