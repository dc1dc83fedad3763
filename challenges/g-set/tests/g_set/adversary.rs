//! Runs the solution and the steps of the lesson against the adversary.

use eddy_bench::simulation::{Configuration, Run, Swarm, secs};
use g_set::Strategy;
use glomers::Context;

use crate::attack::{Traffic, assert_survives};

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
fn rounds_lose_no_element() {
    assert_survives(swarm(), Traffic::BetweenNodes, crate::swarm::run);
}

#[test]
fn simple_loses_no_element() {
    assert_step_survives(Strategy::Simple);
}

#[test]
fn retry_loses_no_element() {
    assert_step_survives(Strategy::Retry);
}
