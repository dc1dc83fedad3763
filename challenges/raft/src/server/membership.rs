//! Cluster membership changes. Section numbers in this file refer to chapter 4 of Ongaro's dissertation.
//!
//! A *configuration* is the set of voting servers, and is stored as a log entry. A server uses a configuration as soon
//! as it stores the entry, even before the entry is committed. Consecutive configurations differ by a single server, so
//! their majorities always overlap (§4.1). Three rules keep changes safe:
//!
//! - A leader appends a configuration only if two conditions hold: the previous configuration is committed, and the
//!   leader has committed an entry of its own term. Without the second condition, two successive leaders could make
//!   different changes to the same configuration, and the resulting majorities might not overlap (Ongaro, "Bug in
//!   single-server membership changes", raft-dev, July 2015).
//! - A server handles requests from any sender, because the server's configuration may be out of date. For example, the
//!   server may not know yet that it has become a voter. However, replies count toward a majority only if they come
//!   from voters.
//! - Only voters start elections, with one exception: a removed server may still start an election while its removal is
//!   uncommitted. During that time, the other servers may be unable to elect a leader without it (§4.2.2).
//!
//! A new server first catches up as a *learner*, which stores the log but does not vote (§4.2.1). A leader that removes
//! itself keeps leading until the removal is committed (§4.2.2).
//!
//! A removed server cannot disrupt the others, because they deny its pre-vote requests while they have a leader
//! (§4.2.3). The leader tells a server of its removal by sending it the log, up to and including the new configuration.
//! If the server misses that entry and requests a pre-vote much later, the leader sends the log again. The removed
//! server may not know the current leader, so pre-vote replies list the current voters. The removed server then
//! requests pre-votes from those voters, and so reaches the leader.

use std::rc::Rc;
use std::time::Duration;

use glomers::NodeId;

use super::progress::{Learner, Progress};
use super::{Raft, Role};
use crate::message::{Command, Index, Voters};
use crate::persistent::Record;

/// The reason why a configuration change was rejected. The change had no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeRefused {
    /// The server that was asked to make the change is not the leader.
    NotLeader,
    /// The previous change is not committed, or the leader has not committed an entry in its term yet.
    TooEarly,
    /// The server that should become a voter is not the current learner, or has not caught up yet.
    NotCaughtUp,
    /// The change would add a server that is already a voter, or remove a server that is not a voter. An attempt to
    /// remove the only voter also causes this error.
    NoChange,
}

/// Membership changes on the leader.
impl<C: Command> Raft<C> {
    /// Starts replicating the log to `id` as a learner (a non-voting server). A leader has at most one learner, so `id`
    /// replaces any previous learner. The learner is dropped when this server stops leading.
    ///
    /// # Errors
    ///
    /// Returns an error if this server is not the leader, or if `id` is a voter or this server itself.
    pub fn add_learner(&mut self, id: &NodeId) -> Result<(), ChangeRefused> {
        if self.is_voter(id) || *id == self.id {
            return Err(ChangeRefused::NoChange);
        }
        self.drop_learner();
        let now = self.now;
        let last_index = self.log().last_index();
        let Role::Leader(leader) = &mut self.role else {
            return Err(ChangeRefused::NotLeader);
        };
        leader.learner = Some(Learner {
            id: id.clone(),
            round_end_index: last_index,
            round_started_at: now,
            is_caught_up: false,
        });
        let progress = || Progress::new(last_index + 1, now);
        leader.followers.entry(id.clone()).or_insert_with(progress);
        Ok(())
    }

    /// Stops sending the log to the learner, if there is one.
    pub fn drop_learner(&mut self) {
        if let Role::Leader(leader) = &mut self.role
            && let Some(learner) = leader.learner.take()
        {
            leader.followers.remove(&learner.id);
        }
    }

    /// Returns the current learner. Returns `None` if there is no learner or this server is not the leader.
    pub fn learner(&self) -> Option<&NodeId> {
        match &self.role {
            Role::Leader(leader) => Some(&leader.learner.as_ref()?.id),
            _ => None,
        }
    }

