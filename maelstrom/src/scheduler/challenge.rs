//! Turns the challenge name in a command such as `eddy test 3c` into tasks.
//!
//! A *suite* defines the official test for one part of a challenge. A *task* is a request to run a suite on a program.

use anyhow::{Result, ensure};

use super::{Purpose, Storage, Task};
use crate::Workbench;
use crate::spec::TestConfig;
use crate::suite::Suite;

/// The suites that the user selected by name. For example, `3c` selects one suite, and `3` selects 3a to 3e.
pub(crate) struct Challenge {
    /// The name that the user gave.
    pub name: String,
    pub suites: Vec<Suite>,
}

impl Challenge {
    /// Returns one task per suite. The user's options in `overrides` replace the suite's own options.
    ///
    /// With `--swarm`, returns a single task instead, called a *swarm*. A swarm searches for bugs in many runs, each
    /// with a randomly generated cluster, load and set of faults.
    ///
    /// # Errors
    ///
    /// Returns an error if the node program cannot be executed, or if an option conflicts with the challenge.
    pub(crate) fn tasks(&self, overrides: &TestConfig, workbench: &Workbench) -> Result<Vec<Task>> {
        // Build the node's command only to check that the program can be executed.
        overrides.command()?;
        ensure!(
            overrides.node.is_empty()
                && overrides.nodes.is_none()
                && overrides.nodes_file.is_none(),
            "a challenge names its nodes itself: use --node-count, or -w instead of the challenge"
        );
        let build_task = |suite: &Suite| {
            let mut task = Task::new(suite.adapt_to_program(&[]), overrides.program(), workbench)?;
            ensure!(
                overrides.workload.is_none() || overrides.workload == task.config.workload,
                "{} is not a test of the workload {}: leave out one of the two",
                self.name,
                overrides.workload()
            );
            // Save the task's first run. If the task fails, also save the run that shows why.
            task.purpose = Purpose::Assess(Storage::FirstAndFailed);
            Ok(task)
        };
        let tasks: Vec<Task> = self.suites.iter().map(build_task).collect::<Result<_>>()?;
        if overrides.swarm {
            return Ok(vec![self.swarm_task(tasks, overrides, workbench)?]);
        }
        Ok(tasks
            .into_iter()
            .map(|task| task.with_overrides(overrides.clone()))
            .collect())
    }

    /// Returns the swarm that replaces `tasks`, the tasks of this challenge's suites.
    fn swarm_task(
        &self,
        mut tasks: Vec<Task>,
        overrides: &TestConfig,
        workbench: &Workbench,
    ) -> Result<Task> {
        ensure!(
            overrides.test_count.is_none(),
            "--test-count cannot be used with a swarm: --seeds sets the number of runs"
        );
        ensure!(
            overrides.nemesis_interval.is_none(),
            "--nemesis-interval cannot be used with a swarm: each seed chooses the times of its faults"
        );
        ensure!(
            overrides.shrunk.is_none() || overrides.seed.is_some(),
            "--shrunk cannot be used with a swarm: run the replay command that --shrink printed"
        );
        // A swarm uses only one suite. If several parts of a challenge are selected, such as 3a to 3e, use the last
        // part, which has the strictest requirements.
        let task = tasks.remove(tasks.len() - 1);
        ensure!(
            tasks.iter().all(|other| other.suite.bin == task.suite.bin),
            "--swarm tests one program, but {} names several challenges: expected one, such as 3c",
            self.name
        );
        // The program must tolerate partitions if the user named a whole workload, such as `lin-kv`, or if an earlier
        // part of the challenge has partitions.
        let is_workload_name = workbench.workloads.find(&self.name).is_ok();
        let must_tolerate_partitions =
            is_workload_name || task.suite.inherits_partition_tolerance();
        task.into_search(must_tolerate_partitions, overrides.clone(), workbench)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scheduler::Job;
    use crate::seed::Seed;
    use crate::spec::{RunPlan, TestSpec, command_line};

    #[test]
    fn replay_command_of_every_suite_and_strategy_is_accepted_and_plans_the_same_run() {
        let workbench = Workbench::new();
        let describe_run = |spec: &TestSpec, seed| {
            let run = RunPlan::new(spec, seed).unwrap();
            let outages = run.runner_plan().outages;
            let TestConfig { bin, node_args, .. } = &spec.config;
            format!(
                "{:?}",
                (run.summary(), &run.settings, outages, bin, node_args)
            )
        };
        for (suite, swarm) in Suite::built_in()
            .into_iter()
            .flat_map(|suite| [(suite.clone(), false), (suite, true)])
        {
            let challenge = Challenge {
                name: suite.name.clone(),
                suites: vec![suite],
            };
            let config = TestConfig {
                bin: Some("/bin/sh".into()),
                swarm,
                ..TestConfig::default()
            };
            let task = challenge.tasks(&config, &workbench).unwrap().remove(0);
            let job = Job::simulated(&task).unwrap();
            assert!(job.seeds().next().is_some(), "{}", job.suite.name);
            assert_eq!(job.spec.ineffective_options(), [""; 0]);
            // The longest rotation of strategies has 15 seeds.
            for seed in (1..=16).map(Seed) {
                let spec = job.test_for_seed(seed);
                let command = command_line(&spec, seed);
                let words = shlex::split(command.split_once(" test ").unwrap().1).unwrap();
                let replayed =
                    TestSpec::parse(words.into_iter().map(Into::into), &workbench).expect(&command);
                assert_eq!(replayed.config.check_interval(), Ok(()), "{command}");
                assert_eq!(
                    describe_run(&replayed, seed),
                    describe_run(&spec, seed),
                    "{command}"
                );
            }
        }
    }
}
