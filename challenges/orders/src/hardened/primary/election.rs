//! The Bully algorithm (Garcia-Molina, 1982). The live node with the highest ID becomes the leader, which the paper
//! calls the *coordinator*. This is **wrong** during a partition: an isolated coordinator keeps leading even after the
//! other nodes elect a new one.
//!
//! When a node suspects that the coordinator has crashed, it sends ELECTION to all *higher* nodes (nodes with higher
//! IDs). If no higher node answers OK in time, the sender becomes the coordinator and announces this to all lower
//! nodes. If a higher node does answer, that node takes over the election.
//!
//! The paper assumes that every live node answers in time. If that assumption is false, the algorithm can elect a new
//! coordinator while the old coordinator is still active.

use std::cell::RefCell;
use std::collections::BTreeMap;

use glomers::prelude::*;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};

/// A number that identifies one coordinator's period of leadership.
type Term = u64;

/// The interval between the coordinator's heartbeats.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(400);

/// How long a node waits for a heartbeat before it suspects that the coordinator has crashed. By then, the node has
/// missed two heartbeats.
const SUSPECT_AFTER: Duration = Duration::from_millis(1000);

/// How long a node waits for an OK before it assumes that all higher nodes have crashed.
const OK_TIMEOUT: Duration = Duration::from_millis(250);

/// After receiving an OK, a node waits this long for a new coordinator. If none announces itself, the node starts
/// another election.
const COORDINATOR_TIMEOUT: Duration = Duration::from_millis(500);

/// The messages of the algorithm.
#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "bully", rename_all = "snake_case")]
pub(crate) enum Message {
    /// The sender is starting an election. Sent to all higher nodes.
    Election,
    /// The reply to `Election`: the sender is alive and takes over the election.
    Ok,
    /// The sender is the coordinator. Sent to all lower nodes.
    Coordinator {
        /// The coordinator's term.
        term: Term,
    },
    /// The coordinator is alive.
    Heartbeat {
        /// The coordinator's term.
        term: Term,
    },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Outgoing {
    Bully(Message),
}

/// A node's current phase.
#[derive(Debug)]
enum Phase {
    /// The node is the coordinator, and sends its next heartbeat at `deadline`.
    Coordinating { term: Term, deadline: Instant },
    /// The node follows a coordinator. If no heartbeat arrives by `deadline`, the node begins an election.
    Following {
        coordinator: NodeId,
        deadline: Instant,
    },
    /// The node has sent ELECTION. If no OK arrives by `deadline`, the node becomes the coordinator.
    Electing { deadline: Instant },
    /// The node has received OK. If no coordinator announces itself by `deadline`, the node begins another election.
    Waiting { deadline: Instant },
}

/// A node that runs the Bully algorithm.
pub(crate) struct Bully {
    /// Each node's position in the node list. A later position counts as a higher ID. Comparing IDs as strings
    /// would put `n10` before `n9`.
    positions: BTreeMap<NodeId, usize>,
    /// This node's position.
    position: usize,
    state: RefCell<State>,
    state_changed: Notify,
}

struct State {
    phase: Phase,
    highest_term: Term,
}

impl Bully {
    /// Creates a node that begins an election as soon as [`run`](Self::run) starts. The algorithm requires an election
    /// whenever a node restarts.
    pub(super) fn new(cx: &Context) -> Self {
        let positions: BTreeMap<NodeId, usize> = cx.nodes().iter().cloned().zip(0..).collect();
        Self {
            position: positions[cx.id()],
            positions,
            state: RefCell::new(State {
                phase: Phase::Waiting {
                    deadline: Instant::now(),
                },
                highest_term: 0,
            }),
            state_changed: Notify::new(),
        }
    }

    /// Returns the coordinator, or `None` during an election.
    pub(super) fn leader(&self, cx: &Context) -> Option<NodeId> {
        match &self.state.borrow().phase {
            Phase::Coordinating { .. } => Some(cx.id().into()),
            Phase::Following { coordinator, .. } => Some(coordinator.clone()),
            Phase::Electing { .. } | Phase::Waiting { .. } => None,
        }
    }

