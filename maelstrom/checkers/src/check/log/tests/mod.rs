//! Helpers that run the checker for Kafka-style logs. The tests use small example histories.

mod anomalies;
mod boundaries;
mod properties;

use std::time::Duration;

use super::{LogAnalysis, check};
use crate::check::{Analysis, Verdict};
use crate::edn;
use crate::history::{History, Kind, Operation, Process};

/// Parses a history that has one entry per line. A line consists of a process number, a kind such
/// as `invoke` or `ok`, an operation name (`f`), and an EDN value.
///
/// If a completion has no invocation, an invocation is inserted directly before it. The entries are
/// one second apart, starting at time 0.
pub(super) fn history(text: &str) -> History {
    let mut history = History::default();
    let mut pending = Vec::new();
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let fields: Vec<&str> = line.splitn(4, ' ').collect();
        let [process, kind, f, value] = fields[..] else {
            panic!("expected `process kind f value`, found {line:?}");
        };
        let kinds = [Kind::Invoke, Kind::Ok, Kind::Fail, Kind::Info];
        let operation = Operation {
            index: 0,
            time: Duration::ZERO,
            kind: *kinds.iter().find(|k| k.name() == kind).expect("a kind"),
            process: Process::Client(process.parse().expect("a process")),
            f: f.to_owned().into(),
            value: edn::parse(value).expect("EDN"),
            error: None,
            exception: None,
            extra: Vec::new(),
        };
        if operation.kind == Kind::Invoke {
            pending.push(operation.process);
        } else if !pending.contains(&operation.process) {
            let invocation = Operation {
                kind: Kind::Invoke,
                ..operation.clone()
            };
            append(&mut history, invocation);
        } else {
            pending.retain(|process| *process != operation.process);
        }
        append(&mut history, operation);
    }
    history
}

fn append(history: &mut History, mut operation: Operation) {
    operation.time = Duration::from_secs(history.len() as u64);
    history.push(operation);
}

/// Runs the checker on a history and returns the analysis. Also asserts that the analysis is
/// self-consistent: its EDN results and its explanation must agree with its verdict and its errors.
pub(super) fn analysis(text: &str) -> LogAnalysis {
    let analysis = check(&history(text));
    let results = analysis.to_edn();
    let explanation = analysis.explanation();
    assert_eq!(
        results.get("valid?"),
        Some(&analysis.verdict().to_edn()),
        "{results}"
    );
    assert_eq!(
        explanation.is_some(),
        analysis.verdict() != Verdict::Valid,
        "{results}"
    );
    for error in analysis.errors().keys() {
        assert!(results.get(error.name()).is_some(), "{results}");
        let is_explained = explanation
            .iter()
            .any(|text| text.contains(&format!("{} (", error.name())));
        assert_eq!(is_explained, error.invalidates(), "{explanation:?}");
    }
    analysis
}

/// Returns the types of errors that the checker finds in a history, separated by spaces. A type
/// that occurs once is formatted as `name`, and a type that occurs more often is formatted as
/// `name*count`.
pub(super) fn errors(text: &str) -> String {
    let analysis = analysis(text);
    let errors = analysis.errors().iter().map(|(error, count)| match count {
        1 => error.name().to_owned(),
        _ => format!("{}*{count}", error.name()),
    });
    errors.collect::<Vec<_>>().join(" ")
}
