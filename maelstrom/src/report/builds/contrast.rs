//! Decides whether a metric has changed between two builds, is the same, or needs more or better runs.
//!
//! The difference is that between the means of the runs. It is a change if it exceeds its confidence interval, the
//! metric's threshold, and what the machine could explain. The tests in `tests/calibration.rs` measure how often that
//! is wrong.
//!
//! Two rules of thumb come with no statistical guarantee:
//!
//! - If a metric doubles or halves, one run of each build can show a change, provided that both had the same faults.
//!   With more runs, the change counts if every seed shows it, or if the runs of each build agree. Among the latencies,
//!   this applies only to a median that also moves by more than 100 ms.
//! - In real time, an overloaded machine raises latencies and lowers the request rate. If that could explain the
//!   difference, the answer is "not sure".
//!
//! Stable and connected latency start when a write is acknowledged, so a node can lower them just by replying later. If
//! its slowest reply has grown by at least half of such a gain, the sentence that reports the gain also gives both
//! reply latencies.

use serde::Serialize;

use super::ADVISED_RUNS;
use super::build::Build;
use super::statistics::{Interval, mean, variance};
use crate::results::{
    Harness, Latencies, Latency, MESSAGES_THRESHOLD_SHARE, Metric, late_replies_can_explain,
    latency_threshold,
};

/// A difference by this factor is *large*. The factor is a convention, and has no error rate. It replaces the interval
/// if every seed shows it or the runs [agree](runs_agree), and limits how much of a difference is blamed on the machine.
pub(super) const LARGE_FACTOR: f64 = 2.0;

/// A large difference in latency also exceeds this, by convention, because a short latency easily doubles.
const LARGE_LATENCY_MS: f64 = 100.0;

/// The runs of a build *agree* if the standard deviation of their logarithms is at most this. Two
/// runs then differ by at most a fifth. At 0.15, two runs of very noisy builds agree on a false
/// change too often for the calibration.
const AGREEING_DEVIATION: f64 = 0.12;

/// This share of the greater mean is added to each value before its logarithm is taken. Without
/// it, zero has no logarithm, and runs with 0 and 1 ms disagree although the other build has 400.
const LOGARITHM_OFFSET: f64 = 0.05;

/// A difference of this many standard errors is found in most tests with ten or more runs.
const CLEAR_STANDARD_ERRORS: f64 = 4.0;

/// A metric is the same only if its confidence interval lies within this multiple of its threshold. At 1, no number of
/// runs would settle a difference that is close to the threshold.
const SAME_WITHIN_THRESHOLDS: f64 = 3.0;

/// How a metric has moved between two builds, as far as the runs show.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Trend {
    Lower,
    Higher,
    #[serde(rename = "no-clear-change")]
    Same,
    #[serde(rename = "too-few-runs")]
    Unsure,
}

/// The likeliest reason why a metric is [`Trend::Unsure`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Uncertainty {
    UnequalFaults,
    Overload,
    UnequalRates,
    SingleRun,
    Spread,
}

/// A build and its baseline.
#[derive(Clone, Copy)]
pub(super) struct Contrast<'a> {
    pub baseline: &'a Build,
    pub build: &'a Build,
    pub latencies: Latencies,
}

/// How one metric has changed. All amounts are in the metric's unit.
#[derive(Clone, Debug)]
pub(super) struct Change {
    pub metric: Metric,
    /// The latency of which the metric is a quantile, if the test has two that a sentence must tell apart.
    pub latency: Option<Latency>,
    pub baseline: f64,
    pub difference: f64,
    /// The uncertainty of the difference, or `None` if a build has only one run.
    interval: Option<Interval>,
    /// Whether the means differ by [`LARGE_FACTOR`], in a metric that rarely does so by chance.
    pub is_large: bool,
    /// The largest difference that chance could explain.
    chance_effect: f64,
    /// The largest difference that the machine could explain.
    machine_effect: f64,
}

impl<'a> Contrast<'a> {
    pub(super) fn builds(self) -> [&'a Build; 2] {
        [self.baseline, self.build]
    }

    /// Returns the number of runs of the build that has fewer.
    pub(super) fn run_count(self) -> usize {
        self.baseline.run_count().min(self.build.run_count())
    }

    fn is_simulated(self) -> bool {
        self.baseline.bench() == Harness::Simulated && self.build.bench() == Harness::Simulated
    }

    /// Returns whether the builds were simulated with the same seeds, and therefore the same requests and faults.
    pub(super) fn is_paired(self) -> bool {
        self.is_simulated() && self.baseline.seeds() == self.build.seeds()
    }

    pub(super) fn has_unequal_faults(self) -> bool {
        let [before, after] = self.builds().map(|build| &build.record().faults);
        let has_unpaired_faults = !before.is_empty() && !self.is_paired();
        before != after || has_unpaired_faults
    }

