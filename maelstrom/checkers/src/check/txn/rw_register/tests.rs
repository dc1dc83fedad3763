//! Tests the checker for transactions on registers. `[:w x 1]` writes 1 to key `x`, and `[:r x 1]`
//! is a read of `x` that returned 1. A key's *version order* is the order in which its values were
//! written.

use expect_test::expect;

use super::super::testing::{assert_reports, concurrent, models, sequential};
use super::check;
use crate::check::txn::TxnAnalysis;
use crate::check::{Analysis, Verdict};
use crate::history::History;

fn check_under(model: &str, history: &History) -> TxnAnalysis {
    check(history, &models(&[model]))
}

/// Asserts that checking `txns` for serializability finds exactly `anomalies`. All transactions run
/// concurrently.
#[track_caller]
fn assert_anomalies(txns: &[&str], anomalies: &[&str]) {
    assert_reports(&check_under("serializable", &concurrent(txns)), anomalies);
}

#[test]
fn circular_information_flow_is_g1c() {
    assert_anomalies(&["[[:w x 1] [:r y 1]]", "[[:w y 1] [:r x 1]]"], &["G1c"]);
    assert_anomalies(&["[[:w x 1] [:r y 1]]", "[[:w y 1] [:r x nil]]"], &[]);
}

#[test]
fn read_skew_is_g_single() {
    let write = "[[:w x 1] [:w y 1]]";
    assert_anomalies(&[write, "[[:r x 1] [:r y nil]]"], &["G-single-item"]);
    assert_anomalies(&[write, "[[:r x 1] [:r y 1]]"], &[]);
}

#[test]
fn read_then_write_establishes_version_order() {
    let first = "[[:w x 1]]";
    let second = "[[:r x 1] [:w x 2] [:w y 1]]";
    assert_anomalies(&[first, second, "[[:r x 1] [:r y 1]]"], &["G-single-item"]);
    // Without the read of x, the write of 2 may be ordered before or after the write of 1.
    assert_anomalies(&[first, "[[:w x 2] [:w y 1]]", "[[:r x 1] [:r y 1]]"], &[]);
}

#[test]
fn long_fork_is_g_nonadjacent() {
    let writes = ["[[:w x 1]]", "[[:w y 1]]"];
    let fork = ["[[:r x 1] [:r y nil]]", "[[:r x nil] [:r y 1]]"];
    assert_anomalies(
        &[writes[0], writes[1], fork[0], fork[1]],
        &["G-nonadjacent-item"],
    );
    assert_anomalies(&[writes[0], writes[1], fork[0], "[[:r x 1] [:r y 1]]"], &[]);
}

#[test]
fn write_skew_is_g2_and_allowed_under_snapshot_isolation() {
    let skew = ["[[:r x nil] [:w y 1]]", "[[:r y nil] [:w x 1]]"];
    assert_anomalies(&skew, &["G2-item"]);
    assert_anomalies(&["[[:r x nil] [:w y 1]]", "[[:r y 1] [:w x 1]]"], &[]);
    assert_reports(&check_under("snapshot-isolation", &concurrent(&skew)), &[]);
}

#[test]
fn updating_the_same_version_twice_is_a_lost_update() {
    let first = "[[:r x nil] [:w x 1]]";
    assert_anomalies(
        &[first, "[[:r x nil] [:w x 2]]"],
        &["G2-item", "lost-update"],
    );
    assert_anomalies(&[first, "[[:r x 1] [:w x 2]]"], &[]);
}

#[test]
fn g1a_is_reported_only_if_the_write_definitely_failed() {
    let write_to_y = "[[:w y 1]]";
    let reads = "[[:r y 1] [:r x 1]]";
    assert_anomalies(&["fail [[:w x 1]]", write_to_y, reads], &["G1a"]);
    assert_anomalies(&["info [[:w x 1]]", write_to_y, reads], &[]);
}

#[test]
fn intermediate_read_is_g1b() {
    let write = "[[:w x 1] [:w x 2]]";
    let write_to_y = "[[:w y 1]]";
    assert_anomalies(&[write, write_to_y, "[[:r y 1] [:r x 1]]"], &["G1b"]);
    assert_anomalies(&[write, write_to_y, "[[:r y 1] [:r x 2]]"], &[]);
}

#[test]
fn internal_inconsistency_is_detected() {
    let initial_write = "[[:w x 1]]";
    assert_anomalies(
        &[initial_write, "[[:r x 1] [:w x 2] [:r x 1]]"],
        &["internal"],
    );
    assert_anomalies(&[initial_write, "[[:r x 1] [:w x 2] [:r x 2]]"], &[]);
    assert_anomalies(&[initial_write, "[[:r x 1] [:r x nil]]"], &["internal"]);
    assert_anomalies(&[initial_write, "[[:r x nil] [:r x 1]]"], &["internal"]);
    assert_anomalies(&[initial_write, "[[:r x nil] [:r x nil]]"], &[]);
    assert_anomalies(&[initial_write, "[[:r x nil] [:w x 2] [:r x 2]]"], &[]);
}

