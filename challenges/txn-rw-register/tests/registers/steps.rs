//! Tests what each step of the lesson achieves, and how it fails.

use eddy_bench::net::Latency;
use eddy_bench::seed::Seed;
use eddy_bench::simulation::{Run, Simulation, for_seeds, ms, secs};
use glomers::Context;
use txn_rw_register::Variant;

use crate::checks::{final_state, fractured_reads, writes_lost_to_older};
use crate::load::{TOLERANCE, analysis, assert_model, assert_read_atomic, transactions};
use crate::transaction::Transactions;

/// Runs a strategy with reordered messages and long transactions, which have many writes.
fn run(seed: Seed, nodes: usize, strategy: Variant) -> Run {
    let load = transactions("read-uncommitted").max_txn_length(8);
    let run = Simulation::new(seed)
        .nodes(nodes, move |cx: &Context| strategy.node(cx))
        .latency(Latency::exponential(ms(50)))
        .run(load.rate(200.0).concurrency(6).time_limit(secs(6)));
    run.assert_valid();
    assert_eq!(run.ok_fraction(), 1.0);
    run
}

/// Returns whether all nodes end with the same values.
fn converges(run: &Run) -> bool {
    final_state(&Transactions::of(run.history())).is_ok()
}

#[test]
fn local_step_is_correct_on_one_node_and_diverges_on_two() {
    let single_node_run = run(Seed(1), 1, Variant::Local);
    assert_model(&single_node_run, "strict-serializable");
    assert!(!converges(&run(Seed(1), 2, Variant::Local)));
}

#[test]
fn writes_step_exposes_partial_transactions() {
    for_seeds(1, |seed| {
        let run = run(seed, 3, Variant::Writes);
        let types = analysis(&run, "read-committed").anomaly_types();
        assert!(types.contains(&"G1b"), "{types:?}");
        assert_ne!(fractured_reads(&Transactions::of(run.history())), [""; 0]);
    });
}

#[test]
fn write_sets_are_seen_whole_but_nodes_end_with_different_values() {
    for_seeds(1, |seed| {
        let run = run(seed, 3, Variant::WriteSets);
        assert_model(&run, "read-committed");
        assert!(!converges(&run));
    });
}

#[test]
fn counters_let_earlier_writes_win_and_clocks_the_later_ones() {
    for_seeds(1, |seed| {
        for (step, later_write_wins) in [(Variant::Counters, false), (Variant::Clocks, true)] {
            let (transactions, state) = assert_read_atomic(&run(seed, 3, step));
            let writes_lost_to_older = writes_lost_to_older(&transactions, &state, TOLERANCE);
            assert_eq!(
                writes_lost_to_older.is_empty(),
                later_write_wins,
                "{step:?}: {writes_lost_to_older:?}"
            );
        }
    });
}

#[test]
fn rounds_send_less_than_a_third_of_the_messages_of_clocks() {
    let [clocks, rounds] = [Variant::Clocks, Variant::Rounds].map(|step| {
        let run = run(Seed(1), 2, step);
        assert_read_atomic(&run);
        run.messages_per_op()
    });
    assert!(rounds < clocks / 3.0, "{rounds} and {clocks}");
}