    /// Returns whether the machine was overloaded in any run.
    fn has_overload(self) -> bool {
        self.baseline.overload().is_some() || self.build.overload().is_some()
    }

    /// Returns the changes in these metrics, or none if a build failed too often.
    pub(super) fn changes(self, metrics: &[Metric]) -> impl Iterator<Item = Change> {
        metrics
            .iter()
            .filter(move |_| self.builds().into_iter().all(Build::is_comparable))
            .filter_map(move |metric| self.change(metric))
    }

    /// Returns `None` if either build has no value of the metric.
    pub(super) fn change(self, metric: &Metric) -> Option<Change> {
        let values = self.builds().map(|build| build.values(metric));
        let [before, after] = &values;
        let run_count = before.len().min(after.len());
        if run_count == 0 {
            return None;
        }
        let (mean_before, mean_after) = (mean(before), mean(after));
        let is_paired = self.is_paired() && run_count == self.build.run_count();
        let interval = Interval::new(&values, is_paired);
        let has_equal_faults = !self.has_unequal_faults();
        let is_large = |pair| is_large(metric, pair, has_equal_faults);
        // One seed is enough to show a large difference, so more seeds that each show it must not undo that.
        let is_large_on_every_seed = is_paired
            && before.iter().zip(after).all(|(&old, &new)| {
                is_large([old, new]) && (old < new) == (mean_before < mean_after)
            });
        let is_large = is_large([mean_before, mean_after]);
        let is_consistent = is_large_on_every_seed || runs_agree(&values);
        let chance_effect = if is_large && has_equal_faults && is_consistent {
            0.0
        } else {
            interval.map_or(f64::INFINITY, |interval| interval.margin)
        };
        Some(Change {
            metric: metric.clone(),
            latency: self
                .latencies
                .latency_of(metric)
                .filter(|_| self.latencies.staleness().is_some()),
            baseline: mean_before,
            difference: mean_after - mean_before,
            interval,
            is_large,
            chance_effect,
            machine_effect: self.machine_effect(metric, mean_before.min(mean_after)),
        })
    }

    /// Returns the change in the slowest reply, if the build with the fresher reads in `change` may owe them to later
    /// replies.
    pub(super) fn price_of(self, change: &Change) -> Option<Change> {
        if change.latency? == Latency::Reply {
            return None;
        }
        let reply = self.change(&self.latencies.slowest_reply())?;
        let mut fresher_first = reply.means();
        if change.difference < 0.0 {
            fresher_first.reverse();
        }
        late_replies_can_explain(change.difference.abs(), fresher_first).then_some(reply)
    }

    /// Returns the likeliest reason why `change` is not settled.
    pub(super) fn doubt(self, change: &Change) -> Uncertainty {
        let may_be_chance = change.difference.abs() <= change.chance_effect;
        let may_be_machine = change.machine_effect > change.margin().unwrap_or(change.threshold());
        if may_be_chance && self.has_unequal_faults() {
            Uncertainty::UnequalFaults
        } else if may_be_chance && !may_be_machine {
            change
                .interval
                .map_or(Uncertainty::SingleRun, |_| Uncertainty::Spread)
        } else if self.has_overload() {
            Uncertainty::Overload
        } else {
            Uncertainty::UnequalRates
        }
    }

    /// Returns whether the clients fell well short of the requested rate in any run.
    pub(super) fn has_low_rate(self) -> bool {
        self.baseline.low_rate().is_some() || self.build.low_rate().is_some()
    }

    /// Returns the largest difference in a metric that a slow machine could explain.
    fn machine_effect(self, metric: &Metric, lower_mean: f64) -> f64 {
        if self.is_simulated() {
            0.0
        } else if is_latency(metric) {
            self.overload_effect(metric, lower_mean)
        } else {
            self.rate_effect(lower_mean)
        }
    }

    /// An overloaded machine raises latencies, the highest without bound.
    fn overload_effect(self, latency: &Metric, lower_mean: f64) -> f64 {
        if !self.has_overload() {
            0.0
        } else if latency.plain() == Metric::Median {
            LARGE_LATENCY_MS.max(lower_mean * (LARGE_FACTOR - 1.0))
        } else {
            f64::INFINITY
        }
    }

    /// A slow machine lowers the request rate, and messages that are sent in rounds are then shared
    /// among fewer operations. A rate that is much lower, or lower over many quiet runs, is the
    /// program's own doing.
    fn rate_effect(self, lower_mean: f64) -> f64 {
        let has_unexplained_low_rate = self.has_low_rate() && self.run_count() < ADVISED_RUNS;
        if !self.has_overload() && !has_unexplained_low_rate {
            return 0.0;
        }
        let reached_fractions = self
            .builds()
            .map(|build| mean(&build.rates()) / build.record().rate);
        lower_mean * (ratio(reached_fractions).min(LARGE_FACTOR) - 1.0)
    }
}

