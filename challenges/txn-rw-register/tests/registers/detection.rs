//! Tests that the functions in the `checks` module catch broken nodes. These functions supplement the workload's
//! checker, which misses some violations of the requested isolation level. The broken nodes are deliberately wrong
//! implementations from the lesson (README.md) and from the `mutants` module.

use eddy_harness::net::Latency;
use eddy_harness::simulation::{Load, Simulation, WarningKind, for_each_seed, ms, secs};
use eddy_harness::workload;
use glomers::Context;
use txn_rw_register::{ROUND, Strategy};

use crate::checks::{final_state, find_fractured_reads, find_write_cycle};
use crate::load::{assert_checker_accepts, txn_load};
use crate::mutants::DirtyWrites;
use crate::transaction::Transactions;

/// The consistency model *monotonic atomic view* forbids partially visible transactions. However, when the workload's
/// checker tests this model, it looks only for violations of *read committed*. To be caught, a partially visible
/// transaction would have to write the same register twice. No transaction here does that, so the checker accepts the
/// run. Only `find_fractured_reads` reports the anomaly.
#[test]
fn partially_visible_transactions_are_detected() {
    for_each_seed(|seed| {
        let writing_txn =
            |value| format!("txn [[:r 0 nil] [:r 1 nil] [:w 0 {value}] [:w 1 {value}]]");
        let load = Load::of(workload::TxnRwRegister)
            .consistency_model("monotonic-atomic-view")
            .rate(100.0)
            .client(0, (1..=50).map(writing_txn))
            .client(1, ["txn [[:r 0 nil] [:r 1 nil]]"; 50]);
        let run = Simulation::new(seed)
            .nodes(2, |cx: &Context| Strategy::Writes.node(cx, ROUND))
            .latency(Latency::exponential(ms(50)))
            .run(load);
        run.assert_valid();
        // The workload's checker also accepts the run under the *read atomic* model.
        assert_checker_accepts(&run, "read-atomic");
        assert_ne!(
            find_fractured_reads(&Transactions::from_history(run.history())),
            [""; 0]
        );
    });
}

/// The workload's checker knows the order of two writes to a register only if the second writer read the first writer's
/// value. `find_write_cycle` needs no such read: it knows that a register's final value was written last.
#[test]
fn dirty_writes_are_detected() {
    for_each_seed(|seed| {
        // Use few registers, so that many transactions conflict. Allow few writes per register, so that a large share
        // of the writes are the last write to their register.
        let load = txn_load("read-uncommitted")
            .key_count(3)
            .max_writes_per_key(3)
            .max_txn_length(6);
        let run = Simulation::new(seed)
            .nodes(1, |_: &Context| DirtyWrites::default())
            .check_convergence()
            .run(load.rate(500.0).concurrency(10).time_limit(secs(8)));
        let transactions = Transactions::from_history(run.history());
        let state = final_state(&transactions).expect("all final reads of one node agree");
        assert_ne!(find_write_cycle(&transactions, &state), None);
        // Eddy's recovery check finds such a cycle too.
        let mut kinds = run.warnings().iter().map(|warning| warning.kind);
        assert!(kinds.any(|kind| kind == WarningKind::DirtyWrite));
    });
}
