//! Compares the metrics of one build with those of a baseline.

use std::collections::BTreeMap;

use super::build::Build;
use super::measurement::Measurement;
use super::statistics::{Difference, Finding, PAIRS_MIN};
use crate::results::{Bench, Metric, bytes_per_op};

/// "No clear change" is misleading if the confidence interval allows a change of more than this fraction.
const LARGE_CHANGE: f64 = 0.25;

/// A build and its baseline.
#[derive(Clone, Copy)]
pub(super) struct Contrast<'a> {
    pub baseline: &'a Build,
    pub build: &'a Build,
}

/// How one metric has changed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Change {
    pub difference: Difference,
    pub finding: Finding,
}

impl<'a> Contrast<'a> {
    fn is_simulated(self) -> bool {
        [self.baseline, self.build]
            .iter()
            .all(|build| build.bench() == Bench::Simulated)
    }

    /// Returns the pairs of simulated runs that have the same seed, and therefore the same requests and faults. Returns
    /// none if there are too few for a paired test.
    pub fn pairs(self) -> Vec<[&'a Measurement; 2]> {
        let by_seed: BTreeMap<u64, &Measurement> = self
            .baseline
            .counted_runs()
            .map(|run| (run.record.seed, run))
            .collect();
        let pairs: Vec<_> = self
            .build
            .counted_runs()
            .filter_map(|run| Some([*by_seed.get(&run.record.seed)?, run]))
            .collect();
        if self.is_simulated() && pairs.len() >= PAIRS_MIN {
            pairs
        } else {
            Vec::new()
        }
    }

    /// Returns whether both builds have faced the same faults, because they were simulated with the same seed.
    pub fn shares_faults(self) -> bool {
        let is_shared = |run: &Measurement| {
            let seed = run.record.seed;
            self.baseline.runs.iter().any(|it| it.record.seed == seed)
        };
        self.is_simulated()
            && self.baseline.record().faults == self.build.record().faults
            && self.build.runs.iter().any(is_shared)
    }

    /// Returns whether the machine was overloaded in any run.
    pub fn has_overload(self) -> bool {
        self.baseline.overload().or(self.build.overload()).is_some()
    }

    /// Returns whether the traffic is compared at equal request rates. An overloaded machine lowers the rate, and
    /// messages that are sent in rounds are then shared among fewer operations.
    pub fn adjusts_for_rate(self) -> bool {
        self.has_overload()
            && self.baseline.bench() == self.build.bench()
            && self.baseline.options == self.build.options
    }

    /// Returns whether both builds have runs that count, but too few for a test.
    pub fn lacks_runs(self, metrics: &[Metric]) -> bool {
        let findings: Vec<Finding> = metrics
            .iter()
            .filter_map(|metric| Some(self.change(metric)?.finding))
            .collect();
        !findings.is_empty() && findings.iter().all(|it| *it == Finding::TooFewRuns)
    }

    /// Returns those of Fly.io's metrics that show no clear change, but may well have changed a lot.
    pub fn uncertain_metrics(self) -> Vec<Metric> {
        let is_uncertain = |Change {
                                difference,
                                finding,
                            }| {
            let largest_change = difference.estimate.abs() + difference.margin.unwrap_or_default();
            finding == Finding::NoClearChange && largest_change > LARGE_CHANGE * difference.baseline
        };
        Metric::MAIN
            .into_iter()
            .filter(|metric| self.change(metric).is_some_and(is_uncertain))
            .collect()
    }

    /// Returns `None` if either build has no value of the metric.
    pub fn change(self, metric: &Metric) -> Option<Change> {
        let (before, after): (Vec<f64>, Vec<f64>) = self
            .pairs()
            .iter()
            .filter_map(|[before, after]| before.value(metric).zip(after.value(metric)))
            .unzip();
        let difference = if before.is_empty() {
            let (before, after) = (self.baseline.values(metric), self.build.values(metric));
            if before.is_empty() || after.is_empty() {
                return None;
            }
            if self.adjusts_for_rate() && [Metric::MsgsPerOp, bytes_per_op()].contains(metric) {
                Difference::adjusted(
                    &self.baseline.values_by_shortfall(metric),
                    &self.build.values_by_shortfall(metric),
                )
            } else {
                Difference::unpaired(&before, &after)
            }
        } else {
            Difference::paired(&before, &after)
        };
        Some(Change {
            difference,
            finding: difference.finding(),
        })
    }
}

impl Change {
    pub fn is_clear(self) -> bool {
        matches!(self.finding, Finding::Lower | Finding::Higher)
    }
}
