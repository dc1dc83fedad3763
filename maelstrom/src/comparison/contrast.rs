//! Decides whether a metric differs between two programs, is the same, or needs more or better runs.
//!
//! A difference is a change if it exceeds its confidence interval, the metric's threshold, and what the machine could
//! explain. The tests in `report/builds/tests/calibration.rs` measure how often that is wrong.
//!
//! Two rules of thumb come with no statistical guarantee:
//!
//! - If a metric doubles or halves, one run of each build can show a change, provided that both had the same faults.
//!   With more runs, the change counts if every seed shows it, or if the runs of each build agree. Among the latencies,
//!   this applies only to a median that also moves by more than 100 ms.
//! - In real time, an overloaded machine raises latencies and lowers the request rate. If that could explain the
//!   difference, the answer is "not sure".

use serde::Serialize;

use super::statistics::{Interval, mean, variance};
use super::{Sample, Statistic};
use crate::results::{Harness, Latencies, Metric, Quantile};

/// A difference in messages or bytes matters only above this share of them, by convention.
const MESSAGES_THRESHOLD_SHARE: f64 = 0.03;

/// A difference between two latencies matters only above this share of them, and above [`LATENCY_THRESHOLD_MS`].
const LATENCY_THRESHOLD_SHARE: f64 = 0.05;
const LATENCY_THRESHOLD_MS: f64 = 1.0;

/// If this many runs on a quiet machine all miss the rate, that is the program's own doing.
const RUNS_THAT_SHOW_OWN_RATE: usize = 5;

/// The one fault that is the same in every run.
const FIXED_FAULT: &str = "pause-first";

/// A difference by this factor is *large*. The factor is a convention, and has no error rate. It replaces the interval
/// if every seed shows it or the runs [agree](runs_agree), and limits how much of a difference is blamed on the machine.
pub(crate) const LARGE_FACTOR: f64 = 2.0;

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

/// How a metric has moved between two programs, as far as the runs show.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Trend {
    Lower,
    Higher,
    #[serde(rename = "no-clear-change")]
    Same,
    #[serde(rename = "too-few-runs")]
    Unsure,
}

/// The likeliest reason why a metric is [`Trend::Unsure`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Uncertainty {
    UnequalFaults,
    Overload,
    UnequalRates,
    SingleRun,
    Spread,
}

/// A program's runs beside those of its baseline.
#[derive(Clone, Copy)]
pub(crate) struct Contrast<'a> {
    pub baseline: &'a Sample,
    pub sample: &'a Sample,
    pub statistic: Statistic,
}

/// How one metric has changed. All amounts are in the metric's unit.
#[derive(Clone, Debug)]
pub(crate) struct Change {
    pub metric: Metric,
    pub baseline: f64,
    pub difference: f64,
    /// The uncertainty of the difference, or `None` if a build has only one run.
    interval: Option<Interval>,
    /// Whether the values differ by [`LARGE_FACTOR`], in a metric that rarely does so by chance.
    pub is_large: bool,
    /// The largest difference that chance could explain.
    chance_effect: f64,
    /// The largest difference that the machine could explain.
    machine_effect: f64,
}

impl<'a> Contrast<'a> {
    fn samples(self) -> [&'a Sample; 2] {
        [self.baseline, self.sample]
    }

