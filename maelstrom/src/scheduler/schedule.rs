//! Schedules test runs, with as much parallelism as the machine allows. Every command uses this scheduler.
//!
//! A *job* is a test with a list of seeds, and has one *run* per seed. A job's `bench` field selects the test harness:
//! `Bench::Simulated` is Eddy in virtual time, `Bench::Eddy` is Eddy in real time, and `Bench::Maelstrom` is Maelstrom.
//! A `HarnessChoice` holds a list of jobs whose harnesses have been chosen.

#![expect(
    clippy::disallowed_methods,
    reason = "a search has a real-time limit, which does not affect the outcome of any seed"
)]

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use eddy_harness::host::{Interrupted, Interrupts, raise_file_limit};

use super::board::{Board, RunKey};
use super::job::Job;
use super::maelstrom::Estimate;
use super::{HarnessChoice, Purpose, overload};
use crate::results::{Bench, RunResult, SuiteResult};
use crate::seed::Seed;
use crate::spec::Monitor;

/// The number of operations per second that one core can handle in real-time runs. Operations are weighted by cluster
/// size (see `WORK_PER_NODE`). With this value, a two-core machine runs all broadcast test suites at once, or two
/// five-node tests at 1,000 ops/s each. In both cases, this project's solutions still achieve their usual metrics.
const OPERATIONS_PER_CORE: f64 = 2000.0;

/// How much each node adds to the cost of an operation. An operation in a cluster of `n` nodes counts as
/// `1 + WORK_PER_NODE * n` operations, because most programs forward operations to their peers.
const WORK_PER_NODE: f64 = 0.2;

/// The minimum fraction of a core that is reserved for a real-time run. Reserving at least this much limits the number
/// of concurrent runs, and thus the number of node processes.
const CORES_PER_RUN_MIN: f64 = 0.1;

/// The time that one node needs to start, which is about the startup time of an interpreter. After starting a real-time
/// run, the scheduler pauses for this time multiplied by the node count. Otherwise several clusters would start at
/// once, and their nodes would not answer `init` in time.
const STARTUP_TIME_PER_NODE: Duration = Duration::from_millis(40);

/// The maximum number of concurrent nodes per core. Each node uses several file descriptors, and macOS allows only 256
/// by default. The scheduler therefore raises that limit far enough for this many nodes.
const NODES_PER_CORE: usize = 100;

/// The maximum number of concurrent nodes on any machine. A much larger number would need more open files than macOS
/// permits.
const NODES_MAX: usize = 1500;

/// The stack size of the thread that performs a run. The checkers recurse into the values that nodes return, and those
/// values can be deeply nested. Each run therefore gets as much stack as the main thread.
const STACK_BYTES: usize = 8 << 20;

impl HarnessChoice {
    /// Performs all runs, and returns one result per job, in job order. After an interrupt, the results contain only
    /// the runs that had finished or failed.
    ///
    /// # Errors
    ///
    /// Returns an error if signal handlers cannot be installed or a thread cannot be started. If the seeds are sharded
    /// across machines, also returns an error if this machine's result cannot be written. The error is
    /// [`Interrupted`] if `--watch` has canceled the runs.
    pub fn run(&self) -> Result<Vec<SuiteResult>> {
        self.run_each(|_, _| {})
    }

