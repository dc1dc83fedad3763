//! What a node does while its hub does not answer in time: it exchanges values with its peers.
//!
//! It first pings all of them at once, so it does not matter how many are down. The ping carries the values that the hub
//! may lack. From then on it asks two peers per *turn*:
//!
//! - Its *partner* is the best peer that has answered: one that the hub serves, or else the first in the list of nodes.
//!   The nodes on one side of a partition choose the same partner, so a value reaches them all in two turns.
//! - The other peer changes every turn. It connects nodes that have different partners, and finds the end of a fault.
//!
//! The hub may be slow and still receive. A node that has no better partner than itself therefore also sends the hub the
//! values of each turn.
//!
//! If the partner fails too, the node pings everybody again. Without a partner it repeats that while the cluster is quiet,
//! because an idle peer would not notice a fault, and so would never ping this node.

use std::cmp::Reverse;
use std::time::Duration;

use tokio::time::Instant;

use super::requests::{Kind, Requests};
use crate::gossip::Gossip;
use crate::logs::Item;
use crate::state::State;
use crate::timing::{ACTIVE, GOSSIP_INTERVAL, backoff};

/// The state of a stranded node.
pub(super) struct Stranded {
    me: usize,
    partner: Option<Candidate>,
    /// Whether the next turn pings all peers.
    pings_all: bool,
    /// The position in the list of peers of the one that was last asked in turn.
    position: usize,
    last_turn_at: Option<Instant>,
    last_new_value_at: Instant,
    /// The version of the logs at the last turn.
    shared_version: u64,
}

/// A peer that has answered in time. The better one compares as greater.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    is_served: bool,
    node: Reverse<usize>,
}

impl Stranded {
    /// Creates the state of node `me`, whose hub may lack the values after `shared_version`.
    pub(super) fn new(me: usize, shared_version: u64, now: Instant) -> Self {
        Self {
            me,
            partner: None,
            pings_all: true,
            position: me,
            last_turn_at: None,
            last_new_value_at: now,
            shared_version,
        }
    }

    pub(super) fn is_partner(&self, peer: usize) -> bool {
        self.partner.is_some_and(|partner| partner.node.0 == peer)
    }

    /// Records a new value. After a quiet period the peers ask rarely, so the value's origin tells them all.
    pub(super) fn on_new_value(&mut self, is_own: bool, now: Instant) {
        self.pings_all |= is_own && now > self.last_new_value_at + ACTIVE;
        self.last_new_value_at = now;
    }

    /// Records a timely answer. Returns whether the node has just found a partner, which it should ask at once. That
    /// counts as a turn.
    pub(super) fn on_answer(&mut self, peer: usize, is_served: bool, now: Instant) -> bool {
        let is_first = self.partner.is_none();
        if is_first {
            self.last_turn_at = Some(now);
        }
        let candidate = Some(Candidate {
            is_served,
            node: Reverse(peer),
        });
        if self.is_partner(peer) && candidate < self.partner {
            // The partner has lost the hub too, so another peer may be better now.
            self.on_silence(peer);
        }
        self.partner = self.partner.max(candidate);
        is_first
    }

    /// Records that a peer has not answered in time.
    pub(super) fn on_silence(&mut self, peer: usize) {
        if self.is_partner(peer) {
            self.partner = None;
            self.pings_all = true;
        }
    }

    /// Returns the time of the next turn. It waits for the answers to the last one, and backs off in a quiet cluster.
    pub(super) fn next_turn_at(&self, timeout: Duration) -> Instant {
        let Some(last_turn_at) = self.last_turn_at else {
            return self.last_new_value_at;
        };
        let quiet = last_turn_at - self.last_new_value_at;
        let interval = if quiet < ACTIVE {
            GOSSIP_INTERVAL
        } else {
            backoff(quiet)
        };
        last_turn_at + interval.max(timeout)
    }

    /// Asks some of `peers`, and passes on the values that are new since the last turn.
    pub(super) fn take_turn<T: Item>(
        &mut self,
        peers: &[usize],
        requests: &mut Requests,
        state: &mut State<T>,
        now: Instant,
    ) {
        let runs = state
            .logs
            .read_runs(state.logs.starts_since(self.shared_version));
        self.shared_version = state.logs.version();
        self.last_turn_at = Some(now);
        let is_alone = self.partner.is_none() && now > self.last_new_value_at + ACTIVE;
        let (kind, receivers) = if std::mem::take(&mut self.pings_all) || is_alone {
            let others = peers.iter().filter(|&&peer| Some(peer) != state.hub);
            (Kind::Ping, others.copied().collect())
        } else {
            self.position = (self.position + 1) % peers.len();
            let mut receivers = vec![peers[self.position]];
            receivers.extend(self.partner.map(|partner| partner.node.0));
            (Kind::Once, receivers)
        };
        for peer in receivers {
            if !requests.is_waiting_for(peer) {
                requests.ask(peer, kind, runs.clone(), state, now);
            }
        }
        let itself = Candidate {
            is_served: false,
            node: Reverse(self.me),
        };
        if let Some(hub) = state.hub
            && self.partner < Some(itself)
            && !runs.is_empty()
        {
            state.outbox.push((hub, Gossip::of(runs)));
        }
    }
}
