//! Extracts the facts about a history that are known before the search for a commit order begins:
//! the committed transactions, and the write that each read observed. A `Node` is the index of a
//! transaction, or of an auxiliary node (see `Observations`).

use std::collections::BTreeMap;

use foldhash::{HashMap, HashMapExt, HashSet};

use super::level::{Level, Rule};
use super::lists;
use crate::check::Finding;
use crate::check::txn::DataType;
use crate::check::txn::anomaly::Order;
use crate::check::txn::graph::Node;
use crate::check::txn::order::RealTime;
use crate::check::txn::transaction::{Key, Transactions};
use crate::check::txn::words::format_transaction;
use crate::edn::Value;

/// A read of another transaction's write, or of the initial state.
#[derive(Clone, Copy, Debug)]
pub(super) struct Read {
    pub key: Key,
    /// The position of the read among the micro-operations of its transaction.
    pub mop_index: u32,
    /// The writer; `None` for the initial state.
    pub source: Option<Node>,
    /// For a list, the number of distinct writers in the result. Always 0 for a register.
    pub version_count: u32,
}

/// A summary of all writes of one transaction to one key.
#[derive(Clone, Copy, Debug)]
pub(super) struct Update {
    pub key: Key,
    /// The positions of the first and the last write among the transaction's micro-operations.
    pub first_mop_index: u32,
    pub last_mop_index: u32,
}

/// One write of a value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Write {
    pub txn: Node,
    /// The number of times that the transaction has already written the key.
    pub ordinal: u32,
    /// Whether this is the transaction's last write to the key.
    pub is_final: bool,
    /// Whether another write gave the key the same value, so that a read of this value is
    /// ambiguous.
    pub is_repeated: bool,
}

/// A problem that ends the check before the search begins.
pub(super) enum PrecheckError {
    Malformed(String),
    Anomaly(Finding),
}

/// A list of items for each transaction, in one allocation.
pub(super) struct PerTransaction<T> {
    items: Vec<T>,
    end_offsets: Vec<u32>,
}

impl<T> PerTransaction<T> {
    fn new() -> Self {
        PerTransaction {
            items: Vec::new(),
            end_offsets: vec![0],
        }
    }

    /// Appends the list of the next transaction.
    pub fn push(&mut self, items: impl IntoIterator<Item = T>) {
        self.items.extend(items);
        self.end_offsets.push(self.items.len() as u32);
    }

    /// Returns the list of a node, which is empty if the node is not a transaction.
    pub fn get(&self, node: Node) -> &[T] {
        match self.end_offsets.get(node..node + 2) {
            Some(&[start, end]) => &self.items[start as usize..end as usize],
            _ => &[],
        }
    }
}

/// The reads and writes of a history's committed transactions.
///
/// The search orders one node for each transaction, and one node for each *moment* of [`RealTime`].
/// A moment is an auxiliary node that marks the completion of one transaction, and is used to
/// express real-time order. The moments are numbered after the transactions.
pub(super) struct Observations {
    pub data_type: DataType,
    /// Whether each transaction committed. An indeterminate transaction counts as committed if any
    /// read shows its writes.
    pub is_committed: Vec<bool>,
    pub reads: PerTransaction<Read>,
    /// The updates of each transaction, sorted by key.
    updates: PerTransaction<Update>,
    /// For each key of a list-append history, the transactions that appended the elements that some
    /// read returned, in list order. The lists are empty for registers.
    pub versions: Vec<Vec<Node>>,
    /// For each transaction, its predecessor in the same session. Empty if the model has no
    /// sessions.
    session_predecessors: Vec<Option<Node>>,
    pub real_time: RealTime,
    /// An explanation for the user, if some reads were skipped because their value had several
    /// possible writers.
    pub ambiguity: Option<String>,
    pub has_unique_writes: bool,
}

