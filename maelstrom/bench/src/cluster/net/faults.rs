//! The network's active faults: partitions, loss, duplication and delays.
//!
//! Faults are added and removed by ID, so any number can be active at once, even of the same kind. Partitions are
//! directed: they block the messages from a sender to a receiver. Loss, duplication and delays affect only messages
//! between nodes. As in Maelstrom, clients and services are never cut off.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use rand::RngExt;

use super::Intervention;
use super::dropped::Dropped;
use super::message::{EndpointId, Message};
use crate::decisions::Kept;
use crate::seed::ChaCha8Rng;

/// The maximum delay of a duplicate after the original message, in milliseconds.
const MAX_COPY_DELAY_MS: u64 = 50;

/// Identifies an active fault, so that it can be removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FaultId(u64);

/// For each receiver, the senders whose messages are blocked.
pub type Blocked = BTreeMap<EndpointId, BTreeSet<EndpointId>>;

/// A fault that affects all links between nodes.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub enum LinkFault {
    /// Each message is lost with this probability.
    Loss(f64),
    /// Each message arrives a second time with this probability, up to 50 ms later.
    Duplication(f64),
    /// Each message is held back with this probability, so that later ones overtake it.
    Delay {
        /// The probability that a message is delayed.
        probability: f64,
        /// The longest time that a message is held back.
        max: Duration,
    },
    /// Latencies are this many times longer.
    LatencyFactor(u32),
}

/// The number of messages that each kind of fault affected. A fault test in which no message was affected proves
/// nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct FaultCounts {
    /// Messages dropped by a partition.
    pub dropped: u64,
    /// Messages lost at random.
    pub lost: u64,
    /// Messages delivered twice.
    pub duplicated: u64,
    /// Messages held back, or slowed down.
    pub delayed: u64,
}

/// The active faults.
#[derive(Debug, Default)]
pub struct Faults {
    cuts: BTreeMap<FaultId, Blocked>,
    links: BTreeMap<FaultId, LinkFault>,
    next_id: u64,
    counts: FaultCounts,
    kept: Kept,
    affected_count: u64,
    intervention: Option<Intervention>,
    pub(super) dropped: Dropped,
    /// The lowest ID of a message that a partition may drop while it is in flight.
    pub(super) first_droppable_id: u64,
    /// The time at which the history began, on the network's clock.
    pub(super) origin: Duration,
}

impl Faults {
    /// Blocks the messages from each receiver's listed senders until the fault is removed.
    pub fn cut(&mut self, blocked: Blocked) -> FaultId {
        let id = self.next_id();
        self.cuts.insert(id, blocked);
        id
    }

    /// Adds a fault that affects all links between nodes until it is removed.
    pub fn add(&mut self, fault: LinkFault) -> FaultId {
        let id = self.next_id();
        self.links.insert(id, fault);
        id
    }

    /// Removes a fault. Does nothing if the fault is not active.
    pub fn remove(&mut self, id: FaultId) {
        self.cuts.remove(&id);
        self.links.remove(&id);
    }

    /// Removes every fault.
    pub fn remove_all(&mut self) {
        self.cuts.clear();
        self.links.clear();
    }

    /// Returns how many messages were affected so far.
    pub fn counts(&self) -> FaultCounts {
        self.counts
    }

    /// Restricts faults to the messages in `kept`, and spares all others. Messages are numbered in the order in which
    /// faults affect them.
    pub fn keep(&mut self, kept: Kept) {
        self.kept = kept;
    }

    /// Applies an intervention, which turns the run into an experiment.
    #[doc(hidden)]
    pub fn intervene(&mut self, intervention: Intervention) {
        self.intervention = Some(intervention);
    }

    /// Returns the messages that were dropped while the network [intercepted](super::Net::intercept) them.
    pub(crate) fn dropped(&mut self) -> &mut Dropped {
        &mut self.dropped
    }

    /// Prevents partitions from dropping in-flight messages with an ID below `id`.
    pub(crate) fn spare_messages_before(&mut self, id: u64) {
        self.first_droppable_id = id;
    }

    /// Converts a time in the history to the network's clock.
    pub(crate) fn network_time(&self, at: Duration) -> Duration {
        self.origin + at
    }