    /// Returns the contrast in which the two have changed places.
    pub(crate) fn reversed(self) -> Contrast<'a> {
        Contrast {
            baseline: self.sample,
            sample: self.baseline,
            ..self
        }
    }

    /// Returns the latencies that suit both sides.
    pub(crate) fn latencies(self) -> Latencies {
        self.baseline.latencies.max(self.sample.latencies)
    }

    /// Returns the number of runs of the side that has fewer.
    pub(crate) fn run_count(self) -> usize {
        self.baseline.runs.len().min(self.sample.runs.len())
    }

    fn is_simulated(self) -> bool {
        self.baseline.bench == Harness::Simulated && self.sample.bench == Harness::Simulated
    }

    /// Returns whether both sides were simulated with the same seeds, and therefore the same requests and faults.
    pub(crate) fn is_paired(self) -> bool {
        self.is_simulated() && self.baseline.seeds == self.sample.seeds
    }

    /// Returns whether the two sides met different faults. In real time, most faults differ between runs.
    pub(crate) fn has_unequal_faults(self) -> bool {
        let faults = &self.baseline.faults;
        let has_random_faults = faults.iter().any(|fault| fault != FIXED_FAULT);
        *faults != self.sample.faults || (has_random_faults && !self.is_paired())
    }

    /// Returns whether the machine was overloaded in any run.
    fn has_overload(self) -> bool {
        self.baseline.is_overloaded || self.sample.is_overloaded
    }

    /// Returns `None` if either side has no value of the metric.
    pub(crate) fn change(self, metric: &Metric) -> Option<Change> {
        let baseline = self.baseline.value(metric, self.statistic)?;
        let value = self.sample.value(metric, self.statistic)?;
        let values = self.samples().map(|sample| sample.values(metric));
        let [before, after] = &values;
        let is_paired = self.is_paired() && before.len().min(after.len()) == self.sample.runs.len();
        let interval = Interval::new(&values, is_paired);
        let has_equal_faults = !self.has_unequal_faults();
        let is_large = |pair| is_large(metric, pair, has_equal_faults);
        // One seed is enough to show a large difference, so more seeds that each show it must not undo that.
        let is_large_on_every_seed = is_paired
            && before
                .iter()
                .zip(after)
                .all(|(&old, &new)| is_large([old, new]) && (old < new) == (baseline < value));
        let is_large = is_large([baseline, value]);
        let is_consistent = is_large_on_every_seed || runs_agree(&values);
        let chance_effect = if is_large && has_equal_faults && is_consistent {
            0.0
        } else {
            interval.map_or(f64::INFINITY, |interval| interval.margin)
        };
        Some(Change {
            metric: metric.clone(),
            baseline,
            difference: value - baseline,
            interval,
            is_large,
            chance_effect,
            machine_effect: self.machine_effect(metric, baseline.min(value)),
        })
    }

    /// Returns the likeliest reason why `change` is not settled.
    pub(crate) fn doubt(self, change: &Change) -> Uncertainty {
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
    pub(crate) fn has_low_rate(self) -> bool {
        self.baseline.has_low_rate() || self.sample.has_low_rate()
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
        } else if latency.quantile() == Some(Quantile::Median) {
            LARGE_LATENCY_MS.max(lower_mean * (LARGE_FACTOR - 1.0))
        } else {
            f64::INFINITY
        }
    }

    /// A slow machine lowers the request rate, and messages that are sent in rounds are then shared
    /// among fewer operations. A rate that is much lower, or lower over many quiet runs, is the
    /// program's own doing.
    fn rate_effect(self, lower_mean: f64) -> f64 {
        let has_unexplained_low_rate =
            self.has_low_rate() && self.run_count() < RUNS_THAT_SHOW_OWN_RATE;
        if !self.has_overload() && !has_unexplained_low_rate {
            return 0.0;
        }
        let reached_fractions = self.samples().map(|sample| sample.rate_share);
        lower_mean * (ratio(reached_fractions).min(LARGE_FACTOR) - 1.0)
    }
}

impl Change {
    /// Returns the largest difference that does not matter, by convention. The manual and the legend state these.
    pub(crate) fn threshold(&self) -> f64 {
        threshold(&self.metric, self.baseline)
    }

    /// Returns by how much the program is worse than its baseline. A gain is negative.
    pub(crate) fn loss(&self) -> f64 {
        if self.metric.has_lower_bound_target() {
            -self.difference
        } else {
            self.difference
        }
    }

    /// Returns whether the metric is a time in ms.
    pub(crate) fn is_latency(&self) -> bool {
        is_latency(&self.metric)
    }

    /// Returns the values of the baseline and of the program.
    pub(crate) fn values(&self) -> [f64; 2] {
        [self.baseline, self.baseline + self.difference]
    }

    /// Returns half the width of the confidence interval, or `None` if a build has only one run.
    pub(crate) fn margin(&self) -> Option<f64> {
        self.interval.map(|interval| interval.margin)
    }

    /// Returns the margin, unless it would seem to contradict a change that rests on the ratio.
    pub(crate) fn shown_margin(&self) -> Option<f64> {
        let is_change = matches!(self.trend(), Trend::Lower | Trend::Higher);
        self.margin()
            .filter(|margin| !is_change || *margin < self.difference.abs())
    }

    pub(crate) fn trend(&self) -> Trend {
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
    pub(crate) fn shortage(&self) -> Option<f64> {
        let clear_difference = CLEAR_STANDARD_ERRORS * self.interval?.standard_error;
        Some((clear_difference / self.difference.abs().max(self.threshold())).powi(2))
    }

    /// Converts an amount to a percentage of the baseline. Returns `None` if the baseline is zero.
    pub(crate) fn percent(&self, amount: f64) -> Option<f64> {
        (self.baseline != 0.0).then(|| 100.0 * amount / self.baseline.abs())
    }
}

/// The high quantiles of latency are never large, because one slow operation decides them. One long partition can
/// likewise decide the median, unless both builds had it.
fn is_large(metric: &Metric, [before, after]: [f64; 2], has_equal_faults: bool) -> bool {
    let is_long_median = metric.quantile() == Some(Quantile::Median)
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

fn is_latency(metric: &Metric) -> bool {
    match metric {
        Metric::Workload(name) => name.ends_with("-ms"),
        _ => matches!(metric, Metric::Latency(..) | Metric::Lag),
    }
}

/// Returns the largest difference from a value of `metric` that does not matter, by convention.
pub(crate) fn threshold(metric: &Metric, value: f64) -> f64 {
    match metric {
        metric if is_latency(metric) => latency_threshold(value),
        Metric::Ok => 0.01 * value,
        _ => MESSAGES_THRESHOLD_SHARE * value.abs(),
    }
}

/// Returns the largest difference from a latency that does not matter, by convention.
pub(crate) fn latency_threshold(latency_ms: f64) -> f64 {
    (LATENCY_THRESHOLD_SHARE * latency_ms).max(LATENCY_THRESHOLD_MS)
}

/// Returns the ratio of the greater value to the smaller.
pub(crate) fn ratio([a, b]: [f64; 2]) -> f64 {
    if a == b { 1.0 } else { a.max(b) / a.min(b) }
}
