//! Tests recovery from outages and from disk loss. `DESIGN.md` states the bounds on recovery time.

use eddy_bench::simulation::{Load, secs};
use eddy_bench::workload;
use glomers::{Context, Result};
use orders::archive::MemoryFiles;
use orders::{Options, Orders, Strategy};
use raft::MemoryDisk;

use crate::cluster::cluster_with_size;
use crate::outages::{Bounds, assert_recovers};
use crate::support::disk_loss::{
    assert_survives_disk_loss_during_partition, assert_survives_rolling_disk_loss,
};

fn node(cx: &Context, disk: MemoryDisk) -> Result<Orders> {
    // Give the node an empty archive of old orders on every start, because a disk loss also destroys the archive.
    let storage = || Ok((disk, MemoryFiles::default().of(cx.id())));
    Strategy::Sharded.node(cx, storage, &Options::default())
}

fn load() -> Load {
    Load::of(workload::Orders).concurrency(30)
}

#[test]
fn cluster_recovers_from_every_outage_within_the_bounds() {
    let bounds = Bounds {
        recovery: secs(3),
        failover: secs(5),
    };
    let cluster = |seed| cluster_with_size(3, seed, Strategy::Sharded, Options::default());
    assert_recovers(&bounds, cluster, load);
}

#[test]
fn cluster_survives_successive_disk_losses() {
    assert_survives_rolling_disk_loss(node, load);
}

/// Two of three nodes make progress alone. Then one of the two loses its disk, and can reach only the third node.
#[test]
fn disk_loss_in_the_only_quorum_is_safe() {
    assert_survives_disk_loss_during_partition(node, load);
}
