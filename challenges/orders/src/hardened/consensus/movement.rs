//! Moves shards onto newly joined nodes, and off nodes that have been unresponsive for too long.
//!
//! Each shard is replicated by its own Raft *group*, so moving a shard means changing the group's voters. The group's
//! leader makes these changes one at a time, using only its own Raft state.
//!
//! Each shard has a *ranking*, a list of the nodes in order of preference. The first three responsive nodes in the
//! ranking should be the voters. If one of those three is not a voter yet, the leader takes these steps:
//!
//! 1. It lets that node catch up as a learner (a non-voting member). Meanwhile, the group keeps its current voters.
//! 2. It removes an unresponsive voter, if there is one.
//! 3. It promotes the learner to a voter.
//! 4. If there are now more than three voters, it removes a voter that is not among the preferred three.
//!
//! Step 2 comes before step 3 so that no quorum depends on an unresponsive voter. A responsive voter is removed only in
//! step 4, so that the shard keeps at least three replicas throughout the move.
//!
//! If the leader changes during a move, the new leader continues from the current configuration. If an unresponsive
//! voter recovers before step 2, it remains a voter. If it recovers later, the leader adds it back once `RETRY_AFTER`
//! has passed.

use std::collections::BTreeMap;
use std::time::Duration;

use glomers::NodeId;
use raft::Raft;

use crate::hardened::placement::{REPLICAS, Ranking};
use crate::hardened::shop::Command;

/// How long a learner may be unresponsive before the leader tries another node. The timeout is longer than an election
/// takes, and much longer than a round trip.
const LEARNER_TIMEOUT: Duration = Duration::from_secs(2);

/// How long the leader waits before it gives an unresponsive node another chance. A higher value delays the return of
/// shards to a recovered node. A lower value sends more messages to dead nodes.
const RETRY_AFTER: Duration = Duration::from_secs(10);

/// The state that a leader uses to move its group to other nodes.
#[derive(Clone, Debug)]
pub(super) struct Movement {
    /// How long a voter may be unresponsive before it is replaced, or `None` to never replace voters. A newly elected
    /// leader waits up to 2.4 s longer for each voter's first reply.
    replace_after: Option<Duration>,
    /// Whether the cluster has spares, which are nodes that start without shards and join later.
    has_spares: bool,
    /// The nodes that may hold the shard, in order of preference. This is `None` until this node learns which nodes
    /// have joined the cluster. The group does not move until then.
    ranking: Option<Ranking>,
    /// The nodes that did not respond to this leader. Each value is the time at which the leader may try that node
    /// again.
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

    /// Returns whether the group can ever move. An idle group normally *sleeps*: it pauses its heartbeats and timers. A
    /// group that can move must stay awake. A sleeping leader would not notice a dead voter, and a sleeping follower
    /// could miss its own removal.
    pub(super) fn can_move(&self) -> bool {
        self.has_spares || self.replace_after.is_some()
    }

    /// Takes the next step of a move, if this node is the leader. If the voters changed, returns a description of the
    /// change for logging.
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
        let target = self.target_voters(raft, ranking);
        let size = target_size(ranking);
        let Some(new_node) = target.iter().find(|node| !raft.is_voter(node)) else {
            raft.drop_learner();
            return remove_surplus_voter(raft, &target, size);
        };
        if raft.learner() != Some(new_node) {
            // This cannot fail, because `new_node` is neither a voter nor the leader itself.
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
        match self.longest_unresponsive_voter(raft) {
            Some((unresponsive_voter, silence)) if raft.voters().len() >= size => {
                raft.remove_voter(&unresponsive_voter).ok()?;
                self.retry_times
                    .insert(unresponsive_voter.clone(), now + RETRY_AFTER);
                Some(format!(
                    "removing voter {unresponsive_voter}, unresponsive for {silence:?}"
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
        let is_responsive = |node: &&NodeId| {
            !self.retry_times.contains_key(*node) && !self.is_unresponsive_voter(raft, node)
        };
        let responsive = ranking.iter().filter(is_responsive);
        responsive.take(target_size(ranking)).cloned().collect()
    }

    /// Returns whether `node` is a voter that has not replied for at least `replace_after`.
    fn is_unresponsive_voter(&self, raft: &Raft<Command>, node: &NodeId) -> bool {
        let silence = raft.time_since_last_reply(node).unwrap_or_default();
        raft.is_voter(node) && self.replace_after.is_some_and(|limit| silence >= limit)
    }

    /// Returns the voter that has been unresponsive the longest, and the time since its last reply. Returns `None` if
    /// all voters are responsive.
    fn longest_unresponsive_voter(&self, raft: &Raft<Command>) -> Option<(NodeId, Duration)> {
        let unresponsive_voters = raft
            .voters()
            .iter()
            .filter(|voter| self.is_unresponsive_voter(raft, voter));
        let silence = |voter: &NodeId| raft.time_since_last_reply(voter).unwrap_or_default();
        let voter = unresponsive_voters.max_by_key(|voter| silence(voter))?;
        Some((voter.clone(), silence(voter)))
    }
}

/// Returns the number of voters that a group should have.
fn target_size(ranking: &Ranking) -> usize {
    REPLICAS.min(ranking.len())
}

/// If there are more than `size` voters, removes a voter that is not in `target`, and returns a description of the
/// change. Chooses the voter whose last reply is oldest. The leader is the last choice, because removing it causes an
/// election.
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
