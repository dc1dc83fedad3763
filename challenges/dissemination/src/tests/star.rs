//! Tests a single star, in which node 0 is the first hub.

use rand::seq::SliceRandom;
use serde::{Deserialize, Serialize};

use super::*;

#[test]
fn values_arrive_once_and_in_order_despite_loss_and_reordering() {
    for seed in seeds(20) {
        let mut cluster = Cluster::<i64>::new(7, WINDOWS, seed);
        cluster.jitter = Duration::from_millis(300);
        cluster.is_lost = Box::new(|elapsed, _, _, rng| elapsed < secs(20) && rng.random_bool(0.1));
        let mut published_count = 0;
        for value in 1..=100 {
            let node = cluster.rng.random_range(0..7);
            cluster.publish(node, value);
            published_count += 1;
            cluster.run_until(Duration::from_millis(200) * value as u32);
        }
        cluster.run_until(secs(60));
        assert!(cluster.has_converged(), "seed {seed}");
        for (node, received) in cluster.received.iter().enumerate() {
            let own_value_count = cluster.nodes[node]
                .state
                .logs
                .vector()
                .get(cluster.nodes[node].origin);
            assert_eq!(received.len() as u64 + own_value_count, published_count);
            let mut last_value_by_origin = BTreeMap::new();
            for (origin, value) in received {
                let previous_value = last_value_by_origin.insert(*origin, *value);
                assert!(
                    previous_value < Some(*value),
                    "{previous_value:?} before {value}"
                );
            }
        }
    }
}

#[test]
fn single_value_takes_two_hops_and_three_messages_per_link() {
    let mut cluster = Cluster::new(5, WINDOWS, 0);
    cluster.run_until(secs(5));
    let startup_message_count = cluster.total_sent;
    cluster.publish(3, 1_i64);
    cluster.run_until(secs(5) + 2 * HOP);
    assert!(cluster.has_converged());
    cluster.run_until(secs(10));
    assert_eq!(
        cluster.total_sent - startup_message_count,
        2 + 3 * 3,
        "the origin's batch and its echo, and for each other leaf a round, its echo and a last round"
    );
    assert!(!cluster.run_until(secs(120)), "only offers follow");
}

#[test]
fn nodes_are_stranded_only_while_they_are_cut_off_from_the_hub() {
    let mut cluster = Cluster::<i64>::new(6, WINDOWS, 0);
    cluster.is_lost = Box::new(|elapsed, from, to, _| {
        elapsed > secs(2) && elapsed < secs(20) && (from < 3) != (to < 3)
    });
    for step in 0..40_u64 {
        cluster.publish((step % 6) as usize, step as i64);
        cluster.run_until(Duration::from_millis(500) * (step as u32 + 1));
    }
    assert_eq!(cluster.stranded_nodes(), [3, 4, 5]);
    assert!(!cluster.has_converged());
    cluster.run_until(secs(22));
    assert!(
        cluster.has_converged(),
        "no convergence two seconds after the partition healed"
    );
    assert!(cluster.stranded_nodes().is_empty());
}

/// A running total. Each total supersedes the earlier totals from the same node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Total(u64);

impl Item for Total {
    type Key = ();

    fn keys(&self) -> Vec<()> {
        vec![()]
    }
}

#[test]
fn superseded_values_are_dropped_on_every_node() {
    let mut cluster = Cluster::new(3, WINDOWS, 0);
    for total in 0..1000 {
        cluster.publish(1, Total(total));
        cluster.run_until(Duration::from_millis(10 * total));
    }
    cluster.run_until(secs(20));
    assert!(cluster.has_converged());
    for node in &cluster.nodes {
        assert_eq!(node.state.logs.value_count(), 1);
    }
    assert_eq!(
        cluster.received[2].last().map(|(_, value)| value),
        Some(&Total(999))
    );
}

#[test]
fn restarted_node_receives_the_full_state() {
    for restarted_node in [0, 2] {
        let mut cluster = Cluster::<i64>::new(4, WINDOWS, 0);
        for value in 0..100 {
            cluster.publish((value % 4) as usize, value);
        }
        cluster.run_until(secs(5));
        assert!(cluster.has_converged());
        cluster.restart(restarted_node);
        cluster.run_until(secs(10));
        assert_eq!(
            cluster.received[restarted_node].len(),
            100,
            "n{restarted_node} must receive all values, including its own"
        );
        cluster.publish(restarted_node, 100);
        cluster.run_until(secs(15));
        assert!(cluster.has_converged());
        assert!(!cluster.run_until(secs(120)), "only offers follow");
    }
}

/// When the hub sends to node 2, it omits the values that node 2 published. But node 2 loses those values when it
/// restarts. After the restart, node 2 must not acknowledge a message that omits those values, or the hub would never
/// send them.
#[test]
fn restarted_node_recovers_values_omitted_from_hub_messages() {
    let mut cluster = Cluster::<i64>::new(3, WINDOWS, 0);
    cluster.is_lost = Box::new(|elapsed, from, to, _| match (from, to) {
        (0, 2) => elapsed < secs(3),
        (2, 0) => (secs(3)..secs(8)).contains(&elapsed),
        _ => false,
    });
    for value in 0..5 {
        cluster.publish(2, value);
    }
    cluster.run_until(secs(3));
    cluster.restart(2);
    cluster.run_until(secs(20));
    assert!(cluster.has_converged());
    assert_eq!(cluster.received[2].len(), 5);
}

