//! Extracts the facts that can be derived without a search: the committed transactions, and the
//! write that each read observed.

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
use crate::check::txn::words::in_words;
use crate::edn::Value;

/// A read of another transaction's write, or of the initial state.
#[derive(Clone, Copy, Debug)]
pub(super) struct Read {
    pub key: Key,
    /// The position of the read among the micro-operations of its transaction.
    pub step: u32,
    /// The writer; `None` for the initial state.
    pub source: Option<Node>,
    /// For a list, the number of distinct writers in the result. Always 0 for a register.
    pub versions: u32,
}

/// The writes of a transaction to one key.
#[derive(Clone, Copy, Debug)]
pub(super) struct Update {
    pub key: Key,
    /// The positions of the first and the last write among the transaction's micro-operations.
    pub first: u32,
    pub last: u32,
}

/// One write of a value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Write {
    pub txn: Node,
    /// The number of times that the transaction has already written the key.
    pub ordinal: u32,
    /// Whether this is the transaction's last write to the key.
    pub is_final: bool,
    /// Whether another write could also be the source of the value.
    pub is_repeated: bool,
}

/// A problem that ends the check before the search begins.
pub(super) enum Obstacle {
    Malformed(String),
    Anomaly(Finding),
}

/// A list of items for each transaction, in one allocation.
pub(super) struct PerTransaction<T> {
    items: Vec<T>,
    ends: Vec<u32>,
}

impl<T> PerTransaction<T> {
    fn new() -> Self {
        PerTransaction {
            items: Vec::new(),
            ends: vec![0],
        }
    }

    /// Appends the list of the next transaction.
    pub fn push(&mut self, items: impl IntoIterator<Item = T>) {
        self.items.extend(items);
        self.ends.push(self.items.len() as u32);
    }

    /// Returns the list of a node, which is empty if the node is not a transaction.
    pub fn of(&self, node: Node) -> &[T] {
        match self.ends.get(node..node + 2) {
            Some(&[start, end]) => &self.items[start as usize..end as usize],
            _ => &[],
        }
    }
}

/// The reads and writes of a history's committed transactions.
///
/// The precedence graph has one node for each transaction, followed by one node for each moment of
/// [`RealTime`]. A moment is the point in time at which a transaction completed.
pub(super) struct Observed {
    pub data: DataType,
    /// Whether each transaction committed. An indeterminate transaction counts as committed if any
    /// read shows its writes.
    pub is_committed: Vec<bool>,
    pub reads: PerTransaction<Read>,
    /// The updates of each transaction, sorted by key.
    updates: PerTransaction<Update>,
    /// For each list, the writers of its observed elements, in list order.
    pub versions: Vec<Vec<Node>>,
    /// For each transaction, its predecessor in the same session. Empty if the model has no
    /// sessions.
    sessions: Vec<Option<Node>>,
    pub time: RealTime,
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

impl Observed {
    pub fn of(
        txns: &Transactions<'_>,
        data: DataType,
        level: Level,
        initial: &Value,
    ) -> Result<Observed, Obstacle> {
        let mut observed = Observed {
            data,
            is_committed: txns.all.iter().map(|txn| txn.is_ok()).collect(),
            reads: PerTransaction::new(),
            updates: PerTransaction::new(),
            versions: vec![Vec::new(); txns.keys.len()],
            sessions: Vec::new(),
            time: RealTime::default(),
            ambiguity: None,
            has_unique_writes: true,
        };
        match level.order {
            Order::Data => {}
            Order::Process => observed.sessions = sessions(txns),
            Order::Realtime => observed.time = txns.real_time(),
        }
        let writes = observed.index_writes(txns, level.rule);
        match data {
            DataType::Register => observed.read_registers(&writes, level.rule, initial)?,
            DataType::List => lists::read(&mut observed, &writes, level.rule, initial)?,
        }
        observed.has_unique_writes &= observed.ambiguity.is_none();
        if level.rule.has_snapshots() {
            observed.require_repeatable_reads(txns)?;
        }
        Ok(observed)
    }

    /// Returns the number of transactions and moments.
    pub fn nodes(&self) -> usize {
        self.is_committed.len() + self.time.moments()
    }

