//! Tests that the cluster recovers from outages within the time bounds that `docs/guarantees.md` states.

use broadcast::{Pace, Strategy};
use eddy_harness::simulation::{Load, Simulation};
use eddy_harness::workload;

use glomers::Context;
use test_support::recovery::{Bounds, assert_recovers};

#[test]
fn cluster_recovers_from_every_outage_within_the_bounds() {
    let profiles = [Pace::BALANCED, Pace::FRUGAL, Pace::Direct];
    let cluster = |seed, &pace: &Pace| {
        Simulation::new(seed).nodes(5, move |cx: &Context| Strategy::Hardened.node(cx, pace))
    };
    let load = |_: &_| Load::of(workload::Broadcast);
    assert_recovers(&Bounds::ALWAYS_AVAILABLE, &profiles, cluster, load);
}
