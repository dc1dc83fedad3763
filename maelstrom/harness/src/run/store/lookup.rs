//! Looks up values in a *results map*: the nested EDN map that Eddy or Maelstrom writes to `results.edn`. The map has
//! one section per checker.

use super::upstream::exceptions;
use crate::edn::Value;
use crate::run::check::Verdict;
use crate::tools::text::{counted, cut_off};

/// The maximum number of characters quoted from a checker's exception.
const MAX_EXCEPTION_CHARS: usize = 300;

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

/// Lists the checkers whose verdict is not `valid`, each with the anomalies that it found. Returns `None` if all
/// checkers passed. Maelstrom's results need this summary because, unlike Eddy's, they do not explain a failure.
pub fn failed_checkers(results: &Value) -> Option<String> {
    // If the whole analysis throws, no checker has a section.
    if results.get("error").is_some() {
        return Some(describe_failure("analysis", results));
    }
    let mut descriptions = Vec::new();
    for (key, section) in results.as_map()? {
        if Verdict::of_results(section) != Verdict::Valid
            && let Some(checker) = key.as_keyword()
            && checker != "valid?"
        {
            descriptions.push(describe_failure(checker, section));
        }
    }
    (!descriptions.is_empty()).then(|| descriptions.join("; "))
}

/// Returns the name of a failed checker, followed by the problems in its section of the results.
fn describe_failure(checker: &str, section: &Value) -> String {
    let mut problems: Vec<String> = anomalies(section).collect();
    if let Some(count) = section.get("lost-count").and_then(Value::as_int)
        && count > 0
    {
        problems.push(format!("{} lost", counted(count as usize, "value")));
    }
    if let Some(exception) = exceptions(section).first() {
        let excerpt = cut_off(exception, MAX_EXCEPTION_CHARS);
        problems.push(format!("the checker threw {excerpt}"));
    }
    if problems.is_empty() {
        checker.to_owned()
    } else {
        format!("{checker}: {}", problems.join(", "))
    }
}
