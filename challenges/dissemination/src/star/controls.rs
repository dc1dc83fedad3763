//! The controls of a [`Star`] that only [`crate::direct`] and [`crate::scale`] use.

use std::time::Duration;

use tokio::time::Instant;

use super::Star;
use super::message::Wants;
use super::rtt::Rtt;
use crate::logs::{Item, Logs, Origin};
use crate::timing::to_ms;

impl<T: Item> Star<T> {
    /// Records that an origin's values up to number `upto` reach the selected peers by another route. The star then only
    /// lists those values, and a peer that has missed them asks for them.
    pub(crate) fn assume_sent(
        &mut self,
        origin: Origin,
        upto: u64,
        is_selected: impl Fn(usize) -> bool,
    ) {
        for (_, link) in self
            .links
            .iter_mut()
            .filter(|(peer, _)| is_selected(**peer))
        {
            link.assume_sent(origin, upto);
        }
    }

    /// Like [`Star::forward`], but sends the values to the hub now, and tells it when they are due.
    pub(crate) fn forward_at_once(&mut self, due_in: Duration, logs: &Logs<T>, now: Instant) {
        self.rounds.hurry(Some(due_in), now);
        if self.has_values_for_hub(logs) {
            self.send(self.hub(), Wants::Ack, logs, now).due_in = Some(to_ms(due_in));
        }
    }

    /// Moves this node's next scheduled round to a time that depends on the last one.
    pub(crate) fn reschedule_round(&mut self, next_at: impl FnOnce(Instant) -> Instant) {
        self.rounds.reschedule(next_at);
    }

    /// Assumes these round trips until this star has samples of its own.
    pub(crate) fn assume_rtt(&mut self, rtt: &Rtt) {
        if self.rtt.shortest().is_none() {
            self.rtt = rtt.clone();
        }
    }

    /// Stops writing to a peer that has left the star, if `incarnation` is the one that this node knows. Only a node
    /// beyond `node_count` can leave. The hub cannot leave, but it will be suspected.
    pub(crate) fn remove(&mut self, peer: usize, incarnation: Option<u32>) {
        if peer >= self.node_count
            && peer > self.me
            && peer != self.hub()
            && self.incarnations.of(peer) == incarnation
        {
            self.links.remove(&peer);
            self.failover.record_report(peer, peer);
        }
    }
}
