//! Searches the ways in which nodes without `--data-dir` can restart, with their disks or without.
//! A *survivor* is a node that does not restart.

use std::ops::RangeInclusive;
use std::time::Duration;

use eddy_harness::simulation::{for_seeds, ms, secs};
use rand::RngExt;
use rand::seq::SliceRandom;
use rand_chacha::ChaCha8Rng;
use test_support::recovery::Bounds;
use test_support::search::Bound;
use tokio::task::spawn_local;
use tokio::time::sleep;

use crate::live::{LiveCluster, Timing, Write, search};

/// The time within which all nodes serve again after the last restart, with up to 1 MB of state.
const RECOVERY: Bound = Bounds::WITH_LEADER.recovery;

/// The time for each further MB. A snapshot moves 64 KiB per round trip, so a MB takes 0.3 s or 3.1 s.
const TRANSFER_PER_MB: Bound = Bound::fast_and_slow(secs(1), secs(5));

/// The longest time for which a link of a node that has just started carries no message.
const MAX_STALL: Duration = ms(800);

/// Longer than any run.
const FOREVER: Duration = secs(3600);

/// What happens to the disk of a node that restarts.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Disk {
    Kept,
    Lost,
}

/// Starts `nodes`, and waits until they serve.
async fn start_cluster(cluster: &LiveCluster, nodes: &[usize]) {
    for &node in nodes {
        cluster.start(node);
    }
    assert_serves(cluster, nodes).await;
}

/// Starts all nodes, and waits until all of them have the whole cluster ID. Returns a random subset of the nodes, whose
/// size is in `counts`.
async fn start_and_choose(
    cluster: &LiveCluster,
    rng: &mut ChaCha8Rng,
    counts: RangeInclusive<usize>,
) -> Vec<usize> {
    let mut nodes = all_nodes(cluster);
    start_cluster(cluster, &nodes).await;
    // The leader has heard from every node. Its next heartbeat tells the others.
    sleep(ms(rng.random_range(200..500))).await;
    nodes.shuffle(rng);
    nodes.truncate(rng.random_range(counts));
    nodes
}

/// Restarts `nodes`. In a third of the runs, then restarts some of them again.
async fn restart_once_or_twice(
    cluster: &LiveCluster,
    rng: &mut ChaCha8Rng,
    nodes: &[usize],
    disk: Disk,
) {
    restart(cluster, rng, nodes, disk).await;
    if rng.random_ratio(1, 3) {
        let count = rng.random_range(1..=nodes.len());
        restart(cluster, rng, &nodes[..count], disk).await;
    }
}

/// Kills and starts each of `nodes` at random times, so that their outages overlap in any order. Some links of a
/// starting node stall.
async fn restart(cluster: &LiveCluster, rng: &mut ChaCha8Rng, nodes: &[usize], disk: Disk) {
    let delays = Duration::ZERO..=ms(rng.random_range(0..=3000));
    let mut restarts = Vec::new();
    for &node in nodes {
        let uptime = if rng.random() {
            rng.random_range(delays.clone())
        } else {
            Duration::ZERO
        };
        let downtime = rng.random_range(delays.clone());
        let stalls: Vec<_> = (0..cluster.conditions.size)
            .flat_map(|peer| [(node, peer), (peer, node)])
            .filter_map(|link| {
                let duration = rng.random_range(Duration::ZERO..=MAX_STALL);
                rng.random_bool(0.4).then_some((link, duration))
            })
            .collect();
        let cluster = cluster.clone();
        restarts.push(spawn_local(async move {
            sleep(uptime).await;
            cluster.kill(node);
            if disk == Disk::Lost {
                cluster.lose_disk(node);
            }
            sleep(downtime).await;
            for ((from, to), duration) in stalls {
                cluster.stall(from, to, duration);
            }
            cluster.start(node);
        }));
    }
    for restart in restarts {
        restart.await.expect("the restart does not panic");
    }
}

/// Stops all of `nodes`, lets their last messages arrive, and starts them.
async fn restart_together(cluster: &LiveCluster, nodes: &[usize], disk: Disk) {
    for &node in nodes {
        cluster.kill(node);
        if disk == Disk::Lost {
            cluster.lose_disk(node);
        }
    }
    sleep(cluster.conditions.round_trip() + ms(10)).await;
    for &node in nodes {
        cluster.start(node);
    }
}

