//! The link between a hub and a leaf. It sends each value once, and repairs nothing. It only raises an *alarm* if the
//! two nodes may be out of step, and [`crate::repair`] does the rest.
//!
//! | what happened | how the link notices |
//! |---|---|
//! | a batch was lost | its number is missing, or a later batch lists a missing value |
//! | a leaf's last batch was lost | the hub does not echo its timestamp |
//! | the hub's last round was lost | every round with values promises another, which is overdue |
//! | the hub's first round was lost | the leaf does not echo its timestamp |
//! | this node has restarted | it hears nothing after its start, or no batch with the number 1 |
//!
//! A leaf of a busy hub thus acknowledges only the first round, and an idle link is silent.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use tokio::time::Instant;

use crate::gossip::{Batch, Gossip};
use crate::logs::{Item, Logs, Origin, Vector};
use crate::rtt::Rtt;
use crate::timing::{SLACK, STARTUP, to_ms};

/// The number of samples that [`Link::usual_rtt`] considers. With more, it would adapt too slowly to a slower network.
const RECENT_SAMPLES: usize = 4;

/// The maximum number of batches that are remembered after a missing one. A comparison of the logs covers the others.
const MAX_EARLY_BATCHES: usize = 64;

/// One end of a link.
pub(crate) struct Link {
    is_to_hub: bool,
    /// The interval between rounds.
    interval: Duration,
    started_at: Instant,

    sent_count: u64,
    /// The timestamp of the last batch. Each is later than the one before, so an echo names exactly one.
    last_timestamp: u64,
    /// The version of the logs up to which the peer has been sent everything.
    sent_version: u64,
    /// Later values that the peer is known to hold.
    known: Vector,
    /// The batches that the peer has yet to acknowledge, oldest first.
    unacked: VecDeque<Unacked>,
    /// Whether this hub has promised the leaf another round.
    owes_round: bool,
    /// Whether the leaf expects rounds, or has been asked to acknowledge one, so that it would notice a fault itself.
    is_leaf_watching: bool,

    /// The number up to which every batch has arrived, or is covered by a comparison of the logs.
    received_count: u64,
    /// The numbers of the later batches that have arrived.
    early: BTreeSet<u64>,
    /// The values that batches have listed or carried, but that the logs lacked afterward.
    expected: Vector,
    /// The peer's last timestamp, and when it arrived.
    last_received: Option<(u64, Instant)>,
    owes_ack_since: Option<Instant>,
    /// When the last round arrived, if it promised another.
    promised_at: Option<Instant>,
    last_echo: u64,
    recent_rtts: VecDeque<Duration>,

    /// When to raise the alarm if the peer has still not shown what it holds.
    hello_at: Option<Instant>,
    /// When the current gap was noticed, if there is one.
    gap_at: Option<Instant>,
}

struct Unacked {
    timestamp: u64,
    sent_at: Instant,
    /// The version after which the batch's values begin.
    version: u64,
}

impl Link {
    /// Creates a link that sends the values after `sent_version` of the logs.
    pub(crate) fn new(
        is_to_hub: bool,
        interval: Duration,
        sent_version: u64,
        now: Instant,
    ) -> Self {
        Self {
            is_to_hub,
            interval,
            started_at: now,
            sent_count: 0,
            last_timestamp: 0,
            sent_version,
            known: Vector::default(),
            unacked: VecDeque::new(),
            owes_round: false,
            is_leaf_watching: false,
            received_count: 0,
            early: BTreeSet::new(),
            expected: Vector::default(),
            last_received: None,
            owes_ack_since: None,
            promised_at: None,
            last_echo: 0,
            recent_rtts: VecDeque::new(),
            // If the whole cluster has just started, the leaves speak first.
            hello_at: Some(now + if is_to_hub { STARTUP } else { 2 * STARTUP }),
            gap_at: None,
        }
    }

    // Sending

