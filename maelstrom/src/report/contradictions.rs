//! Collects a run's contradictions for the HTML report. A *contradiction* describes an anomaly and lists the operations
//! that prove it. Each contradiction is returned as a `Finding`.

use serde_json::Value as Json;

use crate::check::{Finding, Results};

/// The maximum number of contradictions in a report.
const MAX_CONTRADICTIONS: usize = 50;

/// Returns the contradictions that the workload's checker found.
pub(super) fn from_results(results: &Results) -> Vec<Finding> {
    let candidates = results.contradictions().into_iter();
    select_for_report(
        candidates.map(|found| Finding::new(found.anomaly, found.text, found.operations)),
    )
}

/// Returns the contradictions of a stored run. `results` is the content of the run's `results.json`.
pub(super) fn from_json(results: &Json) -> Vec<Finding> {
    let findings = results["explanation"]["findings"].as_array();
    select_for_report(findings.into_iter().flatten().map(|finding| {
        let operations = finding["operations"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(|index| usize::try_from(index.as_u64()?).ok());
        let anomaly = finding["anomaly"].as_str().unwrap_or_default();
        let text = finding["text"].as_str().unwrap_or_default();
        Finding::new(anomaly, text, Vec::from_iter(operations))
    }))
}

/// Drops the candidates that list no operations, and returns at most `MAX_CONTRADICTIONS` of the rest.
fn select_for_report(candidates: impl Iterator<Item = Finding>) -> Vec<Finding> {
    let with_operations = candidates.filter(|candidate| !candidate.operations.is_empty());
    with_operations.take(MAX_CONTRADICTIONS).collect()
}
