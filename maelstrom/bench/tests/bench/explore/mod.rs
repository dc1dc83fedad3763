//! Tests the exhaustive search on buggy nodes. Each bug needs one particular order of events. The search must find each
//! bug in a small scope (a bound on the number of faults). The correct version of each node must pass under every
//! schedule (order of events) in that scope.

mod commit_rule;
mod figure_8;
mod paxos;
mod register;
mod sampling;

use std::panic::catch_unwind;

use eddy_bench::simulation::Simulation;
use eddy_bench::simulation::explore::{Scope, explore};

/// Asserts that the buggy version panics with `expected_text` under some schedule, and that the correct version passes
/// under all schedules. The second argument of `run` is `true` for the buggy version.
fn assert_found(
    scope: &Scope,
    expected_text: &str,
    run: impl Fn(Simulation, bool) + Sync + std::panic::RefUnwindSafe,
) {
    let result = catch_unwind(|| explore(scope, |order| run(order.simulation(), true)));
    let panic = result.expect_err("some schedule fails");
    let literal = panic.downcast_ref::<&str>().copied();
    let message = panic
        .downcast_ref::<String>()
        .map_or(literal, |text| Some(text));
    let message = message.unwrap_or_default();
    assert!(
        message.contains(expected_text),
        "found something else: {message}"
    );
    let search_result = explore(scope, |order| run(order.simulation(), false));
    search_result.assert_exhausted();
}
