//! Tests which anomalies each consistency model forbids.
//!
//! `concurrent` builds a history in which all transactions overlap. `sequential` builds a history
//! from `(process, transaction)` pairs that run one after another. `assert_reports` checks that the
//! analysis found exactly the listed anomalies.

use expect_test::expect;

use super::{check, check_under};
use crate::check::txn::testing::{assert_reports, concurrent, models, sequential};
use crate::check::{Analysis, Verdict};

#[test]
fn only_read_atomic_and_stronger_models_forbid_internal_anomalies() {
    let history = concurrent(&["[[:append x 1]]", "[[:r x [1]] [:append x 2] [:r x [1]]]"]);
    for weak_model in ["read-uncommitted", "read-committed", "repeatable-read"] {
        assert_reports(&check_under(weak_model, &history), &[]);
    }
    for strong_model in ["read-atomic", "snapshot-isolation", "serializable"] {
        assert_reports(&check_under(strong_model, &history), &["internal"]);
    }
}

#[test]
fn stale_read_violates_only_real_time_models() {
    let stale = sequential(&[(0, "[[:append x 1]]"), (1, "[[:r x nil]]")]);
    assert_reports(
        &check_under("strict-serializable", &stale),
        &["G-single-item-realtime"],
    );
    let fresh = sequential(&[(0, "[[:append x 1]]"), (1, "[[:r x [1]]]")]);
    assert_reports(&check_under("strict-serializable", &fresh), &[]);
    let overlapping = concurrent(&["[[:append x 1]]", "[[:r x nil]]"]);
    assert_reports(&check_under("strict-serializable", &overlapping), &[]);

    assert_reports(&check_under("serializable", &stale), &[]);
    assert_reports(&check_under("strong-session-serializable", &stale), &[]);
}

#[test]
fn session_must_read_its_own_writes() {
    let own_write_missed = sequential(&[(0, "[[:append x 1]]"), (0, "[[:r x nil]]")]);
    let analysis = check_under("strong-session-serializable", &own_write_missed);
    assert_reports(&analysis, &["G-single-item-process"]);
    assert_reports(
        &check_under("strong-session-snapshot-isolation", &own_write_missed),
        &["G-single-item-process"],
    );
    assert_reports(&check_under("serializable", &own_write_missed), &[]);
}

/// An indeterminate transaction (`info`) may take effect at any time after it began, so a later
/// read may miss its writes.
#[test]
fn indeterminate_transaction_has_no_real_time_successors() {
    let late_effect = sequential(&[
        (0, "info [[:append x 1]]"),
        (1, "[[:r x nil]]"),
        (1, "[[:r x [1]]]"),
    ]);
    assert_reports(&check_under("strict-serializable", &late_effect), &[]);
    // However, a read must not see the append if the read ended before the indeterminate
    // transaction began.
    let early_read = sequential(&[(1, "[[:r x [1]]]"), (0, "info [[:append x 1]]")]);
    assert_reports(
        &check_under("strict-serializable", &early_read),
        &["G1c-realtime"],
    );
}

#[test]
fn multiple_models_combine_their_forbidden_anomalies() {
    let history = sequential(&[(0, "[[:append x 1]]"), (1, "[[:r x nil]]")]);
    let combined = check(
        &history,
        &models(&["read-committed", "strict-serializable"]),
    );
    assert_reports(&combined, &["G-single-item-realtime"]);
    // `linearizable` constrains single operations, not transactions, so it forbids no transactional
    // anomalies.
    assert_reports(&check(&history, &models(&["linearizable"])), &[]);
}

#[test]
fn unrecognized_model_makes_verdict_unknown() {
    let cyclic = concurrent(&["[[:append x 1] [:r y [1]]]", "[[:append y 1] [:r x [1]]]"]);
    let analysis = check(&cyclic, &models(&["serializable", "no-such-model"]));
    assert_eq!(analysis.verdict(), Verdict::Unknown);
    // The unrecognized model affects only this checker. It does not abort the analysis of the whole
    // run.
    assert!(!analysis.aborts_run());
    let results = expect![[
        r#"{:error "there is no consistency model called no-such-model", :valid? :unknown}"#
    ]];
    results.assert_eq(&analysis.to_edn().to_string());
    assert!(
        analysis
            .explanation()
            .expect("an explanation")
            .contains("G1c")
    );
}

