//! Tells the user about runs that are under way: their progress and the first failure.
//!
//! All of this goes to stderr, depends on real time, and decides nothing.

#![expect(
    clippy::disallowed_methods,
    reason = "progress is shown in real time, and affects no result"
)]

use std::collections::BTreeMap;
use std::io::{self, IsTerminal};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::{self, Scope};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use eddy_harness::tools::progress;
use eddy_harness::tools::text::counted;
use indicatif::ProgressBar;

use super::announcer::Announcer;
use super::early_failure::failure_line;
use super::{Job, Purpose, RunPreferences};
use crate::results::Harness;
use crate::seed::Seed;
use crate::session::Monitor;

const REFRESH_INTERVAL: Duration = Duration::from_millis(100);

/// The time between two lines of progress, which replace the bar if stderr is not a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(10);

/// The resolution of the bar.
const STEPS_PER_RUN: u64 = 100;

/// The index of a series, and the index of a run in that series.
pub(super) type RunKey = (usize, usize);

/// The display of a command's runs. It needs a thread of its own, because the scheduler waits for runs.
pub(super) struct Board<'a>(Mutex<State<'a>>);

struct State<'a> {
    bar: ProgressBar,
    preferences: &'a RunPreferences,
    /// The number of runs, unless a time limit ends them.
    total: Option<u64>,
    finished_count: u64,
    active: BTreeMap<RunKey, ActiveRun<'a>>,
    announcer: Announcer,
    start_time: Instant,
    next_line_at: Instant,
}

struct ActiveRun<'a> {
    /// The jobs that share the run.
    jobs: Vec<&'a Job>,
    seed: Seed,
    monitor: Monitor,
    /// Whether the run is an extra one, such as the replay that stores a finished run.
    is_replay: bool,
}

impl<'a> Board<'a> {
    pub(super) fn new(total: Option<u64>, preferences: &'a RunPreferences) -> Board<'a> {
        let steps = total.map(|total| total.saturating_mul(STEPS_PER_RUN));
        Board(Mutex::new(State {
            bar: progress::gauge(steps, preferences.is_quiet),
            preferences,
            total,
            finished_count: 0,
            active: BTreeMap::new(),
            announcer: Announcer::default(),
            start_time: Instant::now(),
            next_line_at: Instant::now() + LINE_INTERVAL,
        }))
    }

    fn state(&self) -> MutexGuard<'_, State<'a>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts a thread that keeps the display up to date until the returned sender is dropped.
    pub(super) fn display<'scope>(
        &'scope self,
        threads: &'scope Scope<'scope, '_>,
    ) -> Result<Sender<()>> {
        let (sender, end) = mpsc::channel();
        let refresh = move || {
            while end.recv_timeout(REFRESH_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                let mut state = self.state();
                state.update();
                state.show_progress();
            }
        };
        thread::Builder::new()
            .spawn_scoped(threads, refresh)
            .context("cannot start the thread that shows progress")?;
        Ok(sender)
    }

    /// Adds a run that `jobs` share, and returns the monitor to which the run must report.
    pub(super) fn start(
        &self,
        key: RunKey,
        jobs: Vec<&'a Job>,
        seed: Seed,
        name: String,
    ) -> Monitor {
        let monitor = Monitor::named(name);
        // A search may still excuse what the checkers find.
        monitor.status().wants_check = !matches!(jobs[0].purpose, Purpose::Search(_));
        let run = ActiveRun {
            jobs,
            seed,
            monitor: monitor.clone(),
            is_replay: false,
        };
        self.state().active.insert(key, run);
        monitor
    }

    /// Adds a replay, which does not count as one of the runs, and returns its monitor.
    pub(super) fn start_replay(&self, key: RunKey, job: &'a Job, seed: Seed) -> Monitor {
        let monitor = Monitor::named(job.run_name(seed));
        let run = ActiveRun {
            jobs: vec![job],
            seed,
            monitor: monitor.clone(),
            is_replay: true,
        };
        let mut state = self.state();
        state.update();
        state.active.insert(key, run);
        monitor
    }

    /// Takes in what the monitors have reported, without waiting for the display's thread.
    pub(super) fn update(&self) {
        self.state().update();
    }

