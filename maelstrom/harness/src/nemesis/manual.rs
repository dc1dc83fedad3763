//! Manual faults, which the user starts and ends with commands.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::partition::{Blocked, cut_links, partition_end_record};
use super::process::{KILL, PAUSE, Transition, apply_transition};
use super::{Delays, Duplication, Fault, FaultContext, FaultRecord, Loss};
use crate::edn::Value;
use crate::history::Operation;
use crate::net::FaultId;
use crate::steering::Command;
use crate::trace::Faults;

/// The state transition that restarts a killed node.
const RESTART: Transition = KILL[1];

/// The state transition that resumes a paused node.
const RESUME: Transition = PAUSE[1];

/// The active faults that were started manually.
#[derive(Default)]
pub(super) struct ManualFaults {
    /// Maps each killed or paused node to the transition that restarts or resumes it.
    stopped_nodes: BTreeMap<usize, Transition>,
    /// The links that are cut.
    blocked: Blocked,
    /// The ID of the network fault that cuts the links in `blocked`, or `None` if there is no partition.
    partition_id: Option<FaultId>,
    loss: Option<Box<dyn Fault>>,
    duplication: Option<Box<dyn Fault>>,
    delays: Option<Box<dyn Fault>>,
}

impl ManualFaults {
    /// Executes a command that starts or ends a fault. Ignores all other commands. Returns the records to add to the
    /// history.
    pub(super) fn execute(
        &mut self,
        command: &Command,
        cx: &mut FaultContext<'_>,
    ) -> Vec<FaultRecord> {
        match command {
            Command::Kill { node } => self.stop_node(node, KILL, cx),
            Command::Restart { node } => self.recover_node(node_index(node, cx), RESTART, cx),
            Command::Pause { node } => self.stop_node(node, PAUSE, cx),
            Command::Resume { node } => self.recover_node(node_index(node, cx), RESUME, cx),
            Command::Cut { groups, one_way } => self.cut_between_groups(groups, *one_way, cx),
            Command::Lose { share: probability } => {
                replace_fault(&mut self.loss, *probability, Loss::of(*probability), cx)
            }
            Command::Duplicate { share: probability } => {
                let duplication = Duplication::of(*probability);
                replace_fault(&mut self.duplication, *probability, duplication, cx)
            }
            Command::Delay {
                share: probability,
                up_to_ms,
            } => {
                let delays = Delays::of(*probability, Duration::from_millis(*up_to_ms));
                replace_fault(&mut self.delays, *probability, delays, cx)
            }
            Command::Heal => self.heal_network(cx),
            _ => Vec::new(),
        }
    }

    /// Prepares to continue an earlier run, by taking over the faults that were active at the end of its `history`.
    /// Kills, pauses and partitions become manual faults. All other network faults end. Returns one history record for
    /// each fault that ends.
    pub(super) fn adopt(
        &mut self,
        history: &[Operation],
        cx: &mut FaultContext<'_>,
    ) -> Vec<FaultRecord> {
        let mut faults = Faults::default();
        for entry in history.iter() {
            faults.observe(entry);
        }
        let node_index = |name: &String| node_index(name, cx);
        for fault in faults.in_force() {
            let nodes = fault.nodes.iter().map(node_index);
            match &*fault.name {
                "kill" => self.stopped_nodes.extend(nodes.map(|node| (node, RESTART))),
                "pause" => self.stopped_nodes.extend(nodes.map(|node| (node, RESUME))),
                _ => {}
            }
            for (receiver, senders) in &fault.blocked {
                let blocked = self.blocked.entry(node_index(receiver)).or_default();
                blocked.extend(senders.iter().map(node_index));
            }
        }
        if !self.blocked.is_empty() {
            self.partition_id = Some(cut_links(&self.blocked, cx).0);
        }
        let is_active = |name: &str| faults.in_force().any(|fault| fault.name == name);
        let faults_to_stop = NON_PARTITION_FAULTS
            .into_iter()
            .filter(|(name, _)| is_active(name));
        faults_to_stop
            .map(|(_, f)| FaultRecord {
                f,
                request: Value::Nil,
                result: manual_marker(),
            })
            .collect()
    }

