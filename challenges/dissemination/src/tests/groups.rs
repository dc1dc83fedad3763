//! Tests a cluster of 100 nodes in ten groups of ten. Each group's first node is its hub, and node 0 is the root.

use super::*;

const NODE_COUNT: usize = 100;

/// The latency that margins add: a quarter of a round at the leaves, and 20 ms at the hubs.
const TIMING_MARGIN: Duration = Duration::from_millis(100 + 20);

/// Creates a cluster. `HOP` is its one-way network latency, and `WINDOWS.round` is the interval between rounds.
fn cluster(seed: u64) -> Cluster<i64> {
    Cluster::new(NODE_COUNT, WINDOWS, seed)
}

impl Cluster<i64> {
    /// Publishes a value on a random node every 20 ms, until time `end` (measured from the cluster's start). A node
    /// publishes nothing if `is_down` returns true for it.
    fn publish_until(&mut self, end: Duration, is_down: impl Fn(usize) -> bool) {
        while self.now - self.start < end {
            let node = self.rng.random_range(0..NODE_COUNT);
            if !is_down(node) {
                let value = self.published_at.len() as i64 + 1;
                self.publish(node, value);
            }
            let next_publish_time = self.now - self.start + Duration::from_millis(20);
            self.run_until(next_publish_time);
        }
    }
}

#[test]
fn latency_is_at_most_three_hops_plus_one_round() {
    for seed in seeds(2) {
        let mut cluster = cluster(seed);
        cluster.publish_until(secs(5), |_| false);
        let measured_from = cluster.now;
        cluster.publish_until(secs(10), |_| false);
        cluster.run_until(secs(14));
        assert!(cluster.has_converged());
        let max_latency = cluster.max_latency_since(measured_from);
        assert!(
            max_latency <= WINDOWS.round + 3 * HOP + TIMING_MARGIN,
            "{max_latency:?}"
        );
        // `run_until` returns whether any message was sent.
        assert!(!cluster.run_until(secs(120)), "only offers follow");
    }
}

#[test]
fn single_value_is_not_delayed() {
    let mut cluster = cluster(0);
    cluster.run_until(secs(5));
    cluster.publish(57, 1);
    cluster.run_until(secs(5) + 3 * HOP);
    assert!(cluster.has_converged());
}

#[test]
fn busiest_node_handles_at_most_4_sqrt_n_messages_per_round() {
    let mut cluster = cluster(0);
    cluster.publish_until(secs(5), |_| false);
    cluster.message_counts_by_node.fill(0);
    let rounds = 20;
    cluster.publish_until(secs(5) + WINDOWS.round * rounds, |_| false);
    let max_message_count = cluster.message_counts_by_node.iter().max().copied();
    let per_round = max_message_count.unwrap_or(0) as f64 / f64::from(rounds);
    assert!(per_round <= 4.0 * 10.0, "{per_round}");
}

#[test]
fn lost_and_late_messages_are_repaired() {
    for seed in seeds(2) {
        let mut cluster = cluster(seed);
        cluster.jitter = Duration::from_millis(300);
        cluster.is_lost = Box::new(|elapsed, _, _, rng| elapsed < secs(10) && rng.random_bool(0.1));
        cluster.publish_until(secs(10), |_| false);
        cluster.run_until(secs(25));
        assert!(cluster.has_converged(), "seed {seed}");
        let count = cluster.published_at.len() as u64;
        for (node, received) in cluster.nodes.iter().zip(&cluster.received) {
            let own_count = node.state.logs.highest_value_number(node.origin);
            assert_eq!(received.len() as u64 + own_count, count);
        }
    }
}

