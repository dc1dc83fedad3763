//! Lets idle Raft groups suspend their timers.
//!
//! The *driver* is the code that performs a server's I/O. A driver that runs many groups may stop calling
//! [`tick`](Raft::tick) and [`output`](Raft::output) for a group while all servers in the group are
//! [quiet](Raft::is_quiet), that is, idle and in sync. Such a group sends no heartbeats and holds no elections.
//! Suspension affects only timers, so it cannot violate safety. Before the driver ticks a server again, the driver must
//! [resume](Raft::resume) the server, so that the elapsed time triggers neither an election nor the leader's
//! resignation.

use std::time::Duration;

use super::{Raft, Role};
use crate::message::Command;

impl<C: Command> Raft<C> {
    /// Returns whether the server is idle: it has a leader, its whole log is committed, and it knows of no
    /// difference between its log and the other logs.
    pub fn is_quiet(&self) -> bool {
        let last_index = self.log().last_index();
        let is_in_sync = match &self.role {
            Role::Candidate(_) => false,
            Role::Follower => self.leader_id.is_some() && self.matched_index == last_index,
            Role::Leader(leader) => {
                let mut followers = leader.followers.values();
                leader.reads.is_empty()
                    && followers.all(|follower| follower.match_index == last_index)
            }
        };
        is_in_sync && self.commit_index == last_index
    }

    /// Resumes after a period without ticks. Resets the timers as if the server had just heard from its peers.
    pub fn resume(&mut self, now: Duration) {
        self.advance_clock(now);
        self.reset_election_deadline();
        if self.leader_id.is_some() {
            self.last_leader_contact_at = Some(self.now);
        }
        if let Role::Leader(leader) = &mut self.role {
            for follower in leader.followers.values_mut() {
                follower.last_heard_at = follower.last_heard_at.max(self.now);
            }
        }
    }
}
