//! Schedules test runs, with as much parallelism as the machine allows. Every command uses this scheduler.
//!
//! A *job* is a test with a list of seeds, and has one *run* per seed. A job's `bench` field selects the test harness:
//! `Harness::Simulated` is Eddy in virtual time, `Harness::Eddy` is Eddy in real time, and `Harness::Maelstrom` is Maelstrom.
//! A `HarnessChoice` holds a list of jobs whose harnesses have been chosen.

#![expect(
    clippy::disallowed_methods,
    reason = "a search has a real-time limit, which does not affect the outcome of any seed"
)]

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use eddy_harness::cluster::host::{CancelReason, Interrupted, Interrupts, raise_file_limit};
use eddy_harness::tools::progress::print_above;
use eddy_harness::tools::screen::line_width;
use eddy_harness::tools::text::counted;

use super::assessments::store_assessments;
use super::board::{Board, RunKey};
use super::capacity::{Demand, nodes_max, real_time_seconds};
use super::early_failure::other_failure_line;
use super::maelstrom::{Estimate, format_roughly, total_s};
use super::overload::LoadGauge;
use super::series::{Series, own_series};
use super::worker::Workers;
use super::{HarnessChoice, Job, purpose};
use crate::results::{Harness, RunResult, SuiteResult};
use crate::run::FileBudget;
use crate::seed::Seed;
use crate::session::Monitor;
use crate::spec::TestSpec;

/// The time that one node needs to start, which is about the startup time of an interpreter. After starting a real-time
/// run, the scheduler pauses for this time multiplied by the node count. Otherwise several clusters would start at
/// once, and their nodes would not answer `init` in time.
const STARTUP_TIME_PER_NODE: Duration = Duration::from_millis(40);

impl HarnessChoice {
    /// Returns the announcement of the harness, followed by the time that the runs in real time will take.
    pub(crate) fn announcement_with_duration(&self) -> String {
        // A search states its own limit.
        let jobs: Vec<&Job> = self
            .real_time_jobs()
            .into_iter()
            .filter(|job| !job.spec.config.swarm && job.time_limit().is_none())
            .collect();
        if jobs.is_empty() {
            return self.announcement.clone();
        }
        let real_time_count: u64 = jobs.iter().map(|job| job.seeds.count()).sum();
        let total = total_runs(&Series::of(&self.jobs)).unwrap_or(real_time_count);
        let mut runs = counted(total as usize, "run");
        if total > real_time_count {
            runs += &format!(", {real_time_count} of them in real time");
        }
        let duration = format!("That takes {} for {runs}.", self.duration_of(&jobs));
        let fits_on_line = self.announcement.len() + duration.len() < line_width();
        let separator = if fits_on_line { ' ' } else { '\n' };
        format!("{}{separator}{duration}", self.announcement)
    }

    /// Estimates how long the jobs will take, as in `about 2 min`. Returns `None` for a simulation, whose speed depends
    /// on the program.
    pub(crate) fn real_time_duration(&self) -> Option<String> {
        let jobs = self.real_time_jobs();
        (!jobs.is_empty()).then(|| self.duration_of(&jobs))
    }

    /// Returns the jobs that run in real time. Of jobs that share their runs, it returns only the first.
    fn real_time_jobs(&self) -> Vec<&Job> {
        Series::of(&self.jobs)
            .iter()
            .map(|series| series.job)
            .filter(|job| job.bench != Harness::Simulated && job.skip_reason.is_none())
            .collect()
    }

    fn duration_of(&self, jobs: &[&Job]) -> String {
        let (on_maelstrom, on_eddy): (Vec<&Job>, Vec<&Job>) =
            jobs.iter().partition(|job| job.bench == Harness::Maelstrom);
        let cores = thread::available_parallelism().map_or(1, usize::from);
        let runs_max = self.preferences.max_concurrent_runs;
        format_roughly(total_s(&on_maelstrom) + real_time_seconds(&on_eddy, cores, runs_max))
    }

