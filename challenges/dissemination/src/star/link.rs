//! Layer 2: a reliable link to one peer. It repairs every loss, and adds almost no messages if there is none.
//!
//! A lost message leaves a gap in the deltas, so the receiver asks for the missing values. Only the loss of the *last*
//! message leaves no gap. The receiver therefore *acknowledges* the latest message by echoing its timestamp, if possible
//! in a message that it sends anyway. If the acknowledgement is overdue, the sender *probes* the peer. A peer that
//! ignores two probes is *suspected*, until it acknowledges a message again.
//!
//! A link decides *when* to send, and [`super::delta`] decides *what*. The failure detector is
//! `Link::next_timeout`.

use std::time::Duration;

use tokio::time::Instant;

use super::delta::{Incoming, MAX_VALUES, Outgoing};
use super::message::{Header, Message, Wants};
use super::rtt::Rtt;
use crate::logs::{Item, Logs, Origin, Vector};
use crate::timing::{backoff, to_ms};

/// A peer is suspected once it has left this many probes unanswered.
const MAX_PROBES: u32 = 2;

/// The maximum number of values to send to a peer that has not yet reported what it holds. More values are only listed,
/// or a restarted hub would send its whole state back to nodes that already have it.
const MAX_UNSOLICITED_VALUES: u64 = 64;

/// The state of the link to one peer.
pub(crate) struct Link {
    outgoing: Outgoing,
    incoming: Incoming,
    /// This node's version when it last sent a message.
    announced_version: u64,

    /// The time from which this node's timestamps count.
    started_at: Instant,
    last_sent_timestamp: u64,
    last_measured_timestamp: u64,
    /// The peer's latest timestamp, and when it arrived.
    last_received: Option<(u64, Instant)>,
    rtt: Rtt,

    unacked: Option<Unacked>,
    suspected_since: Option<Instant>,

    /// When the messages arrived that this node has yet to acknowledge.
    owed_ack: Option<Span>,
    /// When the probe arrived that this node has yet to answer.
    owed_answer: Option<Instant>,
    /// When this node noticed a gap that it has not asked about yet.
    gap_noticed_at: Option<Instant>,
}

/// The sent messages that the peer has yet to acknowledge.
#[derive(Clone, Copy)]
struct Unacked {
    first_timestamp: u64,
    last_timestamp: u64,
    sent: Span,
    probe_count: u32,
    last_probe_at: Instant,
    /// Whether this node has given up waiting, and has sent a probe instead.
    is_overdue: bool,
}

/// The times of the first and the last of some messages.
#[derive(Clone, Copy)]
struct Span {
    first: Instant,
    last: Instant,
}

impl Span {
    fn at(now: Instant) -> Self {
        Self {
            first: now,
            last: now,
        }
    }

    fn ack_due_at(self, delay: AckDelay) -> Instant {
        (self.last + delay.idle).min(self.first + delay.max)
    }
}

/// How long an acknowledgement may wait for a message to carry it.
#[derive(Clone, Copy)]
pub(crate) struct AckDelay {
    /// The limit, counted from the last unacknowledged message.
    pub(crate) idle: Duration,
    /// The limit, counted from the first unacknowledged message.
    pub(crate) max: Duration,
}

impl AckDelay {
    pub(crate) const fn fixed(delay: Duration) -> Self {
        Self {
            idle: delay,
            max: delay,
        }
    }
}

/// The settings of a link, which depend on the roles of the two nodes.
pub(crate) struct Policy<'a> {
    pub(crate) rtt: &'a Rtt,
    /// How long this node delays an acknowledgement, or `None` if a message is certain to carry it in time.
    pub(crate) own_ack: Option<AckDelay>,
    pub(crate) peer_ack: AckDelay,
    /// Whether to keep probing the peer while it is suspected.
    pub(crate) retries_suspect: bool,
}

/// What a link needs its owner to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Action {
    /// Call [`Link::send`], to acknowledge, to answer, or to ask for missing values.
    Send,
    /// Call [`Link::probe`].
    Probe,
    /// Call [`Link::send`] and ask for an answer, because the peer has never reported what it holds.
    Hello,
    /// Call [`Link::suspect`].
    Suspect,
}

/// What a link has learned from a message.
pub(crate) struct Receipt {
    /// Whether no later message has overtaken this one.
    pub(crate) is_latest: bool,
    pub(crate) answers_probe: bool,
    pub(crate) rtt_sample: Option<Duration>,
    /// The shortest recent round trip before this message.
    pub(crate) usual_rtt: Option<Duration>,
}

impl Link {
    pub(crate) fn new(started_at: Instant) -> Self {
        Self {
            outgoing: Outgoing::default(),
            incoming: Incoming::default(),
            announced_version: 0,
            started_at,
            last_sent_timestamp: 0,
            last_measured_timestamp: 0,
            last_received: None,
            rtt: Rtt::default(),
            unacked: None,
            suspected_since: None,
            owed_ack: None,
            owed_answer: None,
            gap_noticed_at: None,
        }
    }

