//! Lets idle Raft groups suspend their timers.
//!
//! The *driver* is the code that performs a server's I/O. A driver that runs many groups may *suspend* a group while
//! all of the group's servers are [quiet](Raft::is_quiet), that is, idle and in sync. To do so, the driver stops
//! calling [`tick`](Raft::tick) and [`output`](Raft::output) for that group. A suspended group sends no heartbeats and
//! holds no elections. Suspension affects only timers, so it cannot violate safety.
//!
//! The driver must [resume](Raft::resume) a server before ticking it again. Otherwise the server would mistake the
//! suspension for a long silence from its peers. A follower could then start an election, or the leader could step
//! down.

use std::time::Duration;

use super::{Raft, Role};
use crate::message::Command;

impl<C: Command> Raft<C> {
    /// Returns whether the server is idle and in sync. Such a server knows who the leader is, and has committed its
    /// whole log. As far as it knows, the other servers have the same log.
    pub fn is_quiet(&self) -> bool {
        let last_index = self.log().last_index();
        let is_in_sync = match &self.role {
            Role::Candidate(_) => false,
            Role::Follower => self.leader_id.is_some() && self.own_match_index == last_index,
            Role::Leader(leader) => {
                let mut followers = leader.followers.values();
                leader.reads.is_empty()
                    && followers.all(|follower| follower.match_index == last_index)
            }
        };
        is_in_sync && self.commit_index == last_index
    }

    /// Resumes the server after a suspension. Resets its timers as if it had just heard from its peers.
    pub fn resume(&mut self, now: Duration) {
        self.advance_clock(now);
        self.reset_election_deadline();
        if self.leader_id.is_some() {
            self.last_leader_contact_at = Some(self.now);
        }
        if let Role::Leader(leader) = &mut self.role {
            // The heartbeats have paused, so the next reply is a whole round trip away. Wait as long as a new leader does.
            leader.skips_quorum_checks_until = self.now + self.config.election_timeout.end * 4;
            for follower in leader.followers.values_mut() {
                follower.last_heard_at = follower.last_heard_at.max(self.now);
            }
        }
    }
}
