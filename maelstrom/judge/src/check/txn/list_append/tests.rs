use expect_test::expect;

use super::super::testing::{assert_finds, concurrent, models};
use super::check;
use crate::check::txn::TxnAnalysis;
use crate::check::{Analysis, Verdict};
use crate::history::History;

mod models;

fn check_under(model: &str, history: &History) -> TxnAnalysis {
    check(history, &models(&[model]))
}

/// Asserts that concurrent transactions have exactly these anomalies under serializability.
#[track_caller]
fn assert_anomalies(txns: &[&str], anomalies: &[&str]) {
    assert_finds(&check_under("serializable", &concurrent(txns)), anomalies);
}

#[test]
fn dirty_writes_are_a_g0() {
    let (t1, t2) = (
        "[[:append x 1] [:append y 1]]",
        "[[:append x 2] [:append y 2]]",
    );
    assert_anomalies(&[t1, t2, "[[:r x [1 2]]]", "[[:r y [2 1]]]"], &["G0"]);
    assert_anomalies(&[t1, t2, "[[:r x [1 2]]]", "[[:r y [1 2]]]"], &[]);
}

#[test]
fn circular_information_flow_is_a_g1c() {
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
fn read_skew_is_a_g_single() {
    let write = "[[:append x 1] [:append y 1]]";
    assert_anomalies(&[write, "[[:r x [1]] [:r y nil]]"], &["G-single-item"]);
    assert_anomalies(&[write, "[[:r x [1]] [:r y [1]]]"], &[]);
    assert_anomalies(&[write, "[[:r x nil] [:r y nil]]"], &[]);
}

#[test]
fn a_long_fork_is_nonadjacent() {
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
fn write_skew_is_a_g2_which_snapshot_isolation_permits() {
    let skew = ["[[:r x nil] [:append y 1]]", "[[:r y nil] [:append x 1]]"];
    assert_anomalies(&skew, &["G2-item"]);
    assert_anomalies(
        &["[[:r x nil] [:append y 1]]", "[[:r y [1]] [:append x 1]]"],
        &[],
    );
    let permitted = check_under("snapshot-isolation", &concurrent(&skew));
    assert_finds(&permitted, &[]);
    assert!(permitted.boundary().not.contains("repeatable-read"));
}

#[test]
fn a_lost_update_is_also_a_read_skew() {
    let first = "[[:r x nil] [:append x 1]]";
    let seen = "[[:r x [1 2]]]";
    assert_anomalies(
        &[first, "[[:r x nil] [:append x 2]]", seen],
        &["G-single-item", "lost-update"],
    );
    assert_anomalies(&[first, "[[:r x [1]] [:append x 2]]", seen], &[]);
}

#[test]
fn only_a_read_before_the_write_can_lose_an_update() {
    let first = "[[:r x nil] [:append x 1]]";
    let blind = check_under(
        "cursor-stability",
        &concurrent(&[first, "[[:append x 2] [:r x nil]]"]),
    );
    assert!(!blind.anomaly_types().contains(&"lost-update"));
    let second = "[[:append x 2] [:r x nil] [:append x 3]]";
    let updated = check_under("cursor-stability", &concurrent(&[first, second]));
    assert!(updated.anomaly_types().contains(&"lost-update"));
}

#[test]
fn an_aborted_read_is_a_g1a_unless_the_outcome_is_unknown() {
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
fn an_intermediate_read_is_a_g1b() {
    let write = "[[:append x 1] [:append x 2]]";
    assert_anomalies(&[write, "[[:r x [1]]]"], &["G-single-item", "G1b"]);
    assert_anomalies(&[write, "[[:r x [1 2]]]"], &[]);
    assert_anomalies(
        &["[[:append x 1] [:r x [1]] [:append x 2]]", "[[:r x [1 2]]]"],
        &[],
    );
}

#[test]
fn an_append_after_a_failed_one_is_a_dirty_update() {
    let read = "[[:r x [1 2 3]]]";
    let [one, two, three] = ["[[:append x 1]]", "[[:append x 2]]", "[[:append x 3]]"];
    let fails = |txn| format!("fail {txn}");
    assert_anomalies(&[one, &fails(two), three, read], &["G1a", "dirty-update"]);
    assert_anomalies(&[one, two, &fails(three), read], &["G1a"]);
    assert_anomalies(&[one, two, three, read], &[]);
}

#[test]
fn an_element_in_a_list_twice_is_a_duplicate() {
    assert_anomalies(
        &["[[:append x 1]]", "[[:r x [1 1]]]"],
        &["duplicate-elements"],
    );
    assert_anomalies(&["[[:append x 1]]", "[[:r x [1]]]"], &[]);
}

#[test]
fn lists_that_are_not_prefixes_of_each_other_are_incompatible() {
    let appends = ["[[:append x 1]]", "[[:append x 2]]"];
    let [a, b] = appends;
    assert_anomalies(
        &[a, b, "[[:r x [1]]]", "[[:r x [2 1]]]"],
        &["incompatible-order"],
    );
    assert_anomalies(&[a, b, "[[:r x [2]]]", "[[:r x [2 1]]]"], &[]);
}

#[test]
fn a_read_of_own_later_appends_is_a_future_read() {
    assert_anomalies(
        &["[[:r x [1]] [:append x 1]]"],
        &["empty-transaction-graph", "future-read"],
    );
    assert_anomalies(&["[[:append x 1] [:r x [1]]]", "[[:r x [1]]]"], &[]);
}

#[test]
fn a_transaction_must_agree_with_itself() {
    let before = "[[:append x 1]]";
    assert_anomalies(
        &[before, "[[:r x [1]] [:append x 2] [:r x [1]]]"],
        &["internal"],
    );
    assert_anomalies(&[before, "[[:r x [1]] [:append x 2] [:r x [1 2]]]"], &[]);
    // Before its first read, a transaction knows only the end of the list: its own appends.
    assert_anomalies(&[before, "[[:append x 2] [:r x [1]]]"], &["internal"]);
    assert_anomalies(&[before, "[[:append x 2] [:r x [1 2]]]"], &[]);
    // A key that changes between two reads is also read skew.
    assert_anomalies(
        &[before, "[[:r x nil] [:r x [1]]]"],
        &["G-single-item", "internal"],
    );
}

#[test]
fn appends_that_nobody_read_come_after_the_longest_list() {
    let (first, skew) = ("[[:append x 1]]", "[[:append x 2] [:append y 1]]");
    let (reads, again) = ("[[:r x [1]] [:r y [1]]]", "[[:r x [1]] [:r y nil]]");
    assert_anomalies(&[first, skew, reads], &["G-single-item"]);
    assert_anomalies(&[first, skew, again], &[]);
}

#[test]
fn verdict_is_unknown_if_transactions_share_no_key() {
    let empty = check_under(
        "serializable",
        &concurrent(&["[[:append x 1]]", "[[:append y 1]]"]),
    );
    assert_eq!(empty.verdict(), Verdict::Unknown);
    let results = expect![[r#"
        {:also-not #{},
         :anomalies {:empty-transaction-graph true},
         :anomaly-types (:empty-transaction-graph),
         :not #{},
         :valid? :unknown}"#]];
    results.assert_eq(&format!("{:#}", empty.to_edn()));
}

#[test]
fn a_phantom_element_aborts_the_analysis_if_reads_agree_on_it() {
    let phantom = check_under(
        "serializable",
        &concurrent(&["[[:append x 1]]", "[[:r x [1 7]]]"]),
    );
    assert_eq!(phantom.verdict(), Verdict::Unknown);
    assert!(phantom.aborts_run());
    let why = expect!["nobody appended 7 to key x, which was read as [1 7]"];
    why.assert_eq(&phantom.explanation().expect("an explanation"));

    let disputed = concurrent(&["[[:append x 1]]", "[[:r x [1 7]]]", "[[:r x [7 1]]]"]);
    let disputed = check_under("serializable", &disputed);
    assert_eq!(disputed.verdict(), Verdict::Invalid);
    assert!(disputed.anomaly_types().contains(&"incompatible-order"));
}

#[test]
fn a_malformed_transaction_makes_the_verdict_unknown() {
    for txn in ["[[:w x 1]]", "[[:r x]]", "[[:r x 5]]"] {
        let analysis = check_under("serializable", &concurrent(&[txn]));
        assert_eq!(analysis.verdict(), Verdict::Unknown, "{txn}");
    }
}

#[test]
fn the_cycle_of_a_lost_update_is_listed_but_not_explained() {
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
