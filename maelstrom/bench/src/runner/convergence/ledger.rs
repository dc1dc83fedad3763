//! Tracks writes for the *convergence check*, and builds the queries that read them back. The check starts after a run
//! and tests whether the cluster has recovered. It reads back the run's writes, and also makes writes of its own.

use std::collections::{BTreeMap, BTreeSet};

use super::query::{
    AckedWrite, AgreementQuery, LogQuery, Query, ReadKind, SumQuery, ValuesQuery, Write,
};
use super::store::DataKind;
use crate::check::counter;
use crate::edn::Value;
use crate::generator::Access;
use crate::history::{History, Kind, Operation};
use crate::runner::audit::txn::micro_ops;

/// For some workloads, the ledger does not know which keys and values the run used. In that case, the check's own keys
/// and values start at this number.
const FALLBACK_FIRST_KEY: u64 = 1_000_000;

/// The number of registers per read request. The number is small so that the request does not time out, even if the
/// node makes a separate RPC for each register.
const REGISTERS_PER_REQUEST: usize = 20;

/// The maximum number of registers to compare across nodes. For scale, a Fly.io challenge writes about 2,000 registers.
const MAX_REGISTERS: usize = 4_000;

/// The number of lists per read request. With this limit, a read request is never larger than the workload's own
/// transactions.
const LISTS_PER_REQUEST: usize = 4;

/// The check reads at most this many lists, and picks the newest ones. For comparison, the workload uses ten lists at a
/// time.
const MAX_LISTS: usize = 12;

/// The check reads at most this many `lin-kv` keys, and picks the newest ones. For comparison, the *adversary* (a
/// nemesis that also acts as a client) cycles through two keys.
const MAX_LIN_KV_KEYS: usize = 2;

/// The writes that have been made so far.
pub(super) struct Ledger {
    data_kind: DataKind,
    /// Every write that may have taken effect, by key. A set has no keys, so its elements are all stored under key 0.
    writes: BTreeMap<i64, Vec<Write>>,
    /// For a counter workload, the values that the counter may have, as inclusive ranges. The list is empty if there
    /// are too many ranges to track.
    possible_sums: Vec<(i128, i128)>,
    has_negative_deltas: bool,
    next_key: u64,
    next_value: u64,
}

impl Ledger {
    /// Creates a ledger with the writes in a run's history. `node_of` returns the node to which an operation was sent.
    pub fn new(
        data_kind: DataKind,
        history: &History,
        node_of: impl Fn(&Operation) -> Option<usize>,
    ) -> Ledger {
        let first_key = if data_kind == DataKind::AvailabilityOnly {
            FALLBACK_FIRST_KEY
        } else {
            0
        };
        let mut ledger = Ledger {
            data_kind,
            writes: BTreeMap::new(),
            possible_sums: Vec::new(),
            has_negative_deltas: false,
            next_key: first_key,
            next_value: first_key,
        };
        for (invocation, completion) in history.pairs() {
            if let Some(node) = node_of(invocation) {
                ledger.record_operation(node, completion.unwrap_or(invocation));
            }
        }
        if data_kind == DataKind::Counter {
            ledger.possible_sums = counter::check(history).acceptable.unwrap_or_default();
        }
        ledger
    }

    /// Records the writes of an operation that was sent to `node`.
    pub fn record_operation(&mut self, node: usize, operation: &Operation) {
        let is_acknowledged = operation.kind == Kind::Ok;
        if self.data_kind == DataKind::Counter {
            return self.record_addition(operation);
        }
        for (key, offset, value) in self.writes_in(operation) {
            self.next_key = self.next_key.max(key.unsigned_abs() + 1);
            self.next_value = self.next_value.max(value.unsigned_abs() + 1);
            self.writes.entry(key).or_default().push(Write {
                node,
                offset,
                value,
                is_acknowledged,
            });
        }
    }

    fn record_addition(&mut self, operation: &Operation) {
        let Some(delta) = operation.value.as_int().filter(|_| operation.f == "add") else {
            return;
        };
        self.has_negative_deltas |= delta < 0;
        // While `Ledger::new` reads the history, `possible_sums` is still empty. This loop therefore sees only the
        // check's own additions, whose deltas are all positive. If the outcome of such an addition is unknown, only the
        // upper bounds rise.
        for (low, high) in &mut self.possible_sums {
            *high += i128::from(delta);
            if operation.kind == Kind::Ok {
                *low += i128::from(delta);
            }
        }
    }