    /// Returns a message with the values that the peer lacks. It wants the reply that the caller or the link needs,
    /// whichever is more.
    pub(crate) fn send<T: Item>(
        &mut self,
        caller_wants: Wants,
        logs: &Logs<T>,
        now: Instant,
    ) -> Message<T> {
        let link_wants = self.needed_reply(logs);
        let may_carry_values = self.incoming.has_full_report()
            || self.outgoing.unsent_count(logs) <= MAX_UNSOLICITED_VALUES;
        let limit = if may_carry_values { MAX_VALUES } else { 0 };
        let delta = self.outgoing.next_delta(logs, limit);
        self.owed_answer = None;
        self.finish(delta, caller_wants.max(link_wants), logs, now)
    }

    /// Returns the reply that this link needs to its next message.
    fn needed_reply<T: Item>(&self, logs: &Logs<T>) -> Wants {
        let must_ask_for_values = self.incoming.has_gaps() && !self.is_probing();
        if self.is_suspected() || must_ask_for_values {
            Wants::Answer
        } else if self.has_unsent_values(logs) {
            Wants::Ack
        } else {
            Wants::Nothing
        }
    }

    /// Returns a probe without values. It lists whatever the peer may have missed, so that the peer can ask for it.
    pub(crate) fn probe<T: Item>(&mut self, logs: &Logs<T>, now: Instant) -> Message<T> {
        if let Some(unacked) = &mut self.unacked {
            unacked.is_overdue = true;
        }
        self.finish(self.outgoing.summary(logs), Wants::Answer, logs, now)
    }

    /// Adds the link's fields to a delta, and starts to wait for the reply.
    fn finish<T: Item>(
        &mut self,
        mut message: Message<T>,
        wants: Wants,
        logs: &Logs<T>,
        now: Instant,
    ) -> Message<T> {
        let timestamp = to_ms(now - self.started_at).max(self.last_sent_timestamp + 1);
        self.last_sent_timestamp = timestamp;
        self.announced_version = logs.version();
        self.owed_ack = None;
        let head = &mut message.head;
        head.ack = self.incoming.received();
        head.at = timestamp;
        head.echo = self
            .last_received
            .map(|(timestamp, arrival)| (timestamp, to_ms(now - arrival)));
        head.wants = wants;
        if wants == Wants::Nothing {
            return message;
        }
        let unacked = self.unacked.get_or_insert(Unacked {
            first_timestamp: timestamp,
            last_timestamp: timestamp,
            sent: Span::at(now),
            probe_count: 0,
            last_probe_at: now,
            is_overdue: false,
        });
        unacked.last_timestamp = timestamp;
        unacked.sent.last = now;
        if wants == Wants::Answer {
            unacked.probe_count += 1;
            unacked.last_probe_at = now;
            self.gap_noticed_at = None;
            // Some values of a gap may have arrived. List them, so that the answer can leave them out.
            for origin in self.incoming.origins_with_gaps() {
                head.have.raise(origin, logs.highest_value_number(origin));
            }
        }
        message
    }

    /// Handles the header of a message. `values` are the values that the message carried or listed. The carried values
    /// must already be in `logs`.
    pub(crate) fn receive<T: Item>(
        &mut self,
        head: &Header,
        values: Vector,
        logs: &Logs<T>,
        now: Instant,
    ) -> Receipt {
        let is_latest = self
            .last_received
            .is_none_or(|(latest, _)| latest <= head.at);
        if is_latest {
            self.last_received = Some((head.at, now));
        }
        self.outgoing.record_report(head.ack, &values, logs);
        if let Some(versions) = head.versions {
            self.incoming.record_delta(versions, values, logs);
        }
        if self.incoming.has_gaps() {
            self.gap_noticed_at.get_or_insert(now);
        }
        match head.wants {
            Wants::Nothing => {}
            Wants::Ack => self.owed_ack.get_or_insert(Span::at(now)).last = now,
            Wants::Answer => {
                self.owed_answer = Some(now);
                if is_latest {
                    self.outgoing.rewind(head.ack);
                    for (origin, upto) in head.waiting.entries() {
                        self.outgoing.assume_sent(origin, upto);
                    }
                }
            }
        }
        let was_probing = self.is_probing();
        let usual_rtt = self.rtt.shortest();
        let rtt_sample = head
            .echo
            .and_then(|(timestamp, held_ms)| self.record_echo(timestamp, held_ms, now));
        Receipt {
            is_latest,
            answers_probe: was_probing && !self.is_probing(),
            rtt_sample,
            usual_rtt,
        }
    }

