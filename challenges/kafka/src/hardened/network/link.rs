//! The connection (*link*) from this node to another node, called the *peer*. A link schedules messages, tracks
//! acknowledgements, and measures how long they take.
//!
//! Messages that request an acknowledgement are numbered consecutively. Other messages have no number.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use tokio::time::Instant;

use crate::hardened::bursts::congestion::{Congestion, Flight, PROBE_INTERVAL};

/// How long data may be held back for batching if no client is waiting for it. This delay bounds the staleness of polls
/// on other nodes.
pub(crate) const BACKGROUND_SEND_DELAY: Duration = Duration::from_millis(100);

/// How long a link may be idle before it sends a heartbeat, which requests an acknowledgement.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(400);

/// How long an acknowledgement may be late before the link *probes* the peer, with heartbeats that ask for an immediate
/// reply. It must exceed `BACKGROUND_SEND_DELAY`, for which a healthy peer may hold an acknowledgement back.
const PROBE_AFTER: Duration = Duration::from_millis(150);

/// The peer is suspected once a message has been unacknowledged for this duration plus two round trips.
/// This node holds back client requests that depend on a suspected peer.
const SUSPECT_AFTER: Duration = Duration::from_millis(300);

/// The peer is steady if it has not lagged for this duration. A node that stalls more often than that stays out of the
/// in-sync replicas. A longer time would leave shards without their last replica for longer after a partition.
const STEADY_AFTER: Duration = Duration::from_secs(5);

/// The maximum amount by which a round-trip sample may exceed the current average. Larger samples are capped.
///
/// The cap matters when a partition or a pause delays an acknowledgement. One sample can raise the average by at most
/// 1/8 of the cap. The lag limit includes two average round trips, so that sample postpones the
/// next failover by at most 2/8 of the cap. With a lower cap, the average would adapt more slowly to a network that
/// really is slow.
const MAX_ROUND_TRIP_EXCESS: Duration = Duration::from_secs(1);

/// The maximum number of unacknowledged messages whose send times are tracked. It covers a few seconds at full
/// load. Beyond that, a round trip appears longer than it was.
const MAX_UNACKED_MESSAGES: usize = 1024;

/// A message that has requested an acknowledgement.
#[derive(Debug)]
struct SentMessage {
    number: u64,
    sent_at: Instant,
    flight: Flight,
}

/// This node's end of the connection to one peer.
#[derive(Debug)]
pub(crate) struct Link {
    /// The peer's incarnation number, which increases on every restart. It is 0 before the peer's first message.
    pub incarnation: u64,
    /// The number of the first incarnation that had the peer's disk. It is also 0 before the peer's first message.
    pub member_since: u64,
    /// The highest message number that this node has received from the peer.
    pub highest_received: u64,
    /// The shards for which the peer may have outdated information about the leader and the replicas.
    pub leaderships_to_send: BTreeSet<usize>,
    /// The quorum delay that the peer last reported.
    pub quorum_delay: Duration,
    pub congestion: Congestion,
    /// The shard whose data goes first in the next batch. Shards take turns while the link is congested.
    pub first_shard: usize,
    /// The number of the latest outgoing message that requested an acknowledgement.
    latest_number: u64,
    unacked_messages: VecDeque<SentMessage>,
    /// When the newest message that the peer has acknowledged was sent.
    acked_through: Option<Instant>,
    /// When the peer last lagged.
    lagged_at: Option<Instant>,
    latest_round_trip: Duration,
    /// The moving average of the round-trip time.
    round_trip: Duration,
    /// The deadline for sending the next message, or `None` if no message is scheduled.
    send_at: Option<Instant>,
    /// The deadline for the peer's reply. It is set only if a client of this node is waiting for that reply.
    reply_deadline: Option<Instant>,
    /// When this node last scheduled a request to the peer or received a request from the peer.
    last_request_at: Option<Instant>,
    heartbeat_at: Instant,
    owes_ack: bool,
}

