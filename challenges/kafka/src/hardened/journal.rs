//! The journal of a shard.
//!
//! Each replica of a journal is a prefix of the leader's journal. A follower can therefore acknowledge the messages of
//! all keys with a single number, the length of its replica.
//!
//! Each key also has a *log*, which clients read. The log consists of the key's committed messages, and a message's
//! offset is its index in the log. Offsets therefore have no gaps, and all nodes compute the same offsets.
//!
//! The offsets that consumers commit are entries too, so they are as durable as the messages.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use glomers::prelude::*;

use crate::hardened::leadership::Member;

/// What a client has asked to store for a key.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Payload {
    /// A message for the key's log, from `send`.
    Msg(Value),
    /// How far a consumer has processed the key's log, from `commit_offsets`.
    Consumed(u64),
}

impl Payload {
    /// Returns roughly how many bytes this payload and its key take in a batch.
    pub fn size_with(&self, key: &str) -> usize {
        match self {
            Self::Msg(msg) => key.len() + msg.to_string().len(),
            Self::Consumed(_) => key.len() + size_of::<u64>(),
        }
    }
}

/// An entry of a journal. `origin` and `number` identify the request that it came from.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(from = "WireEntry", into = "WireEntry")]
pub struct Entry {
    /// The key of the log that the entry belongs to.
    pub key: Rc<str>,
    pub payload: Payload,
    /// The member that received the request from the client.
    pub origin: Member,
    /// The sequence number of the request. Each origin keeps a separate sequence for each shard, starting at 1.
    pub number: u64,
}

/// The wire format of an entry. To save space, it is a JSON array instead of an object.
type WireEntry = (Rc<str>, Payload, Member, u64);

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

/// Describes a newly committed entry: which request it came from, and the result of that request.
#[derive(Debug, PartialEq, Eq)]
pub struct CommittedEntry {
    /// The node and incarnation that received the request from the client.
    pub origin: Member,
    /// The sequence number of the request.
    pub number: u64,
    /// The offset of the message in the log of its key, or the offset that the consumer has committed.
    pub offset: u64,
}

/// This node's replica of a shard's journal.
#[derive(Debug, Default)]
pub struct Journal {
    entries: Vec<Entry>,
    /// The number of committed entries. These entries never change.
    high_water_mark: usize,
    /// For each key, the positions in `entries` of the key's committed messages.
    logs: BTreeMap<Rc<str>, Vec<usize>>,
    /// For each key, the highest consumer offset among the committed entries.
    consumed: BTreeMap<Rc<str>, u64>,
    /// Maps each origin node to the `(incarnation, sequence number)` of its latest request in `entries`.
    latest_requests: BTreeMap<usize, (u64, u64)>,
}

impl Journal {
    /// Returns the number of entries, committed or not.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns the high-water mark, which is the number of committed entries.
    pub fn high_water_mark(&self) -> usize {
        self.high_water_mark
    }

    /// Returns the number of committed messages of `key`.
    pub fn log_len(&self, key: &str) -> usize {
        self.logs.get(key).map_or(0, Vec::len)
    }

    /// Returns the highest offset that a consumer has committed for `key`, ignoring the tail.
    pub fn consumed(&self, key: &str) -> Option<u64> {
        self.consumed.get(key).copied()
    }

    /// Returns the tail: the entries above the high-water mark.
    pub fn tail(&self) -> &[Entry] {
        &self.entries[self.high_water_mark..]
    }

    /// Returns the entry at `position`, which must be less than the length.
    pub fn entry(&self, position: usize) -> &Entry {
        &self.entries[position]
    }

    /// Returns the entries whose positions are in `range`.
    pub fn entries(&self, range: Range<usize>) -> &[Entry] {
        &self.entries[range]
    }

