//! Tests two election strategies against the *adversary*, a nemesis that watches the traffic and attacks the current
//! leader. `Strategy::Hardened` is correct, and `Strategy::Majority` has a known bug that can cause split brain.
//!
//! The clusters and faults come from a *swarm*, a generator of random test configurations.

use eddy_harness::simulation::{FaultKind, ms};

use crate::cluster::{Strategy, analysis};
use crate::swarm::{run, swarm};
use test_support::attack::{Traffic, assert_adversary_finds_bug, assert_survives, has_anomaly};

#[test]
#[ignore = "a long search"]
fn lease_strategy_has_no_split_brain_even_if_nodes_are_killed() {
    assert_survives(swarm(), Traffic::BetweenNodes, |config| {
        let run = run(config, Strategy::Hardened);
        run.assert_safe();
        // `split_brain` returns the total time during which there were two leaders.
        assert_eq!(analysis(&run).split_brain(), ms(0));
        run
    });
}

#[test]
#[ignore = "a long search"]
fn adversary_finds_split_brain_in_majority_strategy() {
    assert_adversary_finds_bug(swarm().without(&[FaultKind::Kill]), |config| {
        let run = run(config, Strategy::Majority);
        has_anomaly(&run) && analysis(&run).split_brain() > ms(0)
    });
}
