//! Tests that shrinking preserves the cause of a failure. Shrinking reduces a failing run to a smaller run that still
//! fails. The failing runs come from *mutants*, which are deliberately broken nodes.

use eddy_harness::seed::Seed;
use eddy_harness::simulation::shrink;

use crate::fault_profile::FaultProfile;
use crate::suite::MutantSuite;
use crate::table::ALL_SUITES;
use crate::{broadcast, g_set};

/// Picks the first mutant that fails under partitions, and shrinks a failing run of that mutant. Asserts that a
/// partition still drops messages in the shrunk run.
fn assert_partition_is_kept(suite: &MutantSuite) {
    let index = suite
        .mutants
        .iter()
        .position(|mutant| mutant.profile == FaultProfile::Partitions)
        .expect("a mutant fails under partitions");
    let shrunk_run = suite
        .smallest_failing_run(index)
        .expect("the mutant is rejected");
    let explanation = shrunk_run.results().explanation().unwrap_or_default();
    assert!(
        shrunk_run.net().dropped > 0,
        "the shrunk run has no partition: {explanation}"
    );
}

#[test]
fn shrunk_broadcast_run_keeps_its_partition() {
    assert_partition_is_kept(&broadcast::SUITE);
}

#[test]
fn shrunk_g_set_run_keeps_its_partition() {
    assert_partition_is_kept(&g_set::SUITE);
}

#[test]
#[ignore = "shrinks a run of every workload"]
fn clients_keep_their_contract_in_shrunk_runs() {
    for suite in ALL_SUITES {
        let mutant = &suite.mutants[0];
        let shrunk_run = (0..20)
            .find_map(|seed| shrink(30, || (mutant.run)(mutant.profile, Seed(seed))))
            .expect("the mutant is rejected");
        test_support::contract::assert_kept(&shrunk_run);
    }
}
