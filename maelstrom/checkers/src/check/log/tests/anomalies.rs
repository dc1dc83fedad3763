//! Tests each error type that the log checker reports. Most tests pair an invalid history with a
//! similar valid history.
//!
//! Each line of a history has the form `process kind function value`, where the kind is `invoke`,
//! `ok`, `fail` or `info`. Invocations may be omitted. In a value, `"x"` is a key, `[0 7]` is
//! message 7 at offset 0, and a plain `7` is message 7 at an unknown offset.

use super::{analysis, errors};
use crate::check::{Analysis, Finding, Verdict};

/// Asserts that the history `text` is invalid. `expected` lists the names of its errors, separated
/// by spaces.
fn assert_invalid(expected: &str, text: &str) {
    assert_eq!(errors(text), expected);
    let analysis = analysis(text);
    assert_eq!(analysis.verdict(), Verdict::Invalid);
    let cites_operations = |finding: &Finding| !finding.operations.is_empty();
    let findings = analysis.findings();
    // The finding `empty-transaction-graph` cites no operations, because it only means that the
    // history tested nothing.
    let is_graph_empty = expected.contains("empty-transaction-graph");
    assert!(
        is_graph_empty || findings.iter().all(cites_operations),
        "{findings:?}"
    );
    assert!(!findings.is_empty());
}

fn assert_valid(text: &str) {
    assert_eq!(errors(text), "");
    assert_eq!(analysis(text).verdict(), Verdict::Valid);
}

