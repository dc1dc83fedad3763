//! Tests a whole cluster that is given more data at once than its links can carry.

use std::collections::BTreeMap;
use std::time::Duration;

use test_support::seeds::seeds;

use super::FAULTS;
use super::cluster::SimulatedCluster;
use crate::hardened::shard::journal::Payload;

/// Messages that clients send at the same moment.
#[derive(Clone, Copy, Debug)]
struct Burst {
    /// The node that receives the messages, and the shard of their key, for each group of clients.
    routes: &'static [(usize, usize)],
    /// The number of messages per route.
    count: usize,
    message_bytes: usize,
}

impl Burst {
    const AT_LEADER: Self = Self {
        routes: &[(0, 0)],
        count: 100,
        message_bytes: 10_000,
    };
    const FORWARDED: Self = Self {
        routes: &[(1, 0)],
        ..Self::AT_LEADER
    };
    const SEVERAL_KEYS: Self = Self {
        routes: &[(0, 0), (0, 1), (1, 0), (1, 1)],
        count: 25,
        ..Self::AT_LEADER
    };
    const ONE_MESSAGE: Self = Self {
        count: 1,
        message_bytes: 1_000_000,
        ..Self::AT_LEADER
    };
    const SMALL_MESSAGES: Self = Self {
        count: 8000,
        message_bytes: 100,
        ..Self::FORWARDED
    };

    const SHORT: Self = Self {
        count: 30,
        ..Self::AT_LEADER
    };

    fn bytes(self) -> usize {
        self.routes.len() * self.count * self.message_bytes
    }
}

impl SimulatedCluster {
    fn with_bandwidth(node_count: usize, bandwidth: f64) -> Self {
        let mut cluster = Self::healthy(node_count);
        // Without jitter, each link is a queue that keeps its order.
        cluster.rates.max_delay_ms = 0;
        cluster.bandwidth = Some(bandwidth);
        cluster.sent_bytes = 0;
        cluster
    }

    fn submit_burst(&mut self, burst: Burst) {
        for &(node, shard) in burst.routes {
            let key = self.key_of(shard);
            let broker = self.brokers[node].as_mut().expect("the node is running");
            for _ in 0..burst.count {
                let payload = Payload::Msg("x".repeat(burst.message_bytes).into());
                broker.submit(key.as_str().into(), payload, self.now);
            }
        }
    }

    /// Runs until every running node has committed everything.
    fn assert_drains(&mut self, within_secs: f64) {
        let start = self.now;
        loop {
            self.run(50, 0.0);
            let elapsed = (self.now - start).as_secs_f64();
            let is_drained = self.brokers.iter().flatten().all(|broker| {
                let mut shards = broker.shards.iter().zip(&self.committed_entries);
                shards.all(|(shard, committed)| {
                    shard.requests.is_empty() && shard.journal.high_water_mark() == committed.len()
                })
            });
            if is_drained {
                return;
            }
            assert!(elapsed < within_secs, "{:?}", self.lin_kv_records);
        }
    }

    /// Returns how many bytes the cluster sends in 4 s without load.
    fn idle_bytes(&mut self) -> usize {
        self.sent_bytes = 0;
        self.run(4000, 0.0);
        self.sent_bytes
    }

    fn takeover_count(&self) -> u64 {
        self.lin_kv_records.iter().map(|record| record.epoch).sum()
    }
}

#[test]
fn burst_crosses_each_link_about_once_without_a_takeover() {
    let bursts = [
        Burst::AT_LEADER,
        Burst::FORWARDED,
        Burst::SEVERAL_KEYS,
        Burst::ONE_MESSAGE,
        Burst::SMALL_MESSAGES,
    ];
    for (node_count, bandwidth) in [(3, 100e3), (3, 400e3), (5, 400e3)] {
        for burst in bursts {
            let mut cluster = SimulatedCluster::with_bandwidth(node_count, bandwidth);
            cluster.submit_burst(burst);
            cluster.assert_drains(3.0 * burst.bytes() as f64 / bandwidth);
            assert_eq!(cluster.takeover_count(), 0, "{burst:?}");
            // A message goes to the leader, and from there to all other nodes.
            let expected_bytes = node_count * burst.bytes();
            assert!(cluster.sent_bytes < expected_bytes * 3 / 2, "{burst:?}");
        }
    }
}

#[test]
fn followers_that_share_a_backlog_stay_in_sync() {
    let mut cluster = SimulatedCluster::with_bandwidth(3, 100e3);
    // One follower is always a little behind the other, and so is the last to finish.
    cluster.send_delays[2] = Duration::from_millis(30);
    cluster.submit_burst(Burst::SHORT);
    cluster.assert_drains(5.0);
    assert_eq!(cluster.counts.leadership_changes, 0);
}

#[test]
fn burst_on_a_shared_uplink_drains_at_its_speed() {
    let mut cluster = SimulatedCluster::with_bandwidth(5, 400e3);
    cluster.has_shared_uplinks = true;
    cluster.submit_burst(Burst::AT_LEADER);
    cluster.assert_drains(13.0);
}

/// The link from `n0` to `n1` carries the entries of shard 0, and the requests for shard 1.
#[test]
fn burst_does_not_starve_another_shard() {
    let mut cluster = SimulatedCluster::with_bandwidth(3, 100e3);
    cluster.submit_burst(Burst::AT_LEADER);
    cluster.run(1000, 0.0);
    let key = cluster.key_of(1).into();
    let n0 = cluster.brokers[0].as_mut().expect("n0 is running");
    let (_, mut offset) = n0.submit(key, Payload::Msg(0.into()), cluster.now);
    cluster.run(1500, 0.0);
    assert_eq!(offset.try_recv(), Ok(0));
}

