//! Tests recovery from lost disks and from *outages*. An outage is a fault such as a crash or a partition. It is
//! injected while the cluster is idle. `docs/guarantees.md` documents the bounds on recovery time.

use eddy_harness::simulation::{Load, Simulation, ms};
use eddy_harness::workload;
use glomers::{Context, Disks, Result};
use raft::{Options, StartMode};
use txn_list_append::{REQUEST_TIMEOUT, RaftNode};

use raft_test_support::disk_loss::{
    assert_foreign_node_stops, assert_survives_disk_loss_during_partition,
    assert_survives_rolling_disk_loss,
};
use test_support::recovery::{Bounds, assert_recovers};

fn make_node(cx: &Context, start_mode: StartMode) -> Result<RaftNode> {
    let options = Options {
        start_mode: Some(start_mode),
        ..Options::with_request_timeout(REQUEST_TIMEOUT)
    };
    RaftNode::new(cx, options)
}

fn make_load() -> Load {
    Load::of(workload::TxnListAppend).concurrency(30)
}

#[test]
fn cluster_recovers_from_every_outage_in_time() {
    let cluster = |seed, &node_count: &usize| {
        let disks = Disks::new(ms(1));
        Simulation::new(seed).nodes(node_count, move |cx: &Context| {
            disks.attach(cx);
            make_node(cx, StartMode::Infer)
        })
    };
    assert_recovers(&Bounds::WITH_LEADER, &[3, 5], cluster, |_| make_load());
}

#[test]
fn cluster_survives_rolling_disk_loss() {
    assert_survives_rolling_disk_loss(make_node, make_load);
}

#[test]
fn cluster_survives_disk_loss_during_a_partition() {
    assert_survives_disk_loss_during_partition(make_node, make_load);
}

#[test]
fn node_with_the_disk_of_another_cluster_stops() {
    assert_foreign_node_stops(make_node, make_load);
}
