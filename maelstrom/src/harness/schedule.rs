//! Performs the runs of all jobs, as many at a time as the machine has room for.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use anyhow::Result;
use eddy_bench::host::{Interrupted, Interrupts, raise_file_limit};
use eddy_bench::progress;
use indicatif::ProgressBar;

use super::Harness;
use super::Storage;
use super::job::Job;
use crate::results::{Bench, Ending, Load, RunResult, SuiteResult};
use crate::run;
use crate::seed::Seed;

/// The work of real-time runs that one core is given, in operations per second on one node. Two cores then take either
/// all broadcast suites or two tests at 1,000 operations per second, and our solutions keep their metrics.
const OPERATIONS_PER_CORE: f64 = 2000.0;

/// The extra work that each node adds to an operation, since most programs tell their peers about it.
const WORK_PER_NODE: f64 = 0.2;

/// The least share of a core that a real-time run takes, which bounds the number of processes.
const CORE_SHARE_MIN: f64 = 0.1;

/// The time that each node of a real-time run gets to start before the next run begins. Interpreters need about this
/// long, and starting several clusters at once would make them miss the timeout of `init`.
const START_TIME: Duration = Duration::from_millis(40);

/// The number of nodes per core for which the limit of open files is raised. macOS allows only 256 files by default.
const NODES_PER_CORE: usize = 100;

/// macOS refuses a limit of open files for many more nodes than this.
const NODES_MAX: usize = 1500;

/// A run that has ended. Its result is `None` if the user interrupted it.
struct Ended {
    job: usize,
    round: u64,
    result: thread::Result<Option<RunResult>>,
}

/// The runs of one job so far.
struct JobRuns {
    /// The finished runs, by their number.
    runs: BTreeMap<u64, RunResult>,
    /// The number of runs that are wanted, which shrinks if one aborts.
    wanted: u64,
}

impl Harness {
    /// Performs all runs, and returns a result for each task on each of its harnesses, in order. If the user interrupts
    /// them, the results have the runs that had finished.
    ///
    /// # Errors
    ///
    /// Signals cannot be handled.
    pub fn run(&self) -> Result<Vec<SuiteResult>> {
        let interrupts = Interrupts::watch()?;
        let mut distinct: Vec<&Job> = Vec::new();
        for job in &self.jobs {
            if !distinct.iter().any(|other| other.has_same_runs(job)) {
                distinct.push(job);
            }
        }
        // Maelstrom runs alone, so its runs would separate those that can run side by side.
        distinct.sort_by_key(|job| job.bench == Bench::Maelstrom);
        let mut progress = self.perform_all(&distinct, &interrupts);
        let mut results = Vec::new();
        for job in &self.jobs {
            let source = distinct.iter().position(|other| other.has_same_runs(job));
            let JobRuns { runs, wanted } = &mut progress[source.expect("every job has a source")];
            let mut result = SuiteResult {
                skipped: job.skipped.clone(),
                is_interrupted: (runs.len() as u64) < *wanted,
                is_changed: job.is_changed(),
                settings: Some(job.spec.settings.clone()),
                ..SuiteResult::new(
                    job.suite.clone(),
                    job.bench,
                    runs.values().cloned().collect(),
                )
            };
            if let Some((index, stored)) = self.store_witness(job, &result) {
                if let Some(shared) = runs.values_mut().nth(index) {
                    shared.clone_from(&stored);
                }
                result.runs[index] = stored;
            }
            results.push(result);
        }
        Ok(results)
    }

    fn perform_all(&self, jobs: &[&Job], interrupts: &Interrupts) -> Vec<JobRuns> {
        let cores = thread::available_parallelism().map_or(1, usize::from);
        raise_file_limit((cores * NODES_PER_CORE).min(NODES_MAX));
        let total = jobs
            .iter()
            .fold(0, |sum, job| job.run_count.saturating_add(sum));
        let bar = progress::bar(total, "runs", self.request.is_quiet);
        let (sender, receiver) = mpsc::channel();
        let mut running = Running {
            jobs,
            progress: jobs
                .iter()
                .map(|job| JobRuns {
                    runs: BTreeMap::new(),
                    wanted: job.run_count,
                })
                .collect(),
            active: Vec::new(),
            receiver,
            bar: &bar,
        };
        let runs_max = self.request.jobs.unwrap_or(u64::MAX);
        thread::scope(|threads| {
            for (index, job) in jobs.iter().enumerate() {
                for (round, seed) in (0..).zip(job.seeds()) {
                    while !running.has_room_for(job, cores, runs_max) {
                        running.wait_for_one();
                    }
                    if interrupts.arrived() || round >= running.progress[index].wanted {
                        break;
                    }
                    running.active.push(index);
                    bar.set_message(job.suite.name.clone());
                    let sender = sender.clone();
                    threads.spawn(move || {
                        let is_stored = match job.storage {
                            Storage::Nothing | Storage::Failed => false,
                            Storage::FirstAndFailed => round == 0,
                            Storage::Everything => true,
                        };
                        let result = catch_unwind(AssertUnwindSafe(|| {
                            self.perform(job, seed, is_stored).map(|result| {
                                if round == 0 {
                                    double_checked(job, seed, result)
                                } else {
                                    result
                                }
                            })
                        }));
                        // Nobody listens after another run has panicked.
                        let _ = sender.send(Ended {
                            job: index,
                            round,
                            result,
                        });
                    });
                    if job.bench == Bench::Eddy {
                        thread::sleep(START_TIME * job.spec.settings.nodes.len() as u32);
                    }
                }
            }
            while !running.active.is_empty() {
                running.wait_for_one();
            }
        });
        running.progress
    }

