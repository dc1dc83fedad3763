//! Failure detection and failover. The nodes form a star, and the node at its center is the *hub*. The values that the
//! nodes disseminate are called *items*. If the hub becomes unresponsive, this node chooses a new hub.
//!
//! A *confirmation* is an acknowledgement, and a *probe* is a message that requests an immediate answer. If a peer does
//! not confirm a message, this node probes the peer twice. If neither probe is confirmed, the peer is *suspected* until
//! it confirms a message again. This node may keep probing a suspected peer periodically.
//!
//! Each node has a fixed rank, and higher-ranked nodes are preferred as hubs. A node *precedes* all nodes that rank
//! below it. A large cluster is divided into groups, each with its own hub. The highest-ranked of these hubs is the
//! *root*, and serves as the hub of the other hubs.

use std::time::Duration;

use tokio::time::Instant;

use crate::gossip::ExpectedReply;
use crate::link::{PeerState, Suspicion};
use crate::log::Item;
use crate::star::{StarNode, is_due};

/// How long the hub is assumed to be reachable after its latest confirmation.
const CONFIRMATION_VALID_FOR: Duration = Duration::from_secs(2);

impl<T: Item> StarNode<T> {
    /// Marks a peer as suspected. If the peer was this node's hub, switches to a new hub.
    pub(crate) fn suspect(&mut self, peer: usize, now: Instant) {
        let previous_hub = self.hub();
        let link = &mut self.links[peer];
        link.repair_request_at = None;
        link.state = PeerState::Suspected(Suspicion::new(now));
        self.choose_hub();
        self.record_topology_change();
        if peer == previous_hub {
            self.switch_to_next_hub(now);
        }
    }

    /// Switches to the next hub candidate, after the previous hub has become unreachable. That candidate may be
    /// unreachable too, so each consecutive failure doubles the number of candidates that are probed at once.
    fn switch_to_next_hub(&mut self, now: Instant) {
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
        // The timetable says when the previous hub sends its messages, so it no longer applies.
        self.discard_timetable();
        self.schedule_send_to_hub(now);
    }

    /// Completes a change of hub, for example after a higher-ranked hub has become reachable again. Sends the new hub
    /// the items that it lacks, and notifies the previous hub.
    pub(crate) fn finish_hub_change(&mut self, previous_hub: usize, now: Instant) {
        // Backdate the arrival time of the unsent items. They then appear to have waited already, and are sent soon.
        self.uplink.waiting_since = now.checked_sub(self.assumed_wait_after_reconnect());
        self.send_missing_items(self.hub(), ExpectedReply::Confirmation, now);
        if previous_hub != self.me {
            self.send_header_only(previous_hub, now);
        }
        self.discard_timetable();
    }

    /// Probes this node's hub if a peer appears to have failed over to another hub. The peer, `from`, has just sent a
    /// message to this node.
    ///
    /// There are two signs of a failover:
    ///
    /// - The peer acts as a hub, although this node's hub has a higher rank.
    /// - The peer has chosen this node as its hub, although this node is not a hub.
    ///
    /// In both cases, the peer cannot reach this node's hub, so that hub may be down.
    pub(crate) fn probe_hub_if_peer_failed_over(&mut self, from: usize, now: Instant) {
        let hub = self.hub();
        let sender_hub = self.hub_of(from);
        let in_same_group = |a, b| self.groups.in_same_group(a, b);
        let sender_is_hub =
            sender_hub == from || in_same_group(from, self.me) && !in_same_group(sender_hub, from);
        let sender_is_rival_hub =
            sender_is_hub && self.groups.precedes(hub, from) && hub != self.me;
        // In a large cluster, this node sends messages so rarely that it may be slow to notice a dead hub. A peer that
        // notices earlier switches to the next hub candidate, which may be this node.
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
            // This message requests an immediate answer, so it serves as the probe.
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
    /// A lower-ranked peer is probed if this node would be the peer's hub after a reconnection. A higher-ranked peer is
    /// probed in any of three cases:
    ///
    /// - This node's hub does not rank above this node.
    /// - This node's hub uses the peer as its own hub, so the peer is evidently alive.
    /// - This node is acting as the hub of the peer's group.
    pub(crate) fn next_suspect_probe_at(&self, peer: usize) -> Option<Instant> {
        let suspicion = self.links[peer].suspicion()?;
        let hub = self.hub();
        let should_probe = if self.groups.precedes(peer, self.me) {
            let is_in_same_group = self.groups.in_same_group(peer, self.me);
            !self.groups.precedes(hub, self.me)
                || self.hub_of(hub) == peer
                || is_in_same_group && self.is_hub()
        } else {
            self.is_responsible_for(peer)
        };
        should_probe.then_some(suspicion.next_probe_at)
    }
}
