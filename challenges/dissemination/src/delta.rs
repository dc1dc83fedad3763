//! Delta intervals let two nodes track each other's logs without listing every origin (publishing node) in each
//! message.
//!
//! A node keeps one log of items per origin, and numbers the changes to its logs as *versions*. A message covers the
//! changes since a version that the receiver should already hold in full. It either *carries* each new item, or only
//! *lists* the item's number. The receiver reports the latest version that it actually holds in full. That version is
//! the *base* for later messages. The size of a message therefore depends on what has changed, not on the number of
//! nodes. This follows Almeida, Shoker and Baquero, "Delta state replicated data types" (2018), section 6.
//!
//! A base is valid only until either node restarts. The first message after a restart begins at version 0, so it covers
//! everything.

use serde::{Deserialize, Serialize};

use crate::log::Item;
use crate::logs::Logs;
use crate::vector::{Origin, Vector};

/// The versions in the range (`after`, `upto`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(u64, u64)", into = "(u64, u64)")]
pub(crate) struct Interval {
    pub(crate) after: u64,
    pub(crate) upto: u64,
}

impl From<(u64, u64)> for Interval {
    fn from((after, upto): (u64, u64)) -> Self {
        Self { after, upto }
    }
}

impl From<Interval> for (u64, u64) {
    fn from(interval: Interval) -> Self {
        (interval.after, interval.upto)
    }
}

/// Tracks how much of this node's logs a peer holds.
#[derive(Debug, Default)]
pub(crate) struct SendState {
    /// The latest version that the peer has acknowledged in full.
    pub(crate) acked_version: u64,
    /// The version that the peer will hold in full once all in-flight messages have arrived.
    pub(crate) sent_version: u64,
    /// A cache of the last scan for items to send: the peer needs nothing from this node between `sent_version` and
    /// this version. The peer either sent those items itself or receives them by another route.
    pub(crate) scanned_version: u64,
    /// Items newer than version `acked_version` that the peer is known to hold, because it sent or listed them.
    pub(crate) reported_items: Vector,
    /// Items newer than version `sent_version` that are in flight to the peer.
    pub(crate) in_flight: Vector,
    /// Whether the peer may have missed items that were sent to it directly, bypassing this node.
    pub(crate) direct_may_be_lost: bool,
}

impl SendState {
    /// Creates the state for a restarted peer, which holds nothing.
    pub(crate) fn for_restarted_peer() -> Self {
        Self {
            direct_may_be_lost: true,
            ..Self::default()
        }
    }

    /// Records that the peer holds everything up to a version.
    pub(crate) fn acknowledge<T: Item>(&mut self, acked_version: u64, logs: &Logs<T>) {
        let acked_version = acked_version.min(logs.version());
        if acked_version > self.acked_version {
            self.acked_version = acked_version;
            self.sent_version = self.sent_version.max(acked_version);
            if !self.reported_items.is_empty() {
                let is_unacked = |origin, upto| {
                    logs.upto(origin) < upto || logs.last_changed_version(origin) > acked_version
                };
                self.reported_items.retain(is_unacked);
            }
        }
    }

    /// Assumes that all unacknowledged items were lost, so that they are sent again.
    pub(crate) fn rewind(&mut self) {
        self.sent_version = self.acked_version;
        self.scanned_version = 0;
        self.in_flight = Vector::default();
        self.direct_may_be_lost = true;
    }

    /// Rewinds to `peer_version`, the latest version that the peer holds in full. That version can be lower than
    /// `acked_version`: a delayed message from before this node's restart makes the peer discard its state.
    pub(crate) fn rewind_to(&mut self, peer_version: u64) {
        self.acked_version = self.acked_version.min(peer_version);
        self.rewind();
    }

    /// Records that everything up to a version is in flight.
    pub(crate) fn mark_all_sent(&mut self, version: u64) {
        self.sent_version = version;
        self.in_flight = Vector::default();
        self.direct_may_be_lost = false;
    }
}

/// Tracks how much of a peer's logs this node holds.
#[derive(Debug, Default)]
pub(crate) struct ReceiveState {
    /// The latest version of the peer's logs that this node holds in full.
    pub(crate) base: u64,
    /// Whether the peer has sent a message that covers everything it holds.
    pub(crate) has_reported_logs: bool,
    /// Messages whose interval starts after `base`, or that list items that this node is still missing.
    gaps: Vec<Gap>,
    /// Whether the peer's latest message refers to an earlier incarnation of this node (one from before a restart).
    has_incarnation_mismatch: bool,
}

