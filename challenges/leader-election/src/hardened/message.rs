//! The messages between voters. Any of them may be lost, duplicated, delayed and reordered.

use raft::Note;
use serde::{Deserialize, Serialize};

use crate::Term;

/// The wire format of a packet. If `admission` is `None`, the JSON is the same as for the bare packet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Envelope {
    /// The packet.
    #[serde(flatten)]
    pub packet: Packet,
    /// Piggybacked data for [`Admission`](raft::Admission), the protocol that decides when a node with an empty disk
    /// may vote.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub admission: Option<Note>,
}

impl From<Packet> for Envelope {
    fn from(packet: Packet) -> Self {
        Self {
            packet,
            admission: None,
        }
    }
}

/// A message and its term.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Packet {
    /// The proposed term in a pre-vote request or grant, and the sender's current term in all other messages.
    pub term: Term,
    /// The message.
    pub message: Message,
}

/// The requests and replies of an election and of a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// Asks whether the receiver would vote for the sender in this term. A pre-vote does not start the term.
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
        /// Whether the receiver should reply with [`Renewed`](Self::Renewed).
        reply: bool,
    },
    /// Acknowledges a renewal. The sender will not vote for another node for slightly longer than the lease.
    Renewed {
        /// The send time of the acknowledged renewal, echoed unchanged.
        sent_at_micros: u64,
    },
    /// Rejects a request with a stale term.
    Refused,
}
