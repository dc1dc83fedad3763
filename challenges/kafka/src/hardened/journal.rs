//! The journal of a shard.
//!
//! Each replica of a journal is a prefix of the leader's journal. A follower can therefore acknowledge the messages of
//! all keys with a single number, the length of its replica.
//!
//! Each key also has a *log*, which clients read. The log consists of the key's committed messages, and a message's
//! offset is its index in the log. Offsets therefore have no gaps, and all nodes compute the same offsets.
//!
//! The offsets that consumers commit are entries too, so they are as durable as the messages.
//!
//! A large message takes several entries, so that it never blocks a link. A node's requests are committed in order and
//! exactly once, so its parts need no protocol of their own.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use glomers::ExactJson;
use glomers::prelude::*;

use crate::hardened::congestion;
use crate::hardened::leadership::Incarnation;

/// The most bytes of a message that one entry holds. A link accepts one entry beyond its congestion limit, so larger
/// parts would defeat that limit. Smaller ones would make polls join more messages.
const MAX_PART_BYTES: usize = congestion::MIN_LIMIT;

/// Roughly how many bytes an entry takes in a batch besides its key and its message.
const ENTRY_OVERHEAD_BYTES: usize = 24;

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

impl Payload {
    /// Returns the parts of a large message, and the payload that follows them. Any other payload has no parts.
    pub(crate) fn split(self) -> (Vec<Self>, Self) {
        let text = match &self {
            Self::Msg(msg) => msg.as_str(),
            _ => "",
        };
        if text.len() <= MAX_PART_BYTES {
            return (Vec::new(), self);
        }
        let mut parts = Vec::new();
        let mut rest = text;
        while !rest.is_empty() {
            let (part, after) = (1..=MAX_PART_BYTES)
                .rev()
                .find_map(|len| rest.split_at_checked(len.min(rest.len())))
                .expect("a character is shorter than a part");
            parts.push(Self::Part(part.to_owned()));
            rest = after;
        }
        let part_count = parts.len();
        (parts, Self::Joined { part_count })
    }

    /// Returns roughly how many bytes this payload and its key take in a batch.
    pub(super) fn size_with(&self, key: &str) -> usize {
        let payload_bytes = match self {
            Self::Msg(msg) => msg.as_str().len(),
            Self::Part(text) => text.len(),
            Self::Consumed(_) | Self::Joined { .. } | Self::Barrier => size_of::<u64>(),
        };
        ENTRY_OVERHEAD_BYTES + key.len() + payload_bytes
    }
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

/// Describes a newly committed entry: which request it came from, and the result of that request.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct CommittedEntry {
    /// The incarnation that received the request from the client.
    pub origin: Incarnation,
    /// The sequence number of the request.
    pub number: u64,
    /// The offset of the message in the log of its key, or the offset that the consumer has committed. It is 0 for
    /// a part or a barrier.
    pub offset: u64,
}

/// This node's replica of a shard's journal.
#[derive(Debug, Default)]
pub(crate) struct Journal {
    entries: Vec<Entry>,
    /// The number of committed entries. These entries never change.
    high_water_mark: usize,
    /// The number of entries that have not changed since the journal was last stored.
    unchanged_len: usize,
    /// For each key, the positions in `entries` of the key's committed messages.
    logs: BTreeMap<Rc<str>, Vec<usize>>,
    /// For each key, the highest consumer offset among the committed entries.
    consumed: BTreeMap<Rc<str>, u64>,
    /// Maps each origin node to the `(incarnation, sequence number)` of its latest request in `entries`.
    latest_requests: BTreeMap<usize, (u64, u64)>,
}

impl Journal {
    /// Returns the number of entries, committed or not.
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns the high-water mark, which is the number of committed entries.
    pub(super) fn high_water_mark(&self) -> usize {
        self.high_water_mark
    }

    /// Returns the number of committed messages of `key`.
    pub(super) fn log_len(&self, key: &str) -> usize {
        self.logs.get(key).map_or(0, Vec::len)
    }

    /// Returns the highest offset that a consumer has committed for `key`, ignoring the tail.
    pub(super) fn consumed(&self, key: &str) -> Option<u64> {
        self.consumed.get(key).copied()
    }

    /// Returns the tail: the entries above the high-water mark.
    pub(super) fn tail(&self) -> &[Entry] {
        &self.entries[self.high_water_mark..]
    }

