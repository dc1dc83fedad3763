//! Tests that an explanation names the right *cause*: the mistake in a node that led to an anomaly. Most tests compare
//! a run that contains the mistake with a similar run that does not.

use serde_json::{Value as Json, json};

use super::*;
use crate::run::workload::GSet;

/// Builds a run from a history and a list of messages, and explains that run.
///
/// Each line of `messages` has the form `MILLISECONDS FROM TO TYPE FIELDS`. A message arrives immediately, unless its
/// line starts with `x`, which marks it as dropped. A message of type `error` or `*_ok` is a reply. A reply from A to B
/// answers the oldest open request from B to A.
///
/// History entries are 10 ms apart, so a client request that is sent at `t` ms belongs to the entry at index `t / 10`.
pub(super) fn explain_with_messages(
    workload: &dyn Workload,
    history: &str,
    messages: &str,
) -> Explanation {
    let mut log = Vec::new();
    let mut open_requests = Vec::new();
    for (id, line) in messages.trim().lines().enumerate() {
        let dropped_line = line.trim().strip_prefix("x ");
        let words: Vec<&str> = dropped_line.unwrap_or(line).split_whitespace().collect();
        let [ms, from, to, kind] = *words.first_chunk().expect(line);
        let ms: u64 = ms.parse().expect(line);
        let mut body: Json = format!("{{{}}}", words[4..].concat()).parse().expect(line);
        body["type"] = kind.into();
        if kind == "error" || kind.ends_with("_ok") {
            let request = open_requests
                .iter()
                .position(|(endpoints, _)| *endpoints == [to, from]);
            body["in_reply_to"] = json!(open_requests.remove(request.expect(line)).1);
        } else {
            body["msg_id"] = id.into();
            open_requests.push(([from, to], id));
        }
        let operation = from.starts_with('c').then_some(ms / 10);
        log.push(json!([ms * 1000, id, from, to, operation, body]).to_string());
        let outcome_record = if dropped_line.is_some() {
            json!([ms * 1000, id, "partitioned"])
        } else {
            json!([ms * 1000, id])
        };
        log.push(outcome_record.to_string());
    }
    let log: Vec<&str> = log.iter().map(String::as_str).collect();
    explain_run(workload, history, &log)
}

/// Returns a history with two concurrent additions and a final read. The read goes to `n2` and returns `read_result`.
fn two_adds_history([first, second]: [i64; 2], read_result: &str) -> String {
    format!(
        "0 invoke add {first}\n1 invoke add {second}\n0 ok add {first}\n1 ok add {second}\n\
         2 invoke read nil :final? true\n2 ok read {read_result} :final? true"
    )
}

/// Some nodes write a random value to a key-value service, just to ensure that their next read is not stale. That value
/// is not part of the counter, so overwriting it is harmless.
#[test]
fn overwritten_random_value_is_not_a_lost_update() {
    let cause = |values| {
        explain_with_messages(
            &GCounter,
            &two_adds_history([3, 4], "4"),
            &race_messages("n1", values),
        )
        .cause_name
    };
    assert_eq!(cause(["0", "3", "4"]), Some("lost-update"));
    assert_eq!(cause(["0", "918273645", "546372819"]), None);
    assert_eq!(cause(["null", "\"n0-a\"", "\"n1-b\""]), None);
}

/// Returns the messages of a race between `n0` and `other_node`. Both nodes read `old` from `lin-kv`. Then `n0` writes
/// `first`, and `other_node` writes `second`.
fn race_messages(other_node: &str, [old, first, second]: [&str; 3]) -> String {
    format!(
        r#"0 c0 n0 request
        1 n0 lin-kv read "key": 0
        2 lin-kv n0 read_ok "value": {old}
        10 c1 {other_node} request
        11 {other_node} lin-kv read "key": 0
        12 n0 lin-kv write "key": 0, "value": {first}
        13 lin-kv {other_node} read_ok "value": {old}
        14 {other_node} lin-kv write "key": 0, "value": {second}
        15 lin-kv n0 write_ok
        16 lin-kv {other_node} write_ok"#
    )
}

