//! Tests the ID strategies against the *adversary*, a nemesis that watches the traffic to choose its faults. A
//! *strategy* is one of the ways to generate IDs that the lesson presents.

use eddy_bench::simulation::{FaultKind, secs};
use glomers::Context;
use unique_ids::Strategy;

use crate::attack::{Traffic, assert_survives};

/// Runs `strategy` against the adversary, and asserts that all generated IDs are unique. The test configurations come
/// from a *swarm*, which generates them at random. Each run lasts 6 s, and the last second is free of faults.
fn assert_unique_ids(strategy: Strategy, excluded_faults: &[FaultKind]) {
    let swarm = crate::swarm()
        .rate(50.0..=100.0)
        .time_limit(secs(6), secs(1))
        .without(excluded_faults);
    assert_survives(swarm, Traffic::NoneBetweenNodes, |config| {
        config
            .simulation()
            .nodes(config.nodes, move |cx: &Context| strategy.node(cx))
            .run(config.load())
    });
}

#[test]
fn incarnation_strategy_generates_unique_ids_despite_kills() {
    assert_unique_ids(Strategy::Incarnation, &[]);
}

#[test]
fn timestamp_strategy_generates_unique_ids_without_kills() {
    assert_unique_ids(Strategy::Timestamp, &[FaultKind::Kill]);
}

#[test]
fn simple_strategy_generates_unique_ids_without_kills() {
    assert_unique_ids(Strategy::Simple, &[FaultKind::Kill]);
}
