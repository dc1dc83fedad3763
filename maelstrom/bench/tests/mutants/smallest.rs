//! Tests that shrinking a mutant's run preserves the cause of its failure.

use crate::specimens::Specimens;
use crate::world::World;
use crate::{broadcast, g_set};

/// Asserts that a mutant that fails under partitions still has a partition in its smallest run.
fn assert_partition_is_kept(specimens: &Specimens) {
    let mut mutants = specimens.mutants.iter();
    let number = mutants.position(|mutant| mutant.world == World::Partitions);
    let number = number.expect("a mutant fails in partitions");
    let smallest = specimens.smallest(number).expect("it is rejected");
    let cause = smallest.results().explanation().unwrap_or_default();
    assert!(smallest.net().dropped > 0, "without a partition: {cause}");
}

#[test]
fn smallest_run_of_a_broadcast_that_sends_once_has_a_partition() {
    assert_partition_is_kept(&broadcast::SPECIMENS);
}

#[test]
fn smallest_run_of_a_set_that_is_sent_once_has_a_partition() {
    assert_partition_is_kept(&g_set::SPECIMENS);
}
