//! Tests the kafka checker on recorded histories, and compares its results with Maelstrom's.
//!
//! The `:workload` section of Eddy's results must equal that of Maelstrom's results, with three exceptions:
//!
//! - If an anomaly has many examples, the two checkers may list different examples.
//! - The order of the examples may differ.
//! - Error texts are not compared, because they were removed from the recordings.

use std::collections::BTreeSet;

use eddy_harness::check::log::{self, LogAnalysis};
use eddy_harness::check::{Analysis, Verdict};
use eddy_harness::edn::Value;

use crate::{Recording, recordings_of};

fn kafka_recordings() -> Vec<Recording> {
    recordings_of("kafka")
}

fn analyze(run: &Recording) -> LogAnalysis {
    log::check(&run.history)
}

/// Returns the items of a list as a set.
fn as_set(list: &Value) -> BTreeSet<Value> {
    list.as_seq().unwrap().iter().cloned().collect()
}

#[test]
fn kafka_results_match_maelstrom() {
    let runs = kafka_recordings();
    assert!(runs.len() >= 11, "found only {} recordings", runs.len());
    for run in runs {
        let eddy_results = analyze(&run).to_edn();
        let maelstrom_results = run.workload_results();
        for (key, expected) in maelstrom_results.as_map().unwrap() {
            let name = key.as_keyword().unwrap();
            let actual = eddy_results.get(name).unwrap_or(&Value::Nil);
            let context = format!("{} {key}", run.name);
            match name {
                // Under `:error`, Maelstrom reports an exception and Eddy reports a reason, so the values cannot be
                // compared.
                "error" => assert!(!actual.is_nil(), "{context}"),
                "info-txn-causes" => assert_eq!(as_set(actual), as_set(expected), "{context}"),
                _ if expected.get("errs").is_some() => {
                    assert_same_errors(actual, expected, &context)
                }
                _ => assert_eq!(actual, expected, "{context}"),
            }
        }
        let keys = |results: &Value| {
            results
                .as_map()
                .unwrap()
                .keys()
                .cloned()
                .collect::<Vec<_>>()
        };
        assert_eq!(keys(&eddy_results), keys(maelstrom_results), "{}", run.name);
    }
}

/// Asserts that both checkers counted the same number of errors of one kind. Also compares the examples (`errs`),
/// provided that their list was not truncated.
fn assert_same_errors(actual: &Value, expected: &Value, context: &str) {
    let count = |entry: &Value| entry.get("count").and_then(Value::as_int).unwrap();
    assert_eq!(count(actual), count(expected), "{context}");
    let actual_errs = actual.get("errs").unwrap();
    let expected_errs = expected.get("errs").unwrap();
    let example_count = expected_errs.as_seq().unwrap().len();
    assert_eq!(
        actual_errs.as_seq().unwrap().len(),
        example_count,
        "{context}"
    );
    if example_count as i64 == count(expected) {
        assert_eq!(as_set(actual_errs), as_set(expected_errs), "{context}");
    }
}

#[test]
fn every_verdict_other_than_valid_has_an_explanation() {
    for run in kafka_recordings() {
        let analysis = analyze(&run);
        let explanation = analysis.explanation();
        match analysis.verdict() {
            Verdict::Valid => assert_eq!(explanation, None, "{}", run.name),
            _ => {
                let explanation = explanation.unwrap();
                for error in analysis.errors().keys() {
                    assert!(explanation.contains(error.name()), "{explanation}");
                }
                assert!(explanation.contains("operation "), "{explanation}");
            }
        }
    }
}

#[test]
fn poll_skip_explanation_cites_both_polls() {
    let run = kafka_recordings()
        .into_iter()
        .find(|run| run.name == "kafka-service-two");
    assert_eq!(
        analyze(&run.unwrap()).explanation().unwrap(),
        "poll-skip (1): process 1 polled key \"7\" at offset 5 (message 6) in operation 306, then at \
         offset 8 (message 9) in operation 341; offsets 6..7 (messages 7, 8) were skipped"
    );
}
