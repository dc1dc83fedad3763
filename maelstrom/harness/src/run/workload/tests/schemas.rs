//! Tests how clients validate replies. For example, a reply may have `null` in place of a list.
//! `tests/support/src/claims/broken_replies` removes, adds and mistypes every field.

use super::*;

/// Invokes an operation on a client of `workload`, and answers the client's request with `reply`. Returns the value
/// that would be recorded in the history, or `None` if the client rejects the reply as malformed.
fn parse_reply(workload: &str, invocation: &Invocation, reply: Json) -> Option<String> {
    let workload = workload_by_name(workload);
    // One node, two client threads, and one operation per second.
    let mut client = workload.client(&settings(1, 2, 1.0));
    match client.invoke(invocation) {
        Step::Call(_) => {}
        other => panic!("expected a call, not {other:?}"),
    }
    match client.reply(invocation, &reply).ok()? {
        Step::Ok(value) => Some(value.to_string()),
        other => panic!("expected a completion, not {other:?}"),
    }
}

fn operation(f: &'static str, value: &str) -> Invocation {
    Invocation::new(f, crate::edn::parse(value).expect("valid EDN"))
}

/// Returns the test cases. Each case consists of a workload name, an operation, a valid reply, and the value that the
/// history should record.
fn valid_replies() -> Vec<(&'static str, Invocation, Json, &'static str)> {
    let txn = json!([["r", 1, [5]], ["append", 1, 6]]);
    let recorded_txn = "[[:r 1 [5]] [:append 1 6]]";
    let register_txn = json!([["r", 1, 5], ["w", 1, 6]]);
    let offsets = json!({ "9": 3 });
    vec![
        (
            "echo",
            operation("echo", "\"a\""),
            json!({ "type": "echo_ok", "echo": "a" }),
            "{:echo \"a\", :type \"echo_ok\"}",
        ),
        (
            "unique-ids",
            operation("generate", "nil"),
            json!({ "type": "generate_ok", "id": "x" }),
            "\"x\"",
        ),
        (
            "broadcast",
            operation("broadcast", "3"),
            json!({ "type": "broadcast_ok" }),
            "3",
        ),
        (
            "broadcast",
            operation("read", "nil"),
            json!({ "type": "read_ok", "messages": [1] }),
            "[1]",
        ),
        (
            "g-set",
            operation("add", "3"),
            json!({ "type": "add_ok" }),
            "3",
        ),
        (
            "g-set",
            operation("read", "nil"),
            json!({ "type": "read_ok", "value": [1, "1"] }),
            "[1 \"1\"]",
        ),
        (
            "g-counter",
            operation("add", "3"),
            json!({ "type": "add_ok" }),
            "3",
        ),
        (
            "pn-counter",
            operation("read", "nil"),
            json!({ "type": "read_ok", "value": -3 }),
            "-3",
        ),
        (
            "lin-kv",
            operation("read", "[0 nil]"),
            json!({ "type": "read_ok", "value": null }),
            "[0 nil]",
        ),
        (
            "lin-kv",
            operation("write", "[0 1]"),
            json!({ "type": "write_ok" }),
            "[0 1]",
        ),
        (
            "lin-kv",
            operation("cas", "[0 [1 2]]"),
            json!({ "type": "cas_ok" }),
            "[0 [1 2]]",
        ),
        (
            "txn-list-append",
            operation("txn", "[[:r 1 nil]]"),
            json!({ "type": "txn_ok", "txn": txn }),
            recorded_txn,
        ),
        (
            "txn-rw-register",
            operation("txn", "[[:r 1 nil]]"),
            json!({ "type": "txn_ok", "txn": register_txn }),
            "[[:r 1 5] [:w 1 6]]",
        ),
        (
            "kafka",
            operation("send", "[[:send \"9\" 1]]"),
            json!({ "type": "send_ok", "offset": 4 }),
            "[[:send \"9\" [4 1]]]",
        ),
        (
            "kafka",
            operation("poll", "[[:poll]]"),
            json!({ "type": "poll_ok", "msgs": {} }),
            "[[:poll {}]]",
        ),
        (
            "kafka",
            operation("assign", "[\"9\"]"),
            json!({ "type": "list_committed_offsets_ok", "offsets": offsets }),
            "[\"9\"]",
        ),
    ]
}

