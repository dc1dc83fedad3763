//! Manual faults, which the user starts and ends with commands.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::partition::{Blocked, cut_links, end_partition};
use super::process::{KILL, PAUSE, RESTART, RESUME, Transition, apply_transition};
use super::{Delays, Duplication, Fault, FaultContext, FaultRecord, Loss};
use crate::cluster::net::FaultId;
use crate::cluster::steering::Command;
use crate::cluster::trace::Faults;
use crate::edn::Value;
use crate::history::Operation;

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
            Command::Kill { node } => self.stop_node(node, KILL, RESTART, cx),
            Command::Restart { node } => self.recover_node(node_index(node, cx), RESTART, cx),
            Command::Pause { node } => self.stop_node(node, PAUSE, RESUME, cx),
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
            let (partition_id, _) = cut_links(&self.blocked, cx);
            self.partition_id = Some(partition_id);
        }
        let is_active = |name: &str| faults.in_force().any(|fault| fault.name == name);
        NON_PARTITION_FAULTS
            .into_iter()
            .filter(|(name, _)| is_active(name))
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
            .partition(|(_, transition)| transition.f == RESTART.f);
        for (node, transition) in killed.into_iter().chain(paused) {
            records.extend(self.recover_node(node, transition, cx));
        }
        records
    }

    fn stop_node(
        &mut self,
        node: &str,
        stop_transition: Transition,
        recovery_transition: Transition,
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
    /// the messages from the first group to the other groups. Does nothing if all those links are already cut.
    fn cut_between_groups(
        &mut self,
        groups: &[Vec<String>],
        one_way: bool,
        cx: &FaultContext<'_>,
    ) -> Vec<FaultRecord> {
        let is_blocked = |sender_group: usize, receiver_group: usize| {
            if one_way {
                sender_group == 0 && receiver_group > 0
            } else {
                sender_group != receiver_group
            }
        };
        let link_count = |blocked: &Blocked| blocked.values().map(BTreeSet::len).sum::<usize>();
        let earlier_link_count = link_count(&self.blocked);
        for (receiver_group, receivers) in groups.iter().enumerate() {
            let senders: BTreeSet<usize> = groups
                .iter()
                .enumerate()
                .filter(|(sender_group, _)| is_blocked(*sender_group, receiver_group))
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
        let mut records = Vec::new();
        if link_count(&self.blocked) == earlier_link_count {
            return records;
        }
        // A changed partition is recorded as the end of the old partition and the start of a new one.
        if let Some(previous) = self.partition_id.take() {
            records.push(end_partition(previous, cx));
        }
        let (partition_id, result) = cut_links(&self.blocked, cx);
        self.partition_id = Some(partition_id);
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
            records.push(end_partition(partition_id, cx));
        }
        for slot in [&mut self.loss, &mut self.duplication, &mut self.delays] {
            if let Some(mut fault) = slot.take() {
                records.push(fault.stop(cx));
            }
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
    let mut records = Vec::new();
    if let Some(mut previous) = slot.take() {
        records.push(previous.stop(cx));
    }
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
