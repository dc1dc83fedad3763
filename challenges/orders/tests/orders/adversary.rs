//! Runs the solution and the steps of the lesson against the adversary.

use eddy_bench::simulation::{FaultKind, Swarm};

use crate::attack::{Traffic, assert_finds, assert_survives_unless_vacuous, has_anomaly};
use crate::cluster::Strategy;
use crate::swarm::{has_sold_nothing, run, swarm};

/// A harsh attack may prevent every order from being accepted. The verdict is then unknown, unless there is an
/// anomaly.
fn assert_step_survives(swarm: Swarm, step: Strategy) {
    assert_survives_unless_vacuous(swarm, Traffic::BetweenNodes, has_sold_nothing, |config| {
        run(config, step)
    });
}

#[test]
fn sharded_keeps_stock_and_orders_despite_kills() {
    assert_step_survives(swarm(), Strategy::Sharded);
}

#[test]
fn one_log_keeps_stock_and_orders_despite_kills() {
    assert_step_survives(swarm(), Strategy::OneLog);
}

#[test]
fn one_node_keeps_stock_and_orders() {
    assert_step_survives(swarm().without(&[FaultKind::Kill]), Strategy::OneNode);
}

#[test]
fn split_brain_of_bully_is_found() {
    let swarm = swarm().without(&[FaultKind::Kill]);
    assert_finds(swarm, |config| has_anomaly(&run(config, Strategy::Bully)));
}
