//! Tests the hardened solution and the lesson's earlier solutions (its *steps*) against the adversary. The adversary is a
//! nemesis that watches the traffic and attacks the node that looks most like a leader, even in a leaderless protocol
//! like this one.

use eddy_harness::simulation::{Configuration, FaultKind, Run, Swarm, secs};
use glomers::Context;
use pn_counter::{ROUND, Strategy};

use test_support::attack::{Traffic, assert_adversary_finds_bug, assert_survives, has_anomaly};
use test_support::durability::without_disk;

/// Returns a swarm (a generator of random test configurations) with short runs. Short runs are enough, because the
/// protocol has no elections to wait for.
fn swarm() -> Swarm {
    // Clients send requests for 6 s, and the last second is free of faults.
    // The lesson's programs keep their data in memory.
    crate::swarm::swarm()
        .time_limit(secs(6), secs(1))
        .without(&[FaultKind::Kill])
}

fn run_step(config: &Configuration, step: Strategy) -> Run {
    config
        .simulation()
        .nodes(config.nodes, move |cx: &Context| {
            step.node(without_disk(cx), ROUND)
        })
        .run(config.load())
}

fn assert_step_survives(step: Strategy) {
    assert_survives(swarm(), Traffic::BetweenNodes, |config| {
        run_step(config, step)
    });
}

#[test]
#[ignore = "a long search"]
fn rounds_strategy_survives_adversary() {
    assert_survives(swarm(), Traffic::BetweenNodes, crate::swarm::run);
}

#[test]
#[ignore = "a long search"]
fn simple_strategy_survives_adversary() {
    assert_step_survives(Strategy::Simple);
}

#[test]
#[ignore = "a long search"]
fn totals_strategy_survives_adversary() {
    assert_step_survives(Strategy::Totals);
}

#[test]
#[ignore = "a long search"]
fn adversary_finds_double_counting_in_retry_strategy() {
    assert_adversary_finds_bug(swarm(), |config| {
        has_anomaly(&run_step(config, Strategy::Retry))
    });
}