/// The expected table has one row per model, and one column per element of `histories`. An `x` in
/// the table means that the model forbids the history.
#[test]
fn each_model_forbids_the_expected_anomalies() {
    let writes = [
        "[[:append x 1] [:append y 1]]",
        "[[:append x 2] [:append y 2]]",
    ];
    let read_x = "[[:r x [1 2]]]";
    let read_y = "[[:r y [2 1]]]";
    let updates = ["[[:r x nil] [:append x 1]]", "[[:r x nil] [:append x 2]]"];
    let append_x = "[[:append x 1]]";
    let append_y = "[[:append y 1]]";
    let fork_reads = ["[[:r x [1]] [:r y nil]]", "[[:r x nil] [:r y [1]]]"];
    let failed = "fail [[:append x 1]]";
    let circular_flow = ["[[:append x 1] [:r y [1]]]", "[[:append y 1] [:r x [1]]]"];
    let histories = [
        // Duplicate element
        concurrent(&[append_x, "[[:r x [1 1]]]"]),
        // Dirty write
        concurrent(&[writes[0], writes[1], read_x, read_y]),
        // Aborted read
        concurrent(&[failed, "[[:r x [1]]]", append_y, "[[:r y [1]]]"]),
        // Intermediate read
        concurrent(&["[[:append x 1] [:append x 2]]", "[[:r x [1]]]"]),
        // Dirty update
        concurrent(&[failed, "[[:append x 2]]", read_x]),
        // Circular information flow
        concurrent(&circular_flow),
        // Incompatible orders
        concurrent(&[
            append_x,
            "[[:append x 2]]",
            "[[:r x [1]]]",
            "[[:r x [2 1]]]",
        ]),
        // Future read
        concurrent(&["[[:r x [1]] [:append x 1]]", "[[:r x [1]]]"]),
        // Internal inconsistency
        concurrent(&["[[:append x 1]]", "[[:r x [1]] [:append x 2] [:r x [1]]]"]),
        // Lost update
        concurrent(&[updates[0], updates[1], read_x]),
        // Read skew
        concurrent(&[writes[0], "[[:r x [1]] [:r y nil]]"]),
        // Long fork
        concurrent(&[append_x, append_y, fork_reads[0], fork_reads[1]]),
        // Write skew
        concurrent(&["[[:r x nil] [:append y 1]]", "[[:r y nil] [:append x 1]]"]),
        // A session misses its own write
        sequential(&[(0, append_x), (0, "[[:r x nil]]")]),
        // Stale read of another session's write
        sequential(&[(0, append_x), (1, "[[:r x nil]]")]),
    ];
    let mut table = String::new();
    for model in [
        "read-uncommitted",
        "read-committed",
        "monotonic-atomic-view",
        "read-atomic",
        "causal-cerone",
        "update-atomic",
        "parallel-snapshot-isolation",
        "cursor-stability",
        "consistent-view",
        "repeatable-read",
        "snapshot-isolation",
        "serializable",
        "strong-read-committed",
        "strong-session-snapshot-isolation",
        "strong-session-serializable",
        "strong-snapshot-isolation",
        "strong-serializable",
        "strict-serializable",
        "linearizable",
    ] {
        let forbidden =
            histories
                .iter()
                .map(|history| match check_under(model, history).verdict() {
                    Verdict::Invalid => 'x',
                    _ => '.',
                });
        table += &format!("{} {model}\n", forbidden.collect::<String>());
    }
    expect![[r#"
        xx............. read-uncommitted
        xxxxxxxx....... read-committed
        xxxxxxxx....... monotonic-atomic-view
        xxxxxxxxx...... read-atomic
        xxxxxxxxx...... causal-cerone
        xxxxxxxxxx..... update-atomic
        xxxxxxxxxx..... parallel-snapshot-isolation
        xxxxxxxx.x..... cursor-stability
        xxxxxxxx.xx.... consistent-view
        xxxxxxxx.xxxx.. repeatable-read
        xxxxxxxxxxxx... snapshot-isolation
        xxxxxxxxxxxxx.. serializable
        xxxxxxxx....... strong-read-committed
        xxxxxxxxxxxx.x. strong-session-snapshot-isolation
        xxxxxxxxxxxxxx. strong-session-serializable
        xxxxxxxxxxxx.xx strong-snapshot-isolation
        xxxxxxxxxxxxxxx strong-serializable
        xxxxxxxxxxxxxxx strict-serializable
        ............... linearizable
    "#]]
    .assert_eq(&table);
}
