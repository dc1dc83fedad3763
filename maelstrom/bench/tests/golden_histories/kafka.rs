//! Tests the kafka checker against recorded histories and Maelstrom's verdicts on them.
//!
//! Everything that Maelstrom reports under `:workload` must match, except for three things that the recordings do not
//! determine: which examples of a long list are shown, their order, and the error texts, which were removed from the
//! recordings.

use std::collections::BTreeSet;

use eddy_bench::check::log::{self, LogAnalysis};
use eddy_bench::check::{Analysis, Verdict};
use eddy_bench::edn::Value;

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
fn every_recorded_history_gets_maelstroms_verdict_and_metrics() {
    let runs = kafka_recordings();
    assert!(runs.len() >= 11, "found only {} recordings", runs.len());
    for run in runs {
        let (ours, theirs) = (analyze(&run).to_edn(), run.workload_results());
        for (key, expected) in theirs.as_map().unwrap() {
            let name = key.as_keyword().unwrap();
            let found = ours.get(name).unwrap_or(&Value::Nil);
            let context = format!("{} {key}", run.name);
            match name {
                // Maelstrom reports an exception here, and Eddy a reason.
                "error" => assert!(!found.is_nil(), "{context}"),
                "info-txn-causes" => assert_eq!(as_set(found), as_set(expected), "{context}"),
                _ if expected.get("errs").is_some() => {
                    assert_same_errors(found, expected, &context)
                }
                _ => assert_eq!(found, expected, "{context}"),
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
        assert_eq!(keys(&ours), keys(theirs), "{}", run.name);
    }
}

/// Asserts that the counts are equal, and the examples as well if all are shown.
fn assert_same_errors(found: &Value, expected: &Value, context: &str) {
    let count = |entry: &Value| entry.get("count").and_then(Value::as_int).unwrap();
    assert_eq!(count(found), count(expected), "{context}");
    let (found_errs, expected_errs) = (found.get("errs").unwrap(), expected.get("errs").unwrap());
    let example_count = expected_errs.as_seq().unwrap().len();
    assert_eq!(
        found_errs.as_seq().unwrap().len(),
        example_count,
        "{context}"
    );
    if example_count as i64 == count(expected) {
        assert_eq!(as_set(found_errs), as_set(expected_errs), "{context}");
    }
}

#[test]
fn every_verdict_that_is_not_valid_explains_itself() {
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
fn skipping_poll_is_explained_by_the_two_polls_around_the_gap() {
    let mut runs = kafka_recordings().into_iter();
    let run = runs.find(|run| run.name == "kafka-service-two");
    assert_eq!(
        analyze(&run.unwrap()).explanation().unwrap(),
        "poll-skip (1): process 1 polled key \"7\" at offset 5 (message 6) in operation 306, then at \
         offset 8 (message 9) in operation 341; offsets 6..7 (messages 7, 8) were skipped"
    );
}
