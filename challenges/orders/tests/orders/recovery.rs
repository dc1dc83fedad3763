//! Tests recovery from disk loss and from outages, such as crashes and partitions. `DESIGN.md` states the bounds on
//! recovery time.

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
    // The node archives old orders in files. A disk loss also destroys those files, so give the node empty files on
    // every start.
    let storage = || Ok((disk, MemoryFiles::default().of(cx.id())));
    Strategy::Sharded.node(cx, storage, &Options::default())
}

fn load() -> Load {
    Load::of(workload::Orders).concurrency(30)
}

#[test]
fn cluster_recovers_from_every_outage_within_the_bounds() {
    let bounds = Bounds {
        // The maximum time from the end of an outage until every node serves requests again.
        recovery: secs(3),
        // The maximum time until a majority serves requests while the other nodes are down or unreachable.
        failover: secs(5),
    };
    let cluster = |seed| cluster_with_size(3, seed, Strategy::Sharded, Options::default());
    assert_recovers(&bounds, cluster, load);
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
