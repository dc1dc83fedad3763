//! The options that `eddy suite`, `eddy scorecard` and `eddy rank` share.

use std::time::Duration;

use anyhow::{Result, ensure};
use clap::Args;

use crate::harness::Request;
use crate::results::Bench;
use crate::spec::Seeds;
use crate::spec::values::{parse_interval, positive};
use crate::suite::Suite;

/// The options that say how suites are run.
#[derive(Args)]
pub(super) struct HarnessOptions {
    /// Run in virtual time, as with --bench simulated (Linux on x86-64 or aarch64)
    #[arg(long)]
    simulate: bool,

    /// Run each test with N seeds, or with seeds A to B [default: 1 in real time; in simulation up to 10, depending on
    /// the size of the test]
    #[arg(long, value_name = "N|A..B", allow_hyphen_values = true)]
    pub seeds: Option<Seeds>,

    /// Perform at most N runs at a time [default: as many as the cores have room for]
    #[arg(long, value_name = "N", value_parser = positive)]
    jobs: Option<u64>,

    /// The topology that broadcast nodes are given: grid, line, total, tree2, tree3 or tree4 [default: grid]
    #[arg(long, value_name = "NAME")]
    pub topology: Option<String>,

    /// How long a node may take to answer init, in seconds [default: 10]
    #[arg(long, value_name = "S", value_parser = parse_interval)]
    pub init_timeout: Option<Duration>,
}

impl HarnessOptions {
    /// Returns the request to run on these harnesses, or on the default one.
    pub fn request(&self, benches: impl IntoIterator<Item = Bench>) -> Request {
        Request {
            benches: benches.into_iter().collect(),
            simulate: self.simulate,
            seeds: self.seeds.clone(),
            jobs: self.jobs,
            ..Request::default()
        }
    }

    /// Returns whether an option is given that matters only if a program runs.
    pub fn affects_runs(&self) -> bool {
        self.jobs.is_some() || self.topology.is_some() || self.init_timeout.is_some()
    }

    /// Adds the options of the test itself to the suites.
    ///
    /// # Errors
    ///
    /// A topology is given, but no suite has one.
    pub fn apply(&self, suites: &mut [Suite]) -> Result<()> {
        let has_topology =
            |suite: &Suite| suite.options.iter().any(|word| word.ends_with("broadcast"));
        ensure!(
            self.topology.is_none() || suites.iter().any(has_topology),
            "--topology applies only to broadcast, which none of these tests runs"
        );
        for suite in suites {
            if let Some(topology) = self.topology.as_ref().filter(|_| has_topology(suite)) {
                suite
                    .options
                    .extend(["--topology".to_owned(), topology.clone()]);
            }
            if let Some(timeout) = self.init_timeout {
                suite
                    .options
                    .push(format!("--init-timeout={}", timeout.as_secs_f64()));
            }
        }
        Ok(())
    }
}
