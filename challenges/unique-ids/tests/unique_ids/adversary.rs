//! Tests the lesson's strategies for generating IDs against the *adversary*. The adversary is a nemesis that watches
//! the traffic to decide which faults to inject.

use eddy_harness::simulation::{FaultKind, secs};
use glomers::Context;
use unique_ids::Strategy;

use test_support::attack::{Traffic, assert_survives};

/// Runs `strategy` against the adversary, and asserts that all generated IDs are unique. A *swarm* generates the random
/// test configurations. Each run lasts 6 s, and the last second is free of faults.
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
#[ignore = "a long search"]
fn incarnation_strategy_generates_unique_ids_despite_kills() {
    assert_unique_ids(Strategy::Hardened, &[]);
}

#[test]
#[ignore = "a long search"]
fn timestamp_strategy_generates_unique_ids_without_kills() {
    assert_unique_ids(Strategy::Timestamp, &[FaultKind::Kill]);
}

#[test]
#[ignore = "a long search"]
fn simple_strategy_generates_unique_ids_without_kills() {
    assert_unique_ids(Strategy::Simple, &[FaultKind::Kill]);
}
