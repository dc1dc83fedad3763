//! Defines jobs. A *task* consists of a test suite and a program to test. A *job* is a task plus a list of seeds and a
//! harness. The type `Bench` selects one of three harnesses: Eddy's simulator, Eddy's real-time runner, or Maelstrom.
//!
//! A job has one of four purposes. `Assess` grades a program, and `Search` looks for a bug. `Survey` counts failures
//! over many seeds, and `Show` prints each run. A *swarm* is a job that searches for bugs. In a swarm, each seed
//! determines the cluster, the load and the faults.

use std::path::Path;
use std::slice;
use std::thread;
use std::time::Duration;

use anyhow::{Result, anyhow, bail};
use eddy_harness::ending::Ending;
use eddy_harness::host::{Interrupted, Interrupts};
use serde_json::json;

use super::board::Board;
use super::maelstrom::{self, Maelstrom};
use super::{Purpose, RunPreferences, SeedList, Storage, Task, purpose};
use crate::Workbench;
use crate::report::{Measurement, RunRecord, append_to_metrics_log};
use crate::results::{
    Assessment, Bench, MachineLoad, Metric, RunResult, RunTermination, SuiteResult,
};
use crate::run;
use crate::seed::Seed;
use crate::simulation::{Reduction, ShardResult, WarningKind};
use crate::spec::{
    Monitor, RunPlan, Seeds, SuiteTag, TestConfig, TestSpec, build_record,
    command_line_without_seed, with_flag,
};
use crate::suite::{GoalPolicy, Suite};
use crate::workload::Settings;

/// A run is aborted if it exceeds this many messages per operation. Fly.io's challenges allow at most 30. The constant
/// is much higher than that, so that a naive solution still finishes and yields metrics. For example, flooding with
/// acknowledgments on a grid topology takes 56 msgs/op.
const ABORT_MSGS_PER_OP: f64 = 100.0;

/// How long a simulated swarm keeps starting new runs. There is no time limit if the user specifies the seeds.
const SIMULATED_SWARM_TIME_LIMIT: Duration = Duration::from_secs(60);

/// The equivalent of [`SIMULATED_SWARM_TIME_LIMIT`] for a real-time swarm. A run that starts just before the limit can
/// take another 30 s, so the search ends after about three minutes.
const REAL_TIME_SWARM_TIME_LIMIT: Duration = Duration::from_secs(150);

/// A task that has been assigned a harness and a list of seeds.
pub struct Job {
    pub suite: Suite,
    pub spec: TestSpec,
    pub bench: Bench,
    /// The reason why the harness skips the task, if any.
    pub skip_reason: Option<String>,
    pub purpose: Purpose,
    pub seeds: SeedList,
}

