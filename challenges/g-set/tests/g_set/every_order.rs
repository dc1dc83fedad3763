//! Exhaustive search: explores every schedule (possible order) of a few events in a small cluster.

use dissemination::Windows;
use eddy_bench::simulation::Load;
use eddy_bench::simulation::explore::{Scope, explore};
use eddy_bench::workload;
use g_set::{GSet, ROUND};
use glomers::Context;

/// At the end of each schedule, the cluster is left to converge. Every node must then return both elements.
#[test]
fn elements_reach_every_node_in_every_schedule() {
    let scope = Scope::new().timeouts(1);
    // `or_in_sim` enlarges the scope only in long test runs, such as `make sim`.
    let scope = scope.or_in_sim(|scope| scope.timeouts(2));
    let exploration = explore(&scope, |schedule| {
        let make_node = |cx: &Context| GSet::new(cx, Windows::every(ROUND));
        let load = Load::of(workload::GSet)
            .client(0, ["add 1"])
            .client(1, ["add 2"])
            .final_operation("read");
        schedule
            .simulation()
            .nodes(3, make_node)
            .run(load)
            .assert_valid();
    });
    exploration.assert_exhausted();
}