/// The writes of a history by key and value.
pub(super) struct Writes<'a, 'h> {
    pub txns: &'a Transactions<'h>,
    by_value: HashMap<(Key, &'h Value), Write>,
}

impl Observations {
    pub fn new(
        txns: &Transactions<'_>,
        data_type: DataType,
        level: Level,
        initial: &Value,
    ) -> Result<Observations, PrecheckError> {
        let mut observations = Observations {
            data_type,
            is_committed: txns.all.iter().map(|txn| txn.is_ok()).collect(),
            reads: PerTransaction::new(),
            updates: PerTransaction::new(),
            versions: vec![Vec::new(); txns.keys.len()],
            session_predecessors: Vec::new(),
            real_time: RealTime::default(),
            ambiguity: None,
            has_unique_writes: true,
        };
        match level.order {
            Order::Data => {}
            Order::Process => observations.session_predecessors = session_predecessors(txns),
            Order::Realtime => observations.real_time = txns.real_time(),
        }
        let writes = observations.index_writes(txns, level.rule);
        match data_type {
            DataType::Register => {
                observations.resolve_register_reads(&writes, level.rule, initial)?
            }
            DataType::List => {
                lists::resolve_reads(&mut observations, &writes, level.rule, initial)?
            }
        }
        observations.has_unique_writes &= observations.ambiguity.is_none();
        if level.rule.has_snapshots() {
            observations.require_repeatable_reads(txns)?;
        }
        Ok(observations)
    }

    /// Returns the number of transactions and moments.
    pub fn node_count(&self) -> usize {
        self.is_committed.len() + self.real_time.moment_count()
    }

    /// Returns the updates of a node, or an empty slice if the transaction did not commit.
    pub fn updates(&self, node: Node) -> &[Update] {
        match self.is_committed.get(node) {
            Some(true) => self.updates.get(node),
            _ => &[],
        }
    }

    pub fn find_update(&self, node: Node, key: Key) -> Option<&Update> {
        let updates = self.updates(node);
        let index = updates.binary_search_by_key(&key, |update| update.key);
        Some(&updates[index.ok()?])
    }

    pub fn session_predecessor(&self, node: Node) -> Option<Node> {
        *self.session_predecessors.get(node)?
    }

    /// Returns the node of the last moment before a transaction began.
    pub fn moment_before(&self, node: Node) -> Option<Node> {
        Some(self.is_committed.len() + self.real_time.moment_before(node)?)
    }

    /// Returns the pairs of nodes whose order is the same in every valid commit order.
    pub fn fixed_edges(&self, level: Level) -> Vec<(Node, Node)> {
        let txn_count = self.is_committed.len();
        let mut edges = Vec::new();
        // The appends that some read returned have a known order. All other appends come after
        // them.
        let mut observed_appends = HashSet::default();
        for (key, versions) in (0..).zip(&self.versions) {
            edges.extend(versions.windows(2).map(|pair| (pair[0], pair[1])));
            observed_appends.extend(versions.iter().map(|writer| (key, *writer as u32)));
        }
        for node in (0..txn_count).filter(|node| self.is_committed[*node]) {
            let mut add_predecessor = |predecessor: Option<Node>| {
                edges.extend(predecessor.map(|predecessor| (predecessor, node)))
            };
            add_predecessor(self.moment_before(node));
            add_predecessor(self.session_predecessor(node));
            for read in self.reads.get(node) {
                // A writer precedes its reader. Under read uncommitted, that is required only if
                // the reader also writes the key.
                let is_overwritten = || self.find_update(node, read.key).is_some();
                add_predecessor(
                    read.source
                        .filter(|_| level.rule != Rule::Uncommitted || is_overwritten()),
                );
            }
            for update in self.updates(node) {
                let last_writer = self.versions[update.key as usize].last().copied();
                add_predecessor(
                    last_writer.filter(|_| !observed_appends.contains(&(update.key, node as u32))),
                );
            }
        }
        for moment in 0..self.real_time.moment_count() {
            edges.push((self.real_time.ended_at(moment), txn_count + moment));
            edges.extend((moment > 0).then(|| (txn_count + moment - 1, txn_count + moment)));
        }
        edges
    }

