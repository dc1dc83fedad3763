//! Whether the nodes agree on what was written, once the run is over.
//!
//! The kafka and txn-rw-register workloads retire a key within about a second and never read it again on every node. So
//! their histories cannot show a write that was never replicated, and the runner has to ask.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::txn::steps;
use super::{Finding, WarningKind, quoted};
use crate::history::{History, Kind, Process};
use crate::workload::Settings;

/// What clients wrote to.
#[derive(Clone, Copy)]
pub(in crate::running::runner) enum Store {
    /// The registers of transactions.
    Registers,
    /// The committed offsets of kafka.
    Offsets,
}

/// A key with at least one acknowledged write.
pub(in crate::running::runner) struct Key {
    pub(super) name: Json,
    /// Every write that a client requested.
    pub(super) writes: Vec<Write>,
}

pub(super) struct Write {
    pub node: usize,
    pub value: i64,
    pub is_acknowledged: bool,
}

impl Key {
    /// Returns `None` unless one of the writes was acknowledged.
    pub(super) fn new(name: Json, writes: Vec<Write>) -> Option<Key> {
        let is_written = writes.iter().any(|write| write.is_acknowledged);
        is_written.then_some(Key { name, writes })
    }

    /// Returns whether a value was written on this node and on no other.
    fn is_local(&self, node: usize, value: &Json) -> bool {
        let mut writes = self
            .writes
            .iter()
            .filter(|write| is_same(&write.value.into(), value));
        writes.clone().next().is_some() && writes.all(|write| write.node == node)
    }
}

/// Returns the registers that the transactions of a history wrote.
pub(super) fn registers(history: &History, settings: &Settings) -> Vec<Key> {
    let mut writes: BTreeMap<i64, Vec<Write>> = BTreeMap::new();
    for (invocation, completion) in history.pairs() {
        let Process::Client(process) = invocation.process else {
            continue;
        };
        let name = settings.node_of(process);
        let Some(node) = settings.nodes.iter().position(|it| Some(&**it) == name) else {
            continue;
        };
        for step in steps(invocation).filter(|step| !step.is_read) {
            if let Some((key, value)) = step.key.as_int().zip(step.value.as_int()) {
                writes.entry(key).or_default().push(Write {
                    node,
                    value,
                    is_acknowledged: completion.is_some_and(|end| end.kind == Kind::Ok),
                });
            }
        }
    }
    writes
        .into_iter()
        .filter_map(|(key, writes)| Key::new(key.into(), writes))
        .collect()
}

impl Store {
    /// Returns the body of a request that reads these keys.
    pub fn request(self, keys: &[&Key]) -> Json {
        let names = keys.iter().map(|key| &key.name);
        match self {
            Store::Registers => {
                let reads: Json = names.map(|name| json!(["r", name, null])).collect();
                json!({ "type": "txn", "txn": reads })
            }
            Store::Offsets => {
                json!({ "type": "list_committed_offsets", "keys": names.collect::<Vec<_>>() })
            }
        }
    }

    /// Returns the value of each key in a reply, `null` for a missing one; `None` if the reply has another form.
    pub fn values(self, keys: &[&Key], reply: &Json) -> Option<Vec<Json>> {
        match self {
            Store::Registers => {
                let reads = reply["txn"]
                    .as_array()
                    .filter(|it| it.len() == keys.len())?;
                let value = |(key, read): (&&Key, &Json)| {
                    is_same(&read[1], &key.name).then(|| read[2].clone())
                };
                keys.iter().zip(reads).map(value).collect()
            }
            Store::Offsets => {
                let offsets = reply["offsets"].as_object()?;
                let value =
                    |key: &&Key| Some(offsets.get(key.name.as_str()?).cloned().unwrap_or_default());
                keys.iter().map(value).collect()
            }
        }
    }

    /// Describes how the nodes disagree on a key; `None` if they don't. `values` has one value per node.
    pub fn disagreement(self, key: &Key, values: &[&Json], nodes: &[String]) -> Option<String> {
        let name = key
            .name
            .as_str()
            .map_or_else(|| key.name.to_string(), str::to_owned);
        let noun = match self {
            Store::Registers => "value",
            Store::Offsets => "offset",
        };
        if let Some(lacking) = values.iter().position(|value| value.is_null()) {
            let write = key.writes.iter().rfind(|write| write.is_acknowledged)?;
            return Some(format!(
                "{} had no {noun} for key {name}, although {} had acknowledged {noun} {}",
                nodes[lacking], nodes[write.node], write.value
            ));
        }
        // Concurrent commits of an offset have no defined order, so two nodes may end with each other's offset. But each
        // can end with its own only if one of the two commits was never replicated.
        let mut candidates = (0..values.len()).filter(|&node| match self {
            Store::Registers => true,
            Store::Offsets => key.is_local(node, values[node]),
        });
        let a = candidates.next()?;
        let b = candidates.find(|&b| !is_same(values[a], values[b]))?;
        let [a, b] = [a, b].map(|node| {
            let origin = (0..nodes.len()).find(|&origin| key.is_local(origin, values[node]));
            format!(
                "{} had {noun} {}{}",
                nodes[node],
                quoted(&values[node].to_string()),
                origin.map_or_else(String::new, |origin| format!(
                    " (written on {})",
                    nodes[origin]
                ))
            )
        });
        Some(format!("{a} and {b} for key {name}"))
    }

    /// Returns the finding about keys on which the nodes disagreed this many seconds after the run.
    pub fn finding(self, count: usize, first: &str, waited_s: u64) -> Finding {
        Finding {
            kind: match self {
                Store::Registers => WarningKind::DivergedReplicas,
                Store::Offsets => WarningKind::UnreplicatedOffset,
            },
            node: None,
            count: count as u64,
            text: format!("{waited_s} s after the run, with every fault healed, {first}"),
        }
    }
}

/// Compares two values. Some JSON libraries write 7 back as `7.0`.
fn is_same(a: &Json, b: &Json) -> bool {
    a == b || (a.is_number() && a.as_f64() == b.as_f64())
}
