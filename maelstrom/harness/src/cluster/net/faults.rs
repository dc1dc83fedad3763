//! The network's active faults: partitions, loss, duplication and delays.
//!
//! Each active fault has an ID, so any number of faults can be active at once, even of the same kind. A partition is a
//! set of cut links. Each link is one-way, from a sender to a receiver. Loss, duplication and delays affect only
//! messages between nodes. As in Maelstrom, partitions never cut off clients or built-in services such as lin-kv.
//!
//! A fault first *selects* a message, and then drops, duplicates or delays it. When a failing run is replayed, two
//! mechanisms can prevent that second step. To find the fewest faults that still cause the failure, a replay can
//! *spare* some selected messages, which are then delivered normally. To test the suspected cause of an anomaly, a
//! replay can apply an *intervention*, which exempts one message or one period of time from all faults.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use rand::RngExt;

use super::Intervention;
use super::dropped::DroppedMessages;
use super::message::{EndpointId, Message};
use crate::tools::decisions::Kept;
use crate::tools::seed::ChaCha8Rng;

/// A duplicate arrives at most this many milliseconds after the original message.
const MAX_DUPLICATE_DELAY_MS: u64 = 50;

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
    /// Each message is duplicated with this probability. The duplicate arrives up to 50 ms after the original.
    Duplication(f64),
    /// Some messages are held back, so that later messages overtake them.
    Delay {
        /// The probability that a message is delayed.
        probability: f64,
        /// The longest time that a message is held back.
        max: Duration,
    },
    /// Latencies are multiplied by this factor.
    LatencyFactor(u32),
}

/// The number of messages that each kind of fault affected. Tests check these counts, because a test of fault tolerance
/// proves nothing if no message was affected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct FaultCounts {
    /// Messages dropped by a partition.
    pub dropped: u64,
    /// Messages lost at random.
    pub lost: u64,
    /// Messages delivered twice.
    pub duplicated: u64,
    /// Messages delayed, either at random or by a latency factor.
    pub delayed: u64,
}

/// The active faults.
#[derive(Debug, Default)]
pub struct Faults {
    /// The links that each active partition blocks.
    cuts: BTreeMap<FaultId, Blocked>,
    link_faults: BTreeMap<FaultId, LinkFault>,
    next_id: u64,
    counts: FaultCounts,
    /// The messages that faults may affect. All other messages are spared. A message is identified by its *selection
    /// index*: its position in the sequence of all selected messages.
    eligible_messages: Kept,
    /// How many times a fault has selected a message. This count is also the next selection index.
    selected_count: u64,
    intervention: Option<Intervention>,
    pub(super) dropped: DroppedMessages,
    /// Partitions do not drop in-flight messages whose IDs are below this value.
    pub(super) first_droppable_id: u64,
    /// The time at which the history begins, on the network's clock. History timestamps are relative to this time.
    pub(super) origin: Duration,
    /// During the history, a partition goes by a message's `src`, as in Maelstrom. Afterward it goes by the writer, so
    /// that a node cannot get through Eddy's own outages under a client's name.
    pub(super) is_history_over: bool,
}

impl Faults {
    /// Adds a partition that cuts the links in `blocked`. The partition lasts until it is removed.
    pub fn cut(&mut self, blocked: Blocked) -> FaultId {
        let id = self.allocate_id();
        self.cuts.insert(id, blocked);
        id
    }

    /// Adds a fault that affects all links between nodes. The fault lasts until it is removed.
    pub fn add(&mut self, fault: LinkFault) -> FaultId {
        let id = self.allocate_id();
        self.link_faults.insert(id, fault);
        id
    }

    /// Removes a fault. Does nothing if the fault is not active.
    pub fn remove(&mut self, id: FaultId) {
        self.cuts.remove(&id);
        self.link_faults.remove(&id);
    }

    /// Removes every fault.
    pub fn remove_all(&mut self) {
        self.cuts.clear();
        self.link_faults.clear();
    }

    /// Returns how many messages each kind of fault has affected so far, excluding spared messages.
    pub fn counts(&self) -> FaultCounts {
        self.counts
    }

    /// Lets faults affect only the messages whose selection indices are in `kept`, and spares all other messages. The
    /// first message that any fault selects has index 0, the next has index 1, and so on. Spared messages have indices
    /// too.
    pub(crate) fn keep(&mut self, kept: Kept) {
        self.eligible_messages = kept;
    }

    /// Applies an intervention, which disables some faults in order to test the suspected cause of an anomaly.
    #[doc(hidden)]
    pub fn intervene(&mut self, intervention: Intervention) {
        self.intervention = Some(intervention);
    }

    /// Returns the saved copies of dropped messages. The network saves them while a nemesis
    /// [intercepts](super::Net::intercept) the traffic, so that the nemesis can deliver them later.
    pub(crate) fn dropped(&mut self) -> &mut DroppedMessages {
        &mut self.dropped
    }

    /// Protects the in-flight messages whose ID is below `id`, so that no partition drops them.
    pub(crate) fn protect_messages_before(&mut self, id: u64) {
        self.first_droppable_id = id;
    }

    /// Converts a history timestamp to a time on the network's clock.
    pub(crate) fn network_time(&self, at: Duration) -> Duration {
        self.origin + at
    }

