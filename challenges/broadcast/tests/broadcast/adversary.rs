//! Runs the solutions and the steps of the lesson against the adversary.

use broadcast::Variant;
use eddy_bench::simulation::{Configuration, Run, Swarm, secs};
use glomers::Context;

use crate::attack::{Traffic, assert_survives};

/// Returns a swarm with short runs, which are enough because the protocol has no elections to wait for.
fn swarm() -> Swarm {
    crate::swarm::swarm().time_limit(secs(6), secs(1))
}

fn run_step(config: &Configuration, step: Variant) -> Run {
    config
        .simulation()
        .nodes(config.nodes, move |cx: &Context| step.node(cx))
        .run(config.load())
}

fn assert_step_survives(step: Variant) {
    assert_survives(swarm(), Traffic::BetweenNodes, |config| {
        run_step(config, step)
    });
}

#[test]
fn rounds_lose_no_value() {
    assert_survives(swarm(), Traffic::BetweenNodes, crate::swarm::run);
}

#[test]
fn simple_loses_no_value() {
    assert_step_survives(Variant::Simple);
}

#[test]
fn timed_loses_no_value() {
    assert_step_survives(Variant::Timed);
}

#[test]
fn batches_lose_no_value() {
    assert_step_survives(Variant::Batches);
}

#[test]
fn tree_loses_no_value() {
    assert_step_survives(Variant::Tree);
}

#[test]
fn star_loses_no_value() {
    assert_step_survives(Variant::Star);
}

#[test]
fn gossip_loses_no_value() {
    assert_step_survives(Variant::Gossip);
}

#[test]
fn retry_loses_no_value() {
    assert_step_survives(Variant::Retry);
}