#[test]
fn message_at_two_offsets_is_invalid() {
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
fn two_messages_at_one_offset_are_invalid() {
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
fn aborted_read_is_invalid() {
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
fn transaction_must_not_poll_its_own_message() {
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
fn unread_message_is_lost_if_later_message_was_read() {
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

/// In the invalid history, the poll returns the message that the `info` transaction sent to `"y"`.
/// That transaction therefore took effect, so its unread message to `"x"` is lost.
#[test]
fn indeterminate_send_is_lost_only_if_it_took_effect() {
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
fn skipping_a_message_between_polls_is_invalid() {
    let sends = r#"0 ok send [[:send "x" [0 7]]]
                   0 ok send [[:send "x" [1 8]]]
                   0 ok send [[:send "x" [2 9]]]
                   1 ok poll [[:poll {"x" [[0 7]]}]]"#;
    let full_poll = r#"2 ok poll [[:poll {"x" [[0 7] [1 8] [2 9]]}]]"#;
    assert_invalid(
        "poll-skip",
        &format!("{sends}\n 1 ok poll [[:poll {{\"x\" [[2 9]]}}]]\n {full_poll}"),
    );
    assert_valid(&format!(
        "{sends}\n 1 ok poll [[:poll {{\"x\" [[1 8] [2 9]]}}]]\n {full_poll}"
    ));
}

#[test]
fn process_must_not_poll_message_twice() {
    let prefix = r#"0 ok send [[:send "x" [0 7]]]
                   0 ok send [[:send "x" [1 8]]]
                   1 ok poll [[:poll {"x" [[0 7] [1 8]]}]]"#;
    let poll_again = |message| format!("{prefix}\n 1 ok poll [[:poll {{\"x\" [{message}]}}]]");
    assert_invalid("nonmonotonic-poll", &poll_again("[1 8]"));
    assert_invalid("nonmonotonic-poll", &poll_again("[0 7] [1 8]"));
    assert_valid(&poll_again(""));
    assert_valid(&poll_again("[1 8]").replace(
        "1 ok poll [[:poll {\"x\" [[1 8]]",
        "2 ok poll [[:poll {\"x\" [[1 8]]",
    ));
}

#[test]
fn skipping_a_message_within_a_poll_is_invalid() {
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
fn poll_must_follow_log_order() {
    let sends = r#"0 ok send [[:send "x" [0 7]]]
                   0 ok send [[:send "x" [1 8]]]"#;
    let poll = |messages| format!("{sends}\n 1 ok poll [[:poll {{\"x\" [{messages}]}}]]");
    assert_invalid("int-nonmonotonic-poll", &poll("[1 8] [0 7]"));
    assert_invalid("int-nonmonotonic-poll", &poll("[0 7] [0 7] [1 8]"));
    assert_valid(&poll("[0 7] [1 8]"));
}

#[test]
fn process_must_send_in_log_order() {
    let poll = r#"1 ok poll [[:poll {"x" [[0 7] [1 8]]}]]"#;
    let sends = |second_process| {
        format!(
            "0 ok send [[:send \"x\" [1 8]]]\n {second_process} ok send [[:send \"x\" [0 7]]]\n {poll}"
        )
    };
    assert_invalid("nonmonotonic-send", &sends(0));
    assert_valid(&sends(2));
}

#[test]
fn transaction_must_send_in_log_order() {
    let poll = r#"1 ok poll [[:poll {"x" [[0 7] [1 8]]}]]"#;
    let txn = |sends| format!("0 ok txn [{sends}]\n {poll}");
    assert_invalid(
        "int-nonmonotonic-send",
        &txn(r#"[:send "x" [1 8]] [:send "x" [0 7]]"#),
    );
    assert_valid(&txn(r#"[:send "x" [0 7]] [:send "x" [1 8]]"#));
}

/// In the first history, another process's message lies between the two messages of a transaction.
/// In the second history, that message has moved to the end of the log.
#[test]
fn interleaved_sends_are_reported_but_valid() {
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
fn polling_a_message_before_it_is_sent_is_invalid() {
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
fn real_time_cycle_through_transaction_is_detected() {
    // Process 1 polls the message from process 0, and then sends a message that process 2 polls. If
    // process 2 completes before process 0 begins, these dependencies form a cycle.
    let history = |is_poll_first| {
        let (before, after) = if is_poll_first {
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
fn transactions_must_not_poll_each_others_messages() {
    let invocations = "0 invoke txn []\n 1 invoke txn []\n";
    assert_invalid(
        "G1c PL-2-cycle-exists",
        &format!(
            r#"{invocations}
               0 ok txn [[:send "x" [0 7]] [:poll {{"y" [[0 1]]}}]]
               1 ok txn [[:send "y" [0 1]] [:poll {{"x" [[0 7]]}}]]"#
        ),
    );
    assert_valid(&format!(
        r#"{invocations}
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

/// If no operation depends on another, the history tests nothing, and the checker rejects it. A
/// real-time dependency is enough to avoid this error. Such a dependency exists whenever any
/// operation follows a successful operation.
#[test]
fn history_without_dependencies_is_invalid() {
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
fn acked_message_must_eventually_be_polled() {
    let send = r#"0 ok send [[:send "x" [0 7]]]"#;
    assert_invalid("unseen", &format!("{send}\n 1 ok poll [[:poll {{}}]]"));
    assert_invalid(
        "unseen",
        &format!("{send}\n 1 info poll [[:poll {{\"x\" [[0 7]]}}]]"),
    );
    assert_valid(&format!("{send}\n 1 ok poll [[:poll {{\"x\" [[0 7]]}}]]"));
    assert_valid("0 info send [[:send \"x\" 7]]\n 1 ok poll [[:poll {}]]\n 1 ok poll [[:poll {}]]");
}

/// Sets `seek-to-beginning?` on every `assign` operation of a history, and returns the history's
/// errors. A process that performs such an `assign` is a *final reader*: it reads its logs from the
/// beginning.
fn errors_with_seeking(text: &str) -> Vec<&'static str> {
    let history = super::history(text);
    let entries = history.iter().cloned().map(|mut operation| {
        if operation.f == "assign" {
            operation.extra = vec![("seek-to-beginning?".into(), true.into())];
        }
        operation
    });
    let analysis = crate::check::log::check(&crate::history::History::new(entries));
    analysis.errors().keys().map(|error| error.name()).collect()
}

#[test]
fn final_reader_must_receive_every_acked_message() {
    let send_and_poll = r#"0 ok send [[:send "x" [0 7]]]
                  1 ok assign ["x"]
                  1 ok poll [[:poll {"x" [[0 7]]}]]"#;
    let assignment = r#"2 ok assign ["x"]"#;
    let empty_poll = "\n2 ok poll [[:poll {}]]";
    let errors =
        |polls: &str| errors_with_seeking(&format!("{send_and_poll}\n{assignment}{polls}"));
    assert_eq!(errors(&empty_poll.repeat(3)), ["unreached"]);
    // After three empty polls, the checker assumes that the reader has reached the end of the log.
    // After only two, the message may still arrive.
    assert!(errors(&empty_poll.repeat(2)).is_empty());
    let nonempty_poll = "\n2 ok poll [[:poll {\"x\" [[0 7]]}]]";
    assert!(errors(&[&empty_poll.repeat(3), nonempty_poll].concat()).is_empty());
    assert!(errors(&[nonempty_poll, &empty_poll.repeat(3)].concat()).is_empty());
    // The reader does not have to receive a message that was sent after the reader's `assign`.
    let assigned_before_send = format!("{assignment}\n{send_and_poll}{}", empty_poll.repeat(3));
    assert!(errors_with_seeking(&assigned_before_send).is_empty());
}
