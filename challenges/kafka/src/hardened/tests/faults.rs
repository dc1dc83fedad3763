//! Injects faults into the simulated cluster: network partitions, killed nodes, and lost, duplicated or delayed
//! messages.

use std::time::Duration;

use rand::RngExt;
use tokio::time::Instant;

use super::cluster::SimulatedCluster;
use crate::hardened::failover::leadership::Leadership;

/// The frequency of each fault, and the message delay.
#[derive(Clone, Copy, Default)]
pub(super) struct FaultRates {
    /// Fraction of messages that are lost.
    pub loss: f64,
    /// Fraction of messages that are delivered twice.
    pub duplication: f64,
    /// The maximum delay of an ordinary message.
    pub max_delay_ms: u64,
    /// Fraction of messages that are *late*. A late message is delayed by up to [`MAX_LATE_DELAY_MS`] instead of
    /// `max_delay_ms`.
    pub late: f64,
    /// Probability per millisecond that one link is cut or one node is isolated.
    pub cuts: f64,
    /// Probability per millisecond that all further messages of one node become late.
    pub slowdowns: f64,
    /// Probability per millisecond that all cut links and slow nodes are restored.
    pub heals: f64,
    /// Probability per millisecond that a node is killed.
    pub kills: f64,
    /// Fraction of kills that the node's disk survives. Such a kill can hit any node at any moment.
    pub kept_disks: f64,
    /// Probability per millisecond that all nodes are killed, and keep their disks.
    pub blackouts: f64,
    /// How many different nodes may lose their disks, at any moment and as often as the rates say. With `None`, any node
    /// may do so as long as every shard keeps an in-sync replica.
    pub crash_budget: Option<usize>,
    /// When a follower joins the in-sync replicas, the probability that the leader is killed right afterward.
    pub leader_kills: f64,
    /// Fraction of lin-kv calls that take effect but return an error.
    pub lin_kv_errors: f64,
}

/// The maximum delay of a late message. It is long enough that a node can join the in-sync replicas while the message
/// is in flight.
const MAX_LATE_DELAY_MS: u64 = 2000;

/// The maximum time until a killed node restarts.
const MAX_DOWNTIME_MS: u64 = 3000;

impl SimulatedCluster {
    /// Injects random faults for the current millisecond.
    pub(super) fn inject_faults(&mut self) {
        let node_count = self.brokers.len();
        if self.rng.random_bool(self.rates.cuts) {
            let sender = self.rng.random_range(0..node_count);
            let receiver = self.rng.random_range(0..node_count);
            if self.rng.random_bool(0.5) {
                self.cut_links.push((sender, receiver));
            } else {
                self.isolate(sender);
            }
        }
        if self.rng.random_bool(self.rates.slowdowns) {
            let node = self.rng.random_range(0..node_count);
            self.send_delays[node] =
                Duration::from_millis(self.rng.random_range(0..MAX_LATE_DELAY_MS));
        }
        if self.rng.random_bool(self.rates.heals) {
            self.send_delays.fill(Duration::ZERO);
            self.cut_links.clear();
        }
        if self.rng.random_bool(self.rates.kills) {
            let node = self.rng.random_range(0..node_count);
            self.kill(node);
        }
        if self.rates.blackouts > 0.0 && self.rng.random_bool(self.rates.blackouts) {
            (0..node_count).for_each(|node| self.stop(node));
        }
        let now = self.now;
        let due_kills: Vec<_> = self
            .scheduled_kills
            .extract_if(.., |(at, _)| *at <= now)
            .collect();
        for (_, node) in due_kills {
            self.kill(node);
        }
    }

    /// Called after a new follower has joined the in-sync replicas. `previous_record` lists the leader and the in-sync
    /// replicas from before the join.
    ///
    /// With probability `rates.leader_kills`, this method provokes the worst case, in which the new follower has to
    /// take over as leader. It schedules a kill of the current leader, and isolates a random subset of the old
    /// followers.
    pub(super) fn maybe_schedule_leader_kill(&mut self, previous_record: &Leadership) {
        if !self.rng.random_bool(self.rates.leader_kills) {
            return;
        }
        let delay = Duration::from_millis(self.rng.random_range(0..30));
        let leader = previous_record.leader.node;
        self.scheduled_kills.push((self.now + delay, leader));
        for member in &previous_record.in_sync {
            if member.node != leader && self.rng.random_bool(0.5) {
                self.isolate(member.node);
            }
        }
    }

    /// Returns the arrival times of a message that is sent now. A lost message has no arrival time, and a duplicated
    /// message can have two.
    pub(super) fn arrival_times(&mut self) -> Vec<Instant> {
        let copies = 1 + usize::from(self.rng.random_bool(self.rates.duplication));
        let mut arrival_times = Vec::new();
        for _ in 0..copies {
            let max_delay_ms = if self.rng.random_bool(self.rates.late) {
                MAX_LATE_DELAY_MS
            } else {
                self.rates.max_delay_ms
            };
            let delay = Duration::from_millis(self.rng.random_range(0..=max_delay_ms));
            if !self.rng.random_bool(self.rates.loss) {
                arrival_times.push(self.now + delay);
            }
        }
        arrival_times
    }

    pub(super) fn isolate(&mut self, node: usize) {
        for other in 0..self.brokers.len() {
            self.cut_links.extend([(node, other), (other, node)]);
        }
    }

    fn kill(&mut self, node: usize) {
        if self.rates.kept_disks > 0.0 && self.rng.random_bool(self.rates.kept_disks) {
            return self.stop(node);
        }
        let is_allowed = match self.rates.crash_budget {
            Some(budget) => self.crashed_nodes.contains(&node) || self.crashed_nodes.len() < budget,
            None => self.is_safe_to_kill(node),
        };
        if is_allowed {
            self.crashed_nodes.insert(node);
            self.disks[node] = None;
            self.stop(node);
        }
    }

    fn stop(&mut self, node: usize) {
        self.counts.kills += 1;
        self.brokers[node] = None;
        // Half of the restarts are so quick that no peer has suspected the node.
        let max_downtime_ms = if self.rng.random_bool(0.5) {
            50
        } else {
            MAX_DOWNTIME_MS
        };
        let downtime_ms = self.rng.random_range(0..max_downtime_ms);
        self.restart_at[node] = self.now + Duration::from_millis(downtime_ms);
    }

    /// Returns whether every shard has an in-sync replica with its disk, other than `node`. DESIGN.md
    /// guarantees that no data is lost as long as such a replica survives.
    fn is_safe_to_kill(&self, node: usize) -> bool {
        let has_survivor = |leadership: &Leadership| {
            leadership.in_sync.iter().any(|member| {
                member.node != node
                    && self.disks[member.node].is_some()
                    && *member == self.member(member.node)
            })
        };
        // A lin-kv call that is still in flight may install its proposed record, so check those records too.
        let proposed_records = self.lin_kv_calls.iter().map(|call| &call.proposal.to);
        self.lin_kv_records
            .iter()
            .chain(proposed_records)
            .all(has_survivor)
    }
}
