//! Chooses between the stable and the connected latency of a broadcast or a set.
//!
//! Under faults, the stable latency mostly measures how long they lasted. Without faults the two are equal, so a table
//! needs only one pair of columns, which shows the connected latency. JSON has both under their own names.

use eddy_harness::store::value_at;

use super::{Metric, Metrics, RunResult, SuiteResult};
use crate::edn::Value;

/// The note below a table whose latencies differ from the stable ones.
pub const CONNECTED_NOTE: &str =
    "These are connected latencies: the clock stops while two nodes are cut off.";

/// The value with the highest connected latency in a run. Times are in milliseconds.
#[derive(Clone, Debug, PartialEq)]
pub struct SlowestValue {
    pub value: String,
    pub latency_ms: f64,
    /// The node to which a client sent the value.
    pub origin: String,
    /// The node that missed the value for longest.
    pub reader: String,
    pub known_ms: f64,
    pub missed_ms: f64,
}

impl SlowestValue {
    /// Reads the value from a results map. A run that lost values has none, because those would be slower.
    pub fn read(results: &Value) -> Option<SlowestValue> {
        let lost_count = value_at(results, "workload lost-count")?.as_number()?;
        if lost_count != 0.0 {
            return None;
        }
        let fields = value_at(results, "workload slowest-value")?;
        Some(SlowestValue {
            value: fields.get("value")?.to_string(),
            latency_ms: fields.get("latency-ms")?.as_number()?,
            origin: fields.get("origin")?.as_str()?.to_owned(),
            reader: fields.get("reader")?.as_str()?.to_owned(),
            known_ms: fields.get("known-ms")?.as_number()?,
            missed_ms: fields.get("missed-ms")?.as_number()?,
        })
    }
}

/// Returns whether a fault has made a run's connected latencies lower than its stable ones.
fn has_stopped_clock(metrics: &Metrics) -> bool {
    metrics.values.iter().any(|(metric, value)| {
        metric.is_connected() && metrics.values.get(&metric.plain()) != Some(value)
    })
}

impl SuiteResult {
    /// Returns the metric to show in the column of `metric`. For a latency, that is the connected one, unless it is
    /// unknown or the suite has a target for the stable one.
    pub fn shown(&self, metric: &Metric) -> Metric {
        let targeted = self.suite.targeted_metrics();
        if targeted.contains(metric) {
            return metric.clone();
        }
        let is_known = |connected: &Metric| {
            let mut measured = self
                .runs
                .iter()
                .filter_map(RunResult::metrics)
                .filter(|metrics| metrics.values.contains_key(metric))
                .peekable();
            measured.peek().is_some()
                && measured.all(|metrics| metrics.values.contains_key(connected))
        };
        metric
            .connected()
            .filter(|connected| targeted.contains(connected) || is_known(connected))
            .unwrap_or_else(|| metric.clone())
    }

    /// Returns the worst value of the metric that is [shown](SuiteResult::shown) in the column of `metric`.
    pub fn worst_shown(&self, metric: &Metric) -> Option<f64> {
        self.worst(&self.shown(metric))
    }

    /// Returns whether a table of this result needs [`CONNECTED_NOTE`].
    pub fn needs_connected_note(&self) -> bool {
        let mut all_metrics = self.runs.iter().filter_map(RunResult::metrics);
        Metric::MAIN
            .iter()
            .any(|metric| self.shown(metric).is_connected())
            && all_metrics.any(has_stopped_clock)
    }

    /// Returns the run that has the slowest value.
    pub fn slowest_run(&self) -> Option<&RunResult> {
        self.runs
            .iter()
            .filter_map(|run| Some((run, run.slowest_value.as_ref()?.latency_ms)))
            .max_by(|(_, a), (_, b)| a.total_cmp(b))
            .map(|(run, _)| run)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STABLE: (&str, f64) = ("max", 9000.0);
    const CONNECTED: (&str, f64) = ("connected-max-ms", 700.0);

    #[test]
    fn connected_latency_is_shown_unless_the_stable_one_has_a_limit() {
        let result = SuiteResult::example("3c", &[&[STABLE, CONNECTED]]);
        assert_eq!(result.worst_shown(&Metric::Max), Some(700.0));
        assert!(result.needs_connected_note());
        let result = SuiteResult::example("3d", &[&[STABLE, CONNECTED]]);
        assert_eq!(result.worst_shown(&Metric::Max), Some(9000.0));
        assert!(!result.needs_connected_note());
    }

    #[test]
    fn run_without_connected_latency_is_not_left_out() {
        let result = SuiteResult::example("3c", &[&[STABLE, CONNECTED], &[STABLE]]);
        assert_eq!(result.shown(&Metric::Max), Metric::Max);
    }

    #[test]
    fn goal_is_missed_if_the_connected_latency_is_higher_or_unknown() {
        let missed_goals = |metrics: &[(&str, f64)]| {
            let mut result = SuiteResult::example("3c", &[metrics]);
            result.suite.goals = [(Metric::Max.connected().unwrap(), 600.0)].into();
            result.missed_goals().join("\n")
        };
        assert_eq!(
            missed_goals(&[STABLE, CONNECTED]),
            "the maximum connected latency is 700 ms, above our goal of 600 ms"
        );
        assert!(missed_goals(&[STABLE]).starts_with("connected-max-ms is unknown"));
        assert_eq!(missed_goals(&[STABLE, ("connected-max-ms", 600.0)]), "");
    }
}
