//! Exhaustive search: explores every schedule of a few events in a small cluster.

use dissemination::Windows;
use eddy_bench::simulation::Load;
use eddy_bench::simulation::explore::{Scope, explore};
use eddy_bench::workload;
use g_set::{GSet, ROUND};
use glomers::Context;

/// After each schedule the nodes keep running, and then every node must return both elements.
#[test]
fn elements_reach_every_node_in_every_schedule() {
    let scope = Scope::new().timeouts(1);
    let scope = scope.or_in_sim(|scope| scope.timeouts(2));
    let explored = explore(&scope, |order| {
        let make = |cx: &Context| GSet::new(cx, Windows::every(ROUND));
        let load = Load::of(workload::GSet)
            .client(0, ["add 1"])
            .client(1, ["add 2"])
            .final_operation("read");
        order.simulation().nodes(3, make).run(load).assert_valid();
    });
    explored.assert_exhausted();
}