fn all_nodes(cluster: &LiveCluster) -> Vec<usize> {
    Vec::from_iter(0..cluster.conditions.size)
}

/// Returns the conditions of a run and the logs of `nodes`, for a failure message.
fn describe(cluster: &LiveCluster, nodes: &[usize]) -> String {
    let logs = String::from_iter(nodes.iter().map(|&node| cluster.log(node)));
    format!("{:?}\n{logs}", cluster.conditions)
}

async fn assert_serves(cluster: &LiveCluster, nodes: &[usize]) -> Timing {
    assert_serves_within(cluster, nodes, RECOVERY.at(cluster.conditions.latency)).await
}

async fn assert_serves_within(cluster: &LiveCluster, nodes: &[usize], bound: Duration) -> Timing {
    match cluster.time_until_serving(nodes, bound).await {
        Some(took) => Timing { took, bound },
        None => panic!("{nodes:?} do not serve: {}", describe(cluster, nodes)),
    }
}

/// Asserts that all nodes serve, unless a node has learned of entries that are now lost. In that case, asserts that a
/// log says so, that every survivor's log points to the other nodes, and that all nodes serve after the remedy that the log names.
async fn assert_serves_or_explains(cluster: &LiveCluster, restarted: &[usize]) -> Timing {
    let bound = RECOVERY.at(cluster.conditions.latency);
    let nodes = all_nodes(cluster);
    if let Some(took) = cluster.time_until_serving(&nodes, bound).await {
        return Timing { took, bound };
    }
    let logs = describe(cluster, &nodes);
    assert!(
        cluster.has_lost_reported_entries(),
        "the nodes do not serve: {logs}"
    );
    assert!(logs.contains("no leader can be elected"), "{logs}");
    for &node in nodes.iter().filter(|node| !restarted.contains(node)) {
        assert!(cluster.log(node).contains("has no pre-vote from"), "{logs}");
    }
    assert!(
        !nodes.iter().any(|&node| cluster.has_exited(node)),
        "{logs}"
    );
    eprintln!("no leader can be elected: {:?}", cluster.conditions);
    restart_together(cluster, restarted, Disk::Lost).await;
    assert_serves(cluster, &nodes).await
}

/// Asserts that each of `nodes` has logged the line that the README tells operators to wait for.
fn assert_joined(cluster: &LiveCluster, nodes: &[usize]) {
    for &node in nodes {
        let log = cluster.log(node);
        assert!(
            log.contains("this node joins its cluster"),
            "n{node}: {log}"
        );
    }
}

async fn read(cluster: &LiveCluster, node: usize) -> Vec<u64> {
    // The request may time out if a delayed message causes one more election.
    for _ in 0..3 {
        if let Some(list) = cluster.clone().read(node).await {
            return list;
        }
    }
    panic!("n{node} serves no read: {}", describe(cluster, &[node]));
}

/// Asserts that all nodes read the same writes in the same order, including the acknowledged ones that `is_kept` selects.
async fn assert_keeps(cluster: &LiveCluster, is_kept: impl Fn(&Write) -> bool) {
    let writes = cluster.acknowledged_writes();
    let mut earlier_list = Vec::new();
    for node in all_nodes(cluster) {
        let list = read(cluster, node).await;
        let lost = writes
            .iter()
            .find(|write| is_kept(write) && !list.contains(&write.element));
        assert!(
            lost.is_none(),
            "n{node} lacks {lost:?}: {:?}",
            cluster.conditions
        );
        assert!(
            list.starts_with(&earlier_list),
            "n{node} has another history"
        );
        earlier_list = list;
    }
}

#[test]
fn minority_loses_its_disks_and_every_write_is_kept() {
    search(20, async |cluster, mut rng| {
        let restarted = start_and_choose(&cluster, &mut rng, 1..=cluster.conditions.size / 2).await;
        restart_once_or_twice(&cluster, &mut rng, &restarted, Disk::Lost).await;
        let timing = assert_serves(&cluster, &all_nodes(&cluster)).await;
        assert_joined(&cluster, &restarted);
        assert_keeps(&cluster, |_| true).await;
        timing
    });
}

