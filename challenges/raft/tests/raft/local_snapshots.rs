//! Tests of *local* snapshots. Such a snapshot holds only references to files on its own server, so other servers
//! cannot use it. Before Raft can send the snapshot, the application must *provide* the actual data.

use std::time::Duration;

use crate::cluster::{Cluster, Op};
use raft::Config;

/// How far the servers' clocks advance in one tick. This is less than the heartbeat interval.
const TICK: Duration = Duration::from_millis(50);

/// Returns a three-server cluster that uses local snapshots and sends them in chunks of a few bytes.
fn cluster() -> Cluster {
    let config = Config {
        message_bytes_max: 8,
        local_snapshots: true,
        ..Config::default()
    };
    // All three servers are voters, and the seed is 1.
    Cluster::new(3, 3, config, 1)
}

/// Runs the cluster for `duration`, one tick at a time. Delivers all messages after each tick.
fn run(cluster: &mut Cluster, duration: Duration) {
    for _ in 0..duration.as_millis() / TICK.as_millis() {
        for i in 0..3 {
            cluster.advance_clock(i, TICK);
            cluster.process_output(i);
        }
        while !cluster.network.is_empty() {
            for message in std::mem::take(&mut cluster.network) {
                let to = message.to;
                cluster.deliver(message);
                cluster.process_output(to);
            }
        }
    }
}

fn leader(cluster: &Cluster) -> usize {
    let is_leader = |i: &usize| {
        let raft = cluster.servers[*i].raft.as_ref();
        raft.is_some_and(raft::Raft::is_leader)
    };
    (0..3).find(is_leader).expect("there is a leader")
}

/// Returns a cluster, the index of its leader, and the index of a crashed follower. The follower is missing entries
/// that the leader has since replaced with a snapshot.
fn cluster_with_lagging_follower() -> (Cluster, usize, usize) {
    let mut cluster = cluster();
    run(&mut cluster, Duration::from_secs(2));
    let leader = leader(&cluster);
    let follower = (leader + 1) % 3;
    // The argument `true` lets any pending disk write complete.
    cluster.crash(follower, true);
    for op in 0..10 {
        let op = Op(format!("op {op}"));
        cluster
            .raft(leader)
            .propose(op)
            .expect("the server is the leader");
    }
    run(&mut cluster, Duration::from_secs(1));
    cluster.compact(leader);
    (cluster, leader, follower)
}

#[test]
fn restarted_follower_receives_provided_data_instead_of_the_local_snapshot() {
    let (mut cluster, leader, follower) = cluster_with_lagging_follower();
    cluster.start(follower);
    run(&mut cluster, Duration::from_secs(2));
    assert_eq!(cluster.servers[follower].state.len(), 10);
    let received = cluster.raft(follower).persistent().snapshot.clone();
    let data = received.expect("it has received the snapshot").data;
    // In the test cluster, a local snapshot consists of a prefix and a JSON array. The provided data is only the array,
    // so it starts with `[`.
    assert!(data.starts_with('['), "{data}");
    assert!(!cluster.raft(leader).is_sending_snapshot());
}

#[test]
fn snapshot_data_is_not_requested_for_an_unresponsive_follower() {
    let (mut cluster, leader, _) = cluster_with_lagging_follower();
    for _ in 0..100 {
        run(&mut cluster, TICK);
        let raft = cluster.raft(leader);
        assert!(!raft.is_sending_snapshot() && raft.snapshot_to_provide().is_none());
    }
}

#[test]
fn compacting_at_the_same_index_replaces_snapshot_data() {
    let (mut cluster, leader, _) = cluster_with_lagging_follower();
    let raft = cluster.raft(leader);
    let index = raft.persistent().log.last_included_index();
    let records = raft.compact(index, "other files".into());
    let snapshot = raft
        .persistent()
        .snapshot
        .clone()
        .expect("it has a snapshot");
    assert_eq!(
        (snapshot.last_included_index, &*snapshot.data),
        (index, "other files")
    );
    assert!(records.contains(&raft::Record::Snapshot(snapshot)));
}