    /// Returns the entry at `position`, which must be less than the length.
    pub(super) fn entry(&self, position: usize) -> &Entry {
        &self.entries[position]
    }

    /// Returns the entries whose positions are in `range`.
    pub(super) fn entries(&self, range: Range<usize>) -> &[Entry] {
        &self.entries[range]
    }

    /// Returns the number of the latest request from `origin`, if there is one.
    pub(super) fn latest_request(&self, origin: Incarnation) -> Option<u64> {
        let (incarnation, number) = *self.latest_requests.get(&origin.node)?;
        (incarnation == origin.number).then_some(number)
    }

    /// Appends an entry only if its sequence number is the next one expected from its origin. This check keeps a
    /// retried request from being stored twice. Returns whether the entry was appended.
    pub(super) fn append_next(&mut self, entry: Entry) -> bool {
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

    /// Stores a leader's entry at `position`, which must not exceed the length. If another request is at that position,
    /// removes it and all later entries first.
    pub(super) fn store(&mut self, position: usize, entry: Entry) {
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
    pub(super) fn truncate(&mut self, len: usize) {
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
    pub(super) fn take_unchanged_len(&mut self) -> usize {
        std::mem::replace(&mut self.unchanged_len, self.entries.len())
    }

    /// Commits the first `count` entries, or all entries if there are fewer. Returns the newly committed entries.
    pub(super) fn commit_up_to(&mut self, count: usize) -> Vec<CommittedEntry> {
        let count = count.clamp(self.high_water_mark, self.entries.len());
        let range = self.high_water_mark..count;
        self.high_water_mark = count;
        range
            .map(|position| {
                let entry = &self.entries[position];
                let offset = match entry.payload {
                    Payload::Part(_) | Payload::Barrier => 0,
                    Payload::Msg(_) | Payload::Joined { .. } => {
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

    /// Returns the committed message of `key` at `offset`, if there is one.
    pub(super) fn read(&self, key: &str, offset: u64) -> Option<ExactJson> {
        let position = *self.logs.get(key)?.get(usize::try_from(offset).ok()?)?;
        Some(match &self.entries[position].payload {
            Payload::Msg(msg) => msg.clone(),
            Payload::Joined { part_count } => self.join_parts(position, *part_count),
            Payload::Consumed(_) | Payload::Part(_) | Payload::Barrier => {
                unreachable!("a log lists only messages")
            }
        })
    }

    /// Returns the large message whose last entry is at `position`.
    fn join_parts(&self, position: usize, part_count: usize) -> ExactJson {
        let origin = self.entries[position].origin;
        let mut parts: Vec<&str> = self.entries[..position]
            .iter()
            .rev()
            .filter_map(|entry| match &entry.payload {
                Payload::Part(text) if entry.origin == origin => Some(text.as_str()),
                _ => None,
            })
            .take(part_count)
            .collect();
        parts.reverse();
        serde_json::from_str(&parts.concat()).expect("the parts are the JSON text of a message")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(key: &str, node: usize, incarnation: u64, number: u64) -> Entry {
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
        let message = |offset| journal.read("a", offset);
        assert_eq!(message(0), Some(1.into()));
        assert_eq!(message(1), Some(3.into()));
        assert_eq!(message(2), None, "the last message is not committed");
        assert_eq!(message(u64::MAX), None);
        assert_eq!(journal.read("c", 0), None);
    }

    /// The parts of three origins alternate. The third origin crashes before it has sent its whole message.
    #[test]
    fn large_message_is_joined_from_the_parts_of_its_origin() {
        let messages = ["€\"", "\\é", "x"].map(|text| ExactJson::from(vec![text.repeat(20_000)]));
        let mut requests = Vec::new();
        for (node, msg) in messages.iter().enumerate() {
            let (parts, last) = Payload::Msg(msg.clone()).split();
            assert!(parts.len() > 1);
            let payloads = parts.into_iter().chain((node < 2).then_some(last));
            requests.extend((1..).zip(payloads).map(|(number, payload)| Entry {
                payload,
                ..entry("a", node, 1, number)
            }));
        }
        requests.sort_by_key(|entry| entry.number);
        let mut journal = Journal::default();
        for entry in requests {
            assert!(journal.append_next(entry));
        }
        journal.commit_up_to(usize::MAX);
        assert_eq!(journal.log_len("a"), 2);
        assert_eq!(journal.read("a", 0).as_ref(), Some(&messages[1]));
        assert_eq!(journal.read("a", 1).as_ref(), Some(&messages[0]));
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