#[test]
fn node_restarts_and_receives_a_large_state() {
    search(4, async |cluster, mut rng| {
        let restarted = start_and_choose(&cluster, &mut rng, 1..=1).await;
        let megabytes = rng.random_range(1..=8);
        cluster.pad_state(megabytes as usize * 1_000_000).await;
        restart(&cluster, &mut rng, &restarted, Disk::Lost).await;
        let latency = cluster.conditions.latency;
        let bound = RECOVERY.at(latency) + TRANSFER_PER_MB.at(latency) * (megabytes - 1);
        let timing = assert_serves_within(&cluster, &all_nodes(&cluster), bound).await;
        assert_joined(&cluster, &restarted);
        assert_keeps(&cluster, |_| true).await;
        timing
    });
}

#[test]
fn quorum_loses_its_disks_and_the_writes_of_survivors_are_kept() {
    search(60, async |cluster, mut rng| {
        let size = cluster.conditions.size;
        let restarted = start_and_choose(&cluster, &mut rng, size / 2 + 1..=size - 1).await;
        restart_once_or_twice(&cluster, &mut rng, &restarted, Disk::Lost).await;
        let timing = assert_serves_or_explains(&cluster, &restarted).await;
        assert_keeps(&cluster, |write| !restarted.contains(&write.node)).await;
        timing
    });
}

#[test]
fn survivor_without_a_quorum_logs_the_missing_nodes_once() {
    for_seeds(2, |seed| {
        LiveCluster::run(seed, async |cluster, _| {
            let nodes = all_nodes(&cluster);
            start_cluster(&cluster, &nodes).await;
            for &node in &nodes[1..] {
                cluster.kill(node);
            }
            sleep(secs(4)).await;
            assert!(!cluster.log(0).contains("found no leader"));
            sleep(secs(16)).await;
            let log = cluster.log(0);
            let count = log.matches("has no pre-vote from n1, n2").count();
            assert_eq!(count, 1, "{log}");
        });
    });
}

#[test]
fn any_nodes_restart_with_their_disks_and_every_write_is_kept() {
    search(30, async |cluster, mut rng| {
        let restarted = start_and_choose(&cluster, &mut rng, 1..=cluster.conditions.size).await;
        restart_once_or_twice(&cluster, &mut rng, &restarted, Disk::Kept).await;
        let timing = assert_serves(&cluster, &all_nodes(&cluster)).await;
        assert_keeps(&cluster, |_| true).await;
        timing
    });
}

#[test]
fn quorum_restarts_behind_a_partition_and_serves_only_with_its_disks() {
    for disk in [Disk::Kept, Disk::Lost] {
        for_seeds(4, |seed| {
            LiveCluster::run(seed, async |cluster, mut rng| {
                let size = cluster.conditions.size;
                let nodes = start_and_choose(&cluster, &mut rng, size..=size).await;
                let (survivors, restarted) = nodes.split_at(rng.random_range(1..=size / 2));
                cluster.separate(survivors, restarted, FOREVER);
                restart_together(&cluster, restarted, disk).await;
                let bound = RECOVERY.at(cluster.conditions.latency);
                let serves = cluster.time_until_serving(restarted, bound).await.is_some();
                assert_eq!(serves, disk == Disk::Kept, "{}", describe(&cluster, &nodes));

                cluster.separate(survivors, restarted, Duration::ZERO);
                assert_serves_or_explains(&cluster, restarted).await;
                assert_keeps(&cluster, |write| {
                    disk == Disk::Kept || survivors.contains(&write.node)
                })
                .await;
            });
        });
    }
}

#[test]
fn nodes_restart_during_the_founding_and_every_write_is_kept() {
    search(30, async |cluster, mut rng| {
        let mut nodes = all_nodes(&cluster);
        for &node in &nodes {
            cluster.start(node);
        }
        cluster.first_message().await;
        sleep(rng.random_range(Duration::ZERO..=4 * cluster.conditions.round_trip())).await;
        nodes.shuffle(&mut rng);
        let count = rng.random_range(1..=nodes.len());
        restart_once_or_twice(&cluster, &mut rng, &nodes[..count], Disk::Kept).await;
        let timing = assert_serves(&cluster, &all_nodes(&cluster)).await;
        assert_keeps(&cluster, |_| true).await;
        timing
    });
}
