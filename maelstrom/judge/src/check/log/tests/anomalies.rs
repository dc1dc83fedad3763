//! Tests each error type with a history that must be rejected and a similar history that must pass.

use super::{analysis, errors};
use crate::check::{Analysis, Finding, Verdict};

fn assert_invalid(expected: &str, text: &str) {
    assert_eq!(errors(text), expected);
    let analysis = analysis(text);
    assert_eq!(analysis.verdict(), Verdict::Invalid);
    let has_proof = |finding: &Finding| !finding.operations.is_empty();
    let findings = analysis.findings();
    let is_empty = expected.contains("empty-transaction-graph");
    assert!(is_empty || findings.iter().all(has_proof), "{findings:?}");
    assert!(!findings.is_empty());
}

fn assert_valid(text: &str) {
    assert_eq!(errors(text), "");
    assert_eq!(analysis(text).verdict(), Verdict::Valid);
}

#[test]
fn a_message_has_one_offset() {
    assert_invalid(
        "duplicate",
        r#"0 ok send [[:send "x" [1 7]]]
           1 ok poll [[:poll {"x" [[0 7]]}]]"#,
    );
    assert_valid(
        r#"0 ok send [[:send "x" [1 7]]]
           1 ok poll [[:poll {"x" [[1 7]]}]]"#,
    );
}

#[test]
fn an_offset_has_one_message() {
    assert_invalid(
        "inconsistent-offsets",
        r#"0 ok send [[:send "x" [0 7]]]
           0 ok send [[:send "x" [0 8]]]
           1 ok poll [[:poll {"x" [[0 7]]}]]
           2 ok poll [[:poll {"x" [[0 8]]}]]"#,
    );
    assert_valid(
        r#"0 ok send [[:send "x" [0 7]]]
           0 ok send [[:send "y" [0 8]]]
           1 ok poll [[:poll {"x" [[0 7]]}]]
           2 ok poll [[:poll {"y" [[0 8]]}]]"#,
    );
}

#[test]
fn a_message_whose_send_failed_must_not_be_polled() {
    assert_invalid(
        "G1a",
        r#"0 fail send [[:send "x" 7]]
           1 ok poll [[:poll {"x" [[0 7]]}]]"#,
    );
    assert_valid(
        r#"0 info send [[:send "x" 7]]
           1 ok poll [[:poll {"x" [[0 7]]}]]"#,
    );
}

#[test]
fn a_transaction_must_not_poll_its_own_message() {
    assert_invalid(
        "precommitted-read",
        r#"0 ok txn [[:send "x" [0 7]] [:poll {"x" [[0 7]]}]]
           1 ok poll [[:poll {"x" [[0 7]]}]]"#,
    );
    assert_valid(
        r#"0 ok txn [[:send "x" [0 7]] [:poll {}]]
           1 ok poll [[:poll {"x" [[0 7]]}]]"#,
    );
}

#[test]
fn an_unread_message_is_lost_if_a_later_message_was_read() {
    assert_invalid(
        "lost-write unseen",
        r#"0 ok send [[:send "x" [0 7]]]
           0 ok send [[:send "x" [1 8]]]
           1 ok poll [[:poll {"x" [[1 8]]}]]"#,
    );
    assert_valid(
        r#"0 ok send [[:send "x" [0 7]]]
           0 ok send [[:send "x" [1 8]]]
           1 ok poll [[:poll {"x" [[1 8]]}]]
           2 ok poll [[:poll {"x" [[0 7]]}]]"#,
    );
}

#[test]
fn a_send_of_unknown_outcome_is_lost_only_if_it_took_effect() {
    let poll = r#"1 ok poll [[:poll {"x" [[1 8]], "y" [[0 1]]}]]"#;
    assert_invalid(
        "lost-write",
        &format!(
            r#"0 ok send [[:send "x" [1 8]]]
               2 info txn [[:send "x" [0 7]] [:send "y" [0 1]]]
               {poll}"#
        ),
    );
    assert_valid(&format!(
        r#"0 ok txn [[:send "x" [1 8]] [:send "y" [0 1]]]
           2 info txn [[:send "x" [0 7]]]
           {poll}"#
    ));
}

#[test]
fn a_process_must_not_skip_messages_between_polls() {
    let sends = r#"0 ok send [[:send "x" [0 7]]]
                   0 ok send [[:send "x" [1 8]]]
                   0 ok send [[:send "x" [2 9]]]
                   1 ok poll [[:poll {"x" [[0 7]]}]]"#;
    let others = r#"2 ok poll [[:poll {"x" [[0 7] [1 8] [2 9]]}]]"#;
    assert_invalid(
        "poll-skip",
        &format!("{sends}\n 1 ok poll [[:poll {{\"x\" [[2 9]]}}]]\n {others}"),
    );
    assert_valid(&format!(
        "{sends}\n 1 ok poll [[:poll {{\"x\" [[1 8] [2 9]]}}]]\n {others}"
    ));
}