impl Job {
    /// Creates a job that runs `task` on the harness `bench`. `workbench` provides the available workloads and faults.
    ///
    /// # Errors
    ///
    /// Returns an error if the options conflict, or if the harness does not support one of them.
    pub fn new(
        task: &Task,
        bench: Bench,
        preferences: &RunPreferences,
        workbench: &Workbench,
    ) -> Result<Job> {
        let Task {
            suite,
            config,
            purpose,
        } = task;
        let with_suite_name = |problem: String| match purpose {
            Purpose::Assess(_) => anyhow!("the options of {}: {problem}", suite.name),
            _ => anyhow!(problem),
        };
        let mut skip_reason = None;
        if bench == Bench::Maelstrom {
            if let Some(problem) = maelstrom::unsupported_option(config) {
                return Err(with_suite_name(problem));
            }
            if let Some(Seeds::Range(_)) = config.seeds {
                bail!("Maelstrom has no seeds: give --seeds a number of runs");
            }
            skip_reason = maelstrom::unsupported_feature(config, maelstrom::is_installed_fault);
        }
        let config = TestConfig {
            simulate: bench == Bench::Simulated,
            ..config.clone()
        };
        let mut spec = config.resolve(workbench).map_err(with_suite_name)?;
        spec.official_suites = spec.challenges();
        spec.outlasts_storms = matches!(purpose, Purpose::Show(..)) && bench == Bench::Eddy;
        // If the command should finish quickly, abort any run that floods the network. Apply this limit only if the
        // test has the official options of a Fly.io challenge. With other options, such as a lower rate, a high number
        // of messages per operation does not imply flooding.
        let is_official = !spec.official_suites.is_empty();
        if !preferences.may_take_minutes
            && is_official
            && suite.limits.contains_key(&Metric::MsgsPerOp)
        {
            spec.message_limit =
                Some((ABORT_MSGS_PER_OP * expected_operations(&spec.settings)) as u64);
        }
        // Use several seeds only if the suite looks for bugs. A suite does so if it is a challenge, or if its
        // performance goals are waived. All other suites just measure performance.
        //
        // This project's own solutions are an exception, because other tests already run them with many seeds. Here,
        // they get several seeds only if the test has faults.
        let needs_several_seeds = (suite.challenge.is_some()
            || suite.goal_policy == GoalPolicy::Waived)
            && !(suite.is_final_or_simple_solution && spec.config.faults().is_empty());
        let (default_count, first_seed) = match (purpose, spec.config.seed) {
            // As in Maelstrom, each run is different unless the user gives a seed.
            (Purpose::Show(..), _) => (1, Some(spec.config.first_seed().0)),
            (Purpose::Search(_), None) => (u64::MAX, None),
            (_, None) if bench == Bench::Simulated && needs_several_seeds => {
                (default_seed_count(&spec.settings), None)
            }
            (_, first_seed) => (1, first_seed),
        };
        let seeds = SeedList::of(&spec, default_count, first_seed).map_err(with_suite_name)?;
        if seeds.iter(&spec).next().is_none() {
            skip_reason = Some("None of the seeds belongs to this shard (EDDY_SHARD).".to_owned());
        }
        if let Purpose::Assess(_) = purpose {
            // Eddy itself starts one run per seed. Clear the repetition options, so that Maelstrom does not also repeat
            // the test.
            (spec.config.seeds, spec.config.test_count) = (None, None);
        }
        let mut suite = suite.clone();
        if bench != Bench::Simulated && suite.goal_policy == GoalPolicy::EnforcedInSimulation {
            suite.goal_policy = GoalPolicy::ReportOnly;
        }
        let mut purpose = purpose.clone();
        if let Purpose::Search(strategies) = &mut purpose {
            strategies.set_harness(bench);
        }
        Ok(Job {
            purpose,
            suite,
            spec,
            bench,
            skip_reason,
            seeds,
        })
    }

    /// Returns the seed of each run.
    pub fn seeds(&self) -> impl Iterator<Item = Seed> {
        self.seeds
            .iter(&self.spec)
            .take_while(|_| self.skip_reason.is_none())
    }

    /// Returns how long the job keeps starting new runs. Returns `None` if the job has a fixed number of seeds.
    pub fn time_limit(&self) -> Option<Duration> {
        (self.seeds.count() == u64::MAX).then_some(match self.bench {
            Bench::Simulated => SIMULATED_SWARM_TIME_LIMIT,
            _ => REAL_TIME_SWARM_TIME_LIMIT,
        })
    }

    /// Returns whether the job is a swarm that runs in real time.
    pub fn is_real_time_swarm(&self) -> bool {
        self.spec.config.swarm && self.bench == Bench::Eddy
    }

    /// Returns the test that this job runs for `seed`.
    pub fn test_for_seed(&self, seed: Seed) -> TestSpec {
        match &self.purpose {
            Purpose::Search(strategies) => strategies.test_for_seed(seed).1,
            _ => self.spec.clone(),
        }
    }