    /// Returns whether the intervention suspends all faults at `now`, a time on the network's clock.
    pub(crate) fn are_suspended(&self, now: Duration) -> bool {
        let Some(Intervention::SuspendFaults(from, to)) = self.intervention else {
            return false;
        };
        (from..=to).contains(&now.saturating_sub(self.origin))
    }

    /// Returns whether the intervention exempts a message from faults.
    fn is_exempt(&self, now: Duration, message: &Message) -> bool {
        self.intervention == Some(Intervention::Deliver(message.id)) || self.are_suspended(now)
    }

    /// Returns how many times a fault has selected a message. Unlike `counts`, this includes the messages that were
    /// then spared.
    pub(crate) fn affected_count(&self) -> u64 {
        self.selected_count
    }

    /// Assigns the next selection index to a message that a fault has just selected. Returns whether that message is
    /// spared.
    fn should_spare_next(&mut self) -> bool {
        let index = self.selected_count;
        self.selected_count += 1;
        !self.eligible_messages.contains(index)
    }

    fn allocate_id(&mut self) -> FaultId {
        self.next_id += 1;
        FaultId(self.next_id)
    }

    /// Returns whether a partition drops the message. If so, increments the count of dropped messages.
    pub(super) fn is_dropped_by_partition(&mut self, now: Duration, message: &Message) -> bool {
        let sender = if self.is_history_over {
            message.writer
        } else {
            message.src
        };
        let is_blocked = self.cuts.values().any(|blocked| {
            blocked
                .get(&message.dest)
                .is_some_and(|senders| senders.contains(&sender))
        });
        let is_dropped = is_blocked && !self.should_spare_next() && !self.is_exempt(now, message);
        self.counts.dropped += u64::from(is_dropped);
        is_dropped
    }

    /// Returns the links that each active partition blocks.
    pub(crate) fn partitions(&self) -> impl Iterator<Item = &Blocked> {
        self.cuts.values()
    }

    /// Returns whether any link is cut.
    pub(crate) fn has_cut_links(&self) -> bool {
        self.cuts
            .values()
            .flat_map(BTreeMap::values)
            .any(|senders| !senders.is_empty())
    }

    /// Returns whether some node cannot reach another, not even through other nodes.
    pub(crate) fn is_split(&self, node_count: usize) -> bool {
        let is_open = |from: usize, to: usize| {
            let [from, to] = [from, to].map(EndpointId::of_node);
            let mut blocked_senders = self.cuts.values().filter_map(|blocked| blocked.get(&to));
            !blocked_senders.any(|senders| senders.contains(&from))
        };
        // All nodes reach each other if node 0 reaches all of them, and all of them reach node 0.
        let is_connected = first_node_reaches_all(node_count, is_open)
            && first_node_reaches_all(node_count, |to, from| is_open(from, to));
        !is_connected
    }

    /// Returns whether any link fault is active.
    pub(super) fn has_link_faults(&self) -> bool {
        !self.link_faults.is_empty()
    }

    /// Applies the link faults to a message, and returns one delay per delivery. The list is empty if the message is
    /// lost, and has several delays if the message is duplicated.
    pub(super) fn delivery_delays(
        &mut self,
        now: Duration,
        message: &Message,
        latency: Duration,
        rng: &mut ChaCha8Rng,
    ) -> Vec<Duration> {
        // Sample the delays even for an exempt message. This consumes the same random numbers as a run without the
        // exemption, so later messages suffer the same faults.
        let delays = self.sample_delays(latency, rng);
        if self.is_exempt(now, message) {
            vec![latency]
        } else {
            delays
        }
    }

    fn sample_delays(&mut self, latency: Duration, rng: &mut ChaCha8Rng) -> Vec<Duration> {
        let mut delays = vec![latency];
        let faults: Vec<LinkFault> = self.link_faults.values().copied().collect();
        for fault in faults {
            match fault {
                LinkFault::Loss(probability) => {
                    if rng.random_bool(probability) && !self.should_spare_next() {
                        self.counts.lost += 1;
                        return Vec::new();
                    }
                }
                LinkFault::Duplication(probability) => {
                    if rng.random_bool(probability) {
                        let copy_delay =
                            Duration::from_millis(rng.random_range(0..MAX_DUPLICATE_DELAY_MS));
                        if self.should_spare_next() {
                            continue;
                        }
                        self.counts.duplicated += 1;
                        delays.push(delays[0] + copy_delay);
                    }
                }
                LinkFault::Delay { probability, max } => {
                    if rng.random_bool(probability) {
                        let extra_delay = max.mul_f64(rng.random());
                        if self.should_spare_next() {
                            continue;
                        }
                        self.counts.delayed += 1;
                        for delay in &mut delays {
                            *delay += extra_delay;
                        }
                    }
                }
                LinkFault::LatencyFactor(factor) => {
                    self.counts.delayed += 1;
                    for delay in &mut delays {
                        *delay *= factor;
                    }
                }
            }
        }
        delays
    }
}

/// Returns whether there is a path from node 0 to every other node.
fn first_node_reaches_all(node_count: usize, has_link: impl Fn(usize, usize) -> bool) -> bool {
    let mut unreached: Vec<usize> = (1..node_count).collect();
    let mut frontier = vec![0];
    while let Some(node) = frontier.pop() {
        frontier.extend(unreached.extract_if(.., |other| has_link(node, *other)));
    }
    unreached.is_empty()
}

/// A guard for a set of cut links. Dropping the guard restores the links.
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
