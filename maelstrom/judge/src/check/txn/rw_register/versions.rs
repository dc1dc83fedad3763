//! Infers the partial order of each register's versions from the transactions.

use std::collections::BTreeMap;

use super::recency;
use crate::check::numbers::Interner;
use crate::check::txn::analysis::Found;
use crate::check::txn::anomaly::Anomaly;
use crate::check::txn::components::Components;
use crate::check::txn::explain::Finding;
use crate::check::txn::graph::Access;
use crate::check::txn::transaction::{Key, Mop, Transaction, Transactions};
use crate::edn::Value;

/// Returns a transaction's external reads: its reads of keys that it had not accessed before.
pub fn external_reads<'a, 'h>(
    txn: &'a Transaction<'h>,
) -> impl Iterator<Item = (usize, &'a Mop<'h>)> {
    txn.reads().filter(|(_, read)| read.is_external)
}

/// Returns a transaction's external writes: its last write to each key.
pub fn external_writes<'a, 'h>(
    txn: &'a Transaction<'h>,
) -> impl Iterator<Item = (usize, &'a Mop<'h>)> {
    txn.writes().filter(|(_, write)| write.is_external)
}

/// The accesses to one key, each with its version. They are sorted by version once all are
/// collected.
type Accesses<'h> = Vec<(&'h Value, Access)>;

/// Returns the accesses to a version.
fn accesses_to<'a, 'h>(accesses: &'a Accesses<'h>, version: &Value) -> &'a [(&'h Value, Access)] {
    let start = accesses.partition_point(|access| access.0 < version);
    let end = accesses.partition_point(|access| access.0 <= version);
    &accesses[start..end]
}

/// The versions, writers and readers of one key, according to the committed transactions.
#[derive(Clone, Debug, Default)]
struct Register<'h> {
    writers: Accesses<'h>,
    readers: Accesses<'h>,
    /// The direct predecessors of each version. Each comes with the two operations that observed
    /// the earlier and the later version.
    before: BTreeMap<&'h Value, BTreeMap<&'h Value, [usize; 2]>>,
}

/// The versions of every key.
#[derive(Clone, Debug, Default)]
pub struct Versions<'h>(Vec<Register<'h>>);

impl<'h> Versions<'h> {
    /// Infers the version order. A cycle of versions is reported as an anomaly, and the inferred
    /// order of all keys is then discarded.
    ///
    /// With `in_real_time`, a version that a transaction read or wrote also precedes the version
    /// that a later transaction read.
    pub fn of(txns: &Transactions<'h>, in_real_time: bool, found: &mut Found) -> Versions<'h> {
        let mut keys = vec![Register::default(); txns.keys.len()];
        for (node, txn) in txns.ok() {
            for (step, read) in external_reads(txn) {
                let readers = &mut keys[read.key as usize].readers;
                readers.push((read.value, Access::new(node, step)));
            }
            for (step, write) in external_writes(txn) {
                let key = &mut keys[write.key as usize];
                key.writers.push((write.value, Access::new(node, step)));
                // A transaction has at most one external read of a key.
                let read = key.readers.last().filter(|read| read.1.node() == node);
                let version = read.map(|read| read.0).filter(|value| !value.is_nil());
                if let Some(version) = version.filter(|&version| version != write.value) {
                    let before = key.before.entry(write.value).or_default();
                    before.insert(version, [txn.operation.index; 2]);
                }
            }
        }
        if in_real_time {
            recency::each_successor(txns, |key, before, after, operations| {
                let predecessors = keys[key as usize].before.entry(after).or_default();
                predecessors.insert(before, operations);
            });
        }
        let mut cyclic = false;
        for (number, key) in keys.iter_mut().enumerate() {
            // The sort is stable, so the accesses to one version keep their order.
            key.writers.sort_by_key(|access| access.0);
            key.readers.sort_by_key(|access| access.0);
            for cycle in cycles(key) {
                cyclic = true;
                let name = txns.keys[number];
                found.add(Anomaly::CyclicVersions, || finding(name, key, &cycle));
            }
        }
        if cyclic {
            keys.iter_mut().for_each(|key| key.before.clear());
        }
        Versions(keys)
    }

    /// Returns the writes of a version.
    pub fn writers(&self, key: Key, version: &Value) -> impl Iterator<Item = Access> {
        let writers = accesses_to(&self.0[key as usize].writers, version).iter();
        writers.map(|writer| writer.1)
    }

    /// Returns the reads of a version.
    pub fn readers(&self, key: Key, version: &Value) -> impl Iterator<Item = Access> {
        let readers = accesses_to(&self.0[key as usize].readers, version).iter();
        readers.map(|reader| reader.1)
    }

    /// Returns the direct predecessors of a version. The initial version, which precedes all
    /// others, is not included.
    pub fn before(&self, key: Key, version: &Value) -> impl Iterator<Item = &'h Value> {
        let before = self.0[key as usize].before.get(version);
        before.into_iter().flat_map(BTreeMap::keys).copied()
    }

