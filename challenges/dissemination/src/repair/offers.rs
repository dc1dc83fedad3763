//! Anti-entropy, which guarantees delivery: all nodes compare their logs again and again, however idle they are.
//!
//! Each node sends one *offer* per [`interval`], to all other nodes in turn. An offer lists what the node holds. Take two
//! running nodes that can exchange messages, and a value that only one of them holds. That node's next offer to the other
//! lists the value, so the other asks for it and receives it. The three messages depend on nothing but the two nodes'
//! logs, so no earlier message or timeout can prevent them. If one is lost, the next turn starts over. Logs only grow, so
//! by induction the value crosses any path of such links. Everything else in this crate only makes delivery faster.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

use crate::logs::{Item, Logs, Vector};
use crate::timing::{MAX_OFFER_INTERVAL, OFFER_SPACING, TRANSIT};

/// Returns the time between two offers of a node.
pub(crate) fn interval(node_count: usize) -> Duration {
    (OFFER_SPACING * node_count as u32).min(MAX_OFFER_INTERVAL)
}

/// The offers that a node sends and receives.
pub(super) struct Offers {
    me: usize,
    node_count: usize,
    /// How long an offered value may take to arrive by the fast path. Without this wait, nearly every offer in a busy
    /// cluster would cause a repair.
    patience: Duration,
    /// The receiver of the last offer.
    last_peer: usize,
    /// When the next offer is due, or `None` if there is no other node.
    next_offer_at: Option<Instant>,
    /// The received offers that listed a missing value, oldest first.
    open: VecDeque<OpenOffer>,
    /// When the last request should have been answered. The next one waits until then. Otherwise a node that resumes after
    /// a pause would be sent all missing values once for each offer that has queued up.
    repair_due_at: Instant,
}

struct OpenOffer {
    from: usize,
    values: Vector,
    ask_at: Instant,
}

impl Offers {
    /// Creates the state of node `me`. `round` is the interval between the rounds of the fast path.
    pub(super) fn new(me: usize, node_count: usize, round: Duration, now: Instant) -> Self {
        Self {
            me,
            node_count,
            patience: round + TRANSIT,
            last_peer: me + node_count / 2,
            next_offer_at: (node_count > 1).then(|| now + interval(node_count)),
            open: VecDeque::new(),
            repair_due_at: now,
        }
    }

    /// Records what a peer holds. Any message that lists that counts as an offer.
    pub(super) fn receive<T: Item>(
        &mut self,
        from: usize,
        holds: &Vector,
        logs: &Logs<T>,
        now: Instant,
    ) {
        let mut values = holds.clone();
        values.retain(|origin, upto| upto > logs.highest_value_number(origin));
        if !values.is_empty() {
            self.open.push_back(OpenOffer {
                from,
                values,
                ask_at: now + self.patience,
            });
        }
    }

    /// Returns the receiver of an offer, if one is due. All nodes start at the same distance, so those that have started
    /// together each receive one offer per interval. They start far away, because the nodes of a group often lack the same
    /// values.
    pub(super) fn poll_receiver(&mut self, now: Instant) -> Option<usize> {
        self.next_offer_at.filter(|&at| at <= now)?;
        self.next_offer_at = Some(now + interval(self.node_count));
        loop {
            self.last_peer = (self.last_peer + 1) % self.node_count;
            if self.last_peer != self.me {
                return Some(self.last_peer);
            }
        }
    }

    /// Returns a peer to ask, because a value that it has offered is overdue.
    pub(super) fn poll_source<T: Item>(&mut self, logs: &Logs<T>, now: Instant) -> Option<usize> {
        while self.next_ask_at().is_some_and(|at| at <= now) {
            let offer = self.open.pop_front()?;
            if !logs.holds(&offer.values) {
                self.open.retain(|other| other.from != offer.from);
                self.postpone(now);
                return Some(offer.from);
            }
        }
        None
    }

    /// Records that values are on their way, so that this node does not ask a second peer for them.
    pub(super) fn postpone(&mut self, now: Instant) {
        self.repair_due_at = now + TRANSIT;
    }

    /// Returns when to poll next if no message arrives.
    pub(super) fn next_deadline(&self) -> Option<Instant> {
        self.next_offer_at
            .into_iter()
            .chain(self.next_ask_at())
            .min()
    }

    fn next_ask_at(&self) -> Option<Instant> {
        Some(self.open.front()?.ask_at.max(self.repair_due_at))
    }
}