    /// If the job replays a failure that a change to the program has merely hidden, replaces the job's run with a
    /// [variation](run::find_failing_variation) that still fails.
    pub(super) fn vary_replay(&mut self, preferences: &RunPreferences) -> Result<()> {
        let Some(seed) = self.seeds().next().filter(|_| self.seeds.count() == 1) else {
            return Ok(());
        };
        if let Some(reduction) = self.find_failing_variation(seed, preferences)? {
            self.spec = self.spec.reduced(&reduction);
            if let Purpose::Search(strategies) = &mut self.purpose {
                strategies.reduce(&reduction);
            }
        }
        Ok(())
    }

    fn find_failing_variation(
        &self,
        seed: Seed,
        preferences: &RunPreferences,
    ) -> Result<Option<Reduction>> {
        let board = Board::new(None, preferences);
        thread::scope(|threads| {
            let _display = board.display(threads)?;
            board.show_replay((0, 0), self, seed, |monitor| {
                run::find_failing_variation(&self.monitored_test(seed, monitor), seed)
            })
        })
    }

    fn monitored_test(&self, seed: Seed, monitor: Monitor) -> TestSpec {
        TestSpec {
            monitor,
            ..self.test_for_seed(seed)
        }
    }

    /// Adds `--vary` to the replay command of a simulated failure that is not stored. Without the stored run, the
    /// replay cannot know that an earlier build failed.
    pub(super) fn mark_unstored_failure(&self, run: &mut RunResult) {
        // The replay has no message limit, so it may pass although nothing has changed.
        let may_have_flooded = self.spec.message_limit.is_some() && run.verdict().is_none();
        if self.bench == Bench::Simulated
            && !may_have_flooded
            && run.directory.is_none()
            && run.bug_reason().is_some()
            && let Some(command) = &mut run.replay_command
        {
            *command = with_flag(command, "--vary");
        }
    }

    /// Returns a name such as `broadcast-3c, seed 6`.
    pub(super) fn run_name(&self, seed: Seed) -> String {
        format!("{}, seed {seed}", self.suite.name)
    }

    /// Performs one run. Returns `None` if the user interrupts it, unless it has already failed.
    pub(super) fn perform(
        &self,
        seed: Seed,
        is_first_run: bool,
        monitor: Monitor,
        maelstrom: Option<&Maelstrom>,
        interrupts: &Interrupts,
    ) -> Option<RunResult> {
        let spec = &self.monitored_test(seed, monitor);
        // The record must precede the run, because the program may be rebuilt meanwhile.
        let record = self.record_for_metrics_log(seed);
        let attempt = match maelstrom.filter(|_| self.bench == Bench::Maelstrom) {
            Some(maelstrom) => maelstrom.run(spec),
            None => self.purpose.perform(spec, seed, is_first_run),
        };
        let mut result = match attempt {
            Err(error) if error.is::<Interrupted>() => return None,
            Ok(result) if interrupts.arrived() && !self.outlasts_interrupt(&result) => return None,
            Err(error) if self.bench == Bench::Maelstrom => RunResult {
                termination: RunTermination::HarnessError,
                ..RunResult::aborted(format!("{error:#}"))
            },
            attempt => attempt.unwrap_or_else(|error| run::result_from_error(spec, seed, &error)),
        };
        if self.bench != Bench::Simulated {
            // The machine's load affects real-time runs. Prefer the stored value, so that the report agrees.
            let stored_load = result
                .directory
                .as_deref()
                .and_then(MachineLoad::read_from_run);
            result.load = stored_load.or_else(MachineLoad::current);
        } else if is_first_run
            && !matches!(self.purpose, Purpose::Show(..))
            && let Some(caveat) = run::explain_simulation_only_failure(spec, seed, &result)
        {
            let explanation = result.explanation.unwrap_or_default();
            result.explanation = Some(format!("{caveat}\n{explanation}"));
            result.main_reason = None;
            result.termination = RunTermination::NotSimulated;
        }
        // The metrics of an interrupted run may be partial.
        if let Some(record) = record.filter(|_| !interrupts.arrived()) {
            let measurement =
                Measurement::new(&result, self.bench, record, spec.suite_tags.clone());
            // Errors are ignored, because the first run has already reported a store that is not writable.
            let _ = append_to_metrics_log(Path::new("store"), &measurement);
        }
        Some(result)
    }