    /// Describes a version that was read and that several transactions wrote, if there is one.
    pub fn ambiguous(&self, txns: &Transactions<'h>) -> Option<String> {
        self.0.iter().zip(&txns.keys).find_map(|(register, key)| {
            let was_read = |value: &Value| !accesses_to(&register.readers, value).is_empty();
            let mut written = register.writers.chunk_by(|a, b| a.0 == b.0);
            let writers = written.find(|writes| writes.len() > 1 && was_read(writes[0].0))?;
            let value = writers[0].0;
            let writers: Vec<String> = writers
                .iter()
                .map(|writer| txns.all[writer.1.node()].operation.index.to_string())
                .collect();
            Some(format!(
                "value {value} was read from key {key}, but several transactions wrote it: \
                 operations {}",
                writers.join(", "),
            ))
        })
    }
}

/// Returns the strongly connected components of a key's version order that contain a cycle.
fn cycles<'h>(key: &Register<'h>) -> Vec<Vec<&'h Value>> {
    let mut versions = Interner::default();
    let mut links = Vec::new();
    for (next, before) in &key.before {
        let before = before.keys();
        links.extend(before.map(|version| (versions.of(version), versions.of(next))));
    }
    let components = Components::of(versions.values.len(), links.into_iter());
    let cycles = components.members.into_iter();
    let cycles = cycles.filter(|cycle| cycle.len() > 1).map(|cycle| {
        let cycle = cycle.into_iter().map(|version| versions.values[version]);
        let mut cycle: Vec<&Value> = cycle.collect();
        cycle.sort_unstable();
        cycle
    });
    cycles.collect()
}

fn finding(key: &Value, register: &Register<'_>, cycle: &[&Value]) -> Finding {
    // Follow predecessors until a version repeats.
    let (mut steps, mut new) = (Vec::new(), cycle[0]);
    while steps.iter().all(|(_, visited, _)| *visited != new) {
        let mut before = register.before[new].iter();
        let step = before.rfind(|(old, _)| cycle.contains(old));
        let (old, operations) = step.expect("each version of a cycle has a predecessor in it");
        steps.push((*old, std::mem::replace(&mut new, old), *operations));
    }
    let mut words = format!("the versions of key {key} form a cycle, so they have no order");
    let mut operations = Vec::new();
    for (old, new, [a, b]) in steps.into_iter().skip_while(|step| step.1 != new) {
        words += &if a == b {
            format!("\noperation {a} read value {old} and then wrote value {new}")
        } else {
            format!(
                "\noperation {a} ended with value {old} before operation {b} began and read value {new}"
            )
        };
        operations.extend([a, b]);
    }
    operations.sort_unstable();
    operations.dedup();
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
    Finding::new(edn, words, operations).about(key, versions.collect())
}
