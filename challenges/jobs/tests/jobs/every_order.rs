//! Searches all schedules of a small cluster. A *schedule* is one possible order of events.

use eddy_harness::simulation::Load;
use eddy_harness::simulation::explore::{Scope, explore};
use eddy_harness::workload;
use glomers::Context;
use jobs::Strategy;

/// A client submits two jobs to node `n0`. That node may run each job itself or forward it to `n1`.
#[test]
#[ignore = "an exhaustive search"]
fn each_job_runs_once_in_every_schedule() {
    // Allow up to two timeouts per schedule, or three in long test runs such as `make sim`.
    let scope = Scope::new()
        .shared_clock()
        .timeouts(2)
        .in_long_runs(|scope| scope.timeouts(3));
    let exploration = explore(&scope, |schedule| {
        let load = Load::of(workload::Jobs)
            .client(0, [r#"job {:job "j0" :units 2 :node "n0"}"#])
            .client(0, [r#"job {:job "j1" :units 3 :node "n0"}"#]);
        let make_node = |cx: &Context| Strategy::Hardened.node(cx);
        schedule
            .simulation()
            .nodes(2, make_node)
            .run(load)
            .assert_safe();
    });
    exploration.assert_exhausted();
}
