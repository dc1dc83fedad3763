//! Tests the additional checks in module `checks`. They must catch broken nodes even if the workload's checker
//! accepts those nodes at the requested isolation level. Some steps of the lesson also serve as broken nodes.

use eddy_bench::net::Latency;
use eddy_bench::simulation::{Load, Simulation, for_each_seed, ms, secs};
use eddy_bench::workload;
use glomers::Context;
use txn_rw_register::Variant;

use crate::checks::{final_state, find_fractured_reads, find_write_cycle};
use crate::load::{assert_model, txn_load};
use crate::mutants::DirtyWrites;
use crate::transaction::Transactions;

/// When the workload's checker is asked for monotonic atomic view, it looks only for the anomalies that read committed
/// forbids. It therefore detects a partially visible transaction only if that transaction writes a register twice. The
/// transactions here never do, so the checker accepts the run, and only `find_fractured_reads` reports it.
#[test]
fn partial_transactions_are_detected() {
    for_each_seed(|seed| {
        let write = |value| format!("txn [[:r 0 nil] [:r 1 nil] [:w 0 {value}] [:w 1 {value}]]");
        let load = Load::of(workload::TxnRwRegister)
            .consistency_model("monotonic-atomic-view")
            .rate(100.0)
            .client(0, (1..=50).map(write))
            .client(1, ["txn [[:r 0 nil] [:r 1 nil]]"; 50]);
        let run = Simulation::new(seed)
            .nodes(2, |cx: &Context| Variant::Writes.node(cx))
            .latency(Latency::exponential(ms(50)))
            .run(load);
        run.assert_valid();
        assert_model(&run, "read-atomic");
        assert_ne!(
            find_fractured_reads(&Transactions::from_history(run.history())),
            [""; 0]
        );
    });
}

/// The workload's checker can order two writes to a register only if the second writer read the first value.
/// `find_write_cycle` uses the final state instead.
#[test]
fn dirty_writes_are_detected() {
    for_each_seed(|seed| {
        // Use few registers and few writes to each, so that many transactions conflict and many writes are the last one
        // to their register.
        let load = txn_load("read-uncommitted").key_count(3);
        let load = load.max_writes_per_key(3).max_txn_length(6);
        let run = Simulation::new(seed)
            .nodes(1, |_: &Context| DirtyWrites::default())
            .run(load.rate(500.0).concurrency(10).time_limit(secs(8)));
        let transactions = Transactions::from_history(run.history());
        let state = final_state(&transactions).expect("all final reads of one node agree");
        assert_ne!(find_write_cycle(&transactions, &state), None);
    });
}