    /// Returns the next batch, with the values that the peer lacks. It only lists those in `bypassed`, which reach the
    /// peer by another route, and those that do not fit. `next` is the time until the next round, if the hub announces it.
    pub(crate) fn send<T: Item>(
        &mut self,
        next: Option<Duration>,
        bypassed: &Vector,
        logs: &Logs<T>,
        now: Instant,
    ) -> Gossip<T> {
        let unsent = Vec::from_iter(self.unsent(logs));
        let starts = unsent
            .iter()
            .map(|&(origin, after)| (origin, after.max(bypassed.get(origin))));
        let message = Gossip::of(logs.read_runs(starts));

        // What this node knows may be about the peer's previous process, so the first batch lists everything.
        let mut have = Vector::default();
        if self.sent_count == 0 {
            have = logs.vector();
        }
        for &(origin, _) in &unsent {
            have.raise(origin, logs.highest_value_number(origin));
        }
        let carried = message.carried();
        have.retain(|origin, upto| upto > carried.get(origin));

        let has_values = !unsent.is_empty();
        let wants_ack = has_values && !self.is_leaf_watching;
        let timestamp = to_ms(now - self.started_at).max(self.last_timestamp + 1);
        self.last_timestamp = timestamp;
        if wants_ack {
            self.unacked.push_back(Unacked {
                timestamp,
                sent_at: now,
                version: self.sent_version,
            });
        }
        self.owes_round = has_values && !self.is_to_hub;
        self.is_leaf_watching = self.owes_round;
        self.owes_ack_since = None;
        self.sent_count += 1;
        self.mark_sent(logs);
        message.with_batch(Batch {
            seq: self.sent_count,
            at: timestamp,
            echo: self
                .last_received
                .map(|(timestamp, arrival)| (timestamp, to_ms(now - arrival))),
            ack: wants_ack,
            have,
            idle: !has_values && !self.is_to_hub,
            next: next.map(to_ms),
        })
    }

    /// Returns each origin whose log has values for the peer, with the number after which they begin.
    fn unsent<T: Item>(&self, logs: &Logs<T>) -> impl Iterator<Item = (Origin, u64)> {
        logs.starts_since(self.sent_version)
            .map(|(origin, after)| (origin, after.max(self.known.get(origin))))
            .filter(|&(origin, after)| after < logs.highest_value_number(origin))
    }

    pub(crate) fn has_unsent_values<T: Item>(&self, logs: &Logs<T>) -> bool {
        self.unsent(logs).next().is_some()
    }

    /// Records that no value in the logs has to be sent on this link anymore.
    pub(crate) fn mark_sent<T: Item>(&mut self, logs: &Logs<T>) {
        self.sent_version = logs.version();
        self.known
            .retain(|origin, upto| upto > logs.highest_value_number(origin));
    }

    /// Returns whether this hub has values or an acknowledgement for the leaf, or has promised it a round.
    pub(crate) fn needs_round<T: Item>(&self, logs: &Logs<T>) -> bool {
        self.owes_round || self.owes_ack_since.is_some() || self.has_unsent_values(logs)
    }

    /// Returns when this leaf must acknowledge a round. Until then, a batch with its own values can do that.
    pub(crate) fn ack_due_at(&self) -> Option<Instant> {
        Some(self.owes_ack_since? + self.ack_delay())
    }

    /// Returns how long either end may take to acknowledge a batch.
    fn ack_delay(&self) -> Duration {
        self.interval + SLACK / 2
    }

    // Receiving

    /// Handles a batch whose values, up to `carried`, have been offered to `logs`. Returns the round trip that it
    /// completes, if any.
    pub(crate) fn receive<T: Item>(
        &mut self,
        head: &Batch,
        carried: &Vector,
        logs: &Logs<T>,
        now: Instant,
    ) -> Option<Duration> {
        self.known.merge(carried);
        self.known.merge(&head.have);
        if !self.has_unsent_values(logs) {
            self.mark_sent(logs);
        }
        // A peer that has restarted counts from 1 again, and soon starts a comparison.
        if head.seq <= self.received_count {
            return None;
        }

        if self.early.last().is_none_or(|&latest| latest < head.seq) {
            self.last_received = Some((head.at, now));
            self.promised_at = (self.is_to_hub && !head.idle).then_some(now);
        }
        if head.ack {
            self.owes_ack_since.get_or_insert(now);
        }
        self.hello_at = None;
        let gap_at = self.open_gap_at(logs);
        self.early.insert(head.seq);
        self.set_received_count(self.received_count);
        self.expected.merge(carried);
        self.expected.merge(&head.have);
        self.expected
            .retain(|origin, upto| upto > logs.highest_value_number(origin));
        self.gap_at = gap_at.or(Some(now));

        let (timestamp, held_ms) = head.echo?;
        self.record_echo(timestamp, held_ms, now)
    }

