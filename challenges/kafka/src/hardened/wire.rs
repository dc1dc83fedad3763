//! The single message type between brokers, which carries all pending data.
//!
//! A message may be lost, duplicated or reordered. Entries and requests are numbered, acknowledgements are cumulative,
//! and committed offsets are merged by maximum. Each part describes only the state at the time it was sent, and the
//! receiver assumes nothing more.

use std::collections::BTreeMap;
use std::rc::Rc;

use glomers::prelude::*;

use crate::hardened::journal::Entry;
use crate::hardened::leadership::Leadership;

/// Values paired with their shard numbers.
pub type ByShard<T> = Vec<(usize, T)>;

/// Everything that one broker has to send to another at one time.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Batch {
    /// The sender's incarnation.
    pub incarnation: u64,
    /// The receiver's incarnation, as far as the sender knows it; 0 if it does not. A message for
    /// an earlier incarnation is ignored.
    pub to_incarnation: u64,
    /// The number of this message, if it requests an acknowledgement. Messages that only acknowledge
    /// have none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub number: Option<u64>,
    /// The highest number received from the receiver.
    pub received: u64,
    /// The microseconds within which the reply is needed, if a client is waiting for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reply_within_us: Option<u64>,
    /// Leadership records that the receiver may not know.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub leaderships: ByShard<Leadership>,
    /// Entries of shards that the sender leads.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub appended: ByShard<Appended>,
    /// Acknowledgements for shards that the receiver leads.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub acks: ByShard<Ack>,
    /// Requests for shards that the receiver leads.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub forwarded: ByShard<Forwarded>,
    /// Consumers' committed offsets, by key.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub offsets: BTreeMap<Rc<str>, u64>,
    /// A label for the message in Eddy's live view and player.
    #[serde(skip_deserializing, skip_serializing_if = "Option::is_none")]
    pub word: Option<String>,
}

impl Batch {
    /// Returns a short label for the most important part of the message.
    pub fn describe(&self) -> String {
        let mut appended = self.appended.iter().map(|(_, appended)| appended);
        if let Some(new) = appended.find(|appended| !appended.entries.is_empty()) {
            return match new.entries.len() {
                1 => format!("entry {}", new.until()),
                _ => format!("entries {}–{}", new.from + 1, new.until()),
            };
        }
        let requests = self.forwarded.iter().map(|(_, it)| it.requests.len());
        match (requests.sum(), self.acks.first()) {
            (0_usize, Some((_, ack))) => format!("copied {}", ack.position),
            (0, None) if !self.leaderships.is_empty() => "leaders".to_owned(),
            (0, None) if !self.offsets.is_empty() => "offsets".to_owned(),
            (0, None) if !self.appended.is_empty() => "committed".to_owned(),
            (0, None) => "heartbeat".to_owned(),
            (requests, _) => format!("requests {requests}"),
        }
    }
}

/// A leader's message to a follower.
#[derive(Debug, Serialize, Deserialize)]
pub struct Appended {
    /// The version of the leadership record under which this was sent.
    pub version: u64,
    /// The epoch of that record.
    pub epoch: u64,
    /// Length of the leader's journal at the beginning of the epoch.
    pub base: usize,
    /// The position of the first of the entries.
    pub from: usize,
    /// Consecutive entries of the leader's journal.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub entries: Vec<Entry>,
    /// Number of entries that were committed.
    pub committed: usize,
    /// Whether a member was joining the in-sync replicas, so that nothing could be committed without it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub joining: bool,
}

impl Appended {
    /// Returns the position after the last of the entries. The leader's journal was at least this
    /// long when the message was sent.
    pub fn until(&self) -> usize {
        self.from + self.entries.len()
    }
}

/// A follower's message to its leader.
#[derive(Debug, Serialize, Deserialize)]
pub struct Ack {
    /// The version of the leadership record that the follower knows.
    pub version: u64,
    /// The epoch of the acknowledged journal.
    pub epoch: u64,
    /// Number of entries of the leader's journal that the follower has.
    pub position: usize,
    /// Number of entries that the follower knows are committed.
    pub committed: usize,
    /// Whether the leader must send again from `position` on.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub resend: bool,
}

/// Client requests that a node forwards to the shard's leader.
#[derive(Debug, Serialize, Deserialize)]
pub struct Forwarded {
    /// The number of the first request; the others have the numbers after it.
    pub first: u64,
    /// Keys and messages.
    pub requests: Vec<(Rc<str>, Value)>,
}