/// Node 1 sends a message and then restarts. The message reaches the hub late, and carries the old incarnation number.
/// The hub mistakes this for another restart, and resets its link to node 1. The cluster must still converge.
#[test]
fn delayed_pre_restart_message_does_not_block_delivery() {
    let mut cluster = Cluster::<i64>::new(3, WINDOWS, 0);
    cluster.run_until(secs(2));
    cluster.publish(1, 0);
    cluster.send_pending_messages();
    let delayed_message = cluster
        .in_flight
        .values()
        .find(|(from, to, _)| (*from, *to) == (1, 0));
    let (.., delayed_message) = delayed_message
        .expect("node 1 sends its value to the hub")
        .clone();
    cluster.restart(1);
    for value in 1..5 {
        cluster.publish(1, value);
        cluster.publish(2, value);
        cluster.run_until(secs(2 + value as u64));
    }
    cluster.nodes[0].receive(1, delayed_message, cluster.now);
    cluster.poll(0);
    cluster.publish(1, 5);
    cluster.publish(2, 5);
    cluster.run_until(secs(20));
    assert!(cluster.has_converged());
    assert!(!cluster.run_until(secs(120)), "only offers follow");
}

/// Every node keeps 50 logs of values, one per publisher. In this test, only one log changes. A message that listed all
/// 50 logs would exceed the test's limit of 250 bytes.
#[test]
fn message_lists_only_changed_logs() {
    let mut cluster = Cluster::<i64>::new(50, WINDOWS, 0);
    for node in 0..50 {
        cluster.publish(node, node as i64);
    }
    cluster.run_until(secs(10));
    assert!(cluster.has_converged());
    cluster.publish(7, 50);
    let mut sizes = Vec::new();
    for step in 0..100 {
        cluster.send_pending_messages();
        let messages = cluster
            .in_flight
            .values()
            .filter(|(_, _, gossip)| gossip.sync.is_none());
        sizes.extend(messages.map(|(_, _, gossip)| serde_json::to_string(gossip).unwrap().len()));
        cluster.run_until(secs(10) + Duration::from_millis(50) * step);
    }
    assert!(cluster.has_converged());
    let max_size = sizes.into_iter().max();
    assert!(
        max_size.is_some_and(|size| size < 250),
        "{max_size:?} bytes"
    );
}

/// With `Windows::swift`, a node collects its values for 8 ms and then sends them directly to all other nodes. A burst
/// of 5,000 values needs several messages, which must all arrive in a single hop.
#[test]
fn large_burst_is_delivered_directly_in_one_hop() {
    let mut cluster = Cluster::new(4, Windows::swift(), 0);
    cluster.run_until(secs(5));
    for value in 0..5000_i64 {
        cluster.publish(1, value);
    }
    cluster.run_until(secs(5) + HOP + Duration::from_millis(10));
    for node in [2, 3] {
        assert_eq!(cluster.received[node].len(), 5000, "n{node}");
    }
}

/// Takes random links down for good, but leaves a path between any two nodes. Then one node publishes, or all nodes but
/// that one restart.
#[test]
fn values_reach_every_node_over_any_connected_network() {
    for seed in seeds(200) {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let node_count = rng.random_range(3..8);
        let mut order = Vec::from_iter(0..node_count);
        order.shuffle(&mut rng);
        let mut links = BTreeSet::new();
        for index in 1..node_count {
            for _ in 0..rng.random_range(1..3) {
                let node = order[index];
                let earlier_node = order[rng.random_range(0..index)];
                links.extend([(node, earlier_node), (earlier_node, node)]);
            }
        }
        let case = format!("seed {seed}: {links:?}");
        let mut cluster = Cluster::<i64>::new(node_count, WINDOWS, seed);
        cluster.publish(0, 1);
        cluster.run_until(secs(10));
        cluster.is_lost = Box::new(move |_, from, to, _| !links.contains(&(from, to)));
        for step in 1..4 {
            let source = rng.random_range(0..node_count);
            if rng.random() {
                cluster.publish(source, 1 + step);
            } else {
                for node in (0..node_count).filter(|&node| node != source) {
                    cluster.restart(node);
                }
            }
            cluster.run_until(secs(10) + secs(300) * step as u32);
            assert!(cluster.has_converged(), "step {step} of {case}");
        }
    }
}

/// Messages are lost, reordered and cut off at random, and nodes restart, with every kind of topology.
#[test]
fn cluster_converges_and_sends_only_offers_after_random_faults() {
    let topologies = [
        (5, WINDOWS, 60),
        (5, Windows::swift(), 30),
        (5, Windows::every(ms(20)), 10),
        (66, WINDOWS, 2),
    ];
    for (node_count, windows, seed_count) in topologies {
        for seed in seeds(seed_count) {
            let mut cluster = Cluster::<i64>::new(node_count, windows, seed);
            cluster.jitter = ms(500);
            for step in 1..=20 {
                let side: Vec<bool> = (0..node_count).map(|_| cluster.rng.random()).collect();
                if step % 5 == 1 {
                    cluster.is_lost = Box::new(move |_, from, to, rng| {
                        side[from] != side[to] || rng.random_bool(0.2)
                    });
                }
                let node = cluster.rng.random_range(0..node_count);
                if cluster.rng.random_bool(0.2) {
                    cluster.restart(node);
                }
                cluster.publish(node, step);
                cluster.run_until(secs(step as u64));
            }
            cluster.is_lost = Box::new(|_, _, _, _| false);
            cluster.run_until(secs(60));
            let case = format!("{node_count} nodes, {windows:?}, seed {seed}");
            assert!(cluster.has_converged(), "{case}");
            assert!(!cluster.run_until(secs(120)), "more than offers: {case}");
        }
    }
}