    /// Like [`HarnessChoice::run`], but calls `on_finished` as soon as a job's last run ends. The callback receives the
    /// job's index and result, and the progress bar is hidden during the call. Jobs start in order, except that
    /// Maelstrom jobs come last.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`HarnessChoice::run`].
    pub fn run_each(
        &self,
        mut on_finished: impl FnMut(usize, &SuiteResult),
    ) -> Result<Vec<SuiteResult>> {
        let (interrupts, start_time) = (Interrupts::watch()?, Instant::now());
        let cores = thread::available_parallelism().map_or(1, usize::from);
        raise_file_limit(nodes_max(cores));
        let series = self.group_into_series();
        let run_counts = series.iter().map(|series| series.job.seeds.count());
        let total = Some(run_counts.fold(0, u64::saturating_add)).filter(|total| *total < u64::MAX);
        let board = &Board::new(total, &self.preferences);
        let has_real_time_swarm = series.iter().any(|series| series.job.is_real_time_swarm());
        let load_gauge = has_real_time_swarm.then(overload::LoadGauge::calibrate);
        let (sender, receiver) = mpsc::channel();
        let mut scheduler = Scheduler {
            harness: self,
            series,
            cores: cores as f64,
            running: BTreeMap::new(),
            receiver,
            board,
            time_estimate: Estimate::default(),
            on_finished: &mut on_finished,
        };
        thread::scope(|threads| {
            let _display = board.display(threads)?;
            for series_index in 0..scheduler.series.len() {
                let (job, mut run_index) = (scheduler.series[series_index].job, 0);
                for seed in job.seeds() {
                    let needed_cores = estimate_needed_cores(job, seed, cores);
                    scheduler.wait_for_capacity(needed_cores);
                    // `needed_cores` is only an estimate, and a *swarm* (a search for bugs in many randomized runs)
                    // keeps the machine fully busy. A swarm's next run therefore also waits until the measured load is
                    // low enough.
                    while job.is_real_time_swarm()
                        && !scheduler.running.is_empty()
                        && load_gauge
                            .as_ref()
                            .is_some_and(|gauge| !gauge.has_capacity())
                    {
                        scheduler.wait_for_capacity(needed_cores);
                    }
                    if run_index == 0 && scheduler.skip_if_program_cannot_start(series_index) {
                        break;
                    }
                    let is_past_limit = job
                        .time_limit()
                        .is_some_and(|limit| start_time.elapsed() >= limit);
                    if is_past_limit
                        || interrupts.arrived()
                        || scheduler.series[series_index].is_finished
                    {
                        break;
                    }
                    let (sender, interrupts) = (sender.clone(), &interrupts);
                    let key = (series_index, run_index);
                    let monitor = scheduler.report_run_start(key, seed);
                    let perform_and_report = move || {
                        let perform = || {
                            let maelstrom = self.maelstrom.as_ref();
                            let result =
                                job.perform(seed, run_index == 0, monitor, maelstrom, interrupts);
                            board.finish(key, result.as_ref().filter(|_| !interrupts.arrived()));
                            result
                        };
                        let result = catch_unwind(AssertUnwindSafe(perform));
                        // Ignore a failed send. The receiver is gone if another run has panicked.
                        let _ = sender.send(RunCompletion {
                            series_index,
                            run_index,
                            result,
                            is_interrupted: interrupts.arrived(),
                        });
                    };
                    thread::Builder::new()
                        .stack_size(STACK_BYTES)
                        .spawn_scoped(threads, perform_and_report)
                        .context("cannot start the thread of a run")?;
                    scheduler.running.insert(key, needed_cores);
                    run_index += 1;
                    if job.bench == Bench::Eddy {
                        thread::sleep(STARTUP_TIME_PER_NODE * job.spec.settings.nodes.len() as u32);
                    }
                }
                scheduler.series[series_index].total_runs =
                    (!interrupts.arrived()).then_some(run_index);
                scheduler.advance_series(series_index);
            }
            scheduler.wait_for_capacity(f64::INFINITY);
            anyhow::Ok(())
        })?;
        if interrupts.is_canceled() {
            return Err(Interrupted.into());
        }
        let mut results = BTreeMap::new();
        for series in &scheduler.series {
            for &job_index in &series.job_indices {
                let mut result = series.result(&self.jobs[job_index]);
                result.wall_time = start_time.elapsed();
                self.jobs[job_index].record_shard_result(&result)?;
                results.insert(job_index, result);
            }
        }
        Ok(results.into_values().collect())
    }

    /// Groups the jobs, so that jobs with identical runs share one [`Series`]. Returns all series in execution order.
    fn group_into_series(&self) -> Vec<Series<'_>> {
        let mut all_series: Vec<Series<'_>> = Vec::new();
        for (job_index, job) in self.jobs.iter().enumerate() {
            match all_series
                .iter_mut()
                .find(|series| series.job.has_same_runs(job))
            {
                Some(series) => series.job_indices.push(job_index),
                None => all_series.push(Series {
                    job,
                    job_indices: vec![job_index],
                    runs: Vec::new(),
                    out_of_order: BTreeMap::new(),
                    total_runs: None,
                    is_finished: false,
                    is_interrupted: false,
                    skip_reason: None,
                }),
            }
        }
        // A Maelstrom run needs the whole machine. Put Maelstrom jobs last, so that all other runs can overlap with
        // each other.
        all_series.sort_by_key(|series| series.job.bench == Bench::Maelstrom);
        all_series
    }
}

