//! A task on one harness, with its seeds.

use anyhow::{Result, anyhow, bail};

use super::{Request, Storage, Task, maelstrom};
use crate::Workbench;
use crate::results::{Bench, Metric};
use crate::seed::Seed;
use crate::spec::{Seeds, TestSpec, command_line_without_seed};
use crate::suite::{GoalUse, Suite};
use crate::workload::Settings;

/// The messages per operation at which a run with a message limit aborts. Fly.io's highest limit is 30. Flooding a grid
/// with acknowledgements takes 56, and should still get its metrics.
const HOPELESS_MSGS_PER_OP: f64 = 100.0;

/// If none of this many seeds tests the partitions, then the test's options rule that out, and no seed is skipped. In the
/// official tests at least one seed in five does.
const SEEDS_PROBED: usize = 100;

/// A task on one harness.
pub(super) struct Job {
    pub suite: Suite,
    pub spec: TestSpec,
    pub bench: Bench,
    /// Why the harness does not run the task, if it does not.
    pub skipped: Option<String>,
    pub storage: Storage,
    /// The number of runs.
    pub run_count: u64,
    first_seed: u64,
    /// Whether the user left the choice of seeds to Eddy.
    picks_seeds: bool,
}

impl Job {
    /// Resolves the options of a task for a harness.
    ///
    /// # Errors
    ///
    /// They do not fit together, or the harness cannot honor one of them.
    pub fn new(task: &Task, bench: Bench, request: &Request, workbench: &Workbench) -> Result<Job> {
        let Task { suite, options, .. } = task;
        let named = |problem: String| anyhow!("the options of {}: {problem}", suite.name);
        let seeds = requested_seeds(task, request).map_err(named)?;
        let is_range = matches!(seeds, Some(Seeds::Range(_)));
        let mut skipped = None;
        if bench == Bench::Maelstrom {
            if let Some(problem) = maelstrom::lacks_option(options) {
                return Err(named(problem));
            }
            if is_range {
                bail!("Maelstrom has no seeds: give --seeds a number of runs");
            }
            skipped = maelstrom::lacks_feature(options);
        }
        let mut options = options.clone();
        options.simulation.seeds = None;
        options.simulation.simulate = bench == Bench::Simulated;
        let mut spec = options.resolve(workbench).map_err(named)?;
        if !suite.limits.is_empty() {
            spec.official = spec.challenges();
        }
        if request.limits_messages && suite.limits.contains_key(&Metric::MsgsPerOp) {
            spec.message_limit = Some((HOPELESS_MSGS_PER_OP * operations(&spec.settings)) as u64);
        }
        // A user's own suite, and ours beyond the challenges, measure a program rather than search for its bugs. The
        // tests of our solutions cover many seeds, so one is enough for them where it decides no faults.
        let is_examined = (suite.challenge.is_some() || suite.goal_use == GoalUse::Waived)
            && !(suite.is_our_solution && spec.options.faults().is_empty());
        let first = spec.options.seed;
        let default = if bench == Bench::Simulated && is_examined && first.is_none() {
            default_seeds(&spec.settings)
        } else {
            1
        };
        let range = seeds
            .unwrap_or(Seeds::Count(default))
            .resolve(first)
            .map_err(named)?;
        let mut suite = suite.clone();
        if bench != Bench::Simulated && suite.goal_use == GoalUse::EnforcedInSimulation {
            suite.goal_use = GoalUse::Shown;
        }
        Ok(Job {
            run_count: if skipped.is_some() {
                0
            } else {
                (range.end() - range.start()).saturating_add(1)
            },
            storage: task.storage,
            first_seed: *range.start(),
            picks_seeds: first.is_none() && !is_range && !spec.options.simulation.swarm,
            suite,
            spec,
            bench,
            skipped,
        })
    }

    /// Returns the seed of each run. Where Eddy picks them, they count from 1, but skip those whose partitions cut links
    /// hardly ever, or nearly all the time.
    pub fn seeds(&self) -> impl Iterator<Item = Seed> {
        let all = || (self.first_seed..=u64::MAX).map(Seed);
        let skips = self.picks_seeds
            && all()
                .take(SEEDS_PROBED)
                .any(|seed| self.spec.is_tested_by(seed));
        (0..self.run_count)
            .zip(all().filter(move |seed| !skips || self.spec.is_tested_by(*seed)))
            .map(|(_, seed)| seed)
    }

