//! The connection (*link*) from this node to another node, called the *peer*. A link schedules messages, tracks
//! acknowledgements, and detects failures.
//!
//! Messages that request an acknowledgement are numbered consecutively. Other messages have no number.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use tokio::time::Instant;

/// How long data may be held back for batching if no client is waiting for it. This delay bounds the staleness of polls
/// on other nodes.
pub const BACKGROUND_SEND_DELAY: Duration = Duration::from_millis(100);

/// How long a link may be idle before it sends a heartbeat, which requests an acknowledgement.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(400);

/// The interval between heartbeats to a suspected peer. A restarted node must not send anything until it has received a
/// message (see `Context::wait_for_cluster`), so a longer interval delays its return. A shorter one costs more messages
/// during an outage.
const SUSPECT_HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

/// The peer is suspected once a message has been unacknowledged for this duration plus two round trips.
/// This node holds back client requests that depend on a suspected peer.
const SUSPECT_AFTER: Duration = Duration::from_millis(300);

/// The peer is unreachable once it has acknowledged nothing for this duration plus two round trips.
pub const UNREACHABLE_AFTER: Duration = Duration::from_secs(1);

/// The maximum amount by which a round-trip sample may exceed the current average. Larger samples are capped.
///
/// The cap matters when a partition or a pause delays an acknowledgement. One sample can raise the average by at most
/// 1/8 of the cap. Failover waits for `UNREACHABLE_AFTER` plus two average round trips, so that sample postpones the
/// next failover by at most 2/8 of the cap. With a lower cap, the average would adapt more slowly to a network that
/// really is slow.
const MAX_ROUND_TRIP_EXCESS: Duration = Duration::from_secs(1);

/// The maximum number of unacknowledged messages whose send times are tracked.
const MAX_UNACKED_MESSAGES: usize = 64;

/// This node's end of the connection to one peer.
#[derive(Debug)]
pub struct Link {
    /// The peer's incarnation number, which increases on every restart. It is 0 before the peer's first message.
    pub incarnation: u64,
    /// The highest message number that this node has received from the peer.
    pub highest_received: u64,
    /// The shards for which the peer may have outdated information about the leader and the replicas.
    pub leaderships_to_send: BTreeSet<usize>,
    /// The number of the latest outgoing message that requested an acknowledgement.
    latest_number: u64,
    /// The number and send time of each unacknowledged message.
    unacked_messages: VecDeque<(u64, Instant)>,
    /// When the last acknowledgement arrived, or when the link was created or reset.
    acked_at: Instant,
    /// When this node first heard from the peer's current incarnation. The initial value is the link's creation time.
    first_heard_at: Instant,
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
    pub fn new(now: Instant) -> Self {
        Self {
            incarnation: 0,
            highest_received: 0,
            leaderships_to_send: BTreeSet::new(),
            latest_number: 0,
            unacked_messages: VecDeque::new(),
            acked_at: now,
            first_heard_at: now,
            round_trip: Duration::ZERO,
            send_at: Some(now),
            reply_deadline: None,
            last_request_at: None,
            heartbeat_at: now,
            owes_ack: false,
        }
    }

    /// Resets the link after the peer has restarted and lost its state. `incarnation` is the peer's new incarnation
    /// number.
    pub fn reset_for_incarnation(&mut self, incarnation: u64, now: Instant) {
        *self = Self {
            incarnation,
            latest_number: self.latest_number,
            round_trip: self.round_trip,
            ..Self::new(now)
        };
    }

    /// Schedules a message to be sent no later than `deadline`.
    pub fn schedule_send_by(&mut self, deadline: Instant) {
        self.send_at = Some(
            self.send_at
                .map_or(deadline, |scheduled_at| scheduled_at.min(deadline)),
        );
    }