impl Link {
    /// Creates a link whose first message is due immediately.
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            incarnation: 0,
            member_since: 0,
            highest_received: 0,
            leaderships_to_send: BTreeSet::new(),
            quorum_delay: Duration::ZERO,
            congestion: Congestion::new(now),
            first_shard: 0,
            latest_number: 0,
            unacked_messages: VecDeque::new(),
            acked_through: None,
            lagged_at: None,
            latest_round_trip: Duration::ZERO,
            round_trip: Duration::ZERO,
            send_at: Some(now),
            reply_deadline: None,
            last_request_at: None,
            heartbeat_at: now,
            owes_ack: false,
        }
    }

    /// Resets the link after the peer has restarted.
    pub(crate) fn reset(&mut self, now: Instant) {
        *self = Self {
            latest_number: self.latest_number,
            round_trip: self.round_trip,
            ..Self::new(now)
        };
    }

    /// Schedules a message to be sent no later than `deadline`.
    pub(crate) fn schedule_send_by(&mut self, deadline: Instant) {
        self.send_at = Some(
            self.send_at
                .map_or(deadline, |scheduled_at| scheduled_at.min(deadline)),
        );
    }

    /// Schedules this node's leadership record for a shard to be sent no later than `deadline`.
    pub(crate) fn schedule_record(&mut self, shard_index: usize, deadline: Instant) {
        self.leaderships_to_send.insert(shard_index);
        self.schedule_send_by(deadline);
    }

    /// Schedules a message to be sent no later than `send_at`. The message asks the peer to reply by `reply_deadline`.
    pub(crate) fn schedule_request_by(&mut self, send_at: Instant, reply_deadline: Instant) {
        self.schedule_send_by(send_at);
        self.reply_deadline = Some(
            self.reply_deadline
                .map_or(reply_deadline, |at| at.min(reply_deadline)),
        );
    }

    /// Schedules a request to the peer. `budget` is the total delay that batching may add. This node may use half of
    /// the budget to delay the request, and the peer may use the rest to delay the reply.
    ///
    /// If the link has carried no recent requests, there is probably nothing to batch, so the request is sent
    /// immediately.
    pub(crate) fn request_within(&mut self, budget: Duration, now: Instant) {
        let is_busy = self.last_request_at.is_some_and(|at| now - at < 4 * budget);
        self.last_request_at = Some(now);
        if is_busy {
            self.schedule_request_by(now + budget / 2, now + budget);
        } else {
            self.schedule_request_by(now, now);
        }
    }

    /// Schedules the reply to a request from the peer. The reply is sent within `budget`.
    pub(super) fn reply_within(&mut self, budget: Duration, now: Instant) {
        self.last_request_at = Some(now);
        self.schedule_send_by(now + budget);
    }

    /// Records an incoming message. `number` is the message's own number, which is present only if the peer requests an
    /// acknowledgement. The message acknowledges this node's messages up to `acked_number`.
    pub(super) fn on_message(&mut self, number: Option<u64>, acked_number: u64, now: Instant) {
        if let Some(number) = number {
            self.highest_received = self.highest_received.max(number);
            self.owes_ack = true;
            self.schedule_send_by(now + BACKGROUND_SEND_DELAY);
        }
        let acked_count = self
            .unacked_messages
            .partition_point(|message| message.number <= acked_number);
        // Measure the round trip only for the newest acknowledged message. An acknowledgement also covers all older
        // messages, including any that were lost in a partition and never made the trip.
        let newest_acked = self.unacked_messages.drain(..acked_count).next_back();
        if let Some(SentMessage {
            sent_at, flight, ..
        }) = newest_acked
        {
            let was_full = self.congestion.is_full();
            self.congestion.on_ack(flight, now - sent_at, now);
            if was_full && !self.congestion.is_full() {
                self.schedule_request_by(now, now);
            }
            self.acked_through = Some(sent_at);
            self.latest_round_trip = now - sent_at;
            let sample = (now - sent_at).min(self.round_trip + MAX_ROUND_TRIP_EXCESS);
            // A sample far below the average means that a slow period is over, and must not delay the next failover.
            // Jitter and a delayed acknowledgement stay within this ceiling.
            let ceiling = 3 * (sample + BACKGROUND_SEND_DELAY);
            self.round_trip = ((self.round_trip * 7 + sample) / 8).min(ceiling);
        }
    }

    /// Probes the peer if an acknowledgement that was expected at `expected_at` is overdue.
    pub(crate) fn probe_if_overdue(&mut self, expected_at: Instant, now: Instant) {
        let has_just_asked = self
            .unacked_messages
            .back()
            .is_some_and(|message| now < message.sent_at + PROBE_INTERVAL);
        if now >= expected_at + PROBE_AFTER && !has_just_asked {
            self.heartbeat_at = now;
            self.schedule_request_by(now, now);
        }
    }

    /// Returns whether the link has been idle for so long that it needs a heartbeat.
    pub(super) fn heartbeat_is_due(&self, now: Instant) -> bool {
        self.heartbeat_at <= now
    }

    /// Returns whether a message from the peer still needs an acknowledgement.
    pub(crate) fn owes_ack(&self) -> bool {
        self.owes_ack
    }

    /// Assigns the next number to an outgoing message that requests an acknowledgement, and records its send time.
    pub(super) fn assign_message_number(&mut self, now: Instant) -> u64 {
        self.latest_number += 1;
        self.heartbeat_at = now + HEARTBEAT_INTERVAL;
        if self.unacked_messages.len() == MAX_UNACKED_MESSAGES {
            // Keep the oldest message, which shows for how long the peer has been silent.
            self.unacked_messages.remove(1);
        }
        self.unacked_messages.push_back(SentMessage {
            number: self.latest_number,
            sent_at: now,
            flight: self.congestion.flight(),
        });
        self.latest_number
    }

    /// Records an outgoing message. If a client is waiting for the peer's reply, returns the time left for that reply.
    pub(super) fn on_sent(&mut self, now: Instant) -> Option<Duration> {
        self.send_at = None;
        self.owes_ack = false;
        let reply_deadline = self.reply_deadline.take()?;
        Some(reply_deadline.saturating_duration_since(now))
    }

    /// Cancels the scheduled message. Call this if there turns out to be nothing to send.
    pub(super) fn cancel_send(&mut self) {
        self.send_at = None;
        self.reply_deadline = None;
    }

    /// Returns whether the scheduled message must be sent now.
    pub(super) fn is_due(&self, now: Instant) -> bool {
        self.send_at.is_some_and(|at| at <= now)
    }

    /// Returns the deadline of this link's next timer.
    pub(crate) fn wake_at(&self) -> Instant {
        self.send_at
            .map_or(self.heartbeat_at, |at| at.min(self.heartbeat_at))
    }

    /// Returns when the oldest unacknowledged message was sent.
    pub(crate) fn waiting_since(&self) -> Option<Instant> {
        self.unacked_messages.front().map(|message| message.sent_at)
    }

    /// Returns whether the peer's current incarnation has acknowledged any message.
    pub(crate) fn has_answered(&self) -> bool {
        self.acked_through.is_some()
    }

    /// Returns whether the peer has acknowledged a message that was sent after `time`.
    pub(crate) fn has_acked_beyond(&self, time: Instant) -> bool {
        self.acked_through > Some(time)
    }

    /// Returns whether the peer is taking much longer than usual to acknowledge a message.
    pub(crate) fn is_suspected(&self, now: Instant) -> bool {
        self.waiting_since()
            .is_some_and(|since| now - since > SUSPECT_AFTER + 2 * self.round_trip)
    }

    /// Returns how long the peer takes to answer: the latest round trip, or the current wait if that is longer. A late
    /// acknowledgement therefore does not make a peer look healthy.
    pub(crate) fn delay(&self, now: Instant) -> Duration {
        let wait = now - self.waiting_since().unwrap_or(now);
        wait.max(self.latest_round_trip)
    }

    /// Records that the peer lags.
    pub(crate) fn note_lag(&mut self, now: Instant) {
        self.lagged_at = Some(now);
    }

    /// Returns whether the peer's current incarnation has not lagged recently.
    pub(crate) fn is_steady(&self, now: Instant) -> bool {
        self.lagged_at.is_none_or(|at| now >= at + STEADY_AFTER)
    }

    /// Returns the moving average of the round-trip time.
    pub(crate) fn round_trip(&self) -> Duration {
        self.round_trip
    }
}
