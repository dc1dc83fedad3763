//! The protocol's durations. All others are derived from these, from the round interval, or from measured round trips.

use std::time::Duration;

/// How late a process on a busy machine may run. No reply counts as overdue before it is this late.
///
/// With less, a busy machine makes leaves turn to their peers. With more, they do so later in a fault.
pub(crate) const SLACK: Duration = Duration::from_millis(150);

/// How far unsteady round trips can raise that limit on a fast network.
///
/// With less, random latencies look like faults. With more, a hub that is seconds late can look healthy.
pub(crate) const MAX_ALLOWANCE: Duration = Duration::from_secs(1);

/// How long to wait for a reply if no round trip has been measured yet.
///
/// With less, the nodes of a busy machine all ping each other when they start. With more, a fault that begins with
/// the cluster is noticed later.
pub(crate) const INITIAL_TIMEOUT: Duration = Duration::from_millis(600);

/// How long a node may take to hear from its hub when a whole cluster starts. The hub allows twice as long for the reply.
///
/// With less, a busy cluster sends needless requests. With more, a restarted node catches up later.
pub(crate) const STARTUP: Duration = Duration::from_millis(600);

/// The time between the exchanges of a stranded node while new values keep coming. A value waits for up to two of them.
///
/// With less, a partition of 25 nodes can cost more than 4 msgs/op. With more, values can take more than 2 s.
pub(crate) const GOSSIP_INTERVAL: Duration = Duration::from_millis(450);

/// How long a stranded node keeps that pace after its last new value. It must cover the time in which the value spreads.
pub(crate) const ACTIVE: Duration = Duration::from_secs(1);

/// The shortest interval between the retries of a silent neighbor.
///
/// With less, a partition costs more messages. With more, an idle cluster notices its end later.
const MIN_RETRY: Duration = Duration::from_millis(800);

/// The longest interval between those retries, which bounds the recovery from a long outage.
const MAX_RETRY: Duration = Duration::from_secs(10);

/// The mean time between two offers in a small cluster, counting those of all nodes.
///
/// With less, offers are a large part of a small cluster's messages. With more, a value whose loss no node has noticed
/// stays missing for longer.
pub(crate) const OFFER_SPACING: Duration = Duration::from_secs(1);

/// The longest time between the offers of one node.
///
/// With less, offers cost more than 2% of the messages of challenge 3d. With more, a large cluster is repaired more slowly.
pub(crate) const MAX_OFFER_INTERVAL: Duration = Duration::from_secs(16);

/// How long a value may spend on the network on the fast path, which allows for three hops of about 300 ms.
///
/// With less, a slow network causes needless repairs. With more, every repair takes longer.
pub(crate) const TRANSIT: Duration = Duration::from_secs(1);

/// Returns how long to wait before the next attempt, when nothing has happened for `silence`. A short outage is thus
/// noticed soon after it ends, and a long one costs few messages.
pub(crate) fn backoff(silence: Duration) -> Duration {
    (silence / 20).clamp(MIN_RETRY, MAX_RETRY)
}

/// Returns how much earlier than necessary a leaf sends the values that it holds.
///
/// With less, a busy machine makes values miss their round. With more, every value waits longer.
pub(crate) fn holding_margin(round: Duration) -> Duration {
    (round / 4).min(SLACK)
}

/// Returns `duration` in whole milliseconds, the unit of all times in a message.
pub(crate) fn to_ms(duration: Duration) -> u64 {
    duration.as_millis() as u64
}