/// The runs of one test, one per seed. Several jobs share a series if they run the same test and differ only in their
/// performance targets.
struct Series<'a> {
    job: &'a Job,
    /// The indices in `HarnessChoice::jobs` of the jobs that share this series.
    job_indices: Vec<usize>,
    /// The finished runs in seed order, without gaps. [`Purpose::stops_after`] can end a series early, for example at
    /// the first bug. It sees the runs in seed order, so the stopping point does not depend on the number of cores.
    runs: Vec<RunResult>,
    /// The runs that finished ahead of an earlier run, keyed by run index.
    out_of_order: BTreeMap<usize, RunResult>,
    /// The total number of runs. It is `None` until the last run has started.
    total_runs: Option<usize>,
    is_finished: bool,
    /// Whether one of the runs counts although the user interrupted it.
    is_interrupted: bool,
    /// Why the series was skipped because of an earlier series' result, if it was.
    skip_reason: Option<String>,
}

impl Series<'_> {
    fn result(&self, job: &Job) -> SuiteResult {
        let mut runs = self.runs.clone();
        runs.extend(
            self.out_of_order
                .values()
                .filter(|_| !self.is_finished)
                .cloned(),
        );
        for run in &mut runs {
            job.mark_unstored_failure(run);
        }
        SuiteResult {
            skip_reason: job.skip_reason.clone().or(self.skip_reason.clone()),
            is_interrupted: (self.is_interrupted || !self.is_finished) && job.skip_reason.is_none(),
            has_custom_options: job.overrides_official_options(),
            settings: Some(job.spec.settings.clone()),
            ..SuiteResult::new(job.suite.clone(), job.bench, runs)
        }
    }
}

/// A report that a run has ended.
struct RunCompletion {
    series_index: usize,
    run_index: usize,
    /// `Err` if the run panicked, and `Ok(None)` if the user interrupted it before it failed.
    result: thread::Result<Option<RunResult>>,
    is_interrupted: bool,
}

struct Scheduler<'a, 'b> {
    harness: &'a HarnessChoice,
    series: Vec<Series<'a>>,
    cores: f64,
    /// The number of cores reserved for each active run, keyed by series index and run index.
    running: BTreeMap<RunKey, f64>,
    receiver: mpsc::Receiver<RunCompletion>,
    board: &'b Board<'a>,
    /// Estimates how long the remaining Maelstrom runs will take.
    time_estimate: Estimate,
    on_finished: &'b mut dyn FnMut(usize, &SuiteResult),
}

impl Scheduler<'_, '_> {
    /// Skips a series if its program has already failed to start, and returns whether it did. Maelstrom would need
    /// many seconds to report the same error again.
    fn skip_if_program_cannot_start(&mut self, series_index: usize) -> bool {
        let job = self.series[series_index].job;
        let reason = self.series[..series_index]
            .iter()
            .filter(|earlier| job.extends_command_of(earlier.job))
            .find(|earlier| earlier.runs.iter().any(|run| run.has_failed_to_start))
            .map(|earlier| format!("The program did not start in {}.", earlier.job.suite.name));
        self.series[series_index].skip_reason = reason;
        self.series[series_index].skip_reason.is_some()
    }

    /// Puts a run on the board. A Maelstrom run reports no progress, so its name includes the estimated time left. If
    /// there is no terminal, that name is printed.
    fn report_run_start(&mut self, (series_index, run_index): RunKey, seed: Seed) -> Monitor {
        let series = &self.series[series_index];
        let mut name = series.job.run_name(seed);
        if series.job.bench == Bench::Maelstrom {
            let jobs: Vec<&Job> = self.series[series_index..]
                .iter()
                .map(|series| series.job)
                .collect();
            let time_left = self
                .time_estimate
                .record_run_start(&jobs, run_index, Instant::now());
            name = format!("{}, {time_left}", series.job.suite.name);
            self.board.print_if_hidden(&format!("Running {name}."));
        }
        let jobs = series.job_indices.iter();
        let jobs = jobs.map(|&index| &self.harness.jobs[index]).collect();
        self.board
            .start((series_index, run_index), jobs, seed, name)
    }

