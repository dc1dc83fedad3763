use expect_test::expect;

use super::super::testing::{assert_finds, concurrent, models, sequential};
use super::check;
use crate::check::txn::TxnAnalysis;
use crate::check::{Analysis, Verdict};
use crate::history::History;

fn check_under(model: &str, history: &History) -> TxnAnalysis {
    check(history, &models(&[model]))
}

/// Asserts that concurrent transactions have exactly these anomalies under serializability.
#[track_caller]
fn assert_anomalies(txns: &[&str], anomalies: &[&str]) {
    assert_finds(&check_under("serializable", &concurrent(txns)), anomalies);
}

#[test]
fn circular_information_flow_is_a_g1c() {
    assert_anomalies(&["[[:w x 1] [:r y 1]]", "[[:w y 1] [:r x 1]]"], &["G1c"]);
    assert_anomalies(&["[[:w x 1] [:r y 1]]", "[[:w y 1] [:r x nil]]"], &[]);
}

#[test]
fn read_skew_is_a_g_single() {
    let write = "[[:w x 1] [:w y 1]]";
    assert_anomalies(&[write, "[[:r x 1] [:r y nil]]"], &["G-single-item"]);
    assert_anomalies(&[write, "[[:r x 1] [:r y 1]]"], &[]);
}

#[test]
fn a_read_before_a_write_orders_the_two_versions() {
    let (first, second) = ("[[:w x 1]]", "[[:r x 1] [:w x 2] [:w y 1]]");
    assert_anomalies(&[first, second, "[[:r x 1] [:r y 1]]"], &["G-single-item"]);
    // A blind write may be ordered before or after the first write.
    assert_anomalies(&[first, "[[:w x 2] [:w y 1]]", "[[:r x 1] [:r y 1]]"], &[]);
}

#[test]
fn a_long_fork_is_nonadjacent() {
    let writes = ["[[:w x 1]]", "[[:w y 1]]"];
    let fork = ["[[:r x 1] [:r y nil]]", "[[:r x nil] [:r y 1]]"];
    assert_anomalies(
        &[writes[0], writes[1], fork[0], fork[1]],
        &["G-nonadjacent-item"],
    );
    assert_anomalies(&[writes[0], writes[1], fork[0], "[[:r x 1] [:r y 1]]"], &[]);
}

#[test]
fn write_skew_is_a_g2_which_snapshot_isolation_permits() {
    let skew = ["[[:r x nil] [:w y 1]]", "[[:r y nil] [:w x 1]]"];
    assert_anomalies(&skew, &["G2-item"]);
    assert_anomalies(&["[[:r x nil] [:w y 1]]", "[[:r y 1] [:w x 1]]"], &[]);
    assert_finds(&check_under("snapshot-isolation", &concurrent(&skew)), &[]);
}

#[test]
fn overwriting_one_version_twice_is_a_lost_update() {
    let first = "[[:r x nil] [:w x 1]]";
    assert_anomalies(
        &[first, "[[:r x nil] [:w x 2]]"],
        &["G2-item", "lost-update"],
    );
    assert_anomalies(&[first, "[[:r x 1] [:w x 2]]"], &[]);
}

#[test]
fn an_aborted_read_is_a_g1a_unless_the_outcome_is_unknown() {
    let other = "[[:w y 1]]";
    let reads = "[[:r y 1] [:r x 1]]";
    assert_anomalies(&["fail [[:w x 1]]", other, reads], &["G1a"]);
    assert_anomalies(&["info [[:w x 1]]", other, reads], &[]);
}

#[test]
fn an_intermediate_read_is_a_g1b() {
    let (write, other) = ("[[:w x 1] [:w x 2]]", "[[:w y 1]]");
    assert_anomalies(&[write, other, "[[:r y 1] [:r x 1]]"], &["G1b"]);
    assert_anomalies(&[write, other, "[[:r y 1] [:r x 2]]"], &[]);
}

#[test]
fn a_transaction_must_agree_with_itself() {
    let before = "[[:w x 1]]";
    assert_anomalies(&[before, "[[:r x 1] [:w x 2] [:r x 1]]"], &["internal"]);
    assert_anomalies(&[before, "[[:r x 1] [:w x 2] [:r x 2]]"], &[]);
    assert_anomalies(&[before, "[[:r x 1] [:r x nil]]"], &["internal"]);
    assert_anomalies(&[before, "[[:r x nil] [:r x 1]]"], &["internal"]);
    assert_anomalies(&[before, "[[:r x nil] [:r x nil]]"], &[]);
    assert_anomalies(&[before, "[[:r x nil] [:w x 2] [:r x 2]]"], &[]);
}