    /// Returns whether the result of a run counts although the user has interrupted the command.
    fn outlasts_interrupt(&self, result: &RunResult) -> bool {
        // A run that is shown has already printed its result, and the exit code must agree with that output.
        if let Purpose::Show(..) = self.purpose {
            return true;
        }
        // The interrupt itself causes this warning.
        if result.ending() == Ending::DeniedWarning
            && result.warning(WarningKind::UnfinishedCheck).is_some()
        {
            return false;
        }
        let assessment = Assessment::from_runs(&self.suite, slice::from_ref(result));
        matches!(assessment, Assessment::NotSolved(_))
    }

    /// Returns the record of the run with `seed`, or `None` if this job does not log its metrics.
    fn record_for_metrics_log(&self, seed: Seed) -> Option<RunRecord> {
        let Purpose::Assess(Storage::FirstAndFailed | Storage::Everything) = self.purpose else {
            return None;
        };
        let plan = RunPlan::new(&self.spec, seed).ok()?;
        Some(build_record(&plan, &self.spec.config.command().ok()?))
    }

    /// Writes the output files of a simulated run, by simulating the run again.
    pub(super) fn store_run(&self, seed: Seed, monitor: Monitor, run: &mut RunResult) {
        monitor.begin("replaying for the report");
        purpose::replay_and_store(&self.monitored_test(seed, monitor), seed, run);
    }

    /// Appends this shard's result to the file named by `EDDY_RESULTS`. A *shard* is the subset of the seeds that one
    /// machine runs. Does nothing if the seeds are not sharded. Also does nothing if the shard is incomplete. Merging
    /// the results of all shards then reports this shard as missing.
    pub(super) fn record_shard_result(&self, result: &SuiteResult) -> Result<()> {
        let Some(shard) = self.seeds.shard.filter(|_| !result.is_incomplete()) else {
            return Ok(());
        };
        let failure = match self.purpose {
            Purpose::Survey => result.runs.iter().position(RunResult::has_failed),
            _ => result.failing_run_index(),
        };
        let failure = failure.map(|index| {
            let run = &result.runs[index];
            let message = run.denied_warnings.clone().or(run.explanation.clone());
            json!({ "seed": run.seed, "message": message.or(result.failure_reason(run)), "replay": run.replay_command })
        });
        let shard_result = ShardResult {
            scenario: format!(
                "{} of {}",
                self.seeds,
                command_line_without_seed(&self.spec)
            ),
            shard,
            runs: result.runs.len() as u64,
            schedules: None,
            virtual_s: result.virtual_time().as_secs_f64(),
            wall_s: result.wall_time.as_secs_f64(),
            failure,
        };
        shard_result.append()
    }

    /// Returns `true` if the suite is an official challenge and the user has overridden some of its official options.
    pub fn overrides_official_options(&self) -> bool {
        let is_same_challenge = |official: &Suite| official.challenge == self.suite.challenge;
        Suite::official().iter().any(is_same_challenge)
            && !self.spec.challenges().iter().any(is_same_challenge)
    }

    /// Makes each job store the names of its suites with its runs. Jobs that share their runs get each other's names.
    pub(super) fn tag_runs(jobs: &mut [Job]) {
        for index in 0..jobs.len() {
            jobs[index].spec.suite_tags = jobs
                .iter()
                .filter(|job| matches!(job.purpose, Purpose::Assess(_)))
                .filter(|job| job.has_same_runs(&jobs[index]))
                .map(|job| SuiteTag {
                    suite: job.suite.clone(),
                    has_custom_options: job.overrides_official_options(),
                })
                .collect();
        }
    }

    /// Returns whether this job starts its nodes with the command of `other`, possibly with more arguments.
    pub(super) fn extends_command_of(&self, other: &Job) -> bool {
        let (config, other_config) = (&self.spec.config, &other.spec.config);
        config.bin == other_config.bin && config.node_args.starts_with(&other_config.node_args)
    }

