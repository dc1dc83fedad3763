//! Tests that the cluster recovers from outages within the time bounds that `DESIGN.md` states.

use broadcast::{Broadcast, Windows};
use eddy_bench::simulation::{Load, Simulation, ms, secs};
use eddy_bench::workload;
use glomers::Context;

use crate::outages::{Bounds, assert_recovers};

#[test]
fn cluster_recovers_from_every_outage_within_the_bounds() {
    // `recovery` is the longest allowed time from the end of a fault until every node serves requests and has every
    // value. `failover` applies while a minority of the nodes is down or cut off. It is the longest allowed time until
    // the majority serves requests.
    let bounds = Bounds {
        recovery: secs(4),
        failover: ms(100),
    };
    let cluster = |seed| {
        Simulation::new(seed).nodes(5, |cx: &Context| Broadcast::new(cx, Windows::balanced()))
    };
    assert_recovers(&bounds, cluster, || Load::of(workload::Broadcast));
}
