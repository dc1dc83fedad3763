//! The options that `eddy suite`, `eddy scorecard` and `eddy rank` share.

use std::time::Duration;

use anyhow::{Result, ensure};
use clap::Args;

use crate::harness::{RunPreferences, Task};
use crate::results::Bench;
use crate::spec::values::{parse_interval, parse_positive};
use crate::spec::{Seeds, TestConfig};
use crate::workload::Topology;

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
    #[arg(long, value_name = "N", value_parser = parse_positive)]
    jobs: Option<u64>,

    /// The topology that broadcast nodes are given: grid, line, total, tree2, tree3 or tree4 [default: grid]
    #[arg(long, value_name = "NAME")]
    pub topology: Option<Topology>,

    /// How long a node may take to answer init, in seconds [default: 10]
    #[arg(long, value_name = "S", value_parser = parse_interval)]
    pub init_timeout: Option<Duration>,
}

impl HarnessOptions {
    /// Builds a request to run on the test harnesses in `benches` (Eddy in real time, Eddy in simulation, or
    /// Maelstrom). If `benches` is empty, the default harness is used.
    pub fn request(&self, benches: impl IntoIterator<Item = Bench>) -> RunPreferences {
        RunPreferences {
            benches: benches.into_iter().collect(),
            jobs: self.jobs,
            ..RunPreferences::default()
        }
    }

    /// Returns whether the user set `--jobs`, `--topology` or `--init-timeout`. These options matter only if a program
    /// is actually run.
    pub fn affects_runs(&self) -> bool {
        self.jobs.is_some() || self.topology.is_some() || self.init_timeout.is_some()
    }

    /// Applies these options to the tasks, overriding the options of their suites.
    ///
    /// # Errors
    ///
    /// Returns an error if `--topology` is set but no task runs the broadcast workload.
    pub fn apply(&self, tasks: Vec<Task>) -> Result<Vec<Task>> {
        let has_topology = |task: &Task| task.config.workload() == "broadcast";
        ensure!(
            self.topology.is_none() || tasks.iter().any(has_topology),
            "--topology applies only to broadcast, which none of these tests runs"
        );
        let apply_to_task = |task: Task| {
            let topology = self.topology.filter(|_| has_topology(&task));
            task.with_overrides(TestConfig {
                simulate: self.simulate,
                seeds: self.seeds.clone(),
                init_timeout: self.init_timeout,
                workload_options: topology
                    .map(|topology| ("topology".to_owned(), topology.to_string()))
                    .into_iter()
                    .collect(),
                ..TestConfig::default()
            })
        };
        Ok(tasks.into_iter().map(apply_to_task).collect())
    }
}
