//! Failover: a peer that does not answer is suspected, probed, and replaced if it was the hub.
//!
//! A *question* is a message that requests an immediate answer. A peer that ignores a message and two questions is
//! suspected until it confirms a message.

use std::time::Duration;

use tokio::time::Instant;

use crate::gossip::Wants;
use crate::link::{State, Suspicion};
use crate::log::Item;
use crate::star::{Star, is_due};

/// How long a confirmation counts as evidence that the hub is reachable.
const CONFIRMATION_VALID_FOR: Duration = Duration::from_secs(2);

impl<T: Item> Star<T> {
    /// Suspects a peer until it answers.
    pub(crate) fn suspect(&mut self, peer: usize, now: Instant) {
        let previous_hub = self.hub();
        let link = &mut self.links[peer];
        link.ask_at = None;
        link.state = State::Suspected(Suspicion::new(now));
        self.choose_hub();
        self.note_topology_change();
        if peer == previous_hub {
            self.follow_next_hub(now);
        }
    }

    /// Replaces a lost hub with the next candidate. That candidate may be lost too, so the number of candidates
    /// contacted at once doubles with each hub lost in a row.
    fn follow_next_hub(&mut self, now: Instant) {
        let count = 1 << self.hubs_lost.min(10);
        self.hubs_lost += 1;
        let candidates = self.groups.candidates(self.me);
        let candidates = candidates.filter(|&peer| !self.links[peer].is_suspected());
        let candidates: Vec<usize> = candidates.take(count).collect();
        for candidate in candidates {
            if !self.links[candidate].has_open_question() {
                self.links[candidate].state = State::Questioned;
                self.send_question(candidate, now);
            }
        }
        self.discard_timetable();
        self.schedule_send_to_hub(now);
    }

    /// Switches to a preferred hub that has become reachable again, and notifies the previous hub.
    pub(crate) fn change_hub(&mut self, previous_hub: usize, now: Instant) {
        self.uplink.waiting_since = now.checked_sub(self.assumed_wait_after_reconnect());
        self.send_news(self.hub(), Wants::Confirmation, now);
        if previous_hub != self.me {
            self.send_state(previous_hub, now);
        }
        self.discard_timetable();
    }

    /// Checks that this node's hub is alive when a lower-ranked node claims to be a hub or to follow this node. The
    /// sender cannot reach this node's hub, so the hub may be down.
    pub(crate) fn check_hub(&mut self, from: usize, now: Instant) {
        let hub = self.hub();
        let sender_hub = self.hub_of(from);
        let in_same_group = |a, b| self.groups.in_same_group(a, b);
        let is_hub =
            sender_hub == from || in_same_group(from, self.me) && !in_same_group(sender_hub, from);
        let is_rival = is_hub && self.groups.precedes(hub, from) && hub != self.me;
        // In a large cluster, a node sends so rarely that it may be slow to notice a dead hub. A peer that has already
        // noticed follows the hub's successor.
        let is_successor = self.groups.are_multiple() && sender_hub == self.me && !self.is_hub();
        let link = &self.links[hub];
        let valid_until = link.confirmed.map(|at| at + CONFIRMATION_VALID_FOR);
        if (is_rival || is_successor)
            && valid_until.is_none_or(|until| until < now)
            && !link.has_open_question()
        {
            self.send_news(hub, Wants::Answer, now);
        }
    }

    /// Probes a suspected peer, if a probe is due.
    pub(crate) fn probe(&mut self, peer: usize, now: Instant) {
        if !is_due(self.probe_at(peer), now) {
            return;
        }
        self.send_question(peer, now);
        let link = &mut self.links[peer];
        if let State::Suspected(suspicion) = link.state {
            link.state = State::Suspected(suspicion.probed(now));
        }
    }

    /// Returns the time of the next probe. A node probes the suspected nodes that it would serve. It also probes its
    /// hub's hub, which other nodes can evidently reach. A hub also probes all preceding nodes in its group, and the
    /// root probes all preceding nodes in every group.
    pub(crate) fn probe_at(&self, peer: usize) -> Option<Instant> {
        let suspicion = self.links[peer].suspicion()?;
        let hub = self.hub();
        let should_probe = if self.groups.precedes(peer, self.me) {
            let is_in_group = self.groups.in_same_group(peer, self.me);
            !self.groups.precedes(hub, self.me)
                || self.hub_of(hub) == peer
                || is_in_group && self.is_hub()
        } else {
            self.is_responsible_for(peer)
        };
        should_probe.then_some(suspicion.probe_at)
    }
}
