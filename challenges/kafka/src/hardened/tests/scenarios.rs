//! Tests a whole cluster under one lasting fault, on a network that is otherwise reliable.
//!
//! The scenarios cover slow nodes, rolling restarts and the cost of catching up.

use std::time::Duration;

use super::cluster::SimulatedCluster;
use super::faults::FaultRates;
use crate::hardened::bursts::window::{MAX_BYTES, MAX_ITEMS};
use crate::hardened::shard::journal::Payload;
use crate::hardened::shard::placement;

/// The latency of a send in a healthy cluster: the batching budget, and four hops of up to 2 ms.
const NORMAL_LATENCY_MS: u64 = 15;

/// The requests per node and millisecond of an idle and of a busy cluster.
const LOADS: [f64; 2] = [0.0, 0.02];

impl SimulatedCluster {
    pub(super) fn healthy(node_count: usize) -> Self {
        let rates = FaultRates {
            max_delay_ms: 2,
            ..FaultRates::default()
        };
        let mut cluster = Self::new(1, node_count, 3, rates);
        cluster.run(1000, 0.01);
        cluster
    }

    pub(super) fn run(&mut self, duration_ms: u64, load: f64) {
        for _ in 0..duration_ms {
            self.step(load);
        }
    }

    pub(super) fn key_of(&self, shard: usize) -> String {
        (0..100)
            .map(|key| format!("key {key}"))
            .find(|key| placement::shard_of(key, self.brokers.len()) == shard)
            .expect("every shard has keys")
    }

    /// Asserts that each of the nodes gets a message committed in every shard within the time.
    pub(super) fn assert_serve(&mut self, nodes: &[usize], within_ms: u64) {
        let mut offsets = Vec::new();
        for &node in nodes {
            for shard in 0..self.brokers.len() {
                let key = self.key_of(shard).into();
                let broker = self.brokers[node].as_mut().expect("the node is running");
                offsets.push(broker.submit(key, Payload::Msg(0.into()), self.now).1);
            }
        }
        self.run(within_ms, 0.0);
        let results: Vec<_> = offsets
            .iter_mut()
            .map(|offset| offset.try_recv().ok())
            .collect();
        assert!(
            results.iter().all(Option::is_some),
            "{results:?} with {:?}",
            self.lin_kv_records
        );
    }

    /// Asserts that the nodes serve at their normal latency for 10 s, in which no record changes.
    pub(super) fn assert_settled(&mut self, nodes: &[usize], load: f64) {
        let records = self.lin_kv_records.clone();
        for _ in 0..5 {
            self.assert_serve(nodes, NORMAL_LATENCY_MS);
            self.run(2000, load);
        }
        assert_eq!(self.lin_kv_records, records);
    }

    pub(super) fn assert_initial_placement(&self) {
        for (shard, record) in self.lin_kv_records.iter().enumerate() {
            assert_eq!(record.leader.node, shard);
            for node in placement::preferred_nodes(shard, self.brokers.len()).take(3) {
                assert!(record.is_in_sync(self.member(node)), "{record:?}");
            }
        }
    }

    /// Stops a node, which loses its disk.
    pub(super) fn stop_for(&mut self, node: usize, duration_ms: u64) {
        self.disks[node] = None;
        self.stop_with_disk_for(node, duration_ms);
    }

    fn stop_with_disk_for(&mut self, node: usize, duration_ms: u64) {
        self.brokers[node] = None;
        self.restart_at[node] = self.now + Duration::from_millis(duration_ms);
    }
}

#[test]
fn slow_node_stays_out_until_it_is_prompt_again() {
    for (node_count, delay_ms) in [(3, 1000), (3, 5000), (5, 2000)] {
        for load in LOADS {
            let mut cluster = SimulatedCluster::healthy(node_count);
            cluster.send_delays[0] = Duration::from_millis(delay_ms);
            cluster.run(3000, load);
            cluster.assert_settled(&Vec::from_iter(1..node_count), load);
            cluster.assert_converges();
            cluster.assert_initial_placement();
        }
    }
}

#[test]
fn node_that_stalls_again_and_again_stays_out() {
    let mut cluster = SimulatedCluster::healthy(3);
    for round in 0..4 {
        cluster.isolate(0);
        if round > 0 {
            cluster.assert_serve(&[1, 2], NORMAL_LATENCY_MS);
        }
        cluster.run(2000, 0.01);
        cluster.cut_links.clear();
        cluster.run(2000, 0.01);
    }
}

#[test]
fn network_that_is_slow_for_everybody_changes_no_record() {
    for load in LOADS {
        let mut cluster = SimulatedCluster::healthy(3);
        cluster.send_delays.fill(Duration::from_millis(900));
        cluster.run(10_000, load);
        cluster.assert_serve(&[0, 1, 2], 4000);
        assert_eq!(cluster.counts.leadership_changes, 0);
    }
}

