//! Decides whether a metric has changed between two builds, is the same, or needs more or better runs.
//!
//! The difference is always that between the means of the runs. Its confidence interval is the narrower of two: a
//! t-test on the runs, and one on their batches (the method of *batch means*). The first needs several runs. The second
//! is wide if a metric drifts during a run, and cannot see what affects a run as a whole, such as the machine's load.
//! Equal simulated seeds hold those conditions constant. Without them, batches prove only a large change.

use serde::Serialize;

use super::ADVISED_RUNS;
use super::build::Build;
use super::statistics::{SamplingError, mean};
use crate::results::{BATCH_COUNT, Bench, Metric};

/// The fewest runs of each build in an unpaired test. Two runs agree by chance too often.
pub const UNPAIRED_RUNS_MIN: usize = 3;

/// The factors by which the conditions may move a whole run: on a quiet machine, and under overload or other faults.
/// Short kafka runs of one program have differed by a factor of 1.44 in msgs/op, and heavy load and other partitions
/// have each nearly doubled that metric. Higher factors would ask for more runs to confirm an obvious change.
const QUIET_FACTOR: f64 = 1.5;
const DISTURBED_FACTOR: f64 = 3.0;

/// Overload is assumed to at most double a median latency, or add this much. At six runnable threads per core, the
/// medians of our programs moved by tens of ms.
const OVERLOAD_DELAY_MS: f64 = 100.0;

/// A metric is the same only if its confidence interval lies within this multiple of its threshold. At 1, no number of
/// runs would settle a difference that is close to the threshold.
const SAME_WITHIN_THRESHOLDS: f64 = 3.0;

/// What the runs show about a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Finding {
    Lower,
    Higher,
    #[serde(rename = "no-clear-change")]
    Same,
    #[serde(rename = "too-few-runs")]
    Unsure,
}

/// A build and its baseline.
#[derive(Clone, Copy)]
pub(super) struct Contrast<'a> {
    pub baseline: &'a Build,
    pub build: &'a Build,
}

/// How one metric has changed. All amounts are in the metric's unit.
#[derive(Clone, Debug)]
pub(super) struct Change {
    pub metric: Metric,
    pub baseline: f64,
    pub difference: f64,
    /// Half the width of the confidence interval, or `None` if there are too few runs.
    pub margin: Option<f64>,
    /// The largest difference that the machine could explain.
    machine_effect: f64,
}

impl<'a> Contrast<'a> {
    pub fn builds(self) -> [&'a Build; 2] {
        [self.baseline, self.build]
    }

    /// Returns the number of runs of the build that has fewer.
    pub fn run_count(self) -> usize {
        self.baseline.run_count().min(self.build.run_count())
    }

    fn is_simulated(self) -> bool {
        self.builds().map(Build::bench) == [Bench::Simulated; 2]
    }

    /// Returns whether the builds were simulated with the same seeds, and therefore the same requests and faults.
    pub fn is_paired(self) -> bool {
        self.is_simulated() && self.baseline.seeds() == self.build.seeds()
    }

    pub fn has_unequal_faults(self) -> bool {
        let [before, after] = self.builds().map(|build| &build.record().faults);
        before != after || !before.is_empty() && !self.is_paired()
    }

    /// Returns whether the machine was overloaded in any run.
    pub fn has_overload(self) -> bool {
        self.baseline.overload().or(self.build.overload()).is_some()
    }

    /// Returns the changes in these metrics, or none if a build failed too often.
    pub fn changes(self, metrics: &[Metric]) -> impl Iterator<Item = Change> {
        metrics
            .iter()
            .filter(move |_| self.builds().into_iter().all(Build::is_comparable))
            .filter_map(move |metric| self.change(metric))
    }

