//! Tests the simple solution, `Strategy::Simple`.
//!
//! The first argument of `for_seeds` and `for_each` is the default number of seeds. To run more seeds, set
//! `EDDY_SEEDS`, for example to 200.

use eddy_harness::nemesis::{Fault, Partition};
use eddy_harness::simulation::{FaultKind, Simulation, Swarm, for_seeds, ms, secs};
use eddy_harness::workload;
use glomers::{AnyNode, Context};
use txn_rw_register::{ROUND, Strategy};

use crate::checks::find_lost_writes;
use crate::load::{
    CLOCK_TOLERANCE, assert_checker_accepts, assert_no_partial_transactions, assert_read_atomic,
    txn_load,
};

fn node(cx: &Context) -> glomers::Result<AnyNode> {
    Strategy::Simple.node(cx, ROUND)
}

/// Strict serializability implies that a transaction reads its own writes, so this test covers that property too.
#[test]
fn single_node_is_strictly_serializable() {
    for_seeds(1, |seed| {
        let load = txn_load("read-uncommitted").rate(200.0).concurrency(2);
        let run = Simulation::new(seed)
            .nodes(1, node)
            .run(load.time_limit(secs(3)));
        assert_read_atomic(&run);
        assert_checker_accepts(&run, "strict-serializable");
    });
}

#[test]
fn replicas_converge_on_the_last_write_after_a_partition() {
    for_seeds(1, |seed| {
        let load = txn_load("read-committed").rate(1000.0).concurrency(4);
        let run = Simulation::new(seed)
            .nodes(2, node)
            .nemesis(Partition::halves().between(secs(1), secs(3)))
            .run(load.time_limit(secs(4)));
        let (transactions, final_state) = assert_read_atomic(&run);
        assert_eq!(
            find_lost_writes(&transactions, &final_state, CLOCK_TOLERANCE),
            [""; 0]
        );
        assert!(run.net().dropped > 0, "the partition dropped no messages");
        assert_eq!(run.ok_fraction(), 1.0);
        assert!(run.messages_per_op() <= 0.1, "{}", run.messages_per_op());
    });
}

#[test]
fn reads_are_atomic_under_random_non_crash_faults() {
    let swarm = Swarm::of(workload::TxnRwRegister)
        .rate(50.0..=150.0)
        .latency_up_to(ms(200))
        .without(&[FaultKind::Kill]);
    swarm.for_each(3, |config| {
        // `load_like` copies the random configuration's concurrency, rate and duration into the load.
        let load = config.load_like(txn_load("monotonic-atomic-view"));
        let simulation = config.simulation().nodes(config.nodes, node);
        assert_no_partial_transactions(&simulation.run(load));
    });
}