    /// Collects the results of runs as they finish. Returns once `needed_cores` cores are free or no run is active.
    fn wait_for_capacity(&mut self, needed_cores: f64) {
        while !self.running.is_empty() {
            let has_capacity = self.running.values().sum::<f64>() + needed_cores <= self.cores
                && (self.running.len() as u64)
                    < self
                        .harness
                        .preferences
                        .max_concurrent_runs
                        .unwrap_or(u64::MAX);
            let completion = if has_capacity {
                self.receiver.try_recv().ok()
            } else {
                self.receiver.recv().ok()
            };
            let Some(completion) = completion else { return };
            self.running
                .remove(&(completion.series_index, completion.run_index));
            if let Some(run) = completion
                .result
                .unwrap_or_else(|panic| resume_unwind(panic))
            {
                let series = &mut self.series[completion.series_index];
                // A run that is shown reports its own interruption.
                series.is_interrupted |= completion.is_interrupted
                    && !series.is_finished
                    && !matches!(series.job.purpose, Purpose::Show(..));
                // In a real-time search for bugs, take the runs in completion order, so that a bug is reported without
                // waiting for earlier seeds. Such a search is not reproducible anyway.
                let run_index = match (&series.job.purpose, series.job.bench) {
                    (Purpose::Search(_), Bench::Eddy) => series.runs.len(),
                    _ => completion.run_index,
                };
                series.out_of_order.insert(run_index, run);
                self.advance_series(completion.series_index);
            }
        }
    }

    /// Moves finished runs from `out_of_order` to `runs`, in seed order. The series ends after its last run, or earlier
    /// if [`Purpose::stops_after`] says so. When the series ends, this method saves the failed runs and reports the
    /// result of each job.
    fn advance_series(&mut self, series_index: usize) {
        let series = &mut self.series[series_index];
        if series.is_finished {
            return;
        }
        while !series.is_finished
            && let Some(run) = series.out_of_order.remove(&series.runs.len())
        {
            series.is_finished = series.job.purpose.stops_after(&run);
            series.runs.push(run);
        }
        series.is_finished |= series.total_runs == Some(series.runs.len());
        if !series.is_finished {
            return;
        }
        if let Purpose::Search(strategies) = &series.job.purpose {
            strategies.cancel();
        }
        for &job_index in &series.job_indices {
            let job = &self.harness.jobs[job_index];
            for run_index in job.purpose.failures_to_store(&series.result(job)) {
                let run = &mut series.runs[run_index];
                if let (Bench::Simulated, Some(seed), None) =
                    (job.bench, run.seed.map(Seed), &run.directory)
                {
                    let replay = |monitor| job.store_run(seed, monitor, run);
                    self.board
                        .show_replay((series_index, run_index), job, seed, replay);
                }
            }
            self.board
                .suspend(|| (self.on_finished)(job_index, &series.result(job)));
        }
    }
}

/// Returns the maximum number of nodes that may run concurrently.
fn nodes_max(cores: usize) -> usize {
    (cores * NODES_PER_CORE).min(NODES_MAX)
}

/// Estimates how many cores the run with `seed` will keep busy.
fn estimate_needed_cores(job: &Job, seed: Seed, cores: usize) -> f64 {
    match (&job.purpose, job.bench) {
        // These runs must have the machine to themselves. `Purpose::Show` prints a run to the console, which can show
        // only one run at a time. Maelstrom's JVM uses every core, and all Maelstrom runs update the same `latest`
        // symlink.
        (Purpose::Show(..), _) | (_, Bench::Maelstrom) => f64::INFINITY,
        (_, Bench::Simulated) => 1.0,
        (_, Bench::Eddy) => {
            let settings = job.test_for_seed(seed).settings;
            let nodes = settings.nodes.len() as f64;
            let work = settings.rate * (1.0 + WORK_PER_NODE * nodes);
            // Reserve enough cores per node to keep the total number of nodes within `nodes_max`.
            let cores_by_node_limit = cores as f64 * nodes / nodes_max(cores) as f64;
            (work / OPERATIONS_PER_CORE)
                .max(cores_by_node_limit)
                .max(CORES_PER_RUN_MIN)
        }
    }
}
