//! The messages between voters. Any of them may be lost, duplicated, delayed and reordered.

use raft::Note;
use serde::{Deserialize, Serialize};

use crate::Term;

/// The wire format of a packet. Without a note, it serializes to the same JSON as the packet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Envelope {
    /// The packet.
    #[serde(flatten)]
    pub packet: Packet,
    /// The note for the receiver's [`Admission`](raft::Admission), if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub admission: Option<Note>,
}

/// A message and its term.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Packet {
    /// The term: the next one for a pre-vote, otherwise the sender's current one.
    pub term: Term,
    /// The message.
    pub message: Message,
}

/// The requests and replies of an election and of a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// Asks whether the receiver would vote for the sender in this term. It does not start the term.
    PreVote,
    /// The sender would vote for the receiver.
    PreVoteGranted,
    /// The sender asks for the receiver's vote in this term.
    Vote,
    /// Grants the vote, which the sender has persisted.
    VoteGranted,
    /// The sender leads and asks for its lease to be renewed.
    Renew {
        /// The send time, in microseconds on the leader's clock. Only the leader interprets it.
        sent_at_micros: u64,
        /// Whether the leader waits for [`Renewed`](Self::Renewed).
        reply: bool,
    },
    /// The sender promises not to vote for another node until its promise expires.
    Renewed {
        /// `sent_at_micros` of the renewal.
        sent_at_micros: u64,
    },
    /// Rejects a request with a stale term.
    Refused,
}
