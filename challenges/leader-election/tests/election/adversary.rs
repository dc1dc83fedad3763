//! Tests the solution and the steps of the lesson against the adversary.

use eddy_bench::simulation::{FaultKind, ms};

use crate::attack::{Traffic, assert_finds, assert_survives, has_anomaly};
use crate::cluster::{Strategy, analysis};
use crate::swarm::{run, swarm};

#[test]
fn lease_has_at_most_one_leader_despite_kills() {
    assert_survives(swarm(), Traffic::BetweenNodes, |config| {
        let run = run(config, Strategy::Lease);
        run.assert_safe();
        assert_eq!(analysis(&run).split_brain(), ms(0));
        run
    });
}

#[test]
fn split_brain_of_majority_is_found() {
    assert_finds(swarm().without(&[FaultKind::Kill]), |config| {
        let run = run(config, Strategy::Majority);
        has_anomaly(&run) && analysis(&run).split_brain() > ms(0)
    });
}
