//! Queries, which read from each node and measure how far its answer is from the acknowledged writes.

mod agreement;
mod log;
mod sum;
mod values;

use serde_json::Value as Json;

use crate::history::Operation;
use crate::runner::WarningKind;

pub(super) use agreement::Agreement;
pub(super) use log::Log;
pub(super) use sum::Sum;
pub(super) use values::{AckedWrite, Shape, Values};

/// A write that a client requested.
#[derive(Clone, Copy)]
pub(super) struct Write {
    pub node: usize,
    /// The offset that a log assigned to the write.
    pub offset: Option<i64>,
    pub value: i64,
    pub is_acknowledged: bool,
}

/// A description of what is missing from the answers to a query.
pub(super) struct Gap {
    pub kind: WarningKind,
    /// The number of affected values or keys.
    pub count: u64,
    /// A description of the first affected value or key, as a sentence without a period.
    pub text: String,
}

pub(super) trait Query {
    /// Returns the body of the next request to a node.
    fn request(&self, node: usize) -> Json;

    /// Records a node's reply, and returns whether it is a well-formed answer. Most error replies are not.
    fn observe(&mut self, node: usize, reply: &Json) -> bool;

    /// Records a successful read from the run's history.
    fn observe_history(&mut self, _node: usize, _read: &Operation) {}

    /// Returns how far a node's answers are from complete, or `None` if it has not answered. Zero means complete, and a
    /// new minimum counts as progress.
    fn deficit(&self, node: usize) -> Option<u64>;

    /// Describes what a node with a deficit is missing. Returns `None` if only the checker can explain the wrong
    /// answer.
    fn gap(&self, node: usize, names: &[String]) -> Option<Gap>;
}

/// Reads an integer. Some JSON libraries write 7 back as `7.0`.
fn integer(json: &Json) -> Option<i64> {
    let whole = || json.as_f64().filter(|it| it.fract() == 0.0);
    json.as_i64().or_else(|| whole().map(|it| it as i64))
}

/// Reads a list. Go encodes an empty list as `null`.
fn items(json: &Json) -> Option<&[Json]> {
    match json {
        Json::Null => Some(&[]),
        json => json.as_array().map(Vec::as_slice),
    }
}

/// Returns a transaction that reads these keys.
fn read_keys(keys: impl Iterator<Item = i64>) -> Json {
    let reads: Json = keys
        .map(|key| serde_json::json!(["r", key, null]))
        .collect();
    serde_json::json!({ "type": "txn", "txn": reads })
}

/// Returns the value that a transaction's reply contains for a key.
fn value_of(reply: &Json, key: i64) -> Option<&Json> {
    let reads = reply["txn"].as_array()?;
    let read = reads.iter().find(|read| integer(&read[1]) == Some(key))?;
    Some(&read[2])
}

/// Returns the warning kind for a missing value, and a clause that states which node has it, if any.
fn holder_clause(holder: Option<&String>) -> (WarningKind, String) {
    match holder {
        Some(holder) => (WarningKind::Stuck, format!("{holder} had it")),
        None => (WarningKind::LostValues, "no node had it".to_owned()),
    }
}
