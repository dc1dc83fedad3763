//! Tests the counter's strategies against the *adversary*, a nemesis that watches the traffic to choose its faults. A
//! *strategy* is one implementation of the counter, and the enum `Strategy` lists the strategies.

use eddy_harness::simulation::{Configuration, FaultKind, Run, Swarm, secs};
use eddy_harness::workload;
use g_counter::{Options, Strategy};
use glomers::Context;

use test_support::attack::{Traffic, assert_adversary_finds_bug, assert_survives, has_anomaly};

/// Returns a swarm (a generator of random test configurations). Its runs last only 6 s, and the last second is free of
/// faults. Short runs are enough, because the protocol has no elections to wait for.
fn swarm() -> Swarm {
    crate::swarm::swarm().time_limit(secs(6), secs(1))
}

fn run_strategy(config: &Configuration, strategy: Strategy) -> Run {
    config
        .simulation()
        .nodes(config.nodes, move |cx: &Context| {
            strategy.node(cx, Options::default())
        })
        .run(config.load())
}

/// Asserts that the adversary finds no bug in `strategy`. The nodes communicate only through the key-value store, so
/// there is no traffic between them.
fn assert_strategy_survives(strategy: Strategy) {
    assert_survives(swarm(), Traffic::NoneBetweenNodes, |config| {
        run_strategy(config, strategy)
    });
}

/// `hardened` is the default strategy. The function `crate::swarm::run` always uses it.
#[test]
#[ignore = "a long search"]
fn versions_strategy_survives_adversary() {
    assert_survives(swarm(), Traffic::NoneBetweenNodes, crate::swarm::run);
}

#[test]
#[ignore = "a long search"]
fn simple_strategy_survives_adversary() {
    assert_strategy_survives(Strategy::Simple);
}

/// Only the `push` strategy has traffic between nodes, so only its swarm includes faults of their links.
#[test]
#[ignore = "a long search"]
fn push_strategy_survives_adversary() {
    let swarm = Swarm::of(workload::GCounter).time_limit(secs(6), secs(1));
    assert_survives(swarm, Traffic::BetweenNodes, |config| {
        run_strategy(config, Strategy::Push)
    });
}

/// The `change-first` strategy writes to the store before each read, so that the read is not stale.
#[test]
#[ignore = "a long search"]
fn change_first_strategy_survives_adversary() {
    assert_strategy_survives(Strategy::ChangeFirst);
}

/// In the `own-key` strategy, each node writes its total to its own key in the key-value store. Concurrent adds cause
/// concurrent writes, so an older total can arrive last and overwrite a newer total. This happens even if no node is
/// killed. The `memory` strategy has the same bug.
#[test]
#[ignore = "a long search"]
fn adversary_finds_lost_update_in_own_key_strategy() {
    let swarm = swarm().without(&[FaultKind::Kill]);
    assert_adversary_finds_bug(swarm, |config| {
        has_anomaly(&run_strategy(config, Strategy::OwnKey))
    });
}