    /// Returns whether an experiment suspends all faults at this time of the network's clock.
    pub(crate) fn are_suspended(&self, now: Duration) -> bool {
        let at = now.saturating_sub(self.origin);
        matches!(self.intervention, Some(Intervention::SuspendFaults(from, to)) if (from..=to).contains(&at))
    }

    /// Returns whether an experiment protects a message from faults.
    fn protects(&self, now: Duration, message: &Message) -> bool {
        self.intervention == Some(Intervention::Deliver(message.id)) || self.are_suspended(now)
    }

    /// Returns how many times a fault affected a message, including spared messages.
    pub fn affected_count(&self) -> u64 {
        self.affected_count
    }

    /// Counts a message that a fault affects, and returns whether it is spared.
    fn spares_next(&mut self) -> bool {
        let index = self.affected_count;
        self.affected_count += 1;
        !self.kept.contains(index)
    }

    fn next_id(&mut self) -> FaultId {
        self.next_id += 1;
        FaultId(self.next_id)
    }

    /// Returns whether a partition drops the message, and counts it if so.
    pub(super) fn is_partitioned(&mut self, now: Duration, message: &Message) -> bool {
        let (sender, receiver) = (message.src, message.dest);
        let is_blocked = self.cuts.values().any(|blocked| {
            blocked
                .get(&receiver)
                .is_some_and(|senders| senders.contains(&sender))
        });
        let is_dropped = is_blocked && !self.spares_next() && !self.protects(now, message);
        self.counts.dropped += u64::from(is_dropped);
        is_dropped
    }

    /// Returns whether any link is cut.
    pub(crate) fn cuts_a_link(&self) -> bool {
        self.cuts
            .values()
            .flat_map(BTreeMap::values)
            .any(|senders| !senders.is_empty())
    }

    /// Returns whether any link fault is active.
    pub(super) fn has_link_faults(&self) -> bool {
        !self.links.is_empty()
    }

    /// Samples the delay of each copy of a message. The result is empty if the message is lost.
    pub(super) fn delivery_delays(
        &mut self,
        now: Duration,
        message: &Message,
        latency: Duration,
        rng: &mut ChaCha8Rng,
    ) -> Vec<Duration> {
        // Sample the delays even for a protected message, so that the faults of later messages stay the same.
        let delays = self.sample_delays(latency, rng);
        if self.protects(now, message) {
            vec![latency]
        } else {
            delays
        }
    }

    fn sample_delays(&mut self, latency: Duration, rng: &mut ChaCha8Rng) -> Vec<Duration> {
        let mut delays = vec![latency];
        let faults: Vec<LinkFault> = self.links.values().copied().collect();
        for fault in faults {
            match fault {
                LinkFault::Loss(probability) => {
                    if rng.random_bool(probability) && !self.spares_next() {
                        self.counts.lost += 1;
                        return Vec::new();
                    }
                }
                LinkFault::Duplication(probability) => {
                    if rng.random_bool(probability) {
                        let copy_delay =
                            Duration::from_millis(rng.random_range(0..MAX_COPY_DELAY_MS));
                        if self.spares_next() {
                            continue;
                        }
                        self.counts.duplicated += 1;
                        delays.push(delays[0] + copy_delay);
                    }
                }
                LinkFault::Delay { probability, max } => {
                    if rng.random_bool(probability) {
                        let extra_delay = max.mul_f64(rng.random());
                        if self.spares_next() {
                            continue;
                        }
                        self.counts.delayed += 1;
                        delays.iter_mut().for_each(|delay| *delay += extra_delay);
                    }
                }
                LinkFault::LatencyFactor(factor) => {
                    self.counts.delayed += 1;
                    delays.iter_mut().for_each(|delay| *delay *= factor);
                }
            }
        }
        delays
    }
}

/// A guard that removes a cut when dropped.
#[must_use = "the cut ends when this is dropped"]
pub struct Cut {
    id: FaultId,
    faults: Rc<RefCell<Faults>>,
}

impl Cut {
    /// Cuts links until the returned guard is dropped.
    pub fn new(faults: Rc<RefCell<Faults>>, blocked: Blocked) -> Cut {
        let id = faults.borrow_mut().cut(blocked);
        Cut { id, faults }
    }
}

impl Drop for Cut {
    fn drop(&mut self) {
        self.faults.borrow_mut().remove(self.id);
    }
}
