//! Helpers that build small histories for the tests of the transaction checkers.

use super::TxnAnalysis;
use crate::check::{Analysis, Verdict};
use crate::history::History;
use crate::notation::history;

/// Returns the invocation and completion of a transaction such as `[[:append x 1] [:r y [2 3]]]`.
/// The outcome is `ok`, or `fail` or `info` if `txn` starts with that word.
fn entries(process: u64, txn: &str) -> [String; 2] {
    let (outcome, steps) = match txn.split_once(' ') {
        Some((outcome @ ("fail" | "info"), steps)) => (outcome, steps),
        _ => ("ok", txn),
    };
    ["invoke", outcome].map(|kind| format!("{process} {kind} txn {steps}"))
}

/// Returns a history in which all transactions are concurrent, each in its own process.
pub fn concurrent(txns: &[&str]) -> History {
    let entries = (0..).zip(txns).map(|(process, txn)| entries(process, txn));
    let (invocations, completions): (Vec<String>, Vec<String>) =
        entries.map(<(_, _)>::from).unzip();
    history(&[invocations, completions].concat().join("\n"))
}

/// Returns a history in which the transactions run one after another, each in the given process.
pub fn sequential(txns: &[(u64, &str)]) -> History {
    let entries = txns
        .iter()
        .flat_map(|&(process, txn)| entries(process, txn));
    history(&entries.collect::<Vec<_>>().join("\n"))
}

/// Converts model names to owned strings.
pub fn models(names: &[&str]) -> Vec<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

/// Asserts that an analysis reports exactly `anomalies`, explains them, and has the verdict
/// `invalid`. If `anomalies` is empty, the verdict must be `valid`.
#[track_caller]
pub fn assert_reports(analysis: &TxnAnalysis, anomalies: &[&str]) {
    let text = analysis.explanation();
    assert_eq!(analysis.anomaly_types(), anomalies, "{text:#?}");
    assert_eq!(
        analysis.verdict(),
        Verdict::from_valid(anomalies.is_empty())
    );
    assert_eq!(text.is_none(), anomalies.is_empty());
}
