//! Tests recovery from disk loss and from outages, such as crashes and partitions. `docs/guarantees.md` states the
//! bounds on recovery time.

use eddy_harness::nemesis::{Fault, Kill, Target};
use eddy_harness::simulation::{Load, Simulation, for_seeds, ms, secs};
use eddy_harness::workload;
use glomers::{AnyNode, Context, Disks, Result};
use orders::archive::MemoryFiles;
use orders::{Options, Strategy};
use tokio::time::sleep;

use crate::cluster::cluster_with_size;
use raft::StartMode;
use raft_test_support::disk_loss::{
    assert_foreign_node_stops, assert_survives_disk_loss_during_partition,
    assert_survives_rolling_disk_loss,
};
use test_support::recovery::{Bounds, assert_recovers};

fn node(cx: &Context, start_mode: StartMode) -> Result<AnyNode> {
    // In the disk-loss tests, the node loses its disk on every restart. The disk would also hold the node's archive of
    // old orders, so start with an empty set of archive files.
    let files = MemoryFiles::default().of(cx.id());
    let options = Options {
        start_mode: Some(start_mode),
        ..Options::default()
    };
    Strategy::Hardened.node(cx, files, &options)
}

fn load() -> Load {
    Load::of(workload::Orders).concurrency(30)
}

#[test]
fn cluster_recovers_from_every_outage_within_the_bounds() {
    let cluster = |seed, &node_count: &usize| {
        cluster_with_size(node_count, seed, Strategy::Hardened, Options::default())
    };
    assert_recovers(&Bounds::WITH_LEADER, &[3], cluster, |_| load());
}

#[test]
fn cluster_survives_successive_disk_losses() {
    assert_survives_rolling_disk_loss(node, load);
}

/// Nodes n0 and n1 form a quorum and make progress while n2 is cut off. Then n1 loses its disk, and the partition
/// changes so that n1 can reach only n2.
#[test]
fn cluster_survives_disk_loss_during_a_partition() {
    assert_survives_disk_loss_during_partition(node, load);
}

#[test]
fn node_with_the_disk_of_another_cluster_stops() {
    assert_foreign_node_stops(node, load);
}

/// Every shard begins on n0 alone, and grows to three replicas. Node n0 then loses its disk, and is cut off for a while.
#[test]
fn first_node_of_a_grown_cluster_recovers_from_disk_loss() {
    for_seeds(2, |seed| {
        let make_node = |cx: &Context| {
            cx.set_disk(Disks::default().open(cx.id(), &mut cx.rng()));
            let options = Options {
                spares: 2,
                ..Options::default()
            };
            let files = MemoryFiles::default().of(cx.id());
            Strategy::Hardened.node(cx, files, &options)
        };
        let run = Simulation::new(seed)
            .nodes(3, make_node)
            .script(async |network| {
                sleep(secs(6)).await;
                let _cut = network.cut(&[0], &[1, 2]);
                sleep(secs(3)).await;
            })
            .nemesis(Kill::of(Target::Node(0)).between(ms(6100), ms(6200)))
            .run(load().rate(30.0).time_limit(secs(14)));
        assert!(run.kills() == 1 && run.net().dropped > 0);
        run.assert_valid();
    });
}

/// Every shard grows from n0 to n0 and n1. Without its disk, n1 does not know that it is a voter, and n0 cannot be elected
/// to tell it.
#[test]
fn spare_that_the_quorum_needs_recovers_from_disk_loss() {
    for_seeds(1, |seed| {
        let make_node = |cx: &Context| {
            cx.set_disk(Disks::default().open(cx.id(), &mut cx.rng()));
            let options = Options {
                spares: 1,
                ..Options::default()
            };
            let files = MemoryFiles::default().of(cx.id());
            Strategy::Hardened.node(cx, files, &options)
        };
        let run = Simulation::new(seed)
            .nodes(2, make_node)
            .nemesis(Kill::of(Target::Node(1)).between(secs(4), secs(7)))
            .run(load().rate(30.0).time_limit(secs(11)));
        assert_eq!(run.kills(), 1);
        run.assert_valid();
    });
}
