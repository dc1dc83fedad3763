//! Tests that the explanation of an anomaly names the right cause. In each test, a node mishandles a request. Most
//! tests compare a run that contains the mistake with a similar run that does not.
//!
//! Each line of a history has the form `PROCESS TYPE FUNCTION VALUE`. Each line of the `messages` argument has the form
//! `MILLISECONDS FROM TO TYPE FIELDS`.

use super::causes::explain_with_messages;
use crate::run::workload::{Kafka, LinKv, TxnListAppend};

/// Node n1 forwards a write to n0, and then tells the client that the write failed. That error is premature if n0 has
/// not replied yet. It is justified if n0 has rejected the write.
#[test]
fn error_for_a_forwarded_write_is_blamed_only_if_premature() {
    let history = "
        1 invoke write [3 7]
        1 fail write [3 7]
        0 invoke read [3 nil]
        0 ok read [3 7]";
    let cause = |reply: &str| {
        let messages = format!(
            r#"0 c1 n1 write "key": 3, "value": 7
            1 n1 n0 write "key": 3, "value": 7{reply}
            9 n1 c1 error "code": 11"#
        );
        explain_with_messages(&LinKv, history, &messages)
            .cause
            .unwrap()
    };
    assert_eq!(
        cause(""),
        "n1 had already passed the write on to n0 when it returned the definite error 11"
    );
    assert_eq!(
        cause("\n2 n0 n1 error \"code\": 11"),
        "every operation that wrote it had failed"
    );
}

/// Node n1 returns a stale read. If n1 replied without contacting another node, the reported cause is `local-answer`.
/// Otherwise no cause is named.
#[test]
fn stale_read_is_blamed_on_replying_from_local_state() {
    let history = "
        0 invoke txn [[:append 8 3]]
        0 ok txn [[:append 8 3]]
        1 invoke txn [[:r 8 nil]]
        1 ok txn [[:r 8 []]]
        0 invoke txn [[:r 8 nil]]
        0 ok txn [[:r 8 [3]]]";
    let cause = |extra_messages: &str| {
        let messages = format!(
            "0 c0 n0 txn\n1 n0 lin-kv cas\n2 lin-kv n0 cas_ok\n3 n0 c0 txn_ok\n20 c1 n1 txn{extra_messages}\n23 n1 c1 txn_ok"
        );
        explain_with_messages(&TxnListAppend, history, &messages).cause_name
    };
    assert_eq!(cause(""), Some("local-answer"));
    assert_eq!(cause("\n21 n1 n0 confirm\n22 n0 n1 confirm_ok"), None);
}

#[test]
fn poll_gap_shows_the_send_that_it_skipped() {
    let history = r#"
        0 invoke send [[:send "k" 5]]
        0 ok send [[:send "k" [0 5]]]
        1 invoke send [[:send "k" 6]]
        0 invoke send [[:send "k" 7]]
        0 ok send [[:send "k" [2 7]]]
        0 invoke poll [[:poll]]
        0 ok poll [[:poll {"k" [[0 5] [2 7]]}]]
        1 ok send [[:send "k" [1 6]]]
        2 invoke poll [[:poll]]
        2 ok poll [[:poll {"k" [[0 5] [1 6] [2 7]]}]]"#;
    let explanation = explain_with_messages(&Kafka, history, "0 n0 n1 hello");
    assert_eq!(explanation.cause_name, None);
    assert!(explanation.operations().contains(&7), "{explanation:#?}");
}

/// Ten sends get offset 0, and a poll returns none of them.
#[test]
fn collision_without_a_cause_shows_the_sends_that_collided() {
    let send = |message| {
        format!(
            "0 invoke send [[:send \"k\" {message}]]\n0 ok send [[:send \"k\" [0 {message}]]]\n"
        )
    };
    let history =
        String::from_iter((1..=10).map(send)) + "0 invoke poll [[:poll]]\n0 ok poll [[:poll {}]]";
    let messages = r#"
        0 c0 n0 send "key": "k", "msg": 1
        1 n0 c0 send_ok "offset": 0
        200 c0 n0 poll "offsets": {"k": 0}
        201 n0 c0 poll_ok "msgs": {}"#;
    let explanation = explain_with_messages(&Kafka, &history, messages);
    assert!(
        explanation.headline().ends_with("7 and 8, among others."),
        "{explanation:#?}"
    );
    let sends = explanation
        .events
        .iter()
        .filter(|event| event.text.contains("offset 0"));
    assert!(sends.count() >= 2, "{explanation:#?}");
}

/// The poll requests offset 0 of two keys, but the reply starts at offset 1 for both.
#[test]
fn poll_that_skips_the_requested_offset_of_every_key_is_detected() {
    let history = r#"
        0 invoke send [[:send "j" 5] [:send "j" 6] [:send "k" 7] [:send "k" 8]]
        0 ok send [[:send "j" [0 5]] [:send "j" [1 6]] [:send "k" [0 7]] [:send "k" [1 8]]]
        0 invoke poll [[:poll]]
        0 ok poll [[:poll {"j" [[1 6]] "k" [[1 8]]}]]"#;
    let explanation = explain_with_messages(
        &Kafka,
        history,
        r#"20 c0 n0 poll "offsets": {"j": 0, "k": 0}"#,
    );
    assert_eq!(explanation.cause_name, Some("polls-skip-requested-offset"));
}

#[test]
fn explanation_of_an_unsorted_poll_names_the_actual_order() {
    let cause = |polled: &str| {
        let history = format!(
            r#"0 invoke send [[:send "k" 5] [:send "k" 6] [:send "k" 7]]
            0 ok send [[:send "k" [1 5]] [:send "k" [2 6]] [:send "k" [10 7]]]
            0 invoke poll [[:poll]]
            0 ok poll [[:poll {{"k" [{polled}]}}]]"#
        );
        explain_with_messages(&Kafka, &history, "0 n0 n1 hello")
            .cause
            .unwrap()
    };
    assert!(cause("[1 5] [10 7] [2 6]").contains("sorted as strings"));
    assert!(cause("[10 7] [2 6] [1 5]").contains("descending"));
    assert!(cause("[2 6] [1 5] [10 7]").contains("out of offset order"));
}

#[test]
fn success_that_replaced_a_refusal_is_not_attributed_to_the_refusing_node() {
    let messages = r#"
        0 c1 n1 cas "key": 3, "from": 4, "to": 1
        1 n1 n0 cas "key": 3, "from": 4, "to": 1
        2 n0 n1 error "code": 20
        3 n1 c1 cas_ok"#;
    let history = "1 invoke cas [3 [4 1]]\n1 ok cas [3 [4 1]]";
    let claim = explain_with_messages(&LinKv, history, messages).claim;
    assert!(claim.starts_with("n1 accepted"), "{claim}");
}
