//! The messages that nodes exchange to elect a leader and renew its lease. Any message may be lost, duplicated, delayed
//! or reordered.

use raft::Note;
use serde::{Deserialize, Serialize};

/// A number that identifies a period of leadership. Each term should have at most one leader, and a new leader should
/// have a higher term than all earlier leaders.
pub(crate) type Term = u64;

/// The wire format of a packet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Envelope {
    /// The packet.
    #[serde(flatten)]
    pub(super) packet: Packet,
    /// Piggybacked data for the [`Admission`](raft::Admission) protocol. A node with an empty disk may have forgotten
    /// an earlier vote, so the protocol decides when such a node can safely vote again.
    pub(super) admission: Note,
}

/// A message and its term.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Packet {
    /// The sender's current term. The exceptions are `PreVote` and `PreVoteGranted`, which carry the term that the
    /// candidate proposes.
    pub term: Term,
    /// The message.
    pub message: Message,
}

/// A request or reply that is used to elect a leader or to renew its lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Message {
    /// Asks whether the receiver would vote for the sender in the packet's term. A pre-vote does not start that term.
    PreVote {
        /// The send time, in microseconds on the candidate's clock. The candidate measures the round trip with it.
        sent_at_micros: u64,
    },
    /// Replies to `PreVote`: the sender would vote for the receiver.
    PreVoteGranted {
        /// The send time of the pre-vote, echoed unchanged.
        sent_at_micros: u64,
    },
    /// Asks for the receiver's vote in the packet's term.
    Vote,
    /// Grants the vote. The sender has already persisted it.
    VoteGranted,
    /// Asks the receiver to renew the sender's lease. Only the leader sends this message.
    Renew {
        /// The send time, in microseconds on the leader's clock. Only the leader interprets it.
        sent_at_micros: u64,
        /// Whether the receiver should reply with [`Renewed`](Self::Renewed).
        reply: bool,
    },
    /// Acknowledges a renewal. The sender promises not to vote for another node until slightly after the lease expires.
    Renewed {
        /// The send time of the acknowledged renewal, echoed unchanged.
        sent_at_micros: u64,
    },
    /// Rejects a request that has a stale term.
    Refused,
}
