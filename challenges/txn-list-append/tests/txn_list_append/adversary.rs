//! Runs the solution and the steps of the lesson against the adversary, a nemesis that watches the run and attacks the
//! node that acts as the leader. The clusters and faults come from a *swarm*, a generator of random test
//! configurations.

use txn_list_append::Strategy;

use crate::attack::{Traffic, assert_survives};
use crate::swarm::{run, swarm};

/// Asserts that a step of the lesson stays serializable under the adversary. The steps keep their state in lin-kv, so
/// they survive kills too.
fn assert_step_survives(step: Strategy) {
    assert_survives(swarm(), Traffic::NoneBetweenNodes, |config| {
        run(config, step)
    });
}

#[test]
fn raft_stays_serializable_despite_kills() {
    assert_survives(swarm(), Traffic::BetweenNodes, |config| {
        run(config, Strategy::Raft)
    });
}

#[test]
fn simple_strategy_stays_serializable_despite_kills() {
    assert_step_survives(Strategy::Simple);
}

#[test]
fn whole_database_strategy_stays_serializable_despite_kills() {
    assert_step_survives(Strategy::Whole);
}