#[test]
fn valid_reply_is_recorded_with_or_without_msg_id() {
    for (workload, operation, mut reply, expected) in valid_replies() {
        let recorded = parse_reply(workload, &operation, reply.clone());
        assert_eq!(recorded.as_deref(), Some(expected), "{workload}");
        // Skip the echo workload. It records the whole reply, so adding `msg_id` would change the recorded value.
        if workload != "echo" {
            reply["msg_id"] = json!(17);
            assert_eq!(
                parse_reply(workload, &operation, reply).as_deref(),
                Some(expected),
                "{workload}"
            );
        }
    }
}

#[test]
fn lists_may_be_null_but_objects_and_numbers_may_not() {
    let read = operation("read", "nil");
    let reply = |field: &str| json!({ "type": "read_ok", field: null });
    assert_eq!(
        parse_reply("broadcast", &read, reply("messages")).as_deref(),
        Some("nil")
    );
    assert_eq!(
        parse_reply("g-set", &read, reply("value")).as_deref(),
        Some("nil")
    );
    assert_eq!(parse_reply("g-counter", &read, reply("value")), None);
    assert_eq!(
        parse_reply(
            "g-counter",
            &read,
            json!({ "type": "read_ok", "value": 1.0 })
        ),
        None
    );

    let txn = operation("txn", "[[:r 1 nil]]");
    let reply = |value: Json| json!({ "type": "txn_ok", "txn": [["r", 1, value]] });
    let recorded_value = |workload, value| parse_reply(workload, &txn, reply(value));
    assert_eq!(
        recorded_value("txn-list-append", json!(null)).as_deref(),
        Some("[[:r 1 nil]]")
    );
    assert_eq!(
        recorded_value("txn-list-append", json!([])).as_deref(),
        Some("[[:r 1 []]]")
    );
    assert_eq!(recorded_value("txn-list-append", json!(5)), None);
    assert_eq!(
        recorded_value("txn-rw-register", json!([])).as_deref(),
        Some("[[:r 1 []]]")
    );

    let poll = operation("poll", "[[:poll]]");
    let recorded_value =
        |msgs: Json| parse_reply("kafka", &poll, json!({ "type": "poll_ok", "msgs": msgs }));
    assert_eq!(
        recorded_value(json!({ "9": null })).as_deref(),
        Some("[[:poll {\"9\" []}]]")
    );
    assert_eq!(recorded_value(json!(null)), None);
}

#[test]
fn malformed_micro_operations_and_kafka_replies_are_rejected() {
    let txn = operation("txn", "[[:r 1 nil]]");
    let malformed_micro_ops = [
        json!(["r", 1]),
        json!(["r", 1, null, null]),
        json!(["w", 1, 2]),
        json!([null, 1, 2]),
        json!({ "f": "r" }),
        json!(null),
    ];
    for micro_op in malformed_micro_ops {
        let reply = json!({ "type": "txn_ok", "txn": [micro_op] });
        assert_eq!(
            parse_reply("txn-list-append", &txn, reply),
            None,
            "{micro_op}"
        );
    }
    let poll = operation("poll", "[[:poll]]");
    for malformed_messages in [
        json!([[1]]),
        json!([[1, 2, 3]]),
        json!([["1", 2]]),
        json!([1]),
        json!({}),
        json!(7),
    ] {
        let reply = json!({ "type": "poll_ok", "msgs": { "9": malformed_messages } });
        assert_eq!(
            parse_reply("kafka", &poll, reply),
            None,
            "{malformed_messages}"
        );
    }
    let send = operation("send", "[[:send \"9\" 1]]");
    for offset in [json!(1.0), json!("1"), json!(null)] {
        let reply = json!({ "type": "send_ok", "offset": offset });
        assert_eq!(parse_reply("kafka", &send, reply), None, "{offset}");
    }
    let assign = operation("assign", "[\"9\"]");
    let reply = json!({ "type": "list_committed_offsets_ok", "offsets": { "9": "1" } });
    assert_eq!(parse_reply("kafka", &assign, reply), None);
}
