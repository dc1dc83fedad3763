//! Defines tasks. A *task* runs one suite against the program under test. A *suite* is a named test, which consists of
//! test options and targets for metrics such as latency.

use std::path::Path;

use anyhow::{Context, Result};

use super::{Purpose, Storage};
use crate::Workbench;
use crate::results::Metric;
use crate::spec::TestConfig;
use crate::suite::Suite;

/// A suite together with the program under test.
#[derive(Clone, Debug)]
pub(crate) struct Task {
    /// The suite. Its targets are either `limits`, which Fly.io's challenge sets, or `goals`, which the suite's author
    /// sets.
    pub suite: Suite,
    /// The suite's parsed options, together with the program and its arguments.
    pub config: TestConfig,
    /// Why the task is run, for example to assess the program or to search for a bug.
    pub purpose: Purpose,
}

impl Task {
    /// Creates a task that assesses `program`. By default, the task does not save simulated runs to disk. The suite's
    /// options refer to workloads and faults by name, and `workbench` resolves those names.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`TestConfig::from_suite_options`].
    pub(crate) fn new(suite: Suite, program: &Path, workbench: &Workbench) -> Result<Task> {
        let mut config = TestConfig::from_suite_options(&suite.options, workbench)
            .with_context(|| format!("the options of {}", suite.name))?;
        config.bin = Some(program.to_owned());
        config.node_args.extend_from_slice(&suite.args);
        Ok(Task {
            suite,
            config,
            purpose: Purpose::Assess(Storage::Nothing),
        })
    }

    /// Returns whether `option` is among the suite's own options.
    pub(super) fn suite_has(&self, option: &str) -> bool {
        self.suite
            .options
            .iter()
            .any(|word| word.split('=').next() == Some(option))
    }

    /// Returns the task with `overrides` applied to the suite's options.
    pub(crate) fn with_overrides(mut self, overrides: TestConfig) -> Task {
        // The overrides may add a fault that kills or pauses nodes. Those nodes cannot answer requests, so no program
        // could meet the suite's availability requirement. Remove that requirement, along with the targets for
        // `Metric::Ok` (the fraction of successful operations).
        if overrides.stops_nodes() && !self.config.stops_nodes() {
            self.config.availability = None;
            self.suite.limits.remove(&Metric::Ok);
            self.suite.goals.remove(&Metric::Ok);
        }
        // No program delivers a value across a partition within 600 ms. Fly.io checks only correctness in such a run.
        if overrides.adds_faults_to(&self.config) {
            self.suite.lift_performance_targets();
        }
        // A swarm only looks for bugs, and never claims to solve anything.
        self.suite.has_scaled_timers |= overrides.scales_timers() && !overrides.swarm;
        self.suite.args.extend_from_slice(&overrides.node_args);
        // A suite's node count would hide the names on Eddy, and add to them on Maelstrom.
        if overrides.nodes.is_some() || overrides.nodes_file.is_some() || !overrides.node.is_empty()
        {
            self.config.node_count = None;
        }
        // The suite's interval belongs to the faults that the overrides replace.
        if overrides.nemesis.is_some() && overrides.periodic_faults().is_empty() {
            self.config.nemesis_interval = None;
        }
        self.config = overrides.layered_over(self.config);
        self
    }
}
