//! Tests recovery from outages. `docs/guarantees.md` states the bounds on recovery time.

use eddy_harness::simulation::{Load, Simulation};
use eddy_harness::workload;
use txn_rw_register::{ROUND, Strategy};

use glomers::Context;
use test_support::recovery::{Bounds, assert_recovers};

#[test]
fn cluster_recovers_from_every_outage_within_the_bounds() {
    let cluster = |seed, &node_count: &usize| {
        Simulation::new(seed).nodes(node_count, |cx: &Context| {
            Strategy::Hardened.node(cx, ROUND)
        })
    };
    let load = |_: &_| Load::of(workload::TxnRwRegister).consistency_model("read-committed");
    assert_recovers(&Bounds::ALWAYS_AVAILABLE, &[5], cluster, load);
}