    /// Schedules a message to be sent no later than `send_at`. The message asks the peer to reply by `reply_deadline`.
    pub fn schedule_request_by(&mut self, send_at: Instant, reply_deadline: Instant) {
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
    pub fn request_within(&mut self, budget: Duration, now: Instant) {
        let is_busy = self.last_request_at.is_some_and(|at| now - at < 4 * budget);
        self.last_request_at = Some(now);
        if is_busy {
            self.schedule_request_by(now + budget / 2, now + budget);
        } else {
            self.schedule_request_by(now, now);
        }
    }

    /// Schedules the reply to a request from the peer. The reply is sent within `budget`.
    pub fn reply_within(&mut self, budget: Duration, now: Instant) {
        self.last_request_at = Some(now);
        self.schedule_send_by(now + budget);
    }

    /// Records an incoming message. `number` is the message's own number, which is present only if the peer requests an
    /// acknowledgement. The message acknowledges this node's messages up to `acked_number`.
    pub fn on_message(&mut self, number: Option<u64>, acked_number: u64, now: Instant) {
        if let Some(number) = number {
            self.highest_received = self.highest_received.max(number);
            self.owes_ack = true;
            self.schedule_send_by(now + BACKGROUND_SEND_DELAY);
        }
        let acked_count = self
            .unacked_messages
            .partition_point(|(number, _)| *number <= acked_number);
        // Measure the round trip only for the newest acknowledged message. An acknowledgement also covers all older
        // messages, including any that were lost in a partition and never made the trip.
        let newest_acked = self.unacked_messages.drain(..acked_count).next_back();
        if let Some((_, sent_at)) = newest_acked {
            if !self.is_reachable(now) {
                // The peer is back, so send it everything that was withheld.
                self.heartbeat_at = now;
                self.schedule_request_by(now, now);
            }
            self.acked_at = now;
            let sample = (now - sent_at).min(self.round_trip + MAX_ROUND_TRIP_EXCESS);
            self.round_trip = (self.round_trip * 7 + sample) / 8;
        }
    }

    /// Returns whether the link has been idle for so long that it needs a heartbeat.
    pub fn heartbeat_is_due(&self, now: Instant) -> bool {
        self.heartbeat_at <= now
    }

    /// Returns whether a message from the peer still needs an acknowledgement.
    pub fn owes_ack(&self) -> bool {
        self.owes_ack
    }

    /// Assigns the next number to an outgoing message that requests an acknowledgement, and records its send time.
    pub fn assign_message_number(&mut self, now: Instant) -> u64 {
        self.latest_number += 1;
        let interval = if self.is_suspected(now) {
            SUSPECT_HEARTBEAT_INTERVAL
        } else {
            HEARTBEAT_INTERVAL
        };
        self.heartbeat_at = now + interval;
        if self.unacked_messages.len() < MAX_UNACKED_MESSAGES {
            self.unacked_messages.push_back((self.latest_number, now));
        }
        self.latest_number
    }

    /// Records an outgoing message. If a client is waiting for the peer's reply, returns the time left for that reply.
    pub fn on_sent(&mut self, now: Instant) -> Option<Duration> {
        self.send_at = None;
        self.owes_ack = false;
        let reply_deadline = self.reply_deadline.take()?;
        Some(reply_deadline.saturating_duration_since(now))
    }

    /// Cancels the scheduled message. Call this if there turns out to be nothing to send.
    pub fn cancel_send(&mut self) {
        self.send_at = None;
        self.reply_deadline = None;
    }

    /// Returns whether the scheduled message must be sent now.
    pub fn is_due(&self, now: Instant) -> bool {
        self.send_at.is_some_and(|at| at <= now)
    }

    /// Returns the deadline of this link's next timer.
    pub fn wake_at(&self) -> Instant {
        self.send_at
            .map_or(self.heartbeat_at, |at| at.min(self.heartbeat_at))
    }

    /// Returns whether an acknowledgement is overdue.
    pub fn is_suspected(&self, now: Instant) -> bool {
        let oldest_unacked = self.unacked_messages.front();
        oldest_unacked
            .is_some_and(|(_, sent_at)| now - *sent_at > SUSPECT_AFTER + 2 * self.round_trip)
    }

    /// Returns the time of the last acknowledgement. If there has been none, returns the time at which the link was
    /// created or reset.
    pub fn acked_at(&self) -> Instant {
        self.acked_at
    }

    /// Returns whether the peer has acknowledged a message within `UNREACHABLE_AFTER` and two round trips.
    pub fn is_reachable(&self, now: Instant) -> bool {
        self.unreachable_since(now).is_none()
    }

    /// If the peer is unreachable, returns the time at which it timed out.
    pub fn unreachable_since(&self, now: Instant) -> Option<Instant> {
        let unreachable_at = self.acked_at + UNREACHABLE_AFTER + 2 * self.round_trip;
        (unreachable_at < now).then_some(unreachable_at)
    }

    /// Returns the moving average of the round-trip time.
    pub fn round_trip(&self) -> Duration {
        self.round_trip
    }

    /// Returns the time at which this node first heard from the peer's current incarnation.
    pub fn first_heard_at(&self) -> Instant {
        self.first_heard_at
    }
}
