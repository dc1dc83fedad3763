//! The state that a node keeps for its link to each peer.
//!
//! Each message carries a *timestamp*, which is the sender's uptime in milliseconds. The receiver *confirms* a message
//! by echoing the timestamp. The echo also lets the sender measure the round-trip time. If a confirmation is overdue,
//! the sender sends a *probe*, which is a message that requests an immediate answer.
//!
//! Each node publishes *items* (broadcast values) by appending them to its *log*, and the links replicate these logs.
//! The nodes form a star around a *hub*, which forwards items in periodic batches called *rounds*.

use std::collections::BTreeMap;
use std::ops::{Index, IndexMut};
use std::time::Duration;

use tokio::time::Instant;

use crate::delta::{ReceiveState, SendState};
use crate::gossip::Header;
use crate::rtt::Rtt;

/// The state of the link to one peer.
#[derive(Default)]
pub(crate) struct Link {
    /// The peer's incarnation number, from its latest message. It changes when the peer restarts.
    pub(crate) incarnation: Option<u32>,
    /// Tracks which of this node's items the peer already has.
    pub(crate) outgoing: SendState,
    /// Tracks which of the peer's items this node already has.
    pub(crate) incoming: ReceiveState,
    /// The version of this node's logs at the time of the last message to the peer. The version increases whenever the
    /// logs change.
    pub(crate) last_sent_version: u64,
    /// The node that the peer uses as its hub, or `None` if the peer has not reported a hub yet.
    pub(crate) hub: Option<usize>,
    /// When the peer last reported its hub.
    pub(crate) hub_reported_at: Option<Instant>,
    pub(crate) rtt: Rtt,
    /// The peer's latest timestamp, and when it arrived.
    pub(crate) last_received_timestamp: Option<(u64, Instant)>,
    /// The latest timestamp sent to the peer, or 0 if there is none.
    pub(crate) last_sent_timestamp: u64,
    /// The latest timestamp whose round-trip time has been measured.
    last_measured_timestamp: u64,
    /// The sent messages that the peer has not confirmed yet.
    pub(crate) unconfirmed: Option<UnconfirmedMessages>,
    /// The received messages that this node has not confirmed yet.
    pub(crate) owed_confirmation: Option<OwedConfirmation>,
    /// Whether this node owes the peer an immediate answer, for example to a probe.
    pub(crate) is_answer_owed: bool,
    /// When to request missing items from the peer, or `None` if no request is scheduled.
    pub(crate) repair_request_at: Option<Instant>,
    /// The time of the peer's latest confirmation. A confirmation proves that the link works in both directions.
    pub(crate) last_confirmed_at: Option<Instant>,
    pub(crate) state: PeerState,
}

/// The links to all peers. Links are allocated lazily, because a node in a large cluster exchanges messages with only a
/// few peers.
#[derive(Default)]
pub(crate) struct Links {
    by_peer: BTreeMap<usize, Link>,
    default_link: Link,
}

impl Links {
    /// Returns the link to a peer if the link is already allocated. Unlike mutable indexing, this never allocates a
    /// link.
    pub(crate) fn get_allocated_mut(&mut self, peer: usize) -> Option<&mut Link> {
        self.by_peer.get_mut(&peer)
    }

    /// Returns the peers whose links have been allocated. The first mutable access allocates a link.
    pub(crate) fn peers_with_link_state(&self) -> impl Iterator<Item = usize> {
        self.by_peer.keys().copied()
    }
}

impl Index<usize> for Links {
    type Output = Link;

    fn index(&self, peer: usize) -> &Link {
        self.by_peer.get(&peer).unwrap_or(&self.default_link)
    }
}

impl IndexMut<usize> for Links {
    fn index_mut(&mut self, peer: usize) -> &mut Link {
        self.by_peer.entry(peer).or_default()
    }
}

/// A peer's reachability, according to this node's failure detector.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum PeerState {
    /// The peer is responding, as far as this node knows.
    #[default]
    Responsive,
    /// The peer's confirmation is overdue. Until the peer answers, this node sends it nothing but probes.
    Probing,
    /// The peer did not answer the probes.
    Suspected(Suspicion),
}

