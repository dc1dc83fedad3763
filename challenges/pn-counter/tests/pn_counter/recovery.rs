//! Tests that the cluster recovers from outages within the time bounds that `docs/guarantees.md` documents.

use eddy_harness::simulation::{Load, Outage, Simulation, for_seeds, ms, secs};
use eddy_harness::workload;
use glomers::Context;
use pn_counter::{ROUND, Strategy};

use test_support::durability::without_disk;
use test_support::recovery::{Bounds, assert_recovers};

#[test]
fn cluster_recovers_from_outages_within_time_bounds() {
    let cluster = |seed, &node_count: &usize| {
        Simulation::new(seed).nodes(node_count, |cx: &Context| {
            Strategy::Hardened.node(cx, ROUND)
        })
    };
    let load = |_: &_| Load::of(workload::PnCounter);
    assert_recovers(&Bounds::ALWAYS_AVAILABLE, &[5], cluster, load);
}

/// The lag leaves additions with unknown outcomes, so a sum that lacks a later addition looks acceptable. If Eddy restarted
/// the nodes as soon as it saw such sums, it could destroy the only copies of that addition, and blame the cluster.
#[test]
fn restart_after_indefinite_additions_is_not_a_false_alarm() {
    for_seeds(18, |seed| {
        let run = Simulation::new(seed)
            .nodes(5, |cx: &Context| {
                Strategy::Hardened.node(without_disk(cx), ROUND)
            })
            .latency(ms(10).into())
            .outages([Outage::Lag, Outage::Restart])
            .run(Load::of(workload::PnCounter).rate(20.0).time_limit(secs(1)));
        run.recovery().assert_within(secs(4));
    });
}
