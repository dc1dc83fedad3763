//! The leader's replication state for each follower ("volatile state on leaders" in Figure 2 of the Raft paper).
//!
//! In this file, a `Duration` in a field named `*_at` is a point in time on the server's clock.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use glomers::NodeId;

use super::Config;
use super::reads::PendingRead;
use crate::message::Index;

/// The state that a server keeps only while it is the leader. None of this state is persisted.
#[derive(Debug, Default)]
pub(super) struct Leader {
    /// The servers to which the leader replicates its log. These are the other voters, the [`Learner`], and any removed
    /// servers that do not know of their removal yet.
    pub(super) followers: BTreeMap<NodeId, Progress>,
    pub(super) learner: Option<Learner>,
    /// The number of the latest *round* of AppendEntries requests. The leader begins a new round to confirm its
    /// leadership for reads, and followers echo the number in their replies.
    pub(super) round: u64,
    pub(super) reads: VecDeque<PendingRead>,
    /// Followers forward their clients' commands to the leader. Until such a command is committed, this map links its
    /// log index to the follower that forwarded it.
    pub(super) forwarders: BTreeMap<Index, NodeId>,
    /// The leader keeps sending heartbeats while it waits for a disk write. This is the time of the last such
    /// heartbeat.
    pub(super) last_heartbeat_at: Duration,
    /// A leader that has [resumed](super::Raft::resume) does not step down for lack of replies before this time.
    pub(super) skips_quorum_checks_until: Duration,
}

/// A non-voting server that is catching up in order to become a voter. It catches up in rounds of its own, which are
/// unrelated to `Leader::round`. Each catch-up round replicates the entries that existed when it began.
#[derive(Debug)]
pub(super) struct Learner {
    pub(super) id: NodeId,
    /// The index of the leader's last entry at the start of the current catch-up round.
    pub(super) round_end_index: Index,
    pub(super) round_started_at: Duration,
    /// True if the last catch-up round took less than an election timeout.
    pub(super) is_caught_up: bool,
}

/// The leader's view of a follower.
#[derive(Debug)]
pub(super) struct Progress {
    /// Index of the next log entry to send.
    pub(super) next_index: Index,
    /// Index of the highest log entry known to be replicated.
    pub(super) match_index: Index,
    /// True while the leader is searching for the last index at which the logs match. The leader then sends one request
    /// at a time.
    pub(super) is_probing: bool,
    /// The progress of the snapshot that is being sent. The first number is the last log index that the snapshot
    /// covers, and the second is the number of bytes that the follower has received.
    pub(super) snapshot_transfer: (Index, usize),
    /// The send time of the last request. `None` makes the next request due immediately.
    pub(super) sent_at: Option<Duration>,
    /// The time of the last reply.
    pub(super) last_heard_at: Duration,
    /// The latest `Leader::round` that the follower has acknowledged.
    pub(super) acked_round: u64,
    /// The latest `Leader::round` that was sent to the follower.
    pub(super) sent_round: u64,
    /// True if the leader must send the new commit index to the follower. For example, this is set when the leader
    /// commits a command that the follower forwarded.
    pub(super) needs_commit_index: bool,
    /// Used only for a follower that has been removed from the cluster. The leader keeps replicating to it at least up
    /// to this index, so that the follower learns of its removal.
    pub(super) removal_index: Index,
}

impl Leader {
    /// Creates the state of a new leader. `next_index` is the index after the leader's last entry. Each follower is
    /// treated as if it had last replied at `last_heard_at`.
    pub(super) fn new(peers: &[NodeId], next_index: Index, last_heard_at: Duration) -> Self {
        let follower = |peer: &NodeId| (peer.clone(), Progress::new(next_index, last_heard_at));
        Self {
            followers: peers.iter().map(follower).collect(),
            ..Self::default()
        }
    }

    /// Returns the time at which the next heartbeat is due.
    pub(super) fn deadline(&self, config: &Config) -> Duration {
        let heartbeat_due_at = |follower: &Progress| match follower.sent_at {
            Some(sent_at) => sent_at + config.heartbeat_interval,
            None => Duration::ZERO,
        };
        self.followers
            .values()
            .map(heartbeat_due_at)
            .min()
            .unwrap_or(Duration::MAX)
    }
}

impl Progress {
    /// Creates the state of a follower that has not replied yet. It is treated as if it had last replied at
    /// `last_heard_at`.
    pub(super) fn new(next_index: Index, last_heard_at: Duration) -> Self {
        Self {
            next_index,
            match_index: 0,
            is_probing: false,
            snapshot_transfer: (0, 0),
            sent_at: None,
            last_heard_at,
            acked_round: 0,
            sent_round: 0,
            needs_commit_index: false,
            removal_index: 0,
        }
    }

    /// Returns whether the follower has replied within the maximum election timeout.
    pub(super) fn is_responsive(&self, now: Duration, config: &Config) -> bool {
        now < self.last_heard_at + config.election_timeout.end
    }
}
