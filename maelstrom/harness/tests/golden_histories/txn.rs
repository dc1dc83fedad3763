//! Tests that Eddy and Maelstrom reach the same verdicts on recorded transaction histories.
//!
//! For each type of anomaly, the results list its occurrences, which are called *examples*.

use std::collections::{BTreeMap, BTreeSet};

use eddy_harness::check::txn::{TxnAnalysis, list_append, rw_register};
use eddy_harness::check::{Analysis, Verdict};
use eddy_harness::edn::Value;

use crate::{Recording, recordings_of};

/// A recorded run, and Eddy's results for it.
struct CheckedRun {
    run: Recording,
    analysis: TxnAnalysis,
}

fn checked_runs(workload: &str) -> Vec<CheckedRun> {
    let check = |history: &_, models: &[String]| match workload {
        "txn-list-append" => list_append::check(history, models),
        // For `txn-rw-register`, Maelstrom treats a history without any dependencies as invalid.
        _ => rw_register::check(history, models).with_dependencies_demanded(),
    };
    recordings_of(workload)
        .into_iter()
        .map(|run| CheckedRun {
            analysis: check(&run.history, &run.models),
            run,
        })
        .collect()
}

fn verdict(map: &Value) -> Verdict {
    match map.get("valid?") {
        Some(Value::Bool(valid)) => Verdict::from_valid(*valid),
        _ => Verdict::Unknown,
    }
}

/// Returns the class of a cycle anomaly, or `None` for other anomalies. A *class* is a `(shape, ordering)` pair. For
/// example, `G1c-realtime` has the shape `G1c` and the ordering `realtime`. The ordering is `process` if the cycle
/// needs process-order edges, `realtime` if it needs real-time edges, and empty otherwise.
fn cycle_class(anomaly: &str) -> Option<(&str, &str)> {
    let (shape, ordering) = match anomaly.rsplit_once('-') {
        Some((shape, ordering @ ("process" | "realtime"))) => (shape, ordering),
        _ => (anomaly, ""),
    };
    let shapes = [
        "G0",
        "G1c",
        "G-single-item",
        "G-nonadjacent-item",
        "G2-item",
    ];
    shapes.contains(&shape).then_some((shape, ordering))
}

/// Returns whether a cycle of class `class` implies a cycle of class `other`. Two conditions must hold:
///
/// * The shape of `class` equals the shape of `other`, or is a special case of that shape.
/// * The ordering of `class` is no stronger than the ordering of `other`. From weakest to strongest, the orderings are
///   none, `process` and `realtime`.
fn implies(class: (&str, &str), other: (&str, &str)) -> bool {
    // In each of these two lists, a shape is a special case of all the shapes after it.
    let dependency_shapes = ["G0", "G1c"];
    let anti_dependency_shapes = ["G-single-item", "G-nonadjacent-item", "G2-item"];
    let rank = |shapes: &[&str], shape: &str| {
        shapes
            .iter()
            .position(|listed_shape| *listed_shape == shape)
    };
    let is_shape_implied = [&dependency_shapes[..], &anti_dependency_shapes]
        .iter()
        .any(|shapes| {
            rank(shapes, class.0)
                .zip(rank(shapes, other.0))
                .is_some_and(|(a, b)| a <= b)
        });
    is_shape_implied && (class.1.is_empty() || class.1 == other.1 || other.1 == "realtime")
}

impl CheckedRun {
    /// Returns the anomalies that Maelstrom reported, by name.
    fn expected_anomalies(&self) -> BTreeMap<String, Value> {
        reported_anomalies(self.run.workload_results())
    }

    fn compare(&self) {
        self.compare_verdicts();
        self.compare_non_cycle_anomalies();
        self.compare_models();
        self.compare_cycles();
    }

    fn compare_verdicts(&self) {
        assert_eq!(
            self.analysis.verdict(),
            verdict(self.run.workload_results()),
            "{}",
            self.run.name
        );
        let other_sections = self
            .run
            .results
            .as_map()
            .expect("results")
            .iter()
            .filter(|(key, _)| key.as_keyword() != Some("workload"))
            .filter(|(_, value)| value.as_map().is_some());
        let overall_verdict = other_sections
            .map(|(_, value)| verdict(value))
            .chain([self.analysis.verdict()])
            .max()
            .expect("there is a verdict");
        assert_eq!(
            u64::from(overall_verdict.exit_code()),
            self.run.exit_code,
            "{}",
            self.run.name
        );
        assert_eq!(
            self.analysis.explanation().is_some(),
            overall_verdict != Verdict::Valid,
            "{}",
            self.run.name
        );
    }

    /// Asserts that the non-cycle anomalies match, including every example.
    fn compare_non_cycle_anomalies(&self) {
        let examples_by_anomaly =
            |anomalies: BTreeMap<String, Value>| -> BTreeMap<String, BTreeSet<Value>> {
                let non_cycle_anomalies = anomalies
                    .into_iter()
                    .filter(|(name, _)| cycle_class(name).is_none());
                non_cycle_anomalies
                    .filter(|(name, _)| name != "cycle-search-timeout")
                    .map(|(name, value)| {
                        let examples = value
                            .as_seq()
                            .unwrap_or(std::slice::from_ref(&value))
                            .iter()
                            .map(|example| normalize_example(&name, example))
                            .collect();
                        (name, examples)
                    })
                    .collect()
            };
        let mut actual = examples_by_anomaly(reported_anomalies(&self.analysis.to_edn()));
        actual
            .entry("internal".into())
            .and_modify(|examples| examples.retain(|example| !reads_nil_then_value(example)));
        actual.retain(|_, examples| !examples.is_empty());
        assert_eq!(
            actual,
            examples_by_anomaly(self.expected_anomalies()),
            "{}",
            self.run.name
        );
    }