    /// Returns whether the learner is responsive and has caught up. Such a learner can become a voter without delaying
    /// commits for long (§4.2.1).
    ///
    /// The leader replicates to the learner in *rounds*. Each round covers the entries that existed when the round
    /// began. The learner has caught up if the last round took less than an election timeout.
    pub fn is_learner_caught_up(&self) -> bool {
        let Role::Leader(leader) = &self.role else {
            return false;
        };
        let Some(learner) = &leader.learner else {
            return false;
        };
        let last_heard_at = leader.followers[&learner.id].last_heard_at;
        learner.is_caught_up && self.now < last_heard_at + self.config.election_timeout.start
    }

    /// Promotes the learner `id` to a voter. Returns the log index of the new configuration.
    ///
    /// # Errors
    ///
    /// Returns a [`ChangeRefused`] if the change is not allowed now.
    pub fn add_voter(&mut self, id: &NodeId) -> Result<Index, ChangeRefused> {
        self.ensure_change_allowed()?;
        if self.is_voter(id) {
            return Err(ChangeRefused::NoChange);
        }
        if self.learner() != Some(id) || !self.is_learner_caught_up() {
            return Err(ChangeRefused::NotCaughtUp);
        }
        if let Role::Leader(leader) = &mut self.role {
            leader.learner = None;
        }
        let voters = self.voters.iter().chain([id]).cloned().collect();
        Ok(self.append_entry(None, Some(voters)))
    }

    /// Removes a voter, which may be the leader itself. Returns the log index of the new configuration.
    ///
    /// # Errors
    ///
    /// Returns a [`ChangeRefused`] if the change is not allowed now.
    pub fn remove_voter(&mut self, id: &NodeId) -> Result<Index, ChangeRefused> {
        self.ensure_change_allowed()?;
        if !self.is_voter(id) || self.voters.len() == 1 {
            return Err(ChangeRefused::NoChange);
        }
        let voters = self
            .voters
            .iter()
            .filter(|voter| *voter != id)
            .cloned()
            .collect();
        Ok(self.append_entry(None, Some(voters)))
    }

    fn ensure_change_allowed(&self) -> Result<(), ChangeRefused> {
        if !self.is_leader() {
            return Err(ChangeRefused::NotLeader);
        }
        let has_committed_in_term =
            self.log().term_at(self.commit_index) == Some(self.current_term());
        if has_committed_in_term && self.is_configuration_committed() {
            Ok(())
        } else {
            Err(ChangeRefused::TooEarly)
        }
    }

    /// Returns the time since the leader last heard from `id`, which is a voter or the learner. Returns `None` if this
    /// server is not the leader or does not replicate to `id`.
    ///
    /// A newly elected leader gives each follower a grace period for its first reply. During that period, this method
    /// returns a zero duration.
    pub fn time_since_last_reply(&self, id: &NodeId) -> Option<Duration> {
        match &self.role {
            Role::Leader(leader) => {
                let last_heard_at = leader.followers.get(id)?.last_heard_at;
                Some(self.now.saturating_sub(last_heard_at))
            }
            _ => None,
        }
    }
}

/// The current configuration.
impl<C: Command> Raft<C> {
    /// Returns the voters of the current configuration.
    pub fn voters(&self) -> &Voters {
        &self.voters
    }

    /// Returns whether `id` is a voter.
    pub fn is_voter(&self, id: &NodeId) -> bool {
        self.voters.contains(id)
    }

    /// Returns whether this server is a voter in its current configuration.
    pub fn is_member(&self) -> bool {
        self.is_voter(&self.id)
    }

    pub(super) fn is_configuration_committed(&self) -> bool {
        self.configuration_index <= self.commit_index
    }

    /// Returns the size of the smallest majority.
    pub(super) fn majority(&self) -> usize {
        self.voters.len() / 2 + 1
    }

    /// Returns whether two distinct servers, `a` and `b`, are enough to form a majority.
    pub(super) fn are_majority(&self, a: &NodeId, b: &NodeId) -> bool {
        self.majority() == 2 && self.is_voter(a) && self.is_voter(b)
    }

