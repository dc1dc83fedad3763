//! An election in which the leader is the first live node in the cluster's list of nodes.
//!
//! Every node sends heartbeats to all other nodes. A node considers a peer *live* if it has recently heard from that
//! peer. This is **wrong**: each side of a partition has its own first live node. It is still wrong if a leader must
//! hear from a majority, because the leader's own heartbeats can be lost meanwhile.

use std::cell::RefCell;
use std::collections::BTreeMap;

use glomers::prelude::*;
use tokio::time::{Instant, sleep};

use super::next_wall_clock_term;
use crate::Term;
use crate::watched::report_election_state;

/// The interval at which every node sends heartbeats to all other nodes.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(400);

/// How long a node waits for a peer's heartbeat before it suspects that the peer has crashed.
pub const SUSPECT_AFTER: Duration = Duration::from_millis(1000);

/// A periodic message that shows that its sender is alive.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Heartbeat {
    /// The sender's term, or `None` if the sender is not the leader.
    pub term: Option<Term>,
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Outgoing {
    FirstLive(Heartbeat),
}

/// A node that treats the first live node in the list as the leader.
pub struct FirstLive {
    state: RefCell<State>,
}

struct State {
    /// This node recognizes a leader only if at least this many nodes are live, counting this node itself.
    quorum: usize,
    /// Each peer's last heartbeat, with its arrival time.
    last_heartbeats: BTreeMap<NodeId, (Instant, Heartbeat)>,
    /// This node's term, or `None` if this node is not the leader.
    term: Option<Term>,
    /// The highest term that this node has started or seen in a heartbeat.
    highest_term: Term,
}

impl FirstLive {
    /// Creates a node that recognizes a leader even if it hears from no other node.
    pub fn new(cx: &Context) -> Self {
        Self::with_quorum(cx, 1)
    }

    /// Creates a node that recognizes a leader only while it hears from a majority.
    pub fn with_majority(cx: &Context) -> Self {
        Self::with_quorum(cx, cx.nodes().len() / 2 + 1)
    }

    fn with_quorum(cx: &Context, quorum: usize) -> Self {
        // All peers count as live at first, as if each had just sent a heartbeat.
        let initial_entry = (Instant::now(), Heartbeat { term: None });
        let peers = cx.peers().iter().cloned();
        Self {
            state: RefCell::new(State {
                quorum,
                last_heartbeats: peers.map(|peer| (peer, initial_entry)).collect(),
                term: None,
                highest_term: 0,
            }),
        }
    }

    /// Returns the leader (the first live node) and its term. Returns `None` if that node has not started a term yet,
    /// or if too few nodes are live.
    pub(crate) fn leader(&self, cx: &Context) -> Option<(NodeId, Term)> {
        let state = &mut *self.state.borrow_mut();
        state.take_over_or_step_down(cx);
        let leader = state.first_live(cx)?;
        let term = match state.last_heartbeats.get(&leader) {
            Some((_, heartbeat)) => heartbeat.term,
            None => state.term,
        };
        Some((leader, term?))
    }

    /// Handles a heartbeat from another node.
    pub(crate) fn receive(&self, cx: &Context, heartbeat: Heartbeat) {
        let state = &mut *self.state.borrow_mut();
        if let Some(entry) = state.last_heartbeats.get_mut(cx.sender()) {
            *entry = (Instant::now(), heartbeat);
            state.highest_term = state.highest_term.max(heartbeat.term.unwrap_or(0));
        }
    }

    /// Sends heartbeats forever. Call this from `Node::background`.
    pub(crate) async fn run(&self, cx: &Context) {
        loop {
            let term = {
                let state = &mut *self.state.borrow_mut();
                state.take_over_or_step_down(cx);
                state.term
            };
            let leader = self.leader(cx);
            let leader_term = leader.as_ref().map_or(0, |(_, term)| *term);
            // Report this node's role to the test harness, which displays it. The `false` means that no election is in
            // progress, because this algorithm never holds elections.
            report_election_state(cx, leader, leader_term, false);
            for peer in cx.peers() {
                cx.send(peer, &Outgoing::FirstLive(Heartbeat { term }));
            }
            sleep(HEARTBEAT_INTERVAL).await;
        }
    }
}

impl State {
    /// Returns the first live node, or `None` if too few are live.
    fn first_live(&self, cx: &Context) -> Option<NodeId> {
        let now = Instant::now();
        let is_live = |node: &&NodeId| match self.last_heartbeats.get(*node) {
            Some((heard_at, _)) => now < *heard_at + SUSPECT_AFTER,
            // Only this node has no entry, and it always counts itself as live.
            None => true,
        };
        let live_nodes: Vec<&NodeId> = cx.nodes().iter().filter(is_live).collect();
        if live_nodes.len() < self.quorum {
            return None;
        }
        live_nodes.first().copied().cloned()
    }

    /// Begins a term if this node has become the first live node, and steps down if it no longer is.
    fn take_over_or_step_down(&mut self, cx: &Context) {
        if self.first_live(cx).as_deref() != Some(cx.id()) {
            self.term = None;
        } else if self.term.is_none() {
            self.highest_term = next_wall_clock_term(cx, self.highest_term);
            self.term = Some(self.highest_term);
        }
    }
}