    /// Returns whether Eddy found a transaction that read `nil` for a key and later read a value for the same key.
    /// Elle, Maelstrom's transaction checker, began to report this anomaly in version 0.2.7. The recordings come from
    /// an older version, so they lack the anomaly.
    fn has_nil_then_value_anomaly(&self) -> bool {
        let actual = reported_anomalies(&self.analysis.to_edn());
        let internal = actual.get("internal").and_then(Value::as_seq);
        internal.is_some_and(|examples| examples.iter().any(reads_nil_then_value))
    }

    /// Asserts that Eddy and Maelstrom rule out the same consistency models. The results list these models under `not`
    /// and `also-not`.
    fn compare_models(&self) {
        if self.has_nil_then_value_anomaly() {
            return;
        }
        for key in ["not", "also-not"] {
            let actual = self.analysis.to_edn();
            assert_eq!(
                actual.get(key),
                self.run.workload_results().get(key),
                "{} {key}",
                self.run.name
            );
        }
    }

    /// Asserts that the cycle anomalies match. If Maelstrom found a cycle anomaly, Eddy must find either the same
    /// anomaly or a more specific one (see `implies`). Each cycle anomaly that Eddy finds must also appear in
    /// Maelstrom's results. The number of cycles per anomaly must match too, except in
    /// `RUNS_WITH_DIFFERENT_CYCLE_COUNTS`.
    fn compare_cycles(&self) {
        let actual = self.analysis.anomaly_types();
        let expected = self.expected_anomalies();
        for name in expected.keys() {
            let Some(expected_class) = cycle_class(name) else {
                continue;
            };
            let mut actual = actual.iter().filter_map(|name| cycle_class(name));
            let is_implied = actual.any(|class| implies(class, expected_class));
            assert!(is_implied, "{}: {name} was missed", self.run.name);
        }
        for name in actual.iter().filter(|name| cycle_class(name).is_some()) {
            assert!(
                expected.contains_key(*name),
                "{}: {name} is new",
                self.run.name
            );
        }
        if !RUNS_WITH_DIFFERENT_CYCLE_COUNTS.contains(&self.run.name.as_str()) {
            let counts = self.analysis.anomalies();
            for (name, examples) in expected
                .iter()
                .filter(|(name, _)| cycle_class(name).is_some())
            {
                let count = examples.as_seq().expect("examples").len();
                assert_eq!(
                    counts.get(name.as_str()),
                    Some(&count),
                    "{}: {name}",
                    self.run.name
                );
            }
        }
    }
}

/// The runs for which Eddy and Maelstrom report different numbers of cycles. Either Maelstrom's search for cycles timed
/// out, or the two checkers put some cycles in different classes. A cycle can fit several classes if one of its edges
/// is both a write dependency and an anti-dependency.
const RUNS_WITH_DIFFERENT_CYCLE_COUNTS: [&str; 3] = [
    "list-append-noisolation-strict",
    "list-append-stale-strict",
    "rw-register-free-for-all",
];

/// Returns the anomalies in the results of a workload, with their examples.
fn reported_anomalies(results: &Value) -> BTreeMap<String, Value> {
    let anomalies = results
        .get("anomalies")
        .and_then(Value::as_map)
        .into_iter()
        .flatten();
    let name = |key: &Value| key.as_keyword().expect("a name").to_owned();
    anomalies
        .map(|(key, examples)| (name(key), examples.clone()))
        .collect()
}

/// Returns whether the transaction in `example` read `nil` for a key, and later read a value for the same key. The
/// example must belong to an `internal` anomaly.
fn reads_nil_then_value(example: &Value) -> bool {
    let expected = example.get("expected");
    expected.is_some_and(|expected| expected.is_nil() || expected.as_seq() == Some(&[]))
}

/// Removes the parts of an example that a checker chooses arbitrarily. One such part is the order of the transactions.
/// Another is the pair of conflicting lists that an `incompatible-order` example shows.
fn normalize_example(anomaly: &str, example: &Value) -> Value {
    let Value::Map(entries) = example else {
        return example.clone();
    };
    let entries = entries
        .iter()
        .filter(|(key, _)| anomaly != "incompatible-order" || key.as_keyword() != Some("values"))
        .map(|(key, value)| {
            let is_unordered = key.as_keyword() == Some("txns");
            let normalized = match value.as_seq() {
                Some(items) if is_unordered => Value::set(items.iter().cloned()),
                _ => value.clone(),
            };
            (key.clone(), normalized)
        });
    Value::Map(entries.collect())
}

#[test]
fn list_append_verdicts_match_maelstrom() {
    checked_runs("txn-list-append")
        .iter()
        .for_each(CheckedRun::compare);
}

#[test]
fn rw_register_verdicts_match_maelstrom() {
    checked_runs("txn-rw-register")
        .iter()
        .for_each(CheckedRun::compare);
}