/// A dead node is simulated by dropping all messages to and from it.
#[test]
fn values_spread_while_the_root_and_other_hubs_are_dead() {
    for seed in seeds(2) {
        let mut cluster = cluster(seed);
        // Take down the root (0), two other hubs (10 and 50), and a leaf of one of them (51).
        let is_down = |node| [0, 10, 50, 51].contains(&node);
        let killed_at = secs(4);
        let reconnected_at = secs(18);
        cluster.is_lost = Box::new(move |elapsed, from, to, _| {
            (killed_at..reconnected_at).contains(&elapsed) && (is_down(from) || is_down(to))
        });
        cluster.publish_until(killed_at, |_| false);
        let measured_from = cluster.now;
        cluster.publish_until(secs(15), is_down);
        cluster.run_until(reconnected_at);
        let live_nodes: Vec<usize> = (0..NODE_COUNT).filter(|&node| !is_down(node)).collect();
        for node in &live_nodes {
            // A dead node's last values may not have reached any other node, so check only the values that live nodes
            // published.
            for origin in live_nodes.iter().map(|&node| cluster.nodes[node].origin) {
                let held_count = cluster.nodes[*node].state.logs.highest_value_number(origin);
                let published_count = cluster.nodes[origin.node]
                    .state
                    .logs
                    .highest_value_number(origin);
                assert_eq!(
                    held_count, published_count,
                    "n{node} lacks values of n{}",
                    origin.node
                );
            }
        }
        let max_latency = cluster.max_latency_since(measured_from);
        assert!(max_latency <= secs(4), "{max_latency:?}");
        cluster.run_until(reconnected_at + secs(2));
        assert!(
            cluster.has_converged(),
            "two seconds after the dead nodes reconnect"
        );
        cluster.run_until(secs(60));
        assert!(cluster.stranded_nodes().is_empty());
        assert!(!cluster.run_until(secs(120)), "only offers follow");
    }
}

#[test]
fn restarted_hub_receives_the_full_state() {
    for restarted_hub in [0, 50] {
        let mut cluster = cluster(0);
        cluster.publish_until(secs(5), |_| false);
        cluster.run_until(secs(8));
        let count = cluster.published_at.len();
        cluster.restart(restarted_hub);
        cluster.run_until(secs(12));
        assert_eq!(
            cluster.received[restarted_hub].len(),
            count,
            "n{restarted_hub}"
        );
        cluster.publish(restarted_hub, count as i64 + 1);
        cluster.run_until(secs(16));
        assert!(cluster.has_converged());
    }
}

/// Tries three different partitions. The first divides every group, the second divides one group, and the third divides
/// seven groups.
#[test]
fn partitioned_sides_deliver_their_values_and_converge_after_healing() {
    let partitions: [fn(usize) -> bool; 3] = [
        |node| node % 2 == 0,
        |node| node < 45,
        |node| node % 10 < 3 || node > 70,
    ];
    for is_left in partitions {
        let mut cluster = cluster(0);
        let partition_at = secs(4);
        let heal_at = secs(14);
        cluster.is_lost = Box::new(move |elapsed, from, to, _| {
            (partition_at..heal_at).contains(&elapsed) && is_left(from) != is_left(to)
        });
        cluster.publish_until(secs(12), |_| false);
        cluster.run_until(heal_at);
        // Each side delivers its own values.
        for (node, other) in
            (0..NODE_COUNT).flat_map(|node| (0..node).map(move |other| (node, other)))
        {
            let origin = cluster.nodes[other].origin;
            let [held, published] = [node, other]
                .map(|node| cluster.nodes[node].state.logs.highest_value_number(origin));
            assert!(
                is_left(node) != is_left(other) || held == published,
                "n{node} lacks values of n{other}"
            );
        }
        cluster.run_until(heal_at + secs(2));
        assert!(
            cluster.has_converged(),
            "two seconds after the partition heals"
        );
        // The cluster has been idle for two seconds, and the hubs need a few rounds to get back in sync. Publish values
        // for a while before measuring the latency.
        cluster.publish_until(heal_at + secs(4), |_| false);
        let measured_from = cluster.now;
        cluster.publish_until(heal_at + secs(7), |_| false);
        cluster.run_until(secs(40));
        let max_latency = cluster.max_latency_since(measured_from);
        assert!(
            max_latency <= WINDOWS.round + 3 * HOP + TIMING_MARGIN,
            "{max_latency:?}"
        );
    }
}

/// Rounds that are 1.3 s apart leave the least time for the recovery.
#[test]
fn frugal_cluster_converges_within_two_seconds_after_a_partition_heals() {
    let partitions: [fn(usize) -> bool; 2] = [|node| node % 2 == 0, |node| node < 50];
    for (is_left, heal_at) in partitions.into_iter().zip([ms(12_000), ms(12_400)]) {
        let mut cluster = Cluster::new(NODE_COUNT, Windows::frugal(), 0);
        cluster.is_lost = Box::new(move |elapsed, from, to, _| {
            (secs(4)..heal_at).contains(&elapsed) && is_left(from) != is_left(to)
        });
        cluster.publish_until(secs(8), |_| false);
        cluster.run_until(heal_at + secs(2));
        assert!(cluster.has_converged(), "healed at {heal_at:?}");
    }
}
