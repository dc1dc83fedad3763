//! Replaces a leader or an in-sync replica that has failed. A shard's [`leadership`] record in lin-kv names both. The
//! record's *version* counts its changes, and its *epoch* counts the changes of its leader. A change takes four steps:
//!
//! 1. **Review.** A timer calls `review_leadership`, and the [`detector`] says which peers have failed. A follower may
//!    then attempt a [`takeover`], and a leader may change who is [`in_sync`].
//! 2. **Propose.** The node sends the new record to lin-kv as a compare-and-set. If a leader drops a follower while
//!    that follower takes over, only one of them succeeds.
//! 3. **Adopt.** Winner and loser both `adopt` the record that lin-kv then holds. The other nodes get it in a batch.
//! 4. **Fence.** A node that has adopted a new epoch ignores the deposed leader's entries.

pub(crate) mod detector;
mod in_sync;
pub(crate) mod leadership;
mod takeover;

use std::time::Duration;

use tokio::time::Instant;

use self::leadership::{Leadership, Proposal};
use crate::hardened::broker::Broker;
use crate::hardened::network::wire::AppendEntries;
use crate::hardened::node::display::Event;
use crate::hardened::shard::PendingProposal;

/// How long to wait before retrying a proposal after an error from lin-kv.
const PROPOSAL_RETRY_DELAY: Duration = Duration::from_secs(1);

impl Broker {
    /// Proposes a new record if the shard needs one. A node has at most one pending proposal for each shard.
    pub(crate) fn review_leadership(&mut self, shard_index: usize, now: Instant) {
        let shard = &mut self.shards[shard_index];
        let Some(current_record) = shard.leadership.clone() else {
            return;
        };
        if let Some(pending) = &mut shard.pending {
            if pending.retry_at.take_if(|at| *at <= now).is_some() {
                self.proposals.push_back(pending.proposal.clone());
            }
            return;
        }
        let new_record = if shard.is_leader() {
            self.review_in_sync(shard_index, &current_record, now)
        } else {
            self.review_leader(shard_index, &current_record, now)
        };
        if let Some(new_record) = new_record {
            let proposal = Proposal {
                shard: shard_index,
                from: current_record,
                to: new_record,
            };
            self.proposals.push_back(proposal.clone());
            self.shards[shard_index].pending = Some(PendingProposal {
                proposal,
                retry_at: None,
            });
        }
    }

    /// Handles the outcome of a proposal. `leadership` is the record that lin-kv now holds.
    pub(crate) fn on_proposal_decided(
        &mut self,
        proposal: &Proposal,
        leadership: Leadership,
        now: Instant,
    ) {
        let shard = proposal.shard;
        // A different proposal may be pending by now. Clear only the proposal that was decided.
        self.shards[shard]
            .pending
            .take_if(|pending| pending.proposal == *proposal);
        self.adopt(shard, leadership, now);
        self.pass_to_leader(shard, now);
    }

    /// Handles an error from lin-kv. The proposal may have taken effect despite the error, so it stays pending and is
    /// retried until its outcome is known.
    pub(crate) fn on_proposal_failed(&mut self, proposal: &Proposal, now: Instant) {
        let pending = self.shards[proposal.shard].pending.as_mut();
        if let Some(pending) = pending.filter(|pending| pending.proposal == *proposal) {
            pending.retry_at = Some(now + PROPOSAL_RETRY_DELAY);
        }
    }

    /// Adopts a leadership record if it is newer than this node's current record.
    pub(crate) fn adopt(&mut self, shard_index: usize, new_record: Leadership, now: Instant) {
        let node_count = self.shards.len();
        let shard = &mut self.shards[shard_index];
        let current_record = shard.leadership.as_ref();
        if current_record.is_some_and(|current_record| current_record.version >= new_record.version)
        {
            return;
        }
        let version = new_record.version;
        let leader = new_record.leader;
        // Version 0 is the initial record, so there is no change to log.
        if version > 0 {
            self.events.push(Event::NewRecord {
                shard: shard_index,
                record: new_record.clone(),
            });
        }
        let is_new_epoch = shard.adopt(new_record, self.me, node_count, now);
        if !shard.is_leader() {
            // If the previous leader left requests unanswered, resend them to the new leader immediately.
            let has_pending_requests = !shard.requests.is_empty();
            if is_new_epoch && has_pending_requests && leader.node != self.me.node {
                self.links[leader.node].schedule_request_by(now, now);
            }
            return;
        }
        if is_new_epoch && version > 0 {
            // This node has taken over. Append the requests that it had forwarded, and announce the new epoch.
            self.append_local_requests(shard_index, 0);
            for link in self.other_links() {
                link.schedule_request_by(now, now);
            }
        }
        self.replicate(shard_index, now);
    }

    /// Returns whether `append` must be ignored, because `node` does not lead the current epoch. A deposed leader then
    /// cannot commit its entries, because it needs the acknowledgement of the follower that took over.
    pub(crate) fn fence(
        &mut self,
        node: usize,
        shard_index: usize,
        append: &AppendEntries,
        now: Instant,
    ) -> bool {
        let Some(record) = &self.shards[shard_index].leadership else {
            return true;
        };
        if append.epoch < record.epoch {
            // Send the current record, from which the sender learns that it is deposed.
            self.links[node].schedule_record(shard_index, now);
            self.back_off_if_busy(node, &append.entries, now);
            return true;
        }
        append.epoch != record.epoch || record.leader != self.incarnation(node)
    }
}
