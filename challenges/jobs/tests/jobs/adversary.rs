//! Runs every load-balancing policy against the adversary. The adversary is a nemesis that watches the traffic and
//! chooses which nodes to attack.

use eddy_harness::simulation::{FaultKind, secs};
use jobs::Strategy;

use crate::swarm::{run, swarm};
use test_support::attack::{Traffic, assert_survives};

/// Asserts that a cluster with the given `policy` stays correct while the adversary attacks it. The runs are short and
/// have few clients, to keep the tests fast. No node is killed, because nodes do not persist their state.
fn assert_policy_survives(policy: Strategy) {
    // A swarm generates a random configuration for each seed. Each run lasts 4 s, and its last second has no faults.
    let swarm = swarm()
        .clients_per_node(2..=6)
        .time_limit(secs(4), secs(1))
        .without(&[FaultKind::Kill]);
    // `BetweenNodes` declares that the nodes exchange messages, so the adversary is expected to drop some of them.
    assert_survives(swarm, Traffic::BetweenNodes, |config| run(config, policy));
}

/// `Best` is the default policy. It holds each job until a worker has a free slot.
#[test]
#[ignore = "a long search"]
fn best_policy_survives_adversary() {
    assert_policy_survives(Strategy::Hardened);
}

#[test]
#[ignore = "a long search"]
fn two_choices_policy_survives_adversary() {
    assert_policy_survives(Strategy::TwoChoices);
}

#[test]
#[ignore = "a long search"]
fn least_response_time_policy_survives_adversary() {
    assert_policy_survives(Strategy::LeastResponseTime);
}

#[test]
#[ignore = "a long search"]
fn least_connections_policy_survives_adversary() {
    assert_policy_survives(Strategy::LeastConnections);
}

#[test]
#[ignore = "a long search"]
fn weighted_round_robin_policy_survives_adversary() {
    assert_policy_survives(Strategy::WeightedRoundRobin);
}

#[test]
#[ignore = "a long search"]
fn round_robin_policy_survives_adversary() {
    assert_policy_survives(Strategy::RoundRobin);
}

#[test]
#[ignore = "a long search"]
fn random_policy_survives_adversary() {
    assert_policy_survives(Strategy::Random);
}
