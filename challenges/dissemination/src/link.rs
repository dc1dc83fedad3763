//! A node's state about its peers.

use std::collections::BTreeMap;
use std::ops::{Index, IndexMut};
use std::time::Duration;

use tokio::time::Instant;

use crate::delta::{Incoming, Outgoing};
use crate::gossip::Head;
use crate::rtt::Rtt;

/// One peer, as seen from this node.
#[derive(Default)]
pub(crate) struct Link {
    /// The incarnation of the peer that sent the latest message.
    pub(crate) incarnation: Option<u32>,
    /// How much of this node's logs the peer holds, and vice versa.
    pub(crate) outgoing: Outgoing,
    pub(crate) incoming: Incoming,
    /// The version of this node's logs when the peer was last sent a message.
    pub(crate) last_sent_version: u64,
    /// The hub that the peer follows, and when the peer last reported it.
    pub(crate) hub: Option<usize>,
    pub(crate) hub_reported_at: Option<Instant>,
    pub(crate) rtt: Rtt,
    /// The peer's latest timestamp, and when it arrived.
    pub(crate) stamp_received: Option<(u64, Instant)>,
    /// The latest timestamp sent to the peer, or 0 if there is none.
    pub(crate) stamp_sent: u64,
    /// The latest timestamp whose round-trip time has been measured.
    stamp_measured: u64,
    /// Messages to the peer that are not confirmed yet.
    pub(crate) unconfirmed: Option<Unconfirmed>,
    /// Messages from the peer that this node has not confirmed yet.
    pub(crate) owed: Option<OwedConfirmation>,
    /// Whether the peer waits for an answer.
    pub(crate) answer_owed: bool,
    /// When to request missing items from the peer.
    pub(crate) ask_at: Option<Instant>,
    /// The last time the peer confirmed something, so that both directions worked.
    pub(crate) confirmed: Option<Instant>,
    pub(crate) state: State,
}

/// The links to all peers. A link without any state takes no memory, since a node of a large
/// cluster exchanges messages with few of the others.
#[derive(Default)]
pub(crate) struct Links {
    used: BTreeMap<usize, Link>,
    unused: Link,
}

impl Links {
    /// Returns the link to a peer, if it has been used.
    pub(crate) fn get_used_mut(&mut self, peer: usize) -> Option<&mut Link> {
        self.used.get_mut(&peer)
    }

    /// Returns the peers whose links have been used.
    pub(crate) fn used(&self) -> impl Iterator<Item = usize> {
        self.used.keys().copied()
    }
}

impl Index<usize> for Links {
    type Output = Link;

    fn index(&self, peer: usize) -> &Link {
        self.used.get(&peer).unwrap_or(&self.unused)
    }
}

impl IndexMut<usize> for Links {
    fn index_mut(&mut self, peer: usize) -> &mut Link {
        self.used.entry(peer).or_default()
    }
}

/// Whether a peer can be reached.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum State {
    /// The peer answers, as far as this node knows.
    #[default]
    Open,
    /// The peer is late. It is sent only questions (requests for an immediate answer) until it answers one.
    Questioned,
    /// The peer left its questions unanswered.
    Suspected(Suspicion),
}

/// The probing state of a peer that is suspected because it does not answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Suspicion {
    pub(crate) since: Instant,
    /// The earliest time at which the peer is tried again.
    pub(crate) probe_at: Instant,
}

impl Suspicion {
    /// Creates a suspicion that begins now.
    pub(crate) fn new(now: Instant) -> Self {
        let suspicion = Self {
            since: now,
            probe_at: now,
        };
        suspicion.probed(now)
    }

    /// Returns the suspicion after an unanswered probe. The delay until the next probe is a twentieth of the outage so
    /// far, within bounds. The time to notice a recovery is thus proportional to the length of the outage, and a dead
    /// peer costs few messages.
    pub(crate) fn probed(self, now: Instant) -> Self {
        const SHORTEST: Duration = Duration::from_millis(800);
        const LONGEST: Duration = Duration::from_secs(10);
        let pause = (now - self.since) / 20;
        Self {
            probe_at: now + pause.clamp(SHORTEST, LONGEST),
            ..self
        }
    }
}

/// The messages sent to a peer that it has not confirmed yet.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Unconfirmed {
    /// The timestamps of the first and the last unconfirmed message.
    first: u64,
    last: u64,
    pub(crate) first_at: Instant,
    pub(crate) last_at: Instant,
    /// The expected arrival of the hub's round that confirms the first message, if known.
    pub(crate) round_at: Option<Instant>,
    /// The number of unconfirmed questions, and when the last one was sent.
    pub(crate) questions: u32,
    pub(crate) asked_at: Instant,
}

/// Messages that this node has to confirm.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OwedConfirmation {
    pub(crate) first_at: Instant,
    pub(crate) last_at: Instant,
}

