//! The broker, which is the state machine of one node. This file has its state, its start and its timers.
//!
//! A broker does no I/O and never waits. Its caller, [`Kafka`](super::Kafka), passes in each event and the current
//! time, and then collects the resulting changes to store, batches and proposals.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

use crate::Settings;
use crate::hardened::disk::registration::Registration;
use crate::hardened::failover::detector::TakeoverBackoff;
use crate::hardened::failover::leadership::{Incarnation, Leadership, Member, Proposal};
use crate::hardened::network::link::Link;
use crate::hardened::node::display::{Event, RecentKeys};
use crate::hardened::shard::{Shard, placement};

/// The interval at which a node looks for overdue acknowledgements and failed members.
const REVIEW_INTERVAL: Duration = Duration::from_millis(50);

/// The state of a broker.
#[derive(Debug)]
pub(crate) struct Broker {
    /// This process. Its number is 0 until the node has registered in lin-kv.
    pub me: Incarnation,
    /// This node with its current disk.
    pub my_member: Member,
    /// The maximum delay that batching may add to a request.
    pub budget: Duration,
    /// The desired number of in-sync replicas of each shard.
    pub replicas: usize,
    /// A shard commits nothing while fewer replicas than this are in sync, including the leader.
    pub min_in_sync: usize,
    pub shards: Vec<Shard>,
    /// The state of the link to each peer, by node index. The entry for this node carries no messages.
    pub links: Vec<Link>,
    /// How long a quorum took to answer this node, as of the last review.
    pub quorum_delay: Duration,
    /// The current addition to the lag limit, if there is one.
    pub backoff: Option<TakeoverBackoff>,
    /// The proposals that the caller has not submitted to lin-kv yet.
    pub proposals: VecDeque<Proposal>,
    pub review_at: Instant,
    /// Whether this node has restarted, and has not yet logged that it is back in sync.
    pub is_recovering: bool,
    /// The events that the caller has not logged yet.
    pub events: Vec<Event>,
    pub recent_keys: RecentKeys,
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
            self.pass_to_leader(shard, now);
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

    pub(super) fn shard_of(&self, key: &str) -> usize {
        placement::shard_of(key, self.shards.len())
    }

    /// Returns the latest known incarnation of `node`.
    pub(super) fn incarnation(&self, node: usize) -> Incarnation {
        if node == self.me.node {
            return self.me;
        }
        let number = self.links[node].incarnation;
        Incarnation { node, number }
    }

    /// Returns the latest known member on `node`.
    pub(super) fn member(&self, node: usize) -> Member {
        if node == self.me.node {
            return self.my_member;
        }
        let since = self.links[node].member_since;
        Member { node, since }
    }

    /// On the leader, returns the other replicas that must have an entry before it is committed.
    pub(super) fn other_required_members(&self, shard_index: usize) -> Vec<Member> {
        let required = self.shards[shard_index].required_members();
        required
            .filter(|member| *member != self.my_member)
            .collect()
    }

    pub(super) fn other_links(&mut self) -> impl Iterator<Item = &mut Link> {
        let me = self.me.node;
        self.links
            .iter_mut()
            .enumerate()
            .filter(move |(node, _)| *node != me)
            .map(|(_, link)| link)
    }
}
