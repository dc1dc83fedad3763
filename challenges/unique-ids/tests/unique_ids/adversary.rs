//! Tests the solution and the lesson's steps against the adversary,
//! a nemesis that watches the traffic and attacks the node in charge.

use eddy_bench::simulation::{FaultKind, secs};
use glomers::Context;
use unique_ids::Strategy;

use crate::attack::{Traffic, assert_survives};

/// Runs a step against the adversary in random test configurations (a *swarm*), and asserts that its IDs are unique.
fn assert_step_survives(step: Strategy, excluded_faults: &[FaultKind]) {
    let swarm = crate::swarm()
        .rate(50.0..=100.0)
        .time_limit(secs(6), secs(1))
        .without(excluded_faults);
    assert_survives(swarm, Traffic::NoneBetweenNodes, |config| {
        config
            .simulation()
            .nodes(config.nodes, move |cx: &Context| step.node(cx))
            .run(config.load())
    });
}

#[test]
fn incarnation_strategy_generates_unique_ids_despite_kills() {
    assert_step_survives(Strategy::Incarnation, &[]);
}

#[test]
fn timestamp_strategy_generates_unique_ids() {
    assert_step_survives(Strategy::Timestamp, &[FaultKind::Kill]);
}

#[test]
fn simple_strategy_generates_unique_ids() {
    assert_step_survives(Strategy::Simple, &[FaultKind::Kill]);
}
