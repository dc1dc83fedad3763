//! Keeps empty servers from founding a second cluster while a server of the first one is about to answer.
//!
//! An [optimistic](super::StartMode::Optimistic) founder learns of an existing cluster from the replies to its pre-vote.
//! If a quorum has restarted empty, their replies may come first, and would win the pre-vote. The founder therefore holds
//! each reply back until all voters have replied, or until the silent ones have had time to. To Raft, that is only a slow
//! network, and it costs no message.

use std::collections::{BTreeSet, VecDeque};
use std::fmt;
use std::time::Duration;

use glomers::NodeId;

use super::Participant;

/// The replies to the pre-votes of a founder that knows of no cluster yet.
pub(super) struct HeldReplies<S: Participant> {
    /// The other voters that have never replied.
    silent_voters: BTreeSet<NodeId>,
    replies: VecDeque<HeldReply<S::Packet>>,
}

struct HeldReply<P> {
    from: NodeId,
    packet: P,
    due_at: Duration,
}

impl<S: Participant> HeldReplies<S> {
    pub(super) fn new(id: &NodeId, voters: &[NodeId]) -> Self {
        Self {
            silent_voters: voters
                .iter()
                .filter(|voter| *voter != id)
                .cloned()
                .collect(),
            replies: VecDeque::new(),
        }
    }

    /// Holds a reply until `due_at` at the latest.
    pub(super) fn hold(&mut self, from: NodeId, packet: S::Packet, due_at: Duration) {
        self.silent_voters.remove(&from);
        self.replies.push_back(HeldReply {
            from,
            packet,
            due_at,
        });
    }

    /// Passes the replies that need not wait any longer to the server.
    pub(super) fn release(&mut self, server: &mut S, now: Duration) {
        let count = self
            .replies
            .partition_point(|reply| reply.due_at <= now || self.silent_voters.is_empty());
        for reply in self.replies.drain(..count) {
            server.step(now, &reply.from, reply.packet);
        }
    }

    pub(super) fn discard(&mut self) {
        self.replies.clear();
    }

    /// Returns when the oldest reply is due, or `None` if there is none.
    pub(super) fn due_at(&self) -> Option<Duration> {
        self.replies.front().map(|reply| reply.due_at)
    }
}

/// A derived implementation would require packets to implement `Debug`.
impl<S: Participant> fmt::Debug for HeldReplies<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let replies = self.replies.iter().map(|reply| (&reply.from, reply.due_at));
        f.debug_map().entries(replies).finish()
    }
}