    /// Returns the updates of a node, or an empty slice if the transaction did not commit.
    pub fn updates(&self, node: Node) -> &[Update] {
        match self.is_committed.get(node) {
            Some(true) => self.updates.of(node),
            _ => &[],
        }
    }

    pub fn update(&self, node: Node, key: Key) -> Option<&Update> {
        let updates = self.updates(node);
        let at = updates.binary_search_by_key(&key, |update| update.key);
        Some(&updates[at.ok()?])
    }

    pub fn session_predecessor(&self, node: Node) -> Option<Node> {
        *self.sessions.get(node)?
    }

    /// Returns the node of the last moment before a transaction began.
    pub fn moment_before(&self, node: Node) -> Option<Node> {
        Some(self.is_committed.len() + self.time.moment_before(node)?)
    }

    /// Returns the pairs of nodes whose order is the same in every valid commit order.
    pub fn fixed_edges(&self, level: Level) -> Vec<(Node, Node)> {
        let count = self.is_committed.len();
        let mut edges = Vec::new();
        // Unobserved appends come after all observed appends.
        let mut is_read = HashSet::default();
        for (key, versions) in (0..).zip(&self.versions) {
            edges.extend(versions.windows(2).map(|pair| (pair[0], pair[1])));
            is_read.extend(versions.iter().map(|writer| (key, *writer as u32)));
        }
        for node in (0..count).filter(|node| self.is_committed[*node]) {
            let mut add_predecessor =
                |first: Option<Node>| edges.extend(first.map(|first| (first, node)));
            add_predecessor(self.moment_before(node));
            add_predecessor(self.session_predecessor(node));
            for read in self.reads.of(node) {
                let is_overwritten = || self.update(node, read.key).is_some();
                add_predecessor(
                    read.source
                        .filter(|_| level.rule != Rule::Uncommitted || is_overwritten()),
                );
            }
            for update in self.updates(node) {
                let last = self.versions[update.key as usize].last().copied();
                add_predecessor(last.filter(|_| !is_read.contains(&(update.key, node as u32))));
            }
        }
        for moment in 0..self.time.moments() {
            edges.push((self.time.ended_at(moment), count + moment));
            edges.extend((moment > 0).then(|| (count + moment - 1, count + moment)));
        }
        edges
    }

    fn index_writes<'a, 'h>(&mut self, txns: &'a Transactions<'h>, rule: Rule) -> Writes<'a, 'h> {
        let count = txns.all.iter().map(|txn| txn.writes().count()).sum();
        let mut by_value: HashMap<(Key, &Value), Write> = HashMap::with_capacity(count);
        let mut steps: Vec<(Key, u32)> = Vec::new();
        for (node, txn) in txns.all.iter().enumerate() {
            steps.clear();
            steps.extend(txn.writes().map(|(step, mop)| (mop.key, step as u32)));
            steps.sort_unstable();
            let by_key = steps.chunk_by(|a, b| a.0 == b.0);
            self.updates.push(by_key.clone().map(|steps| Update {
                key: steps[0].0,
                first: steps[0].1,
                last: steps[steps.len() - 1].1,
            }));
            for (ordinal, &(key, step)) in by_key.flat_map(|steps| (0..).zip(steps)) {
                let mop = &txn.mops[step as usize];
                let write = Write {
                    txn: node,
                    ordinal,
                    is_final: mop.is_external,
                    is_repeated: false,
                };
                self.has_unique_writes &= !mop.value.is_nil();
                let Some(earlier) = by_value.insert((key, mop.value), write) else {
                    continue;
                };
                // A client may retry a failed write with the same value. Only dirty reads can see
                // the failed write.
                let is_visible =
                    |write: Write| rule == Rule::Uncommitted || !txns.all[write.txn].is_failed();
                let is_repeated = is_visible(earlier) && is_visible(write);
                let is_overwrite = self.data == DataType::Register && earlier.txn == node;
                self.has_unique_writes &= !is_repeated;
                let merged_write = Write {
                    is_repeated: earlier.is_repeated || (is_repeated && !is_overwrite),
                    ..if is_visible(write) { write } else { earlier }
                };
                by_value.insert((key, mop.value), merged_write);
            }
        }
        Writes { txns, by_value }
    }

