//! The keys that clients wrote: how to read them, and whether the nodes agree on them.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use crate::history::{History, Kind, Process};
use crate::runner::WarningKind;
use crate::runner::audit::txn::steps;
use crate::runner::audit::{Finding, quoted};
use crate::workload::Settings;

/// What clients wrote to.
#[derive(Clone, Copy)]
pub(super) enum Store {
    /// The registers of transactions.
    Registers,
    /// The committed offsets of kafka.
    Offsets,
}

/// A key with at least one acknowledged write.
pub(super) struct Key {
    pub name: Json,
    /// Every write that a client requested.
    pub writes: Vec<Write>,
}

pub(super) struct Write {
    pub node: usize,
    pub value: i64,
    pub is_acknowledged: bool,
}

impl Key {
    /// Returns `None` unless one of the writes was acknowledged.
    fn new(name: Json, writes: Vec<Write>) -> Option<Key> {
        let is_written = writes.iter().any(|write| write.is_acknowledged);
        is_written.then_some(Key { name, writes })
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
        let last = key.writes.iter().rfind(|write| write.is_acknowledged)?;
        let (writer, written) = (&nodes[last.node], last.value);
        match self {
            Store::Offsets => {
                let node = values
                    .iter()
                    .position(|value| value.as_f64() < Some(written as f64))?;
                let listed = values[node]
                    .as_f64()
                    .map_or("no offset".to_owned(), |offset| format!("offset {offset}"));
                Some(format!(
                    "{} listed {listed} for key {name}, although {writer} had acknowledged the commit of offset {written}",
                    nodes[node]
                ))
            }
            Store::Registers => {
                if let Some(node) = values.iter().position(|value| value.is_null()) {
                    return Some(format!(
                        "{} had no value for key {name}, although {writer} had acknowledged the write of value {written}",
                        nodes[node]
                    ));
                }
                let other = values.iter().position(|value| !is_same(value, values[0]))?;
                let [a, b] = [0, other].map(|node| {
                    let origin = key
                        .writes
                        .iter()
                        .find(|write| is_same(&write.value.into(), values[node]));
                    let origin = origin.map_or_else(String::new, |write| {
                        format!(" (written on {})", nodes[write.node])
                    });
                    format!(
                        "{} had value {}{origin}",
                        nodes[node],
                        quoted(&values[node].to_string())
                    )
                });
                Some(format!("{a} and {b} for key {name}"))
            }
        }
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
