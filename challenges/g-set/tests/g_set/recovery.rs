//! Tests recovery from outages. `DESIGN.md` documents the time bounds.

use dissemination::Windows;
use eddy_harness::simulation::{Load, Simulation, ms, secs};
use eddy_harness::workload;
use g_set::{GSet, ROUND};
use glomers::Context;

use test_support::outages::{Bounds, assert_recovers};

#[test]
fn cluster_recovers_from_outages_within_time_bounds() {
    let bounds = Bounds {
        // Within this time after a fault ends, every node must serve requests and have every element.
        recovery: secs(4),
        // If a minority crashes or is cut off, the majority must serve requests within this time.
        failover: ms(100),
    };
    // `Windows` holds the timing settings for gossip. `ROUND` is the interval between gossip rounds.
    let cluster =
        |seed| Simulation::new(seed).nodes(5, |cx: &Context| GSet::new(cx, Windows::every(ROUND)));
    assert_recovers(&bounds, cluster, || Load::of(workload::GSet));
}
