//! Runs strategies for the orders workload against the *adversary*, a nemesis that watches the run and attacks the
//! leader.

use eddy_bench::simulation::{FaultKind, Swarm};

use crate::attack::{Traffic, assert_finds, assert_survives_unless_vacuous, has_anomaly};
use crate::cluster::Strategy;
use crate::swarm::{has_sold_nothing, run, swarm};

/// Asserts that the adversary causes no anomaly in any run of `swarm`, a generator of random test configurations.
///
/// A severe attack can block all orders. A run that sells nothing is *vacuous*: the checker has nothing to check, and
/// the run passes.
fn assert_strategy_survives(swarm: Swarm, strategy: Strategy) {
    assert_survives_unless_vacuous(swarm, Traffic::BetweenNodes, has_sold_nothing, |config| {
        run(config, strategy)
    });
}

#[test]
fn sharded_strategy_survives_adversary_with_kills() {
    assert_strategy_survives(swarm(), Strategy::Sharded);
}

#[test]
fn one_log_strategy_survives_adversary_with_kills() {
    assert_strategy_survives(swarm(), Strategy::OneLog);
}

#[test]
fn one_node_strategy_survives_adversary_without_kills() {
    assert_strategy_survives(swarm().without(&[FaultKind::Kill]), Strategy::OneNode);
}

/// In the bully strategy, the node with the highest ID becomes the primary.
#[test]
fn adversary_finds_split_brain_in_bully_strategy() {
    let swarm = swarm().without(&[FaultKind::Kill]);
    assert_finds(swarm, |config| has_anomaly(&run(config, Strategy::Bully)));
}
