//! Exhaustively explores the schedules of a small cluster.

use eddy_harness::simulation::explore::{Scope, explore};
use eddy_harness::simulation::{Load, secs};
use eddy_harness::workload;
use glomers::Disks;

use crate::cluster::{LatestClaim, LeaseOptions, Strategy, node_factory};

/// The nodes share one clock, because leases assume that all clocks run at about the same rate. In each schedule, up to
/// two timeouts may fire. In long test runs (`make sim`), one message may also be lost.
#[test]
#[ignore = "an exhaustive search"]
fn no_schedule_causes_split_brain() {
    let scope = Scope::new()
        .shared_clock()
        .warm_up(secs(2))
        .timeouts(2)
        .in_long_runs(|scope| scope.losses(1));
    let exploration = explore(&scope, |schedule| {
        let options = LeaseOptions {
            disks: Disks::default(),
            ..LeaseOptions::default()
        };
        // `LatestClaim` records which node most recently claimed to be the leader. This test does not read it.
        let make_node = node_factory(Strategy::Hardened, options, &LatestClaim::default());
        // Client 0 asks `n0` who the leader is, and client 1 asks `n1`.
        let load = Load::of(workload::LeaderElection)
            .client(0, ["leader \"n0\""])
            .client(1, ["leader \"n1\""]);
        schedule
            .simulation()
            .nodes(3, make_node)
            .run(load)
            .assert_safe();
    });
    exploration.assert_exhausted();
}
