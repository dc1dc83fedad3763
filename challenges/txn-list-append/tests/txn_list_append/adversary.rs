//! Tests the Raft-based solution and the lesson's simpler implementations (its *steps*) against the adversary. The
//! *adversary* is a nemesis that watches the run and attacks the current leader. A *swarm* generates the random test
//! configurations, each with its own cluster and faults.

use txn_list_append::Strategy;

use crate::swarm::{run, swarm};
use test_support::attack::{Traffic, assert_survives};

/// Asserts that a step of the lesson stays serializable under the adversary. In every step, the nodes keep their state
/// in the lin-kv service. They therefore lose no data when they are killed, and send no messages to each other.
fn assert_step_survives(step: Strategy) {
    assert_survives(swarm(), Traffic::NoneBetweenNodes, |config| {
        run(config, step)
    });
}

#[test]
#[ignore = "a long search"]
fn raft_stays_serializable_despite_kills() {
    assert_survives(swarm(), Traffic::BetweenNodes, |config| {
        run(config, Strategy::Hardened)
    });
}

#[test]
#[ignore = "a long search"]
fn simple_strategy_stays_serializable_despite_kills() {
    assert_step_survives(Strategy::Simple);
}

#[test]
#[ignore = "a long search"]
fn whole_database_strategy_stays_serializable_despite_kills() {
    assert_step_survives(Strategy::Whole);
}
