//! Tests of restarts in an idle cluster, where there is no traffic from which peers could detect a restart.

use super::*;

/// A time by which the cluster has gone idle.
const IDLE: Duration = Duration::from_secs(10);

/// Returns an idle cluster in which every node has one item.
fn idle_cluster(count: usize, windows: Windows) -> Cluster<i64> {
    let mut cluster = Cluster::new(count, windows, 0);
    cluster.publish(count - 1, 1);
    cluster.run_until(IDLE);
    cluster
}

impl Cluster<i64> {
    /// Restarts some nodes, and permanently disconnects others.
    fn crash(&mut self, restarted: &[usize], down: &[usize]) {
        for &node in restarted {
            let (count, windows) = (self.stars.len(), self.stars[node].windows);
            self.stars[node] = Star::new(node, count, 8, windows, self.now);
        }
        let down = down.to_vec();
        self.is_lost = Box::new(move |_, from, to, _| down.contains(&from) || down.contains(&to));
    }

    fn nodes_without_items(&self, down: &[usize]) -> Vec<usize> {
        let nodes = (0..self.stars.len()).filter(|node| !down.contains(node));
        nodes
            .filter(|&node| self.stars[node].logs.count() == 0)
            .collect()
    }
}

/// Each of five nodes survives, restarts or stays down, in every combination with a survivor.
#[test]
fn any_survivor_restores_all_restarted_nodes() {
    for windows in [WINDOWS, Windows::frugal(), Windows::swift()] {
        for combination in 0..3_usize.pow(5) {
            let with_fate = |fate| -> Vec<usize> {
                let has_fate = |node: &usize| combination / 3_usize.pow(*node as u32) % 3 == fate;
                (0..5).filter(has_fate).collect()
            };
            let [survivors, restarted, down] = [0, 1, 2].map(with_fate);
            if survivors.is_empty() {
                continue;
            }
            let mut cluster = idle_cluster(5, windows);
            cluster.crash(&restarted, &down);
            // Allow extra time for each dead hub candidate, which is suspected only after two unanswered questions.
            let bound = secs(4) + secs(4) * down.len() as u32;
            cluster.run_until(IDLE + bound);
            let case = format!("{windows:?}: {restarted:?} restart, {down:?} are down");
            assert_eq!(cluster.nodes_without_items(&down), [0; 0], "{case}");
            if down.is_empty() {
                cluster.run_until(secs(30));
                assert!(!cluster.run_until(secs(1000)), "not silent: {case}");
            }
        }
    }
}

#[test]
fn restarted_hubs_and_their_successors_recover_on_both_levels() {
    let whole_group: Vec<usize> = (0..11).collect();
    for restarted in [&[0, 1][..], &[0, 1, 50, 51], &whole_group] {
        let mut cluster = idle_cluster(100, WINDOWS);
        cluster.crash(restarted, &[]);
        cluster.run_until(IDLE + secs(4));
        assert_eq!(cluster.nodes_without_items(&[]), [0; 0], "{restarted:?}");
    }
}

/// Only the origin and the hub have the item, and the origin considers it delivered.
#[test]
fn item_that_a_restarted_hub_had_acknowledged_is_sent_again() {
    let mut cluster = Cluster::<i64>::new(4, WINDOWS, 0);
    cluster.run_until(secs(5));
    cluster.is_lost = Box::new(|_, _, to, _| to == 1 || to == 2);
    cluster.publish(3, 1);
    cluster.run_until(secs(6));
    cluster.crash(&[0], &[]);
    cluster.run_until(secs(10));
    assert_eq!(cluster.nodes_without_items(&[]), [0; 0]);
}

#[test]
fn idle_start_costs_one_exchange_per_node() {
    let mut cluster = Cluster::<i64>::new(25, WINDOWS, 0);
    cluster.run_until(IDLE);
    assert_eq!(cluster.sent, 2 * 25);
}