    fn index_writes<'a, 'h>(&mut self, txns: &'a Transactions<'h>, rule: Rule) -> Writes<'a, 'h> {
        let write_count = txns.all.iter().map(|txn| txn.writes().count()).sum();
        let mut by_value: HashMap<(Key, &Value), Write> = HashMap::with_capacity(write_count);
        let mut write_positions: Vec<(Key, u32)> = Vec::new();
        for (node, txn) in txns.all.iter().enumerate() {
            write_positions.clear();
            write_positions.extend(
                txn.writes()
                    .map(|(mop_index, mop)| (mop.key, mop_index as u32)),
            );
            write_positions.sort_unstable();
            let by_key = write_positions.chunk_by(|a, b| a.0 == b.0);
            self.updates
                .push(by_key.clone().map(|write_positions| Update {
                    key: write_positions[0].0,
                    first_mop_index: write_positions[0].1,
                    last_mop_index: write_positions[write_positions.len() - 1].1,
                }));
            for (ordinal, &(key, mop_index)) in
                by_key.flat_map(|write_positions| (0..).zip(write_positions))
            {
                let mop = &txn.micro_ops[mop_index as usize];
                let write = Write {
                    txn: node,
                    ordinal,
                    is_final: mop.is_external,
                    is_repeated: false,
                };
                self.has_unique_writes &= !mop.value.is_nil();
                let Some(earlier_write) = by_value.insert((key, mop.value), write) else {
                    continue;
                };
                // A client may retry a failed write with the same value. That makes a read
                // ambiguous only if the model allows dirty reads, which can see the failed write.
                let is_visible =
                    |write: Write| rule == Rule::Uncommitted || !txns.all[write.txn].is_failed();
                let is_repeated = is_visible(earlier_write) && is_visible(write);
                let is_overwrite =
                    self.data_type == DataType::Register && earlier_write.txn == node;
                self.has_unique_writes &= !is_repeated;
                let merged_write = Write {
                    is_repeated: earlier_write.is_repeated || (is_repeated && !is_overwrite),
                    ..if is_visible(write) {
                        write
                    } else {
                        earlier_write
                    }
                };
                by_value.insert((key, mop.value), merged_write);
            }
        }
        Writes { txns, by_value }
    }

    fn resolve_register_reads(
        &mut self,
        writes: &Writes<'_, '_>,
        rule: Rule,
        initial: &Value,
    ) -> Result<(), PrecheckError> {
        let txns = writes.txns;
        let allows_dirty_reads = rule == Rule::Uncommitted;
        // For each key, the last transaction that wrote it, and the value.
        let mut own_write: Vec<Option<(Node, &Value)>> = vec![None; txns.keys.len()];
        let mut reads = Vec::new();
        for (node, txn) in txns.all.iter().enumerate() {
            for (mop_index, mop) in (0..).zip(&txn.micro_ops).filter(|_| txn.is_ok()) {
                let own_write = &mut own_write[mop.key as usize];
                if !mop.is_read {
                    *own_write = Some((node, mop.value));
                    continue;
                }
                let anomaly = |name, detail: &str| writes.anomaly(name, node, mop.key, detail);
                if let Some((_, value)) = own_write.filter(|(writer, _)| *writer == node) {
                    if value == mop.value {
                        continue;
                    } else if !allows_dirty_reads {
                        return Err(anomaly("internal", "and did not see its own write"));
                    }
                }
                let is_initial = mop.value == initial;
                let write = writes.get(mop.key, mop.value).filter(|write| {
                    !is_initial || allows_dirty_reads || !writes.has_failed(*write)
                });
                let source = match write {
                    None if is_initial => None,
                    None => return Err(writes.unwritten_value_anomaly(node, mop.key, mop.value)),
                    Some(write) if write.is_repeated || is_initial => {
                        self.ambiguity
                            .get_or_insert_with(|| writes.ambiguity_message(mop.key, mop.value));
                        continue;
                    }
                    Some(write) => {
                        self.is_committed[write.txn] = !writes.has_failed(write);
                        match writes.require_installed(node, mop.key, write) {
                            Ok(()) if allows_dirty_reads && !mop.is_external => continue,
                            Ok(()) => Some(write.txn),
                            Err(_) if allows_dirty_reads => continue,
                            Err(anomaly) => return Err(anomaly),
                        }
                    }
                };
                reads.push(Read {
                    key: mop.key,
                    mop_index,
                    source,
                    version_count: 0,
                });
            }
            self.reads.push(reads.drain(..));
        }
        Ok(())
    }