#[test]
fn version_cycle_is_reported_and_version_order_is_discarded() {
    let cycle = ["[[:r x 2] [:w x 1]]", "[[:r x 1] [:w x 2]]"];
    assert_anomalies(&cycle, &["G1c", "cyclic-versions"]);
    assert_anomalies(&["[[:r x nil] [:w x 1]]", "[[:r x 1] [:w x 2]]"], &[]);

    // If any key has a version cycle, the checker discards the inferred version order of all keys.
    // It then knows only that each key's initial version comes first. The G2 cycle in `lost_update`
    // depends on the inferred order of key y, so adding a version cycle on key x hides that G2.
    let lost_update = ["[[:w y 1]]", "[[:r y 1] [:w y 2]]", "[[:r y 1] [:w y 3]]"];
    assert_anomalies(&lost_update, &["G2-item", "lost-update"]);
    assert_anomalies(
        &[&lost_update[..], &cycle].concat(),
        &["G1c", "cyclic-versions", "lost-update"],
    );
}

#[test]
fn stale_read_violates_only_real_time_models() {
    let stale = sequential(&[(0, "[[:w x 1]]"), (1, "[[:r x nil]]")]);
    assert_reports(
        &check_under("strict-serializable", &stale),
        &["G-single-item-realtime"],
    );
    let fresh = sequential(&[(0, "[[:w x 1]]"), (1, "[[:r x 1]]")]);
    assert_reports(&check_under("strict-serializable", &fresh), &[]);
    assert_reports(&check_under("serializable", &stale), &[]);
}

/// The two transactions touch different keys, so the dependency graph has no edges.
#[test]
fn empty_graph_is_an_anomaly_only_if_dependencies_are_required() {
    let empty = check_under("serializable", &concurrent(&["[[:w x 1]]", "[[:w y 1]]"]));
    assert_eq!(empty.verdict(), Verdict::Unknown);
    assert_reports(
        &empty.with_dependencies_demanded(),
        &["empty-transaction-graph"],
    );
}

#[test]
fn write_cycle_inferred_from_reads_is_g0() {
    let write_cycle = [
        "[[:w x 1] [:r y 1] [:w y 2]]",
        "[[:w y 1] [:r x 1] [:w x 2]]",
    ];
    assert_reports(
        &check_under("read-uncommitted", &concurrent(&write_cycle)),
        &["G0"],
    );
    let one_way = [write_cycle[0], "[[:w y 1] [:r x nil] [:w x 2]]"];
    assert_reports(&check_under("read-uncommitted", &concurrent(&one_way)), &[]);
}

#[test]
fn valid_history_has_no_anomalies_in_results() {
    let valid = check_under("serializable", &concurrent(&["[[:w x 1]]", "[[:r x 1]]"]));
    expect![[r#"{:anomalies nil, :anomaly-types (), :valid? true}"#]]
        .assert_eq(&valid.to_edn().to_string());
}

#[test]
fn verdict_is_unknown_if_a_read_returns_a_value_written_twice() {
    let writes = ["[[:w x 1]]", "[[:w x 1]]"];
    let analysis = check_under(
        "serializable",
        &concurrent(&[writes[0], writes[1], "[[:r x 1]]"]),
    );
    assert_eq!(analysis.verdict(), Verdict::Unknown);
    assert!(!analysis.aborts_run());
    let expected =
        expect!["value 1 was read from key x, but several transactions wrote it: operations 3, 4"];
    expected.assert_eq(&analysis.explanation().expect("an explanation"));
    assert_anomalies(&[writes[0], writes[1], "[[:r x nil]]"], &[]);
}

/// A *remark* is a note for the user that does not affect the verdict.
#[test]
fn read_of_unwritten_value_is_a_remark_not_an_anomaly() {
    let history_with = |txn| concurrent(&["[[:w x 1]]", "[[:r x 1]]", txn]);
    let analysis = check_under("serializable", &history_with("[[:r x 99]]"));
    assert_reports(&analysis, &[]);
    expect!["1 of 2 reads returned a value that no transaction wrote, such as value 99 from key x in operation 5; the isolation checker ignores these reads"]
        .assert_eq(&analysis.remarks().join("\n"));
    assert!(
        check_under("serializable", &history_with("[[:r x nil]]"))
            .remarks()
            .is_empty()
    );
}

#[test]
fn cycle_explanation_covers_every_edge() {
    let history = sequential(&[(0, "[[:w x 1]]"), (1, "[[:r x nil] [:w x 2]]")]);
    let text = check_under("strict-serializable", &history)
        .explanation()
        .expect("an explanation");
    expect![[r#"
        G-single-item-realtime: a cycle with one anti-dependency
          T1: write 1 to key x (operation 1, process 0)
          T2: read key x: nothing, write 2 to key x (operation 3, process 1)
          T1 < T2 because T1 had ended at 0.010 s, before T2 began at 0.020 s;
          but T2 < T1 because T2 found key x empty, and did not see T1 write value 1: a contradiction"#]]
    .assert_eq(&text);
}
