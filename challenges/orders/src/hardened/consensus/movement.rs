//! Moves shards onto newly joined nodes, and off nodes that have been unresponsive for too long.
//!
//! The leader of each group moves that group one step at a time, using only its own Raft state. Each shard ranks the
//! nodes in order of preference, and the first three responsive nodes should hold the shard. If one of those three is
//! not a voter yet:
//!
//! 1. That node catches up as a learner (a non-voting member), while the group continues with its current voters.
//! 2. The leader removes an unresponsive voter, if there is one.
//! 3. The leader promotes the learner to a voter.
//! 4. If there are now more than three voters, the leader removes one that should not hold the shard.
//!
//! An unresponsive voter is removed before the learner is promoted, so that no quorum depends on that voter. If all
//! voters respond, the learner is promoted first, so that the shard always has three replicas. A new leader continues
//! from the current configuration. If the unresponsive node recovers before step 2, nothing changes. If the node
//! recovers after its removal, the leader adds it back once `RETRY_AFTER` has passed.

use std::collections::BTreeMap;
use std::time::Duration;

use glomers::NodeId;
use raft::Raft;

use crate::hardened::placement::{REPLICAS, Ranking};
use crate::hardened::shop::Command;

/// How long a learner may be unresponsive before the leader tries another node. This is longer than an election,
/// and much longer than a round trip.
const LEARNER_TIMEOUT: Duration = Duration::from_secs(2);

/// Time after which the leader retries an unresponsive node. Increasing it delays the return of shards to a recovered
/// node, and decreasing it sends more messages to dead nodes.
const RETRY_AFTER: Duration = Duration::from_secs(10);

/// The state that a leader uses to move its group to other nodes.
#[derive(Clone, Debug)]
pub(super) struct Movement {
    /// How long a voter may be unresponsive before it is replaced, or `None` to never replace voters. A new leader
    /// gives every voter an additional grace period of up to 2.4 s.
    replace_after: Option<Duration>,
    /// True if the cluster has spares, which are nodes that start without shards and join later.
    has_spares: bool,
    /// The nodes that may hold the shard, in order of preference. This is `None` until the list of joined nodes
    /// arrives, and the group does not move until then.
    ranking: Option<Ranking>,
    /// Nodes that did not respond to this leader, each with the time at which to retry it.
    retry_times: BTreeMap<NodeId, Duration>,
}

impl Movement {
    pub(super) fn new(
        replace_after: Option<Duration>,
        has_spares: bool,
        ranking: Option<Ranking>,
    ) -> Self {
        Self {
            replace_after,
            has_spares,
            ranking,
            retry_times: BTreeMap::new(),
        }
    }

    pub(super) fn set_ranking(&mut self, ranking: Ranking) {
        self.ranking = Some(ranking);
    }

    /// Returns whether the group can move. Such a group never sleeps (pauses its heartbeats and timers while idle). A
    /// sleeping leader would not notice a dead voter, and a sleeping follower could miss its own removal.
    pub(super) fn can_move(&self) -> bool {
        self.has_spares || self.replace_after.is_some()
    }

    /// Takes the next step of a move, if this server is the leader. Returns a log message if the voters changed.
    ///
    /// Raft may reject a step, for example while the previous change is uncommitted. The step is then retried on the
    /// next tick.
    pub(super) fn advance(&mut self, now: Duration, raft: &mut Raft<Command>) -> Option<String> {
        if !raft.is_leader() {
            self.retry_times.clear();
            return None;
        }
        self.retry_times.retain(|_, retry_at| now < *retry_at);
        let ranking = self.ranking.as_ref()?;
        let (target, size) = (self.target_voters(raft, ranking), target_size(ranking));
        let Some(new_node) = target.iter().find(|node| !raft.is_voter(node)) else {
            raft.drop_learner();
            return remove_surplus_voter(raft, &target, size);
        };
        if raft.learner() != Some(new_node) {
            // This cannot fail, because the node is neither a voter nor this server.
            let _ = raft.add_learner(new_node);
            return None;
        }
        if !raft.is_learner_caught_up() {
            if raft.time_since_last_reply(new_node) >= Some(LEARNER_TIMEOUT) {
                self.retry_times.insert(new_node.clone(), now + RETRY_AFTER);
                raft.drop_learner();
            }
            return None;
        }
        match self.longest_silent_voter(raft) {
            Some((silent_voter, silence)) if raft.voters().len() >= size => {
                raft.remove_voter(&silent_voter).ok()?;
                self.retry_times
                    .insert(silent_voter.clone(), now + RETRY_AFTER);
                Some(format!(
                    "removing voter {silent_voter}, unresponsive for {silence:?}"
                ))
            }
            _ => {
                raft.add_voter(new_node).ok()?;
                Some(format!("adding voter {new_node}"))
            }
        }
    }

    /// Returns the nodes that should hold the shard: the highest-ranked nodes that this leader considers
    /// responsive.
    fn target_voters(&self, raft: &Raft<Command>, ranking: &Ranking) -> Ranking {
        let is_responsive =
            |node: &&NodeId| !self.retry_times.contains_key(*node) && !self.is_silent(raft, node);
        let responsive = ranking.iter().filter(is_responsive);
        responsive.take(target_size(ranking)).cloned().collect()
    }

    /// Returns whether the node is a voter that has not replied for at least `replace_after`.
    fn is_silent(&self, raft: &Raft<Command>, voter: &NodeId) -> bool {
        let silence = raft.time_since_last_reply(voter).unwrap_or_default();
        raft.is_voter(voter) && self.replace_after.is_some_and(|limit| silence >= limit)
    }

    /// Returns the voter that has been silent the longest, if its silence has reached `replace_after`.
    fn longest_silent_voter(&self, raft: &Raft<Command>) -> Option<(NodeId, Duration)> {
        let silent_voters = raft
            .voters()
            .iter()
            .filter(|voter| self.is_silent(raft, voter));
        let silence = |voter: &NodeId| raft.time_since_last_reply(voter).unwrap_or_default();
        let voter = silent_voters.max_by_key(|voter| silence(voter))?;
        Some((voter.clone(), silence(voter)))
    }
}

/// Returns the number of voters that a group should have.
fn target_size(ranking: &Ranking) -> usize {
    REPLICAS.min(ranking.len())
}

/// If there are too many voters, removes one that is not in `target`. Prefers the voter that has been silent the
/// longest. The leader is the last choice, because removing it causes an election.
fn remove_surplus_voter(raft: &mut Raft<Command>, target: &Ranking, size: usize) -> Option<String> {
    if raft.voters().len() <= size {
        return None;
    }
    let candidates = raft.voters().iter().filter(|voter| !target.contains(voter));
    let surplus = candidates
        .max_by_key(|voter| raft.time_since_last_reply(voter))
        .cloned()?;
    raft.remove_voter(&surplus).ok()?;
    Some(format!("removing surplus voter {surplus}"))
}