    /// Returns `heading`, followed by an indented line with the `maelstrom test` command of `job`.
    fn with_maelstrom_command(&self, heading: String, job: &Job) -> String {
        // If there is no command, the run reports why.
        match self
            .maelstrom
            .as_ref()
            .map(|maelstrom| maelstrom.command_line(&job.spec))
        {
            Some(Ok(command)) => format!("{heading}\n  {command}"),
            _ => heading,
        }
    }

    /// Prints all `maelstrom test` commands, for a subcommand whose rows of results they would otherwise separate.
    fn print_maelstrom_commands(&self) {
        let commands: String = self
            .real_time_jobs()
            .into_iter()
            .filter(|job| job.bench == Harness::Maelstrom)
            .map(|job| self.with_maelstrom_command(format!("{}:", job.suite.label()), job) + "\n")
            .collect();
        if !commands.is_empty() && !self.preferences.is_quiet {
            print_above(commands);
        }
    }

    /// Performs all runs, and returns one result per job, in job order. After a cancellation, the results contain only
    /// the runs that had finished or failed.
    ///
    /// # Errors
    ///
    /// Returns an error if signal handlers cannot be installed or a thread cannot be started. If the seeds are sharded
    /// across machines, also returns an error if this machine's result cannot be written. The error is
    /// [`Interrupted`] if nobody wants the results any more.
    pub(crate) fn run(&self) -> Result<Vec<SuiteResult>> {
        self.run_each(|_, _| {})
    }

    /// Like [`HarnessChoice::run`], but calls `on_finished` as soon as a job's last run ends. The callback receives the
    /// job's index and result, and the progress bar is hidden during the call. Jobs start in order, except that
    /// Maelstrom jobs come last.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`HarnessChoice::run`].
    pub(crate) fn run_each(
        &self,
        mut on_finished: impl FnMut(usize, &SuiteResult),
    ) -> Result<Vec<SuiteResult>> {
        let _interrupts = Interrupts::watch()?;
        let start_time = Instant::now();
        let cores = thread::available_parallelism().map_or(1, usize::from);
        raise_file_limit(nodes_max(cores));
        if self.preferences.prints_each_result {
            self.print_maelstrom_commands();
        }
        let series = Series::of(&self.jobs);
        let board = &Board::new(total_runs(&series), &self.preferences);
        let has_real_time_swarm = series.iter().any(|series| series.job.is_real_time_swarm());
        let mut scheduler = Scheduler {
            harness: self,
            series,
            cores,
            file_budget: FileBudget::measure(),
            load_gauge: has_real_time_swarm.then(LoadGauge::calibrate),
            start_time,
            running: BTreeMap::new(),
            workers: Workers::new(self.cancellation.clone()),
            board,
            time_estimate: Estimate::default(),
            on_finished: &mut on_finished,
        };
        thread::scope(|threads| {
            let _display = board.display(threads)?;
            for index in 0..scheduler.series.len() {
                scheduler.start_series(index)?;
            }
            scheduler.wait_for_capacity(Demand::WHOLE_MACHINE)
        })?;
        self.collect_results(&scheduler.series, board, start_time)
    }

