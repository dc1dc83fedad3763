//! Limits on the optional steps of a schedule: crashes, timeouts, and lost or duplicated messages.
//!
//! A schedule is a sequence of steps. Its other steps deliver messages and invoke operations. A step is *enabled* if it
//! can happen next.

use std::collections::BTreeSet;
use std::sync::Mutex;

use super::step::{Location, PacketId, Step};
use super::trace::{EndReason, Trace};

/// The maximum number of optional steps of each kind, together with the cluster size and the search options.
#[derive(Clone, Debug, Default)]
pub(super) struct Limits {
    pub(super) nodes: usize,
    pub(super) crashes: usize,
    pub(super) timeouts: usize,
    pub(super) losses: usize,
    pub(super) duplicates: usize,
    pub(super) has_shared_clock: bool,
    /// Whether partial-order reduction is enabled. It skips schedules that no node or client can distinguish.
    pub(super) uses_reduction: bool,
    /// The number of initial steps that are explored without partial-order reduction. This lets each shard (one
    /// machine's part of the search) enumerate the same prefixes without coordination.
    pub(super) unreduced_steps: usize,
}

/// The states in which a node is waiting only for messages, each identified by a hash of the node's past events. A
/// timeout in such a state has no effect.
#[derive(Default)]
pub(super) struct IdleStates(Mutex<BTreeSet<(Location, u64)>>);

impl IdleStates {
    /// Records the state before the last step of `trace`. That step must be a timeout that had no effect.
    pub(super) fn record(&self, trace: &Trace) {
        let last_step = trace
            .executed_steps
            .last()
            .expect("a schedule ends in a timeout");
        let state = match last_step.effect.location {
            Location::Everywhere => trace.states[trace.executed_steps.len() - 1],
            _ => last_step.local_state,
        };
        let mut states = self.0.lock().expect("recording a state does not panic");
        states.insert((last_step.effect.location, state));
    }

    fn contains(&self, location: Location, state: u64) -> bool {
        let states = self.0.lock().expect("recording a state does not panic");
        states.contains(&(location, state))
    }
}

impl Limits {
    /// Returns whether all enabled steps are explored in the state reached after `depth` steps.
    pub(super) fn explores_all_steps(&self, depth: usize) -> bool {
        !self.uses_reduction || depth < self.unreduced_steps
    }

    /// Returns the alternative next steps to explore from the state reached after `depth` steps. Module `races` finds
    /// further alternatives, which reverse the order of two dependent steps.
    ///
    /// An optional step at a node is tried before each other step at that node, and at the end of the schedule. Other
    /// positions need not be tried, because the optional step would commute with the step that follows it.
    pub(super) fn branches(
        &self,
        trace: &Trace,
        depth: usize,
        enabled_steps: &[Step],
        idle_states: &IdleStates,
    ) -> Vec<Step> {
        let explores_all_steps = self.explores_all_steps(depth);
        let next_steps: Vec<Step> = match trace.executed_steps.get(depth) {
            Some(executed_step) if !explores_all_steps => vec![executed_step.effect.step],
            // Consider every enabled step. If this schedule was abandoned here, other schedules continue from here with
            // each of those steps.
            _ => enabled_steps.to_vec(),
        };
        let is_complete =
            depth == trace.executed_steps.len() && trace.end == Some(EndReason::Complete);
        let is_affected = |node: &usize| {
            explores_all_steps
                || is_complete
                || next_steps
                    .iter()
                    .any(|step| self.affects_node(*step, *node))
        };
        let nodes: Vec<usize> = (0..self.nodes).filter(is_affected).collect();
        let count_used = |is_kind: fn(&Step) -> bool| {
            let steps = trace.executed_steps[..depth]
                .iter()
                .map(|executed_step| executed_step.effect.step);
            steps.filter(is_kind).count()
        };
        let mut branches = if explores_all_steps {
            enabled_steps.to_vec()
        } else {
            Vec::new()
        };
        if count_used(|step| matches!(step, Step::Timeout(_))) < self.timeouts {
            branches.extend(self.timeout_steps(trace, depth, &nodes, idle_states));
        }
        if count_used(|step| matches!(step, Step::Crash(_))) < self.crashes {
            branches.extend(nodes.iter().copied().map(Step::Crash));
        }
        let packets = next_steps
            .iter()
            .filter_map(|step| step.packet_between_nodes(self.nodes));
        let packets: Vec<PacketId> = packets.collect();
        if count_used(|step| matches!(step, Step::Drop(_))) < self.losses {
            branches.extend(packets.iter().copied().map(Step::Drop));
        }
        if count_used(|step| matches!(step, Step::Copy(_))) < self.duplicates {
            branches.extend(packets.iter().copied().map(Step::Copy));
        }
        branches
    }

    /// Returns whether a step can affect a node.
    fn affects_node(&self, step: Step, node: usize) -> bool {
        let location = step.location(self.nodes, self.has_shared_clock);
        [Location::Node(node), Location::Everywhere].contains(&location)
    }

    fn timeout_steps(
        &self,
        trace: &Trace,
        depth: usize,
        nodes: &[usize],
        idle_states: &IdleStates,
    ) -> Vec<Step> {
        if self.has_shared_clock {
            let is_idle = idle_states.contains(Location::Everywhere, trace.states[depth]);
            return Vec::from_iter((!is_idle).then_some(Step::Timeout(0)));
        }
        let is_idle = |node: usize| {
            let location = Location::Node(node);
            let state = match trace.executed_steps.get(depth) {
                Some(next_step) if next_step.effect.location == location => {
                    Some(next_step.local_state)
                }
                Some(_) => None,
                None => Some(
                    trace
                        .local_states
                        .get(&location)
                        .copied()
                        .unwrap_or_default(),
                ),
            };
            state.is_some_and(|state| idle_states.contains(location, state))
        };
        let timeouts = nodes.iter().filter(|&&node| !is_idle(node));
        timeouts.copied().map(Step::Timeout).collect()
    }
}