impl Change {
    /// Returns the largest difference that does not matter, by convention. The manual and the legend state these.
    pub(super) fn threshold(&self) -> f64 {
        match &self.metric {
            metric if is_latency(metric) => latency_threshold(self.baseline),
            Metric::Ok => 0.01 * self.baseline,
            _ => MESSAGES_THRESHOLD_SHARE * self.baseline.abs(),
        }
    }

    /// Returns the means of the baseline and of the build.
    pub(super) fn means(&self) -> [f64; 2] {
        [self.baseline, self.baseline + self.difference]
    }

    /// Returns whether a comparison should settle this metric. A set's replies matter only as the price of fresh reads.
    pub(super) fn is_main(&self) -> bool {
        Metric::MAIN.contains(&self.metric.plain()) && !self.metric.is_reply_of_set()
    }

    /// Returns half the width of the confidence interval, or `None` if a build has only one run.
    pub(super) fn margin(&self) -> Option<f64> {
        self.interval.map(|interval| interval.margin)
    }

    /// Returns the margin, unless it would seem to contradict a change that rests on the ratio.
    pub(super) fn shown_margin(&self) -> Option<f64> {
        let is_change = matches!(self.trend(), Trend::Lower | Trend::Higher);
        self.margin()
            .filter(|margin| !is_change || *margin < self.difference.abs())
    }

    pub(super) fn trend(&self) -> Trend {
        let size = self.difference.abs();
        let threshold = self.threshold();
        let margin = self.margin().unwrap_or(f64::INFINITY);
        if size <= threshold && size + margin <= SAME_WITHIN_THRESHOLDS * threshold {
            Trend::Same
        } else if size <= self.chance_effect.max(threshold + self.machine_effect) {
            Trend::Unsure
        } else if self.difference < 0.0 {
            Trend::Lower
        } else {
            Trend::Higher
        }
    }

    /// Returns the factor by which the number of runs must grow to settle this metric, if the margin is known.
    pub(super) fn shortage(&self) -> Option<f64> {
        let clear_difference = CLEAR_STANDARD_ERRORS * self.interval?.standard_error;
        Some((clear_difference / self.difference.abs().max(self.threshold())).powi(2))
    }

    /// Converts an amount to a percentage of the baseline. Returns `None` if the baseline is zero.
    pub(super) fn percent(&self, amount: f64) -> Option<f64> {
        (self.baseline != 0.0).then(|| 100.0 * amount / self.baseline.abs())
    }
}

/// The high quantiles of latency are never large, because one slow operation decides them. One long partition can
/// likewise decide the median, unless both builds had it.
fn is_large(metric: &Metric, [before, after]: [f64; 2], has_equal_faults: bool) -> bool {
    let is_long_median = metric.plain() == Metric::Median
        && (after - before).abs() > LARGE_LATENCY_MS
        && has_equal_faults;
    ratio([before, after]) >= LARGE_FACTOR && (!is_latency(metric) || is_long_median)
}

/// Returns whether the runs of both builds agree well enough to trust a large difference.
///
/// The interval of the difference cannot decide that. With two runs it spans 14 standard errors,
/// and the greater values dominate it, so a second run would undo what the first has shown. This
/// looks at ratios instead: they are close to 1 within each build, or the builds differ by more
/// than the interval of the logarithms. A single run has nothing to disagree with.
fn runs_agree(values: &[Vec<f64>; 2]) -> bool {
    let [before, after] = values.each_ref().map(|values| mean(values));
    let offset = LOGARITHM_OFFSET * before.max(after);
    let logarithms = values
        .each_ref()
        .map(|values| Vec::from_iter(values.iter().map(|value| (value + offset).ln())));
    let Some(interval) = Interval::new(&logarithms, false) else {
        return true;
    };
    let [log_before, log_after] = &logarithms;
    let gap = (mean(log_after) - mean(log_before)) * (after - before).signum();
    let is_tight = |values: &[f64]| variance(values).sqrt() <= AGREEING_DEVIATION;
    let are_both_tight = is_tight(log_before) && is_tight(log_after);
    gap > interval.margin || are_both_tight
}

pub(super) fn is_latency(metric: &Metric) -> bool {
    metric.name().rsplit([' ', '-']).next() == Some("ms")
}

/// Returns the ratio of the greater value to the smaller.
pub(super) fn ratio([a, b]: [f64; 2]) -> f64 {
    if a == b { 1.0 } else { a.max(b) / a.min(b) }
}
