//! Tests that nodes persist the right data at the right time. The `raft` crate has the tests for disk failures.

use std::assert_matches;
use std::sync::atomic::{AtomicU64, Ordering};

use eddy_harness::nemesis::{Fault, Kill, Target};
use eddy_harness::net::{Event, Latency};
use eddy_harness::run::warning::RecoveryStatus;
use eddy_harness::simulation::{Simulation, for_each_seed, ms, secs};
use glomers::Disks;
use test_support::seeds::has_default_seeds;
use tokio::time::sleep;

use crate::cluster::{
    LATENCY, MAX_RECOVERY_TIME, SYNC_TIME, assert_recovered, cluster, latencies, load,
    node_factory, options,
};

/// The leader persists an entry before sending it, and a follower persists it before replying. A change (a write or a
/// compare-and-set) therefore takes at least two disk syncs, even without network latency. In a single-node cluster, a
/// change needs only one sync. A read needs none.
#[test]
fn change_is_acknowledged_after_two_syncs() {
    for_each_seed(|seed| {
        let sync_time = ms(30);
        for (node_count, sync_count) in [(1, 1), (3, 2)] {
            let run = Simulation::new(seed)
                .nodes(node_count, node_factory(&Disks::new(sync_time), options()))
                .run(load(node_count).concurrency(2 * node_count).rate(10.0));
            run.assert_valid();
            // Returns the sorted latencies of one type of operation, `f`. Operations in the first `MAX_RECOVERY_TIME`
            // of the run are excluded, because the cluster may still be electing its first leader.
            let latencies = |f| latencies(&run, f, MAX_RECOVERY_TIME, |_| true);
            for f in ["write", "cas"] {
                let min_latency = latencies(f)[0];
                assert!(
                    min_latency >= sync_count * sync_time - ms(1),
                    "a {f} took {min_latency:?}"
                );
            }
            assert!(latencies("read")[0] <= ms(1));
        }
    });
}

/// Heartbeats and their replies do not wait for a sync. The leader therefore stays in office even if every sync takes
/// longer than an election timeout. The test checks that no node starts a pre-vote after the disks have become slow.
#[test]
fn slow_disks_do_not_depose_the_leader() {
    for sync_time in [ms(500), ms(1000)] {
        for_each_seed(|seed| {
            let disks = Disks::new(SYNC_TIME);
            let slow_disks = disks.clone();
            let mut options = options();
            // Raise the request timeout, because each request waits for several slow syncs.
            options.request_timeout = secs(8);
            let run = Simulation::new(seed)
                .nodes(3, node_factory(&disks, options))
                .latency(Latency::constant(LATENCY))
                .script(async move |_| {
                    sleep(secs(3)).await;
                    slow_disks.set_sync_time(sync_time);
                    std::future::pending().await
                })
                .check_convergence()
                .record_all_messages()
                .run(load(3).rate(20.0).concurrency(6));
            run.assert_safe();
            // The workload's clients give up after a second, but those of the recovery check wait.
            let status = run.recovery().status;
            assert_matches!(status, RecoveryStatus::Recovered | RecoveryStatus::Slow);
            let is_pre_vote = |event: &&Event| format!("{event:?}").contains("pre_vote");
            let events = run.journal().events();
            let mut pre_votes = events.iter().filter(is_pre_vote);
            assert!(
                pre_votes.next().is_some_and(|event| event.time < secs(2)),
                "the first election was not recorded"
            );
            let late_pre_vote = pre_votes.find(|event| event.time > secs(3));
            assert!(
                late_pre_vote.is_none(),
                "a node started a pre-vote: {late_pre_vote:?}"
            );
        });
    }
}

/// If a node crashes after writing to its disk but before syncing, only a prefix of the written bytes survives. This is
/// a *torn write*.
#[test]
fn acknowledged_changes_survive_torn_writes() {
    let unsynced_count = AtomicU64::new(0);
    let torn_count = AtomicU64::new(0);
    for_each_seed(|seed| {
        // Use slow disks, so that more crashes occur during a disk write.
        let disks = Disks::new(10 * SYNC_TIME);
        let kills = Kill::of(Target::Minority).every(secs(1));
        let run = cluster(seed, 3, &disks).nemesis(kills).run(load(3));
        assert_recovered(&run);
        assert!(disks.losses().crashes > 0, "no node was killed");
        unsynced_count.fetch_add(disks.losses().unsynced, Ordering::Relaxed);
        torn_count.fetch_add(disks.losses().torn, Ordering::Relaxed);
    });
    if has_default_seeds() {
        assert!(
            unsynced_count.into_inner() > 0,
            "no crash lost unsynced bytes"
        );
        assert!(torn_count.into_inner() > 0, "no crash tore a write");
    }
}
