//! Tests a small cluster by exhaustive search. The search tries every *schedule*. A schedule is one order in which
//! events, such as message deliveries and timeouts, can occur.

use eddy_harness::simulation::Load;
use eddy_harness::simulation::explore::{Scope, explore};
use eddy_harness::workload;
use g_set::{ROUND, Strategy};
use glomers::Context;

#[test]
#[ignore = "an exhaustive search"]
fn elements_reach_every_node_in_every_schedule() {
    // The scope limits the search. Here, a schedule may contain at most one timeout.
    let scope = Scope::new().timeouts(1);
    // Long test runs (`make sim`) also allow one lost message.
    let scope = scope.in_long_runs(|scope| scope.losses(1));
    search(&scope, [&["add 1"], &["add 2"]]);
}

/// This search has only one write, because two need over 40 CPU-minutes.
#[test]
#[ignore = "an exhaustive search that takes minutes"]
fn every_schedule_with_two_timeouts_passes_on_demand() {
    search(&Scope::new().timeouts(2), [&[], &["add 1"]]);
}

/// Two clients perform `operations`. After each schedule, the cluster gets time to converge. A read on any node must
/// then return every element.
fn search(scope: &Scope, operations: [&[&str]; 2]) {
    let exploration = explore(scope, |schedule| {
        let make_node = |cx: &Context| Strategy::Hardened.node(cx, ROUND);
        let load = Load::of(workload::GSet)
            .client(0, operations[0].iter().copied())
            .client(1, operations[1].iter().copied())
            .final_operation("read");
        schedule
            .simulation()
            .nodes(3, make_node)
            .run(load)
            .assert_valid();
    });
    exploration.assert_exhausted();
}