    /// Returns whether two jobs differ only in their performance targets, as Fly.io's challenges 3d and 3e do. Such
    /// jobs can share their runs.
    pub fn has_same_runs(&self, other: &Job) -> bool {
        self.bench == other.bench
            && self.seeds == other.seeds
            && self.spec.config.deny_warnings == other.spec.config.deny_warnings
            && command_line_without_seed(&self.spec) == command_line_without_seed(&other.spec)
    }
}

fn expected_operations(settings: &Settings) -> f64 {
    settings.rate * settings.time_limit.as_secs_f64()
}

/// Returns the default number of seeds for a job that runs in simulation.
///
/// Small tests get the most seeds, because they are cheap and their results vary most. Large tests are slow: a node
/// written in Go needs several seconds for 20,000 operations. Large tests therefore get only two seeds, which is just
/// enough to report a metric's minimum and maximum.
fn default_seed_count(settings: &Settings) -> u64 {
    match expected_operations(settings) {
        ..=500.0 => 10,
        ..=5000.0 => 3,
        _ => 2,
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn seeds(name: &str, options: &str, test_count: Option<u64>) -> Result<Vec<u64>> {
        let mut suite = Suite::named(name)?.remove(0);
        suite
            .options
            .extend(options.split_whitespace().map(str::to_owned));
        let workbench = Workbench::new();
        let task = Task::new(suite, Path::new("node"), &workbench)?;
        let task = task.with_overrides(TestConfig {
            test_count,
            ..TestConfig::default()
        });
        let job = Job::new(
            &task,
            Bench::Simulated,
            &RunPreferences::default(),
            &workbench,
        )?;
        Ok(job.seeds().map(|seed| seed.0).collect())
    }

    #[test]
    fn weak_seeds_are_skipped_unless_listed_explicitly() {
        // A seed is *weak* if its run is a poor test of partitions, because the network is almost never or almost
        // always partitioned. In challenge 3c, for example, seeds 3 to 5 are weak, and seed 6 is the first whose load
        // ends during a partition.
        let seeds = |options| seeds("3c", options, None).unwrap();
        assert_eq!(seeds(""), [6, 1, 2, 7, 8, 9, 10, 11, 12, 18]);
        assert_eq!(seeds("--seeds 3"), [6, 1, 2]);
        assert_eq!(seeds("--test-count 3"), [6, 1, 2]);
        assert_eq!(seeds("--test-count 1"), [6]);
        assert_eq!(seeds("--seeds 2..4"), [2, 3, 4]);
        assert_eq!(seeds("--seed 3"), [3]);
        // This huge interval makes every seed weak. In that case, no seeds are skipped.
        assert_eq!(seeds("--seeds 2 --nemesis-interval 100000000"), [1, 2]);
    }

    #[test]
    fn unsupported_suite_options_are_rejected() {
        for (options, expected) in [
            ("--seeds 3", "given twice"),
            ("--shrink", "give it to `eddy test`"),
            ("--junit a.xml", "before the --"),
            ("--bin other", "before the --"),
            ("--profile swift", "second --"),
            ("--shrink-for 3", "not provided: --shrink"),
        ] {
            let error = format!("{:#}", seeds("1", options, Some(2)).unwrap_err());
            assert!(error.contains(expected), "{options}: {error}");
        }
    }

    #[test]
    fn built_in_suites_have_consistent_options() {
        for suite in Suite::named("all").unwrap() {
            let workbench = Workbench::new();
            let task = Task::new(suite, Path::new("node"), &workbench).unwrap();
            let job = Job::new(
                &task,
                Bench::Simulated,
                &RunPreferences::default(),
                &workbench,
            )
            .unwrap();
            assert!(job.seeds().next().is_some(), "{}", job.suite.name);
            assert_eq!(job.spec.ineffective_options(), [""; 0]);
        }
    }
}
