//! Tests the checker for list-append transactions. `[:append x 1]` appends 1 to the list at key
//! `x`, and `[:r x [1 2]]` is a read of `x` that returned `[1 2]`. By default, a transaction
//! commits. The prefix `fail` marks an aborted transaction, and `info` marks one whose outcome is
//! unknown.

use expect_test::expect;

use super::super::testing::{assert_reports, concurrent, models};
use super::check;
use crate::check::txn::TxnAnalysis;
use crate::check::{Analysis, Verdict};
use crate::history::History;

mod models;

fn check_under(model: &str, history: &History) -> TxnAnalysis {
    check(history, &models(&[model]))
}

/// Runs the serializability checker on `txns`, which are all concurrent. Asserts that the checker
/// reports exactly `anomalies`.
#[track_caller]
fn assert_anomalies(txns: &[&str], anomalies: &[&str]) {
    assert_reports(&check_under("serializable", &concurrent(txns)), anomalies);
}

#[test]
fn dirty_writes_are_g0() {
    let t1 = "[[:append x 1] [:append y 1]]";
    let t2 = "[[:append x 2] [:append y 2]]";
    assert_anomalies(&[t1, t2, "[[:r x [1 2]]]", "[[:r y [2 1]]]"], &["G0"]);
    assert_anomalies(&[t1, t2, "[[:r x [1 2]]]", "[[:r y [1 2]]]"], &[]);
}

#[test]
fn circular_information_flow_is_g1c() {
    assert_anomalies(
        &["[[:append x 1] [:r y [1]]]", "[[:append y 1] [:r x [1]]]"],
        &["G1c"],
    );
    assert_anomalies(
        &["[[:append x 1] [:r y [1]]]", "[[:append y 1] [:r x nil]]"],
        &[],
    );
}

#[test]
fn read_skew_is_g_single() {
    let write = "[[:append x 1] [:append y 1]]";
    assert_anomalies(&[write, "[[:r x [1]] [:r y nil]]"], &["G-single-item"]);
    assert_anomalies(&[write, "[[:r x [1]] [:r y [1]]]"], &[]);
    assert_anomalies(&[write, "[[:r x nil] [:r y nil]]"], &[]);
}

#[test]
fn long_fork_is_g_nonadjacent() {
    let writes = ["[[:append x 1]]", "[[:append y 1]]"];
    let fork = ["[[:r x [1]] [:r y nil]]", "[[:r x nil] [:r y [1]]]"];
    assert_anomalies(
        &[writes[0], writes[1], fork[0], fork[1]],
        &["G-nonadjacent-item"],
    );
    assert_anomalies(
        &[writes[0], writes[1], fork[0], "[[:r x [1]] [:r y [1]]]"],
        &[],
    );
}

#[test]
fn write_skew_is_g2_and_allowed_under_snapshot_isolation() {
    let skew = ["[[:r x nil] [:append y 1]]", "[[:r y nil] [:append x 1]]"];
    assert_anomalies(&skew, &["G2-item"]);
    assert_anomalies(
        &["[[:r x nil] [:append y 1]]", "[[:r y [1]] [:append x 1]]"],
        &[],
    );
    let snapshot_analysis = check_under("snapshot-isolation", &concurrent(&skew));
    assert_reports(&snapshot_analysis, &[]);
    // The analysis also reports on models that the test did not ask about. `boundary().not` lists
    // the weakest models that the history violates.
    assert!(snapshot_analysis.boundary().not.contains("repeatable-read"));
}

#[test]
fn lost_update_is_also_read_skew() {
    let first = "[[:r x nil] [:append x 1]]";
    let final_read = "[[:r x [1 2]]]";
    assert_anomalies(
        &[first, "[[:r x nil] [:append x 2]]", final_read],
        &["G-single-item", "lost-update"],
    );
    assert_anomalies(&[first, "[[:r x [1]] [:append x 2]]", final_read], &[]);
}