/// Records when a peer became suspected, and when to probe it again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Suspicion {
    pub(crate) since: Instant,
    /// The earliest time of the next probe.
    pub(crate) next_probe_at: Instant,
}

impl Suspicion {
    /// Creates a suspicion that begins now.
    pub(crate) fn new(now: Instant) -> Self {
        let suspicion = Self {
            since: now,
            next_probe_at: now,
        };
        suspicion.with_next_probe(now)
    }

    /// Returns a copy with the next probe scheduled. The delay is 1/20 of the time since the suspicion began, but at
    /// least 0.8 s and at most 10 s. This node therefore notices the end of a short outage quickly, and wastes few
    /// messages on a dead peer.
    pub(crate) fn with_next_probe(self, now: Instant) -> Self {
        const MIN_DELAY: Duration = Duration::from_millis(800);
        const MAX_DELAY: Duration = Duration::from_secs(10);
        let delay = (now - self.since) / 20;
        Self {
            next_probe_at: now + delay.clamp(MIN_DELAY, MAX_DELAY),
            ..self
        }
    }
}

/// Tracks the sent messages that the peer has not confirmed yet.
#[derive(Clone, Copy, Debug)]
pub(crate) struct UnconfirmedMessages {
    /// The timestamps of the first and the last unconfirmed message.
    first_timestamp: u64,
    last_timestamp: u64,
    /// When this node began to wait for the confirmation of the first unconfirmed message.
    pub(crate) first_at: Instant,
    /// When the last unconfirmed message was sent.
    pub(crate) last_at: Instant,
    /// When the hub's round should bring the confirmation of the first message. A hub sends its confirmations as part
    /// of its rounds. The value is `None` if the peer is not this node's hub, or if the time is unknown.
    pub(crate) round_at: Option<Instant>,
    /// The number of unanswered probes.
    pub(crate) probe_count: u32,
    /// When the last probe was sent.
    pub(crate) last_probe_at: Instant,
}

/// Tracks the received messages that this node has not confirmed yet. The fields are the arrival times of the first and
/// the last such message.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OwedConfirmation {
    pub(crate) first_at: Instant,
    pub(crate) last_at: Instant,
}

impl Link {
    /// Returns the suspicion, if the peer is suspected.
    pub(crate) fn suspicion(&self) -> Option<Suspicion> {
        match self.state {
            PeerState::Suspected(suspicion) => Some(suspicion),
            PeerState::Responsive | PeerState::Probing => None,
        }
    }

    /// Returns whether the peer is suspected.
    pub(crate) fn is_suspected(&self) -> bool {
        self.suspicion().is_some()
    }

    /// Returns whether a probe to the peer is still unanswered.
    pub(crate) fn has_unanswered_probe(&self) -> bool {
        self.unconfirmed
            .is_some_and(|unconfirmed| unconfirmed.probe_count > 0)
    }

    /// Records the incarnation and the timestamp (`header.at`) of a received message. Returns false if the message is
    /// outdated, because a later message from the same incarnation has already arrived.
    pub(crate) fn record_timestamp(&mut self, header: &Header, now: Instant) -> bool {
        let previous = self.incarnation.replace(header.incarnation);
        if previous.is_some_and(|previous| previous != header.incarnation) {
            self.outgoing = SendState::for_restarted_peer();
            self.incoming = ReceiveState::default();
        } else if self
            .last_received_timestamp
            .is_some_and(|(latest_timestamp, _)| latest_timestamp > header.at)
        {
            return false;
        }
        self.last_received_timestamp = Some((header.at, now));
        true
    }

    /// Returns the timestamp for a message that is sent now. Timestamps are unique per link.
    pub(crate) fn next_timestamp(&mut self, now_ms: u64) -> u64 {
        self.last_sent_timestamp = now_ms.max(self.last_sent_timestamp + 1);
        self.last_sent_timestamp
    }

