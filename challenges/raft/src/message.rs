//! Messages between servers. The RPCs in Figures 2 and 13 of the Raft paper are implemented as one-way messages, which
//! may be lost, duplicated and reordered.
//!
//! Every message carries its sender's term. Raft's central rule ("if a message contains a higher term, become
//! a follower of that term") is therefore applied in one place, before the message is dispatched.

use std::rc::Rc;

use glomers::NodeId;
use serde::{Deserialize, Serialize};

/// A term number. A term is a period with at most one leader. A server's term never decreases.
pub type Term = u64;

/// Position in the log. The first entry has index 1; 0 is the position before it.
pub type Index = u64;

/// The ID of a read that is waiting for its *read index*. A server must apply the log up to that index before it serves
/// the read. IDs are unique only within one server.
pub type ReadId = u64;

/// A cluster configuration: the voting servers, in any order. It takes a majority of them to elect a leader or commit
/// an entry.
pub type Voters = Rc<[NodeId]>;

/// A message from one server to another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Packet<C> {
    /// The sender's current term.
    pub term: Term,
    /// The request or reply.
    pub rpc: Rpc<C>,
}

/// A log entry. It holds a command or a new configuration, or it is a no-op.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry<C> {
    /// Position in the log.
    pub index: Index,
    /// Term of the leader that appended the entry.
    pub term: Term,
    /// The command for the state machine. It is `None` in a new leader's no-op entry and in a configuration entry.
    pub command: Option<C>,
    /// The new configuration, which applies from this entry onward. It is `None` if the entry does not change the
    /// configuration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub voters: Option<Voters>,
}

/// The requests and replies between servers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Rpc<C> {
    /// Asks whether the receiver would vote for the sender in the next term. The reply is not binding.
    PreVote {
        /// Index of the candidate's last log entry.
        last_log_index: Index,
        /// Term of the candidate's last log entry.
        last_log_term: Term,
    },
    /// The reply to [`PreVote`](Self::PreVote).
    PreVoteReply {
        /// True means that the candidate may hold its election.
        granted: bool,
        /// The responder's configuration. It is sent only to a candidate that is not a voter, so that a removed server
        /// learns who the current voters are.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        voters: Option<Voters>,
    },
    /// Invoked by candidates to gather votes (§5.2).
    RequestVote {
        /// Index of the candidate's last log entry.
        last_log_index: Index,
        /// Term of the candidate's last log entry.
        last_log_term: Term,
    },
    /// The reply to [`RequestVote`](Self::RequestVote).
    RequestVoteReply {
        /// True means that the candidate received the vote.
        vote_granted: bool,
    },
    /// Invoked by the leader to replicate log entries (§5.3); also used as heartbeat (§5.2).
    AppendEntries {
        /// Index of the log entry immediately preceding the new ones.
        prev_log_index: Index,
        /// Term of that entry.
        prev_log_term: Term,
        /// The log entries to store. The list is empty in a heartbeat.
        entries: Vec<Entry<C>>,
        /// The leader's `commit_index`.
        leader_commit: Index,
        /// The leader's round number, which the reply echoes. Before it serves a read, the leader begins a new round to
        /// confirm that it is still the leader. The reply proves that the follower still recognized this leader after
        /// the round began (§8).
        round: u64,
    },
    /// The reply to [`AppendEntries`](Self::AppendEntries).
    AppendEntriesReply {
        /// Whether the follower's log matched the leader's log or had a conflict.
        outcome: Appended,
        /// The round number from the request. If the request had a stale term, the round is 0, so that the reply does
        /// not count as a confirmation of leadership.
        round: u64,
    },
    /// Invoked by the leader to send chunks of a snapshot to a follower that is too far behind
    /// (§7).
    InstallSnapshot {
        /// The snapshot replaces all entries up to and including this index.
        last_included_index: Index,
        /// Term of that entry.
        last_included_term: Term,
        /// The configuration at that entry, or `None` if it is still the initial configuration.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        voters: Option<Voters>,
        /// The byte offset of this chunk in the snapshot.
        offset: usize,
        /// The chunk, starting at `offset`.
        data: Rc<str>,
        /// True if this is the last chunk.
        done: bool,
    },
    /// The reply to [`InstallSnapshot`](Self::InstallSnapshot).
    InstallSnapshotReply {
        /// Last included index of the snapshot that is being transferred.
        last_included_index: Index,
        /// Number of bytes of the snapshot that the follower has.
        received: usize,
        /// True if the follower needs no more chunks, because it has installed the snapshot or already has the entries
        /// that the snapshot covers.
        installed: bool,
    },
    /// Forwards client commands from a follower to the leader.
    Propose {
        /// The commands.
        commands: Vec<C>,
    },
    /// Asks the leader for a read index. The follower must apply its log up to that index before it serves the read.
    ///
    /// The request also helps confirm the receiver's leadership, because it proves that the follower had not yet seen a
    /// later term.
    ReadIndex {
        /// Identifier of the read.
        id: ReadId,
    },
    /// The reply to [`ReadIndex`](Self::ReadIndex), sent once everything up to `index` is committed.
    ReadIndexReply {
        /// Identifier of the read.
        id: ReadId,
        /// Index up to which the log must be applied before the read is served.
        index: Index,
    },
}

/// The outcome of an [`AppendEntries`](Rpc::AppendEntries) request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Appended {
    /// The follower's log is identical to the leader's up to this index.
    Matched(Index),
    /// The follower's log does not match the leader's at `prev_log_index`.
    Conflict {
        /// The request's `prev_log_index`.
        prev_log_index: Index,
        /// The term of the follower's entry at that index, or `None` if the follower's log is too short.
        term: Option<Term>,
        /// The index of the follower's first entry in `term`. If the follower's log is too short, this is the index
        /// after its last entry.
        index: Index,
    },
}

/// A copy of the state machine, taken after it applied all entries up to `last_included_index`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    /// Index of the last entry that the snapshot replaces.
    pub last_included_index: Index,
    /// Term of that entry.
    pub last_included_term: Term,
    /// The configuration at that entry, or `None` if it is still the initial configuration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub voters: Option<Voters>,
    /// The serialized state machine.
    pub data: Rc<str>,
}

/// A command that can be stored in a log entry.
pub trait Command: Clone {
    /// Returns the approximate size of the command on the wire, in bytes. The result is used to limit the size of
    /// messages.
    fn size_bytes(&self) -> usize;
}