    /// Returns whether the suite is that of a challenge, but its test is not.
    pub fn is_changed(&self) -> bool {
        let is_same = |official: &Suite| official.challenge == self.suite.challenge;
        Suite::official().iter().any(is_same) && !self.spec.challenges().iter().any(is_same)
    }

    /// Returns whether two jobs differ only in their targets, as 3d and 3e do, so that they can share their runs.
    pub fn has_same_runs(&self, other: &Job) -> bool {
        let runs = |job: &Job| {
            (
                job.bench,
                job.run_count,
                job.first_seed,
                job.picks_seeds,
                job.spec.options.deny_warnings,
            )
        };
        runs(self) == runs(other)
            && command_line_without_seed(&self.spec) == command_line_without_seed(&other.spec)
    }
}

/// Returns the seeds that the user asks for, by any of the options that set the number of runs.
fn requested_seeds(task: &Task, request: &Request) -> Result<Option<Seeds>, String> {
    let mut given = [
        request.seeds.clone(),
        request.repeat.map(Seeds::Count),
        task.options.simulation.seeds.clone(),
        task.options.test_count.map(Seeds::Count),
    ]
    .into_iter()
    .flatten();
    match (given.next(), given.next()) {
        (Some(first), Some(second)) => Err(format!(
            "the number of runs is given twice, as {first} and as {second}: use one of --seeds, --repeat and \
             --test-count"
        )),
        (seeds, _) => Ok(seeds),
    }
}

fn operations(settings: &Settings) -> f64 {
    settings.rate * settings.time_limit.as_secs_f64()
}

/// Returns the number of seeds with which a program is examined in simulation.
///
/// Small tests are cheap and depend most on luck. A test with 20,000 operations takes a Go node several seconds, and two
/// seeds are the fewest that give a range.
fn default_seeds(settings: &Settings) -> u64 {
    match operations(settings) {
        ..=500.0 => 10,
        ..=5000.0 => 3,
        _ => 2,
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn seeds(name: &str, options: &str, request: &Request) -> Result<Vec<u64>> {
        let mut suite = Suite::named(name)?.remove(0);
        suite
            .options
            .extend(options.split_whitespace().map(str::to_owned));
        let workbench = Workbench::new();
        let task = Task::new(suite, Path::new("node"), &workbench)?;
        let job = Job::new(&task, Bench::Simulated, request, &workbench)?;
        Ok(job.seeds().map(|seed| seed.0).collect())
    }

    #[test]
    fn seeds_that_the_user_names_are_never_skipped() {
        let seeds = |options| seeds("3c", options, &Request::default()).unwrap();
        assert_eq!(seeds(""), [1, 2, 6, 7, 8, 9, 10, 11, 12, 18]);
        assert_eq!(seeds("--seeds 3"), [1, 2, 6]);
        assert_eq!(seeds("--test-count 3"), [1, 2, 6]);
        assert_eq!(seeds("--test-count 1"), [1]);
        assert_eq!(seeds("--seeds 2..4"), [2, 3, 4]);
        assert_eq!(seeds("--seed 3"), [3]);
        assert_eq!(seeds("--seeds 2 --nemesis-interval 100000000"), [1, 2]);
    }

    #[test]
    fn options_that_cannot_be_honored_are_refused() {
        let request = Request {
            repeat: Some(2),
            ..Request::default()
        };
        for (options, expected) in [
            ("--seeds 3", "given twice"),
            ("--shrink", "give it to `eddy test`"),
            ("--junit a.xml", "before the --"),
            ("--bin other", "before the --"),
            ("--profile swift", "second --"),
            ("--shrink-for 3", "not provided: --shrink"),
        ] {
            let error = seeds("1", options, &request).unwrap_err().to_string();
            assert!(error.contains(expected), "{options}: {error}");
        }
    }

    #[test]
    fn options_of_every_built_in_suite_fit_together() {
        for suite in Suite::named("all").unwrap() {
            let workbench = Workbench::new();
            let task = Task::new(suite, Path::new("node"), &workbench).unwrap();
            let job = Job::new(&task, Bench::Simulated, &Request::default(), &workbench).unwrap();
            assert!(job.seeds().next().is_some(), "{}", job.suite.name);
            assert_eq!(job.spec.ineffective_options(), [""; 0]);
        }
    }
}
