//! Tests restarts and dead links in an idle cluster, where no traffic reveals them.

use super::*;
use crate::repair::offers;

/// A point in time that is late enough for the cluster to have gone idle.
const IDLE_AT: Duration = Duration::from_secs(10);

const NO_NODES: [usize; 0] = [];

/// Returns an idle cluster in which one value has reached every node.
fn idle_cluster(node_count: usize, windows: Windows) -> Cluster<i64> {
    let mut cluster = Cluster::new(node_count, windows, 0);
    // The bounds must hold without the luck of a well-timed offer.
    cluster.has_anti_entropy = false;
    cluster.publish(node_count - 1, 1);
    cluster.run_until(IDLE_AT);
    cluster
}

impl Cluster<i64> {
    fn nodes_without_values(&self, down_nodes: &[usize]) -> Vec<usize> {
        let live_nodes = (0..self.nodes.len()).filter(|node| !down_nodes.contains(node));
        live_nodes
            .filter(|&node| self.data[node].is_empty())
            .collect()
    }
}

/// Each of the five nodes keeps running (a *survivor*), restarts, or goes down permanently. The test covers every
/// combination that has at least one survivor.
#[test]
fn any_survivor_restores_all_restarted_nodes() {
    for windows in [WINDOWS, Windows::frugal(), Windows::swift()] {
        for combination in 0..3_usize.pow(5) {
            // Each base-3 digit of `combination` is the outcome for one node.
            let nodes_with_outcome = |outcome| -> Vec<usize> {
                let has_outcome =
                    |node: &usize| combination / 3_usize.pow(*node as u32) % 3 == outcome;
                (0..5).filter(has_outcome).collect()
            };
            let [survivors, restarted_nodes, down_nodes] = [0, 1, 2].map(nodes_with_outcome);
            if survivors.is_empty() {
                continue;
            }
            let mut cluster = idle_cluster(5, windows);
            cluster.restart_and_disconnect(&restarted_nodes, &down_nodes);
            cluster.run_until(IDLE_AT + secs(4));
            let case = format!("{windows:?}: {restarted_nodes:?} restart, {down_nodes:?} are down");
            assert_eq!(
                cluster.nodes_without_values(&down_nodes),
                NO_NODES,
                "{case}"
            );
            if down_nodes.is_empty() {
                cluster.run_until(secs(30));
                let has_sent_messages = cluster.run_until(secs(120));
                assert!(!has_sent_messages, "more than offers: {case}");
            }
        }
    }
}

/// Every node but one restarts, while one link is down for good. Any two of the nodes may share that link.
#[test]
fn survivor_restores_restarted_nodes_while_one_link_is_down() {
    for node_count in [3, 5] {
        let nodes = || 0..node_count;
        let links = nodes().flat_map(|a| (0..a).map(move |b| [a, b]));
        for (link, survivor) in links.flat_map(|link| nodes().map(move |node| (link, node))) {
            let mut cluster = idle_cluster(node_count, WINDOWS);
            let restarted_nodes = Vec::from_iter(nodes().filter(|&node| node != survivor));
            cluster.restart_and_disconnect(&restarted_nodes, &[]);
            cluster.is_lost =
                Box::new(move |_, from, to, _| link.contains(&from) && link.contains(&to));
            cluster.run_until(IDLE_AT + secs(4));
            let case = format!("n{survivor} of {node_count} survives, {link:?} is down");
            assert_eq!(cluster.nodes_without_values(&[]), NO_NODES, "{case}");
        }
    }
}

/// Node 50 is the hub of a group in which no node publishes anything, so no node of that group notices its death.
#[test]
fn idle_group_with_a_dead_hub_receives_new_values_only_through_offers() {
    for has_anti_entropy in [true, false] {
        let mut cluster = idle_cluster(100, WINDOWS);
        cluster.has_anti_entropy = has_anti_entropy;
        cluster.restart_and_disconnect(&[], &[50]);
        cluster.publish(1, 2);
        cluster.run_until(IDLE_AT + offers::interval(100) + secs(2));
        assert_eq!(cluster.agrees_without(&[50]), has_anti_entropy);
    }
}

/// The 100 nodes form ten groups of ten. The first node of a group is the group's hub.
#[test]
fn restarted_hubs_recover_in_a_two_level_cluster() {
    let first_group_and_next_hub: Vec<usize> = (0..11).collect();
    for restarted_nodes in [&[0, 1][..], &[0, 1, 50, 51], &first_group_and_next_hub] {
        let mut cluster = idle_cluster(100, WINDOWS);
        cluster.restart_and_disconnect(restarted_nodes, &[]);
        cluster.run_until(IDLE_AT + secs(4));
        assert_eq!(
            cluster.nodes_without_values(&[]),
            NO_NODES,
            "{restarted_nodes:?}"
        );
    }
}

/// Node 3 publishes a value that reaches only the hub. The hub acknowledges the value, and then loses it in a restart.
/// Node 3 must therefore send the value again, despite the acknowledgment.
#[test]
fn acknowledged_value_is_resent_after_hub_restart() {
    let mut cluster = Cluster::<i64>::new(4, WINDOWS, 0);
    cluster.run_until(secs(5));
    cluster.is_lost = Box::new(|_, _, to, _| to == 1 || to == 2);
    cluster.publish(3, 1);
    cluster.run_until(secs(6));
    cluster.restart_and_disconnect(&[0], &[]);
    cluster.run_until(secs(10));
    assert_eq!(cluster.nodes_without_values(&[]), NO_NODES);
}

#[test]
fn idle_startup_costs_two_messages_per_leaf() {
    let mut cluster = Cluster::<i64>::new(25, WINDOWS, 0);
    cluster.run_until(IDLE_AT);
    assert_eq!(cluster.total_sent, 2 * 24);
}

/// All nodes but the last one restart. From 65 nodes on, the cluster has groups.
#[test]
fn one_survivor_restores_a_large_cluster() {
    for node_count in [25, 64, 65, 100] {
        for down_nodes in [&[][..], &[0], &[0, 1, 9, 10]] {
            let survivor = node_count - 1;
            let mut cluster = idle_cluster(node_count, WINDOWS);
            cluster.restart_and_disconnect(&Vec::from_iter(0..survivor), down_nodes);
            cluster.run_until(IDLE_AT + secs(4));
            let case = format!("{node_count} nodes, {down_nodes:?} are down");
            assert_eq!(cluster.nodes_without_values(down_nodes), NO_NODES, "{case}");
        }
    }
}

/// Every node crashes right after it has stored a value, which no message has carried. In half of the cases, a value that
/// is published after the restart makes the star busy before any link has compared the logs.
#[test]
fn stored_values_spread_after_all_nodes_restart() {
    let profiles = [Windows::balanced(), Windows::frugal(), Windows::swift()];
    for (windows, node_count) in profiles
        .into_iter()
        .flat_map(|windows| [2, 5, 70].map(|count| (windows, count)))
    {
        for is_busy in [false, true] {
            let mut cluster = idle_cluster(node_count, windows);
            for node in 0..node_count {
                cluster.publish(node, 100 + node as i64);
                cluster.restart_with_disk(node);
            }
            if is_busy {
                cluster.publish(0, 1000);
            }
            cluster.has_anti_entropy = false;
            cluster.run_until(IDLE_AT + secs(8));
            assert!(
                cluster.agrees_without(&[]),
                "{node_count} nodes, {windows:?}, busy: {is_busy}"
            );
        }
    }
}
