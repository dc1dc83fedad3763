//! The broker, which is the state machine of one node.
//!
//! A broker does no I/O and never waits. Its caller, [`Kafka`](super::Kafka), passes in each event and the current
//! time, and then collects the resulting changes to store, messages and proposals. The code is divided as follows:
//!
//! - this file: startup, timers, and the code that appends and commits journal entries;
//! - [`clients`]: client requests;
//! - [`incoming`] and [`outgoing`]: messages from and to other nodes, including restarts and fencing;
//! - [`detector`]: which peers are too slow or have failed;
//! - [`membership`]: takeovers, and changes to the in-sync replicas;
//! - [`state`]: the broker's log lines and displayed state.

mod clients;
mod detector;
mod incoming;
mod membership;
mod outgoing;
mod state;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

use self::detector::TakeoverBackoff;
use self::state::{Event, RecentKeys};
use crate::Settings;
use crate::hardened::journal::{CommittedEntry, Entry};
use crate::hardened::leadership::{Incarnation, Leadership, Member, Proposal};
use crate::hardened::link::{BACKGROUND_SEND_DELAY, Link};
use crate::hardened::registration::Registration;
use crate::hardened::shard::{Role, Shard, ShardChange};

/// The interval at which a node looks for overdue acknowledgements and failed members.
const REVIEW_INTERVAL: Duration = Duration::from_millis(50);

/// The state of a broker.
#[derive(Debug)]
pub(super) struct Broker {
    /// This process. Its number is 0 until the node has registered in lin-kv.
    me: Incarnation,
    /// This node with its current disk.
    my_member: Member,
    /// The maximum delay that batching may add to a request.
    budget: Duration,
    /// The desired number of in-sync replicas of each shard.
    replicas: usize,
    /// A shard commits nothing while fewer replicas than this are in sync, including the leader.
    min_in_sync: usize,
    shards: Vec<Shard>,
    /// The state of the link to each peer, by node index. The entry for this node carries no messages.
    links: Vec<Link>,
    /// How long a quorum took to answer this node, as of the last review.
    quorum_delay: Duration,
    /// The current addition to the lag limit, if there is one.
    backoff: Option<TakeoverBackoff>,
    proposals: VecDeque<Proposal>,
    review_at: Instant,
    /// Whether this node has restarted, and has not yet logged that it is back in sync.
    is_recovering: bool,
    /// The events that the caller has not logged yet.
    events: Vec<Event>,
    recent_keys: RecentKeys,
}

impl Broker {
    /// Creates the broker for the node with index `node`. Until the broker is [started](Self::start), it answers `poll`
    /// requests from the changes that it has [replayed](Self::replay), and it holds back all writes.
    pub(super) fn new(node: usize, node_count: usize, settings: Settings) -> Self {
        Self {
            me: Incarnation { node, number: 0 },
            my_member: Member { node, since: 0 },
            budget: settings.budget,
            replicas: settings.replicas_for(node_count),
            min_in_sync: settings.min_in_sync_for(node_count),
            shards: (0..node_count).map(|_| Shard::new()).collect(),
            links: Vec::new(),
            quorum_delay: Duration::ZERO,
            backoff: None,
            proposals: VecDeque::new(),
            review_at: Instant::now(),
            is_recovering: false,
            events: Vec::new(),
            recent_keys: RecentKeys::default(),
        }
    }

    /// Applies a change from the node's disk. Call this before [`start`](Self::start).
    pub(super) fn replay(&mut self, change: ShardChange) {
        self.shards[change.shard].replay(change);
    }

    /// Returns the changes since the last call. The caller must make them durable before it sends any batch, proposal or
    /// reply that the broker has produced in the meantime.
    pub(super) fn take_changes(&mut self) -> impl Iterator<Item = ShardChange> {
        let shards = self.shards.iter_mut().enumerate();
        shards.filter_map(|(index, shard)| shard.take_change(index))
    }

    /// Returns the leadership records that this node has, by shard.
    pub(super) fn records(&self) -> Vec<(usize, Leadership)> {
        let shards = self.shards.iter().enumerate();
        shards
            .filter_map(|(index, shard)| Some((index, shard.leadership.clone()?)))
            .collect()
    }

