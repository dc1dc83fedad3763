//! An exhaustive search of all schedules of a few events in a small cluster.

use eddy_bench::simulation::explore::{Scope, explore};
use eddy_bench::simulation::{Load, secs};
use eddy_bench::workload;
use raft::Disks;

use crate::cluster::{LatestClaim, LeaseOptions, Strategy, nodes};

/// Leases require time to pass at the same rate on all nodes, so the nodes share a clock.
#[test]
fn at_most_one_node_leads_in_every_order() {
    let scope = Scope::new().shared_clock().warm_up(secs(2)).timeouts(2);
    let scope = scope.or_in_sim(|scope| scope.losses(1));
    let explored = explore(&scope, |order| {
        let options = LeaseOptions {
            disks: Disks::default(),
            ..LeaseOptions::default()
        };
        let nodes = nodes(Strategy::Lease, options, &LatestClaim::default());
        let load = Load::of(workload::LeaderElection)
            .client(0, ["leader \"n0\""])
            .client(1, ["leader \"n1\""]);
        order.simulation().nodes(3, nodes).run(load).assert_safe();
    });
    explored.assert_exhausted();
}
