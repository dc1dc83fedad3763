//! The state machine that Raft replicates. It stores one list per key, and executes transactions on these lists.

use std::collections::BTreeMap;

use glomers::prelude::Value;
use glomers::{Error, ExactJson, Result};
use raft::StateMachine;
use serde::{Deserialize, Serialize};

/// How often a transaction may read one list. Each read returns the whole list, so without a limit, one log entry could
/// exhaust the memory of every replica, again after each restart. The workload's transactions have up to four reads.
const MAX_READS_PER_KEY: usize = 100;

/// A sequence of reads and appends that take effect atomically.
pub(crate) type Transaction = Vec<MicroOp>;

/// A micro-operation, which consists of a function, a key and a value. On the wire, an append is `["append", key, 3]`.
/// A read is `["r", key, null]` in the request and `["r", key, [1, 2]]` in the reply.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MicroOp(pub Function, pub ExactJson, pub ExactJson);

/// What a micro-operation does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Function {
    /// Reads a list. The result is `null` if nothing has been appended to the list.
    R,
    /// Appends an element to a list.
    Append,
}

/// Returns whether a transaction only reads.
pub(crate) fn is_read_only(txn: &[MicroOp]) -> bool {
    txn.iter().all(|MicroOp(f, ..)| *f == Function::R)
}

/// Returns error 12 (malformed request) if a transaction reads one list too often.
pub(crate) fn check_reads(txn: &[MicroOp]) -> Result<()> {
    let mut reads = BTreeMap::<String, usize>::new();
    for MicroOp(f, key, _) in txn {
        if *f == Function::R {
            *reads.entry(key.canonical()).or_default() += 1;
        }
    }
    if reads.values().any(|count| *count > MAX_READS_PER_KEY) {
        let text = format!("a transaction may read a key at most {MAX_READS_PER_KEY} times");
        return Err(Error::malformed_request(text));
    }
    Ok(())
}

/// All lists, by key. Keys are stored as canonical JSON text, so the number `1` and the string `"1"` are different keys.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Lists(BTreeMap<String, Vec<ExactJson>>);

impl Lists {
    /// Executes a read-only transaction. In the returned transaction, each read holds its result.
    pub(super) fn view(&self, txn: &[MicroOp]) -> Transaction {
        txn.iter().map(|op| self.read(op)).collect()
    }

    /// Executes a single read. The value of the returned micro-operation is the list that was read.
    fn read(&self, MicroOp(f, key, _): &MicroOp) -> MicroOp {
        let list = self
            .0
            .get(&key.canonical())
            .map_or_else(|| Value::Null.into(), |list| ExactJson::array(list));
        MicroOp(*f, key.clone(), list)
    }

    fn execute(&mut self, op: &MicroOp) -> MicroOp {
        let MicroOp(f, key, element) = op;
        match f {
            Function::R => self.read(op),
            Function::Append => {
                let list = self.0.entry(key.canonical()).or_default();
                list.push(element.clone());
                op.clone()
            }
        }
    }
}

impl StateMachine for Lists {
    type Command = Transaction;
    type Output = Transaction;

    /// Executes the micro-operations in order. Entries are applied one at a time, so transactions
    /// never interleave.
    fn apply(&mut self, txn: &Transaction) -> Transaction {
        txn.iter().map(|op| self.execute(op)).collect()
    }

    /// Summarizes the transaction's appends. For example, `7+3` means that element 3 is appended to list 7.
    fn describe(txn: &Transaction) -> String {
        txn.iter()
            .filter(|op| !is_read_only(std::slice::from_ref(op)))
            .map(|MicroOp(_, key, element)| format!("{key}+{element}"))
            .collect::<Vec<_>>()
            .join(" ")
    }
}
