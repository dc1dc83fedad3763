//! Handles the further run of a suite that must also stay correct under partitions, as Fly.io's 3d and 3e must.
//!
//! That run has no limits, and its metrics are not shown. It is left out if the test's own runs have shown a bug, or if the
//! user's options change the test. It is stored only if it does not pass, because `store/latest`, and every command that
//! takes the newest run, would otherwise mean it.

use anyhow::Result;

use super::series::{Series, own_series};
use super::{HarnessChoice, Job, Purpose, RunPreferences, SeedList, Storage, Task};
use crate::Workbench;
use crate::results::{Harness, SuiteResult};
use crate::seed::Seed;
use crate::suite::{GoalPolicy, Suite};

impl Job {
    /// Returns the job of the run with partitions, if this job of `task` needs one. A test that the user has changed
    /// does not, because it is not the official test in any case.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`Job::new`].
    pub(super) fn plan_partition_run(
        &self,
        task: &Task,
        preferences: &RunPreferences,
        workbench: &Workbench,
    ) -> Result<Option<Job>> {
        let Purpose::Assess(storage) = task.purpose else {
            return Ok(None);
        };
        let is_plain_test = task.config.faults().is_empty()
            && task.config.shrunk.is_none()
            && !self.spec.has_interventions()
            && !self.overrides_official_options();
        if !task.suite.needs_partition_run || !is_plain_test || self.skip_reason.is_some() {
            return Ok(None);
        }
        let task = Task {
            suite: Suite {
                name: format!("{} with partitions", task.suite.name),
                bin: task.suite.bin.clone(),
                goal_policy: GoalPolicy::Waived,
                is_beside_hardened: task.suite.is_beside_hardened,
                ..Suite::default()
            },
            config: task.config.with_partitions(None),
            purpose: Purpose::Assess(match storage {
                Storage::Nothing => Storage::Nothing,
                _ => Storage::Failed,
            }),
        };
        let mut job = Job::new(&task, self.bench, preferences, workbench)?;
        // Fly.io expects the program to be "much slower", so a value may arrive after the final reads.
        job.spec.looks_only_for_bugs = true;
        let seed = match self.bench {
            Harness::Maelstrom => None,
            _ => job.spec.first_seed_that_ends_split(),
        };
        job.seeds = SeedList::single(seed.unwrap_or(Seed(1)));
        Ok(Some(job))
    }
}

impl HarnessChoice {
    /// Returns the result of a job, including that of its run with partitions.
    pub(super) fn result_of(&self, job_index: usize, all_series: &[Series<'_>]) -> SuiteResult {
        let job = &self.jobs[job_index];
        let mut result = all_series[own_series(job_index, all_series)].result(job);
        if let Some(index) = dependent_series(job_index, all_series)
            && let Some(partition_run) = &job.partition_run
        {
            let mut part = all_series[index].result(partition_run);
            // The runs may be those of another suite, which has a deadline.
            for run in part
                .runs
                .iter_mut()
                .filter(|run| run.has_only_late_values())
            {
                run.revise(|observations, _| observations.rules.looks_only_for_bugs = true);
            }
            let is_needed = result.is_correct();
            let known_bugs = result.other_bugs().len();
            result.with_partitions = Some(Box::new(part));
            // A run that had begun before it became needless still counts if it has found something new.
            if !is_needed && result.other_bugs().len() == known_bugs {
                result.with_partitions = None;
            }
        }
        result
    }

    /// Returns the index of the series with a job's run with partitions, unless the job's own runs have shown a bug.
    pub(super) fn partition_series(
        &self,
        job_index: usize,
        all_series: &[Series<'_>],
    ) -> Option<usize> {
        let own_runs = &all_series[own_series(job_index, all_series)];
        dependent_series(job_index, all_series)
            .filter(|_| own_runs.result(&self.jobs[job_index]).is_correct())
    }
}

/// Returns the index of the series with a job's run with partitions.
fn dependent_series(job_index: usize, all_series: &[Series<'_>]) -> Option<usize> {
    all_series
        .iter()
        .position(|series| series.dependent_indices.contains(&job_index))
}
