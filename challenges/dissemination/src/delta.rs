//! Delta intervals, with which two nodes track each other's logs without listing every origin.
//!
//! A node numbers the changes to its logs as *versions*. A message covers the changes since a version that the receiver
//! should already hold in full. The receiver reports the latest version that it does hold in full, which becomes the
//! base of later messages. The size of a message therefore depends on what has changed, not on the number of nodes.
//! This follows Almeida, Shoker and Baquero, "Delta state replicated data types" (2018), section 6.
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
pub(crate) struct Outgoing {
    /// The latest version that the peer has acknowledged in full.
    pub(crate) acked: u64,
    /// The version that the peer holds in full once all messages to it have arrived.
    pub(crate) sent: u64,
    /// The peer needs nothing from this node up to this version, which is beyond `sent`. The peer either sent those
    /// items or receives them by another route. Those items need not be scanned again.
    pub(crate) held: u64,
    /// Items beyond `acked` that the peer has sent or has reported holding.
    pub(crate) reported: Vector,
    /// Items beyond `sent` that are in flight to the peer.
    pub(crate) in_transit: Vector,
    /// Whether a direct send from an origin to the peer may have been lost.
    pub(crate) direct_may_be_lost: bool,
}

impl Outgoing {
    /// Creates the state for a restarted peer, which holds nothing.
    pub(crate) fn of_restarted_peer() -> Self {
        Self {
            direct_may_be_lost: true,
            ..Self::default()
        }
    }

    /// Records that the peer holds everything up to a version.
    pub(crate) fn acknowledge<T: Item>(&mut self, acked_version: u64, logs: &Logs<T>) {
        let acked_version = acked_version.min(logs.version());
        if acked_version > self.acked {
            self.acked = acked_version;
            self.sent = self.sent.max(acked_version);
            if !self.reported.is_empty() {
                let is_beyond = |origin, upto| {
                    logs.upto(origin) < upto || logs.changed_at(origin) > acked_version
                };
                self.reported.retain(is_beyond);
            }
        }
    }

    /// Records that the peer may lack everything that it has not acknowledged.
    pub(crate) fn rewind(&mut self) {
        self.sent = self.acked;
        self.held = 0;
        self.in_transit = Vector::default();
        self.direct_may_be_lost = true;
    }

    /// Records that `seen` is the latest version that the peer holds in full. The version can decrease if a late
    /// message from this node's previous incarnation made the peer discard its state.
    pub(crate) fn rewind_to(&mut self, seen: u64) {
        self.acked = self.acked.min(seen);
        self.rewind();
    }

    /// Records that everything up to a version is in flight.
    pub(crate) fn complete(&mut self, version: u64) {
        self.sent = version;
        self.in_transit = Vector::default();
        self.direct_may_be_lost = false;
    }
}

/// Tracks how much of a peer's logs this node holds.
#[derive(Debug, Default)]
pub(crate) struct Incoming {
    /// The peer's version that this node holds in full.
    pub(crate) base: u64,
    /// Whether the peer has sent a message that covers everything it holds.
    pub(crate) has_reported_logs: bool,
    /// Messages that start beyond the base, or that list items that this node lacks.
    gaps: Vec<Gap>,
    /// Whether the peer's latest message refers to an earlier incarnation of this node.
    mismatched: bool,
}

/// A message that cannot advance the base yet, because some of its items, or earlier ones, are missing.
#[derive(Debug)]
struct Gap {
    versions: Interval,
    /// The items that the message carried or listed.
    items: Vec<(Origin, u64)>,
}

/// The maximum number of gaps tracked per peer. Further gaps are repaired together with the tracked ones.
const MAX_GAPS: usize = 64;

impl Incoming {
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
    pub(crate) fn record_early(&mut self, items: Vec<(Origin, u64)>) {
        let versions = Interval::default();
        self.gaps.push(Gap { versions, items });
    }

    /// Drops the gaps that are closed, and raises the base.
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
    pub(crate) fn set_mismatched(&mut self, mismatched: bool) {
        self.mismatched = mismatched;
    }

    /// Returns whether this node lacks something that the peer holds.
    pub(crate) fn has_gaps(&self) -> bool {
        self.mismatched || !self.gaps.is_empty()
    }

    /// Returns the origins of the items in which there may be gaps.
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

    fn logs(count: i64) -> Logs<i64> {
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
    fn base_advances_once_the_intervals_before_have_arrived() {
        let mut incoming = Incoming::default();
        incoming.record_message(versions(10, 20), vec![], &logs(0));
        assert!(incoming.has_gaps());
        assert_eq!(incoming.base, 0, "versions 1 to 10 are missing");
        incoming.record_message(versions(0, 12), vec![], &logs(0));
        assert!(!incoming.has_gaps());
        assert_eq!(incoming.base, 20);
    }

    #[test]
    fn base_advances_once_the_items_of_the_interval_are_held() {
        let mut incoming = Incoming::default();
        incoming.record_message(versions(0, 5), vec![(ORIGIN, 2)], &logs(1));
        assert_eq!(incoming.base, 0);
        assert_eq!(incoming.origins_with_gaps().count(), 1);
        incoming.close_gaps(&logs(2));
        assert_eq!((incoming.base, incoming.has_gaps()), (5, false));
    }

    #[test]
    fn ack_prunes_reported_items_that_it_covers() {
        let mut outgoing = Outgoing::default();
        outgoing.reported.raise(ORIGIN, 3);
        outgoing.acknowledge(2, &logs(3));
        assert_eq!(
            outgoing.reported.get(ORIGIN),
            3,
            "version 3 is not acknowledged"
        );
        outgoing.acknowledge(3, &logs(3));
        assert!(outgoing.reported.is_empty());
    }
}
