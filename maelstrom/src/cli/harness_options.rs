//! The options that `eddy suite`, `eddy scorecard`, `eddy tune` and `eddy rank` share.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Result, ensure};
use clap::Args;

use crate::Workbench;
use crate::results::Harness;
use crate::scheduler::{RunPreferences, Task};
use crate::spec::values::{parse_interval, parse_jobs};
use crate::spec::{Seeds, TestConfig, has_option};
use crate::workload::Topology;

/// The workload option that `--topology` sets.
const TOPOLOGY_OPTION: &str = "topology";

/// The options that control how test suites are run.
#[derive(Args)]
pub(super) struct HarnessOptions {
    /// Simulate the tests in virtual time; same as --bench simulated (needs Linux on x86-64 or aarch64)
    #[arg(long)]
    simulate: bool,

    /// Run each test with N seeds, or with seeds A to B [default: 1 seed in real time; up to 10 seeds in simulation,
    /// depending on the test's size]
    #[arg(long, value_name = "N|A..B", allow_hyphen_values = true)]
    seeds: Option<Seeds>,

    /// Run each test with this seed. With --seeds N, this is the first seed
    #[arg(long, value_name = "N")]
    seed: Option<u64>,

    /// Perform at most N runs at once; a negative N leaves that many cores free [default: as many as the cores allow]
    #[arg(long, short, value_name = "N", allow_negative_numbers = true, value_parser = parse_jobs)]
    jobs: Option<u64>,

    /// The topology for broadcast tests: grid, line, total, tree2, tree3 or tree4 [default: grid]
    #[arg(long, value_name = "NAME")]
    topology: Option<Topology>,

    /// How long a node may take to answer the init message, in seconds [default: 10]
    #[arg(long, value_name = "S", value_parser = parse_interval)]
    pub init_timeout: Option<Duration>,
}

impl HarnessOptions {
    /// Returns the user's preferences for running the tests. `benches` lists the test harnesses to use (Eddy in real
    /// time, Eddy in simulation, or Maelstrom). An empty list selects the default harness.
    pub(super) fn run_preferences(
        &self,
        benches: impl IntoIterator<Item = Harness>,
    ) -> RunPreferences {
        RunPreferences {
            benches: benches.into_iter().collect(),
            max_concurrent_runs: self.jobs,
            ..RunPreferences::default()
        }
    }

    /// Returns whether the user set `--jobs`, `--topology` or `--init-timeout`. These options control how tests
    /// execute, so they have no effect when `eddy rank` only shows stored results.
    pub(super) fn has_execution_options(&self) -> bool {
        self.jobs.is_some() || self.topology.is_some() || self.init_timeout.is_some()
    }

    /// Applies these options to each task. A task is a test suite together with the program to test. If a suite sets
    /// the same option, the value from the command line wins.
    ///
    /// # Errors
    ///
    /// Returns an error if `--topology` is set but no task's workload has that option.
    pub(super) fn apply(&self, tasks: Vec<Task>, workbench: &Workbench) -> Result<Vec<Task>> {
        self.check_topology(&tasks, workbench)?;
        Ok(tasks
            .into_iter()
            .map(|task| self.apply_to(task, workbench))
            .collect())
    }

    /// Checks that the options have an effect on `tasks`.
    ///
    /// # Errors
    ///
    /// Returns an error if `--topology` is set but no task's workload has that option.
    pub(super) fn check_topology(&self, tasks: &[Task], workbench: &Workbench) -> Result<()> {
        ensure!(
            self.topology.is_none() || tasks.iter().any(|task| has_topology(task, workbench)),
            "--topology applies only to broadcast, which none of these tests runs"
        );
        Ok(())
    }

    /// Like [`apply`](HarnessOptions::apply), for one of several tasks.
    pub(super) fn apply_to(&self, task: Task, workbench: &Workbench) -> Task {
        let mut workload_options = BTreeMap::new();
        if let Some(topology) = self.topology
            && has_topology(&task, workbench)
        {
            workload_options.insert(TOPOLOGY_OPTION.to_owned(), topology.to_string());
        }
        task.with_overrides(TestConfig {
            simulate: self.simulate,
            seed: self.seed,
            seeds: self.seeds.clone(),
            init_timeout: self.init_timeout,
            workload_options,
            ..TestConfig::default()
        })
    }
}

fn has_topology(task: &Task, workbench: &Workbench) -> bool {
    let workload = workbench.workloads.find(task.config.workload());
    workload.is_ok_and(|workload| has_option(&workload, TOPOLOGY_OPTION))
}
