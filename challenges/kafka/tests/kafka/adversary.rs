//! Runs several implementations of the Kafka-style log against the *adversary*, a nemesis that watches the traffic and
//! attacks the current leader. Each implementation is called a *strategy*, and is selected by a `Strategy`.

use eddy_harness::check::log::ErrorType;
use eddy_harness::simulation::{Configuration, FaultKind, Run, Swarm, secs};
use eddy_harness::workload;
use glomers::Context;
use kafka::{Settings, Strategy};

use crate::analysis;
use test_support::attack::{
    Traffic, assert_adversary_finds_bug, assert_survives_unless_vacuous, has_anomaly,
};
use test_support::durability::without_disk;

/// Returns a swarm, which is a generator of random test configurations. The request rate is low, which keeps the runs
/// cheap. The configurations never kill nodes, because the nodes do not persist their state.
fn swarm() -> Swarm {
    // The lesson's programs keep their data in memory.
    crate::swarm::swarm()
        .rate(20.0..=60.0)
        .without(&[FaultKind::Kill])
}

fn run_strategy(config: &Configuration, strategy: Strategy) -> Run {
    config
        .simulation()
        .nodes(config.nodes, move |cx: &Context| {
            strategy.node(without_disk(cx), Settings::default())
        })
        .run(config.load())
}

/// Returns whether the checker rejected the run only because it had nothing to check. That happens if faults block
/// every `send` operation.
fn is_vacuous(run: &Run) -> bool {
    let errors = analysis(run).errors();
    errors.keys().eq([&ErrorType::EmptyTransactionGraph])
}

/// Asserts that a strategy survives the adversary. `traffic` says whether the strategy's nodes send messages to each
/// other. The network duplicates no messages, because the tested strategies would append a duplicated message twice.
fn assert_strategy_survives(strategy: Strategy, traffic: Traffic) {
    let swarm = swarm()
        .time_limit(secs(10), secs(3))
        .without(&[FaultKind::Duplication]);
    assert_survives_unless_vacuous(swarm, traffic, is_vacuous, |config| {
        run_strategy(config, strategy)
    });
}

/// `crate::swarm::run` runs the hardened solution, and kills all nodes at a random time. The adversary itself kills no
/// nodes.
#[test]
#[ignore = "a long search"]
fn in_sync_strategy_survives_adversary_and_one_kill() {
    assert_survives_unless_vacuous(
        swarm(),
        Traffic::BetweenNodes,
        is_vacuous,
        crate::swarm::run,
    );
}

#[test]
#[ignore = "a long search"]
fn simple_strategy_survives_adversary() {
    assert_strategy_survives(Strategy::Simple, Traffic::BetweenNodes);
}

#[test]
#[ignore = "a long search"]
fn failover_strategy_survives_adversary() {
    assert_strategy_survives(Strategy::Failover, Traffic::BetweenNodes);
}

/// The `Copies` strategy replicates each message to all nodes.
#[test]
#[ignore = "a long search"]
fn copies_strategy_survives_adversary() {
    assert_strategy_survives(Strategy::Copies, Traffic::BetweenNodes);
}

#[test]
#[ignore = "a long search"]
fn leader_strategy_survives_adversary() {
    assert_strategy_survives(Strategy::Leader, Traffic::BetweenNodes);
}

#[test]
#[ignore = "a long search"]
fn compare_and_set_strategy_survives_adversary() {
    assert_strategy_survives(Strategy::CompareAndSet, Traffic::NoneBetweenNodes);
}

/// The `Leader` strategy loses a log when that log's leader is killed. This test therefore lets the adversary kill
/// nodes. Partitions alone expose no bug in any strategy.
#[test]
#[ignore = "a long search"]
fn adversary_finds_data_loss_in_leader_strategy() {
    assert_adversary_finds_bug(Swarm::of(workload::Kafka).nodes(2..=5), |config| {
        let run = run_strategy(config, Strategy::Leader);
        has_anomaly(&run) && !is_vacuous(&run)
    });
}