#[test]
fn overwritten_addition_of_zero_is_not_blamed() {
    let explanation = explain_with_messages(
        &GCounter,
        &two_adds_history([0, 4], "1"),
        &race_messages("n1", ["null", "0", "4"]),
    );
    assert_eq!(explanation.cause, None);
}

#[test]
fn lost_update_within_one_node_is_detected() {
    let cause = |second_write| {
        explain_with_messages(
            &GCounter,
            &two_adds_history([3, 4], "1"),
            &race_messages("n0", ["0", "3", second_write]),
        )
        .cause
    };
    assert_eq!(
        cause("4").unwrap(),
        "n0 read 0 from lin-kv twice, and its second write overwrote its first; that accounts for 3 of the difference of 6"
    );
    assert_eq!(cause("7"), None);
}

#[test]
fn lost_element_is_blamed_on_an_overwrite() {
    let cause = |second_write| {
        explain_with_messages(
            &GSet,
            &two_adds_history([3, 4], "[4]"),
            &(race_messages("n1", ["[]", "[3]", second_write])
                + "\n17 n0 c0 add_ok\n40 c2 n2 read\n41 n2 c2 read_ok"),
        )
        .cause
    };
    assert_eq!(
        cause("[4]").unwrap(),
        "n0 and n1 both read [] from lin-kv, n0 wrote [3], and n1 overwrote that with [4]"
    );
    assert!(!cause("[3,4]").unwrap().contains("wrote"));
}