    /// Performs one run. Returns `None` if the user interrupts it.
    fn perform(&self, job: &Job, seed: Seed, is_stored: bool) -> Option<RunResult> {
        let ended = match (&self.maelstrom, job.bench) {
            (Some(maelstrom), Bench::Maelstrom) => maelstrom.run(&job.spec, &job.suite),
            (_, Bench::Simulated) if !is_stored => run::in_memory(&job.spec, seed),
            _ => run::stored(&job.spec, seed),
        };
        let result = match ended {
            Ok(result) => result,
            Err(error) if error.is::<Interrupted>() => return None,
            Err(error) if job.bench == Bench::Maelstrom => RunResult::aborted(format!("{error:#}")),
            Err(error) => run::failed_run(&job.spec, seed, &error),
        };
        Some(RunResult {
            load: (job.bench != Bench::Simulated).then(Load::now).flatten(),
            ..result
        })
    }

    /// Replays the run that shows why a job is not met into the store, if that is wanted. Returns it with its position.
    fn store_witness(&self, job: &Job, result: &SuiteResult) -> Option<(usize, RunResult)> {
        let index = result.witness()?;
        let witness = &result.runs[index];
        if job.storage == Storage::Nothing
            || job.bench != Bench::Simulated
            || witness.directory.is_some()
        {
            return None;
        }
        let stored = self.perform(job, Seed(witness.seed?), true)?;
        // If the program is not deterministic, the replay may pass. The failure still counts.
        result.shortfall(&stored).map(|_| (index, stored))
    }
}

/// The runs that have begun.
struct Running<'a> {
    jobs: &'a [&'a Job],
    progress: Vec<JobRuns>,
    /// The job of each run that has not ended.
    active: Vec<usize>,
    receiver: mpsc::Receiver<Ended>,
    bar: &'a ProgressBar,
}

impl Running<'_> {
    fn has_room_for(&self, job: &Job, cores: usize, runs_max: u64) -> bool {
        let used: f64 = self
            .active
            .iter()
            .map(|&index| core_share(self.jobs[index]))
            .sum();
        self.active.is_empty()
            || (used + core_share(job) <= cores as f64 && (self.active.len() as u64) < runs_max)
    }

    fn wait_for_one(&mut self) {
        let Ended { job, round, result } = self.receiver.recv().expect("every run reports its end");
        let position = self.active.iter().position(|index| *index == job);
        self.active
            .swap_remove(position.expect("the run was active"));
        self.bar.inc(1);
        let Some(result) = result.unwrap_or_else(|panic| resume_unwind(panic)) else {
            return;
        };
        let JobRuns { runs, wanted } = &mut self.progress[job];
        // Programs that abort often take the longest, so such a run is the last unless the user wants them all.
        if self.jobs[job].storage != Storage::Everything && result.metrics().is_none() {
            *wanted = (*wanted).min(round + 1);
        }
        runs.insert(round, result);
        // Later runs may have started already. Dropping them makes the result independent of the number of cores.
        runs.split_off(wanted);
    }
}

/// Returns the result of a run, which says nothing about the program if it fails only in simulation.
fn double_checked(job: &Job, seed: Seed, result: RunResult) -> RunResult {
    if job.bench != Bench::Simulated {
        return result;
    }
    match run::fails_only_in_simulation(&job.spec, seed, &result) {
        Some(doubt) => RunResult {
            ending: Ending::NotSimulated,
            explanation: Some(format!(
                "{doubt}\n{}",
                result.explanation.unwrap_or_default()
            )),
            ..result
        },
        None => result,
    }
}

/// Returns the number of cores that a run of a job is expected to keep busy.
fn core_share(job: &Job) -> f64 {
    let settings = &job.spec.settings;
    match job.bench {
        Bench::Simulated => 1.0,
        Bench::Eddy => {
            let work = settings.rate * (1.0 + WORK_PER_NODE * settings.nodes.len() as f64);
            (work / OPERATIONS_PER_CORE).max(CORE_SHARE_MIN)
        }
        // Its JVM uses every core, and its runs are found through one link.
        Bench::Maelstrom => f64::INFINITY,
    }
}
