//! Follows the faults of a running cluster and the crashes of its nodes, and formats them as JSON.

use std::collections::BTreeMap;
use std::mem::discriminant;
use std::time::Duration;

use eddy_harness::cluster::trace::Faults;
use serde::Serialize;
use serde_json::{Value as Json, json};

use crate::history::Operation;
use crate::steering::Command;

/// The number of recent faults that are shown. An older fault is omitted unless it is still active.
const MAX_DISPLAYED_FAULTS: usize = 100;

/// An exit of a node that no fault has caused.
#[derive(Serialize)]
pub(super) struct Crash {
    /// The exit status and the node's last output.
    report: String,
    /// When the node was restarted, in microseconds since the start of the history.
    restarted: Option<u64>,
    /// The index of the latest entry that precedes the crash but may be observed after it.
    #[serde(skip)]
    latest_entry: Option<usize>,
}

impl Crash {
    pub(super) fn new(report: &str, latest_entry: Option<usize>) -> Crash {
        Crash {
            report: report.to_owned(),
            restarted: None,
            latest_entry,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum NodeStatus {
    Running,
    Paused,
    Killed,
    Crashed,
}

#[derive(Default)]
pub(super) struct LiveFaults {
    faults: Faults,
    /// The latest crash of each node, by the node's name. The history records a crash as a kill, unless it aborts the run.
    pub crashes: BTreeMap<String, Crash>,
    /// The commands whose network faults are active. A command cannot end the faults of a nemesis.
    pub healable: Vec<Command>,
    /// The result of `json`, until the faults change. Computing it takes longer with every fault of the run.
    json: Option<Json>,
}

impl LiveFaults {
    /// Processes an entry of the nemesis.
    pub(super) fn observe(&mut self, entry: &Operation) {
        let mut crashed = Vec::from_iter(self.crashes.iter_mut());
        crashed.retain(|(node, crash)| {
            crash.restarted.is_none()
                && crash.latest_entry < Some(entry.index)
                && is_hit(&self.faults, "kill", node)
        });
        self.faults.observe(entry);
        for (node, crash) in crashed {
            if !is_hit(&self.faults, "kill", node) {
                crash.restarted = Some(micros(entry.time));
            }
        }
        self.json = None;
    }

    /// Processes a command that the run has executed.
    pub(super) fn observe_command(&mut self, command: &Command) {
        match command {
            Command::Heal => self.healable.clear(),
            Command::Cut { .. } if !self.healable.contains(command) => {
                self.healable.push(command.clone())
            }
            Command::Lose { share }
            | Command::Duplicate { share }
            | Command::Delay { share, .. } => {
                self.healable
                    .retain(|earlier| discriminant(earlier) != discriminant(command));
                if *share > 0.0 {
                    self.healable.push(command.clone());
                }
            }
            _ => {}
        }
    }

    pub(super) fn status(&self, node: &str) -> NodeStatus {
        let crash = self.crashes.get(node);
        if crash.is_some_and(|crash| crash.restarted.is_none()) {
            NodeStatus::Crashed
        } else if is_hit(&self.faults, "kill", node) {
            NodeStatus::Killed
        } else if is_hit(&self.faults, "pause", node) {
            NodeStatus::Paused
        } else {
            NodeStatus::Running
        }
    }

    /// Returns the active and the recent faults as a JSON array. Times are in microseconds since the start of the
    /// history. A fault's end time (`to`) is `null` while the fault is active.
    pub(super) fn json(&mut self) -> &Json {
        self.json
            .get_or_insert_with(|| intervals_to_json(&self.faults))
    }
}

fn is_hit(faults: &Faults, fault_name: &str, node: &str) -> bool {
    faults
        .in_force()
        .any(|fault| fault.name == fault_name && fault.nodes.iter().any(|name| name == node))
}

fn intervals_to_json(faults: &Faults) -> Json {
    // `Duration::MAX` is a placeholder for the end time of an active fault. It does not appear in the JSON.
    let mut intervals = faults.clone().intervals(Duration::MAX);
    intervals.sort_by_key(|fault| fault.index);
    let (old, recent) = intervals.split_at(intervals.len().saturating_sub(MAX_DISPLAYED_FAULTS));
    let old_and_active = old.iter().filter(|fault| fault.repair.is_none());
    let entries = old_and_active.chain(recent).map(|fault| {
        let is_partition = !fault.blocked.is_empty();
        let mut entry = json!({
            "name": fault.name,
            "from": micros(fault.from),
            // `repair` is `None` while the fault is active.
            "to": fault.repair.map(|_| micros(fault.to)),
            // The nodes that the fault affects. For a partition, this list is empty, and "blocked" lists the links that
            // were cut.
            "nodes": if is_partition { &[][..] } else { &fault.nodes },
            // A short label that shows where the fault is. Examples are `n1, n3` for two nodes, and `n0, n1 | n2` for a
            // partition.
            "place": fault.place,
        });
        if is_partition {
            entry["blocked"] = json!(fault.blocked);
        }
        entry
    });
    entries.collect()
}

pub(super) fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use eddy_checkers::notation::history;

    #[test]
    fn fault_intervals_and_node_statuses_match_history() {
        let mut faults = LiveFaults::default();
        // The entries are 10 ms apart, so n1 is killed at 0 ms and restarted at 30 ms.
        let entries = history(
            "nemesis info kill {\"n1\" :killed}
             nemesis info pause {\"n2\" :paused}
             nemesis info start-partition [:isolated {\"n0\" #{\"n1\"}, \"n2\" #{}}]
             nemesis info start {\"n1\" :started}",
        );
        for entry in entries.iter() {
            faults.observe(entry);
        }
        let statuses = ["n0", "n1", "n2"].map(|node| faults.status(node));
        assert_eq!(json!(statuses), json!(["running", "running", "paused"]));
        let faults_json = faults.json();
        assert_eq!(
            [&faults_json[0]["to"], &faults_json[1]["to"]],
            [&json!(30_000), &Json::Null]
        );
        assert_eq!(faults_json[2]["blocked"], json!({ "n0": ["n1"] }));
    }
}
