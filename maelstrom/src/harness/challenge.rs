//! Builds the tasks for a challenge, as in `eddy test 3c`.

use anyhow::{Result, ensure};
use eddy_bench::host::Command;

use super::{Purpose, Storage, Task};
use crate::Workbench;
use crate::spec::TestConfig;
use crate::suite::Suite;

/// The suites that the user selected with a name such as `3c` or `3`.
pub struct Challenge {
    /// The name that the user gave.
    pub name: String,
    pub suites: Vec<Suite>,
}

impl Challenge {
    /// Returns the official tests with the given options applied, or a single search task for `--swarm`.
    ///
    /// # Errors
    ///
    /// Returns an error if the program cannot run, or if an option conflicts with the challenge.
    pub fn tasks(&self, given: &TestConfig, workbench: &Workbench) -> Result<Vec<Task>> {
        Command::new(given.program(), Vec::new())?;
        ensure!(
            given.node.is_empty() && given.nodes.is_none() && given.nodes_file.is_none(),
            "a challenge names its nodes itself: use --node-count, or -w instead of the challenge"
        );
        let task = |suite: &Suite| {
            let mut task = Task::new(suite.for_program_with(&[]), given.program(), workbench)?;
            ensure!(
                given.workload.is_none() || given.workload == task.config.workload,
                "{} is not a test of the workload {}: leave out one of the two",
                self.name,
                given.workload()
            );
            task.purpose = Purpose::Assess(Storage::FirstAndFailed);
            Ok(task)
        };
        let mut tasks: Vec<Task> = self.suites.iter().map(task).collect::<Result<_>>()?;
        if !given.swarm {
            return Ok(tasks
                .into_iter()
                .map(|task| task.with(given.clone()))
                .collect());
        }
        let refused = [
            (
                given.test_count.is_some(),
                "--test-count",
                "--seeds sets the number of runs",
            ),
            (
                given.nemesis_interval.is_some(),
                "--nemesis-interval",
                "each seed chooses the times of its faults",
            ),
            (
                given.shrunk.is_some(),
                "--shrunk",
                "use the whole replay command that has the token",
            ),
        ];
        for (is_given, name, instead) in refused {
            ensure!(!is_given, "{name} cannot be used with a swarm: {instead}");
        }
        // The last part of a challenge has the strictest requirements.
        let task = tasks.remove(tasks.len() - 1);
        ensure!(
            tasks.iter().all(|other| other.suite.bin == task.suite.bin),
            "--swarm tests one program, but {} names several challenges: expected one, such as 3c",
            self.name
        );
        let is_workload = workbench.workloads.find(&self.name).is_ok();
        let has_partitions = is_workload || task.suite.follows_partitions();
        Ok(vec![task.into_search(
            has_partitions,
            given.clone(),
            workbench,
        )?])
    }
}
