//! Tests the explanation of a stale read on a node that handles two reads at once.

use super::causes::explain_with_messages;
use crate::run::workload::{GSet, LinKv};

/// Returns a history in which n0 writes 7 and 8 to key 3, and n1 then returns 7. Meanwhile, n1 handles a read of `key`.
fn register_history(key: u8) -> String {
    format!(
        "0 invoke write [3 7]\n0 ok write [3 7]\n0 invoke write [3 8]\n0 ok write [3 8]
        1 invoke read [3 nil]\n4 invoke read [{key} nil]\n1 ok read [3 7]"
    )
}

#[test]
fn stale_read_of_a_service_is_found_beside_another_read() {
    for (key, result) in [(3, 7), (3, 8), (5, 7)] {
        let messages = format!(
            r#"0 c0 n0 write "key": 3, "value": 7
            1 n0 seq-kv write "key": 3, "value": 7
            2 seq-kv n0 write_ok
            3 n0 c0 write_ok
            20 c0 n0 write "key": 3, "value": 8
            21 n0 seq-kv write "key": 3, "value": 8
            22 seq-kv n0 write_ok
            23 n0 c0 write_ok
            40 c1 n1 read "key": 3
            50 c4 n1 read "key": {key}
            51 n1 seq-kv read "key": 3
            52 n1 seq-kv read "key": {key}
            53 seq-kv n1 read_ok "value": 7
            54 seq-kv n1 read_ok "value": {result}
            55 n1 c1 read_ok "value": 7
            56 n1 c4 read_ok "value": {result}"#
        );
        let history = register_history(key);
        let explanation = explain_with_messages(&LinKv, &history, &messages);
        assert_eq!(
            explanation.cause.as_deref(),
            Some("seq-kv answered n1 with 7, although n0 had written 8"),
            "{key} {result}"
        );
    }
}

#[test]
fn stale_set_is_blamed_unless_the_other_request_writes() {
    let history = "0 invoke add 3\n0 ok add 3\n1 invoke read nil\n4 invoke read nil\n1 ok read []";
    let cause = |other: &str, result: &str| {
        let messages = format!(
            r#"0 c0 n0 add "element": 3
            1 n0 seq-kv write "key": "set", "value": [3]
            2 seq-kv n0 write_ok
            3 n0 c0 add_ok
            20 c1 n1 read
            30 c4 n1 {other}
            31 n1 seq-kv read "key": "set"
            32 n1 seq-kv read "key": "set"
            33 seq-kv n1 read_ok "value": []
            34 seq-kv n1 read_ok "value": {result}
            35 n1 c1 read_ok "value": []"#
        );
        let history = history.replace("4 invoke read", &format!("4 invoke {other}"));
        explain_with_messages(&GSet, &history, &messages).cause_name
    };
    assert_eq!(cause("read", "[]"), Some("stale-service-read"));
    assert_eq!(cause("read", "[3]"), Some("stale-service-read"));
    assert_ne!(cause("add", "[]"), Some("stale-service-read"));
}

#[test]
fn two_forwarded_reads_are_traced_to_the_node_that_served_them() {
    let messages = r#"
        20 c0 n0 write "key": 3, "value": 8
        23 n0 c0 write_ok
        40 c1 n1 read "key": 3
        50 c4 n1 read "key": 3
        51 n1 n2 read "key": 3
        52 n1 n2 read "key": 3
        53 n2 n1 read_ok "value": 7
        54 n2 n1 read_ok "value": 7
        55 n1 c1 read_ok "value": 7
        56 n1 c4 read_ok "value": 7"#;
    let explanation = explain_with_messages(&LinKv, &register_history(3), messages);
    assert_eq!(
        explanation.cause.as_deref(),
        Some("n2 answered the forwarded read from its own state")
    );
}