    /// Returns the seed whose failure has been announced, if it belongs to the series with this index.
    pub(super) fn announced_seed(&self, series_index: usize) -> Option<Seed> {
        let ((index, _), seed) = self.state().announcer.announced?;
        (index == series_index).then_some(seed)
    }

    /// Prints a line in place of the bar, if there is no terminal.
    pub(super) fn print_if_hidden(&self, line: &str) {
        let state = self.state();
        if state.bar.is_hidden() && !state.preferences.is_quiet {
            progress::print_above(line);
        }
    }

    /// Hides the bar while `print` runs.
    pub(super) fn suspend(&self, print: impl FnOnce()) {
        self.state().bar.suspend(print);
    }
}

impl State<'_> {
    /// Announces the first failure of the command, and removes the runs that have ended.
    fn update(&mut self) {
        // A run publishes its result before it ends, so none of these results can be missed.
        let ended: Vec<RunKey> = self
            .active
            .iter()
            .filter(|(_, run)| run.monitor.status().has_ended)
            .map(|(key, _)| *key)
            .collect();
        if self.announcer.announced.is_none() {
            self.announce_failure();
        }
        for key in ended {
            if let Some(run) = self.active.remove(&key)
                && !run.is_replay
            {
                self.finished_count += 1;
            }
        }
    }

    fn announce_failure(&mut self) {
        let mut first_unchecked = None;
        for (key, run) in self.active.iter().filter(|(_, run)| !run.is_replay) {
            let is_visible = run.is_visible(self.preferences);
            let mut status = run.monitor.status();
            let is_news = std::mem::take(&mut status.has_news);
            let Some(result) = &status.checked else {
                if !status.has_ended && first_unchecked.is_none() {
                    first_unchecked = Some(*key);
                }
                continue;
            };
            if !is_news || !is_visible {
                continue;
            }
            let line = run
                .jobs
                .iter()
                .find_map(|job| failure_line(job, run.seed, result, self.preferences));
            if let Some(line) = line {
                self.announcer.add(*key, run.seed, line);
            }
        }
        if let Some(line) = self.announcer.take_due(first_unchecked) {
            progress::print_above(line);
        }
    }

    /// Describes the earliest active run. The bar's length includes the others.
    fn show_progress(&mut self) {
        let Some(run) = self.visible_runs().next() else {
            return;
        };
        let job = run.jobs[0];
        let description = run.describe();
        let finished_count = self.finished_count;
        let finished = match self.total {
            Some(total) => format!("{finished_count} of {}", counted(total as usize, "run")),
            None => counted(finished_count as usize, "run"),
        };
        let message = format!("{finished} finished; now {description}");
        let partial_runs: f64 = self
            .active
            .values()
            .filter(|run| !run.is_replay)
            .map(|run| run.monitor.status().fraction())
            .sum();
        let steps = (finished_count as f64 + partial_runs) * STEPS_PER_RUN as f64;
        self.bar.set_position(steps as u64);
        self.bar.set_message(message.clone());

        let has_own_progress = match job.purpose {
            // The console has a bar for a terminal, and the log of a real-time run follows the clock.
            Purpose::Show(..) => job.bench != Harness::Simulated || io::stderr().is_terminal(),
            _ => job.bench == Harness::Maelstrom,
        };
        if self.bar.is_hidden() && !has_own_progress && Instant::now() >= self.next_line_at {
            self.next_line_at = Instant::now() + LINE_INTERVAL;
            progress::print_above(format_args!(
                "After {} s: {message}",
                self.start_time.elapsed().as_secs()
            ));
        }
    }

    fn visible_runs(&self) -> impl Iterator<Item = &ActiveRun<'_>> {
        self.active
            .values()
            .filter(|run| run.is_visible(self.preferences))
    }
}

impl ActiveRun<'_> {
    fn is_visible(&self, preferences: &RunPreferences) -> bool {
        match &self.jobs[0].purpose {
            // A run that is shown logs its later steps itself, and its verdict must be the last line.
            Purpose::Show(reporting, _) => !reporting.quiet && self.monitor.status().step.is_none(),
            _ => !preferences.is_quiet,
        }
    }

    fn describe(&self) -> String {
        let status = self.monitor.status();
        let name = status.name.clone().unwrap_or_default();
        match self.jobs[0].bench {
            Harness::Maelstrom => name,
            _ => format!("{name} ({})", status.activity()),
        }
    }
}
