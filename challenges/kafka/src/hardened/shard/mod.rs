//! One node's state for one shard: the [`journal`], the unanswered client [`requests`], and the node's role, which is
//! [`leader`] or [`follower`]. Kafka calls a shard a partition.
//!
//! An entry is committed once all in-sync replicas have it. Each in-sync replica therefore has every committed entry, and
//! can become the leader without catching up first. Unlike in Raft, nodes neither vote nor compare their logs.

mod follower;
pub(crate) mod journal;
mod leader;
pub(crate) mod placement;
mod requests;

use std::collections::BTreeMap;
use std::rc::Rc;

use tokio::time::Instant;

pub(crate) use follower::Follower;
pub(crate) use leader::{Leader, Progress};

use self::journal::Journal;
use self::requests::Requests;
use crate::hardened::disk::changes::Summary;
use crate::hardened::failover::leadership::{Incarnation, Leadership, Member, Proposal};
use crate::hardened::network::wire::Prefix;

/// One node's state for a shard.
#[derive(Debug)]
pub(crate) struct Shard {
    /// The latest leadership record that this node has seen. After the loss of a disk, it is `None` until a peer sends
    /// a record.
    pub leadership: Option<Leadership>,
    /// A change to the leadership record that this node has proposed. The outcome is still unknown, so the change may
    /// already have taken effect.
    pub pending: Option<PendingProposal>,
    pub journal: Journal,
    /// Each key's *log*: the journal positions of its committed messages. An index into a log is an offset.
    pub logs: BTreeMap<Rc<str>, Vec<usize>>,
    /// For each key, the highest consumer offset among the committed entries.
    pub consumed: BTreeMap<Rc<str>, u64>,
    pub requests: Requests,
    pub role: Role,
    /// The state that was last stored.
    pub stored: Summary,
}

/// A proposal whose outcome is not yet known.
#[derive(Debug)]
pub(crate) struct PendingProposal {
    pub proposal: Proposal,
    /// When to retry the proposal, or `None` if lin-kv has not answered it with an error.
    pub retry_at: Option<Instant>,
}

/// A node's role in a shard.
#[derive(Debug)]
pub(crate) enum Role {
    Leader(Leader),
    Follower(Follower),
}

impl Shard {
    /// Returns an empty shard without a leadership record.
    pub(crate) fn new() -> Self {
        Self {
            leadership: None,
            pending: None,
            journal: Journal::default(),
            logs: BTreeMap::new(),
            consumed: BTreeMap::new(),
            requests: Requests::default(),
            role: Role::Follower(Follower::default()),
            stored: Summary::default(),
        }
    }

    /// Adopts a newer leadership record. Returns whether the record starts a new epoch.
    ///
    /// A new epoch resets this node's role, so this is where a deposed leader becomes a follower.
    pub(crate) fn adopt(
        &mut self,
        new_record: Leadership,
        me: Incarnation,
        node_count: usize,
        now: Instant,
    ) -> bool {
        let epoch = self
            .leadership
            .as_ref()
            .map(|current_record| current_record.epoch);
        let is_new_epoch = epoch != Some(new_record.epoch);
        if is_new_epoch {
            // Mark all unanswered requests as unsent, so that they are sent to the new leader.
            self.requests.rewind();
            let len = self.matched();
            let inherited = epoch.map(|epoch| Prefix { epoch, len });
            self.role = if new_record.leader == me {
                Role::Leader(Leader::new(&self.journal, inherited, node_count, now))
            } else {
                Role::Follower(Follower::new(&self.journal, inherited))
            };
        } else if let Role::Leader(leader) = &mut self.role {
            // `joining` holds the nodes that are about to become in-sync replicas. Remove those that now are in sync.
            leader
                .joining
                .retain(|joiner, _| !new_record.is_in_sync(*joiner));
        }
        // `proposal.to` is the proposed record. Once the actual record has reached the proposed version, the proposal
        // is no longer pending: either it succeeded, or another proposal took that version.
        self.pending
            .take_if(|pending| pending.proposal.to.version <= new_record.version);
        self.leadership = Some(new_record);
        is_new_epoch
    }

    /// Returns how many entries of the journal are known to match those of the current epoch's leader.
    pub(crate) fn matched(&self) -> usize {
        match &self.role {
            Role::Leader(_) => self.journal.len(),
            Role::Follower(follower) => follower.matched,
        }
    }

    /// Returns the members that must have an entry before it is committed. These are the in-sync replicas and the
    /// joining members. A joining member is required because its join may already have succeeded in lin-kv without this
    /// node's knowledge.
    pub(crate) fn required_members(&self) -> impl Iterator<Item = Member> {
        let in_sync = self
            .leadership
            .iter()
            .flat_map(|current_record| &current_record.in_sync);
        let joining = match &self.role {
            Role::Leader(leader) => Some(leader.joining.keys()),
            Role::Follower(_) => None,
        };
        in_sync.chain(joining.into_iter().flatten()).copied()
    }

    /// Returns whether this node believes that it is the leader.
    pub(crate) fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Returns the leader's state, or `None` on a follower.
    pub(crate) fn leader_mut(&mut self) -> Option<&mut Leader> {
        match &mut self.role {
            Role::Leader(leader) => Some(leader),
            Role::Follower(_) => None,
        }
    }

    /// Returns the leader if it is another node. Returns `None` if this node is the leader or has no leadership record.
    pub(crate) fn remote_leader(&self) -> Option<Incarnation> {
        let leader = self.leadership.as_ref()?.leader;
        (!self.is_leader()).then_some(leader)
    }
}

/// Returns whether `members` consists of exactly the leader's and `follower`, in either order, and two replicas are
/// enough to commit.
pub(crate) fn is_sufficient_pair(
    mut members: impl Iterator<Item = Member>,
    leader_node: usize,
    follower: Member,
    min_in_sync: usize,
) -> bool {
    let mut count = 0;
    members.all(|member| {
        count += 1;
        member.node == leader_node || member == follower
    }) && count == 2
        && count >= min_in_sync
}
