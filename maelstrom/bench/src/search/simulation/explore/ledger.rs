//! Tracks a running schedule: the effect of each step, and the steps that are possible next.

use std::collections::BTreeMap;

use glomers::stable_hash_with;

use super::races::ExecutedStep;
use super::sampler::EnabledStep;
use super::step::{Effect, Packet, Place, Step};
use super::trace::Trace;
use crate::history::Process;
use crate::net::{InFlight, Message};
use crate::simulation::script::{Script, is_completion};

/// The record of a schedule.
pub(super) struct Ledger {
    pub(super) script: Script,
    pub(super) in_flight: InFlight,
    /// The messages in flight, by their sequence number in the network.
    pending: BTreeMap<u64, Pending>,
    next_number: u64,
    /// The number of messages sent so far, by sender and receiver.
    sent: BTreeMap<(usize, usize), usize>,
    /// For each client thread, the step in which its last operation ended.
    freed_by: BTreeMap<usize, usize>,
    /// For each `Place`, such as a node, a hash of all events there so far.
    local_states: BTreeMap<Place, u64>,
    /// A hash of the operations that have ended.
    ended: u64,
    is_step_open: bool,
    pub(super) trace: Trace,
}

struct Pending {
    packet: Packet,
    message: Message,
    sent_by: Option<usize>,
}

impl Ledger {
    pub(super) fn new(nodes: usize, script: Script, in_flight: InFlight) -> Ledger {
        let trace = Trace {
            nodes,
            threads: script.threads(),
            ..Trace::default()
        };
        Ledger {
            script,
            in_flight,
            pending: BTreeMap::new(),
            next_number: 0,
            sent: BTreeMap::new(),
            freed_by: BTreeMap::new(),
            local_states: BTreeMap::new(),
            ended: 0,
            is_step_open: false,
            trace,
        }
    }

    pub(super) fn into_trace(mut self) -> Trace {
        let global_state = self.local_state(Place::Everywhere);
        self.trace.states.push(global_state);
        self.trace.fingerprint =
            stable_hash_with(self.trace.fingerprint, &global_state.to_le_bytes());
        self.trace.local_states = self.local_states;
        self.trace
    }

    /// Records and returns the effect of the last step. Call this once all nodes are idle.
    pub(super) fn close_step(&mut self) -> Option<Effect> {
        let last = self.trace.executed.len().checked_sub(1);
        for (number, message) in self.in_flight.list_from(self.next_number) {
            self.next_number = number + 1;
            let (src, dest) = (message.src.index(), message.dest.index());
            let nth = self.sent.entry((src, dest)).or_default();
            let packet = Packet {
                src,
                dest,
                nth: *nth,
            };
            *nth += 1;
            let pending = Pending {
                packet,
                message,
                sent_by: last,
            };
            self.pending.insert(number, pending);
        }
        let last = last.filter(|_| std::mem::take(&mut self.is_step_open))?;
        let operations = self.script.take_new_entries();
        for operation in &operations {
            let Process::Client(process) = operation.process else {
                continue;
            };
            let thread = process as usize % self.script.threads();
            if is_completion(operation) {
                self.trace.executed[last].effect.completes = true;
                self.freed_by.insert(thread, last);
                // Adding the hashes makes the result independent of the order in which operations ended.
                self.ended = self
                    .ended
                    .wrapping_add(stable_hash_with(thread as u64, b"ended"));
            } else {
                let before = stable_hash_with(thread as u64, &self.ended.to_le_bytes());
                self.trace.fingerprint = self.trace.fingerprint.wrapping_add(before);
            }
        }
        self.trace.operations.push(operations);
        Some(self.trace.executed[last].effect)
    }

    /// Returns the enabled deliveries and invocations, each with the step that enabled it. Unlike faults, these steps
    /// must happen eventually.
    pub(super) fn possible(&self) -> Vec<EnabledStep> {
        let deliveries = self.pending.values();
        let deliveries = deliveries.map(|entry| (Step::Deliver(entry.packet), entry.sent_by));
        let invocations = self.script.ready().into_iter();
        let invocations =
            invocations.map(|thread| (Step::Begin(thread), self.freed_by.get(&thread).copied()));
        deliveries.chain(invocations).collect()
    }

    pub(super) fn is_possible(&self, step: Step) -> bool {
        match step {
            Step::Begin(thread) => self.script.ready().contains(&thread),
            Step::Deliver(packet) | Step::Copy(packet) | Step::Drop(packet) => {
                self.pending.values().any(|entry| entry.packet == packet)
            }
            Step::Timeout(node) | Step::Crash(node) => node < self.trace.nodes,
        }
    }

    /// Records a step and its content before the step runs. Returns the sequence number of its message, if it has one.
    pub(super) fn open_step(&mut self, step: Step, has_shared_clock: bool) -> Option<u64> {
        let nodes = self.trace.nodes;
        let place = step.place(nodes, has_shared_clock);
        let pending = |packet: Packet| {
            let found = self
                .pending
                .iter()
                .find(|(_, entry)| entry.packet == packet);
            found.expect("only a message in flight can be chosen")
        };
        let (number, enabled_by, content) = match step {
            Step::Begin(thread) => {
                let next = self.script.next_of(thread);
                let freed_by = self.freed_by.get(&thread).copied();
                (None, freed_by, format!("{thread} {next:?}"))
            }
            Step::Deliver(packet) | Step::Copy(packet) | Step::Drop(packet) => {
                let (number, entry) = pending(packet);
                let content = format!("{} {}", packet.src, entry.message.body);
                (Some(*number), entry.sent_by, content)
            }
            Step::Timeout(_) => (None, None, "time".to_owned()),
            Step::Crash(_) => (None, None, "crash".to_owned()),
        };
        if let (Step::Deliver(_) | Step::Drop(_), Some(number)) = (step, number) {
            self.pending.remove(&number);
        }
        let local_state = self.local_state(place);
        let global_state = self.local_state(Place::Everywhere);
        self.trace.states.push(global_state);
        let after = stable_hash_with(local_state, content.as_bytes());
        match place {
            Place::Network => {}
            Place::Everywhere => {
                let places = (0..nodes).map(Place::Node);
                self.local_states.extend(places.map(|place| (place, after)));
            }
            _ => drop(self.local_states.insert(place, after)),
        }
        let effect = Effect {
            step,
            place,
            completes: false,
        };
        self.trace.executed.push(ExecutedStep {
            effect,
            enabled_by,
            local_state,
        });
        self.trace.contents.push(content);
        self.is_step_open = true;
        number
    }

    /// Returns a hash of everything that has happened at a place.
    fn local_state(&self, place: Place) -> u64 {
        match place {
            Place::Everywhere => stable_hash_with(0, format!("{:?}", self.local_states).as_bytes()),
            _ => self.local_states.get(&place).copied().unwrap_or_default(),
        }
    }
}
