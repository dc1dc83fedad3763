//! Shared test helpers that generate client load and check the results.

use std::time::Duration;

use eddy_harness::check::txn::{TxnAnalysis, rw_register};
use eddy_harness::check::{Analysis as _, Verdict};
use eddy_harness::generator::Invocation;
use eddy_harness::simulation::{Load, Run};
use eddy_harness::workload;
use glomers::Context;
use test_support::durability::without_disk;
use txn_rw_register::{ROUND, Strategy};

use crate::checks::{FinalState, final_state, find_fractured_reads, find_write_cycle};
use crate::transaction::{Transactions, txn_reading_all_registers};

/// The number of registers that clients read at the end of a run. Every test writes fewer registers than this, so the
/// reads see the entire state.
const FINAL_READ_KEY_COUNT: i64 = 2500;

/// Returns the client load for the txn-rw-register workload. The run will be checked against the consistency model
/// named `model`. At the end of the run, every client reads all registers (the *final reads*).
pub(crate) fn txn_load(model: &str) -> Load {
    let reads = Invocation::new("txn", txn_reading_all_registers(FINAL_READ_KEY_COUNT));
    Load::of(workload::TxnRwRegister)
        .consistency_model(model)
        .final_operation(reads.with("final?", true))
}

/// Returns a node that runs this crate's hardened solution with default options.
pub(crate) fn node(cx: &Context) -> glomers::Result<glomers::AnyNode> {
    Strategy::Hardened.node(without_disk(cx), ROUND)
}

/// Runs the workload's checker on the history of `run`, using the consistency model named `model`.
pub(crate) fn analysis(run: &Run, model: &str) -> TxnAnalysis {
    rw_register::check(run.history(), &[model.to_owned()])
}

/// Asserts that the workload's checker finds no violation of the consistency model named `model`.
pub(crate) fn assert_checker_accepts(run: &Run, model: &str) {
    let analysis = analysis(run, model);
    let explanation = || analysis.explanation().unwrap_or_default();
    assert_eq!(
        analysis.verdict(),
        Verdict::Valid,
        "{model}: {}",
        explanation()
    );
}

/// Asserts that a run satisfies read-atomic isolation, and that all nodes converged. Returns the run's transactions and
/// the final state of the registers.
pub(crate) fn assert_read_atomic(run: &Run) -> (Transactions, FinalState) {
    run.assert_valid();
    assert_checker_accepts(run, "read-atomic");
    let (transactions, state) = assert_no_partial_transactions(run);
    assert!(state.len() > 20, "hardly anything was written");
    (transactions, state)
}

/// Like [`assert_read_atomic`], but also accepts a run in which few or no transactions succeeded.
pub(crate) fn assert_no_partial_transactions(run: &Run) -> (Transactions, FinalState) {
    run.assert_safe();
    assert_eq!(run.protocol_violations(), 0);
    let read_atomic_analysis = analysis(run, "read-atomic");
    let explanation = || read_atomic_analysis.explanation().unwrap_or_default();
    assert_ne!(
        read_atomic_analysis.verdict(),
        Verdict::Invalid,
        "{}",
        explanation()
    );
    let transactions = Transactions::from_history(run.history());
    let state = final_state(&transactions).expect("the final reads agree");
    assert_eq!(find_write_cycle(&transactions, &state), None);
    assert_eq!(find_fractured_reads(&transactions), [""; 0]);
    (transactions, state)
}

/// The minimum gap between two writes for the tests to treat them as sequential rather than concurrent. It allows for
/// an error of 1 ms in each of three timestamps: the first write's completion time, the second write's invocation time,
/// and a node's wall clock reading.
pub(crate) const CLOCK_TOLERANCE: Duration = Duration::from_millis(3);