    /// Starts the broker. A node with its first disk begins with a fixed initial leadership record for each shard, unless
    /// it has stored a later one. A node that has lost a disk has to learn all records from its peers.
    pub(super) fn start(&mut self, registration: Registration, now: Instant) {
        self.me.number = registration.incarnation;
        self.my_member.since = registration.member_since;
        self.links = self.shards.iter().map(|_| Link::new(now)).collect();
        self.review_at = now;
        if self.me.number > 1 {
            self.events.push(Event::Restarted(registration));
            self.is_recovering = true;
        }
        let node_count = self.shards.len();
        if self.my_member.since == 1 {
            for shard in 0..node_count {
                let initial_record = Leadership::initial(shard, node_count, self.replicas);
                self.adopt(shard, initial_record, now);
            }
        }
        // The only node of a cluster has no rival, so it takes over from its previous incarnation without lin-kv.
        if let [shard] = &self.shards[..]
            && let Some(record) = &shard.leadership
            && record.leader != self.me
        {
            self.adopt(
                0,
                record.with_new_leader(self.me, vec![self.my_member]),
                now,
            );
        }
    }

    /// Returns how many replicas a commit needs, including the leader.
    pub(super) fn min_in_sync(&self) -> usize {
        self.min_in_sync
    }

    /// Returns whether the broker has started. Until then, the node sends nothing to its peers.
    pub(super) fn is_started(&self) -> bool {
        self.me.number > 0
    }

    /// Handles all timers that have fired. To get the resulting messages, call
    /// [`take_due_batches`](Self::take_due_batches).
    pub(super) fn handle_timers(&mut self, now: Instant) {
        if now < self.review_at {
            return;
        }
        self.review_at = now + REVIEW_INTERVAL;
        self.review_peers(now);
        for node in 0..self.links.len() {
            self.retransmit_lost_data(node, now);
        }
        for shard in 0..self.shards.len() {
            self.review_leadership(shard, now);
            self.release_held_requests(shard, now);
        }
        if self.is_recovering && self.is_back_in_sync() {
            self.is_recovering = false;
            self.events.push(Event::BackInSync);
        }
    }

    /// Returns the deadline of the next timer.
    pub(super) fn wake_at(&self) -> Instant {
        self.links
            .iter()
            .enumerate()
            .filter(|(node, _)| *node != self.me.node)
            .map(|(_, link)| link.wake_at())
            .fold(self.review_at, Instant::min)
    }

    /// Returns the next proposed change to a leadership record. The caller submits it to lin-kv and reports the outcome
    /// with [`on_proposal_decided`](Self::on_proposal_decided) or [`on_proposal_failed`](Self::on_proposal_failed).
    pub(super) fn take_proposal(&mut self) -> Option<Proposal> {
        self.proposals.pop_front()
    }

    /// Returns whether a proposal is waiting to be submitted to lin-kv.
    pub(super) fn has_proposal(&self) -> bool {
        !self.proposals.is_empty()
    }

    /// Returns the events since the last call, for the caller to log.
    pub(super) fn take_events(&mut self) -> Vec<Event> {
        std::mem::take(&mut self.events)
    }

    /// A node holds back its clients' requests while they are unlikely to be committed soon. Once a commit is likely,
    /// this method passes the requests to the shard's leader, which may be this node.
    fn release_held_requests(&mut self, shard_index: usize, now: Instant) {
        if !self.shards[shard_index].requests.has_held_requests()
            || !self.is_started()
            || !self.can_commit_soon(shard_index, now)
        {
            return;
        }
        let shard = &mut self.shards[shard_index];
        let earlier_count = shard.requests.release();
        match shard.remote_leader() {
            Some(leader) => self.links[leader.node].request_within(self.budget, now),
            None => {
                self.append_local_requests(shard_index, earlier_count);
                for member in self.other_required_members(shard_index) {
                    self.links[member.node].request_within(self.budget, now);
                }
                self.schedule_replication(shard_index, now);
            }
        }
    }

