//! One node's logs, and the two ways in which they are replicated: a fast path, and the repairs behind it.

use tokio::time::Instant;

use crate::direct::Direct;
use crate::gossip::{Gossip, Outbox};
use crate::layout::{Layout, MAX_STAR_SIZE};
use crate::logs::{Item, Logs, Origin};
use crate::protocol::{Arrival, Protocol};
use crate::reassembly::Reassembly;
use crate::repair::Repair;
use crate::rtt::Rtt;
use crate::scale::GroupHub;
use crate::star::{Hub, Leaf, Link, Star};
use crate::state::State;
use crate::windows::Windows;

/// The whole state of a node. It has no clock and no network, so a test can drive it directly. Its owner reports events,
/// collects the outgoing messages, and polls again no later than [`Replica::next_deadline`]. Deadlines are computed from
/// the state, so no timer has to be canceled.
pub(crate) struct Replica<T: Item> {
    pub(crate) origin: Origin,
    pub(crate) state: State<T>,
    node_count: usize,
    protocol: Box<dyn Protocol<T>>,
    repair: Repair,
    reassembly: Reassembly<T>,
}

impl<T: Item> Replica<T> {
    /// Creates a node that starts with `logs`. It lists them to its neighbors, which ask for the values that they lack.
    pub(crate) fn new(
        origin: Origin,
        logs: Logs<T>,
        node_count: usize,
        windows: Windows,
        now: Instant,
    ) -> Self {
        let me = origin.node;
        let round = windows.round;
        let layout = Layout::new(node_count);
        let has_groups = node_count > MAX_STAR_SIZE && windows.direct.is_none();
        let hub_of = |node: usize| match layout.group(node).start {
            first if has_groups && first != node => Some(first),
            _ => (node != 0).then_some(0),
        };
        let hub = hub_of(me);
        let leaves = Vec::from_iter((0..node_count).filter(|&node| hub_of(node) == Some(me)));
        let links = hub.iter().chain(&leaves);
        let state = State {
            hub,
            links: links
                .map(|&peer| {
                    (
                        peer,
                        Link::new(Some(peer) == hub, round, logs.version(), now),
                    )
                })
                .collect(),
            logs,
            is_stranded: false,
            rtt: Rtt::default(),
            outbox: Vec::new(),
            started_at: now,
        };
        let protocol: Box<dyn Protocol<T>> = match windows.direct {
            Some(window) => {
                let star = star(hub, leaves, windows, now);
                Box::new(Direct::new(star, origin, node_count, window))
            }
            None if has_groups && layout.group(me).start == me => Box::new(GroupHub::new(
                me,
                layout,
                windows,
                state.logs.version(),
                now,
            )),
            None => Box::new(star(hub, leaves, windows, now)),
        };
        Self {
            origin,
            repair: Repair::new(me, node_count, round, &state, now),
            state,
            node_count,
            protocol,
            reassembly: Reassembly::new(),
        }
    }

    pub(crate) fn publish(&mut self, value: T, now: Instant) {
        self.state.logs.push(self.origin, value);
        self.protocol.on_new_values(&self.state, now);
        self.repair.on_new_value(true, now);
    }

    /// Handles a message, and returns the values that are new to this node. Ignores values from outside the cluster.
    pub(crate) fn receive(
        &mut self,
        from: usize,
        mut gossip: Gossip<T>,
        now: Instant,
    ) -> Vec<(Origin, T)> {
        let state = &mut self.state;
        gossip.runs.retain(|run| run.origin.node < self.node_count);
        let carried = gossip.carried();
        self.reassembly.receive(from, &mut gossip, &state.logs);
        let values = state.logs.merge_runs(gossip.runs);
        if !values.is_empty() {
            self.repair.on_new_value(false, now);
        }
        if let Some(sync) = gossip.sync {
            self.repair.receive(from, &sync, state, now);
            if !carried.is_empty() {
                // The hub probably lacks them too.
                self.protocol.on_new_values(state, now);
            }
            return values;
        }

        let link = state.links.get_mut(&from);
        let head = if link.is_some() {
            gossip.batch.as_deref()
        } else {
            None
        };
        if let Some((link, head)) = link.zip(head)
            && let Some(rtt) = link.receive(head, &carried, &state.logs, now)
        {
            state.rtt.add(rtt, now);
        }
        let arrival = Arrival {
            from,
            head,
            carried,
            has_new_values: !values.is_empty(),
        };
        self.protocol.on_arrival(&arrival, state, now);
        values
    }

    /// Does everything that is due, and returns the outgoing messages.
    pub(crate) fn poll(&mut self, now: Instant) -> Outbox<T> {
        self.repair.poll(&mut self.state, now);
        let mut outgoing = std::mem::take(&mut self.state.outbox);
        for (peer, gossip) in &mut outgoing {
            if let Some(sync) = &mut gossip.sync {
                sync.seq = self.state.links.get(peer).map_or(0, Link::sent_count);
                sync.waiting = self.reassembly.progress(*peer, &self.state.logs);
            }
        }
        self.protocol.poll(&mut self.state, now);
        outgoing.append(&mut self.state.outbox);
        outgoing
    }

    /// Returns when to poll next if no event occurs, or `None` if the cluster has no other node.
    pub(crate) fn next_deadline(&self) -> Option<Instant> {
        self.protocol
            .next_deadline(&self.state)
            .into_iter()
            .chain(self.repair.next_deadline(&self.state))
            .min()
    }
}

fn star(hub: Option<usize>, leaves: Vec<usize>, windows: Windows, now: Instant) -> Star {
    match hub {
        Some(hub) => Star::Leaf(Leaf::new(hub, windows.round)),
        None => Star::Hub(Hub::new(leaves, windows, now)),
    }
}