    /// Appends an entry only if its sequence number is the next one expected from its origin. This check keeps a
    /// retried request from being stored twice. Returns whether the entry was appended.
    pub fn append_next(&mut self, entry: Entry) -> bool {
        let Member { node, incarnation } = entry.origin;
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

    /// Stores a leader's entry at `position`, which must not exceed the length. If another request is at that position,
    /// removes it and all later entries first.
    pub fn store(&mut self, position: usize, entry: Entry) {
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
            .insert(origin.node, (origin.incarnation, entry.number));
        self.entries.push(entry);
    }

    /// Removes all entries after the first `len`.
    ///
    /// # Panics
    ///
    /// Panics if that would remove a committed entry.
    pub fn truncate(&mut self, len: usize) {
        assert!(
            len >= self.high_water_mark,
            "committed entries never change"
        );
        if len >= self.entries.len() {
            return;
        }
        self.entries.truncate(len);
        self.latest_requests.clear();
        for Entry { origin, number, .. } in &self.entries {
            self.latest_requests
                .insert(origin.node, (origin.incarnation, *number));
        }
    }

    /// Commits the first `count` entries, or all entries if there are fewer. Returns the newly committed entries.
    pub fn commit_up_to(&mut self, count: usize) -> Vec<CommittedEntry> {
        let count = count.clamp(self.high_water_mark, self.entries.len());
        let range = self.high_water_mark..count;
        self.high_water_mark = count;
        range
            .map(|position| {
                let entry = &self.entries[position];
                let offset = match entry.payload {
                    Payload::Msg(_) => {
                        let log = self.logs.entry(entry.key.clone()).or_default();
                        log.push(position);
                        log.len() as u64 - 1
                    }
                    Payload::Consumed(offset) => {
                        let highest = self.consumed.entry(entry.key.clone()).or_default();
                        *highest = offset.max(*highest);
                        offset
                    }
                };
                CommittedEntry {
                    origin: entry.origin,
                    number: entry.number,
                    offset,
                }
            })
            .collect()
    }

    /// Returns up to `limit` consecutive committed messages of `key`, starting at offset `from`. Returns `None` if
    /// there are none.
    pub fn read(&self, key: &str, from: u64, limit: usize) -> Option<Vec<(u64, &Value)>> {
        let positions = self.logs.get(key)?;
        let tail = positions.get(usize::try_from(from).ok()?..)?;
        let message_at = |position: &usize| match &self.entries[*position].payload {
            Payload::Msg(msg) => msg,
            Payload::Consumed(_) => unreachable!("a log lists only messages"),
        };
        let messages = (from..).zip(tail.iter().map(message_at));
        (!tail.is_empty()).then(|| messages.take(limit).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(key: &str, node: usize, incarnation: u64, number: u64) -> Entry {
        Entry {
            key: key.into(),
            payload: Payload::Msg(number.into()),
            origin: Member { node, incarnation },
            number,
        }
    }

    #[test]
    fn committed_messages_get_consecutive_offsets_per_key() {
        let mut journal = Journal::default();
        for (number, key) in (1..).zip(["a", "b", "a", "a"]) {
            assert!(journal.append_next(entry(key, 0, 1, number)));
        }
        let offsets: Vec<u64> = journal
            .commit_up_to(3)
            .iter()
            .map(|entry| entry.offset)
            .collect();
        assert_eq!(offsets, [0, 0, 1]);
        let messages = |from| journal.read("a", from, 10);
        assert_eq!(messages(0), Some(vec![(0, &1.into()), (1, &3.into())]));
        assert_eq!(messages(1), Some(vec![(1, &3.into())]));
        assert_eq!(messages(2), None, "the last message is not committed");
        assert_eq!(journal.read("a", u64::MAX, 10), None);
        assert_eq!(journal.read("c", 0, 10), None);
    }

    #[test]
    fn highest_committed_consumer_offset_wins_and_takes_no_place_in_the_log() {
        let mut journal = Journal::default();
        for (number, offset) in (1..).zip([5, 3, 9]) {
            journal.append(Entry {
                payload: Payload::Consumed(offset),
                ..entry("a", 0, 1, number)
            });
        }
        assert_eq!(journal.consumed("a"), None);
        journal.commit_up_to(2);
        assert_eq!(journal.consumed("a"), Some(5));
        assert_eq!(journal.log_len("a"), 0);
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
        journal.commit_up_to(1);
        journal.append(entry("a", 0, 1, 2));
        journal.truncate(1);
        assert_eq!((journal.len(), journal.high_water_mark()), (1, 1));
        assert!(journal.append_next(entry("a", 0, 1, 2)));
    }
}
