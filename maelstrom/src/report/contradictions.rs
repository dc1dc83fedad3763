//! Collects a run's counterexamples. Each is a `Contradiction`, which describes an anomaly and lists the operations
//! that prove it.

use eddy_bench::recording::Contradiction;
use serde_json::Value as Json;

use crate::check::Results;

/// The maximum number of counterexamples that a page shows.
const MAX_CONTRADICTIONS: usize = 50;

/// Returns a run's counterexamples. The anomaly from the run's main explanation comes first, followed by the checker's
/// findings.
pub(super) fn from_results(results: &Results) -> Vec<Contradiction> {
    let explained_anomaly = results.explained().map(Contradiction::of_explanation);
    let candidates = results.contradictions().into_iter();
    let candidates = candidates
        .map(|finding| Contradiction::new(finding.anomaly, finding.text, finding.operations));
    explained_anomaly
        .into_iter()
        .chain(take_with_operations(candidates))
        .collect()
}

/// Returns the counterexamples of a stored run, given the contents of its `results.json`.
pub(super) fn from_json(results: &Json) -> Vec<Contradiction> {
    let findings = results["explanation"]["findings"].as_array();
    let candidates = findings.into_iter().flatten().map(|finding| {
        let operations = finding["operations"].as_array().into_iter().flatten();
        let operations = operations.filter_map(|index| usize::try_from(index.as_u64()?).ok());
        let [anomaly, text] =
            ["anomaly", "text"].map(|name| finding[name].as_str().unwrap_or_default().to_owned());
        Contradiction::new(anomaly, text, operations.collect())
    });
    take_with_operations(candidates).collect()
}

/// Returns the first `MAX_CONTRADICTIONS` candidates that cite at least one operation.
fn take_with_operations(
    candidates: impl Iterator<Item = Contradiction>,
) -> impl Iterator<Item = Contradiction> {
    let with_operations = candidates.filter(|candidate| !candidate.operations.is_empty());
    with_operations.take(MAX_CONTRADICTIONS)
}
