//! Infers the *version order* of each register: the partial order in which its values (versions)
//! were written.

use std::collections::BTreeMap;

use super::{external_reads, external_writes, recency};
use crate::check::interner::Interner;
use crate::check::txn::analysis::Anomalies;
use crate::check::txn::anomaly::Anomaly;
use crate::check::txn::components::Components;
use crate::check::txn::explain::Example;
use crate::check::txn::graph::Access;
use crate::check::txn::transaction::{Key, Transactions};
use crate::edn::Value;
use crate::history::describe_key;

/// A list of either the reads or the writes of one key. Each element pairs a version with an
/// `Access`, which identifies a transaction and a position within that transaction.
/// `Versions::infer` sorts the list by version.
type Accesses<'h> = Vec<(&'h Value, Access)>;

/// Returns the accesses to a version. `accesses` must be sorted.
fn accesses_to<'a, 'h>(accesses: &'a Accesses<'h>, version: &Value) -> &'a [(&'h Value, Access)] {
    let start = accesses.partition_point(|&(value, _)| value < version);
    let end = accesses.partition_point(|&(value, _)| value <= version);
    &accesses[start..end]
}

/// The versions, writers and readers of one key, according to the committed transactions.
#[derive(Clone, Debug, Default)]
struct Register<'h> {
    writers: Accesses<'h>,
    readers: Accesses<'h>,
    /// Maps each version to its direct predecessors. For each predecessor, the inner map holds the
    /// history indices of two transactions, which together prove that it came first. These
    /// transactions accessed the earlier and the later version, respectively. They may be the same
    /// transaction.
    predecessors: BTreeMap<&'h Value, BTreeMap<&'h Value, [usize; 2]>>,
}

impl<'h> Register<'h> {
    /// Records that version `earlier` directly precedes version `later`, as `operations` prove.
    fn add_order(&mut self, earlier: &'h Value, later: &'h Value, operations: [usize; 2]) {
        self.predecessors
            .entry(later)
            .or_default()
            .insert(earlier, operations);
    }
}

/// The versions of every key.
#[derive(Clone, Debug, Default)]
pub(super) struct Versions<'h>(Vec<Register<'h>>);

impl<'h> Versions<'h> {
    /// Infers the version order. If the versions of any key form a cycle, this function reports an
    /// anomaly and discards the order for all keys.
    ///
    /// If `use_real_time` is set, the order is also inferred from real time. Suppose that
    /// transaction A completes before transaction B begins. If A read or wrote a key, then A's
    /// version precedes the version that B read.
    pub(super) fn infer(
        txns: &Transactions<'h>,
        use_real_time: bool,
        anomalies: &mut Anomalies,
    ) -> Versions<'h> {
        let mut registers = vec![Register::default(); txns.keys.len()];
        // `node` is the transaction's ID in the dependency graph.
        for (node, txn) in txns.committed() {
            for (position, read) in external_reads(txn) {
                let readers = &mut registers[read.key as usize].readers;
                readers.push((read.value, Access::new(node, position)));
            }
            for (position, write) in external_writes(txn) {
                let register = &mut registers[write.key as usize];
                register
                    .writers
                    .push((write.value, Access::new(node, position)));
                // If this transaction also read the key, the version that it read precedes the
                // version that it wrote. The loop above has just added any such read, so it is the
                // last element of `readers`.
                if let Some(&(version, read)) = register.readers.last()
                    && read.node() == node
                    && !version.is_nil()
                    && version != write.value
                {
                    register.add_order(version, write.value, [txn.operation.index; 2]);
                }
            }
        }
        if use_real_time {
            recency::for_each_ordered_version_pair(txns, |key, earlier, later, operations| {
                registers[key as usize].add_order(earlier, later, operations);
            });
        }
        let mut has_cycle = false;
        for (key_index, register) in registers.iter_mut().enumerate() {
            // The sort is stable, so the accesses to one version keep their order.
            register.writers.sort_by_key(|&(version, _)| version);
            register.readers.sort_by_key(|&(version, _)| version);
            for cycle in cyclic_components(register) {
                has_cycle = true;
                let key_value = txns.keys[key_index];
                anomalies.add(Anomaly::CyclicVersions, || {
                    build_example(key_value, register, &cycle)
                });
            }
        }
        if has_cycle {
            for register in &mut registers {
                register.predecessors.clear();
            }
        }
        Versions(registers)
    }

    /// Returns the writes of a version.
    pub(super) fn writers(&self, key: Key, version: &Value) -> impl Iterator<Item = Access> {
        accesses_to(&self.0[key as usize].writers, version)
            .iter()
            .map(|&(_, writer)| writer)
    }

    /// Returns the reads of a version.
    pub(super) fn readers(&self, key: Key, version: &Value) -> impl Iterator<Item = Access> {
        accesses_to(&self.0[key as usize].readers, version)
            .iter()
            .map(|&(_, reader)| reader)
    }

    /// Returns the direct predecessors of a version. The initial version, which precedes all
    /// others, is not included.
    pub(super) fn predecessors(
        &self,
        key: Key,
        version: &Value,
    ) -> impl Iterator<Item = &'h Value> {
        let predecessors = self.0[key as usize].predecessors.get(version);
        predecessors.into_iter().flat_map(BTreeMap::keys).copied()
    }

    /// Returns an error message if a version that was read has several writers. The source of that
    /// read is then ambiguous.
    pub(super) fn describe_ambiguous_version(&self, txns: &Transactions<'h>) -> Option<String> {
        for (register, key) in self.0.iter().zip(&txns.keys) {
            for writes in register.writers.chunk_by(|(a, _), (b, _)| a == b) {
                let (value, _) = writes[0];
                if writes.len() == 1 || accesses_to(&register.readers, value).is_empty() {
                    continue;
                }
                let writers: Vec<String> = writes
                    .iter()
                    .map(|(_, write)| txns.all[write.node()].operation.index.to_string())
                    .collect();
                return Some(format!(
                    "value {value} was read from {}, but several transactions wrote it: \
                     operations {}",
                    describe_key(key),
                    writers.join(", "),
                ));
            }
        }
        None
    }
}

