//! Extracts the transactions from a history.

use std::collections::BTreeMap;
use std::time::Duration;

use eddy_harness::edn::Value;
use eddy_harness::history::{History, Kind, Operation};

/// A transaction that was committed, or may have been.
#[derive(Clone, Debug, Default)]
pub(crate) struct Transaction {
    /// Time of the invocation.
    pub invoked_at: Duration,
    /// Time of the successful reply, or `None` if the outcome is unknown.
    pub completed_at: Option<Duration>,
    /// The value of each external read, by register. A read is external if it is the transaction's first access to that
    /// register. The value is `None` if the register was empty.
    pub reads: BTreeMap<i64, Option<i64>>,
    /// The last value that the transaction wrote to each register.
    pub writes: BTreeMap<i64, i64>,
    /// Whether this is a final read: a transaction that reads all registers at the end of the test.
    pub is_final: bool,
}

impl Transaction {
    /// Builds a transaction from its invocation and completion. Returns `None` if the transaction definitely failed.
    pub(crate) fn from_operations(
        invocation: &Operation,
        completion: Option<&Operation>,
    ) -> Option<Self> {
        let ok_completion = completion.filter(|completion| completion.kind == Kind::Ok);
        if completion.is_some_and(|completion| completion.kind == Kind::Fail) {
            return None;
        }
        let mut transaction = Self {
            invoked_at: invocation.time,
            completed_at: ok_completion.map(|completion| completion.time),
            is_final: invocation.is_final(),
            ..Self::default()
        };
        let micro_ops = &ok_completion.unwrap_or(invocation).value;
        for micro_op in micro_ops.as_seq().expect("a transaction is a list") {
            let [function, key, value] = micro_op.as_seq().expect("a micro-operation is a list")
            else {
                panic!("a micro-operation has three parts");
            };
            let key = key.as_int().expect("a key is an integer");
            match (function.as_keyword(), value) {
                (Some("w"), value) => {
                    let value = value.as_int().expect("a value is an integer");
                    transaction.writes.insert(key, value);
                }
                // Record a read only if the transaction succeeded, because otherwise the value is unknown.
                (_, value) if ok_completion.is_some() && !transaction.writes.contains_key(&key) => {
                    transaction.reads.entry(key).or_insert(value.as_int());
                }
                _ => {}
            }
        }
        Some(transaction)
    }
}

/// All transactions in a history that were committed, or may have been.
#[derive(Debug, Default)]
pub(crate) struct Transactions {
    pub all: Vec<Transaction>,
    /// Maps each (register, value) pair to the index of the transaction that wrote it. Only a transaction's last write
    /// to each register is included.
    writers: BTreeMap<(i64, i64), usize>,
}

impl Transactions {
    pub(crate) fn new(all: Vec<Transaction>) -> Self {
        let mut writers = BTreeMap::new();
        for (index, transaction) in all.iter().enumerate() {
            for (&key, &value) in &transaction.writes {
                writers.insert((key, value), index);
            }
        }
        Self { all, writers }
    }

    pub(crate) fn from_history(history: &History) -> Self {
        let pairs = history.pairs();
        Self::new(
            pairs
                .filter_map(|(invocation, completion)| {
                    Transaction::from_operations(invocation, completion)
                })
                .collect(),
        )
    }

    /// Returns the index of the transaction whose last write to register `key` was `value`.
    pub(crate) fn writer_index(&self, key: i64, value: i64) -> Option<usize> {
        self.writers.get(&(key, value)).copied()
    }
}

/// Returns a transaction that reads every register in `0..key_count`.
pub(crate) fn txn_reading_all_registers(key_count: i64) -> Value {
    let read = |key: i64| Value::Vector([Value::keyword("r"), key.into(), Value::Nil].into());
    Value::Vector((0..key_count).map(read).collect())
}
