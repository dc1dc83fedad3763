//! Lets other threads see how far a run has come, and what the checkers found, before the run is explained and stored.

#![expect(
    clippy::disallowed_methods,
    reason = "progress is shown in real time, and affects no result"
)]

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use eddy_harness::ending::has_anomaly;
use eddy_harness::host::{Host, Interrupts};
use eddy_harness::observer::{Observer, Position};
use eddy_harness::phases::{self, Outcome, Plan, Progress};
use eddy_harness::progress;
use eddy_harness::warning::Warning;

use crate::check::{Results, check};
use crate::history::History;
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
    /// Whether someone waits for `checked`.
    pub wants_check: bool,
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

    /// Forgets an earlier run, so that the next one does not count as its replay.
    pub fn restart(&self) {
        let mut status = self.status();
        status.step = None;
        status.checked = None;
    }

    /// Performs the run, or a replay if a step has begun. If the user interrupts the run, prints how far it got.
    pub fn run(&self, plan: Plan, host: &mut dyn Host, observer: &mut dyn Observer) -> Outcome {
        let (is_replay, is_real_time) = (self.status().step.is_some(), host.is_real_time());
        let mut sampled_at = Instant::now();
        // In real time, a check would hold up the nodes' messages.
        let mut unchecked_test = (!is_replay && !is_real_time && self.status().wants_check)
            .then(|| (plan.workload.clone(), plan.settings.clone()));
        let mut record = |progress: Progress<'_>| match progress {
            Progress::Reached {
                position,
                repeating_message,
            } => {
                let (mut status, now) = (self.status(), Instant::now());
                status.position = Some(position);
                status.reported_at = is_real_time.then_some(now);
                if !is_replay && now - sampled_at >= SAMPLE_INTERVAL {
                    sampled_at = now;
                    let since = status.repetition.as_ref().map_or(now, |it| it.since);
                    status.repetition =
                        repeating_message().map(|description| Repetition { description, since });
                }
            }
            Progress::Waiting(history, warnings) => {
                if let Some((workload, settings)) = unchecked_test.take() {
                    let results = check(history, &*workload, &settings, None);
                    // No outcome of the recovery check can excuse an anomaly.
                    if has_anomaly(&results.failures()) {
                        self.publish(&results, history, warnings);
                    }
                }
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

    /// Records what the checkers found. An interrupted run is left out, because it may fail only for being incomplete.
    pub fn publish(&self, results: &Results, history: &History, warnings: &[Warning]) {
        if self.status().wants_check && Interrupts::watch().is_ok_and(|it| !it.arrived()) {
            let result = RunResult::from_results(results, history, warnings.to_vec());
            self.status().checked = Some(result);
        }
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

#[cfg(test)]
mod tests {
    use broadcast::Variant;
    use eddy_harness::host::{NodeFactory, SimulatedHost};
    use eddy_harness::observer::NoopObserver;
    use glomers::Context;

    use super::*;
    use crate::Workbench;
    use crate::seed::Seed;
    use crate::spec::{RunPlan, TestSpec};

    /// Runs challenge 3c, and returns what the monitor knows before the caller has checked the outcome.
    fn early_result(variant: Variant) -> Option<RunResult> {
        let options = "-w broadcast --bin node --time-limit 20 --rate 10 --nemesis partition";
        let spec = TestSpec::parse(options.split(' ').map(Into::into), &Workbench::new()).unwrap();
        let plan = RunPlan::new(&spec, Seed(6)).unwrap().runner_plan();
        let factory = NodeFactory::new(move |cx: &Context| variant.node(cx));
        let mut host = SimulatedHost::new(factory, &spec.settings.nodes, Seed(6)).unwrap();
        spec.monitor.status().wants_check = true;
        spec.monitor.run(plan, &mut host, &mut NoopObserver);
        spec.monitor.status().checked.take()
    }

    #[test]
    fn lost_values_are_published_during_the_recovery_check() {
        assert!(early_result(Variant::Flood).unwrap().bug_reason().is_some());
        assert!(early_result(Variant::Simple).is_none());
    }
}
