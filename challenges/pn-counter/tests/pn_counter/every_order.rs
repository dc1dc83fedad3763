//! Exhaustive search: explores every schedule of a few events in a small cluster.

use dissemination::Windows;
use eddy_bench::simulation::Load;
use eddy_bench::simulation::explore::{Scope, explore};
use eddy_bench::workload;
use glomers::Context;
use pn_counter::{PnCounter, ROUND};

/// After each schedule the nodes keep running, and then every node must return the sum.
#[test]
fn adds_count_once_in_every_schedule() {
    let scope = Scope::new().timeouts(1);
    let scope = scope.or_in_sim(|scope| scope.timeouts(2));
    let explored = explore(&scope, |order| {
        let make = |cx: &Context| PnCounter::new(cx, Windows::every(ROUND));
        let load = Load::of(workload::PnCounter)
            .client(0, ["add 1"])
            .client(1, ["add -3"])
            .final_operation("read");
        order.simulation().nodes(3, make).run(load).assert_valid();
    });
    explored.assert_exhausted();
}
