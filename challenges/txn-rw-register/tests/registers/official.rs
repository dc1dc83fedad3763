//! Runs Fly.io's challenges 6a to 6c with their official test options, and checks the results against this project's
//! performance targets.

use eddy_harness::nemesis::{Fault, Partition};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, Simulation, for_seeds, secs};

use crate::checks::find_lost_writes;
use crate::load::{
    CLOCK_TOLERANCE, analysis, assert_checker_accepts, assert_read_atomic, node, txn_load,
};

/// Runs the official load: two clients per node, and 1,000 transactions per second in total. `model` is the consistency
/// model to check.
fn run_official_load(seed: Seed, nodes: usize, has_partition: bool, model: &str) -> Run {
    let mut simulation = Simulation::new(seed).nodes(nodes, node);
    if has_partition {
        // Split the cluster into halves. With only two nodes, the other kinds of partition would not cut any link.
        simulation = simulation.nemesis(Partition::halves().every(secs(5)));
    }
    let load = txn_load(model).rate(1000.0).concurrency(2 * nodes);
    let run = simulation.run(load.time_limit(secs(20)));
    assert_eq!(run.ok_fraction(), 1.0);
    // Expect about 40,000 history entries: two for each of the 20,000 transactions. The bound leaves a margin.
    assert!(run.history().len() > 30_000, "too few transactions");
    run
}

/// Challenge 6a requires only read uncommitted. However, a single node executes transactions one at a time, so its
/// histories are strictly serializable.
#[test]
fn single_node_is_strictly_serializable() {
    for_seeds(1, |seed| {
        let run = run_official_load(seed, 1, false, "strict-serializable");
        assert_read_atomic(&run);
        assert_eq!(run.messages_per_op(), 0.0);
    });
}

/// Challenge 6b has one test without partitions and one with partitions. This is the test without partitions.
#[test]
fn two_nodes_converge_within_the_message_budget() {
    for_seeds(1, |seed| {
        let run = run_official_load(seed, 2, false, "read-uncommitted");
        let (transactions, state) = assert_read_atomic(&run);
        assert_eq!(
            find_lost_writes(&transactions, &state, CLOCK_TOLERANCE),
            [""; 0]
        );
        assert!(run.messages_per_op() > 0.0);
        assert!(run.messages_per_op() <= 0.05, "{}", run.messages_per_op());
    });
}

/// The partition tests of challenge 6b (read uncommitted) and challenge 6c (read committed) differ only in their
/// consistency model, so one run serves for both. Two stronger models hold too.
#[test]
fn partition_affects_neither_availability_nor_atomicity() {
    for_seeds(1, |seed| {
        let run = run_official_load(seed, 2, true, "read-committed");
        let (transactions, state) = assert_read_atomic(&run);
        assert!(run.net().dropped > 0, "the partition dropped no messages");
        assert!(run.messages_per_op() <= 0.1, "{}", run.messages_per_op());
        assert_checker_accepts(&run, "read-uncommitted");
        assert_checker_accepts(&run, "monotonic-atomic-view");
        // In this test, each client stays with one node, so session guarantees such as read-your-writes also hold.
        assert_checker_accepts(&run, "strong-session-read-committed");
        assert_eq!(
            find_lost_writes(&transactions, &state, CLOCK_TOLERANCE),
            [""; 0]
        );
    });
}

/// No system that stays available during a partition can prevent lost updates or write skew (`G2-item`). This test
/// shows that both anomalies occur, and that the checker detects them.
#[test]
fn lost_updates_and_write_skew_are_possible() {
    for_seeds(1, |seed| {
        let load = txn_load("monotonic-atomic-view")
            .rate(1000.0)
            .concurrency(4)
            .time_limit(secs(3));
        let run = Simulation::new(seed)
            .nodes(2, node)
            .nemesis(Partition::halves().between(secs(1), secs(2)))
            .run(load);
        assert_eq!(run.ok_fraction(), 1.0);
        let anomaly_types = analysis(&run, "serializable").anomaly_types();
        assert!(anomaly_types.contains(&"lost-update"), "{anomaly_types:?}");
        assert!(anomaly_types.contains(&"G2-item"), "{anomaly_types:?}");
    });
}