#[test]
fn quote_keeps_the_part_about_the_key() {
    let subject = phrases::Subject::value_of(&27.into(), &3.into());
    let mut lists = Json::from_iter((10..40).map(|key| (key.to_string(), Vec::from_iter(1..=30))));
    assert!(subject.quote(&lists).starts_with(r#"{…,"27":[1,2,3,4,"#));
    lists.as_object_mut().unwrap().remove("27");
    assert!(subject.quote(&lists).starts_with(r#"{…,"28":["#));
}

#[test]
fn rejected_cas_is_blamed_unless_retried() {
    let cause = |follow_up: &str| {
        // Error 22 means that the compare-and-set found a different value.
        let rejected_cas = "0 c0 n0 add\n1 n0 lin-kv cas\n2 lin-kv n0 error \"code\": 22";
        let messages = format!("{rejected_cas}{follow_up}\n9 n0 c0 add_ok");
        explain_with_messages(&GCounter, &two_adds_history([3, 4], "1"), &messages).cause
    };
    assert_eq!(
        cause("").unwrap(),
        "lin-kv refused a compare-and-set of n0, which still acknowledged the add; that accounts for 3 of the difference of 6"
    );
    assert_eq!(cause("\n3 n0 lin-kv cas\n4 lin-kv n0 cas_ok"), None);
}

#[test]
fn duplicate_addition_is_blamed_only_if_it_accounts_for_the_wrong_sum() {
    let messages = r#"
        1 n0 n2 plus "by": 3
        11 n1 n2 plus "by": 4
        25 n0 n2 plus "by": 3
        40 c2 n2 read"#;
    let cause =
        |sum| explain_with_messages(&GCounter, &two_adds_history([3, 4], sum), messages).cause;
    assert_eq!(
        cause("10").unwrap(),
        "n2 received and counted 2 additions of 3 from other nodes, whose clients had made only 1"
    );
    assert_eq!(cause("9"), None);
}

#[test]
fn blame_follows_actual_traffic_instead_of_the_topology() {
    let history = "
        1 invoke broadcast 7
        1 ok broadcast 7
        0 invoke read nil
        0 ok read [7]
        1 invoke read nil
        1 ok read [7]
        2 invoke read nil
        2 ok read []";
    // The topology makes n1 the neighbor of n2, but n2 exchanges messages only with n0.
    let messages = r#"
        0 c1 n1 broadcast "message": 7
        1 n1 n0 share "value": 7
        2 n2 n0 hello
        99 c9 n2 topology "topology": {"n2": ["n1"]}"#;
    let cause = explain_with_messages(&Broadcast, history, messages).cause;
    assert_eq!(cause.unwrap(), "n0 had it, and did not pass it on to n2");
}

#[test]
fn dropped_update_is_blamed_only_if_it_is_linked_to_the_write() {
    let cause = |other_value: i64, other_request: &str| {
        let history = format!(
            "2 invoke write [3 7]\n2 ok write [3 7]\n0 invoke write [3 0]\n0 ok write [3 0]\n\
             2 invoke read [3 nil]\n2 ok read [3 7]\n1 invoke write [3 {other_value}]"
        );
        let messages = format!(
            r#"20 c0 n0 write "key": 3, "value": 0{other_request}
            x 22 n0 n2 copy "key": 3, "value": 0
            23 n0 c0 write_ok
            40 c2 n2 read "key": 3
            41 n2 c2 read_ok "value": 7"#
        );
        explain_with_messages(&LinKv, &history, &messages).cause_name
    };
    assert_eq!(cause(0, ""), Some("missed-update"));
    assert_eq!(cause(1, "\n21 c3 n0 read"), Some("missed-update"));
    assert_eq!(cause(0, "\n21 c3 n0 read"), Some("local-answer"));
}

#[test]
fn value_that_a_node_lost_shows_the_first_read_without_it() {
    let history = "
        0 invoke add 7
        0 ok add 7
        0 invoke read nil
        0 ok read [7]
        0 invoke read nil
        0 ok read []
        0 invoke read nil :final? true
        0 ok read [] :final? true";
    let explanation = explain_with_messages(&GSet, history, r#"0 c0 n0 add "element": 7"#);
    assert_eq!(explanation.claim, "n0 lost the value 7");
    assert_eq!(explanation.operations(), [1, 3, 5, 7]);
    assert_eq!(explanation.cause_name, None);
}

#[test]
fn lost_update_on_a_missing_key_is_detected() {
    let messages = race_messages("n1", ["null", "3", "4"]);
    // Error 20 means that the key does not exist.
    let messages = messages.replace(r#"read_ok "value": null"#, r#"error "code": 20"#);
    assert_eq!(
        explain_with_messages(&GCounter, &two_adds_history([3, 4], "4"), &messages)
            .cause
            .unwrap(),
        "n0 and n1 both read an empty key from lin-kv, n0 wrote 3, and n1 overwrote that with 4"
    );
}

#[test]
fn stale_service_read_explains_a_low_sum_but_not_a_high_sum() {
    let messages = r#"
        11 n1 seq-kv write "key": 0, "value": 7
        12 seq-kv n1 write_ok
        40 c2 n2 read
        41 n2 seq-kv read "key": 0
        42 seq-kv n2 error "code": 20"#;
    let cause = |sum| {
        explain_with_messages(&GCounter, &two_adds_history([3, 4], sum), messages)
            .cause
            .unwrap_or_default()
    };
    assert!(
        cause("0").ends_with("with an empty key, although n1 had written 7"),
        "{}",
        cause("0")
    );
    assert!(!cause("9").contains("seq-kv"), "{}", cause("9"));
}

#[test]
fn stale_service_read_is_found_behind_a_write_that_changes_nothing() {
    let cause = |confirmation: &str| {
        let messages = format!(
            r#"1 n0 seq-kv write "key": 0, "value": 3
            2 seq-kv n0 write_ok
            11 n1 seq-kv cas "key": 0, "from": 3, "to": 7
            12 seq-kv n1 cas_ok
            20 n0 seq-kv cas "key": 0, "from": 3, "to": 3
            21 seq-kv n0 cas_ok
            40 c2 n2 read
            41 n2 seq-kv read "key": 0
            42 seq-kv n2 read_ok "value": 3
            {confirmation}"#
        );
        explain_with_messages(&GCounter, &two_adds_history([3, 4], "3"), &messages).cause_name
    };
    let cas =
        |to| format!("43 n2 seq-kv cas \"key\": 0, \"from\": 3, \"to\": {to}\n44 seq-kv n2 cas_ok");
    let write_back = "43 n2 seq-kv write \"key\": 0, \"value\": 3\n44 seq-kv n2 write_ok";
    assert_eq!(cause(&cas(3)), Some("stale-service-read"));
    assert_eq!(cause(write_back), Some("stale-service-read"));
    assert_eq!(cause(&cas(4)), None);
}

#[test]
fn dropped_addition_explains_a_low_sum_but_not_a_high_sum() {
    let messages = r#"
        x 1 n0 n2 plus "by": 3
        11 n1 n2 plus "by": 4
        40 c2 n2 read"#;
    let cause =
        |sum| explain_with_messages(&GCounter, &two_adds_history([3, 4], sum), messages).cause_name;
    assert_eq!(cause("4"), Some("additions-dropped"));
    assert_eq!(cause("10"), None);
}

#[test]
fn stale_read_is_blamed_on_the_serving_node() {
    let history = "
        0 invoke write [3 7]
        0 ok write [3 7]
        1 invoke write [3 8]
        1 ok write [3 8]
        2 invoke read [3 nil]
        2 ok read [3 7]";
    let explanation = |extra_messages: &str| {
        let messages = format!(
            r#"20 c1 n1 write "key": 3, "value": 8
            x 21 n1 n2 copy "key": 3, "value": 8
            22 n1 c1 write_ok
            40 c2 n2 read "key": 3
            41 n2 n0 read "key": 3{extra_messages}
            44 n0 n2 read_ok "value": 7
            45 n2 c2 read_ok "value": 7"#
        );
        explain_with_messages(&LinKv, history, &messages)
    };
    assert_eq!(
        explanation("").cause.unwrap(),
        "n0 answered the forwarded read from its own state"
    );
    assert_eq!(
        explanation("\n42 n0 n1 confirm\n43 n1 n0 confirm_ok").cause_name,
        None
    );
}

#[test]
fn off_by_one_error_is_blamed_only_if_every_poll_skips_an_offset() {
    let history = r#"
        0 invoke send [[:send "k" 5]]
        0 ok send [[:send "k" [0 5]]]
        0 invoke send [[:send "k" 6]]
        0 ok send [[:send "k" [1 6]]]
        0 invoke poll [[:poll]]
        0 ok poll [[:poll {"k" [[1 6]]}]]
        0 invoke send [[:send "k" 7]]
        0 ok send [[:send "k" [2 7]]]
        0 invoke send [[:send "k" 8]]
        0 ok send [[:send "k" [3 8]]]
        0 invoke poll [[:poll]]
        0 ok poll [[:poll {"k" [[3 8]]}]]"#;
    // The first poll asks for offset 0 but gets offset 1, so it skips an offset. The second poll always gets offset 3.
    // It skips an offset if `second_offset` is 2, and is correct if `second_offset` is 3.
    let explanation = |second_offset: i64| {
        let polls = format!(
            "40 c0 n0 poll \"offsets\": {{\"k\": 0}}\n100 c0 n0 poll \"offsets\": {{\"k\": {second_offset}}}"
        );
        explain_with_messages(&Kafka, history, &polls)
    };
    assert_eq!(
        explanation(2).cause.unwrap(),
        "n0 answered a poll from offset 0 starting at offset 1, and no poll of that key returned the offset that it asked for"
    );
    assert_eq!(explanation(3).cause_name, None);
}