#[test]
fn lost_update_requires_read_before_write() {
    let first = "[[:r x nil] [:append x 1]]";
    let write_then_read = check_under(
        "cursor-stability",
        &concurrent(&[first, "[[:append x 2] [:r x nil]]"]),
    );
    assert!(!write_then_read.anomaly_types().contains(&"lost-update"));
    // Here a second append follows the read, so the read does come before a write.
    let second = "[[:append x 2] [:r x nil] [:append x 3]]";
    let with_later_append = check_under("cursor-stability", &concurrent(&[first, second]));
    assert!(with_later_append.anomaly_types().contains(&"lost-update"));
}

#[test]
fn g1a_requires_write_that_definitely_failed() {
    // These two transactions add an edge to the dependency graph. Without any edge, the checker
    // would report `empty-transaction-graph`.
    let others = ["[[:append y 1]]", "[[:r y [1]]]"];
    assert_anomalies(
        &[&others[..], &["fail [[:append x 1]]", "[[:r x [1]]]"]].concat(),
        &["G1a"],
    );
    assert_anomalies(
        &[&others[..], &["info [[:append x 1]]", "[[:r x [1]]]"]].concat(),
        &[],
    );
}

#[test]
fn intermediate_read_is_g1b() {
    let write = "[[:append x 1] [:append x 2]]";
    assert_anomalies(&[write, "[[:r x [1]]]"], &["G-single-item", "G1b"]);
    assert_anomalies(&[write, "[[:r x [1 2]]]"], &[]);
    assert_anomalies(
        &["[[:append x 1] [:r x [1]] [:append x 2]]", "[[:r x [1 2]]]"],
        &[],
    );
}

#[test]
fn append_after_failed_append_is_dirty_update() {
    let read = "[[:r x [1 2 3]]]";
    let [one, two, three] = ["[[:append x 1]]", "[[:append x 2]]", "[[:append x 3]]"];
    let as_failed = |txn| format!("fail {txn}");
    assert_anomalies(
        &[one, &as_failed(two), three, read],
        &["G1a", "dirty-update"],
    );
    assert_anomalies(&[one, two, &as_failed(three), read], &["G1a"]);
    assert_anomalies(&[one, two, three, read], &[]);
}

#[test]
fn duplicate_element_is_detected() {
    assert_anomalies(
        &["[[:append x 1]]", "[[:r x [1 1]]]"],
        &["duplicate-elements"],
    );
    assert_anomalies(&["[[:append x 1]]", "[[:r x [1]]]"], &[]);
}

#[test]
fn diverging_reads_are_reported_as_incompatible_order() {
    let appends = ["[[:append x 1]]", "[[:append x 2]]"];
    let [a, b] = appends;
    assert_anomalies(
        &[a, b, "[[:r x [1]]]", "[[:r x [2 1]]]"],
        &["incompatible-order"],
    );
    assert_anomalies(&[a, b, "[[:r x [2]]]", "[[:r x [2 1]]]"], &[]);
}

#[test]
fn reading_own_later_append_is_future_read() {
    assert_anomalies(
        &["[[:r x [1]] [:append x 1]]"],
        &["empty-transaction-graph", "future-read"],
    );
    assert_anomalies(&["[[:append x 1] [:r x [1]]]", "[[:r x [1]]]"], &[]);
}

#[test]
fn internal_inconsistency_is_detected() {
    let initial_write = "[[:append x 1]]";
    assert_anomalies(
        &[initial_write, "[[:r x [1]] [:append x 2] [:r x [1]]]"],
        &["internal"],
    );
    assert_anomalies(
        &[initial_write, "[[:r x [1]] [:append x 2] [:r x [1 2]]]"],
        &[],
    );
    // A transaction that has not read a list yet does not know how the list begins. But the list
    // must end with the transaction's own appends.
    assert_anomalies(
        &[initial_write, "[[:append x 2] [:r x [1]]]"],
        &["internal"],
    );
    assert_anomalies(&[initial_write, "[[:append x 2] [:r x [1 2]]]"], &[]);
    // If one transaction reads a key twice and gets different lists, the checker also reports read
    // skew (G-single).
    assert_anomalies(
        &[initial_write, "[[:r x nil] [:r x [1]]]"],
        &["G-single-item", "internal"],
    );
}

