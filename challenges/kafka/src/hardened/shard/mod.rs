//! One shard on one node: its journal, its clients' requests, and the node's role in it.
//!
//! The leader appends ([`leader`]) and the others replicate ([`follower`]). An entry is committed when
//! every member that is in sync has it. Each of them therefore has all committed entries and can
//! take over without fetching entries from others. There are no elections and no comparison of
//! logs.

mod follower;
mod leader;

use tokio::time::Instant;

pub use follower::Follower;
pub use leader::{Leader, Progress};

use crate::hardened::journal::Journal;
use crate::hardened::leadership::{Leadership, Member, Proposal};
use crate::hardened::requests::Requests;

/// One node's state for a shard.
#[derive(Debug)]
pub struct Shard {
    /// The latest leadership record known; `None` on a restarted node that has received none.
    pub leadership: Option<Leadership>,
    /// The proposal whose outcome is unknown. It may already have taken effect.
    pub pending: Option<Pending>,
    /// When lin-kv was last asked for the current record.
    pub last_inquiry_at: Option<Instant>,
    pub journal: Journal,
    pub requests: Requests,
    pub role: Role,
}

/// A proposal without an outcome.
#[derive(Debug)]
pub struct Pending {
    pub proposal: Proposal,
    /// When to propose it again, if lin-kv answered with an error.
    pub retry_at: Option<Instant>,
}

/// A node's role in a shard.
#[derive(Debug)]
pub enum Role {
    Leader(Leader),
    Follower(Follower),
}

impl Shard {
    /// Returns an empty shard without a leadership record.
    pub fn new() -> Self {
        Self {
            leadership: None,
            pending: None,
            last_inquiry_at: None,
            journal: Journal::default(),
            requests: Requests::default(),
            role: Role::Follower(Follower::default()),
        }
    }

    /// Adopts a newer leadership record, and returns whether it begins an epoch.
    pub fn adopt(&mut self, newer: Leadership, me: Member, nodes: usize) -> bool {
        let epoch = self
            .leadership
            .as_ref()
            .map(|current_record| current_record.epoch);
        let is_new_epoch = epoch != Some(newer.epoch);
        if is_new_epoch {
            self.requests.rewind();
            self.role = if newer.leader == me {
                Role::Leader(Leader::new(&self.journal, nodes))
            } else {
                Role::Follower(Follower::default())
            };
        } else if let Role::Leader(leader) = &mut self.role {
            leader.joining.retain(|joiner, _| !newer.includes(*joiner));
        }
        // Versions only increase, so the proposal has either produced this record or failed.
        self.pending
            .take_if(|pending| pending.proposal.to.version <= newer.version);
        self.leadership = Some(newer);
        is_new_epoch
    }

    /// Returns whether this node leads, as far as it knows.
    pub fn is_led_here(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Returns the leader, if it is another member.
    pub fn remote_leader(&self) -> Option<Member> {
        let leader = self.leadership.as_ref()?.leader;
        (!self.is_led_here()).then_some(leader)
    }

    /// Returns whether this follower may already be the leader without knowing it. If so, its journal starts the new
    /// epoch, and it must not replicate or acknowledge anything else.
    pub fn is_taking_over(&self, me: Member) -> bool {
        let pending = self.pending.as_ref();
        !self.is_led_here() && pending.is_some_and(|pending| pending.proposal.to.leader == me)
    }

    /// Returns when messages must be sent again.
    pub fn retries_at(&self) -> impl Iterator<Item = Instant> {
        let progress = match &self.role {
            Role::Leader(leader) => &leader.progress[..],
            Role::Follower(_) => &[],
        };
        let timers = progress.iter().map(|progress| progress.retry);
        timers
            .chain([self.requests.retry])
            .filter_map(|timer| timer.fires_at())
    }
}

/// Returns whether an iterator yields exactly the two members `a` and `b`.
fn is_pair(mut members: impl Iterator<Item = Member>, a: Member, b: Member) -> bool {
    let mut count = 0;
    members.all(|member| {
        count += 1;
        member == a || member == b
    }) && count == 2
}
