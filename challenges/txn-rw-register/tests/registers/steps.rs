//! Tests what each step of the txn-rw-register lesson achieves, and how it fails. Each step is a `Strategy`.

use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, for_seeds, ms, secs};
use eddy_harness::workload;
use glomers::Context;
use txn_rw_register::{ROUND, Strategy};

use crate::checks::{final_state, find_fractured_reads, find_lost_writes};
use crate::load::{
    CLOCK_TOLERANCE, analysis, assert_checker_accepts, assert_read_atomic, txn_load,
};
use crate::transaction::Transactions;

/// Runs one step of the lesson in a simulation. Random latencies reorder the messages, and each transaction has up to
/// eight micro-operations.
fn run(seed: Seed, node_count: usize, step: Strategy) -> Run {
    let load = txn_load("read-uncommitted").max_txn_length(8);
    let run = Simulation::new(seed)
        .nodes(node_count, move |cx: &Context| step.node(cx, ROUND))
        .latency(Latency::exponential(ms(50)))
        .run(load.rate(200.0).concurrency(6).time_limit(secs(6)));
    run.assert_valid();
    assert_eq!(run.ok_fraction(), 1.0);
    run
}

/// Returns whether all nodes end with the same values.
fn converges(run: &Run) -> bool {
    final_state(&Transactions::from_history(run.history())).is_ok()
}

#[test]
fn unreplicated_store_is_correct_on_one_node_and_diverges_on_two() {
    let single_node_run = run(Seed(1), 1, Strategy::Local);
    assert_checker_accepts(&single_node_run, "strict-serializable");
    assert!(!converges(&run(Seed(1), 2, Strategy::Local)));
}

#[test]
fn replicating_each_write_separately_exposes_partial_transactions() {
    for_seeds(1, |seed| {
        let run = run(seed, 3, Strategy::Writes);
        let anomaly_types = analysis(&run, "read-committed").anomaly_types();
        assert!(anomaly_types.contains(&"G1b"), "{anomaly_types:?}");
        assert_ne!(
            find_fractured_reads(&Transactions::from_history(run.history())),
            [""; 0]
        );
    });
}

#[test]
fn replicating_write_sets_gives_read_committed_but_diverges() {
    for_seeds(1, |seed| {
        let run = run(seed, 3, Strategy::WriteSets);
        assert_checker_accepts(&run, "read-committed");
        assert!(!converges(&run));
    });
}

#[test]
fn later_write_wins_with_hybrid_clocks_but_not_with_counters() {
    for_seeds(1, |seed| {
        for (step, later_write_wins) in [(Strategy::Counters, false), (Strategy::Clocks, true)] {
            let (transactions, state) = assert_read_atomic(&run(seed, 3, step));
            // A write counts as lost if its key ends up with the value of an earlier write.
            let lost_writes = find_lost_writes(&transactions, &state, CLOCK_TOLERANCE);
            assert_eq!(
                lost_writes.is_empty(),
                later_write_wins,
                "{step:?}: {lost_writes:?}"
            );
        }
    });
}

/// `Clocks` replicates each transaction separately, whereas `Rounds` replicates transactions in periodic batches.
#[test]
fn batching_cuts_message_count_by_two_thirds() {
    let [unbatched_msgs_per_op, batched_msgs_per_op] =
        [Strategy::Clocks, Strategy::Hardened].map(|step| {
            let run = run(Seed(1), 2, step);
            assert_read_atomic(&run);
            run.messages_per_op()
        });
    assert!(
        batched_msgs_per_op < unbatched_msgs_per_op / 3.0,
        "{batched_msgs_per_op} and {unbatched_msgs_per_op}"
    );
}

#[test]
fn batching_makes_reads_stale_for_up_to_a_round() {
    for_seeds(2, |seed| {
        let run = |step: Strategy| {
            let load = Load::of(workload::TxnRwRegister).consistency_model("read-committed");
            Simulation::new(seed)
                .nodes(2, move |cx: &Context| step.node(cx, ROUND))
                .run(load.rate(1000.0).concurrency(4).time_limit(secs(2)))
        };
        assert_eq!(run(Strategy::Clocks).connected_latency(1.0), ms(0));
        // The maximum has no bound. A write can lose to an earlier one within the same tick of the wall clock, and
        // reads then miss it for good.
        let lag = run(Strategy::Simple).connected_latency(0.99);
        assert!(lag > ms(10) && lag <= ms(100), "{lag:?}");
    });
}
