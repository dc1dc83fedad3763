//! The scheduler that every command uses. It performs the runs of all jobs with as much parallelism as the machine
//! allows.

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
use eddy_bench::host::{Interrupts, raise_file_limit};
use eddy_bench::progress;
use eddy_bench::stderr::eprint_line;
use indicatif::ProgressBar;

use super::job::Job;
use super::maelstrom::Estimate;
use super::{Harness, Purpose, overload};
use crate::results::{Bench, RunResult, SuiteResult};
use crate::seed::Seed;

/// The real-time load that one core can handle, in operations per second on a single node. With this value, two cores
/// can concurrently run either all broadcast suites, or two tests of 1,000 ops/s each, without degrading the metrics of
/// the bundled solutions.
const OPERATIONS_PER_CORE: f64 = 2000.0;

/// The extra work per node for each operation, as a fraction of one operation. Work grows with the node count because
/// most programs forward operations to their peers.
const WORK_PER_NODE: f64 = 0.2;

/// The minimum fraction of a core that is reserved for a real-time run. This bounds the number of processes.
const CORE_SHARE_MIN: f64 = 0.1;

/// After it starts a real-time run, the scheduler waits this long for each of the run's nodes before it starts the next
/// run. An interpreter needs about this long to start, and nodes would miss the `init` timeout if several clusters
/// started at once.
const STARTUP_TIME_PER_NODE: Duration = Duration::from_millis(40);

/// The open-file limit is raised to accommodate this many nodes per core. macOS allows only 256 files by default.
const NODES_PER_CORE: usize = 100;

/// The maximum number of concurrent nodes. Many more nodes would need a higher open-file limit than macOS permits.
const NODES_MAX: usize = 1500;

/// The stack size of a run's thread, which matches the main thread's stack size. The checkers recurse into nested
/// values from the nodes.
const STACK_BYTES: usize = 8 << 20;

impl Harness {
    /// Performs all runs, and returns one result per job, in job order. After an interrupt, the results contain only
    /// the runs that had finished.
    ///
    /// # Errors
    ///
    /// Returns an error if signals cannot be handled, a thread cannot be started, or a shard's result cannot be
    /// written.
    pub fn run(&self) -> Result<Vec<SuiteResult>> {
        self.run_each(|_, _| {})
    }

    /// Like [`Harness::run`], but calls `on_finished` with the index and result of each job as soon as its last run
    /// ends. Jobs start in order, except that Maelstrom jobs come last. The progress bar is hidden while `on_finished`
    /// runs.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`Harness::run`].
    pub fn run_each(
        &self,
        mut on_finished: impl FnMut(usize, &SuiteResult),
    ) -> Result<Vec<SuiteResult>> {
        let (interrupts, start_time) = (Interrupts::watch()?, Instant::now());
        let cores = thread::available_parallelism().map_or(1, usize::from);
        raise_file_limit(nodes_max(cores));
        let series = self.group_into_series();
        let counts = series.iter().map(|series| series.job.seeds.count());
        let bar = match counts.fold(0, u64::saturating_add) {
            u64::MAX => progress::counter("runs", self.request.is_quiet),
            total => progress::bar(total, "runs", self.request.is_quiet),
        };
        let (sender, receiver) = mpsc::channel();
        let mut scheduler = Scheduler {
            harness: self,
            series,
            cores: cores as f64,
            running: BTreeMap::new(),
            receiver,
            bar,
            estimate: Estimate::default(),
            on_finished: &mut on_finished,
        };
        thread::scope(|threads| {
            for index in 0..scheduler.series.len() {
                let (job, mut run_index) = (scheduler.series[index].job, 0);
                for seed in job.seeds() {
                    let share = core_share(job, seed, cores);
                    scheduler.wait_for_capacity(share);
                    // `share` is only an estimate of the cores that the run needs. A swarm (a search over many
                    // randomized runs) saturates the machine, so also measure the actual load.
                    while job.is_real_time_swarm()
                        && !scheduler.running.is_empty()
                        && !overload::has_capacity()
                    {
                        scheduler.wait_for_capacity(share);
                    }
                    let is_past_limit = job
                        .time_limit()
                        .is_some_and(|limit| start_time.elapsed() >= limit);
                    if is_past_limit || interrupts.arrived() || scheduler.series[index].is_finished
                    {
                        break;
                    }
                    let (sender, interrupts) = (sender.clone(), &interrupts);
                    let perform = move || {
                        let perform = || {
                            job.perform(seed, run_index == 0, self.maelstrom.as_ref(), interrupts)
                        };
                        let result = catch_unwind(AssertUnwindSafe(perform));
                        // Ignore a failed send. The receiver is gone if another run has panicked.
                        let _ = sender.send(RunCompletion {
                            series: index,
                            run_index,
                            result,
                        });
                    };
                    thread::Builder::new()
                        .stack_size(STACK_BYTES)
                        .spawn_scoped(threads, perform)
                        .context("cannot start the thread of a run")?;
                    scheduler.running.insert((index, run_index), share);
                    scheduler.report_run_start(index, run_index);
                    run_index += 1;
                    if job.bench == Bench::Eddy {
                        thread::sleep(STARTUP_TIME_PER_NODE * job.spec.settings.nodes.len() as u32);
                    }
                }
                scheduler.series[index].total_runs = (!interrupts.arrived()).then_some(run_index);
                scheduler.advance_series(index);
            }
            scheduler.wait_for_capacity(f64::INFINITY);
            anyhow::Ok(())
        })?;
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

    /// Groups jobs that can share their runs into a [`Series`], and returns all series in execution order.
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
                }),
            }
        }
        // Maelstrom runs need the whole machine. Put them last, so that the other runs can overlap.
        all_series.sort_by_key(|series| series.job.bench == Bench::Maelstrom);
        all_series
    }
}

