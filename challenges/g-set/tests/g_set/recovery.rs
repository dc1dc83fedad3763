//! Tests recovery from outages. `DESIGN.md` documents the time bounds.

use dissemination::Windows;
use eddy_bench::simulation::{Load, Simulation, ms, secs};
use eddy_bench::workload;
use g_set::{GSet, ROUND};
use glomers::Context;

use crate::outages::{Bounds, assert_recovers};

#[test]
fn cluster_recovers_from_outages_within_time_bounds() {
    // After a fault ends, every node must serve requests and have every value within 4 s. If a minority crashes or is
    // cut off, the majority must serve requests within 100 ms.
    let bounds = Bounds {
        recovery: secs(4),
        failover: ms(100),
    };
    // The nodes gossip once per `ROUND`.
    let cluster =
        |seed| Simulation::new(seed).nodes(5, |cx: &Context| GSet::new(cx, Windows::every(ROUND)));
    assert_recovers(&bounds, cluster, || Load::of(workload::GSet));
}
