//! Tests the solutions and the lesson's steps against the adversary,
//! a nemesis that watches the traffic and attacks the node in charge.

use eddy_bench::simulation::{Configuration, FaultKind, Run, Swarm, secs};
use g_counter::Variant;
use glomers::Context;

use crate::attack::{Traffic, assert_finds, assert_survives, has_anomaly};

/// Returns a swarm (a generator of random test configurations) with short runs. Short runs are enough, because the
/// protocol has no elections to wait for.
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
    assert_survives(swarm(), Traffic::NoneBetweenNodes, |config| {
        run_step(config, step)
    });
}

#[test]
fn versions_strategy_survives_adversary() {
    assert_survives(swarm(), Traffic::NoneBetweenNodes, crate::swarm::run);
}

#[test]
fn simple_strategy_survives_adversary() {
    assert_step_survives(Variant::Simple);
}

#[test]
fn change_first_strategy_survives_adversary() {
    assert_step_survives(Variant::ChangeFirst);
}

/// A burst of adds sends several writes at once, and an older total can reach the store last. The `memory` strategy has
/// the same bug.
#[test]
fn adversary_finds_lost_update_in_own_key_strategy() {
    let swarm = swarm().without(&[FaultKind::Kill]);
    assert_finds(swarm, |config| {
        has_anomaly(&run_step(config, Variant::OwnKey))
    });
}
