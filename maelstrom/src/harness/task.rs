//! Defines tasks. A task pairs a suite with the program under test.

use std::path::Path;

use anyhow::{Context, Result};

use super::{Purpose, Storage};
use crate::Workbench;
use crate::results::Metric;
use crate::spec::TestConfig;
use crate::suite::Suite;

/// A suite together with the program under test.
#[derive(Clone, Debug)]
pub struct Task {
    /// The suite, which provides the test's name and the targets for its metrics.
    pub suite: Suite,
    /// The test configuration.
    pub config: TestConfig,
    pub purpose: Purpose,
}

impl Task {
    /// Creates a task by parsing the options of `suite`.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`TestConfig::of_suite`].
    pub fn new(suite: Suite, program: &Path, workbench: &Workbench) -> Result<Task> {
        let mut config = TestConfig::of_suite(&suite.options, workbench)
            .with_context(|| format!("the options of {}", suite.name))?;
        config.bin = Some(program.to_owned());
        config.node_args.extend_from_slice(&suite.args);
        Ok(Task {
            suite,
            config,
            purpose: Purpose::Assess(Storage::Nothing),
        })
    }

    /// Returns the task with `overrides` applied to the suite's options.
    pub fn with_overrides(mut self, overrides: TestConfig) -> Task {
        // A node that is killed or paused cannot answer, so no program could meet the suite's availability requirement.
        if overrides.stops_nodes() && !self.config.stops_nodes() {
            self.config.availability = None;
            self.suite.limits.remove(&Metric::Ok);
            self.suite.goals.remove(&Metric::Ok);
        }
        self.suite.args.extend_from_slice(&overrides.node_args);
        self.config = overrides.layered_over(self.config);
        self
    }
}
