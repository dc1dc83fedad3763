//! Tests the exhaustive search, which runs a cluster under every possible *schedule* (order of events). A `Scope`
//! limits the search by bounding the number of faults in a schedule.
//!
//! Each test has a buggy and a correct version of a node. The bug appears only if events happen in a particular order.
//! The search must find the bug within a small scope, and must find no failure in the correct version.

mod commit_rule;
mod figure_8;
mod paxos;
mod register;
mod sampling;

use std::panic::catch_unwind;

use eddy_harness::simulation::Simulation;
use eddy_harness::simulation::explore::{Scope, explore};

/// Asserts that some schedule makes the buggy version panic with a message that contains `expected_text`. Also asserts
/// that the correct version passes under every schedule in `scope`.
///
/// `run` runs one simulation. Its second argument is `true` for the buggy version and `false` for the correct version.
fn assert_search_finds_bug(
    scope: &Scope,
    expected_text: &str,
    run: impl Fn(Simulation, bool) + Sync + std::panic::RefUnwindSafe,
) {
    let result = catch_unwind(|| explore(scope, |schedule| run(schedule.simulation(), true)));
    let panic = result.expect_err("some schedule fails");
    let literal = panic.downcast_ref::<&str>().copied();
    let message = panic
        .downcast_ref::<String>()
        .map_or(literal, |text| Some(text))
        .unwrap_or_default();
    assert!(
        message.contains(expected_text),
        "found something else: {message}"
    );
    let search_result = explore(scope, |schedule| run(schedule.simulation(), false));
    search_result.assert_exhausted();
}
