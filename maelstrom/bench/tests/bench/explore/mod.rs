//! Tests of the exhaustive search, on nodes with a bug that needs one particular order of events. The search must find
//! each bug in a small scope, and the correct version of each node must pass every schedule.

mod commit_rule;
mod figure_8;
mod paxos;
mod register;
mod sampling;

use std::panic::catch_unwind;

use eddy_bench::simulation::Simulation;
use eddy_bench::simulation::explore::{Scope, explore};

/// Asserts that some schedule in the scope fails with this text, and that the correct version passes all schedules.
fn assert_found(
    scope: &Scope,
    text: &str,
    run: impl Fn(Simulation, bool) + Sync + std::panic::RefUnwindSafe,
) {
    let found = catch_unwind(|| explore(scope, |order| run(order.simulation(), true)));
    let panic = found.expect_err("some schedule fails");
    let literal = panic.downcast_ref::<&str>().copied();
    let message = panic
        .downcast_ref::<String>()
        .map_or(literal, |text| Some(text));
    let message = message.unwrap_or_default();
    assert!(message.contains(text), "found something else: {message}");
    let explored = explore(scope, |order| run(order.simulation(), false));
    explored.assert_exhausted();
}
