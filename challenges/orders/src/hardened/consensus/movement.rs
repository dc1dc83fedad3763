//! Moves shards to nodes that have joined, and away from nodes that have been unresponsive for too long.
//!
//! The leader of each group moves that group one step at a time, using only its own Raft state. The first three
//! responsive nodes in the shard's ranking should hold the shard. If one of them is not a voter yet:
//!
//! 1. That node catches up as a learner, while the group continues with its current voters.
//! 2. The leader removes an unresponsive voter, if there is one.
//! 3. The leader promotes the learner to a voter.
//! 4. If there are now more than three voters, the leader removes one that should not hold the shard.
//!
//! An unresponsive voter is removed before the learner is promoted, so that no quorum depends on that voter. If all
//! voters respond, the learner is promoted first, so that the shard always has three replicas. A new leader
//! continues from the current configuration. If the unresponsive node recovers before step 2, nothing changes. If
//! the node recovers later, it becomes a voter again when the leader next tries to add it.

use std::collections::BTreeMap;
use std::time::Duration;

use glomers::NodeId;
use raft::Raft;

use crate::hardened::placement::{REPLICAS, Ranking};
use crate::hardened::shop::Command;

/// How long a learner may be unresponsive before the leader tries another node. This is longer than an election,
/// and much longer than a round trip.
const LEARNER_TIMEOUT: Duration = Duration::from_secs(2);

/// Time after which the leader retries an unresponsive node. A longer delay keeps a recovered node without shards
/// for longer, and a shorter one sends more messages to a dead node.
const RETRY_AFTER: Duration = Duration::from_secs(10);

/// The state that a leader uses to move its group to other nodes.
#[derive(Clone, Debug)]
pub(super) struct Movement {
    /// How long a voter may be unresponsive before it is replaced, or `None` to never replace voters. A new leader
    /// gives every voter an additional grace period of up to 2.4 s.
    replace_after: Option<Duration>,
    /// True if nodes may join.
    may_grow: bool,
    /// The nodes that may hold the shard, in order of preference. This is `None` until the list of joined nodes
    /// arrives, and the group does not move until then.
    ranking: Option<Ranking>,
    /// Nodes that did not respond to this leader, each with the time at which to retry it.
    retry_times: BTreeMap<NodeId, Duration>,
}

impl Movement {
    pub(super) fn new(
        replace_after: Option<Duration>,
        may_grow: bool,
        ranking: Option<Ranking>,
    ) -> Self {
        Self {
            replace_after,
            may_grow,
            ranking,
            retry_times: BTreeMap::new(),
        }
    }

    pub(super) fn set_ranking(&mut self, ranking: Ranking) {
        self.ranking = Some(ranking);
    }

    /// Returns whether the group can move. Such a group never sleeps, because it would not notice a dead voter, and
    /// a node that slept through its own removal would never find out.
    pub(super) fn can_move(&self) -> bool {
        self.may_grow || self.replace_after.is_some()
    }

    /// Takes the next step of a move, if this server is the leader. Returns a log message if the voters changed.
    ///
    /// Raft may refuse a step, for example while the previous change is uncommitted. The next tick retries it.
    pub(super) fn advance(&mut self, now: Duration, raft: &mut Raft<Command>) -> Option<String> {
        if !raft.is_leader() {
            self.retry_times.clear();
            return None;
        }
        self.retry_times.retain(|_, until| now < *until);
        let ranking = self.ranking.as_ref()?;
        let (target, size) = (self.target(raft, ranking), size(ranking));
        let Some(missing) = target.iter().find(|node| !raft.is_voter(node)) else {
            raft.drop_learner();
            return remove_surplus(raft, &target, size);
        };
        if raft.learner() != Some(missing) {
            // This cannot fail, because the node is neither a voter nor this server.
            let _ = raft.add_learner(missing);
            return None;
        }
        if !raft.is_learner_caught_up() {
            if raft.silence_of(missing) >= Some(LEARNER_TIMEOUT) {
                self.retry_times.insert(missing.clone(), now + RETRY_AFTER);
                raft.drop_learner();
            }
            return None;
        }
        match self.longest_silent_voter(raft) {
            Some((silent, silence)) if raft.voters().len() >= size => {
                raft.remove_voter(&silent).ok()?;
                self.retry_times.insert(silent.clone(), now + RETRY_AFTER);
                Some(format!(
                    "removing voter {silent}, unresponsive for {silence:?}"
                ))
            }
            _ => {
                raft.add_voter(missing).ok()?;
                Some(format!("adding voter {missing}"))
            }
        }
    }

    /// Returns the nodes that should hold the shard: the highest-ranked nodes that this leader considers
    /// responsive.
    fn target(&self, raft: &Raft<Command>, ranking: &Ranking) -> Ranking {
        let is_responsive =
            |node: &&NodeId| !self.retry_times.contains_key(*node) && !self.is_silent(raft, node);
        let responsive = ranking.iter().filter(is_responsive);
        responsive.take(size(ranking)).cloned().collect()
    }

    fn is_silent(&self, raft: &Raft<Command>, voter: &NodeId) -> bool {
        let silence = raft.silence_of(voter).unwrap_or_default();
        raft.is_voter(voter) && self.replace_after.is_some_and(|limit| silence >= limit)
    }

    /// Returns the voter that has been silent the longest, if its silence has reached `replace_after`.
    fn longest_silent_voter(&self, raft: &Raft<Command>) -> Option<(NodeId, Duration)> {
        let silent = raft.voters().iter().filter(|it| self.is_silent(raft, it));
        let silence = |voter: &NodeId| raft.silence_of(voter).unwrap_or_default();
        let silent = silent.max_by_key(|voter| silence(voter))?;
        Some((silent.clone(), silence(silent)))
    }
}

/// Returns the number of voters that a group should have.
fn size(ranking: &Ranking) -> usize {
    REPLICAS.min(ranking.len())
}

/// Removes a voter that should not hold the shard, if there are too many voters. Prefers the voter that has been
/// silent the longest. The leader is the last choice, because removing it causes an election.
fn remove_surplus(raft: &mut Raft<Command>, target: &Ranking, size: usize) -> Option<String> {
    if raft.voters().len() <= size {
        return None;
    }
    let surplus = raft.voters().iter().filter(|it| !target.contains(it));
    let surplus = surplus.max_by_key(|it| raft.silence_of(it)).cloned()?;
    raft.remove_voter(&surplus).ok()?;
    Some(format!("removing surplus voter {surplus}"))
}