/// A message that cannot advance the base yet, because this node is missing some of the message's items or earlier
/// items.
#[derive(Debug)]
struct Gap {
    versions: Interval,
    /// The items that the message carried or listed, as the highest item number for each origin.
    items: Vec<(Origin, u64)>,
}

/// The maximum number of gaps tracked per peer. Excess gaps can be dropped, because a repair requests everything since
/// the base.
const MAX_GAPS: usize = 64;

impl ReceiveState {
    /// Records a message that covers `versions` and carries or lists `items`.
    pub(crate) fn record_message<T: Item>(
        &mut self,
        versions: Interval,
        items: Vec<(Origin, u64)>,
        logs: &Logs<T>,
    ) {
        self.has_reported_logs |= versions.after == 0;
        self.gaps.push(Gap { versions, items });
        self.close_gaps(logs);
    }

    /// Records out-of-order items from a message that has no version interval.
    pub(crate) fn record_out_of_order(&mut self, items: Vec<(Origin, u64)>) {
        let versions = Interval::default();
        self.gaps.push(Gap { versions, items });
    }

    /// Removes the gaps that have been filled, and advances the base.
    pub(crate) fn close_gaps<T: Item>(&mut self, logs: &Logs<T>) {
        let is_held = |&(origin, upto): &(Origin, u64)| logs.upto(origin) >= upto;
        if self.gaps.len() > MAX_GAPS {
            self.gaps.remove(0);
        }
        loop {
            let base = self.base;
            let is_closed = |gap: &Gap| {
                let Interval { after, upto } = gap.versions;
                (1..=base).contains(&upto) || after <= base && gap.items.iter().all(is_held)
            };
            let Some(index) = self.gaps.iter().position(is_closed) else {
                return;
            };
            let gap = self.gaps.swap_remove(index);
            self.base = base.max(gap.versions.upto);
        }
    }

    /// Records whether the peer's latest message refers to an earlier incarnation of this node.
    pub(crate) fn set_incarnation_mismatch(&mut self, has_incarnation_mismatch: bool) {
        self.has_incarnation_mismatch = has_incarnation_mismatch;
    }

    /// Returns whether this node may lack something that the peer holds. An incarnation mismatch counts as a gap,
    /// because the peer then assumes that this node still has the items from before its restart.
    pub(crate) fn has_gaps(&self) -> bool {
        self.has_incarnation_mismatch || !self.gaps.is_empty()
    }

    /// Returns the origins whose items may be missing.
    pub(crate) fn origins_with_gaps(&self) -> impl Iterator<Item = Origin> {
        let items = self.gaps.iter().flat_map(|gap| &gap.items);
        items.map(|(origin, _)| *origin)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ORIGIN: Origin = Origin {
        node: 1,
        incarnation: 9,
    };

    fn logs_with_items(count: i64) -> Logs<i64> {
        let mut logs = Logs::new(2);
        for item in 0..count {
            logs.push(ORIGIN, item);
        }
        logs
    }

    fn versions(after: u64, upto: u64) -> Interval {
        Interval { after, upto }
    }

    #[test]
    fn base_advances_once_earlier_intervals_arrive() {
        let mut incoming = ReceiveState::default();
        incoming.record_message(versions(10, 20), vec![], &logs_with_items(0));
        assert!(incoming.has_gaps());
        assert_eq!(incoming.base, 0, "versions 1 to 10 are missing");
        incoming.record_message(versions(0, 12), vec![], &logs_with_items(0));
        assert!(!incoming.has_gaps());
        assert_eq!(incoming.base, 20);
    }

    #[test]
    fn base_advances_once_listed_items_arrive() {
        let mut incoming = ReceiveState::default();
        incoming.record_message(versions(0, 5), vec![(ORIGIN, 2)], &logs_with_items(1));
        assert_eq!(incoming.base, 0);
        assert_eq!(incoming.origins_with_gaps().count(), 1);
        incoming.close_gaps(&logs_with_items(2));
        assert_eq!((incoming.base, incoming.has_gaps()), (5, false));
    }

    #[test]
    fn ack_prunes_covered_items() {
        let mut outgoing = SendState::default();
        outgoing.reported_items.raise(ORIGIN, 3);
        outgoing.acknowledge(2, &logs_with_items(3));
        assert_eq!(
            outgoing.reported_items.get(ORIGIN),
            3,
            "version 3 is not acknowledged"
        );
        outgoing.acknowledge(3, &logs_with_items(3));
        assert!(outgoing.reported_items.is_empty());
    }
}
