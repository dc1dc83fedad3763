//! Runs the solutions and the lesson's steps against the adversary, a nemesis that watches the traffic and attacks the
//! node in charge.

use eddy_bench::check::log::ErrorType;
use eddy_bench::simulation::{Configuration, FaultKind, Run, Swarm, secs};
use eddy_bench::workload;
use glomers::Context;
use kafka::Variant;

use crate::analysis;
use crate::attack::{Traffic, assert_finds, assert_survives_unless_vacuous, has_anomaly};

/// Returns a swarm (a generator of random test configurations) with a low request rate, which keeps the runs cheap. The
/// adversary does not kill nodes, because they do not persist their state.
fn swarm() -> Swarm {
    crate::swarm::swarm().rate(20.0..=60.0)
}

fn run_step(config: &Configuration, step: Variant) -> Run {
    config
        .simulation()
        .nodes(config.nodes, move |cx: &Context| step.node(cx))
        .run(config.load())
}

/// Returns whether the checker rejected the run only because it had nothing to check. That happens if faults block
/// every send.
fn is_vacuous(run: &Run) -> bool {
    let errors = analysis(run).errors();
    errors.keys().eq([&ErrorType::EmptyTransactionGraph])
}

/// Runs a step against the adversary. Duplication is excluded, because the steps would append a duplicated message
/// twice.
fn assert_step_survives(step: Variant, traffic: Traffic) {
    let swarm = swarm()
        .time_limit(secs(10), secs(3))
        .without(&[FaultKind::Duplication]);
    assert_survives_unless_vacuous(swarm, traffic, is_vacuous, |config| run_step(config, step));
}

/// The kill does not come from the adversary: `crate::swarm::run` adds one at a random time.
#[test]
fn in_sync_strategy_survives_adversary_and_one_kill() {
    assert_survives_unless_vacuous(
        swarm(),
        Traffic::BetweenNodes,
        is_vacuous,
        crate::swarm::run,
    );
}

#[test]
fn simple_strategy_survives_adversary() {
    assert_step_survives(Variant::Simple, Traffic::BetweenNodes);
}

#[test]
fn copies_strategy_survives_adversary() {
    assert_step_survives(Variant::Copies, Traffic::BetweenNodes);
}

#[test]
fn leader_strategy_survives_adversary() {
    assert_step_survives(Variant::Leader, Traffic::BetweenNodes);
}

#[test]
fn compare_and_set_strategy_survives_adversary() {
    assert_step_survives(Variant::CompareAndSet, Traffic::NoneBetweenNodes);
}

/// This test lets the adversary kill nodes, because partitions alone expose no bug in any of the steps.
#[test]
fn adversary_finds_data_loss_in_leader_strategy() {
    assert_finds(Swarm::of(workload::Kafka).nodes(2..=5), |config| {
        let run = run_step(config, Variant::Leader);
        has_anomaly(&run) && !is_vacuous(&run)
    });
}
