//! Exhaustive search: explores every schedule (possible order) of a few events in a small cluster.

use dissemination::Windows;
use eddy_bench::simulation::Load;
use eddy_bench::simulation::explore::{Scope, explore};
use eddy_bench::workload;
use glomers::Context;
use pn_counter::{PnCounter, ROUND};

/// At the end of each schedule, the cluster is left to converge. Every node must then return the sum.
#[test]
fn sum_is_correct_under_every_schedule() {
    let scope = Scope::new().timeouts(1);
    // Long test runs, such as `make sim`, explore a larger scope.
    let scope = scope.or_in_sim(|scope| scope.timeouts(2));
    let exploration = explore(&scope, |schedule| {
        let make_node = |cx: &Context| PnCounter::new(cx, Windows::every(ROUND));
        let load = Load::of(workload::PnCounter)
            .client(0, ["add 1"])
            .client(1, ["add -3"])
            .final_operation("read");
        schedule
            .simulation()
            .nodes(3, make_node)
            .run(load)
            .assert_valid();
    });
    exploration.assert_exhausted();
}
