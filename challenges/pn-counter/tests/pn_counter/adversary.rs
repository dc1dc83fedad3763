//! Runs the solution and the steps of the lesson against the adversary.

use eddy_bench::simulation::{Configuration, Run, Swarm, secs};
use glomers::Context;
use pn_counter::Strategy;

use crate::attack::{Traffic, assert_finds, assert_survives, has_anomaly};

/// Returns a swarm with short runs, which are enough because the protocol has no elections to wait for.
fn swarm() -> Swarm {
    crate::swarm::swarm().time_limit(secs(6), secs(1))
}

fn run_step(config: &Configuration, step: Strategy) -> Run {
    config
        .simulation()
        .nodes(config.nodes, move |cx: &Context| step.node(cx))
        .run(config.load())
}

fn assert_step_survives(step: Strategy) {
    assert_survives(swarm(), Traffic::BetweenNodes, |config| {
        run_step(config, step)
    });
}

#[test]
fn rounds_keep_the_sum() {
    assert_survives(swarm(), Traffic::BetweenNodes, crate::swarm::run);
}

#[test]
fn simple_keeps_the_sum() {
    assert_step_survives(Strategy::Simple);
}

#[test]
fn totals_keep_the_sum() {
    assert_step_survives(Strategy::Totals);
}

#[test]
fn double_count_of_retry_is_found() {
    assert_finds(swarm(), |config| {
        has_anomaly(&run_step(config, Strategy::Retry))
    });
}