    /// Records that the peer received the message with this timestamp, `held_ms` before it replied. Returns the round
    /// trip, unless the echo is not new.
    fn record_echo(&mut self, timestamp: u64, held_ms: u64, now: Instant) -> Option<Duration> {
        if timestamp <= self.last_measured_timestamp || timestamp > self.last_sent_timestamp {
            return None;
        }
        self.last_measured_timestamp = timestamp;
        if let Some(unacked) = &mut self.unacked
            && timestamp >= unacked.first_timestamp
        {
            self.suspected_since = None;
            if timestamp >= unacked.last_timestamp {
                self.unacked = None;
            } else {
                unacked.first_timestamp = timestamp + 1;
                unacked.sent.first = now;
                unacked.probe_count = 0;
                unacked.is_overdue = false;
            }
        }
        let elapsed_ms = to_ms(now - self.started_at).saturating_sub(timestamp);
        let sample = Duration::from_millis(elapsed_ms.saturating_sub(held_ms));
        self.rtt.add(sample);
        Some(sample)
    }

    /// Returns the next action and its time, or `None` if the link is idle.
    pub(crate) fn next_action(&self, policy: &Policy) -> Option<(Instant, Action)> {
        let ack_at = self
            .owed_ack
            .zip(policy.own_ack)
            .map(|(owed, delay)| owed.ack_due_at(delay));
        // The missing message may only have been overtaken, so give it time to arrive.
        let request_at = match self.gap_noticed_at {
            Some(noticed_at) if !self.is_probing() => Some(noticed_at + policy.rtt.variation()),
            _ => None,
        };
        let send_at = [self.owed_answer, ack_at, request_at]
            .into_iter()
            .flatten()
            .min();
        send_at
            .map(|at| (at, Action::Send))
            .into_iter()
            .chain(self.next_timeout(policy))
            .min()
    }

    /// Returns what to do, and when, if the peer stays silent.
    fn next_timeout(&self, policy: &Policy) -> Option<(Instant, Action)> {
        let unacked = self.unacked?;
        if let Some(since) = self.suspected_since {
            let last_try = unacked.last_probe_at.max(since);
            let retry = (last_try + backoff(last_try - since), Action::Probe);
            return policy.retries_suspect.then_some(retry);
        }
        let (reply_due_at, action) = match unacked.probe_count {
            0 => (unacked.sent.ack_due_at(policy.peer_ack), Action::Probe),
            1..MAX_PROBES => (unacked.last_probe_at, Action::Probe),
            _ => (unacked.last_probe_at, Action::Suspect),
        };
        Some((reply_due_at + policy.rtt.timeout(), action))
    }

    pub(crate) fn suspect(&mut self, now: Instant) {
        self.suspected_since = Some(now);
    }

    /// Closes the gaps whose values have arrived from other peers.
    pub(crate) fn close_gaps<T: Item>(&mut self, logs: &Logs<T>) {
        self.incoming.close_gaps(logs);
        if !self.incoming.has_gaps() {
            self.gap_noticed_at = None;
        }
    }

    /// Forgets which values the two nodes have exchanged, so that the next delta covers everything.
    pub(crate) fn reset(&mut self) {
        self.outgoing = Outgoing::default();
        self.incoming = Incoming::default();
        self.announced_version = 0;
        self.last_received = None;
    }

    /// Records that an origin's values up to number `upto` reach the peer by another route.
    pub(crate) fn assume_sent(&mut self, origin: Origin, upto: u64) {
        self.outgoing.assume_sent(origin, upto);
    }

    /// Returns whether this node holds a value that it has yet to send to the peer.
    pub(crate) fn has_unsent_values<T: Item>(&self, logs: &Logs<T>) -> bool {
        self.outgoing.unsent_count(logs) > 0
    }

    /// Returns whether the logs have changed since the last message, or an acknowledgement is owed.
    pub(crate) fn needs_round<T: Item>(&self, logs: &Logs<T>) -> bool {
        self.announced_version < logs.version() || self.owed_ack.is_some()
    }

    /// Returns whether the peer has never reported what it holds, and no reply from it is expected.
    pub(crate) fn is_unexplored(&self) -> bool {
        !self.incoming.has_full_report() && self.unacked.is_none()
    }

    /// Returns whether no message has arrived for `duration`.
    pub(crate) fn is_quiet_for(&self, duration: Duration, now: Instant) -> bool {
        self.last_received
            .is_none_or(|(_, arrival)| arrival + duration <= now)
    }

    /// Returns whether a probe is unanswered. That is always the case if the peer is suspected.
    pub(crate) fn is_probing(&self) -> bool {
        self.unacked.is_some_and(|unacked| unacked.probe_count > 0)
    }

    /// Returns whether the peer is being probed because it has not acknowledged an earlier message.
    pub(crate) fn is_overdue(&self) -> bool {
        self.unacked.is_some_and(|unacked| unacked.is_overdue)
    }

    pub(crate) fn is_suspected(&self) -> bool {
        self.suspected_since.is_some()
    }

    pub(crate) fn suspected_since(&self) -> Option<Instant> {
        self.suspected_since
    }

    pub(crate) fn rtt(&self) -> &Rtt {
        &self.rtt
    }
}

#[cfg(test)]
mod tests;
