//! What the hub of a group does between groups: it is a node of the star of hubs, and it takes part in the *exchange*.
//!
//! In an exchange, a hub sends its group's new values to the root, and also straight to all other hubs. Only the message to
//! the root is reliable. The root's rounds list those values without carrying them, so a hub that has missed one asks the
//! root for it.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::Instant;

use super::beat::Beat;
use super::layout::Layout;
use super::watched::Watched;
use crate::gossip::{BetweenGroups, Gossip};
use crate::logs::{Item, Logs, Origin, Run};
use crate::star::message::{Message, Schedule};
use crate::star::rtt::Rtt;
use crate::star::{Arrival, Star};

/// The state that a node has only while it is the hub of its group.
pub(super) struct Hub<T> {
    layout: Layout,
    group: usize,
    interval: Duration,
    /// The star of hubs, in which nodes are identified by rank.
    hubs: Watched<T>,
    beat: Option<Beat>,
    /// The ranks of the hubs of the groups that have failed over, according to the root.
    failover_hubs: Vec<usize>,
    /// When the oldest value for the next exchange arrived.
    pending_since: Option<Instant>,
    last_exchange_at: Option<Instant>,
    exchanged_version: u64,
}

impl<T: Item> Hub<T> {
    /// Creates the state of a new hub. Its older values are not exchanged, because the root relays them.
    pub(super) fn new(
        layout: Layout,
        group: usize,
        star: Star<T>,
        interval: Duration,
        logs: &Logs<T>,
    ) -> Self {
        Self {
            layout,
            group,
            interval,
            hubs: Watched::new(star),
            beat: None,
            failover_hubs: Vec::new(),
            pending_since: None,
            last_exchange_at: None,
            exchanged_version: logs.version(),
        }
    }

    pub(super) fn beat(&self) -> Option<Beat> {
        self.beat
    }

    /// Schedules the messages that pass new values on to other groups. Only values that a fault has delayed have a
    /// due time, and those do not wait for an exchange.
    pub(super) fn forward(
        &mut self,
        source_rank: Option<usize>,
        due_in: Option<Duration>,
        logs: &Logs<T>,
        now: Instant,
    ) {
        let star = &mut self.hubs.star;
        if source_rank == Some(star.hub()) {
            return;
        }
        if let Some(due_in) = due_in {
            star.forward_at_once(due_in, logs, now);
        }
        self.pending_since.get_or_insert(now);
    }

    /// Handles a message of the star of hubs.
    pub(super) fn receive(
        &mut self,
        rank: usize,
        mut message: Message<T>,
        failover_hubs: Vec<usize>,
        logs: &mut Logs<T>,
        now: Instant,
    ) -> Arrival<T> {
        // The beat replaces the star's own timetable.
        let schedule = message.head.schedule.take();
        if message.head.due_in.is_none() && message.head.hub != rank {
            // A sender that uses this node as a stand-in cannot reach this node's own hub.
            let unreached = Some(self.hubs.star.hub());
            self.record_exchanged(self.layout.group_of_rank(rank), &message.runs, unreached);
        }
        let arrival = self.hubs.receive(rank, message, logs, now);
        if rank == self.hubs.star.hub() {
            self.failover_hubs = failover_hubs;
            self.update_beat(rank, schedule, now);
        }
        arrival
    }

    /// Records that the hub of `group` has sent its group's values among `runs` to all other groups, except to the hub
    /// with the rank `unreached`.
    pub(super) fn record_exchanged(
        &mut self,
        group: usize,
        runs: &[Run<T>],
        unreached: Option<usize>,
    ) {
        let layout = self.layout;
        for run in runs
            .iter()
            .filter(|run| layout.group_of(run.origin.node) == group)
        {
            self.hubs.star.assume_sent(run.origin, run.upto, |rank| {
                layout.group_of_rank(rank) != group && Some(rank) != unreached
            });
        }
    }

    /// Assumes the round trips within the group for other hubs, so that a new hub does not wait long for a dead root.
    pub(super) fn assume_rtt(&mut self, rtt: &Rtt) {
        self.hubs.star.assume_rtt(rtt);
    }