    /// Ends every fault.
    pub(super) fn end_all(&mut self, cx: &mut FaultContext<'_>) -> Vec<FaultRecord> {
        let mut records = self.heal_network(cx);
        let (killed, paused): (Vec<_>, Vec<_>) = std::mem::take(&mut self.stopped_nodes)
            .into_iter()
            .partition(|(_, (f, ..))| *f == RESTART.0);
        for (node, transition) in killed.into_iter().chain(paused) {
            records.extend(self.recover_node(node, transition, cx));
        }
        records
    }

    fn stop_node(
        &mut self,
        node: &str,
        [stop_transition, recovery_transition]: [Transition; 2],
        cx: &mut FaultContext<'_>,
    ) -> Vec<FaultRecord> {
        let node = node_index(node, cx);
        self.stopped_nodes.insert(node, recovery_transition);
        vec![apply_transition(
            cx,
            &[node],
            manual_marker(),
            stop_transition,
        )]
    }

    fn recover_node(
        &mut self,
        node: usize,
        transition: Transition,
        cx: &mut FaultContext<'_>,
    ) -> Vec<FaultRecord> {
        self.stopped_nodes.remove(&node);
        vec![apply_transition(cx, &[node], manual_marker(), transition)]
    }

    /// Cuts the links between groups, in addition to the links that are already cut. If `one_way` is set, blocks only
    /// the messages from the first group to the other groups.
    fn cut_between_groups(
        &mut self,
        groups: &[Vec<String>],
        one_way: bool,
        cx: &FaultContext<'_>,
    ) -> Vec<FaultRecord> {
        for (group_index, receivers) in groups.iter().enumerate() {
            let senders: BTreeSet<usize> = groups
                .iter()
                .enumerate()
                .filter(|(sender_group, _)| {
                    if one_way {
                        *sender_group == 0 && group_index > 0
                    } else {
                        *sender_group != group_index
                    }
                })
                .flat_map(|(_, group)| group)
                .map(|name| node_index(name, cx))
                .collect();
            if senders.is_empty() {
                continue;
            }
            for receiver in receivers {
                let blocked = self.blocked.entry(node_index(receiver, cx)).or_default();
                blocked.extend(&senders);
            }
        }
        let (partition_id, result) = cut_links(&self.blocked, cx);
        let mut records = Vec::new();
        // A changed partition is recorded as the end of the old partition and the start of a new one.
        if let Some(previous) = self.partition_id.replace(partition_id) {
            cx.faults.borrow_mut().remove(previous);
            records.push(partition_end_record());
        }
        records.push(FaultRecord {
            f: "start-partition",
            request: manual_marker(),
            result,
        });
        records
    }

    /// Ends all network faults.
    fn heal_network(&mut self, cx: &mut FaultContext<'_>) -> Vec<FaultRecord> {
        self.blocked.clear();
        let mut records = Vec::new();
        if let Some(partition_id) = self.partition_id.take() {
            cx.faults.borrow_mut().remove(partition_id);
            records.push(partition_end_record());
        }
        for fault in [&mut self.loss, &mut self.duplication, &mut self.delays] {
            records.extend(fault.take().map(|mut fault| fault.stop(cx)));
        }
        records
    }
}

/// The network faults other than partitions. Each pair holds the name of a fault and the name (`:f`) of the nemesis
/// operation that stops it.
const NON_PARTITION_FAULTS: [(&str, &str); 4] = [
    ("delays", "stop-delays"),
    ("duplication", "stop-duplication"),
    ("latency spike", "stop-latency-spike"),
    ("loss", "stop-loss"),
];

/// Stops the fault in `slot`, if any. If `probability` is positive, starts `fault` in its place.
fn replace_fault(
    slot: &mut Option<Box<dyn Fault>>,
    probability: f64,
    fault: impl Fault + 'static,
    cx: &mut FaultContext<'_>,
) -> Vec<FaultRecord> {
    let mut records = Vec::from_iter(slot.take().map(|mut previous| previous.stop(cx)));
    if probability > 0.0 {
        records.push(slot.insert(Box::new(fault)).start(cx));
    }
    records
}

fn node_index(name: &str, cx: &FaultContext<'_>) -> usize {
    let index = cx.nodes.iter().position(|node| node == name);
    index.expect("the command's node names have been validated")
}

/// Returns the value that identifies a manual fault in the history.
fn manual_marker() -> Value {
    Value::keyword("by-hand")
}
