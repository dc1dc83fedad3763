//! Helpers that build small histories for the tests of the transaction checkers.

use super::TxnAnalysis;
use crate::check::{Analysis, Verdict};
use crate::history::History;
use crate::notation::history;

/// Returns the invocation and the completion of a transaction, as lines of a history.
///
/// `txn` is a list of micro-operations, such as `[[:append x 1] [:r y [2 3]]]`. The outcome is `ok`
/// by default. To choose another outcome, put `fail` or `info` before the list.
fn entries(process: u64, txn: &str) -> [String; 2] {
    let (outcome, micro_ops) = match txn.split_once(' ') {
        Some((outcome @ ("fail" | "info"), micro_ops)) => (outcome, micro_ops),
        _ => ("ok", txn),
    };
    ["invoke", outcome].map(|kind| format!("{process} {kind} txn {micro_ops}"))
}

/// Returns a history in which all transactions are concurrent. Each transaction runs in its own
/// process.
pub(super) fn concurrent(txns: &[&str]) -> History {
    let entries = (0..).zip(txns).map(|(process, txn)| entries(process, txn));
    let (invocations, completions): (Vec<String>, Vec<String>) =
        entries.map(<(_, _)>::from).unzip();
    history(&[invocations, completions].concat().join("\n"))
}

/// Returns a history in which the transactions run one after another. Each pair holds a process
/// number and a transaction.
pub(super) fn sequential(txns: &[(u64, &str)]) -> History {
    let entries = txns
        .iter()
        .flat_map(|&(process, txn)| entries(process, txn));
    history(&entries.collect::<Vec<_>>().join("\n"))
}

/// Converts the names of consistency models to owned strings.
pub(super) fn models(names: &[&str]) -> Vec<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

/// Asserts that `analysis` reports exactly the given anomalies. If `anomalies` is empty, the
/// verdict must be `valid`. Otherwise the verdict must be `invalid`, and the analysis must have an
/// explanation.
#[track_caller]
pub(super) fn assert_reports(analysis: &TxnAnalysis, anomalies: &[&str]) {
    let text = analysis.explanation();
    assert_eq!(analysis.anomaly_types(), anomalies, "{text:#?}");
    assert_eq!(
        analysis.verdict(),
        Verdict::from_valid(anomalies.is_empty())
    );
    assert_eq!(text.is_none(), anomalies.is_empty());
}