impl Link {
    /// Returns the suspicion, if the peer is suspected.
    pub(crate) fn suspicion(&self) -> Option<Suspicion> {
        match self.state {
            State::Suspected(suspicion) => Some(suspicion),
            State::Open | State::Questioned => None,
        }
    }

    /// Returns whether the peer is suspected.
    pub(crate) fn is_suspected(&self) -> bool {
        self.suspicion().is_some()
    }

    /// Returns whether a question to the peer is still unanswered.
    pub(crate) fn has_open_question(&self) -> bool {
        self.unconfirmed
            .is_some_and(|unconfirmed| unconfirmed.questions > 0)
    }

    /// Records a message's incarnation and timestamp. Returns false if the message is outdated, because a later message
    /// from the same incarnation has already arrived.
    pub(crate) fn record_stamp(&mut self, head: &Head, now: Instant) -> bool {
        let previous = self.incarnation.replace(head.incarnation);
        if previous.is_some_and(|previous| previous != head.incarnation) {
            self.outgoing = Outgoing::of_restarted_peer();
            self.incoming = Incoming::default();
        } else if self.stamp_received.is_some_and(|(at, _)| at > head.at) {
            return false;
        }
        self.stamp_received = Some((head.at, now));
        true
    }

    /// Returns the timestamp for a message that is sent now. Timestamps are unique per link.
    pub(crate) fn next_stamp(&mut self, now_ms: u64) -> u64 {
        self.stamp_sent = now_ms.max(self.stamp_sent + 1);
        self.stamp_sent
    }

    /// Returns the round-trip time in milliseconds of the message with this timestamp, which the peer echoed after
    /// `held_ms`. Returns `None` if this or a later timestamp has already been measured, since the peer repeats an echo
    /// until a newer message arrives.
    pub(crate) fn measure(&mut self, stamp: u64, held_ms: u64, now_ms: u64) -> Option<f64> {
        if stamp <= self.stamp_measured || stamp > self.stamp_sent {
            return None;
        }
        let rtt_ms = now_ms.checked_sub(stamp.checked_add(held_ms)?)?;
        self.stamp_measured = stamp;
        Some(rtt_ms as f64)
    }

    /// Records that a message with this timestamp needs a confirmation.
    pub(crate) fn expect_confirmation(
        &mut self,
        stamp: u64,
        question: bool,
        round_at: Option<Instant>,
        now: Instant,
    ) {
        let unconfirmed = self.unconfirmed.get_or_insert(Unconfirmed {
            first: stamp,
            last: stamp,
            first_at: now,
            last_at: now,
            round_at,
            questions: 0,
            asked_at: now,
        });
        (unconfirmed.last, unconfirmed.last_at) = (stamp, now);
        if question {
            unconfirmed.questions += 1;
            unconfirmed.asked_at = now;
        }
    }

    /// Handles the confirmation that the message with this timestamp has arrived.
    pub(crate) fn confirm(&mut self, stamp: u64, now: Instant) {
        let Some(unconfirmed) = &mut self.unconfirmed else {
            return;
        };
        if stamp < unconfirmed.first || stamp > self.stamp_sent {
            return;
        }
        self.confirmed = Some(now);
        self.state = State::Open;
        if stamp >= unconfirmed.last {
            self.unconfirmed = None;
        } else {
            (unconfirmed.first, unconfirmed.first_at) = (stamp + 1, now);
            (unconfirmed.round_at, unconfirmed.questions) = (None, 0);
        }
    }

    /// Records that the peer waits for a confirmation.
    pub(crate) fn owe_confirmation(&mut self, now: Instant) {
        let owed = self.owed.get_or_insert(OwedConfirmation {
            first_at: now,
            last_at: now,
        });
        owed.last_at = now;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn head(incarnation: u32, at: u64) -> Head {
        Head {
            incarnation,
            at,
            ..Head::default()
        }
    }

    #[test]
    fn message_overtaken_by_a_later_one_is_outdated() {
        let (mut link, now) = (Link::default(), Instant::now());
        assert!(link.record_stamp(&head(1, 20), now));
        assert!(!link.record_stamp(&head(1, 10), now));
        assert_eq!(link.stamp_received, Some((20, now)));
    }

    #[test]
    fn restarted_peer_may_reuse_smaller_stamps() {
        let (mut link, now) = (Link::default(), Instant::now());
        let origin = crate::Origin {
            node: 1,
            incarnation: 1,
        };
        assert!(link.record_stamp(&head(1, 20), now));
        link.outgoing.reported.raise(origin, 7);
        assert!(link.record_stamp(&head(2, 3), now));
        assert!(
            link.outgoing.reported.is_empty(),
            "a restarted peer holds nothing"
        );
    }

    #[test]
    fn repeated_echo_is_measured_once() {
        let mut link = Link::default();
        let stamp = link.next_stamp(100);
        assert_eq!(link.measure(stamp, 50, 350), Some(200.0));
        assert_eq!(link.measure(stamp, 450, 850), None);
    }
}
