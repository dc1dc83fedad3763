//! Tests edge cases of the checker for Kafka-style logs: legal jumps between offsets, histories
//! that cannot be checked, and the measurement of consumer lag.
//!
//! Each line of a history has the form `process outcome function value`, and expands to an
//! invocation and a completion. In a value, `"x"` is a key and `[0 7]` is message 7 at offset 0.
//! For each key, a process has a *poll position* (the offset that it last polled) and a *send
//! position* (the offset of its last send).

use std::time::Duration;

use super::{analysis, errors};
use crate::check::{Analysis, Verdict};
use crate::edn::Value;

/// Returns a history in which process 0 sends three messages. Process 2 polls all three, and
/// process 1 polls only the first. The lines in `rest` come next.
fn history_with_first_poll(rest: &str) -> String {
    format!(
        r#"0 ok send [[:send "x" [0 7]]]
           0 ok send [[:send "x" [1 8]]]
           0 ok send [[:send "x" [2 9]]]
           2 ok poll [[:poll {{"x" [[0 7] [1 8] [2 9]]}}]]
           1 ok assign ["x"]
           1 ok poll [[:poll {{"x" [[0 7]]}}]]
           {rest}"#
    )
}

#[test]
fn sparse_offsets_are_not_reported_as_skipped_messages() {
    let history = history_with_first_poll(r#"1 ok poll [[:poll {"x" [[1 8]]}]]"#)
        .replace("[1 8]", "[1700000000001 8]")
        .replace("[2 9]", "[1800000000000 9]");
    assert_eq!(errors(&history), "");
}

/// After an `assign`, process 1 jumps from offset 0 to offset 2. The jump is an error only if `"x"`
/// has certainly remained assigned to the process.
#[test]
fn poll_position_is_kept_if_key_stays_assigned() {
    let errors_after_assign = |kind: &str, keys: &str| {
        errors(&history_with_first_poll(&format!(
            "1 {kind} assign {keys}\n 1 ok poll [[:poll {{\"x\" [[2 9]]}}]]"
        )))
    };
    assert_eq!(errors_after_assign("ok", r#"["y" "x"]"#), "poll-skip");
    assert_eq!(errors_after_assign("ok", r#"["y"]"#), "");
    assert_eq!(errors_after_assign("info", r#"["y"]"#), "");
    assert_eq!(errors_after_assign("fail", r#"["y"]"#), "poll-skip");
}

#[test]
fn send_position_is_kept_if_key_stays_assigned() {
    let errors_after_assign = |keys: &str| {
        errors(&format!(
            r#"0 ok send [[:send "x" [1 8]]]
               0 ok assign {keys}
               0 ok send [[:send "x" [0 7]]]
               1 ok poll [[:poll {{"x" [[0 7] [1 8]]}}]]"#
        ))
    };
    assert_eq!(errors_after_assign(r#"["x"]"#), "nonmonotonic-send");
    assert_eq!(errors_after_assign(r#"["y"]"#), "");
}

#[test]
fn position_is_reset_only_by_an_empty_entry_for_the_key() {
    let errors_after = |poll: &str| {
        let rest = format!("1 {poll}\n 1 ok poll [[:poll {{\"x\" [[2 9]]}}]]");
        errors(&history_with_first_poll(&rest))
    };
    assert_eq!(errors_after("fail poll [[:poll]]"), "poll-skip");
    assert_eq!(errors_after("ok poll [[:poll {}]]"), "poll-skip");
    assert_eq!(errors_after(r#"ok poll [[:poll {"x" []}]]"#), "");
    assert_eq!(errors_after(r#"ok poll [[:poll {"x" nil}]]"#), "");
}

#[test]
fn new_process_may_start_at_any_offset() {
    let rest = r#"1 info crash nil
                  6 ok poll [[:poll {"x" [[2 9]]}]]"#;
    assert_eq!(errors(&history_with_first_poll(rest)), "");
}

#[test]
fn send_order_is_checked_only_once_the_offset_is_known() {
    let history = r#"0 ok send [[:send "x" [1 8]]]
                     0 info send [[:send "x" 7]]
                     1 ok poll [[:poll {"x" [[1 8]]}]]"#;
    assert_eq!(errors(history), "");
    let with_second_poll = format!("{history}\n 2 ok poll [[:poll {{\"x\" [[0 7] [1 8]]}}]]");
    assert_eq!(errors(&with_second_poll), "nonmonotonic-send");
}

#[test]
fn offset_conflict_is_resolved_as_in_maelstrom() {
    // Messages 3 and 4 were both seen at offset 1. Maelstrom puts them in a Clojure set and keeps
    // whichever comes first in hash order. That is message 4, so message 3 is treated as having no
    // offset. After a poll of offset 2, a poll of message 4 is therefore a step backward, but a
    // poll of message 3 is not.
    let history = |message| {
        format!(
            r#"0 ok send [[:send "x" [0 1]]]
               0 ok send [[:send "x" [1 3]]]
               2 ok send [[:send "x" [1 4]]]
               2 ok send [[:send "x" [2 5]]]
               1 ok poll [[:poll {{"x" [[0 1] [1 3]]}}]]
               3 ok poll [[:poll {{"x" [[0 1] [1 4] [2 5]]}}]]
               4 ok poll [[:poll {{"x" [[2 5]]}}]]
               4 ok poll [[:poll {{"x" [{message}]}}]]"#
        )
    };
    assert_eq!(errors(&history("[1 3]")), "inconsistent-offsets");
    assert_eq!(
        errors(&history("[1 4]")),
        "inconsistent-offsets nonmonotonic-poll"
    );
}

#[test]
fn polling_a_duplicate_does_not_prove_a_lost_write() {
    // Message 8 is at offset 1, and nobody polls it. A poll of a later message would normally prove
    // that message 8 was lost. Message 7 is polled at offset 2, but it is a duplicate that also
    // appears at offset 0. The checker counts only a duplicate's first offset, so this poll proves
    // no loss.
    let history = r#"0 info txn [[:send "x" [1 8]] [:send "y" [0 1]]]
                     0 ok send [[:send "x" [0 7]]]
                     1 ok poll [[:poll {"x" [[2 7]], "y" [[0 1]]}]]"#;
    assert_eq!(errors(history), "duplicate");
}

#[test]
fn uncheckable_history_is_reported_as_unknown() {
    let send = r#"0 ok send [[:send "x" [0 7]]]"#;
    // Each case holds a line to append after `send`, and text that the explanation must contain.
    // The two lines expand to operations 0 to 3, so "operation 3" is the appended line's
    // completion.
    let cases = [
        (
            r#"1 ok poll [[:poll {"x" [[0 7] [1 8]]}]]"#,
            "message 8 of key \"x\" at offset 1",
        ),
        (
            r#"1 ok poll [[:poll {"x" [[0 7]], "y" [[0 7]]}]]"#,
            "message 7 of key \"y\"",
        ),
        (
            r#"1 ok poll [[:poll {"x" [[0 7]], "y" []}]]"#,
            "lists key \"y\" without messages",
        ),
        (r#"1 ok poll [[:poll {"x" [[-1 7]]}]]"#, "offset -1"),
        (
            r#"1 ok poll [[:poll {"x" [["0" 7]]}]]"#,
            "operation 3 has a value",
        ),
        (r#"1 ok poll [[:pull {}]]"#, "operation 3 has a value"),
        (r#"1 ok assign "x""#, "operation 3 has a value"),
    ];
    for (line, expected_text) in cases {
        let analysis = analysis(&format!("{send}\n {line}"));
        assert_eq!(analysis.verdict(), Verdict::Unknown, "{line}");
        let explanation = analysis.explanation().unwrap();
        assert!(explanation.contains(expected_text), "{explanation}");
        assert!(analysis.to_edn().get("error").is_some());
    }
}

/// Maelstrom's checker crashes if a key (here `"y"`) appears in poll results but never has a
/// message. To match Maelstrom, Eddy then reports an unknown verdict. It still checks the log, and
/// stores its own verdict under `VALID_IN_EDDY`.
#[test]
fn log_is_checked_even_if_maelstrom_would_crash() {
    let send = r#"0 ok send [[:send "x" [0 7]]]"#;
    for (polled, is_valid, expected_text) in [("[0 7]", true, "the poll in"), ("", false, "unseen")]
    {
        let poll = format!(r#"1 ok poll [[:poll {{"x" [{polled}] "y" []}}]]"#);
        let analysis = analysis(&format!("{send}\n {poll}"));
        assert_eq!(analysis.verdict(), Verdict::Unknown);
        assert_eq!(
            analysis.to_edn().get(crate::check::VALID_IN_EDDY),
            Some(&is_valid.into())
        );
        let explanation = analysis.explanation().unwrap();
        assert!(explanation.contains(expected_text), "{explanation}");
    }
}

/// A node may return `[message offset]` instead of `[offset message]`. The explanation points out
/// this mistake only if the polled pairs, when swapped, match the sends.
#[test]
fn hint_about_reversed_pairs_requires_matching_sends() {
    let sends = r#"0 ok send [[:send "x" [0 7]]]
                   0 ok send [[:send "x" [1 8]]]"#;
    for (pairs, is_reversed) in [
        ("[7 0] [8 1]", true),
        ("[7 0] [1 8]", false),
        ("[0 9]", false),
    ] {
        let analysis = analysis(&format!(
            "{sends}\n 1 ok poll [[:poll {{\"x\" [{pairs}]}}]]"
        ));
        let explanation = analysis.explanation().unwrap();
        assert_eq!(
            explanation.contains("expected [offset, message]"),
            is_reversed,
            "{explanation}"
        );
    }
}

#[test]
fn empty_poll_of_a_key_is_accepted_if_a_later_poll_has_messages() {
    let history = r#"1 ok poll [[:poll {"x" []}]]
                     0 ok send [[:send "x" [0 7]]]
                     1 ok poll [[:poll {"x" [[0 7]]}]]"#;
    assert_eq!(errors(history), "");
}

#[test]
fn send_without_completion_may_take_effect() {
    let history = r#"0 invoke send [[:send "x" 7]]
                     1 ok poll [[:poll {"x" [[0 7]]}]]"#;
    assert_eq!(errors(history), "");
}

#[test]
fn lag_is_measured_from_ack_to_poll_start() {
    // The invocations and completions happen 1 s apart, starting at 0 s. The second message is
    // therefore acknowledged at 3 s, and the last poll that misses it begins at 8 s.
    let history = r#"0 ok send [[:send "x" [0 7]]]
                     0 ok send [[:send "x" [1000000000000 8]]]
                     1 ok assign ["x"]
                     1 ok poll [[:poll {"x" [[0 7]]}]]
                     1 ok poll [[:poll {}]]
                     1 ok poll [[:poll {"x" [[1000000000000 8]]}]]
                     1 ok poll [[:poll {}]]"#;
    let analysis = analysis(history);
    assert_eq!(analysis.worst_realtime_lag(), Duration::from_secs(5));
    let worst = Value::map([
        ("time", 8.0.into()),
        ("process", 1.into()),
        ("key", "x".into()),
        ("lag", 5.0.into()),
    ]);
    assert_eq!(analysis.to_edn().get("worst-realtime-lag"), Some(&worst));
}

#[test]
fn worst_lag_is_none_if_no_key_was_assigned_or_polled() {
    let history = "0 info send [[:send \"x\" 7]]\n 1 ok poll [[:poll {}]]\n 1 ok poll [[:poll {}]]";
    let analysis = analysis(history);
    assert_eq!(analysis.worst_lag(), None);
    assert_eq!(
        analysis
            .to_edn()
            .get("worst-realtime-lag")
            .unwrap()
            .to_string(),
        "{:lag 0.0, :time 0.0}"
    );
}