#[test]
fn unread_appends_are_ordered_last() {
    // No read returns the value 2, so the transaction `second` must come after every read of x. But
    // `skewed_reads` reads x and also sees what `second` appended to y. This is read skew.
    let first = "[[:append x 1]]";
    let second = "[[:append x 2] [:append y 1]]";
    let skewed_reads = "[[:r x [1]] [:r y [1]]]";
    let consistent_reads = "[[:r x [1]] [:r y nil]]";
    assert_anomalies(&[first, second, skewed_reads], &["G-single-item"]);
    assert_anomalies(&[first, second, consistent_reads], &[]);
}

#[test]
fn verdict_is_unknown_if_transactions_share_no_key() {
    let analysis = check_under(
        "serializable",
        &concurrent(&["[[:append x 1]]", "[[:append y 1]]"]),
    );
    assert_eq!(analysis.verdict(), Verdict::Unknown);
    let results = expect![[r#"
        {:also-not #{},
         :anomalies {:empty-transaction-graph true},
         :anomaly-types (:empty-transaction-graph),
         :not #{},
         :valid? :unknown}"#]];
    results.assert_eq(&format!("{:#}", analysis.to_edn()));
}

#[test]
fn unwritten_element_makes_verdict_unknown_if_reads_agree() {
    // No transaction appends 7. Maelstrom's checker crashes on this history, and Maelstrom then
    // reports the verdict `unknown`. This checker gives the same verdict.
    let agreeing_reads = check_under(
        "serializable",
        &concurrent(&["[[:append x 1]]", "[[:r x [1 7]]]"]),
    );
    assert_eq!(agreeing_reads.verdict(), Verdict::Unknown);
    assert!(agreeing_reads.aborts_run());
    let expected = expect!["nobody appended 7 to key x, which was read as [1 7]"];
    expected.assert_eq(&agreeing_reads.explanation().expect("an explanation"));

    // If the reads also disagree about the order, the history is invalid.
    let conflicting_reads = concurrent(&["[[:append x 1]]", "[[:r x [1 7]]]", "[[:r x [7 1]]]"]);
    let conflicting_reads = check_under("serializable", &conflicting_reads);
    assert_eq!(conflicting_reads.verdict(), Verdict::Invalid);
    assert!(
        conflicting_reads
            .anomaly_types()
            .contains(&"incompatible-order")
    );
}

#[test]
fn malformed_transaction_makes_verdict_unknown() {
    for txn in ["[[:w x 1]]", "[[:r x]]", "[[:r x 5]]"] {
        let analysis = check_under("serializable", &concurrent(&[txn]));
        assert_eq!(analysis.verdict(), Verdict::Unknown, "{txn}");
    }
}

/// The lost update also forms a G-single cycle. The explanation lists that anomaly by name, but
/// does not show the cycle.
#[test]
fn explanation_describes_lost_update_but_not_its_cycle() {
    let history = concurrent(&[
        "[[:r x nil] [:append x 1]]",
        "[[:r x nil] [:append x 2]]",
        "[[:r x [1 2]]]",
    ]);
    let text = check_under("repeatable-read", &history)
        .explanation()
        .expect("an explanation");
    expect![[r#"
        lost-update: several transactions overwrote the same version
          each of these read key x as nothing and then wrote it:
          read key x: nothing, append 1 to key x (operation 3)
          read key x: nothing, append 2 to key x (operation 4)
        also found: G-single-item"#]]
    .assert_eq(&text);
}
