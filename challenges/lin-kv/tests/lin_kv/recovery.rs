//! Tests recovery from lost disks and from outages. An outage test injects a fault, such as a crash or a partition,
//! into an idle cluster. `docs/guarantees.md` documents the bounds on recovery time.

use eddy_harness::nemesis::{Fault, Kill, Target};
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Load, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::{Context, Disks, Result};
use lin_kv::LinKv;

use crate::cluster::{answered_fraction, node_factory, options};
use raft::StartMode;
use raft_test_support::disk_loss::{
    assert_foreign_node_stops, assert_survives_disk_loss_during_partition,
    assert_survives_rolling_disk_loss,
};
use test_support::recovery::{Bounds, assert_recovers};

fn node(cx: &Context, start_mode: StartMode) -> Result<LinKv> {
    let start_mode = Some(start_mode);
    LinKv::new(
        cx,
        raft::Options {
            start_mode,
            ..options()
        },
    )
}

fn load() -> Load {
    Load::of(workload::LinKv).concurrency(30)
}

#[test]
fn cluster_recovers_from_every_outage_in_time() {
    let cluster = |seed, &node_count: &usize| {
        let disks = Disks::new(ms(1));
        Simulation::new(seed).nodes(node_count, move |cx: &Context| {
            disks.attach(cx);
            node(cx, StartMode::Infer)
        })
    };
    assert_recovers(&Bounds::WITH_LEADER, &[3, 5], cluster, |_| load());
}

#[test]
fn cluster_survives_rolling_disk_loss() {
    assert_survives_rolling_disk_loss(node, load);
}

#[test]
fn cluster_survives_disk_loss_during_a_partition() {
    assert_survives_disk_loss_during_partition(node, load);
}

/// This test sends snapshots in 20-byte chunks, so a transfer takes dozens of round trips. The writes during that time
/// would normally trigger a new snapshot, which would restart the transfer. The follower catches up only if the leader
/// postpones new snapshots until the transfer is done.
#[test]
fn follower_catches_up_by_snapshot_under_steady_writes() {
    let mut options = options();
    // Allow snapshots at any log size.
    options.log_bytes_min = 0;
    options.raft.message_bytes_max = 20;
    let run = Simulation::new(1)
        .nodes(3, node_factory(&Disks::default(), options))
        .latency(Latency::constant(ms(20)))
        .nemesis(Kill::of(Target::Node(2)).between(secs(2), secs(4)))
        .run(load().rate(100.0).time_limit(secs(12)));
    run.assert_valid();
    // The follower must have caught up by 9 s: every operation from then on must get a reply.
    assert_eq!(answered_fraction(&run, secs(9)), 1.0);
}

#[test]
fn node_with_the_disk_of_another_cluster_stops() {
    assert_foreign_node_stops(node, load);
}
