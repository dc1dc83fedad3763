//! Limits on the optional steps of a schedule: crashes, timeouts, and lost or duplicated messages.

use std::collections::BTreeSet;
use std::sync::Mutex;

use super::step::{Packet, Place, Step};
use super::trace::{End, Trace};

/// The limits of a scope, together with the size of the cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct Limits {
    pub(super) nodes: usize,
    pub(super) crashes: usize,
    pub(super) timeouts: usize,
    pub(super) losses: usize,
    pub(super) copies: usize,
    pub(super) has_shared_clock: bool,
    /// Whether partial-order reduction is on, which skips schedules that no node or client can distinguish.
    pub(super) is_reduced: bool,
    /// The number of initial steps that are explored without partial-order reduction. This lets each shard enumerate
    /// the same prefixes without coordination.
    pub(super) split: usize,
}

/// The local states in which a node waits only for messages. A timeout in such a state has no effect.
#[derive(Default)]
pub(super) struct IdleStates(Mutex<BTreeSet<(Place, u64)>>);

impl IdleStates {
    /// Records the state before the last step of `trace`, which must be a timeout that had no effect.
    pub(super) fn record(&self, trace: &Trace) {
        let last = trace.executed.last().expect("a schedule ends in a timeout");
        let state = match last.effect.place {
            Place::Everywhere => trace.states[trace.executed.len() - 1],
            _ => last.local_state,
        };
        let mut states = self.0.lock().expect("recording a state does not panic");
        states.insert((last.effect.place, state));
    }

    fn contains(&self, place: Place, state: u64) -> bool {
        let states = self.0.lock().expect("recording a state does not panic");
        states.contains(&(place, state))
    }
}

impl Limits {
    /// Returns whether every possible step is explored in the state after `at` steps.
    pub(super) fn explores_all_steps(&self, at: usize) -> bool {
        !self.is_reduced || at < self.split
    }

    /// Returns the branches to explore in the state after `at` steps, regardless of any races.
    ///
    /// An optional step at a node is tried before each other step at that node, and at the end of the schedule. Other
    /// positions need not be tried, because the optional step would commute with the step that follows it.
    pub(super) fn branches(
        &self,
        trace: &Trace,
        at: usize,
        possible: &[Step],
        idle_states: &IdleStates,
    ) -> Vec<Step> {
        let explores_all_steps = self.explores_all_steps(at);
        let next: Vec<Step> = match trace.executed.get(at) {
            Some(executed) if !explores_all_steps => vec![executed.effect.step],
            // Consider every possible step. If this schedule was abandoned here, other schedules continue with each of
            // them.
            _ => possible.to_vec(),
        };
        let is_complete = at == trace.executed.len() && trace.end == Some(End::Complete);
        let concerns = |node: &usize| {
            explores_all_steps || is_complete || next.iter().any(|step| self.concerns(*step, *node))
        };
        let nodes: Vec<usize> = (0..self.nodes).filter(concerns).collect();
        let count_used = |is_kind: fn(&Step) -> bool| {
            let steps = trace.executed[..at]
                .iter()
                .map(|executed| executed.effect.step);
            steps.filter(is_kind).count()
        };
        let mut branches = match explores_all_steps {
            true => possible.to_vec(),
            false => Vec::new(),
        };
        if count_used(|step| matches!(step, Step::Timeout(_))) < self.timeouts {
            branches.extend(self.timeouts(trace, at, &nodes, idle_states));
        }
        if count_used(|step| matches!(step, Step::Crash(_))) < self.crashes {
            branches.extend(nodes.iter().copied().map(Step::Crash));
        }
        let packets = next
            .iter()
            .filter_map(|step| step.packet_between(self.nodes));
        let packets: Vec<Packet> = packets.collect();
        if count_used(|step| matches!(step, Step::Drop(_))) < self.losses {
            branches.extend(packets.iter().copied().map(Step::Drop));
        }
        if count_used(|step| matches!(step, Step::Copy(_))) < self.copies {
            branches.extend(packets.iter().copied().map(Step::Copy));
        }
        branches
    }

    /// Returns whether a step can affect a node.
    fn concerns(&self, step: Step, node: usize) -> bool {
        let place = step.place(self.nodes, self.has_shared_clock);
        [Place::Node(node), Place::Everywhere].contains(&place)
    }

    fn timeouts(
        &self,
        trace: &Trace,
        at: usize,
        nodes: &[usize],
        idle_states: &IdleStates,
    ) -> Vec<Step> {
        if self.has_shared_clock {
            let is_silent = idle_states.contains(Place::Everywhere, trace.states[at]);
            return Vec::from_iter((!is_silent).then_some(Step::Timeout(0)));
        }
        let is_silent = |node: usize| {
            let place = Place::Node(node);
            let state = match trace.executed.get(at) {
                Some(next) if next.effect.place == place => Some(next.local_state),
                Some(_) => None,
                None => Some(trace.local_states.get(&place).copied().unwrap_or_default()),
            };
            state.is_some_and(|state| idle_states.contains(place, state))
        };
        let timeouts = nodes.iter().filter(|&&node| !is_silent(node));
        timeouts.copied().map(Step::Timeout).collect()
    }
}
