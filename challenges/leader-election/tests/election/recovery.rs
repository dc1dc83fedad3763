//! Tests that the cluster recovers from disk loss and from *outages*. An outage is a fault, such as a crash or a
//! partition, that the test injects into an idle cluster. `DESIGN.md` documents the bounds on recovery time.

use eddy_harness::simulation::{Load, Simulation, ms};
use eddy_harness::workload;
use glomers::{Context, Disks, Result};
use leader_election::{Clock, Lease, Timing};

use raft::StartMode;
use raft_test_support::disk_loss::{
    assert_foreign_node_stops, assert_survives_disk_loss_during_partition,
    assert_survives_rolling_disk_loss,
};
use test_support::recovery::{Bounds, assert_recovers};

fn node(cx: &Context, start_mode: StartMode) -> Result<Lease> {
    Lease::new(cx, Some(start_mode), Timing::default(), Clock::at_rate(1.0))
}

fn load() -> Load {
    Load::of(workload::LeaderElection).concurrency(30)
}

#[test]
fn cluster_recovers_from_outages_within_time_bounds() {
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
fn cluster_survives_disk_loss_on_one_node_after_another() {
    assert_survives_rolling_disk_loss(node, load);
}

#[test]
fn cluster_survives_disk_loss_during_a_partition() {
    assert_survives_disk_loss_during_partition(node, load);
}

#[test]
fn node_with_the_disk_of_another_cluster_stops() {
    assert_foreign_node_stops(node, load);
}