#[test]
fn takeovers_back_off_on_very_slow_links_and_leave_no_trace() {
    for node_count in [3, 5] {
        let mut cluster = SimulatedCluster::with_bandwidth(node_count, 10e3);
        cluster.run(1000, 0.0);
        let idle_bytes = cluster.idle_bytes();
        cluster.submit_burst(Burst::SHORT);
        cluster.assert_drains(90.0);
        assert!((1..=15).contains(&cluster.takeover_count()));

        cluster.run(45_000, 0.0);
        cluster.assert_initial_placement();
        // Message numbers have more digits by now.
        assert!(cluster.idle_bytes() < idle_bytes * 5 / 4);
        cluster.bandwidth = None;
        cluster.assert_settled(&Vec::from_iter(0..node_count), 0.0);
        cluster.stop_for(0, 60_000);
        cluster.assert_serve(&[1, 2], 1500);
    }
}

#[test]
fn crash_during_the_longest_backoff_fails_over_within_the_bound() {
    let mut cluster = SimulatedCluster::with_bandwidth(3, 5e3);
    cluster.submit_burst(Burst {
        count: 2,
        ..Burst::AT_LEADER
    });
    cluster.assert_drains(30.0);
    cluster.bandwidth = None;
    cluster.run(10_000, 0.0);
    let n2 = cluster.brokers[2].as_ref().expect("n2 is running");
    assert!(n2.lag_limit() > Duration::from_secs(5));
    cluster.stop_for(0, 60_000);
    cluster.assert_serve(&[1, 2], 7000);
}

#[test]
fn leader_that_crashes_or_is_slow_during_a_burst_is_replaced_in_time() {
    let faults: [fn(&mut SimulatedCluster); 2] = [
        |cluster| cluster.stop_for(0, 60_000),
        |cluster| cluster.send_delays[0] = Duration::from_secs(2),
    ];
    for fault in faults {
        let mut cluster = SimulatedCluster::with_bandwidth(3, 400e3);
        cluster.submit_burst(Burst::AT_LEADER);
        cluster.run(1000, 0.0);
        fault(&mut cluster);
        cluster.assert_serve(&[1, 2], 2500);
        cluster.bandwidth = None;
        cluster.run(3000, 0.0);
        cluster.assert_settled(&[1, 2], 0.01);
    }
}

/// At the lowest congestion limit, the burst would take 20 s.
#[test]
fn higher_latency_is_not_mistaken_for_lower_bandwidth() {
    let mut cluster = SimulatedCluster::healthy(3);
    cluster.send_delays[0] = Duration::from_millis(400);
    cluster.submit_burst(Burst::AT_LEADER);
    cluster.assert_drains(5.0);
    assert_eq!(cluster.takeover_count(), 0);
}

/// The leader restarts on a network with a latency of 100 ms. `DESIGN.md` allows 5 s, which includes registering in lin-kv.
#[test]
fn restarted_node_catches_up_on_2_mib_within_the_bound() {
    let mut cluster = SimulatedCluster::new(1, 3, 3, Default::default());
    cluster.send_delays.fill(Duration::from_millis(100));
    cluster.submit_burst(Burst {
        count: 210,
        ..Burst::AT_LEADER
    });
    cluster.assert_drains(3.0);
    cluster.stop_for(0, 0);
    cluster.run(3000, 0.0);
    let n0 = cluster.brokers[0].as_ref().expect("n0 has restarted");
    assert!(!n0.is_recovering);
}

#[test]
fn new_leader_does_not_send_what_its_follower_already_holds() {
    let mut cluster = SimulatedCluster::healthy(3);
    cluster.run(500, 0.0);
    let committed_count = cluster.committed_entries[0].len();
    cluster.cut_links.extend([(1, 0), (2, 0)]);
    cluster.submit_burst(Burst {
        count: 100,
        message_bytes: 1,
        ..Burst::AT_LEADER
    });
    cluster.run(50, 0.0);
    cluster.stop_for(0, 60_000);
    cluster.entries_sent_to.fill(0);
    cluster.run(2000, 0.0);
    assert_eq!(cluster.committed_entries[0].len(), committed_count + 100);
    assert_eq!(cluster.entries_sent_to[2], 0);
}

#[test]
fn large_messages_stay_whole_under_random_faults() {
    let mut acked_count = 0;
    for seed in seeds(4) {
        let mut cluster = SimulatedCluster::new(seed, 3, 3, FAULTS);
        let key = cluster.key_of(0);
        let mut sends = Vec::new();
        for index in 0..30 {
            if let Some(broker) = &mut cluster.brokers[index % 3] {
                let msg = format!("{index} ").repeat(20_000);
                let payload = Payload::Msg(msg.as_str().into());
                sends.push((
                    msg,
                    broker.submit(key.as_str().into(), payload, cluster.now).1,
                ));
            }
            cluster.run(400, 0.005);
        }
        cluster.assert_converges();
        for (msg, mut receiver) in sends {
            let Ok(offset) = receiver.try_recv() else {
                continue;
            };
            acked_count += 1;
            let n0 = cluster.brokers[0].as_ref().expect("n0 is running");
            let logs = n0.poll(&BTreeMap::from([(key.as_str().into(), offset)]));
            assert!(logs[key.as_str()][0] == (offset, msg.into()), "seed {seed}");
        }
    }
    assert!(acked_count > 0);
}