    /// Returns the writes of an operation as `(key, log offset, value)` tuples.
    fn writes_in(&self, operation: &Operation) -> Vec<(i64, Option<i64>, i64)> {
        let without_offset = |key: Option<i64>, value: &Value| Some((key?, None, value.as_int()?));
        match (self.data_kind, &*operation.f, operation.value.as_seq()) {
            (DataKind::Set(_), "add" | "broadcast", _) => {
                Vec::from_iter(without_offset(Some(0), &operation.value))
            }
            (DataKind::LinKvRegisters, "write", Some([key, value])) => {
                Vec::from_iter(without_offset(key.as_int(), value))
            }
            (DataKind::Lists | DataKind::TxnRegisters, "txn", _) => micro_ops(operation)
                .filter(|micro_op| !micro_op.is_read)
                .filter_map(|micro_op| without_offset(micro_op.key.as_int(), micro_op.value))
                .collect(),
            (DataKind::Logs, "send", _) => micro_ops(operation)
                .filter_map(|micro_op| {
                    let key = micro_op.key.as_str()?.parse().ok()?;
                    match micro_op.value.as_seq() {
                        Some([offset, message]) => Some((key, offset.as_int(), message.as_int()?)),
                        _ => without_offset(Some(key), micro_op.value),
                    }
                })
                .collect(),
            _ => Vec::new(),
        }
    }

    /// Discards all recorded writes. Call this if the cluster was allowed to lose the writes. For example, some
    /// workloads allow that when a node is killed.
    pub fn clear_writes(&mut self) {
        self.writes.clear();
    }

    /// Returns the key that `reserve_key` will reserve next. It is higher than every key used so far.
    pub fn next_key(&self) -> u64 {
        self.next_key
    }

    /// Reserves a key that has never been written.
    pub fn reserve_key(&mut self) -> u64 {
        self.next_key += 1;
        self.next_key - 1
    }

    /// Creates a write of a fresh value to `key`. The value is as small as possible, because a node may store a set as
    /// a bitmap, in which a large element would take a lot of memory.
    pub fn new_write(&mut self, key: u64) -> Access {
        self.next_value += 1;
        Access::Write(key, self.next_value - 1)
    }

    /// Returns queries that read back the acknowledged writes. The queries skip keys below `first_key`. Sets and
    /// counters have no keys, so they are always read in full.
    pub fn queries(&self, first_key: u64) -> Vec<Box<dyn Query>> {
        let keys: Vec<(i64, &[Write])> = self
            .writes
            .range(first_key as i64..)
            .filter(|(_, writes)| writes.iter().any(|write| write.is_acknowledged))
            .map(|(key, writes)| (*key, &writes[..]))
            .collect();
        let recent_keys = |count: usize| &keys[keys.len().saturating_sub(count)..];
        match self.data_kind {
            DataKind::Set(field) => {
                let elements = self.writes.get(&0).map_or(&[][..], Vec::as_slice);
                vec![values_query(ReadKind::Set(field), &[(0, elements)])]
            }
            DataKind::Counter if self.possible_sums.is_empty() => Vec::new(),
            DataKind::Counter => {
                let sum = SumQuery::new(self.possible_sums.clone(), !self.has_negative_deltas);
                vec![Box::new(sum)]
            }
            DataKind::Logs => keys
                .iter()
                .map(|(key, writes)| log_query(*key, writes))
                .collect(),
            DataKind::LinKvRegisters => recent_keys(MAX_LIN_KV_KEYS)
                .iter()
                .map(|(key, writes)| {
                    // Use only the last acknowledged write, because it overwrote the earlier values. A compare-and-set
                    // may have replaced even the last value, so the query requires only that the key exists.
                    let last_index = writes.iter().rposition(|write| write.is_acknowledged);
                    let last_index =
                        last_index.expect("only keys with an acknowledged write are read");
                    values_query(ReadKind::Key, &[(*key, &writes[last_index..=last_index])])
                })
                .collect(),
            DataKind::Lists => recent_keys(MAX_LISTS)
                .chunks(LISTS_PER_REQUEST)
                .map(|keys| values_query(ReadKind::Lists, keys))
                .collect(),
            DataKind::TxnRegisters => {
                let sampled_keys: Vec<(i64, Vec<Write>)> = keys
                    .iter()
                    .step_by(keys.len().div_ceil(MAX_REGISTERS).max(1))
                    .map(|(key, writes)| (*key, writes.to_vec()))
                    .collect();
                sampled_keys
                    .chunks(REGISTERS_PER_REQUEST)
                    .map(|keys| Box::new(AgreementQuery::new(keys.to_vec())) as Box<dyn Query>)
                    .collect()
            }
            DataKind::Ids | DataKind::AvailabilityOnly => Vec::new(),
        }
    }
}

fn values_query(read_kind: ReadKind, keys: &[(i64, &[Write])]) -> Box<dyn Query> {
    let acked_writes = keys.iter().flat_map(|(key, writes)| {
        let acknowledged = writes.iter().filter(|write| write.is_acknowledged);
        acknowledged.map(|write| AckedWrite {
            key: *key,
            value: write.value,
            writer: write.node,
        })
    });
    Box::new(ValuesQuery::new(read_kind, acked_writes.collect()))
}

fn log_query(key: i64, writes: &[Write]) -> Box<dyn Query> {
    let messages: BTreeSet<(i64, i64)> = writes
        .iter()
        .filter_map(|write| Some((write.offset?, write.value)))
        .collect();
    Box::new(LogQuery::new(key, messages))
}
