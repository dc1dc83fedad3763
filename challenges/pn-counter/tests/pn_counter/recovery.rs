//! Tests that the cluster recovers from outages within the time bounds that `DESIGN.md` documents.

use dissemination::Windows;
use eddy_harness::simulation::{Load, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::Context;
use pn_counter::{PnCounter, ROUND};

use test_support::outages::{Bounds, assert_recovers};

#[test]
fn cluster_recovers_from_outages_within_time_bounds() {
    // After a fault ends, every node must be available and up to date within `recovery`. When a minority of the nodes
    // crashes or is cut off, the majority must serve requests again within `failover`.
    let bounds = Bounds {
        recovery: secs(4),
        failover: ms(100),
    };
    let cluster = |seed| {
        Simulation::new(seed).nodes(5, |cx: &Context| PnCounter::new(cx, Windows::every(ROUND)))
    };
    assert_recovers(&bounds, cluster, || Load::of(workload::PnCounter));
}
