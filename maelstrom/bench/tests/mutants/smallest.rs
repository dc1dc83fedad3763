//! Tests that shrinking a mutant's run preserves the cause of its failure.

use crate::specimens::MutantSuite;
use crate::world::FaultProfile;
use crate::{broadcast, g_set};

/// Asserts that a mutant that fails under partitions still has a partition in its smallest run.
fn assert_partition_is_kept(suite: &MutantSuite) {
    let mut mutants = suite.mutants.iter();
    let number = mutants.position(|mutant| mutant.profile == FaultProfile::Partitions);
    let number = number.expect("a mutant fails in partitions");
    let smallest = suite.smallest(number).expect("it is rejected");
    let cause = smallest.results().explanation().unwrap_or_default();
    assert!(smallest.net().dropped > 0, "without a partition: {cause}");
}

#[test]
fn smallest_run_of_a_broadcast_that_sends_once_has_a_partition() {
    assert_partition_is_kept(&broadcast::SUITE);
}

#[test]
fn smallest_run_of_a_set_that_is_sent_once_has_a_partition() {
    assert_partition_is_kept(&g_set::SUITE);
}
