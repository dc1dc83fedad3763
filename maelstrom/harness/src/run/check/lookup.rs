//! Looks up values in a *results map*: the nested EDN map that Eddy or Maelstrom writes to `results.edn`. The map has
//! one section per checker.

use crate::edn::Value;

/// Looks up a value in a results map. `path` lists the keys of the nested maps, separated by spaces. For example,
/// `"stats count"` selects the key `count` in the section `stats`.
pub fn value_at<'a>(results: &'a Value, path: &str) -> Option<&'a Value> {
    path.split(' ')
        .try_fold(results, |value, key| value.get(key))
}

/// Returns a quantile of the stable latencies in a results map, in milliseconds. An element's *stable latency* is the
/// time from when a client adds the element until all reads return it.
pub fn stable_latency(results: &Value, quantile: f64) -> Option<f64> {
    quantile_at(results, "workload stable-latencies", quantile)
}

/// Returns a quantile of the [connected latencies](crate::run::check::set_full::SetAnalysis::connected_latency) in a results
/// map, in milliseconds. Maelstrom's own results do not have them.
pub fn connected_latency(results: &Value, quantile: f64) -> Option<f64> {
    quantile_at(results, "workload connected-latencies", quantile)
}

fn quantile_at(results: &Value, path: &str, quantile: f64) -> Option<f64> {
    let latencies = value_at(results, path)?.as_map()?;
    let (_, latency) = latencies
        .iter()
        .find(|(key, _)| key.as_number() == Some(quantile))?;
    latency.as_number()
}

/// Returns the names of the anomalies listed in one checker's section of the results.
pub(crate) fn anomalies(section: &Value) -> impl Iterator<Item = String> {
    let list_keys = ["anomaly-types", "bad-error-types"].into_iter();
    list_keys
        .filter_map(|key| section.get(key)?.as_seq())
        .flatten()
        .filter_map(Value::as_keyword)
        .map(str::to_owned)
}
