//! Collects a run's contradictions. A contradiction is a counterexample: it describes an anomaly and lists the
//! operations that prove it.

use serde_json::Value as Json;

use crate::check::{Finding, Results};

/// The maximum number of contradictions that a page shows.
const MAX_CONTRADICTIONS: usize = 50;

/// Returns the contradictions that the workload's checker found.
pub(super) fn from_results(results: &Results) -> Vec<Finding> {
    let candidates = results.contradictions().into_iter();
    take_with_operations(
        candidates.map(|found| Finding::new(found.anomaly, found.text, found.operations)),
    )
}

/// Returns the contradictions of a stored run, given the contents of its `results.json`.
pub(super) fn from_json(results: &Json) -> Vec<Finding> {
    let findings = results["explanation"]["findings"].as_array();
    take_with_operations(findings.into_iter().flatten().map(|finding| {
        let operations = finding["operations"].as_array().into_iter().flatten();
        let operations = operations.filter_map(|index| usize::try_from(index.as_u64()?).ok());
        let [anomaly, text] =
            ["anomaly", "text"].map(|name| finding[name].as_str().unwrap_or_default());
        Finding::new(anomaly, text, Vec::from_iter(operations))
    }))
}

/// Returns the first `MAX_CONTRADICTIONS` candidates that cite at least one operation.
fn take_with_operations(candidates: impl Iterator<Item = Finding>) -> Vec<Finding> {
    let with_operations = candidates.filter(|candidate| !candidate.operations.is_empty());
    with_operations.take(MAX_CONTRADICTIONS).collect()
}