    /// Computes a round-trip time in milliseconds from an echoed timestamp. `held_ms` is how long the peer waited
    /// before it echoed the timestamp.
    ///
    /// The peer echoes the same timestamp until it receives a newer message. To avoid duplicate measurements, this
    /// returns `None` if the same or a later timestamp has already been measured.
    pub(crate) fn measure_rtt_ms(
        &mut self,
        timestamp: u64,
        held_ms: u64,
        now_ms: u64,
    ) -> Option<f64> {
        if timestamp <= self.last_measured_timestamp || timestamp > self.last_sent_timestamp {
            return None;
        }
        let rtt_ms = now_ms.checked_sub(timestamp.checked_add(held_ms)?)?;
        self.last_measured_timestamp = timestamp;
        Some(rtt_ms as f64)
    }

    /// Records that the message with this timestamp needs a confirmation. If no earlier message is unconfirmed,
    /// `round_at` is stored as [`UnconfirmedMessages::round_at`].
    pub(crate) fn expect_confirmation(
        &mut self,
        timestamp: u64,
        is_probe: bool,
        round_at: Option<Instant>,
        now: Instant,
    ) {
        let unconfirmed = self.unconfirmed.get_or_insert(UnconfirmedMessages {
            first_timestamp: timestamp,
            last_timestamp: timestamp,
            first_at: now,
            last_at: now,
            round_at,
            probe_count: 0,
            last_probe_at: now,
        });
        (unconfirmed.last_timestamp, unconfirmed.last_at) = (timestamp, now);
        if is_probe {
            unconfirmed.probe_count += 1;
            unconfirmed.last_probe_at = now;
        }
    }

    /// Records that the peer has confirmed the message with this timestamp.
    pub(crate) fn record_confirmation(&mut self, timestamp: u64, now: Instant) {
        let Some(unconfirmed) = &mut self.unconfirmed else {
            return;
        };
        if timestamp < unconfirmed.first_timestamp || timestamp > self.last_sent_timestamp {
            return;
        }
        self.last_confirmed_at = Some(now);
        self.state = PeerState::Responsive;
        if timestamp >= unconfirmed.last_timestamp {
            self.unconfirmed = None;
        } else {
            (unconfirmed.first_timestamp, unconfirmed.first_at) = (timestamp + 1, now);
            (unconfirmed.round_at, unconfirmed.probe_count) = (None, 0);
        }
    }

    /// Records that the peer is waiting for a confirmation.
    pub(crate) fn owe_confirmation(&mut self, now: Instant) {
        let owed_confirmation = self.owed_confirmation.get_or_insert(OwedConfirmation {
            first_at: now,
            last_at: now,
        });
        owed_confirmation.last_at = now;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header(incarnation: u32, timestamp: u64) -> Header {
        Header {
            incarnation,
            at: timestamp,
            ..Header::default()
        }
    }

    #[test]
    fn reordered_message_is_outdated() {
        let (mut link, now) = (Link::default(), Instant::now());
        assert!(link.record_timestamp(&header(1, 20), now));
        assert!(!link.record_timestamp(&header(1, 10), now));
        assert_eq!(link.last_received_timestamp, Some((20, now)));
    }

    #[test]
    fn restarted_peer_may_send_lower_timestamps() {
        let (mut link, now) = (Link::default(), Instant::now());
        let origin = crate::Origin {
            node: 1,
            incarnation: 1,
        };
        assert!(link.record_timestamp(&header(1, 20), now));
        link.outgoing.reported_items.raise(origin, 7);
        assert!(link.record_timestamp(&header(2, 3), now));
        assert!(
            link.outgoing.reported_items.is_empty(),
            "a restarted peer has lost all its items"
        );
    }

    #[test]
    fn repeated_echo_is_measured_once() {
        let mut link = Link::default();
        let timestamp = link.next_timestamp(100);
        assert_eq!(link.measure_rtt_ms(timestamp, 50, 350), Some(200.0));
        assert_eq!(link.measure_rtt_ms(timestamp, 450, 850), None);
    }
}
