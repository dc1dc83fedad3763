//! Defines `Batch`, the only type of message that running nodes send to each other.
//!
//! A message may be lost, duplicated or reordered. To tolerate this, entries and requests are numbered, and
//! acknowledgements are cumulative.
//!
//! A message describes the sender's state at the time of sending. The receiver never assumes that this state is still
//! current.

use std::rc::Rc;

use glomers::prelude::*;

use crate::hardened::disk::witness::DiskMark;
use crate::hardened::failover::leadership::Leadership;
use crate::hardened::shard::journal::{Entry, Payload};

/// Values paired with their shard numbers.
pub(crate) type ByShard<T> = Vec<(usize, T)>;

/// One message between two nodes. It carries all the data that the sender has queued for the receiver.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Batch {
    /// The sender's incarnation number, which increases on every restart.
    pub(crate) incarnation: u64,
    /// How many earlier incarnations have had the sender's disk.
    #[serde(skip_serializing_if = "is_zero")]
    pub(crate) restarts_with_disk: u64,
    /// The random ID of the sender's disk, and how many changes this incarnation has stored on it. The node sets them, and
    /// the broker does not use them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) disk: Option<(u32, u64)>,
    /// The receiver's incarnation number, or 0 if the sender does not know it. The receiver ignores a message that is
    /// addressed to one of its earlier incarnations.
    pub(crate) to_incarnation: u64,
    /// The sequence number of this message. The receiver must acknowledge every numbered message. A message that
    /// contains only acknowledgements has no number.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) number: Option<u64>,
    /// A cumulative acknowledgement: the highest message number that the sender has received on this link.
    pub(crate) received: u64,
    /// How soon the receiver should reply, in microseconds. It is set only if a client is waiting for the outcome.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) reply_within_us: Option<u64>,
    /// How long a quorum takes to answer the sender, in milliseconds. It is omitted if it is below every lag limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) quorum_delay_ms: Option<u64>,
    /// Leadership records that the receiver might not have yet.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) leaderships: ByShard<Leadership>,
    /// Journal entries from the shards that the sender leads.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) appended: ByShard<AppendEntries>,
    /// Acknowledgements for shards that the receiver leads.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) acks: ByShard<Ack>,
    /// Forwarded client requests. The receiver is the leader of their shards.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) forwarded: ByShard<ForwardedRequests>,
    /// A short label for this message. Eddy, the test harness, shows the label in its visualizations.
    #[serde(skip_deserializing, skip_serializing_if = "Option::is_none")]
    pub(crate) word: Option<String>,
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

impl Batch {
    /// Returns the number of the first incarnation that had the sender's disk.
    pub(crate) fn member_since(&self) -> u64 {
        self.incarnation.saturating_sub(self.restarts_with_disk)
    }

    /// Returns the state of the sender's disk.
    pub(crate) fn disk_mark(&self) -> Option<DiskMark> {
        self.disk.map(|(id, changes)| DiskMark {
            id,
            member_since: self.member_since(),
            incarnation: self.incarnation,
            changes,
        })
    }

    /// Returns a short label for the most important part of the message.
    pub(crate) fn describe(&self) -> String {
        let mut appends = self.appended.iter().map(|(_, append)| append);
        if let Some(append) = appends.find(|append| !append.entries.is_empty()) {
            return match append.entries.len() {
                1 => format!("entry {}", append.end_position()),
                _ => format!("entries {}–{}", append.from + 1, append.end_position()),
            };
        }
        let request_counts = self
            .forwarded
            .iter()
            .map(|(_, forwarded)| forwarded.requests.len());
        match (request_counts.sum(), self.acks.first()) {
            (0_usize, Some((_, ack))) => format!("copied {}", ack.position),
            (0, None) if !self.leaderships.is_empty() => "leaders".to_owned(),
            (0, None) if !self.appended.is_empty() => "committed".to_owned(),
            (0, None) => "heartbeat".to_owned(),
            (requests, _) => format!("requests {requests}"),
        }
    }
}

/// Journal entries that a leader sends to a follower, along with its high-water mark.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct AppendEntries {
    /// The version of the sender's leadership record.
    pub version: u64,
    /// The epoch of that record.
    pub epoch: u64,
    /// The epoch start: the length of the leader's journal when it took over.
    pub base: usize,
    /// The journal position of the first entry in `entries`.
    pub from: usize,
    /// Consecutive entries of the leader's journal.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub entries: Vec<Entry>,
    /// The leader's high-water mark.
    pub committed: usize,
    /// Whether a node was joining the in-sync replicas at the time of sending. While a node is joining, every commit
    /// also needs that node's acknowledgement.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub joining: bool,
    /// What the leader had of an earlier leader's journal when it took over. It is sent until the receiver has answered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) inherited: Option<Prefix>,
    /// The number of the receiver's latest request in the leader's journal. It is sent only while entries are waiting
    /// for their turn, because otherwise a request's entry acknowledges it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) latest_request: Option<u64>,
}

/// The first `len` entries in the journal of the leader of `epoch`. That journal only grew during the epoch, so two
/// prefixes of one epoch agree up to the length of the shorter one.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Prefix {
    pub epoch: u64,
    pub len: usize,
}

impl AppendEntries {
    /// Returns the journal position just past the last entry. The leader's journal was at least this long when the
    /// message was sent.
    pub(crate) fn end_position(&self) -> usize {
        self.from + self.entries.len()
    }
}

/// A follower's acknowledgement to its leader.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Ack {
    /// The version of the follower's leadership record.
    pub version: u64,
    /// The epoch of the acknowledged journal.
    pub epoch: u64,
    /// How many of the leader's entries the follower has stored.
    pub position: usize,
    /// The follower's high-water mark.
    pub committed: usize,
}

/// Client requests that a node forwards to the shard's leader.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ForwardedRequests {
    /// The sequence number of the first request. The remaining requests are numbered consecutively.
    pub first: u64,
    /// The clients' requests. Each consists of a key and what to store for it.
    pub requests: Vec<(Rc<str>, Payload)>,
}
