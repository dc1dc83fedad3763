//! Exhaustive search: explores every possible order of a few events in a small cluster. Each order is a *schedule*.

use std::time::Duration;

use broadcast::{Pace, Strategy};
use eddy_harness::edn::Value;
use eddy_harness::generator::Invocation;
use eddy_harness::simulation::explore::{Scope, explore};
use eddy_harness::simulation::{Load, secs};
use eddy_harness::workload;
use glomers::Context;

/// The time in which the nodes measure the network, before the schedule begins.
const WARM_UP: Duration = secs(5);

#[test]
#[ignore = "an exhaustive search"]
fn values_reach_every_node_in_every_schedule() {
    // Each schedule contains at most one timeout.
    let scope = Scope::new().warm_up(WARM_UP).timeouts(1);
    // Long test runs, such as `make sim`, also lose a message.
    let scope = scope.in_long_runs(|scope| scope.losses(1));
    search(&scope, [&["broadcast 1"], &["broadcast 2"]]);
}

/// Nodes that have not measured the network also send directly, so a second write makes this search too large.
#[test]
#[ignore = "an exhaustive search"]
fn first_value_reaches_every_node_in_every_schedule() {
    search(&Scope::new().timeouts(1), [&["broadcast 1"], &[]]);
}

/// This search has only one write, because a second makes it too large.
#[test]
#[ignore = "an exhaustive search that takes minutes"]
fn every_schedule_with_two_timeouts_passes_on_demand() {
    let scope = Scope::new().warm_up(WARM_UP).timeouts(2);
    search(&scope, [&[], &["broadcast 1"]]);
}

/// Two clients perform `operations`. When a schedule ends, the nodes keep running for a while. A final read on every
/// node must then return every value.
fn search(scope: &Scope, operations: [&[&str]; 2]) {
    let exploration = explore(scope, |schedule| {
        let make_node = |cx: &Context| Strategy::Hardened.node(cx, Pace::BALANCED);
        let load = Load::of(workload::Broadcast)
            .client(0, operations[0].iter().copied())
            .client(1, operations[1].iter().copied())
            .final_operation(Invocation::new("read", Value::Nil).with("final?", true));
        schedule
            .simulation()
            .nodes(3, make_node)
            .run(load)
            .assert_valid();
    });
    exploration.assert_exhausted();
}