#[test]
fn a_process_must_not_poll_a_message_again() {
    let start = r#"0 ok send [[:send "x" [0 7]]]
                   0 ok send [[:send "x" [1 8]]]
                   1 ok poll [[:poll {"x" [[0 7] [1 8]]}]]"#;
    let again = |message| format!("{start}\n 1 ok poll [[:poll {{\"x\" [{message}]}}]]");
    assert_invalid("nonmonotonic-poll", &again("[1 8]"));
    assert_invalid("nonmonotonic-poll", &again("[0 7] [1 8]"));
    assert_valid(&again(""));
    assert_valid(&again("[1 8]").replace(
        "1 ok poll [[:poll {\"x\" [[1 8]]",
        "2 ok poll [[:poll {\"x\" [[1 8]]",
    ));
}

#[test]
fn a_poll_must_not_leave_out_messages() {
    let sends = r#"0 ok send [[:send "x" [0 7]]]
                   0 ok send [[:send "x" [1 8]]]
                   0 ok send [[:send "x" [2 9]]]
                   2 ok poll [[:poll {"x" [[1 8]]}]]"#;
    assert_invalid(
        "int-poll-skip",
        &format!("{sends}\n 1 ok poll [[:poll {{\"x\" [[0 7] [2 9]]}}]]"),
    );
    assert_valid(&format!(
        "{sends}\n 1 ok poll [[:poll {{\"x\" [[0 7] [1 8] [2 9]]}}]]"
    ));
}

#[test]
fn a_poll_must_be_in_the_order_of_the_log() {
    let sends = r#"0 ok send [[:send "x" [0 7]]]
                   0 ok send [[:send "x" [1 8]]]"#;
    let poll = |messages| format!("{sends}\n 1 ok poll [[:poll {{\"x\" [{messages}]}}]]");
    assert_invalid("int-nonmonotonic-poll", &poll("[1 8] [0 7]"));
    assert_invalid("int-nonmonotonic-poll", &poll("[0 7] [0 7] [1 8]"));
    assert_valid(&poll("[0 7] [1 8]"));
}

#[test]
fn a_process_must_send_in_the_order_of_the_log() {
    let poll = r#"1 ok poll [[:poll {"x" [[0 7] [1 8]]}]]"#;
    let sends = |second| {
        format!("0 ok send [[:send \"x\" [1 8]]]\n {second} ok send [[:send \"x\" [0 7]]]\n {poll}")
    };
    assert_invalid("nonmonotonic-send", &sends(0));
    assert_valid(&sends(2));
}

