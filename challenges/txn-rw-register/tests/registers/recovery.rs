//! Tests recovery from outages. `DESIGN.md` states the bounds on recovery time.

use eddy_harness::simulation::{Load, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::Context;
use txn_rw_register::{ROUND_INTERVAL, Registers};

use test_support::outages::{Bounds, assert_recovers};

#[test]
fn cluster_recovers_from_every_outage_within_the_bounds() {
    let bounds = Bounds {
        // After an outage ends, every node must serve requests and have every value within this time.
        recovery: secs(4),
        // While a minority is unreachable, the majority must serve requests within this time.
        failover: ms(100),
    };
    let make_cluster =
        |seed| Simulation::new(seed).nodes(5, |cx: &Context| Registers::new(cx, ROUND_INTERVAL));
    assert_recovers(&bounds, make_cluster, || {
        Load::of(workload::TxnRwRegister).consistency_model("read-committed")
    });
}