    /// Sets the count of received batches, and advances it over those that have arrived early.
    fn set_received_count(&mut self, count: u64) {
        self.received_count = count;
        self.early.retain(|&seq| seq > count);
        while self.early.first() == self.received_count.checked_add(1).as_ref()
            && let Some(seq) = self.early.pop_first()
        {
            self.received_count = seq;
        }
        if self.early.len() > MAX_EARLY_BATCHES {
            self.early.pop_first();
        }
    }

    fn has_gap<T: Item>(&self, logs: &Logs<T>) -> bool {
        !self.early.is_empty() || !logs.holds(&self.expected)
    }

    /// Records that the peer received the batch with this timestamp, `held_ms` before it replied.
    fn record_echo(&mut self, timestamp: u64, held_ms: u64, now: Instant) -> Option<Duration> {
        let elapsed_ms = to_ms(now - self.started_at).saturating_sub(timestamp);
        // An echo that the peer has held for longer than that is meant for this node's previous process.
        let is_own = timestamp <= self.last_timestamp && held_ms <= elapsed_ms + to_ms(SLACK);
        if !is_own || timestamp <= self.last_echo {
            return None;
        }
        self.last_echo = timestamp;
        self.unacked.retain(|batch| batch.timestamp > timestamp);
        let rtt = Duration::from_millis(elapsed_ms.saturating_sub(held_ms));
        self.recent_rtts.push_front(rtt);
        self.recent_rtts.truncate(RECENT_SAMPLES);
        Some(rtt)
    }

    /// Returns the shortest recent round trip, which is the one least affected by a busy machine.
    pub(crate) fn usual_rtt(&self) -> Option<Duration> {
        self.recent_rtts.iter().copied().min()
    }

    // Alarms

    /// Returns when the gap opened, unless it has been filled.
    fn open_gap_at<T: Item>(&self, logs: &Logs<T>) -> Option<Instant> {
        if self.has_gap(logs) {
            self.gap_at
        } else {
            None
        }
    }

    /// Returns when the two nodes must be assumed to be out of step, unless a message arrives first.
    pub(crate) fn alarm_at<T: Item>(&self, rtt: &Rtt, logs: &Logs<T>) -> Option<Instant> {
        // A missing message may only be late, or may have been overtaken.
        let grace = rtt.allowance() / 2;
        let gap_at = self.open_gap_at(logs);
        let ack_overdue_at = self
            .unacked
            .front()
            .map(|batch| batch.sent_at + self.ack_delay() + rtt.timeout());
        let round_overdue_at = self.promised_at.map(|at| at + self.interval + grace);
        let gap_overdue_at = gap_at.map(|at| at + grace);
        [
            self.hello_at,
            gap_overdue_at,
            ack_overdue_at,
            round_overdue_at,
        ]
        .into_iter()
        .flatten()
        .min()
    }

    /// Returns whether this leaf has been promised a round, so that it would soon notice a fault itself.
    pub(crate) fn expects_round(&self) -> bool {
        self.promised_at.is_some()
    }

    /// Clears the alarm, because a comparison of the logs has begun. Returns the version up to which the peer should
    /// hold everything.
    pub(crate) fn clear_alarm(&mut self) -> u64 {
        self.hello_at = None;
        self.gap_at = None;
        self.promised_at = None;
        let first_unacked = self.unacked.drain(..).next();
        first_unacked.map_or(self.sent_version, |batch| batch.version)
    }

    pub(crate) fn sent_count(&self) -> u64 {
        self.sent_count
    }

    /// Records what the peer holds according to a comparison, which takes the place of its first `sent_count` batches.
    pub(crate) fn record_comparison<T: Item>(
        &mut self,
        holds: &Vector,
        sent_count: u64,
        logs: &Logs<T>,
    ) {
        self.known = holds.clone();
        self.set_received_count(sent_count);
        self.expected = Vector::default();
        // A leaf that compares logs has cleared its alarm, and so has forgotten any promise.
        self.is_leaf_watching = false;
        if logs.holds(holds) {
            self.hello_at = None;
        }
    }
}