    fn require_repeatable_reads(&self, txns: &Transactions<'_>) -> Result<(), PrecheckError> {
        let mut latest_read: Vec<Option<(Node, Option<Node>)>> = vec![None; txns.keys.len()];
        for node in 0..txns.all.len() {
            for read in self.reads.get(node) {
                let earlier_read = latest_read[read.key as usize].replace((node, read.source));
                if earlier_read
                    .is_some_and(|(reader, source)| reader == node && source != read.source)
                {
                    let detail = "twice and saw different versions";
                    return Err(read_anomaly(txns, "internal", node, read.key, detail));
                }
            }
        }
        Ok(())
    }
}

/// Returns the session predecessor of each transaction. An indeterminate transaction can commit at
/// any later time, so it has a predecessor but is not the predecessor of any transaction. The same
/// goes for a failed transaction, which never commits.
fn session_predecessors(txns: &Transactions<'_>) -> Vec<Option<Node>> {
    let mut latest_txn_by_process = BTreeMap::new();
    let mut predecessors = Vec::with_capacity(txns.all.len());
    for (node, txn) in txns.all.iter().enumerate() {
        predecessors.push(latest_txn_by_process.get(&txn.operation.process).copied());
        if txn.is_ok() {
            latest_txn_by_process.insert(txn.operation.process, node);
        }
    }
    predecessors
}

impl<'h> Writes<'_, 'h> {
    pub fn get(&self, key: Key, value: &'h Value) -> Option<Write> {
        self.by_value.get(&(key, value)).copied()
    }

    /// Returns the key-value pairs that were written more than once.
    pub fn repeated_values(&self) -> impl Iterator<Item = (Key, &'h Value)> {
        let repeated_writes = self.by_value.iter().filter(|(_, write)| write.is_repeated);
        repeated_writes.map(|(key_and_value, _)| *key_and_value)
    }

    pub fn has_failed(&self, write: Write) -> bool {
        self.txns.all[write.txn].is_failed()
    }

    /// Checks that `write`, which `reader` observed, was *installed*: it must be another
    /// transaction's last write to the key, and that transaction must not have failed. Returns an
    /// anomaly otherwise.
    pub fn require_installed(
        &self,
        reader: Node,
        key: Key,
        write: Write,
    ) -> Result<(), PrecheckError> {
        let (name, detail) = if self.has_failed(write) {
            ("G1a", "which failed")
        } else if write.txn == reader {
            ("future-read", "which is itself, before the write")
        } else if !write.is_final {
            ("G1b", "which then wrote the key again")
        } else {
            return Ok(());
        };
        let writer = self.txns.all[write.txn].operation.index;
        let detail = format!("from operation {writer}, {detail}");
        Err(self.anomaly(name, reader, key, &detail))
    }

    pub fn anomaly(&self, name: &str, reader: Node, key: Key, detail: &str) -> PrecheckError {
        read_anomaly(self.txns, name, reader, key, detail)
    }

    pub fn unwritten_value_anomaly(&self, reader: Node, key: Key, value: &Value) -> PrecheckError {
        let detail = format!(
            "and saw {value}, which no transaction wrote and --initial does not give as the initial value"
        );
        self.anomaly("unwritten-value", reader, key, &detail)
    }

    pub fn ambiguity_message(&self, key: Key, value: &Value) -> String {
        format!(
            "key {} was given the value {value} more than once, so a read does not show which write it saw; write each \
             value to a key only once",
            self.txns.keys[key as usize].words()
        )
    }
}

/// Describes an anomaly in a single read. `detail` continues the sentence "operation 3 read key x".
fn read_anomaly(
    txns: &Transactions<'_>,
    name: &str,
    reader: Node,
    key: Key,
    detail: &str,
) -> PrecheckError {
    let operation = txns.all[reader].operation;
    let text = format!(
        "{name}: operation {} read key {} {detail}\n  {}",
        operation.index,
        txns.keys[key as usize].words(),
        format_transaction(&operation.value)
    );
    PrecheckError::Anomaly(Finding::new(name, text, [operation.index]))
}