    fn read_registers(
        &mut self,
        writes: &Writes<'_, '_>,
        rule: Rule,
        initial: &Value,
    ) -> Result<(), Obstacle> {
        let txns = writes.txns;
        let allows_dirty_reads = rule == Rule::Uncommitted;
        // For each key, the last transaction that wrote it, and the value.
        let mut own_write: Vec<Option<(Node, &Value)>> = vec![None; txns.keys.len()];
        let mut reads = Vec::new();
        for (node, txn) in txns.all.iter().enumerate() {
            for (step, mop) in (0..).zip(&txn.mops).filter(|_| txn.is_ok()) {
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
                let write = writes
                    .of(mop.key, mop.value)
                    .filter(|it| !is_initial || allows_dirty_reads || !writes.has_failed(*it));
                let source = match write {
                    None if is_initial => None,
                    None => return Err(writes.unwritten(node, mop.key, mop.value)),
                    Some(write) if write.is_repeated || is_initial => {
                        self.ambiguity
                            .get_or_insert_with(|| writes.ambiguity(mop.key, mop.value));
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
                    step,
                    source,
                    versions: 0,
                });
            }
            self.reads.push(reads.drain(..));
        }
        Ok(())
    }

    fn require_repeatable_reads(&self, txns: &Transactions<'_>) -> Result<(), Obstacle> {
        let mut latest: Vec<Option<(Node, Option<Node>)>> = vec![None; txns.keys.len()];
        for node in 0..txns.all.len() {
            for read in self.reads.of(node) {
                let earlier = latest[read.key as usize].replace((node, read.source));
                if earlier.is_some_and(|(reader, source)| reader == node && source != read.source) {
                    let detail = "twice and saw different versions";
                    return Err(anomaly(txns, "internal", node, read.key, detail));
                }
            }
        }
        Ok(())
    }
}

/// Returns the session predecessor of each transaction. An indeterminate transaction can commit at
/// any later time, so it has a predecessor but is not the predecessor of any transaction.
fn sessions(txns: &Transactions<'_>) -> Vec<Option<Node>> {
    let mut latest = BTreeMap::new();
    let mut previous = Vec::with_capacity(txns.all.len());
    for (node, txn) in txns.all.iter().enumerate() {
        previous.push(latest.get(&txn.operation.process).copied());
        if txn.is_ok() {
            latest.insert(txn.operation.process, node);
        }
    }
    previous
}

impl<'h> Writes<'_, 'h> {
    pub fn of(&self, key: Key, value: &'h Value) -> Option<Write> {
        self.by_value.get(&(key, value)).copied()
    }

    /// Returns the key-value pairs that were written more than once.
    pub fn repeated(&self) -> impl Iterator<Item = (Key, &'h Value)> {
        let repeated = self.by_value.iter().filter(|(_, write)| write.is_repeated);
        repeated.map(|(written, _)| *written)
    }

    pub fn has_failed(&self, write: Write) -> bool {
        self.txns.all[write.txn].is_failed()
    }

    /// Returns an anomaly unless `write`, which `reader` observed, is the committed, final write of
    /// another transaction.
    pub fn require_installed(&self, reader: Node, key: Key, write: Write) -> Result<(), Obstacle> {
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

    pub fn anomaly(&self, name: &str, reader: Node, key: Key, detail: &str) -> Obstacle {
        anomaly(self.txns, name, reader, key, detail)
    }

    pub fn unwritten(&self, reader: Node, key: Key, value: &Value) -> Obstacle {
        let detail = format!(
            "and saw {value}, which no transaction wrote and --initial does not give as the initial value"
        );
        self.anomaly("unwritten-value", reader, key, &detail)
    }

    pub fn ambiguity(&self, key: Key, value: &Value) -> String {
        format!(
            "key {} was given the value {value} more than once, so a read does not show which write it saw; write each \
             value to a key only once",
            self.txns.keys[key as usize].words()
        )
    }
}

/// Describes an anomaly in a single read. `detail` continues the sentence "operation 3 read key x".
fn anomaly(txns: &Transactions<'_>, name: &str, reader: Node, key: Key, detail: &str) -> Obstacle {
    let operation = txns.all[reader].operation;
    let text = format!(
        "{name}: operation {} read key {} {detail}\n  {}",
        operation.index,
        txns.keys[key as usize].words(),
        in_words(&operation.value)
    );
    Obstacle::Anomaly(Finding::new(name, text, [operation.index]))
}
