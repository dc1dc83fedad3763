//! Runs several node implementations against the *adversary*. The adversary is a fault injector that chooses its
//! targets by watching the run. Each implementation is called a *strategy*, and the enum `Strategy` lists the
//! strategies.

use eddy_harness::simulation::{Configuration, FaultKind, Run, Swarm, secs};
use glomers::Context;
use txn_rw_register::{ROUND, Strategy};

use crate::checks::final_state;
use crate::load::{assert_no_partial_transactions, txn_load};
use crate::transaction::Transactions;
use test_support::attack::{Traffic, assert_adversary_finds_bug, assert_survives};
use test_support::durability::without_disk;

/// Returns a swarm (a set of runs with randomly generated clusters and faults). Short runs are sufficient, because the
/// nodes have no elections to wait for. Kills are excluded, because nodes do not persist their state.
fn swarm() -> Swarm {
    crate::swarm::swarm()
        .clients_per_node(1..=1)
        // Each run lasts 6 s, and its last second has no faults.
        .time_limit(secs(6), secs(1))
        .without(&[FaultKind::Kill])
}

fn run_strategy(config: &Configuration, strategy: Strategy) -> Run {
    config
        .simulation()
        .nodes(config.nodes, move |cx: &Context| {
            strategy.node(without_disk(cx), ROUND)
        })
        .run(config.load_like(txn_load("read-committed")))
}

fn assert_stays_read_atomic(scenario: impl Fn(&Configuration) -> Run + Sync) {
    assert_survives(swarm(), Traffic::BetweenNodes, |config| {
        let run = scenario(config);
        assert_no_partial_transactions(&run);
        run
    });
}

#[test]
#[ignore = "a long search"]
fn rounds_strategy_is_read_atomic() {
    // `swarm::run` uses the `Rounds` strategy.
    assert_stays_read_atomic(crate::swarm::run);
}

#[test]
#[ignore = "a long search"]
fn simple_strategy_is_read_atomic() {
    assert_stays_read_atomic(|config| run_strategy(config, Strategy::Simple));
}

#[test]
#[ignore = "a long search"]
fn clocks_strategy_is_read_atomic() {
    assert_stays_read_atomic(|config| run_strategy(config, Strategy::Clocks));
}

#[test]
#[ignore = "a long search"]
fn counters_strategy_is_read_atomic() {
    assert_stays_read_atomic(|config| run_strategy(config, Strategy::Counters));
}

#[test]
#[ignore = "a long search"]
fn adversary_finds_divergence_in_write_sets_strategy() {
    assert_adversary_finds_bug(swarm(), |config| {
        let run = run_strategy(config, Strategy::WriteSets);
        assert!(run.failure().is_none(), "{:?}", run.failure());
        // `final_state` returns an error if the final reads disagree.
        final_state(&Transactions::from_history(run.history())).is_err()
    });
}