/// The runs of one test. Jobs that differ only in the targets for their metrics share a series.
struct Series<'a> {
    job: &'a Job,
    /// The indices in `Harness::jobs` of the jobs that share this series.
    job_indices: Vec<usize>,
    /// The finished runs in seed order. [`Purpose::stops_after`] is applied in this order, so the result does not
    /// depend on the core count.
    runs: Vec<RunResult>,
    /// The runs that finished out of order, by index.
    out_of_order: BTreeMap<usize, RunResult>,
    /// The number of runs, once all have started.
    total_runs: Option<usize>,
    is_finished: bool,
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
        SuiteResult {
            skip_reason: job.skip_reason.clone(),
            is_interrupted: !self.is_finished && job.skip_reason.is_none(),
            has_custom_options: job.overrides_official_options(),
            settings: Some(job.spec.settings.clone()),
            ..SuiteResult::new(job.suite.clone(), job.bench, runs)
        }
    }
}

/// A run that has ended. The result is `None` if the user interrupted the run.
struct RunCompletion {
    series: usize,
    run_index: usize,
    result: thread::Result<Option<RunResult>>,
}

/// The state of the scheduler.
struct Scheduler<'a> {
    harness: &'a Harness,
    series: Vec<Series<'a>>,
    cores: f64,
    /// The number of cores reserved for each active run, keyed by series index and run index.
    running: BTreeMap<(usize, usize), f64>,
    receiver: mpsc::Receiver<RunCompletion>,
    bar: ProgressBar,
    estimate: Estimate,
    on_finished: &'a mut dyn FnMut(usize, &SuiteResult),
}

impl Scheduler<'_> {
    /// Reports that a run has started. `index` is the index of its series. For Maelstrom, also prints the remaining
    /// time, even without a terminal.
    fn report_run_start(&mut self, index: usize, run_index: usize) {
        let job = self.series[index].job;
        let mut message = job.suite.name.clone();
        if job.bench == Bench::Maelstrom {
            let jobs: Vec<&Job> = self.series[index..]
                .iter()
                .map(|series| series.job)
                .collect();
            let time_left = self
                .estimate
                .record_run_start(&jobs, run_index, Instant::now());
            message = format!("{message}, {time_left}");
            if self.bar.is_hidden() && !self.harness.request.is_quiet {
                eprint_line(format_args!("Running {message}."));
            }
        }
        self.bar.set_message(message);
    }

    /// Processes completed runs until `share` cores are free for a new run, or until no runs are active.
    fn wait_for_capacity(&mut self, share: f64) {
        while !self.running.is_empty() {
            let has_capacity = self.running.values().sum::<f64>() + share <= self.cores
                && (self.running.len() as u64) < self.harness.request.jobs.unwrap_or(u64::MAX);
            let completion = if has_capacity {
                self.receiver.try_recv().ok()
            } else {
                self.receiver.recv().ok()
            };
            let Some(completion) = completion else { return };
            self.running
                .remove(&(completion.series, completion.run_index));
            self.bar.inc(1);
            if let Some(run) = completion
                .result
                .unwrap_or_else(|panic| resume_unwind(panic))
            {
                let series = &mut self.series[completion.series];
                // A real-time search is not reproducible anyway, so report a bug without waiting for earlier seeds.
                let run_index = match (&series.job.purpose, series.job.bench) {
                    (Purpose::Search(_), Bench::Eddy) => series.runs.len(),
                    _ => completion.run_index,
                };
                series.out_of_order.insert(run_index, run);
                self.advance_series(completion.series);
            }
        }
    }

    /// Appends the completed runs of a series in seed order, until [`Purpose::stops_after`] ends the series. When the
    /// series ends, stores its failed runs and reports the result of each job.
    fn advance_series(&mut self, index: usize) {
        let series = &mut self.series[index];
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
                job.store_run(&mut series.runs[run_index]);
            }
            self.bar
                .suspend(|| (self.on_finished)(job_index, &series.result(job)));
        }
    }
}

/// Returns the number of nodes that may run at a time.
fn nodes_max(cores: usize) -> usize {
    (cores * NODES_PER_CORE).min(NODES_MAX)
}

/// Estimates how many cores the run with `seed` will keep busy.
fn core_share(job: &Job, seed: Seed, cores: usize) -> f64 {
    match (&job.purpose, job.bench) {
        // The console can show only one run at a time. Maelstrom's JVM uses every core, and its runs all update the
        // same `latest` link.
        (Purpose::Show(..), _) | (_, Bench::Maelstrom) => f64::INFINITY,
        (_, Bench::Simulated) => 1.0,
        (_, Bench::Eddy) => {
            let settings = job.test_for_seed(seed).settings;
            let nodes = settings.nodes.len() as f64;
            let work = settings.rate * (1.0 + WORK_PER_NODE * nodes);
            let file_limit_share = cores as f64 * nodes / nodes_max(cores) as f64;
            (work / OPERATIONS_PER_CORE)
                .max(file_limit_share)
                .max(CORE_SHARE_MIN)
        }
    }
}