#[test]
fn slow_node_joins_if_the_shard_needs_it() {
    let mut cluster = SimulatedCluster::healthy(3);
    cluster.send_delays[0] = Duration::from_millis(1500);
    cluster.run(3000, 0.01);
    cluster.stop_for(1, 60_000);
    cluster.run(12_000, 0.01);
    cluster.assert_serve(&[2], 2000);
}

#[test]
fn node_that_was_slow_does_not_delay_the_next_failover() {
    let mut cluster = SimulatedCluster::healthy(3);
    cluster.send_delays[0] = Duration::from_secs(5);
    cluster.run(20_000, 0.002);
    cluster.send_delays[0] = Duration::ZERO;
    cluster.run(500, 0.002);
    cluster.stop_for(1, 60_000);
    cluster.assert_serve(&[2], 2500);
}

#[test]
fn leader_that_reaches_only_one_follower_gives_way_for_good() {
    for load in LOADS {
        let mut cluster = SimulatedCluster::healthy(5);
        cluster.cut_links.extend([(0, 3), (0, 4), (3, 0), (4, 0)]);
        cluster.run(3000, load);
        cluster.stop_for(2, 60_000);
        cluster.run(4000, load);
        cluster.assert_settled(&[1, 3, 4], load);
    }
}

#[test]
fn rolling_restart_restores_the_initial_placement() {
    for (node_count, keeps_disks) in [(3, false), (3, true), (5, false), (5, true)] {
        let mut cluster = SimulatedCluster::healthy(node_count);
        for node in 0..node_count {
            let downtime_ms = 700 * node as u64;
            if keeps_disks {
                cluster.stop_with_disk_for(node, downtime_ms);
            } else {
                cluster.stop_for(node, downtime_ms);
            }
            let is_back = (0..6000).any(|_| {
                cluster.step(0.02);
                cluster.brokers[node]
                    .as_ref()
                    .is_some_and(|broker| !broker.is_recovering)
            });
            assert!(
                is_back,
                "n{node} of {node_count}, keeps its disk: {keeps_disks}"
            );
        }
        cluster.run(1000, 0.02);
        cluster.assert_initial_placement();
        cluster.assert_converges();
    }
}

#[test]
fn follower_that_restarts_with_its_disk_stays_in_sync_and_is_sent_no_entry_again() {
    let mut cluster = SimulatedCluster::healthy(3);
    cluster.run(2000, 0.05);
    cluster.run(1000, 0.0);
    let sent_before = cluster.entries_sent_to[2];
    cluster.stop_with_disk_for(2, 100);
    cluster.run(3000, 0.0);
    assert!(sent_before > 50 && cluster.entries_sent_to[2] == sent_before);
    let versions = cluster.lin_kv_records.iter().map(|record| record.version);
    // Only its own shard has changed, in which it has taken over from its previous incarnation.
    assert_eq!(Vec::from_iter(versions), [0, 0, 1]);
}

#[test]
fn restarted_node_does_not_take_its_shard_back_across_a_cut_link() {
    let mut cluster = SimulatedCluster::healthy(3);
    cluster.stop_for(0, 3000);
    cluster.cut_links.extend([(0, 2), (2, 0)]);
    cluster.run(6000, 0.01);
    let record = &cluster.lin_kv_records[0];
    assert!(record.is_in_sync(cluster.member(0)));
    assert_eq!(record.leader.node, 1);
}

/// The backlog is forwarded by `n1`, so it passes through both kinds of window.
#[test]
fn node_gets_its_backlog_about_once_in_limited_batches() {
    let faults: [fn(&mut SimulatedCluster); 4] = [
        |cluster| cluster.stop_for(2, 3000),
        |cluster| cluster.isolate(2),
        |cluster| cluster.cut_links.extend([(2, 0), (2, 1)]),
        |cluster| cluster.send_delays[2] = Duration::from_secs(2),
    ];
    for fault in faults {
        for (count, size) in [(3 * MAX_ITEMS, 1), (12, MAX_BYTES / 4)] {
            let mut cluster = SimulatedCluster::healthy(3);
            cluster.entries_sent_to.fill(0);
            fault(&mut cluster);
            let key = cluster.key_of(0);
            let n1 = cluster.brokers[1].as_mut().expect("n1 is running");
            for _ in 0..count {
                n1.submit(
                    key.as_str().into(),
                    Payload::Msg("x".repeat(size).into()),
                    cluster.now,
                );
            }
            cluster.run(4000, 0.0);
            cluster.assert_converges();
            let sent_count = cluster.entries_sent_to[2];
            let total_count: usize = cluster.committed_entries.iter().map(Vec::len).sum();
            assert!(
                sent_count <= total_count + count / 2,
                "{sent_count} of {total_count}"
            );
            assert!(cluster.largest_batch_bytes < MAX_BYTES * 5 / 4);
        }
    }
}