#[test]
fn a_transaction_must_send_in_the_order_of_the_log() {
    let poll = r#"1 ok poll [[:poll {"x" [[0 7] [1 8]]}]]"#;
    let txn = |sends| format!("0 ok txn [{sends}]\n {poll}");
    assert_invalid(
        "int-nonmonotonic-send",
        &txn(r#"[:send "x" [1 8]] [:send "x" [0 7]]"#),
    );
    assert_valid(&txn(r#"[:send "x" [0 7]] [:send "x" [1 8]]"#));
}

#[test]
fn sends_interleaved_with_a_transaction_are_reported_but_allowed() {
    let history = r#"0 ok txn [[:send "x" [0 7]] [:send "x" [2 9]]]
                     1 ok send [[:send "x" [1 8]]]
                     2 ok poll [[:poll {"x" [[0 7] [1 8] [2 9]]}]]"#;
    assert_eq!(errors(history), "int-send-skip");
    assert_eq!(analysis(history).verdict(), Verdict::Valid);
    assert_valid(
        &history
            .replace("[2 9]", "[3 9]")
            .replace("[1 8]", "[4 8]")
            .replace("[[0 7] [4 8] [3 9]]", "[[0 7] [3 9] [4 8]]"),
    );
}

#[test]
fn a_message_must_not_be_polled_before_its_send_begins() {
    assert_invalid(
        "G1c-realtime strong-PL-2-cycle-exists",
        r#"1 ok poll [[:poll {"x" [[0 7]]}]]
           0 ok send [[:send "x" [0 7]]]"#,
    );
    assert_invalid(
        "G1c-realtime strong-PL-2-cycle-exists",
        r#"1 ok poll [[:poll {"x" [[0 7]]}]]
           0 info send [[:send "x" 7]]"#,
    );
    assert_valid(
        r#"0 invoke send [[:send "x" 7]]
           1 ok poll [[:poll {"x" [[0 7]]}]]
           0 ok send [[:send "x" [0 7]]]"#,
    );
}

#[test]
fn a_real_time_cycle_through_a_transaction_is_detected() {
    // Process 1 polls the message of process 0, and then sends a message that process 2 polls. But
    // process 2 completes before process 0 begins.
    let history = |polls_first| {
        let (before, after) = if polls_first {
            (POLL, SEND)
        } else {
            (SEND, POLL)
        };
        format!(
            r#"1 invoke txn []
               {before}
               {after}
               1 ok txn [[:poll {{"x" [[0 7]]}}] [:send "y" [0 8]]]"#
        )
    };
    const SEND: &str = r#"0 ok send [[:send "x" [0 7]]]"#;
    const POLL: &str = r#"2 ok poll [[:poll {"y" [[0 8]]}]]"#;
    assert_invalid("G1c-realtime strong-PL-2-cycle-exists", &history(true));
    assert_valid(&history(false));
    let explanation = analysis(&history(true)).explanation().unwrap();
    assert_eq!(explanation.matches(" polled").count(), 2, "{explanation}");
}

#[test]
fn transactions_must_not_poll_from_each_other() {
    let invoked = "0 invoke txn []\n 1 invoke txn []\n";
    assert_invalid(
        "G1c PL-2-cycle-exists",
        &format!(
            r#"{invoked}
               0 ok txn [[:send "x" [0 7]] [:poll {{"y" [[0 1]]}}]]
               1 ok txn [[:send "y" [0 1]] [:poll {{"x" [[0 7]]}}]]"#
        ),
    );
    assert_valid(&format!(
        r#"{invoked}
           0 ok txn [[:send "x" [0 7]] [:poll {{}}]]
           1 ok txn [[:send "y" [0 1]] [:poll {{"x" [[0 7]]}}]]
           2 ok poll [[:poll {{"y" [[0 1]]}}]]"#
    ));
}

#[test]
fn transactions_may_send_to_two_keys_in_opposite_orders() {
    assert_valid(
        r#"0 ok txn [[:send "x" [0 7]] [:send "y" [1 8]]]
           1 ok txn [[:send "x" [1 6]] [:send "y" [0 9]]]
           2 ok poll [[:poll {"x" [[0 7] [1 6]], "y" [[0 9] [1 8]]}]]"#,
    );
}

#[test]
fn a_run_without_dependencies_is_invalid() {
    assert_invalid(
        "empty-transaction-graph",
        r#"0 fail send [[:send "x" 7]]
           1 fail poll [[:poll]]"#,
    );
    assert_invalid("empty-transaction-graph", "0 info crash nil");
    assert_valid(
        r#"0 ok poll [[:poll {}]]
           1 fail send [[:send "x" 7]]"#,
    );
    assert_valid("");
}

#[test]
fn an_acknowledged_message_must_be_polled_by_the_end() {
    let send = r#"0 ok send [[:send "x" [0 7]]]"#;
    assert_invalid("unseen", &format!("{send}\n 1 ok poll [[:poll {{}}]]"));
    assert_invalid(
        "unseen",
        &format!("{send}\n 1 info poll [[:poll {{\"x\" [[0 7]]}}]]"),
    );
    assert_valid(&format!("{send}\n 1 ok poll [[:poll {{\"x\" [[0 7]]}}]]"));
    assert_valid("0 info send [[:send \"x\" 7]]\n 1 ok poll [[:poll {}]]\n 1 ok poll [[:poll {}]]");
}

/// Returns the errors of a history in which every assignment seeks to the beginning.
fn errors_of_readers(text: &str) -> Vec<&'static str> {
    let entries = super::history(text);
    let entries = entries.iter().cloned().map(|mut operation| {
        if operation.f == "assign" {
            operation.extra = vec![("seek-to-beginning?".into(), true.into())];
        }
        operation
    });
    let analysis = crate::check::log::check(&crate::history::History::new(entries));
    analysis.errors().keys().map(|error| error.name()).collect()
}

#[test]
fn client_that_reads_from_the_beginning_must_get_every_acknowledged_message() {
    let seen = r#"0 ok send [[:send "x" [0 7]]]
                  1 ok assign ["x"]
                  1 ok poll [[:poll {"x" [[0 7]]}]]"#;
    let assigned = r#"2 ok assign ["x"]"#;
    let empty = "\n2 ok poll [[:poll {}]]";
    let errors = |polls: &str| errors_of_readers(&format!("{seen}\n{assigned}{polls}"));
    assert_eq!(errors(&empty.repeat(3)), ["unreached"]);
    // After only two empty polls, the message may still arrive.
    assert!(errors(&empty.repeat(2)).is_empty());
    let late = "\n2 ok poll [[:poll {\"x\" [[0 7]]}]]";
    assert!(errors(&[&empty.repeat(3), late].concat()).is_empty());
    assert!(errors(&[late, &empty.repeat(3)].concat()).is_empty());
    // The reader does not have to receive a message that was sent after it started.
    let before = format!("{assigned}\n{seen}{}", empty.repeat(3));
    assert!(errors_of_readers(&before).is_empty());
}
