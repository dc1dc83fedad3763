//! Lets other threads see how far a run has come, and what the checkers found, before the run is explained and stored.

#![expect(
    clippy::disallowed_methods,
    reason = "progress is shown in real time, and affects no result"
)]

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use eddy_harness::cluster::host::TimerScale;
use eddy_harness::run::observer::Position;
use eddy_harness::run::store::RunRecord;

use crate::results::RunResult;

/// The real time between two searches for a repeating message.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// A shared handle to the [`Status`] of one run. The default monitor has no name, and prints nothing.
#[derive(Clone, Debug, Default)]
pub(crate) struct Monitor(Arc<Mutex<Status>>);

/// What a run is doing.
#[derive(Debug, Default)]
pub(crate) struct Status {
    /// The name of the run, such as `broadcast-3c, seed 6`.
    pub name: Option<String>,
    /// The work that follows the run itself, such as `checking`. It may include replays.
    pub step: Option<&'static str>,
    /// The position of the run, or that of the step's replay.
    position: Option<Position>,
    /// When a real-time run reported its position, and how fast its time passes. An idle
    /// cluster causes no further reports.
    reported_at: Option<(Instant, TimerScale)>,
    /// The sender, the receiver, the rate and the body of a message that dominates the latest traffic of the run.
    repetition: Option<String>,
    sampled_at: Option<Instant>,
    /// Whether someone waits for `checked`.
    pub wants_check: bool,
    /// The result according to the checkers, without an explanation.
    pub checked: Option<RunResult>,
    /// Whether `checked` has changed since the board looked at it.
    pub has_news: bool,
    /// The run's place in the store, until its verdict has been printed.
    pub unfinished: Option<Unfinished>,
    /// Whether the run and all its steps are over.
    pub has_ended: bool,
}

/// A run in the store whose verdict has not been printed.
#[derive(Clone, Debug)]
pub(crate) struct Unfinished {
    pub directory: PathBuf,
    pub record: RunRecord,
    /// Whether the history is incomplete too.
    pub is_interrupted: bool,
}

impl Monitor {
    pub(crate) fn named(name: String) -> Monitor {
        let monitor = Monitor::default();
        monitor.status().name = Some(name);
        monitor
    }

    pub(crate) fn status(&self) -> MutexGuard<'_, Status> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Begins a [step](Status::step).
    pub(crate) fn begin(&self, step: &'static str) {
        let mut status = self.status();
        status.step = Some(step);
        status.position = None;
        status.repetition = None;
    }

    /// Forgets an earlier run, so that the next one does not count as its replay.
    pub(crate) fn restart(&self) {
        let mut status = self.status();
        status.step = None;
        status.checked = None;
    }

    /// Records a result of the run that may still lack its explanation.
    pub(crate) fn publish(&self, result: RunResult) {
        let mut status = self.status();
        status.checked = Some(result);
        status.has_news = true;
    }
}

impl Status {
    /// Records how far the run or its replay has come. `repeating_message` is slow, and is called once a second.
    /// `real_time_scale` is `None` in a simulation.
    pub(crate) fn reach(
        &mut self,
        position: Position,
        real_time_scale: Option<TimerScale>,
        repeating_message: &dyn Fn() -> Option<String>,
    ) {
        let now = Instant::now();
        self.position = Some(position);
        self.reported_at = real_time_scale.map(|scale| (now, scale));
        if self.step.is_some() {
            return;
        }
        let sampled_at = *self.sampled_at.get_or_insert(now);
        if now - sampled_at >= SAMPLE_INTERVAL {
            self.sampled_at = Some(now);
            self.repetition = repeating_message();
        }
    }

    /// Returns whether the nodes of the run, or of a replay, are running.
    pub(crate) fn is_running(&self) -> bool {
        self.position.is_some()
    }

    /// Returns a line that says where the run was interrupted, unless the run has no name.
    pub(crate) fn interruption(&self) -> Option<String> {
        let line = format!("Interrupted {} ({}).", self.name.as_ref()?, self.activity());
        Some(match &self.repetition {
            Some(repetition) => format!("{line} {repetition}"),
            None => line,
        })
    }

    fn position(&self) -> Option<Position> {
        let mut position = self.position?;
        if let Some((at, scale)) = self.reported_at {
            position.time += scale.to_test_time(at.elapsed());
        }
        Some(position)
    }

    /// Returns a text such as `7.0 of 30 s simulated`, `recovery check, at 31.5 s` or `writing the
    /// report`.
    pub(crate) fn activity(&self) -> String {
        let Some(position) = self.position() else {
            return self.step.unwrap_or("starting").to_owned();
        };
        let seconds = position.time.as_secs_f64();
        let Some(total) = position.total.filter(|total| position.time <= *total) else {
            let name = self.step.unwrap_or(position.phase);
            return format!("{name}, at {seconds:.1} s");
        };
        let time = format!("{seconds:.1} of {} s", total.as_secs_f64());
        match self.step {
            Some(step) => format!("{step}, {time}"),
            None if self.reported_at.is_some() => time,
            None => format!("{time} simulated"),
        }
    }

    /// Returns the fraction of its planned time that the run has reached.
    pub(crate) fn fraction(&self) -> f64 {
        if self.step.is_some() {
            return 1.0;
        }
        match self.position() {
            Some(Position {
                time,
                total: Some(total),
                ..
            }) => time.div_duration_f64(total).min(1.0),
            _ => 0.0,
        }
    }
}
