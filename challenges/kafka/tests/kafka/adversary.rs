//! Runs the solutions and the steps of the lesson against the adversary.

use eddy_bench::check::log::ErrorType;
use eddy_bench::simulation::{Configuration, FaultKind, Run, Swarm, secs};
use eddy_bench::workload;
use glomers::Context;
use kafka::Variant;

use crate::analysis;
use crate::attack::{Traffic, assert_finds, assert_survives_unless_vacuous, has_anomaly};

/// Returns a swarm with a low request rate, which keeps the runs cheap. The adversary does not kill nodes, because they
/// do not persist their state.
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

#[test]
fn in_sync_loses_no_message_despite_one_kill() {
    assert_survives_unless_vacuous(
        swarm(),
        Traffic::BetweenNodes,
        is_vacuous,
        crate::swarm::run,
    );
}

#[test]
fn simple_loses_no_message() {
    assert_step_survives(Variant::Simple, Traffic::BetweenNodes);
}

#[test]
fn copies_lose_no_message() {
    assert_step_survives(Variant::Copies, Traffic::BetweenNodes);
}

#[test]
fn leader_loses_no_message() {
    assert_step_survives(Variant::Leader, Traffic::BetweenNodes);
}

#[test]
fn compare_and_set_loses_no_message() {
    assert_step_survives(Variant::CompareAndSet, Traffic::NoneBetweenNodes);
}

/// The adversary also kills nodes in this test, because no step has a bug that needs a partition to appear.
#[test]
fn lost_log_of_a_killed_leader_is_found() {
    assert_finds(Swarm::of(workload::Kafka).nodes(2..=5), |config| {
        let run = run_step(config, Variant::Leader);
        has_anomaly(&run) && !is_vacuous(&run)
    });
}