    /// Returns the number of voters among `ids`.
    pub(super) fn count_voters<'a>(&self, ids: impl IntoIterator<Item = &'a NodeId>) -> usize {
        ids.into_iter().filter(|id| self.is_voter(id)).count()
    }

    /// Returns whether this server may start an election.
    pub(super) fn may_campaign(&self) -> bool {
        let was_voter = || {
            let previous = self
                .persistent
                .configuration_at(self.configuration_index - 1);
            let voters =
                previous.map_or_else(|| Rc::clone(&self.initial_voters), |(_, voters)| voters);
            voters.contains(&self.id)
        };
        self.is_member() || !self.is_configuration_committed() && was_voter()
    }

    /// Returns whether `record`, an update to the persistent state, may change the current configuration.
    pub(super) fn affects_configuration(&self, record: &Record<C>) -> bool {
        match record {
            Record::Term { .. } => false,
            Record::Entry(entry) => {
                // Storing an entry discards all existing entries from its index onward. These may include the current
                // configuration.
                entry.voters.is_some() || entry.index <= self.configuration_index
            }
            Record::Snapshot(_) => true,
        }
    }

    /// Adopts the last configuration in the log.
    pub(super) fn adopt_configuration(&mut self) {
        let latest = self.persistent.configuration_at(Index::MAX);
        let (index, voters) = latest.unwrap_or_else(|| (0, Rc::clone(&self.initial_voters)));
        self.configuration_index = index;
        let peers = voters.iter().filter(|voter| **voter != self.id);
        self.peers = peers.cloned().collect();
        self.voters = voters;
    }
}

/// Replication to non-voters: the learner and removed servers.
impl<C: Command> Raft<C> {
    /// Handles a reply from the server `from`. If that server is the learner and has completed its catch-up round,
    /// records whether the round was fast enough and starts the next round.
    pub(super) fn record_learner_progress(&mut self, from: &NodeId) {
        let now = self.now;
        let last_index = self.log().last_index();
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let learner = leader
            .learner
            .as_mut()
            .filter(|learner| learner.id == *from);
        let Some(learner) = learner else {
            return;
        };
        if leader.followers[from].match_index >= learner.round_end_index {
            let round_duration = now.saturating_sub(learner.round_started_at);
            learner.is_caught_up = round_duration < self.config.election_timeout.start;
            learner.round_end_index = last_index;
            learner.round_started_at = now;
        }
    }

    /// Starts replicating the log to a removed server that has requested a pre-vote, so that it learns of its removal.
    /// Does nothing if `id` is a voter or this server is not the leader.
    pub(super) fn notify_if_removed(&mut self, id: &NodeId) {
        let now = self.now;
        let last_index = self.log().last_index();
        if self.is_voter(id) {
            return;
        }
        if let Role::Leader(leader) = &mut self.role {
            // Replicate up to the end of the log, rather than stopping at the entry that removed the server. The server
            // may hold a configuration that was never committed, and the later entries overwrite that configuration.
            let progress = || Progress {
                removal_index: last_index,
                ..Progress::new(last_index + 1, now)
            };
            leader.followers.entry(id.clone()).or_insert_with(progress);
        }
    }

    /// Returns the followers that are not voters.
    pub(super) fn nonvoters(&self) -> Vec<NodeId> {
        match &self.role {
            Role::Leader(leader) if leader.followers.len() > self.peers.len() => leader
                .followers
                .keys()
                .filter(|id| !self.is_voter(id))
                .cloned()
                .collect(),
            _ => Vec::new(),
        }
    }

    /// Stops replicating to removed servers. The leader drops such a server when the server has stored the entry that
    /// removed it, or has become unresponsive. In the first case, the leader sends one last message, which carries the
    /// commit index.
    pub(super) fn drop_removed_followers(&mut self) {
        for id in self.nonvoters() {
            let Role::Leader(leader) = &self.role else {
                return;
            };
            let follower = &leader.followers[&id];
            let message_round = leader.round;
            let is_unresponsive =
                self.now >= follower.last_heard_at + self.config.election_timeout.end;
            let match_index = follower.match_index;
            let has_stored_removal = match_index
                >= self.configuration_index.max(follower.removal_index)
                && self.is_configuration_committed();
            if self.learner() == Some(&id) || !(is_unresponsive || has_stored_removal) {
                continue;
            }
            if has_stored_removal && match_index >= self.log().last_included_index() {
                self.send_entries(&id, match_index + 1, false, message_round);
            }
            if let Role::Leader(leader) = &mut self.role {
                leader.followers.remove(&id);
            }
        }
    }

    /// Steps down if this leader has committed its own removal.
    pub(super) fn resign_if_removed(&mut self) {
        if self.is_leader() && !self.is_member() && self.is_configuration_committed() {
            self.become_follower(self.current_term());
        }
    }
}
