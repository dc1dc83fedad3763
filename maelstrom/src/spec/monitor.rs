//! Lets other threads see how far a run has come, and what the checkers found, before the run is explained and stored.

#![expect(
    clippy::disallowed_methods,
    reason = "progress is shown in real time, and affects no result"
)]

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use eddy_harness::host::{Host, Interrupts};
use eddy_harness::observer::{Observer, Position};
use eddy_harness::phases::{self, Outcome, Plan, Progress};
use eddy_harness::progress;

use crate::results::RunResult;

/// The real time between two searches for a repeating message.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// A shared handle to the [`Status`] of one run. The default monitor has no name, and prints nothing.
#[derive(Clone, Debug, Default)]
pub struct Monitor(Arc<Mutex<Status>>);

/// What a run is doing.
#[derive(Debug, Default)]
pub struct Status {
    /// The name of the run, such as `broadcast-3c, seed 6`.
    pub name: Option<String>,
    /// The work that follows the run itself, such as `checking`. It may include replays.
    pub step: Option<&'static str>,
    /// The position of the run, or that of the step's replay.
    position: Option<Position>,
    /// When a real-time run reported its position. An idle cluster causes no further reports.
    reported_at: Option<Instant>,
    /// The message that dominates the latest traffic of the run.
    pub repetition: Option<Repetition>,
    /// The result according to the checkers, without an explanation.
    pub checked: Option<RunResult>,
}

/// A message that repeats.
#[derive(Debug)]
pub struct Repetition {
    /// The sender, the receiver, the rate and the body.
    pub description: String,
    /// Since when every sample has had a repeating message.
    pub since: Instant,
}

impl Monitor {
    pub fn named(name: String) -> Monitor {
        let monitor = Monitor::default();
        monitor.status().name = Some(name);
        monitor
    }

    pub fn status(&self) -> MutexGuard<'_, Status> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Begins a [step](Status::step).
    pub fn begin(&self, step: &'static str) {
        let mut status = self.status();
        status.step = Some(step);
        status.position = None;
        status.repetition = None;
    }

    /// Performs the run, or a replay if a step has begun. If the user interrupts the run, prints how far it got.
    pub fn run(&self, plan: Plan, host: &mut dyn Host, observer: &mut dyn Observer) -> Outcome {
        let (is_replay, is_real_time) = (self.status().step.is_some(), host.is_real_time());
        let mut sampled_at = Instant::now();
        let mut record = |progress: Progress<'_>| {
            let (mut status, now) = (self.status(), Instant::now());
            status.position = Some(progress.position);
            status.reported_at = is_real_time.then_some(now);
            if !is_replay && now - sampled_at >= SAMPLE_INTERVAL {
                sampled_at = now;
                let since = status.repetition.as_ref().map_or(now, |it| it.since);
                status.repetition = progress
                    .repeating_message()
                    .map(|description| Repetition { description, since });
            }
        };
        let outcome = phases::run_with_progress(plan, host, observer, &mut record);
        if is_replay {
            self.status().position = None;
        } else {
            self.report_interruption();
            self.begin("checking");
        }
        outcome
    }

    fn report_interruption(&self) {
        let status = self.status();
        let Some(name) = &status.name else { return };
        if Interrupts::watch().is_ok_and(|it| it.arrived() && !it.is_canceled()) {
            let mut line = format!("Interrupted {name} ({}).", status.activity());
            if let Some(repetition) = &status.repetition {
                line = format!("{line} {}", repetition.description);
            }
            progress::print_above(line);
        }
    }
}

impl Status {
    fn position(&self) -> Option<Position> {
        let mut position = self.position?;
        position.time += self.reported_at.map_or(Duration::ZERO, |at| at.elapsed());
        Some(position)
    }

    /// Returns a text such as `load, 7.0 of 30 s` or `writing the report`.
    pub fn activity(&self) -> String {
        let Some(position) = self.position() else {
            return self.step.unwrap_or("starting").to_owned();
        };
        let name = self.step.unwrap_or(position.phase);
        let seconds = position.time.as_secs_f64();
        match position.total {
            Some(total) if position.time <= total => {
                format!("{name}, {seconds:.1} of {} s", total.as_secs_f64())
            }
            _ => format!("{name}, at {seconds:.1} s"),
        }
    }

    /// Returns the fraction of its planned time that the run has reached.
    pub fn fraction(&self) -> f64 {
        if self.step.is_some() {
            return 1.0;
        }
        self.position()
            .and_then(|position| Some(position.time.div_duration_f64(position.total?).min(1.0)))
            .unwrap_or(0.0)
    }
}
