//! The queries of the convergence check. This check starts after a run has ended, and tests whether the cluster has
//! recovered from the run's faults. A *query* reads from each node, and measures how much acknowledged data is missing
//! from the node's replies.

mod agreement;
mod log;
mod sum;
mod values;

use serde_json::Value as Json;

use crate::history::Operation;
use crate::runner::WarningKind;

pub(super) use agreement::AgreementQuery;
pub(super) use log::LogQuery;
pub(super) use sum::SumQuery;
pub(super) use values::{AckedWrite, ReadKind, ValuesQuery};

/// A write that a client requested.
#[derive(Clone, Copy)]
pub(super) struct Write {
    pub node: usize,
    /// The offset that a Kafka log assigned to the write. `None` in other workloads, or if the offset is unknown.
    pub offset: Option<i64>,
    pub value: i64,
    pub is_acknowledged: bool,
}

/// Describes the data that is missing from the replies to a query.
pub(super) struct Discrepancy {
    pub kind: WarningKind,
    /// The number of affected values or keys.
    pub count: u64,
    /// A description of the first affected value or key, as a sentence without a period.
    pub text: String,
}

pub(super) trait Query {
    /// Returns the body of the next request to a node.
    fn request(&self, node: usize) -> Json;

    /// Records a node's reply, and returns whether the reply is usable. Malformed replies and errors are unusable. The
    /// exception is a `key-does-not-exist` error in the `lin-kv` workload, because that error shows that the key is
    /// missing.
    fn observe(&mut self, node: usize, reply: &Json) -> bool;

    /// Records a successful read from the run's history.
    fn observe_history(&mut self, _node: usize, _read: &Operation) {}

    /// Returns a node's *deficit*, a measure of how much data is missing from its replies. Zero means that nothing is
    /// missing, and `None` means that the node has not replied. Whenever the deficit falls to a new minimum, the
    /// cluster counts as making progress.
    fn deficit(&self, node: usize) -> Option<u64>;

    /// Describes the data that is missing on `node`. `names` holds the names of all nodes. Returns `None` if the node's
    /// reply is wrong in a way that only the workload's checker can explain.
    fn discrepancy(&self, node: usize, names: &[String]) -> Option<Discrepancy>;
}

/// Parses an integer. Also accepts `7.0`, because some JSON libraries turn `7` into a float.
fn parse_integer(json: &Json) -> Option<i64> {
    let integral_float = || json.as_f64().filter(|number| number.fract() == 0.0);
    json.as_i64()
        .or_else(|| integral_float().map(|number| number as i64))
}

/// Parses an array. Also accepts `null`, because Go encodes an empty slice that way.
fn parse_array(json: &Json) -> Option<&[Json]> {
    match json {
        Json::Null => Some(&[]),
        json => json.as_array().map(Vec::as_slice),
    }
}

/// Returns the request body of a transaction that reads these keys.
fn request_to_read_keys(keys: impl Iterator<Item = i64>) -> Json {
    let reads: Json = keys
        .map(|key| serde_json::json!(["r", key, null]))
        .collect();
    serde_json::json!({ "type": "txn", "txn": reads })
}

/// Returns the value that a transaction read for `key`, according to its reply.
fn value_read_by_txn(reply: &Json, key: i64) -> Option<&Json> {
    let reads = reply["txn"].as_array()?;
    let read = reads
        .iter()
        .find(|read| parse_integer(&read[1]) == Some(key))?;
    Some(&read[2])
}

/// Returns the kind of warning for a value that some node lacks, and a phrase that says which node has the value.
/// `holder` is the name of such a node, or `None` if no node has the value.
fn describe_holder(holder: Option<&String>) -> (WarningKind, String) {
    match holder {
        Some(holder) => (WarningKind::Stuck, format!("{holder} had it")),
        None => (WarningKind::LostValues, "no node had it".to_owned()),
    }
}
