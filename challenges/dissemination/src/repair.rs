//! Detects lost messages and repairs the losses. Without faults, this adds almost no messages.
//!
//! Nodes replicate *logs* of published *items*. The nodes form a star around a *hub*, which forwards the items in
//! periodic batches called *rounds*. A node *serves* the peers to which it sends rounds. Those peers and the node's own
//! hub are its *neighbors*.
//!
//! Each message carries a range of changes to the sender's logs. If a message is lost, the receiver sees a *gap*
//! between the ranges, and requests the missing items. The loss of the *last* message leaves no gap, so the sender
//! needs a *confirmation* of that message. The receiver confirms a message by echoing the message's timestamp. This
//! also confirms all earlier messages.
//!
//! Confirmations are piggybacked on other messages. When a link goes idle, the receiver sends one standalone
//! confirmation. If a confirmation is overdue, the sender sends a *probe*, which requests an immediate reply called an
//! *answer*. A peer that ignores the probes is *suspected* of being unreachable.

use std::time::Duration;

use tokio::time::Instant;

use crate::gossip::ExpectedReply;
use crate::link::PeerState;
use crate::log::Item;
use crate::star::{Level, StarNode, is_due};

/// The longest time that a node may delay a confirmation on a busy link.
const MAX_CONFIRMATION_DELAY: Duration = Duration::from_millis(2500);

/// How long a node keeps waiting for an overdue round from its hub.
const ROUND_GRACE_PERIOD: Duration = Duration::from_millis(50);

/// A peer is suspected once it has left this many probes unanswered.
const MAX_UNANSWERED_PROBES: u32 = 2;

impl<T: Item> StarNode<T> {
    /// Schedules a request for missing items if the peer's messages have gaps. The items may just be arriving out of
    /// order, so the request is normally delayed by the link's jitter. If `has_more` is true, the peer has not sent all
    /// of its items yet, and the request is due immediately.
    pub(crate) fn schedule_gap_repair(&mut self, from: usize, has_more: bool, now: Instant) {
        let has_gaps = self.links[from].incoming.has_gaps();
        if !has_gaps && self.links[from].repair_request_at.is_none() {
            return;
        }
        let jitter = self.rtt(from).jitter();
        let link = &mut self.links[from];
        if !has_gaps {
            link.repair_request_at = None;
        } else if has_more {
            link.repair_request_at = Some(now);
        } else {
            link.repair_request_at.get_or_insert(now + jitter);
        }
    }

    /// Sends the peer an answer, a request for missing items, or both in one message. In each case, the message also
    /// carries any items that the peer lacks. Does nothing if neither an answer nor a request is due.
    pub(crate) fn answer_or_request_if_due(&mut self, peer: usize, now: Instant) {
        if !is_due(self.answer_or_request_due_at(peer), now) {
            return;
        }
        let link = &mut self.links[peer];
        // Check the gaps again, because another peer may have sent the missing items.
        link.incoming.close_gaps(&self.logs);
        let owes_answer = std::mem::take(&mut link.is_answer_owed);
        let lacks_items = link.repair_request_at.take().is_some() && link.incoming.has_gaps();
        if !owes_answer && !lacks_items {
            return;
        }
        let expected_reply = if lacks_items || link.is_suspected() {
            ExpectedReply::Answer
        } else {
            ExpectedReply::Nothing
        };
        self.send_missing_items(peer, expected_reply, now);
    }

    /// Returns the time at which an answer or a request to the peer is due, or `None` if neither is needed.
    pub(crate) fn answer_or_request_due_at(&self, peer: usize) -> Option<Instant> {
        let link = &self.links[peer];
        if link.is_answer_owed {
            // An answer is due immediately, so any time in the past will do.
            return Some(self.start);
        }
        let may_request = !link.is_suspected() && !link.has_unanswered_probe();
        link.repair_request_at.filter(|_| may_request)
    }

    /// Sends a standalone confirmation, if no other message has carried the confirmation in time.
    pub(crate) fn send_confirmation_if_due(&mut self, peer: usize, now: Instant) {
        if !is_due(self.send_confirmation_at(peer), now) {
            return;
        }
        if !self.is_neighbor(peer) {
            return self.send_header_only(peer, now);
        }
        // In a large cluster, a confirmation to the hub doubles as a probe. Such a confirmation is usually due because
        // the hub's rounds have stopped, so the hub may be dead. Without the probe, this node would not notice until it
        // next published an item, and nodes in a large cluster publish rarely.
        let expected_reply = if self.groups.has_multiple_groups() && peer == self.hub() {
            ExpectedReply::Answer
        } else {
            ExpectedReply::Nothing
        };
        self.send_missing_items(peer, expected_reply, now);
    }

