//! Tests that the cluster recovers from outages within the time bounds that `DESIGN.md` states.

use broadcast::{Broadcast, Windows};
use eddy_harness::simulation::{Load, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::Context;

use test_support::outages::{Bounds, assert_recovers};

#[test]
fn cluster_recovers_from_every_outage_within_the_bounds() {
    let bounds = Bounds {
        // After an outage ends, every node must serve requests and have every value within this time.
        recovery: secs(4),
        // If a minority of the nodes is down or cut off, the majority must serve requests within this time.
        failover: ms(100),
    };
    for windows in [Windows::balanced(), Windows::frugal(), Windows::swift()] {
        let cluster =
            |seed| Simulation::new(seed).nodes(5, move |cx: &Context| Broadcast::new(cx, windows));
        assert_recovers(&bounds, cluster, || Load::of(workload::Broadcast));
    }
}
