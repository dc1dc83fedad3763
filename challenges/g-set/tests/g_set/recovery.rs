//! Tests recovery from outages. `docs/guarantees.md` documents the time bounds.

use eddy_harness::simulation::{Load, Simulation};
use eddy_harness::workload;
use g_set::{ROUND, Strategy};

use glomers::Context;
use test_support::recovery::{Bounds, assert_recovers};

#[test]
fn cluster_recovers_from_outages_within_time_bounds() {
    let cluster = |seed, &node_count: &usize| {
        Simulation::new(seed).nodes(node_count, |cx: &Context| {
            Strategy::Hardened.node(cx, ROUND)
        })
    };
    let load = |_: &_| Load::of(workload::GSet);
    assert_recovers(&Bounds::ALWAYS_AVAILABLE, &[5], cluster, load);
}