#[test]
fn cyclic_versions_are_an_anomaly_and_imply_no_order() {
    let cycle = ["[[:r x 2] [:w x 1]]", "[[:r x 1] [:w x 2]]"];
    assert_anomalies(&cycle, &["G1c", "cyclic-versions"]);
    assert_anomalies(&["[[:r x nil] [:w x 1]]", "[[:r x 1] [:w x 2]]"], &[]);

    // A version cycle also discards the inferred order of all other keys, except that their initial
    // versions come first.
    let lost = ["[[:w y 1]]", "[[:r y 1] [:w y 2]]", "[[:r y 1] [:w y 3]]"];
    assert_anomalies(&lost, &["G2-item", "lost-update"]);
    assert_anomalies(
        &[&lost[..], &cycle].concat(),
        &["G1c", "cyclic-versions", "lost-update"],
    );
}

#[test]
fn a_stale_read_contradicts_real_time_only() {
    let stale = sequential(&[(0, "[[:w x 1]]"), (1, "[[:r x nil]]")]);
    assert_finds(
        &check_under("strict-serializable", &stale),
        &["G-single-item-realtime"],
    );
    let fresh = sequential(&[(0, "[[:w x 1]]"), (1, "[[:r x 1]]")]);
    assert_finds(&check_under("strict-serializable", &fresh), &[]);
    assert_finds(&check_under("serializable", &stale), &[]);
}

#[test]
fn an_empty_graph_is_unknown_unless_dependencies_are_required() {
    let empty = check_under("serializable", &concurrent(&["[[:w x 1]]", "[[:w y 1]]"]));
    assert_eq!(empty.verdict(), Verdict::Unknown);
    assert_finds(
        &empty.with_dependencies_demanded(),
        &["empty-transaction-graph"],
    );
}

#[test]
fn writes_that_contradict_each_other_through_reads_are_a_g0() {
    let cross = [
        "[[:w x 1] [:r y 1] [:w y 2]]",
        "[[:w y 1] [:r x 1] [:w x 2]]",
    ];
    assert_finds(
        &check_under("read-uncommitted", &concurrent(&cross)),
        &["G0"],
    );
    let one_way = [cross[0], "[[:w y 1] [:r x nil] [:w x 2]]"];
    assert_finds(&check_under("read-uncommitted", &concurrent(&one_way)), &[]);
}

#[test]
fn results_of_a_valid_history_list_no_anomalies() {
    let valid = check_under("serializable", &concurrent(&["[[:w x 1]]", "[[:r x 1]]"]));
    expect![[r#"{:anomalies nil, :anomaly-types (), :valid? true}"#]]
        .assert_eq(&valid.to_edn().to_string());
}

#[test]
fn a_value_that_two_transactions_wrote_gives_no_verdict_once_it_is_read() {
    let writes = ["[[:w x 1]]", "[[:w x 1]]"];
    let read = check_under(
        "serializable",
        &concurrent(&[writes[0], writes[1], "[[:r x 1]]"]),
    );
    assert_eq!(read.verdict(), Verdict::Unknown);
    assert!(!read.aborts_run());
    let why =
        expect!["value 1 was read from key x, but several transactions wrote it: operations 3, 4"];
    why.assert_eq(&read.explanation().expect("an explanation"));
    assert_anomalies(&[writes[0], writes[1], "[[:r x nil]]"], &[]);
}

#[test]
fn a_value_that_nobody_wrote_causes_a_remark_but_no_anomaly() {
    let read = |value| concurrent(&["[[:w x 1]]", "[[:r x 1]]", value]);
    let analysis = check_under("serializable", &read("[[:r x 99]]"));
    assert_finds(&analysis, &[]);
    expect!["1 of 2 reads returned a value that no transaction wrote, such as value 99 from key x in operation 5; the isolation checker ignores these reads"]
        .assert_eq(&analysis.remarks().join("\n"));
    assert!(
        check_under("serializable", &read("[[:r x nil]]"))
            .remarks()
            .is_empty()
    );
}

#[test]
fn a_cycle_is_explained_link_by_link() {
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