    /// Returns `None` if either build has no value of the metric.
    pub fn change(self, metric: &Metric) -> Option<Change> {
        let values = self.builds().map(|build| build.values(metric));
        let run_count = values[0].len().min(values[1].len());
        let means = (run_count > 0).then(|| values.each_ref().map(|it| mean(it)))?;
        let is_paired = self.is_paired() && run_count == self.build.run_count();
        let of_runs = SamplingError::new(&values, is_paired);
        let batches = self.builds().map(|build| build.batches(metric));
        let of_batches = SamplingError::new(&batches, is_paired).map(|mut error| {
            // A run's maximum is that of one batch, so it is no more precise than one batch.
            if *metric == Metric::Max {
                error.variance *= BATCH_COUNT as f64;
            }
            error.variance = error.variance.max(of_runs.map_or(0.0, |it| it.variance));
            error
        });
        let errors = [
            of_runs.filter(|_| is_paired || run_count >= UNPAIRED_RUNS_MIN),
            of_batches.filter(|_| is_paired || self.is_beyond_conditions(metric, means)),
        ];
        Some(Change {
            metric: metric.clone(),
            baseline: means[0],
            difference: means[1] - means[0],
            margin: errors
                .into_iter()
                .flatten()
                .map(SamplingError::margin)
                .reduce(f64::min),
            machine_effect: self.machine_effect(metric, means[0].min(means[1])),
        })
    }

    /// Returns whether two means differ by more than the conditions of single runs could explain.
    fn is_beyond_conditions(self, metric: &Metric, means: [f64; 2]) -> bool {
        if self.has_unequal_faults() {
            !is_latency(metric) && ratio(means) > DISTURBED_FACTOR
        } else {
            ratio(means) > QUIET_FACTOR
        }
    }

    /// A slow machine raises latencies, the highest without bound. It also lowers the request rate, and messages that are
    /// sent in rounds are then shared among fewer operations. A rate that is much lower, or lower over many quiet runs,
    /// is the program's own doing.
    fn machine_effect(self, metric: &Metric, lower_mean: f64) -> f64 {
        let rate_ratio = ratio(self.builds().map(|it| mean(&it.rates()) / it.record().rate));
        match (is_latency(metric), self.has_overload()) {
            _ if self.is_simulated() => 0.0,
            (true, true) if *metric == Metric::Median => lower_mean.max(OVERLOAD_DELAY_MS),
            (true, true) => f64::INFINITY,
            (true, false) => 0.0,
            (false, true) => lower_mean * (rate_ratio.min(DISTURBED_FACTOR) - 1.0),
            (false, false) if self.run_count() >= ADVISED_RUNS => 0.0,
            (false, false) => lower_mean * (rate_ratio.min(QUIET_FACTOR) - 1.0),
        }
    }
}

impl Change {
    /// Returns the largest difference that does not matter. The manual and the table's legend state these.
    pub fn threshold(&self) -> f64 {
        match &self.metric {
            metric if is_latency(metric) => (0.05 * self.baseline).max(1.0),
            Metric::Ok => 0.01 * self.baseline,
            _ => 0.03 * self.baseline.abs(),
        }
    }

    pub fn finding(&self) -> Finding {
        let (size, threshold) = (self.difference.abs(), self.threshold());
        let margin = self.margin.unwrap_or(f64::INFINITY);
        if size <= threshold && size + margin <= SAME_WITHIN_THRESHOLDS * threshold {
            Finding::Same
        } else if size <= margin.max(threshold + self.machine_effect) {
            Finding::Unsure
        } else if self.difference < 0.0 {
            Finding::Lower
        } else {
            Finding::Higher
        }
    }

    /// Returns the factor by which the number of runs must grow to settle this metric, if the margin is known.
    pub fn shortage(&self) -> Option<f64> {
        Some((self.margin? / self.difference.abs().max(self.threshold())).powi(2))
    }

    /// Converts an amount to a percentage of the baseline. Returns `None` if the baseline is zero.
    pub fn percent(&self, amount: f64) -> Option<f64> {
        (self.baseline != 0.0).then(|| 100.0 * amount / self.baseline.abs())
    }
}

pub(super) fn is_latency(metric: &Metric) -> bool {
    metric.name().rsplit([' ', '-']).next() == Some("ms")
}

/// Returns the ratio of the greater value to the smaller.
pub(super) fn ratio([a, b]: [f64; 2]) -> f64 {
    if a == b { 1.0 } else { a.max(b) / a.min(b) }
}
