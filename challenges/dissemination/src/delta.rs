//! Layer 1b: deltas, which tell a peer what has changed in the logs, and let it detect what it has missed.
//!
//! A delta covers an interval of the sender's versions. For each item that was added in that interval, the delta either
//! *carries* the item, or only *lists* its number. The receiver has *seen* a version of the sender once it holds all of
//! that version's items. A delta that starts after the latest seen version, or that lists a missing item, is a *gap*.
//!
//! The receiver reports what it has seen, so the size of a delta depends on what has changed, not on the number of nodes. The
//! design follows Almeida, Shoker and Baquero, "Delta state replicated data types" (2018), section 6.

use crate::logs::{Item, Logs, Origin, Vector};
use crate::message::{Header, Message};

/// The maximum number of items per message. The rest are listed, so the receiver sees a gap and asks for them.
pub(crate) const MAX_ITEMS: usize = 1024;

/// The maximum number of gaps tracked per peer. It is safe to forget a gap, because a node recovers missing items by
/// asking for everything that it has not seen.
const MAX_GAPS: usize = 64;

/// A part of this node's logs: everything that they held at `version`, and some later items.
#[derive(Debug, Default)]
struct Prefix {
    version: u64,
    later_items: Vector,
}

impl Prefix {
    fn at(version: u64) -> Self {
        Self {
            version,
            later_items: Vector::default(),
        }
    }

    /// Returns the number of an origin's last item in this part.
    fn upto<T: Item>(&self, origin: Origin, logs: &Logs<T>) -> u64 {
        logs.highest_item_number_at(origin, self.version)
            .max(self.later_items.get(origin))
    }
}

/// Tracks how much of this node's logs a peer holds.
#[derive(Debug, Default)]
pub(crate) struct Outgoing {
    /// What the peer is known to hold: the version that it has seen, and the items that it has carried or listed itself.
    confirmed: Prefix,
    /// What is on its way to the peer, and may have been lost. Its version is never below the confirmed one.
    sent: Prefix,
}

impl Outgoing {
    /// Returns a delta of everything since the previous one, which carries at most `limit` items.
    pub(crate) fn next_delta<T: Item>(&mut self, logs: &Logs<T>, limit: usize) -> Message<T> {
        let delta = self.delta_since(self.sent.version, logs, limit);
        for run in &delta.news {
            self.assume_sent(run.origin, run.upto);
        }
        if self.unsent_count(logs) == 0 {
            self.sent = Prefix::at(logs.version());
        }
        delta
    }

    /// Returns a delta that lists everything that the peer has not confirmed, and carries nothing.
    pub(crate) fn summary<T: Item>(&self, logs: &Logs<T>) -> Message<T> {
        self.delta_since(self.confirmed.version, logs, 0)
    }

    fn delta_since<T: Item>(&self, after: u64, logs: &Logs<T>, mut limit: usize) -> Message<T> {
        let mut news = Vec::new();
        let mut have = Vector::default();
        for origin in logs.changed_since(after) {
            let upto = logs.highest_item_number(origin);
            let mut known_upto = self.confirmed.later_items.get(origin);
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
        logs.changed_since(self.sent.version)
            .map(|origin| {
                logs.highest_item_number(origin)
                    .saturating_sub(self.expected_upto(origin, logs))
            })
            .sum()
    }

    /// Returns how much of an origin's log the peer will hold once all messages in flight have arrived.
    fn expected_upto<T: Item>(&self, origin: Origin, logs: &Logs<T>) -> u64 {
        self.sent
            .upto(origin, logs)
            .max(self.confirmed.upto(origin, logs))
    }

    /// Records that an origin's items up to number `upto` are on their way, so that the next delta only lists them.
    pub(crate) fn assume_sent(&mut self, origin: Origin, upto: u64) {
        self.sent.later_items.raise(origin, upto);
    }

    /// Records the version that the peer has seen, and the items that its message carried or listed.
    pub(crate) fn record_report<T: Item>(&mut self, seen: u64, items: &Vector, logs: &Logs<T>) {
        self.confirmed.later_items.merge(items);
        let seen = seen.min(logs.version());
        if seen > self.confirmed.version {
            self.confirmed.version = seen;
            self.confirmed
                .later_items
                .retain(|origin, upto| upto > logs.highest_item_number_at(origin, seen));
            self.sent.version = self.sent.version.max(seen);
        }
    }

    /// Treats everything after version `seen` as lost, so that the next delta carries it again. `seen` can be lower than
    /// in an earlier report, if the peer has discarded its state for this link.
    pub(crate) fn rewind(&mut self, seen: u64) {
        self.confirmed.version = self.confirmed.version.min(seen);
        self.sent = Prefix::at(self.confirmed.version);
    }
}

/// Tracks how much of a peer's logs this node holds.
#[derive(Debug, Default)]
pub(crate) struct Incoming {
    seen: u64,
    /// Whether a delta from version 0 has arrived. Such a delta describes all of the peer's logs.
    has_full_report: bool,
    gaps: Vec<Gap>,
}

/// A delta whose version this node has not seen in full.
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

    /// Advances the seen version over the gaps that have been filled, by this peer or by any other.
    pub(crate) fn close_gaps<T: Item>(&mut self, logs: &Logs<T>) {
        while let Some(index) = self.gaps.iter().position(|gap| {
            gap.upto <= self.seen || gap.after <= self.seen && logs.holds(&gap.items)
        }) {
            self.seen = self.seen.max(self.gaps.remove(index).upto);
        }
    }

    /// Returns the latest version of the peer whose items this node holds in full.
    pub(crate) fn seen(&self) -> u64 {
        self.seen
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
