//! An exhaustive search, which runs a few transactions on a small cluster under every possible schedule (order of
//! events).

use eddy_harness::simulation::explore::{Scope, explore};
use eddy_harness::simulation::{Load, ms};
use eddy_harness::workload;
use glomers::Context;
use txn_rw_register::Strategy;

#[test]
#[ignore = "an exhaustive search"]
fn reads_are_atomic_in_every_schedule() {
    // A timeout is an event in which one node's timers fire. Each schedule may contain one timeout. The long
    // version of the test (`make sim`) also allows one lost message.
    let scope = Scope::new()
        .timeouts(1)
        .in_long_runs(|scope| scope.losses(1));
    search(&scope);
}

#[test]
#[ignore = "an exhaustive search that takes minutes"]
fn every_schedule_with_two_timeouts_passes_on_demand() {
    search(&Scope::new().timeouts(2).schedules_max(200_000));
}

/// One client writes two registers in each of its transactions, while another client reads both registers.
fn search(scope: &Scope) {
    let exploration = explore(scope, |schedule| {
        // The nodes replicate their writes every 100 ms.
        let make_node = |cx: &Context| Strategy::Hardened.node(cx, ms(100));
        let load = Load::of(workload::TxnRwRegister)
            .consistency_model("monotonic-atomic-view")
            .client(0, ["txn [[:w 0 1] [:w 1 1]]", "txn [[:w 1 2] [:w 0 2]]"])
            .client(1, ["txn [[:r 0 nil] [:r 1 nil]]"; 2]);
        schedule
            .simulation()
            .nodes(2, make_node)
            .run(load)
            .assert_safe();
    });
    exploration.assert_exhausted();
}
