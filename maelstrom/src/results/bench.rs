//! The test harnesses that can run a suite.

use clap::ValueEnum;

/// A test harness.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Bench {
    /// Eddy in virtual time: fast, and the same results every time (Linux on x86-64 or aarch64)
    Simulated,
    /// Eddy in real time
    Eddy,
    /// Maelstrom
    Maelstrom,
}

impl Bench {
    /// Returns the name in tables and in JSON, as `--bench` takes it.
    pub fn name(self) -> &'static str {
        match self {
            Bench::Simulated => "simulated",
            Bench::Eddy => "eddy",
            Bench::Maelstrom => "maelstrom",
        }
    }

    /// Returns where runs take place, as part of a sentence.
    pub fn phrase(self) -> &'static str {
        match self {
            Bench::Simulated => "in simulation",
            Bench::Eddy => "in real time",
            Bench::Maelstrom => "on Maelstrom",
        }
    }
}
