//! The runs of one setting, and how they relate to a challenge's limits.

use super::Setting;
use crate::results::{Assessment, Harness, Metric, RunResult, SuiteResult};
use crate::suite::Suite;

/// Metrics are about the same if they differ by at most these shares. Runs of one seed still differ
/// a little, because their messages interleave differently.
const MESSAGES_TOLERANCE: f64 = 0.03;
const LATENCY_TOLERANCE: f64 = 0.1;

/// Latencies of a few milliseconds come from scheduling, whatever their ratio.
const LATENCY_TOLERANCE_MS: f64 = 5.0;

/// The runs of one setting, of which there is at least one.
pub(crate) struct Trial {
    pub setting: Setting,
    pub result: SuiteResult,
}

/// Whether a trial has meaningful metrics, and if not, why.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Status {
    Measured,
    /// A run was aborted, because the nodes sent too many messages.
    Storm,
    /// A run revealed a bug.
    Failed,
    /// Requests timed out without any fault, which distorts every metric.
    Timeouts,
    /// A run lacks a metric, but revealed no bug.
    Inconclusive,
}

/// A trial's metrics as shares of their limits. A share above 1 misses its limit.
#[derive(Clone, Copy)]
pub(crate) struct Usage {
    pub messages: f64,
    /// The higher share of the median and the maximum.
    pub latency: f64,
}

impl Usage {
    pub(crate) fn highest(self) -> f64 {
        self.messages.max(self.latency)
    }

    pub(super) fn wants_shorter_timers(self) -> bool {
        self.messages < self.latency.min(1.0)
    }

    pub(super) fn wants_longer_timers(self) -> bool {
        self.latency < self.messages.min(1.0)
    }
}

impl Trial {
    pub(crate) fn status(&self) -> Status {
        let runs = &self.result.runs;
        let lacks_metric = |run| {
            Metric::MAIN
                .iter()
                .any(|metric| value(run, metric).is_none())
        };
        if runs.iter().any(RunResult::has_storm) {
            Status::Storm
        } else if !self.result.is_correct() {
            Status::Failed
        } else if self.result.run_with_timeouts().is_some() {
            Status::Timeouts
        } else if runs.iter().any(lacks_metric) {
            Status::Inconclusive
        } else {
            Status::Measured
        }
    }

    /// Returns whether a program that behaves like this trial would solve `suite`.
    pub(crate) fn meets(&self, suite: &Suite) -> bool {
        self.status() == Status::Measured
            && self.result.for_suite(suite).assessment() == Assessment::Solved
    }

    /// Returns the usage of the worst runs, if the trial has metrics and `suite` limits them.
    pub(crate) fn usage(&self, suite: &Suite) -> Option<Usage> {
        if self.status() != Status::Measured {
            return None;
        }
        let share = |metric| self.share(metric, suite);
        Some(Usage {
            messages: share(&Metric::MsgsPerOp)?,
            latency: share(&Metric::Median)?.max(share(&Metric::Max)?),
        })
    }

    /// Returns the ratio of the worst value to the limit, for each limit that the trial misses.
    pub(super) fn excesses(&self, suite: &Suite) -> Vec<f64> {
        Metric::MAIN
            .iter()
            .filter_map(|metric| self.share(metric, suite))
            .filter(|share| *share >= 1.0)
            .collect()
    }

    fn share(&self, metric: &Metric, suite: &Suite) -> Option<f64> {
        Some(self.result.worst(metric)? / suite.limits.get(metric)?)
    }

    /// Returns whether the first runs of two trials, which share a seed, have about the same metrics.
    pub(super) fn resembles(&self, other: &Trial) -> bool {
        let is_similar = |metric: &Metric| {
            let values = [self, other].map(|trial| value(&trial.result.runs[0], metric));
            let [Some(a), Some(b)] = values else {
                return values == [None, None];
            };
            let tolerance = match metric.plain() {
                Metric::MsgsPerOp => MESSAGES_TOLERANCE * a.max(b),
                // In real time, a single late thread decides the maximum.
                Metric::Max if self.result.bench != Harness::Simulated => f64::INFINITY,
                _ => (LATENCY_TOLERANCE * a.max(b)).max(LATENCY_TOLERANCE_MS),
            };
            (a - b).abs() <= tolerance
        };
        [self.status(), other.status()] == [Status::Measured; 2]
            && self
                .result
                .latencies()
                .main_metrics()
                .iter()
                .all(is_similar)
    }
}

fn value(run: &RunResult, metric: &Metric) -> Option<f64> {
    run.metrics()?.values.get(metric).copied()
}
