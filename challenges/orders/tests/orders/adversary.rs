//! Tests how the shop's replication strategies withstand the *adversary*, a nemesis that watches the run and attacks
//! the leader.

use eddy_harness::simulation::{FaultKind, Swarm};

use crate::cluster::Strategy;
use crate::swarm::{has_sold_nothing, run, swarm};
use test_support::attack::{
    Traffic, assert_adversary_finds_bug, assert_survives_unless_vacuous, has_anomaly,
};

/// Asserts that the adversary causes no anomaly in any run. `swarm` generates a random configuration for each run.
///
/// A severe attack can block all orders. A run that sells nothing is *vacuous*: it leaves nothing to check, so it is
/// skipped.
fn assert_strategy_survives(swarm: Swarm, strategy: Strategy) {
    // `BetweenNodes` declares that the nodes exchange messages, so the adversary is expected to drop some of them.
    assert_survives_unless_vacuous(swarm, Traffic::BetweenNodes, has_sold_nothing, |config| {
        run(config, strategy)
    });
}

#[test]
#[ignore = "a long search"]
fn sharded_strategy_survives_adversary_with_kills() {
    assert_strategy_survives(swarm(), Strategy::Hardened);
}

#[test]
#[ignore = "a long search"]
fn one_log_strategy_survives_adversary_with_kills() {
    assert_strategy_survives(swarm(), Strategy::OneLog);
}

#[test]
#[ignore = "a long search"]
fn one_node_strategy_survives_adversary_without_kills() {
    assert_strategy_survives(swarm().without(&[FaultKind::Kill]), Strategy::OneNode);
}

/// In the bully strategy, the reachable node with the highest ID becomes the leader. Each side of a partition therefore
/// elects its own leader.
#[test]
#[ignore = "a long search"]
fn adversary_finds_split_brain_in_bully_strategy() {
    let swarm = swarm().without(&[FaultKind::Kill]);
    assert_adversary_finds_bug(swarm, |config| has_anomaly(&run(config, Strategy::Bully)));
}
