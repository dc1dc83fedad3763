//! Tests each broadcast strategy against the *adversary*. The adversary is a nemesis that watches the run
//! to find the coordinating node, and then attacks that node.

use broadcast::{Pace, Strategy};
use eddy_harness::simulation::{Configuration, FaultKind, Run, Swarm, secs};
use glomers::Context;

use test_support::attack::{Traffic, assert_survives};
use test_support::durability::without_disk;

/// Returns a *swarm*, which generates random test configurations. This swarm's runs are short, because broadcast has no
/// leader elections to wait for.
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
            strategy.node(without_disk(cx), Pace::BALANCED)
        })
        .run(config.load())
}

fn assert_strategy_survives(strategy: Strategy) {
    assert_survives(swarm(), Traffic::BetweenNodes, |config| {
        run_strategy(config, strategy)
    });
}

/// `crate::swarm::run` runs the hardened solution at a randomly chosen pace.
#[test]
#[ignore = "a long search"]
fn hardened_solution_survives_the_adversary() {
    assert_survives(swarm(), Traffic::BetweenNodes, crate::swarm::run);
}

#[test]
#[ignore = "a long search"]
fn simple_strategy_survives_the_adversary() {
    assert_strategy_survives(Strategy::Simple);
}

#[test]
#[ignore = "a long search"]
fn failover_strategy_survives_the_adversary() {
    assert_strategy_survives(Strategy::Failover);
}

#[test]
#[ignore = "a long search"]
fn timed_strategy_survives_the_adversary() {
    assert_strategy_survives(Strategy::Timed);
}

#[test]
#[ignore = "a long search"]
fn clusters_strategy_survives_the_adversary() {
    assert_strategy_survives(Strategy::Clusters);
}

#[test]
#[ignore = "a long search"]
fn batches_strategy_survives_the_adversary() {
    assert_strategy_survives(Strategy::Batches);
}

#[test]
#[ignore = "a long search"]
fn tree_strategy_survives_the_adversary() {
    assert_strategy_survives(Strategy::Tree);
}

#[test]
#[ignore = "a long search"]
fn star_strategy_survives_the_adversary() {
    assert_strategy_survives(Strategy::Star);
}

#[test]
#[ignore = "a long search"]
fn gossip_strategy_survives_the_adversary() {
    assert_strategy_survives(Strategy::Gossip);
}

#[test]
#[ignore = "a long search"]
fn retry_strategy_survives_the_adversary() {
    assert_strategy_survives(Strategy::Retry);
}
