//! Tests the g-set strategies against the adversary. The adversary is a nemesis that watches the traffic and attacks
//! whichever node looks most like a leader.

use eddy_harness::simulation::{Configuration, FaultKind, Run, Swarm, secs};
use g_set::{ROUND, Strategy};
use glomers::Context;

use test_support::attack::{Traffic, assert_survives};
use test_support::durability::without_disk;

/// Returns a swarm (a generator of random test configurations). Each run lasts 6 s, and the last second has no faults.
/// Such short runs are enough, because g-set nodes never have to wait for an election.
fn swarm() -> Swarm {
    // The lesson's programs keep their data in memory.
    crate::swarm::swarm()
        .time_limit(secs(6), secs(1))
        .without(&[FaultKind::Kill])
}

fn run_strategy(config: &Configuration, strategy: Strategy) -> Run {
    config
        .simulation()
        .nodes(config.nodes, move |cx: &Context| {
            strategy.node(without_disk(cx), ROUND)
        })
        .run(config.load())
}

fn assert_strategy_survives(strategy: Strategy) {
    // `BetweenNodes` declares that the nodes exchange messages, so the adversary is expected to drop some of them.
    assert_survives(swarm(), Traffic::BetweenNodes, |config| {
        run_strategy(config, strategy)
    });
}

/// Tests `Strategy::Hardened`. The test uses `crate::swarm::run`, which picks a random interval between gossip rounds.
#[test]
#[ignore = "a long search"]
fn rounds_strategy_survives_adversary() {
    assert_survives(swarm(), Traffic::BetweenNodes, crate::swarm::run);
}

#[test]
#[ignore = "a long search"]
fn simple_strategy_survives_adversary() {
    assert_strategy_survives(Strategy::Simple);
}

#[test]
#[ignore = "a long search"]
fn retry_strategy_survives_adversary() {
    assert_strategy_survives(Strategy::Retry);
}