    /// Returns the time at which to send the peer a standalone confirmation, or `None` if no such message is needed.
    ///
    /// If the peer receives this node's rounds, the next round carries the confirmation instead. If the peer is this
    /// node's hub, the confirmation is due when the link goes idle, or after [`MAX_CONFIRMATION_DELAY`] on a busy link.
    pub(crate) fn send_confirmation_at(&self, peer: usize) -> Option<Instant> {
        let owed_confirmation = self.links[peer].owed_confirmation?;
        if self.serves(peer) {
            return None;
        }
        if peer != self.hub() {
            // The peer either wrongly believes that it is this node's hub, or has just been replaced as the hub.
            // Confirm immediately, because the confirmation tells the peer which hub this node uses.
            return Some(owed_confirmation.last_at);
        }
        let idle_at = owed_confirmation.last_at + self.idle_timeout(peer);
        Some(idle_at.min(owed_confirmation.first_at + MAX_CONFIRMATION_DELAY))
    }

    /// Returns how long a link must go without messages to count as idle. The timeout is the interval between rounds
    /// (`windows.round`), plus a margin.
    fn idle_timeout(&self, peer: usize) -> Duration {
        self.windows.round + self.rtt(peer).jitter() + ROUND_GRACE_PERIOD
    }

    /// Returns the deadline for the peer's confirmation. Returns `None` if the peer has confirmed every message or is
    /// already suspected.
    ///
    /// The peer must answer a probe within the round-trip timeout. For any other message, the deadline depends on the
    /// peer. If the peer is this node's hub, it must confirm the message in its next round. Other peers must confirm
    /// the message once the link goes idle.
    pub(crate) fn peer_confirmation_deadline(&self, peer: usize) -> Option<Instant> {
        let link = &self.links[peer];
        let unconfirmed = link.unconfirmed.filter(|_| !link.is_suspected())?;
        let (rtt, idle_timeout) = (self.rtt(peer), self.idle_timeout(peer));
        if unconfirmed.probe_count > 0 {
            return Some(unconfirmed.last_probe_at + rtt.timeout());
        }
        if peer != self.hub() {
            let idle_at = unconfirmed.last_at + idle_timeout;
            let confirmation_due_at = idle_at.min(unconfirmed.first_at + MAX_CONFIRMATION_DELAY);
            return Some(confirmation_due_at + rtt.timeout());
        }
        // `round_at` is the expected arrival time of the round that carries the confirmation, if that time is known.
        Some(match unconfirmed.round_at {
            Some(round_at) => round_at + rtt.slack(),
            None => unconfirmed.first_at + idle_timeout + rtt.timeout(),
        })
    }

    /// Probes a peer whose confirmation is overdue, or suspects the peer if it has not answered the earlier probes.
    pub(crate) fn probe_or_suspect_if_due(&mut self, peer: usize, now: Instant) {
        if !is_due(self.peer_confirmation_deadline(peer), now) {
            return;
        }
        let link = &mut self.links[peer];
        link.state = PeerState::Probing;
        match link
            .unconfirmed
            .map_or(0, |unconfirmed| unconfirmed.probe_count)
        {
            0 => {
                // A message may have been lost, so resend the unconfirmed items.
                link.outgoing.rewind();
                self.send_missing_items(peer, ExpectedReply::Answer, now);
            }
            probe_count if probe_count < MAX_UNANSWERED_PROBES => self.send_probe(peer, now),
            _ => self.suspect(peer, now),
        }
    }

    /// Sends a *hello* if it is due. A hello is the first probe that a node sends after startup. From the answer, a
    /// restarted node learns which items other nodes hold. The hello goes to this node's hub, or to another node if
    /// this node is the hub.
    pub(crate) fn send_hello_if_due(&mut self, now: Instant) {
        if !is_due(self.hello_at, now) {
            return;
        }
        self.hello_at = None;
        let hub = Some(self.hub()).filter(|&hub| hub != self.me);
        let first_peer = || self.peers().next();
        // A large cluster has one hub per group of nodes, and these hubs form a star around a *root* hub. A non-root
        // hub also sends a hello to its *successor*. The successor is the second node of the group, and takes over as
        // the hub whenever the first node is down.
        let successor = self.groups.nodes_in_group_of(self.me).nth(1);
        let successor = successor.filter(|_| self.is_non_root_hub());
        for peer in hub.or_else(first_peer).into_iter().chain(successor) {
            self.send_missing_items(peer, ExpectedReply::Answer, now);
        }
    }

    /// Probes every *silent* neighbor. A neighbor is silent if it has never reported which items it holds.
    ///
    /// A hello alone is not enough, because the node that receives the hello may be down or may have restarted too. In
    /// an idle cluster, the nodes that still have the items would then never notice this node's restart.
    pub(crate) fn probe_silent_neighbors(&mut self, now: Instant) {
        if !is_due(self.neighbor_probe_at(), now) {
            return;
        }
        self.has_new_neighbors = false;
        // Skip a neighbor that has unconfirmed messages. It will be probed anyway if it fails to confirm them.
        let needs_probe = |&peer: &usize| {
            let link = &self.links[peer];
            peer != self.me && !link.incoming.has_reported_logs && link.unconfirmed.is_none()
        };
        let neighbors = self
            .served_peers(Level::Group)
            .chain(self.served_peers(Level::Hubs));
        let silent_neighbors: Vec<usize> =
            neighbors.chain([self.hub()]).filter(needs_probe).collect();
        for peer in silent_neighbors {
            self.send_probe(peer, now);
        }
    }
}
