//! Tracks which items two nodes have exchanged. An item's *origin* is the node that published it. This module uses
//! *delta intervals*, so that a message does not have to name every origin.
//!
//! A node keeps one log per origin, in which the items are numbered. The node also counts the changes to its logs, and
//! that count is the node's *version*. Each message covers an interval of the sender's versions. For each item that was
//! added in that interval, the message either *carries* the item itself, or only *lists* the item's number.
//!
//! The receiver holds a version *in full* once it has all items that the sender had at that version. The latest such
//! version is called the *base*. The receiver reports its base to the sender, so later messages need to cover only
//! newer changes. The size of a message therefore depends on what has changed, not on the number of nodes. The design
//! follows Almeida, Shoker and Baquero, "Delta state replicated data types" (2018), section 6.
//!
//! A restart of either node invalidates the base. The first message after a restart begins at version 0, so it covers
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

/// Tracks how much of this node's logs a peer holds. A `Vector` represents a set of items compactly, by storing only
/// the highest item number for each origin.
#[derive(Debug, Default)]
pub(crate) struct SendState {
    /// The latest version that the peer has acknowledged holding in full.
    pub(crate) acked_version: u64,
    /// All changes up to this version have been sent to the peer, but some may not have arrived yet.
    pub(crate) sent_version: u64,
    /// The version at which this node last scanned its logs and found nothing to send to the peer. The next scan can
    /// skip all items up to this version. Each of those items either came from the peer or reaches the peer by another
    /// route.
    pub(crate) scanned_version: u64,
    /// The items that the peer has carried or listed in its own messages, and therefore holds. Items are dropped from
    /// this set once `acked_version` covers them.
    pub(crate) reported_items: Vector,
    /// The items that have been sent to the peer but are newer than `sent_version`. For example, if only some of the
    /// new items fit into a message, `sent_version` stays the same and the sent items are recorded here.
    pub(crate) in_flight: Vector,
    /// Whether the peer may have missed *direct* items, which their origin sends straight to every node. This node
    /// normally does not relay such items, but must do so if this flag is set.
    pub(crate) may_have_missed_direct_items: bool,
}

impl SendState {
    /// Creates the state for a restarted peer, which holds nothing.
    pub(crate) fn for_restarted_peer() -> Self {
        Self {
            may_have_missed_direct_items: true,
            ..Self::default()
        }
    }

    /// Records that the peer holds `acked_version` in full.
    pub(crate) fn acknowledge<T: Item>(&mut self, acked_version: u64, logs: &Logs<T>) {
        let acked_version = acked_version.min(logs.version());
        if acked_version > self.acked_version {
            self.acked_version = acked_version;
            self.sent_version = self.sent_version.max(acked_version);
            if !self.reported_items.is_empty() {
                let is_unacked = |origin, item_number| {
                    logs.highest_item_number(origin) < item_number
                        || logs.last_changed_version(origin) > acked_version
                };
                self.reported_items.retain(is_unacked);
            }
        }
    }

    /// Treats all unacknowledged items as lost, so that they will be sent again.
    pub(crate) fn rewind(&mut self) {
        self.sent_version = self.acked_version;
        self.scanned_version = 0;
        self.in_flight = Vector::default();
        self.may_have_missed_direct_items = true;
    }

    /// Rewinds to `peer_version`, the base that the peer has just reported. That base can be lower than
    /// `acked_version`, because the peer resets its base if it receives a delayed message from before this node's
    /// restart.
    pub(crate) fn rewind_to(&mut self, peer_version: u64) {
        self.acked_version = self.acked_version.min(peer_version);
        self.rewind();
    }

    /// Records that all changes up to `version` have been sent to the peer.
    pub(crate) fn mark_all_sent(&mut self, version: u64) {
        self.sent_version = version;
        self.in_flight = Vector::default();
        self.may_have_missed_direct_items = false;
    }
}

/// Tracks how much of a peer's logs this node holds.
#[derive(Debug, Default)]
pub(crate) struct ReceiveState {
    /// The latest version of the peer's logs that this node holds in full.
    pub(crate) complete_version: u64,
    /// Whether the peer has sent a message that starts at version 0, and so describes all of the peer's logs.
    pub(crate) has_reported_logs: bool,
    /// The received messages that cannot advance `complete_version` yet.
    gaps: Vec<Gap>,
    /// Whether the peer's latest message refers to an earlier incarnation of this node. Each restart begins a new
    /// incarnation.
    has_incarnation_mismatch: bool,
}

/// A record of a received message that cannot advance the base yet. Either the message's interval starts after the
/// base, or this node is still missing an item that the message listed or carried.
#[derive(Debug)]
struct Gap {
    versions: Interval,
    /// For each origin, the highest item number that the message carried or listed.
    items: Vec<(Origin, u64)>,
}

/// The maximum number of gaps tracked per peer. It is safe to forget a gap, because this node recovers missing items by
/// asking the peer for everything since the base.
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

    /// Records a gap for items that arrived out of order, directly from their origin. Direct messages have no version
    /// interval, so the gap gets an empty interval.
    pub(crate) fn record_out_of_order(&mut self, items: Vec<(Origin, u64)>) {
        let versions = Interval::default();
        self.gaps.push(Gap { versions, items });
    }

    /// Removes the gaps that have been filled, and advances the base.
    pub(crate) fn close_gaps<T: Item>(&mut self, logs: &Logs<T>) {
        let is_held = |&(origin, item_number): &(Origin, u64)| {
            logs.highest_item_number(origin) >= item_number
        };
        if self.gaps.len() > MAX_GAPS {
            self.gaps.remove(0);
        }
        loop {
            let base = self.complete_version;
            let is_closed = |gap: &Gap| {
                let Interval { after, upto } = gap.versions;
                // A gap is closed if its interval is not empty and the base has reached the interval's end. It is also
                // closed if the base has reached the interval's start and this node holds all of the gap's items.
                (1..=base).contains(&upto) || after <= base && gap.items.iter().all(is_held)
            };
            let Some(index) = self.gaps.iter().position(is_closed) else {
                return;
            };
            let gap = self.gaps.swap_remove(index);
            self.complete_version = base.max(gap.versions.upto);
        }
    }

    /// Records whether the peer's latest message refers to an earlier incarnation of this node.
    pub(crate) fn set_incarnation_mismatch(&mut self, has_incarnation_mismatch: bool) {
        self.has_incarnation_mismatch = has_incarnation_mismatch;
    }

    /// Returns whether this node may lack something that the peer holds. An incarnation mismatch counts as a gap: the
    /// peer has not noticed this node's restart, so it assumes that this node still has its old items.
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
        assert_eq!(incoming.complete_version, 0, "versions 1 to 10 are missing");
        incoming.record_message(versions(0, 12), vec![], &logs_with_items(0));
        assert!(!incoming.has_gaps());
        assert_eq!(incoming.complete_version, 20);
    }

    #[test]
    fn base_advances_once_listed_items_arrive() {
        let mut incoming = ReceiveState::default();
        incoming.record_message(versions(0, 5), vec![(ORIGIN, 2)], &logs_with_items(1));
        assert_eq!(incoming.complete_version, 0);
        assert_eq!(incoming.origins_with_gaps().count(), 1);
        incoming.close_gaps(&logs_with_items(2));
        assert_eq!((incoming.complete_version, incoming.has_gaps()), (5, false));
    }

    #[test]
    fn reported_items_are_forgotten_once_their_version_is_acknowledged() {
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