    /// Returns whether this node's requests are likely to be committed soon. If this node is a follower, the leader
    /// must be neither restarted nor suspected. If this node is the leader, every replica that has to store the requests
    /// must have its disk and not be suspected, and enough replicas must be in sync.
    fn can_commit_soon(&self, shard_index: usize, now: Instant) -> bool {
        let shard = &self.shards[shard_index];
        let is_unsuspected = |node: usize| !self.links[node].is_suspected(now);
        match (&shard.leadership, &shard.role) {
            (None, _) => false,
            (Some(leadership), Role::Leader(_)) => {
                leadership.in_sync.len() >= self.min_in_sync
                    && shard
                        .required_members()
                        .all(|member| !self.has_lost_disk(member) && is_unsuspected(member.node))
            }
            (Some(leadership), Role::Follower(_)) => {
                let leader = leadership.leader;
                leader != self.me && !self.has_restarted(leader) && is_unsuspected(leader.node)
            }
        }
    }

    /// On the leader, appends the requests of this node's own clients to the journal. Skips the first `skipped`
    /// requests in flight, and any that the journal already contains.
    fn append_local_requests(&mut self, shard_index: usize, skipped: usize) {
        let Shard {
            requests, journal, ..
        } = &mut self.shards[shard_index];
        for (number, request) in requests.in_flight(skipped) {
            self.recent_keys.touch(&request.key, shard_index);
            journal.append_next(Entry {
                key: request.key.clone(),
                payload: request.payload.clone(),
                origin: self.me,
                number,
            });
        }
    }

    /// On the leader, schedules the new entries to be sent to all other nodes, and commits the entries that are already
    /// replicated.
    fn schedule_replication(&mut self, shard_index: usize, now: Instant) {
        for link in self.other_links() {
            link.schedule_send_by(now + BACKGROUND_SEND_DELAY);
        }
        self.raise_high_water_mark(shard_index, now);
    }

    /// On the leader, commits each entry that is stored on all required replicas. The required replicas are the in-sync
    /// replicas and any replicas that are joining the in-sync set.
    fn raise_high_water_mark(&mut self, shard_index: usize, now: Instant) {
        let links = &self.links;
        let member_on = |node: usize| Member {
            node,
            since: links[node].member_since,
        };
        let committed_entries = self.shards[shard_index].raise_high_water_mark(
            self.my_member,
            self.min_in_sync,
            member_on,
        );
        if committed_entries.is_empty() {
            return;
        }
        for link in self.other_links() {
            link.schedule_send_by(now + BACKGROUND_SEND_DELAY);
        }
        let is_only_replica = self.other_required_members(shard_index).is_empty();
        for CommittedEntry { origin, .. } in &committed_entries {
            // `origin` is the node that received the client's request. The client is waiting, so notify `origin` of the
            // commit immediately. Skip the notification if `origin` commits entries on receipt anyway.
            let shard = &self.shards[shard_index];
            if origin.node != self.me.node
                && !is_only_replica
                && !shard.commits_on_receipt(
                    self.my_member,
                    self.member(origin.node),
                    self.min_in_sync,
                )
            {
                self.links[origin.node].schedule_send_by(now);
            }
        }
        self.reply_to_clients(shard_index, &committed_entries);
    }

    /// Replies to each of this node's clients whose request is among `committed_entries`.
    fn reply_to_clients(&mut self, shard_index: usize, committed_entries: &[CommittedEntry]) {
        let shard = &mut self.shards[shard_index];
        for entry in committed_entries
            .iter()
            .filter(|entry| entry.origin == self.me)
        {
            shard.requests.resolve(entry.number, entry.offset);
        }
    }

    /// On the leader, returns the other replicas that must have an entry before it is committed.
    fn other_required_members(&self, shard_index: usize) -> Vec<Member> {
        let required = self.shards[shard_index].required_members();
        required
            .filter(|member| *member != self.my_member)
            .collect()
    }

    fn other_links(&mut self) -> impl Iterator<Item = &mut Link> {
        let me = self.me.node;
        self.links
            .iter_mut()
            .enumerate()
            .filter(move |(node, _)| *node != me)
            .map(|(_, link)| link)
    }
}