    /// Records that the node with this rank is no longer a hub.
    pub(super) fn remove(&mut self, rank: usize, incarnation: Option<u32>) {
        self.hubs.star.remove(rank, incarnation);
    }

    /// Does everything that is due, and returns the outgoing messages with the indexes of their receivers.
    pub(super) fn poll(&mut self, logs: &Logs<T>, now: Instant) -> Vec<(usize, Gossip<T>)> {
        let mut outgoing = Vec::new();
        if self.next_exchange_at().is_some_and(|at| at <= now) {
            outgoing = self.exchange(logs, now);
        }
        let messages = self.hubs.poll(logs, now);
        if self.hubs.star.is_root() && !messages.is_empty() {
            self.failover_hubs = self.find_failover_hubs();
        }
        for (rank, message) in messages {
            if self.hubs.star.is_root() && !self.hubs.star.is_suspected(rank) {
                self.update_beat(rank, message.head.schedule, now);
            }
            let between = Some(BetweenGroups::Hubs(self.failover_hubs.clone()));
            let gossip = Gossip {
                between,
                ..message.into()
            };
            outgoing.extend(self.layout.node_with_rank(rank).map(|node| (node, gossip)));
        }
        outgoing
    }

    pub(super) fn next_deadline(&self, logs: &Logs<T>) -> Option<Instant> {
        self.next_exchange_at()
            .into_iter()
            .chain(self.hubs.next_deadline(logs))
            .min()
    }

    /// Derives the beat from a schedule that this node has received from `peer`, or has sent to it as the root.
    fn update_beat(&mut self, peer: usize, schedule: Option<Schedule>, now: Instant) {
        let star = &self.hubs.star;
        if let (Some(schedule), Some(rtt)) = (schedule, star.rtt(peer).shortest()) {
            let age = if star.is_root() {
                Duration::ZERO
            } else {
                rtt / 2
            };
            self.beat = Some(Beat::new(schedule, age, rtt / 2, self.interval, now));
        }
    }

    /// Returns the time of this hub's next exchange. The root has none, because its rounds carry its group's values.
    fn next_exchange_at(&self) -> Option<Instant> {
        if self.hubs.star.is_root() {
            return None;
        }
        let since = self.pending_since?;
        let after_last = |gap| {
            self.last_exchange_at
                .map_or(since, |last| since.max(last + gap))
        };
        Some(match self.beat.filter(|beat| beat.is_current(since)) {
            Some(beat) => beat.exchange_at(after_last(super::min_gap(self.interval))),
            None => after_last(self.interval / 2),
        })
    }

    fn exchange(&mut self, logs: &Logs<T>, now: Instant) -> Vec<(usize, Gossip<T>)> {
        let layout = self.layout;
        let is_own = |origin: Origin| layout.group_of(origin.node) == self.group;
        let messages = Gossip::bypassing(logs, self.exchanged_version, is_own);
        self.exchanged_version = logs.version();
        self.pending_since = None;
        self.last_exchange_at = Some(now);
        self.hubs.star.send_to_hub(logs, now);

        let failover_groups = BTreeSet::from_iter(
            self.failover_hubs
                .iter()
                .map(|&rank| layout.group_of_rank(rank)),
        );
        // The rank of a group's first node is the group's number.
        let default_hubs =
            (0..layout.group_count()).filter(|group| !failover_groups.contains(group));
        let root = self.hubs.star.hub();
        default_hubs
            .chain(self.failover_hubs.iter().copied())
            .filter(|&rank| rank != root && layout.group_of_rank(rank) != self.group)
            .filter_map(|rank| layout.node_with_rank(rank))
            .flat_map(|node| messages.iter().map(move |message| (node, message.clone())))
            .collect()
    }

    /// Returns the ranks of this root's leaves in the groups that have a hub other than their first node.
    fn find_failover_hubs(&self) -> Vec<usize> {
        let layout = self.layout;
        let leaves = || self.hubs.star.live_leaves();
        let replacements = leaves().filter(|&rank| rank >= layout.group_count());
        let groups = BTreeSet::from_iter(replacements.map(|rank| layout.group_of_rank(rank)));
        leaves()
            .filter(|&rank| groups.contains(&layout.group_of_rank(rank)))
            .collect()
    }
}
