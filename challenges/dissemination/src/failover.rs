//! Failure detection and failover. An unresponsive peer is suspected and probed periodically. If that peer was this
//! node's hub (the center of the star), this node chooses a new hub.
//!
//! A *probe* is a message that requests an immediate answer. A peer that fails to confirm a message and two probes is
//! suspected until it confirms a message again.
//!
//! Nodes are ranked in the order in which they become hubs, so a higher-ranked node is a preferred hub. A large cluster
//! is divided into groups, each with its own hub. Those hubs use the highest-ranked hub, the *root*, as their own hub.

use std::time::Duration;

use tokio::time::Instant;

use crate::gossip::ExpectedReply;
use crate::link::{PeerState, Suspicion};
use crate::log::Item;
use crate::star::{StarNode, is_due};

/// How long a confirmation counts as evidence that the hub is reachable.
const CONFIRMATION_VALID_FOR: Duration = Duration::from_secs(2);

impl<T: Item> StarNode<T> {
    /// Marks a peer as suspected until it answers.
    pub(crate) fn suspect(&mut self, peer: usize, now: Instant) {
        let previous_hub = self.hub();
        let link = &mut self.links[peer];
        link.repair_request_at = None;
        link.state = PeerState::Suspected(Suspicion::new(now));
        self.choose_hub();
        self.record_topology_change();
        if peer == previous_hub {
            self.follow_next_hub(now);
        }
    }

    /// Replaces an unreachable hub with the next candidate. That candidate may be unreachable too, so the number of
    /// candidates probed at once doubles with each consecutive failure.
    fn follow_next_hub(&mut self, now: Instant) {
        let probe_count = 1 << self.consecutive_hub_failures.min(10);
        self.consecutive_hub_failures += 1;
        let candidates = self.groups.candidates(self.me);
        let candidates = candidates.filter(|&peer| !self.links[peer].is_suspected());
        let candidates: Vec<usize> = candidates.take(probe_count).collect();
        for candidate in candidates {
            if !self.links[candidate].has_unanswered_probe() {
                self.links[candidate].state = PeerState::Probing;
                self.send_probe(candidate, now);
            }
        }
        self.discard_timetable();
        self.schedule_send_to_hub(now);
    }

    /// Completes the switch to a newly chosen hub, such as a preferred hub that has become reachable again. Sends the
    /// new hub the items that it lacks, and notifies the previous hub.
    pub(crate) fn change_hub(&mut self, previous_hub: usize, now: Instant) {
        self.uplink.waiting_since = now.checked_sub(self.assumed_wait_after_reconnect());
        self.send_missing_items(self.hub(), ExpectedReply::Confirmation, now);
        if previous_hub != self.me {
            self.send_state(previous_hub, now);
        }
        self.discard_timetable();
    }

    /// Probes this node's hub if a message shows that its sender, `from`, has failed over: the sender ranks below that
    /// hub but acts as a hub itself, or the sender has chosen this node as its hub. In both cases the sender cannot
    /// reach this node's hub, so the hub may be down.
    pub(crate) fn probe_hub_if_peer_failed_over(&mut self, from: usize, now: Instant) {
        let hub = self.hub();
        let sender_hub = self.hub_of(from);
        let in_same_group = |a, b| self.groups.in_same_group(a, b);
        let sender_is_hub =
            sender_hub == from || in_same_group(from, self.me) && !in_same_group(sender_hub, from);
        let sender_is_rival_hub =
            sender_is_hub && self.groups.precedes(hub, from) && hub != self.me;
        // In a large cluster, a node sends so rarely that it may be slow to notice a dead hub. A peer that has already
        // noticed switches to the next candidate, which may be this node.
        let sender_failed_over_to_me =
            self.groups.has_multiple_groups() && sender_hub == self.me && !self.is_hub();
        let link = &self.links[hub];
        let valid_until = link
            .last_confirmed_at
            .map(|confirmed_at| confirmed_at + CONFIRMATION_VALID_FOR);
        if (sender_is_rival_hub || sender_failed_over_to_me)
            && valid_until.is_none_or(|expiry| expiry < now)
            && !link.has_unanswered_probe()
        {
            self.send_missing_items(hub, ExpectedReply::Answer, now);
        }
    }

    /// Probes a suspected peer, if a probe is due.
    pub(crate) fn probe_suspect_if_due(&mut self, peer: usize, now: Instant) {
        if !is_due(self.next_suspect_probe_at(peer), now) {
            return;
        }
        self.send_probe(peer, now);
        let link = &mut self.links[peer];
        if let PeerState::Suspected(suspicion) = link.state {
            link.state = PeerState::Suspected(suspicion.with_next_probe(now));
        }
    }

    /// Returns the time at which to probe a suspected peer, or `None` if this node does not probe that peer.
    ///
    /// A lower-ranked peer is probed if this node would act as its hub. A higher-ranked peer is probed in three cases:
    /// this node has no higher-ranked hub, the peer is the hub of this node's hub (so it is evidently alive), or this
    /// node is the hub of the peer's group.
    pub(crate) fn next_suspect_probe_at(&self, peer: usize) -> Option<Instant> {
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
        should_probe.then_some(suspicion.next_probe_at)
    }
}
