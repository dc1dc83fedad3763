//! Layer 1b: deltas, which tell a peer what has changed in the logs, and let it detect what it has missed.
//!
//! A delta covers an interval of the sender's versions. For each item that was added in that interval, the delta either
//! *carries* the item, or only *lists* its number. The receiver's *base* is the latest version of the sender whose items
//! it holds in full. A delta that starts after the base, or that lists a missing item, is a *gap*.
//!
//! The receiver reports its base, so the size of a delta depends on what has changed, not on the number of nodes. The
//! design follows Almeida, Shoker and Baquero, "Delta state replicated data types" (2018), section 6.

use crate::logs::{Item, Logs, Origin, Vector};
use crate::message::{Header, Message};

/// The maximum number of items per message. The rest are listed, so the receiver sees a gap and asks for them.
pub(crate) const MAX_ITEMS: usize = 1024;

/// The maximum number of gaps tracked per peer. It is safe to forget a gap, because a node recovers missing items by
/// asking for everything since the base.
const MAX_GAPS: usize = 64;

/// Tracks how much of this node's logs a peer holds.
#[derive(Debug, Default)]
pub(crate) struct Outgoing {
    /// The base that the peer has reported.
    peer_base: u64,
    /// All changes up to this version have been sent, but some may not have arrived.
    sent_version: u64,
    /// Items after `sent_version` that are also on their way to the peer.
    in_flight: Vector,
    /// The items that the peer has carried or listed itself, and therefore holds.
    reported: Vector,
}

impl Outgoing {
    /// Returns a delta of everything since the previous one, which carries at most `limit` items.
    pub(crate) fn next_delta<T: Item>(&mut self, logs: &Logs<T>, limit: usize) -> Message<T> {
        let delta = self.delta_since(self.sent_version, logs, limit);
        for run in &delta.news {
            self.in_flight.raise(run.origin, run.upto);
        }
        if self.unsent_count(logs) == 0 {
            self.sent_version = logs.version();
            self.in_flight = Vector::default();
        }
        delta
    }

    /// Returns a delta that lists everything since the peer's base, and carries nothing.
    pub(crate) fn summary<T: Item>(&self, logs: &Logs<T>) -> Message<T> {
        self.delta_since(self.peer_base, logs, 0)
    }

    fn delta_since<T: Item>(&self, after: u64, logs: &Logs<T>, mut limit: usize) -> Message<T> {
        let mut news = Vec::new();
        let mut have = Vector::default();
        for origin in logs.changed_since(after) {
            let upto = logs.highest_item_number(origin);
            let mut known_upto = self.reported.get(origin);
            if let Some(run) = logs.read_run(origin, self.expected_upto(origin, logs), limit) {
                limit -= run.items.len();
                known_upto = run.upto;
                news.push(run);
            }
            if known_upto < upto {
                have.raise(origin, upto);
            }
        }
        let versions = Some((after, logs.version()));
        let head = Header {
            versions,
            have,
            ..Header::default()
        };
        Message { news, head }
    }

    /// Returns how many items the peer will still lack once all messages in flight have arrived.
    pub(crate) fn unsent_count<T: Item>(&self, logs: &Logs<T>) -> u64 {
        logs.changed_since(self.sent_version)
            .map(|origin| {
                logs.highest_item_number(origin)
                    .saturating_sub(self.expected_upto(origin, logs))
            })
            .sum()
    }

    /// Returns how much of an origin's log the peer will hold once all messages in flight have arrived.
    fn expected_upto<T: Item>(&self, origin: Origin, logs: &Logs<T>) -> u64 {
        logs.highest_item_number_at(origin, self.sent_version)
            .max(self.in_flight.get(origin))
            .max(self.reported.get(origin))
    }

    /// Records that an origin's items up to number `upto` are on their way, so that the next delta only lists them.
    pub(crate) fn assume_sent(&mut self, origin: Origin, upto: u64) {
        self.in_flight.raise(origin, upto);
    }

    /// Records the base that the peer reports, and the items that its message carried or listed.
    pub(crate) fn record_report<T: Item>(&mut self, base: u64, items: &Vector, logs: &Logs<T>) {
        self.reported.merge(items);
        let base = base.min(logs.version());
        if base > self.peer_base {
            self.peer_base = base;
            self.sent_version = self.sent_version.max(base);
            self.reported
                .retain(|origin, upto| upto > logs.highest_item_number_at(origin, base));
        }
    }

    /// Treats everything after `base` as lost, so that the next delta carries it again. The base can be lower than in an
    /// earlier report, if the peer has discarded its state for this link.
    pub(crate) fn rewind(&mut self, base: u64) {
        self.peer_base = self.peer_base.min(base);
        self.sent_version = self.peer_base;
        self.in_flight = Vector::default();
    }
}

/// Tracks how much of a peer's logs this node holds.
#[derive(Debug, Default)]
pub(crate) struct Incoming {
    base: u64,
    /// Whether a delta from version 0 has arrived. Such a delta describes all of the peer's logs.
    has_full_report: bool,
    gaps: Vec<Gap>,
}

/// A delta that cannot advance the base yet.
#[derive(Debug)]
struct Gap {
    after: u64,
    upto: u64,
    /// The items that the delta carried or listed.
    items: Vector,
}

impl Incoming {
    /// Records a delta that covers the versions from `after` to `upto`, and that carried or listed `items`. The carried
    /// items must already be in `logs`.
    pub(crate) fn record_delta<T: Item>(
        &mut self,
        (after, upto): (u64, u64),
        items: Vector,
        logs: &Logs<T>,
    ) {
        self.has_full_report |= after == 0;
        if self.gaps.len() == MAX_GAPS {
            self.gaps.remove(0);
        }
        self.gaps.push(Gap { after, upto, items });
        self.close_gaps(logs);
    }

    /// Advances the base over the gaps that have been filled, by this peer or by any other.
    pub(crate) fn close_gaps<T: Item>(&mut self, logs: &Logs<T>) {
        let is_held = |(origin, upto)| logs.highest_item_number(origin) >= upto;
        while let Some(index) = self.gaps.iter().position(|gap| {
            gap.upto <= self.base || gap.after <= self.base && gap.items.entries().all(is_held)
        }) {
            self.base = self.base.max(self.gaps.remove(index).upto);
        }
    }

    /// Returns the latest version of the peer whose items this node holds in full.
    pub(crate) fn base(&self) -> u64 {
        self.base
    }

    /// Returns whether the peer has ever described all of its logs.
    pub(crate) fn has_full_report(&self) -> bool {
        self.has_full_report
    }

    /// Returns whether this node may lack something that the peer has sent or listed.
    pub(crate) fn has_gaps(&self) -> bool {
        !self.gaps.is_empty()
    }

    /// Returns the origins that the gaps mention.
    pub(crate) fn origins_with_gaps(&self) -> impl Iterator<Item = Origin> {
        self.gaps
            .iter()
            .flat_map(|gap| gap.items.entries())
            .map(|(origin, _)| origin)
    }
}

#[cfg(test)]
mod tests;