    /// Logs the metrics of each series, and returns one result per job, in job order.
    fn collect_results(
        &self,
        all_series: &[Series<'_>],
        board: &Board<'_>,
        start_time: Instant,
    ) -> Result<Vec<SuiteResult>> {
        let is_reported = self
            .cancellation
            .reason()
            .is_none_or(CancelReason::wants_report);
        for series in all_series {
            let mut results = series
                .job_indices
                .iter()
                .map(|&index| self.result_of(index, all_series));
            let failed_with_partitions =
                results.find_map(|result| result.partition_problem()?.failing_run().cloned());
            series.log_metrics(is_reported, failed_with_partitions.as_ref());
        }
        if !is_reported {
            return Err(Interrupted.into());
        }
        let mut results = Vec::new();
        for (job_index, job) in self.jobs.iter().enumerate() {
            let mut result = self.result_of(job_index, all_series);
            result.wall_time = start_time.elapsed();
            job.record_shard_result(&result)?;
            if let Some(seed) = board.announced_seed(own_series(job_index, all_series))
                && let Some(line) = other_failure_line(job, &result, seed)
            {
                print_above(line);
            }
            results.push(result);
        }
        store_assessments(&self.jobs, &results);
        Ok(results)
    }
}

/// Returns the number of runs in all series, or `None` if a series runs until its time limit.
fn total_runs(all_series: &[Series<'_>]) -> Option<u64> {
    let total = all_series
        .iter()
        .filter(|series| series.job.skip_reason.is_none())
        .map(|series| series.job.seeds.count())
        .fold(0, u64::saturating_add);
    (total < u64::MAX).then_some(total)
}

struct Scheduler<'a, 'b> {
    harness: &'a HarnessChoice,
    series: Vec<Series<'a>>,
    cores: usize,
    file_budget: FileBudget,
    load_gauge: Option<LoadGauge>,
    start_time: Instant,
    running: BTreeMap<RunKey, ActiveRun>,
    workers: Workers<Completion>,
    board: &'b Board<'a>,
    /// Estimates how long the remaining Maelstrom runs will take.
    time_estimate: Estimate,
    on_finished: &'b mut dyn FnMut(usize, &SuiteResult),
}

struct ActiveRun {
    seed: Seed,
    monitor: Monitor,
    demand: Demand,
}

/// A report that a run has ended.
struct Completion {
    key: RunKey,
    result: Option<RunResult>,
    /// Why the run was canceled before it ended, if it was.
    reason: Option<CancelReason>,
}

impl<'a> Scheduler<'a, '_> {
    /// Starts the runs of a series, each as soon as the machine has room for it.
    fn start_series(&mut self, series_index: usize) -> Result<()> {
        let job = self.series[series_index].job;
        let cancellation = self.series[series_index].session.cancellation.clone();
        let mut run_count = 0;
        for seed in job.seeds() {
            let demand = Demand::estimate(job, seed, self.cores);
            self.wait_for_capacity(demand)?;
            // `demand` is only an estimate, and a *swarm* (a search for bugs in many randomized
            // runs) keeps the machine fully busy. A swarm's next run therefore also waits until
            // the measured load is low enough.
            while job.is_real_time_swarm() && !self.running.is_empty() && self.is_machine_busy() {
                self.wait_for_capacity(demand)?;
            }
            if run_count == 0 && self.skip_if_pointless(series_index) {
                break;
            }
            let is_out_of_time = job
                .time_limit()
                .is_some_and(|limit| self.start_time.elapsed() >= limit);
            if is_out_of_time || cancellation.check().is_err() {
                break;
            }
            self.start_run((series_index, run_count), seed, demand)?;
            run_count += 1;
            for _ in &job.spec.settings.nodes {
                if job.bench == Harness::Eddy && cancellation.check().is_ok() {
                    thread::sleep(STARTUP_TIME_PER_NODE);
                }
            }
        }
        self.series[series_index].total_runs = cancellation.check().is_ok().then_some(run_count);
        self.advance_series(series_index)
    }

    /// Returns whether the measured load is too high for another real-time run.
    fn is_machine_busy(&self) -> bool {
        self.load_gauge
            .as_ref()
            .is_some_and(|gauge| !gauge.has_capacity())
    }

    fn start_run(&mut self, key: RunKey, seed: Seed, demand: Demand) -> Result<()> {
        let (series_index, run_index) = key;
        let monitor = self.report_run_start(key, seed);
        let series = &mut self.series[series_index];
        let spec = series.begin_run(run_index, seed, monitor.clone());
        let job = series.job.clone();
        let maelstrom = self.harness.maelstrom.clone();
        self.workers.spawn(move || {
            let result = job.perform(&spec, seed, run_index == 0, maelstrom.as_ref());
            let reason = spec.session.cancellation.reason();
            // The complete result can fail for reasons that the checkers do not know.
            if let (Some(result), None) = (&result, reason) {
                spec.monitor.publish(result.clone());
            }
            spec.monitor.status().has_ended = true;
            Completion {
                key,
                result,
                reason,
            }
        })?;
        let run = ActiveRun {
            seed,
            monitor,
            demand,
        };
        self.running.insert(key, run);
        Ok(())
    }

    /// Skips a series whose runs would add nothing, and returns whether it did.
    fn skip_if_pointless(&mut self, series_index: usize) -> bool {
        let reason = self
            .failed_start(series_index)
            .or_else(|| self.known_failure(series_index));
        self.series[series_index].skip_reason = reason;
        self.series[series_index].skip_reason.is_some()
    }

    /// Says where the program of a series has already failed to start. Maelstrom would need many seconds to report the
    /// same error again.
    fn failed_start(&self, series_index: usize) -> Option<String> {
        let job = self.series[series_index].job;
        let earlier = self.series[..series_index]
            .iter()
            .filter(|earlier| job.extends_command_of(earlier.job))
            .find(|earlier| {
                earlier
                    .runs
                    .iter()
                    .any(|run| run.origin.has_failed_to_start)
            })?;
        let label = earlier.job.suite.label();
        Some(format!("The program did not start in {label}."))
    }

    /// Says why a run with partitions is not needed, if all tests that require it have shown a bug without it.
    fn known_failure(&self, series_index: usize) -> Option<String> {
        let series = &self.series[series_index];
        let has_failed = |&job_index: &usize| {
            self.harness
                .partition_series(job_index, &self.series)
                .is_none()
        };
        (series.job_indices.is_empty() && series.dependent_indices.iter().all(has_failed))
            .then(|| "The test has failed without partitions.".to_owned())
    }

    /// Puts a run on the board. A Maelstrom run reports no progress, so its name includes the estimated time left. If
    /// there is no terminal, that name is printed. So is the command of a series, unless it was printed at the start.
    fn report_run_start(&mut self, (series_index, run_index): RunKey, seed: Seed) -> Monitor {
        let series = &self.series[series_index];
        let mut name = series.job.run_name(seed);
        if series.job.bench == Harness::Maelstrom {
            let jobs: Vec<&Job> = self.series[series_index..]
                .iter()
                .map(|series| series.job)
                .collect();
            let time_left = self
                .time_estimate
                .record_run_start(&jobs, run_index, Instant::now());
            name = format!("{}, {time_left}", series.job.suite.label());
            let heading = format!("Running {name}.");
            let preferences = &self.harness.preferences;
            if run_index == 0 && !preferences.prints_each_result && !preferences.is_quiet {
                print_above(self.harness.with_maelstrom_command(heading, series.job));
            } else {
                self.board.print_if_hidden(&heading);
            }
        }
        let jobs = series.jobs(&self.harness.jobs);
        self.board
            .start((series_index, run_index), jobs, seed, name)
    }

    /// Returns whether a run with this demand fits beside the active runs.
    fn has_capacity(&self, demand: Demand) -> bool {
        let demands = self.running.values().map(|run| run.demand).chain([demand]);
        let cores: f64 = demands.clone().map(|demand| demand.cores).sum();
        let open_files: u64 = demands.map(|demand| demand.open_files).sum();
        let runs_max = self.harness.preferences.max_concurrent_runs;
        cores <= self.cores as f64
            && open_files <= self.file_budget.size()
            && runs_max.is_none_or(|count| (self.running.len() as u64) < count)
    }

    /// Collects the results of runs as they finish. Returns once `demand` fits or no run is active.
    fn wait_for_capacity(&mut self, demand: Demand) -> Result<()> {
        while let Some((&key, oldest)) = self.running.first_key_value() {
            let completion = match self.workers.poll(Duration::ZERO) {
                Some(completion) => completion,
                None if self.has_capacity(demand) => break,
                None => self.workers.wait().unwrap_or_else(|| {
                    let (series_index, _) = key;
                    let job = self.series[series_index].job;
                    Completion {
                        key,
                        result: job.abandon(oldest.seed, &oldest.monitor),
                        reason: Some(CancelReason::Signal),
                    }
                }),
            };
            let (series_index, run_index) = completion.key;
            self.board.update();
            // A run may still end after it has been abandoned.
            let was_running = self.running.remove(&completion.key).is_some();
            if was_running && let Some(run) = completion.result {
                self.series[series_index].add(run_index, run, completion.reason);
                self.advance_series(series_index)?;
            }
        }
        Ok(())
    }

    /// If a series has just ended, stores its failed runs and reports each job that is now complete.
    fn advance_series(&mut self, series_index: usize) -> Result<()> {
        if !self.series[series_index].advance() {
            return Ok(());
        }
        let series = &self.series[series_index];
        let dependent_indices = series.dependent_indices.clone();
        for job_index in series.job_indices.clone() {
            self.store_failures(&self.harness.jobs[job_index], series_index)?;
            self.report_if_complete(job_index)?;
        }
        for job_index in dependent_indices {
            // A job that does not need this series was complete without it.
            if self
                .harness
                .partition_series(job_index, &self.series)
                .is_some()
            {
                self.report_if_complete(job_index)?;
            }
        }
        Ok(())
    }

    /// Reports the result of a job, if its own runs and its run with partitions have ended.
    fn report_if_complete(&mut self, job_index: usize) -> Result<()> {
        let harness = self.harness;
        let partition_series = harness.partition_series(job_index, &self.series);
        let mut indices = partition_series
            .into_iter()
            .chain([own_series(job_index, &self.series)]);
        if !indices.all(|index| self.series[index].is_finished) {
            return Ok(());
        }
        if let Some((index, job)) =
            partition_series.zip(harness.jobs[job_index].partition_run.as_ref())
        {
            self.store_failures(job, index)?;
        }
        let result = harness.result_of(job_index, &self.series);
        self.board
            .suspend(|| (self.on_finished)(job_index, &result));
        Ok(())
    }

    fn store_failures(&mut self, job: &'a Job, series_index: usize) -> Result<()> {
        let result = self.series[series_index].result(job);
        for run_index in job.purpose.failures_to_store(&result) {
            self.store_run(job, (series_index, run_index))?;
        }
        Ok(())
    }

    /// Writes the files of a run that was simulated in memory, by simulating it again. The replay
    /// takes the capacity that the last run of its series has freed.
    fn store_run(&mut self, job: &'a Job, key: RunKey) -> Result<()> {
        let (series_index, run_index) = key;
        let run = &mut self.series[series_index].runs[run_index];
        if job.bench != Harness::Simulated || run.origin.directory.is_some() {
            return Ok(());
        }
        let Some(seed) = run.origin.seed.map(Seed) else {
            return Ok(());
        };
        let monitor = self.board.start_replay(key, job, seed);
        monitor.begin("replaying for the report");
        let spec = TestSpec {
            monitor: monitor.clone(),
            ..job.test_for_seed(seed)
        };
        let worker = Workers::new(self.harness.cancellation.clone());
        let mut stored_run = run.clone();
        worker.spawn(move || {
            purpose::replay_and_store(&spec, seed, &mut stored_run);
            stored_run
        })?;
        match worker.wait() {
            Some(stored_run) => *run = stored_run,
            None => drop(job.abandon(seed, &monitor)),
        }
        monitor.status().has_ended = true;
        Ok(())
    }
}
