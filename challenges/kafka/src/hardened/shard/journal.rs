//! The journal of a shard: the replicated sequence of the messages and consumer offsets of all its keys.
//!
//! Each replica of a journal is a prefix of the leader's journal. A follower can therefore acknowledge the messages of
//! all keys with a single number, the length of its replica.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use glomers::ExactJson;
use glomers::prelude::*;

use crate::hardened::failover::leadership::Incarnation;

/// What a client has asked to store for a key.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Payload {
    /// A message for the key's log, from `send`.
    Msg(ExactJson),
    /// How far a consumer has processed the key's log, from `commit_offsets`.
    Consumed(u64),
    /// A piece of a large message's JSON text. Its entry has an empty key.
    Part(String),
    /// A large message for the key's log. Its parts are the last `part_count` entries from the same origin.
    Joined { part_count: usize },
    /// Nothing. Once it is committed, its origin has every entry that was committed before the origin started.
    Barrier,
}

/// An entry of a journal. `origin` and `number` identify the request that it came from.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(from = "WireEntry", into = "WireEntry")]
pub(crate) struct Entry {
    /// The key of the log that the entry belongs to.
    pub key: Rc<str>,
    pub payload: Payload,
    /// The incarnation that received the request from the client.
    pub origin: Incarnation,
    /// The sequence number of the request. Each origin keeps a separate sequence for each shard, starting at 1.
    pub number: u64,
}

/// The wire format of an entry. To save space, it is a JSON array instead of an object.
type WireEntry = (Rc<str>, Payload, Incarnation, u64);

impl From<WireEntry> for Entry {
    fn from((key, payload, origin, number): WireEntry) -> Self {
        Self {
            key,
            payload,
            origin,
            number,
        }
    }
}

impl From<Entry> for WireEntry {
    fn from(entry: Entry) -> Self {
        (entry.key, entry.payload, entry.origin, entry.number)
    }
}

/// This node's replica of a shard's journal.
#[derive(Debug, Default)]
pub(crate) struct Journal {
    entries: Vec<Entry>,
    /// The number of committed entries. These entries never change.
    high_water_mark: usize,
    /// The number of entries that have not changed since the journal was last stored.
    unchanged_len: usize,
    /// Maps each origin node to the `(incarnation, sequence number)` of its latest request in `entries`.
    latest_requests: BTreeMap<usize, (u64, u64)>,
}

impl Journal {
    /// Returns the number of entries, committed or not.
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns the high-water mark, which is the number of committed entries.
    pub(crate) fn high_water_mark(&self) -> usize {
        self.high_water_mark
    }

    /// Returns the tail: the entries above the high-water mark.
    pub(crate) fn tail(&self) -> &[Entry] {
        &self.entries[self.high_water_mark..]
    }

    /// Returns the entry at `position`, which must be less than the length.
    pub(crate) fn entry(&self, position: usize) -> &Entry {
        &self.entries[position]
    }

    /// Returns the entries whose positions are in `range`.
    pub(crate) fn entries(&self, range: Range<usize>) -> &[Entry] {
        &self.entries[range]
    }

    /// Returns the number of the latest request from `origin`, if there is one.
    pub(crate) fn latest_request(&self, origin: Incarnation) -> Option<u64> {
        let (incarnation, number) = *self.latest_requests.get(&origin.node)?;
        (incarnation == origin.number).then_some(number)
    }

    /// Appends an entry only if its sequence number is the next one expected from its origin. This check keeps a
    /// retried request from being stored twice. Returns whether the entry was appended.
    pub(crate) fn append_next(&mut self, entry: Entry) -> bool {
        let Incarnation {
            node,
            number: incarnation,
        } = entry.origin;
        let next_number = match self.latest_requests.get(&node) {
            Some(&(latest_incarnation, number)) if latest_incarnation == incarnation => number + 1,
            Some(&(latest_incarnation, _)) if latest_incarnation > incarnation => return false,
            _ => 1,
        };
        let is_next = entry.number == next_number;
        if is_next {
            self.append(entry);
        }
        is_next
    }

    /// Raises the high-water mark to `count`, but not beyond the length. Returns the positions that it has passed.
    pub(crate) fn mark_committed(&mut self, count: usize) -> Range<usize> {
        let count = count.clamp(self.high_water_mark, self.entries.len());
        std::mem::replace(&mut self.high_water_mark, count)..count
    }

    /// Stores a leader's entry at `position`, which must not exceed the length. If another request is at that position,
    /// removes it and all later entries first.
    pub(crate) fn store(&mut self, position: usize, entry: Entry) {
        let is_stored = self
            .entries
            .get(position)
            .is_some_and(|own| own.origin == entry.origin && own.number == entry.number);
        if !is_stored {
            self.truncate(position);
            self.append(entry);
        }
    }

    fn append(&mut self, entry: Entry) {
        let origin = entry.origin;
        self.latest_requests
            .insert(origin.node, (origin.number, entry.number));
        self.entries.push(entry);
    }

    /// Removes all entries after the first `len`.
    ///
    /// # Panics
    ///
    /// Panics if that would remove a committed entry.
    pub(crate) fn truncate(&mut self, len: usize) {
        assert!(
            len >= self.high_water_mark,
            "committed entries never change"
        );
        if len >= self.entries.len() {
            return;
        }
        self.entries.truncate(len);
        self.unchanged_len = self.unchanged_len.min(len);
        self.latest_requests.clear();
        for Entry { origin, number, .. } in &self.entries {
            self.latest_requests
                .insert(origin.node, (origin.number, *number));
        }
    }

    /// Returns how many entries have stayed the same since the last call.
    pub(crate) fn take_unchanged_len(&mut self) -> usize {
        std::mem::replace(&mut self.unchanged_len, self.entries.len())
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn entry(key: &str, node: usize, incarnation: u64, number: u64) -> Entry {
        Entry {
            key: key.into(),
            payload: Payload::Msg(number.into()),
            origin: Incarnation {
                node,
                number: incarnation,
            },
            number,
        }
    }

    #[test]
    fn append_next_rejects_duplicates_and_gaps() {
        let mut journal = Journal::default();
        assert!(journal.append_next(entry("a", 0, 1, 1)));
        assert!(!journal.append_next(entry("a", 0, 1, 1)), "duplicate");
        assert!(!journal.append_next(entry("a", 0, 1, 3)), "2 is missing");
        assert!(journal.append_next(entry("a", 1, 1, 1)), "another node");
        assert!(journal.append_next(entry("a", 0, 2, 1)), "restarted");
        assert!(
            !journal.append_next(entry("a", 0, 1, 2)),
            "earlier incarnation"
        );
        assert_eq!(journal.len(), 3);
    }

    #[test]
    fn truncated_entry_can_be_appended_again() {
        let mut journal = Journal::default();
        journal.append(entry("a", 0, 1, 1));
        journal.mark_committed(1);
        journal.append(entry("a", 0, 1, 2));
        journal.truncate(1);
        assert_eq!((journal.len(), journal.high_water_mark()), (1, 1));
        assert!(journal.append_next(entry("a", 0, 1, 2)));
    }
}