/// Returns the groups of versions that form cycles in a key's version order. Each group is a
/// strongly connected component with more than one version.
fn cyclic_components<'h>(register: &Register<'h>) -> Vec<Vec<&'h Value>> {
    let mut versions = Interner::default();
    let mut edges = Vec::new();
    for (next, predecessors) in &register.predecessors {
        let predecessors = predecessors.keys();
        edges.extend(predecessors.map(|version| (versions.intern(version), versions.intern(next))));
    }
    let components = Components::from_edges(versions.values.len(), edges.into_iter());
    components
        .members
        .into_iter()
        .filter(|cycle| cycle.len() > 1)
        .map(|cycle| {
            let mut cycle: Vec<&Value> = cycle
                .into_iter()
                .map(|version| versions.values[version])
                .collect();
            cycle.sort_unstable();
            cycle
        })
        .collect()
}

/// One step in a key's version order.
struct VersionEdge<'h> {
    older: &'h Value,
    newer: &'h Value,
    /// The history indices of the transactions that prove the order.
    operations: [usize; 2],
}

/// Returns the edges of one cycle among the versions of a strongly connected `component`.
fn find_cycle<'h>(register: &Register<'h>, component: &[&'h Value]) -> Vec<VersionEdge<'h>> {
    // Follow predecessors until a version repeats.
    let mut edges: Vec<VersionEdge<'h>> = Vec::new();
    let mut newer = component[0];
    loop {
        if let Some(start) = edges.iter().position(|edge| edge.newer == newer) {
            return edges.split_off(start);
        }
        let (&older, &operations) = register.predecessors[newer]
            .iter()
            .rfind(|(older, _)| component.contains(older))
            .expect("each version of a cycle has a predecessor in it");
        edges.push(VersionEdge {
            older,
            newer,
            operations,
        });
        newer = older;
    }
}

/// Describes a cycle of versions for the anomaly report.
fn build_example<'h>(key: &Value, register: &Register<'h>, cycle: &[&'h Value]) -> Example {
    let mut text = format!(
        "the versions of {} form a cycle, so they have no order",
        describe_key(key)
    );
    let mut operations = Vec::new();
    for edge in find_cycle(register, cycle) {
        let VersionEdge { older, newer, .. } = edge;
        let [a, b] = edge.operations;
        text += &if a == b {
            format!("\noperation {a} read value {older} and then wrote value {newer}")
        } else {
            format!(
                "\noperation {a} ended with value {older} before operation {b} began and read value {newer}"
            )
        };
        operations.extend([a, b]);
    }
    operations.sort_unstable();
    operations.dedup();
    // `sources` names the rules by which the order was inferred. `wfr` stands for "writes follow
    // reads", and `scc` for "strongly connected component".
    let sources = ["initial-state", "wfr-keys"].map(Value::keyword);
    let edn = Value::map([
        ("key", key.clone()),
        (
            "scc",
            Value::set(cycle.iter().map(|&version| version.clone())),
        ),
        ("sources", Value::vector(sources)),
    ]);
    let versions = cycle.iter().map(|&version| version.clone());
    Example::new(edn, text, operations).with_subject(key, versions.collect())
}
