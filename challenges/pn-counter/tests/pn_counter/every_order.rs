//! Searches exhaustively through the *schedules* of a small cluster. A schedule is one possible order of the events.

use eddy_harness::simulation::Load;
use eddy_harness::simulation::explore::{Scope, explore};
use eddy_harness::workload;
use glomers::Context;
use pn_counter::{ROUND, Strategy};

#[test]
#[ignore = "an exhaustive search"]
fn sum_is_correct_under_every_schedule() {
    // The scope limits the search. This one allows at most one timeout per schedule.
    let scope = Scope::new().timeouts(1);
    // Long test runs, such as `make sim`, also allow one lost message.
    let scope = scope.in_long_runs(|scope| scope.losses(1));
    search(&scope, [&["add 1"], &["add -3"]]);
}

/// This search has only one write, because a second makes it too large.
#[test]
#[ignore = "an exhaustive search that takes minutes"]
fn every_schedule_with_two_timeouts_passes_on_demand() {
    search(&Scope::new().timeouts(2), [&[], &["add 1"]]);
}

/// After each schedule, the nodes get time to converge. A read on any node must then return the sum of `operations`.
fn search(scope: &Scope, operations: [&[&str]; 2]) {
    let exploration = explore(scope, |schedule| {
        // The nodes gossip at the fixed interval `ROUND`.
        let make_node = |cx: &Context| Strategy::Hardened.node(cx, ROUND);
        let load = Load::of(workload::PnCounter)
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
