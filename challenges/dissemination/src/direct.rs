//! Direct mode, built on a [`Star`]. A node sends its values straight to all other nodes, so they arrive in one hop.
//!
//! The hub's rounds list the values without carrying them, so a node that has missed one asks the hub for it.

use std::time::Duration;

use tokio::time::Instant;

use crate::gossip::Gossip;
use crate::logs::{Item, Origin};
use crate::protocol::{Arrival, Protocol};
use crate::star::Star;
use crate::state::State;

/// One node in direct mode.
pub(crate) struct Direct {
    star: Star,
    origin: Origin,
    node_count: usize,
    /// How long to collect values before sending them.
    window: Duration,
    send_at: Option<Instant>,
}

impl Direct {
    pub(crate) fn new(star: Star, origin: Origin, node_count: usize, window: Duration) -> Self {
        Self {
            star,
            origin,
            node_count,
            window,
            send_at: None,
        }
    }

    /// Sends this node's new values to the hub in a batch, and to all other nodes without a header.
    fn send_own_values<T: Item>(&mut self, state: &mut State<T>, now: Instant) {
        if let Star::Leaf(leaf) = &mut self.star {
            leaf.send(state, now);
        }
        let bypassed = self.star.bypassed();
        let start = (self.origin, bypassed.get(self.origin));
        bypassed.raise(self.origin, state.logs.highest_value_number(self.origin));
        for runs in state.logs.read_all_runs([start]) {
            let peers = (0..self.node_count)
                .filter(|&peer| peer != self.origin.node && Some(peer) != state.hub);
            state
                .outbox
                .extend(peers.map(|peer| (peer, Gossip::of(runs.clone()))));
        }
    }
}

impl<T: Item> Protocol<T> for Direct {
    fn on_new_values(&mut self, _: &State<T>, now: Instant) {
        self.send_at.get_or_insert(now + self.window);
    }

    fn on_arrival(&mut self, arrival: &Arrival, state: &State<T>, now: Instant) {
        // The sender has sent its own values to all other nodes as well.
        for (origin, upto) in arrival.carried.entries() {
            if origin.node == arrival.from {
                self.star.bypassed().raise(origin, upto);
            }
        }
        self.star.on_arrival(arrival, state, now);
    }

    fn poll(&mut self, state: &mut State<T>, now: Instant) {
        if self.send_at.take_if(|at| *at <= now).is_some() {
            self.send_own_values(state, now);
        }
        self.star.poll(state, now);
    }

    fn next_deadline(&self, state: &State<T>) -> Option<Instant> {
        self.send_at
            .into_iter()
            .chain(self.star.next_deadline(state))
            .min()
    }
}
