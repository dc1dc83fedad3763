//! Collects the contradictions in a run, each with the operations that prove it.

use eddy_bench::recording::Contradiction;
use serde_json::Value as Json;

use crate::check::Results;

/// The maximum number of contradictions that a page shows.
const MAX_CONTRADICTIONS: usize = 50;

/// Returns a run's contradictions. The explained anomaly comes first, followed by the checker's findings.
pub(super) fn all(results: &Results) -> Vec<Contradiction> {
    let explained_anomaly = results.explained().map(Contradiction::of_explanation);
    let found = results.contradictions().into_iter();
    let found = found.map(|found| Contradiction::new(found.anomaly, found.text, found.operations));
    explained_anomaly
        .into_iter()
        .chain(take_proven(found))
        .collect()
}

/// Returns the contradictions of a stored run, from its `results.json`.
pub(super) fn stored(results: &Json) -> Vec<Contradiction> {
    let findings = results["explanation"]["findings"].as_array();
    let found = findings.into_iter().flatten().map(|finding| {
        let operations = finding["operations"].as_array().into_iter().flatten();
        let operations = operations.filter_map(|index| usize::try_from(index.as_u64()?).ok());
        let [anomaly, text] =
            ["anomaly", "text"].map(|name| finding[name].as_str().unwrap_or_default().to_owned());
        Contradiction::new(anomaly, text, operations.collect())
    });
    take_proven(found).collect()
}

fn take_proven(found: impl Iterator<Item = Contradiction>) -> impl Iterator<Item = Contradiction> {
    let proven = found.filter(|found| !found.operations.is_empty());
    proven.take(MAX_CONTRADICTIONS)
}