    /// Handles a message from another node.
    pub(super) fn receive(&self, cx: &Context, message: Message) {
        let sender = cx.sender();
        let Some(&position) = self.positions.get(sender) else {
            return;
        };
        let is_sender_higher = position > self.position;
        let state = &mut *self.state.borrow_mut();
        match (message, &state.phase) {
            (Message::Election, phase) => {
                cx.send(sender, &Outgoing::Bully(Message::Ok));
                if !matches!(phase, Phase::Electing { .. } | Phase::Waiting { .. }) {
                    self.hold_election(state, cx);
                }
            }
            (Message::Ok, Phase::Electing { .. }) => {
                let deadline = Instant::now() + COORDINATOR_TIMEOUT;
                state.phase = Phase::Waiting { deadline };
            }
            (Message::Ok, _) => {}
            (Message::Coordinator { term }, _) if is_sender_higher => {
                state.follow_coordinator(sender, term)
            }
            // The sender is a coordinator. Follow it, unless this node already follows a higher coordinator.
            (Message::Heartbeat { term }, phase) if is_sender_higher => {
                let knows_higher_coordinator = match phase {
                    Phase::Following { coordinator, .. } => self.positions[coordinator] > position,
                    _ => false,
                };
                if !knows_higher_coordinator {
                    state.follow_coordinator(sender, term);
                }
            }
            // A lower node claims to be the coordinator. Start an election to replace it.
            (
                Message::Coordinator { term } | Message::Heartbeat { term },
                Phase::Coordinating { .. } | Phase::Following { .. },
            ) => {
                state.highest_term = state.highest_term.max(term);
                self.hold_election(state, cx);
            }
            (Message::Coordinator { term } | Message::Heartbeat { term }, _) => {
                state.highest_term = state.highest_term.max(term);
            }
        }
        self.state_changed.notify_one();
    }

    /// Runs the algorithm's timers. Call this from `Node::background`.
    pub(super) async fn run(&self, cx: &Context) {
        loop {
            cx.show(|| self.displayed_state(cx));
            let deadline = self.state.borrow().phase.deadline();
            tokio::select! {
                biased;
                () = self.state_changed.notified() => {}
                () = sleep_until(deadline) => self.on_timeout(cx),
            }
        }
    }

    /// Returns this node's role, term and coordinator, which Eddy displays.
    fn displayed_state(&self, cx: &Context) -> Value {
        let state = self.state.borrow();
        let role = match state.phase {
            Phase::Coordinating { .. } => "leader",
            Phase::Following { .. } => "follower",
            Phase::Electing { .. } | Phase::Waiting { .. } => "candidate",
        };
        json!({ "role": role, "term": state.highest_term, "leader": self.leader(cx) })
    }

    /// Handles the timeout of the current phase.
    fn on_timeout(&self, cx: &Context) {
        let state = &mut *self.state.borrow_mut();
        match state.phase {
            Phase::Coordinating { term, .. } => {
                let deadline = Instant::now() + HEARTBEAT_INTERVAL;
                state.phase = Phase::Coordinating { term, deadline };
                for peer in cx.peers() {
                    cx.send(peer, &Outgoing::Bully(Message::Heartbeat { term }));
                }
            }
            Phase::Electing { .. } => self.become_coordinator(state, cx),
            Phase::Following { .. } | Phase::Waiting { .. } => self.hold_election(state, cx),
        }
    }

    /// Sends ELECTION to all higher nodes. If there are none, becomes the coordinator at once.
    fn hold_election(&self, state: &mut State, cx: &Context) {
        let higher_nodes = &cx.nodes()[self.position + 1..];
        if higher_nodes.is_empty() {
            return self.become_coordinator(state, cx);
        }
        let deadline = Instant::now() + OK_TIMEOUT;
        state.phase = Phase::Electing { deadline };
        for node in higher_nodes {
            cx.send(node, &Outgoing::Bully(Message::Election));
        }
    }

    /// Becomes the coordinator, and sends COORDINATOR to all lower nodes.
    fn become_coordinator(&self, state: &mut State, cx: &Context) {
        // Terms are not stored. Taking them from the wall clock usually keeps them increasing across a restart.
        let wall_clock = cx.wall_clock().as_millis() as Term;
        let term = wall_clock.max(state.highest_term + 1);
        state.highest_term = term;
        let deadline = Instant::now() + HEARTBEAT_INTERVAL;
        state.phase = Phase::Coordinating { term, deadline };
        for node in &cx.nodes()[..self.position] {
            cx.send(node, &Outgoing::Bully(Message::Coordinator { term }));
        }
    }
}

impl State {
    fn follow_coordinator(&mut self, coordinator: &str, term: Term) {
        self.highest_term = self.highest_term.max(term);
        self.phase = Phase::Following {
            coordinator: coordinator.into(),
            deadline: Instant::now() + SUSPECT_AFTER,
        };
    }
}

impl Phase {
    fn deadline(&self) -> Instant {
        match self {
            Phase::Coordinating { deadline, .. }
            | Phase::Following { deadline, .. }
            | Phase::Electing { deadline }
            | Phase::Waiting { deadline } => *deadline,
        }
    }
}
