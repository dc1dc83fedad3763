//! Faults that are started and ended by commands.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::partition::{Blocked, healed, isolate};
use super::process::{KILL, PAUSE, Transition, record};
use super::{Delays, Duplication, Fault, FaultContext, FaultRecord, Loss};
use crate::edn::Value;
use crate::history::Operation;
use crate::net::FaultId;
use crate::steering::Command;
use crate::trace::Faults;

/// The active faults that were started manually.
#[derive(Default)]
pub(super) struct ManualFaults {
    /// The killed or paused nodes, each with the transition that revives it.
    stopped: BTreeMap<usize, Transition>,
    /// The links that are cut.
    blocked: Blocked,
    cut: Option<FaultId>,
    loss: Option<Box<dyn Fault>>,
    duplication: Option<Box<dyn Fault>>,
    delays: Option<Box<dyn Fault>>,
}

impl ManualFaults {
    /// Executes a command that starts or ends a fault. Ignores all other commands.
    pub(super) fn execute(
        &mut self,
        command: &Command,
        cx: &mut FaultContext<'_>,
    ) -> Vec<FaultRecord> {
        match command {
            Command::Kill { node } => self.stop(node, KILL, cx),
            Command::Restart { node } => self.revive(node_index(node, cx), KILL[1], cx),
            Command::Pause { node } => self.stop(node, PAUSE, cx),
            Command::Resume { node } => self.revive(node_index(node, cx), PAUSE[1], cx),
            Command::Cut { groups, one_way } => self.cut(groups, *one_way, cx),
            Command::Lose { share } => replace(&mut self.loss, *share, Loss::of(*share), cx),
            Command::Duplicate { share } => {
                let duplication = Duplication::of(*share);
                replace(&mut self.duplication, *share, duplication, cx)
            }
            Command::Delay { share, up_to_ms } => {
                let delays = Delays::of(*share, Duration::from_millis(*up_to_ms));
                replace(&mut self.delays, *share, delays, cx)
            }
            Command::Heal => self.heal(cx),
            _ => Vec::new(),
        }
    }

    /// Takes over the faults that were active at the end of a history. Faults that affect random messages are stopped
    /// instead.
    pub(super) fn adopt(
        &mut self,
        history: &[Operation],
        cx: &mut FaultContext<'_>,
    ) -> Vec<FaultRecord> {
        let mut faults = Faults::default();
        history.iter().for_each(|entry| faults.see(entry));
        let node_index = |name: &String| node_index(name, cx);
        for fault in faults.in_force() {
            let nodes = fault.nodes.iter().map(node_index);
            match &*fault.name {
                "kill" => self.stopped.extend(nodes.map(|node| (node, KILL[1]))),
                "pause" => self.stopped.extend(nodes.map(|node| (node, PAUSE[1]))),
                _ => {}
            }
            for (receiver, senders) in &fault.blocked {
                let blocked = self.blocked.entry(node_index(receiver)).or_default();
                blocked.extend(senders.iter().map(node_index));
            }
        }
        if !self.blocked.is_empty() {
            self.cut = Some(isolate(&self.blocked, cx).0);
        }
        let is_in_force = |name: &str| faults.in_force().any(|fault| fault.name == name);
        let random = RANDOM_FAULTS
            .into_iter()
            .filter(|(name, _)| is_in_force(name));
        let ended = random.map(|(_, f)| FaultRecord {
            f,
            request: Value::Nil,
            result: manual(),
        });
        ended.collect()
    }

    /// Ends every fault.
    pub(super) fn end_all(&mut self, cx: &mut FaultContext<'_>) -> Vec<FaultRecord> {
        let mut records = self.heal(cx);
        let (killed, paused): (Vec<_>, Vec<_>) = std::mem::take(&mut self.stopped)
            .into_iter()
            .partition(|(_, (f, ..))| *f == KILL[1].0);
        for (node, transition) in killed.into_iter().chain(paused) {
            records.extend(self.revive(node, transition, cx));
        }
        records
    }

    fn stop(
        &mut self,
        node: &str,
        [stop, revive]: [Transition; 2],
        cx: &mut FaultContext<'_>,
    ) -> Vec<FaultRecord> {
        let node = node_index(node, cx);
        self.stopped.insert(node, revive);
        vec![record(cx, &[node], manual(), stop)]
    }

    fn revive(
        &mut self,
        node: usize,
        transition: Transition,
        cx: &mut FaultContext<'_>,
    ) -> Vec<FaultRecord> {
        self.stopped.remove(&node);
        vec![record(cx, &[node], manual(), transition)]
    }

    /// Cuts the links between groups, in addition to the links that are already cut.
    fn cut(
        &mut self,
        groups: &[Vec<String>],
        one_way: bool,
        cx: &FaultContext<'_>,
    ) -> Vec<FaultRecord> {
        for (group_index, receivers) in groups.iter().enumerate() {
            let senders = groups.iter().enumerate();
            let senders = senders.filter(|(sender_group, _)| match one_way {
                true => *sender_group == 0 && group_index > 0,
                false => *sender_group != group_index,
            });
            let senders = senders.flat_map(|(_, group)| group);
            let senders: BTreeSet<usize> = senders.map(|name| node_index(name, cx)).collect();
            for receiver in receivers.iter().filter(|_| !senders.is_empty()) {
                let blocked = self.blocked.entry(node_index(receiver, cx)).or_default();
                blocked.extend(&senders);
            }
        }
        let (cut, result) = isolate(&self.blocked, cx);
        let mut records = Vec::new();
        // A changed partition is recorded as the end of the old partition and the start of a new one.
        if let Some(earlier) = self.cut.replace(cut) {
            cx.faults.borrow_mut().remove(earlier);
            records.push(healed());
        }
        records.push(FaultRecord {
            f: "start-partition",
            request: manual(),
            result,
        });
        records
    }

    /// Ends the faults of the network.
    fn heal(&mut self, cx: &mut FaultContext<'_>) -> Vec<FaultRecord> {
        self.blocked.clear();
        let mut records = Vec::new();
        if let Some(cut) = self.cut.take() {
            cx.faults.borrow_mut().remove(cut);
            records.push(healed());
        }
        for fault in [&mut self.loss, &mut self.duplication, &mut self.delays] {
            records.extend(fault.take().map(|mut fault| fault.stop(cx)));
        }
        records
    }
}

/// The faults that affect random messages, each with the `:f` that stops it.
const RANDOM_FAULTS: [(&str, &str); 4] = [
    ("delays", "stop-delays"),
    ("duplication", "stop-duplication"),
    ("latency spike", "stop-latency-spike"),
    ("loss", "stop-loss"),
];

/// Stops the active fault, if any, and starts `fault` in its place unless `probability` is 0.
fn replace(
    slot: &mut Option<Box<dyn Fault>>,
    probability: f64,
    fault: impl Fault + 'static,
    cx: &mut FaultContext<'_>,
) -> Vec<FaultRecord> {
    let mut records = Vec::from_iter(slot.take().map(|mut earlier| earlier.stop(cx)));
    if probability > 0.0 {
        records.push(slot.insert(Box::new(fault)).start(cx));
    }
    records
}

fn node_index(name: &str, cx: &FaultContext<'_>) -> usize {
    let found = cx.nodes.iter().position(|node| node == name);
    found.expect("node names were validated with the command")
}

/// Returns the request value in the record of a manual fault.
fn manual() -> Value {
    Value::keyword("by-hand")
}
