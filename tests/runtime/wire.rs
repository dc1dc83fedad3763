//! Parsing: malformed input is refused or skipped, and the node keeps working.

use glomers::prelude::*;
use serde_json::json;

use crate::rig::{Rig, ScriptedNode, in_virtual_time};

/// Returns the replies to a line, and asserts that the node still works afterwards.
async fn answer_to(rig: &mut Rig, line: impl Into<Vec<u8>>) -> Vec<String> {
    rig.line(line);
    let output = rig.output().await;
    rig.send("c9", json!({"type": "echo", "echo": "alive", "msg_id": 99}));
    let alive = r#"c9 {"type":"echo_ok","echo":"alive","in_reply_to":99}"#;
    assert_eq!(rig.output().await, [alive]);
    output
}

/// Each row: description, request body, expected reply.
#[test]
fn each_request_gets_its_reply_or_its_error() {
    let table = [
        (
            "a valid request",
            r#"{"type":"echo","echo":"x","msg_id":5}"#,
            r#"c1 {"type":"echo_ok","echo":"x","in_reply_to":5}"#,
        ),
        (
            "unknown fields are ignored",
            r#"{"type":"echo","echo":"x","msg_id":5,"more":[1]}"#,
            r#"c1 {"type":"echo_ok","echo":"x","in_reply_to":5}"#,
        ),
        (
            "a type after everything else, written with escapes",
            r#"{"msg_id":5,"echo":"\u0078","t\u0079pe":"ech\u006f"}"#,
            r#"c1 {"type":"echo_ok","echo":"x","in_reply_to":5}"#,
        ),
        (
            "in_reply_to: null is a request",
            r#"{"type":"echo","echo":"x","msg_id":5,"in_reply_to":null}"#,
            r#"c1 {"type":"echo_ok","echo":"x","in_reply_to":5}"#,
        ),
        (
            "an enum within a request",
            r#"{"type":"nested","double":{"number":4},"msg_id":5}"#,
            r#"c1 {"type":"number_ok","number":8,"in_reply_to":5}"#,
        ),
        (
            "an unknown type",
            r#"{"type":"ecko","msg_id":5}"#,
            r#"c1 {"type":"error","code":10,"text":"unknown request type: ecko","in_reply_to":5}"#,
        ),
        (
            "an unknown type with a malformed field",
            r#"{"type":"ecko","code":"x","msg_id":5}"#,
            r#"c1 {"type":"error","code":10,"text":"unknown request type: ecko","in_reply_to":5}"#,
        ),
        (
            "a known type without its field",
            r#"{"type":"echo","msg_id":5}"#,
            r#"c1 {"type":"error","code":12,"text":"malformed echo: missing field `echo` at line 1 column 26","in_reply_to":5}"#,
        ),
        (
            "a field of the wrong type",
            r#"{"type":"number","number":"1","msg_id":5}"#,
            r#"c1 {"type":"error","code":12,"text":"malformed number: invalid type: string \"1\", expected u8 at line 1 column 29","in_reply_to":5}"#,
        ),
        (
            "a number that does not fit",
            r#"{"type":"number","number":256,"msg_id":5}"#,
            r#"c1 {"type":"error","code":12,"text":"malformed number: invalid value: integer `256`, expected u8 at line 1 column 29","in_reply_to":5}"#,
        ),
        (
            "a field twice",
            r#"{"type":"echo","echo":1,"echo":2,"msg_id":5}"#,
            r#"c1 {"type":"error","code":12,"text":"malformed echo: duplicate field `echo` at line 1 column 30","in_reply_to":5}"#,
        ),
        (
            "a type twice",
            r#"{"type":"echo","type":"echo","echo":1,"msg_id":5}"#,
            r#"c1 {"type":"error","code":12,"text":"malformed body: duplicate field `type` at line 1 column 21","in_reply_to":5}"#,
        ),
        (
            "a type that is not a string",
            r#"{"type":7,"msg_id":5}"#,
            r#"c1 {"type":"error","code":12,"text":"malformed body: invalid type: integer `7`, expected a string at line 1 column 9","in_reply_to":5}"#,
        ),
        (
            "no type",
            r#"{"msg_id":5}"#,
            r#"c1 {"type":"error","code":12,"text":"malformed body: missing field `type` at line 1 column 12","in_reply_to":5}"#,
        ),
        (
            "msg_id zero",
            r#"{"type":"echo","echo":"x","msg_id":0}"#,
            r#"c1 {"type":"echo_ok","echo":"x","in_reply_to":0}"#,
        ),
        (
            "a msg_id beyond 64 bits is repeated verbatim",
            r#"{"type":"echo","echo":"x","msg_id":123456789012345678901234567890}"#,
            r#"c1 {"type":"echo_ok","echo":"x","in_reply_to":123456789012345678901234567890}"#,
        ),
        (
            "a msg_id that is a string is repeated verbatim",
            r#"{"type":"echo","echo":"x","msg_id":"7-\u0061"}"#,
            r#"c1 {"type":"echo_ok","echo":"x","in_reply_to":"7-\u0061"}"#,
        ),
        (
            "a number beyond 64 bits becomes a float",
            r#"{"type":"echo","echo":36893488147419103232,"msg_id":5}"#,
            r#"c1 {"type":"echo_ok","echo":3.6893488147419103e+19,"in_reply_to":5}"#,
        ),
        (
            "a number beyond the range of floats",
            r#"{"type":"echo","echo":1e999,"msg_id":5}"#,
            r#"c1 {"type":"error","code":12,"text":"malformed echo: number out of range at line 1 column 27","in_reply_to":5}"#,
        ),
        (
            "the largest and the smallest integers",
            r#"{"type":"echo","echo":[18446744073709551615,-9223372036854775808],"msg_id":5}"#,
            r#"c1 {"type":"echo_ok","echo":[18446744073709551615,-9223372036854775808],"in_reply_to":5}"#,
        ),
    ];
    in_virtual_time(async || {
        let mut rig = Rig::started(|_| ScriptedNode).await;
        for (what, body, reply) in table {
            let line = format!(r#"{{"id":3,"src":"c1","dest":"n1","body":{body}}}"#);
            assert_eq!(answer_to(&mut rig, line).await, [reply], "{what}");
        }
    });
}

#[test]
fn line_that_is_not_a_message_is_skipped_and_logged() {
    let lines = [
        "",
        "   ",
        "Exception in thread main",
        "[]",
        "{}",
        "null",
        r#"{"src":"c1","dest":"n1"}"#,
        r#"{"dest":"n1","body":{"type":"echo","echo":1,"msg_id":5}}"#,
        r#"{"src":1,"dest":"n1","body":{"type":"echo","echo":1,"msg_id":5}}"#,
        r#"{"src":"c1","src":"c2","dest":"n1","body":{"type":"echo","echo":1,"msg_id":5}}"#,
        r#"{"src":"c1","dest":"n1","body":"echo"}"#,
        r#"{"src":"c1","dest":"n1","body":{"type":"echo","echo":1,"msg_id":5}"#,
        r#"{"src":"c1","dest":"n1","body":{"type":"echo","echo":1,"msg_id":5}}}"#,
        r#"{"src":"c1","dest":"n1","body":{"type":"echo","echo":1,"msg_id":5,"msg_id":6}}"#,
        r#"{"src":"c1","dest":"n1","body":{"type":"ecko"}}"#,
    ];
    in_virtual_time(async || {
        let mut rig = Rig::started(|_| ScriptedNode).await;
        rig.take_log();
        for line in lines {
            assert_eq!(answer_to(&mut rig, line).await, [""; 0], "{line}");
            assert_eq!(
                rig.take_log().len(),
                usize::from(!line.trim().is_empty()),
                "{line}"
            );
        }
    });
}

#[test]
fn only_the_line_that_is_not_utf8_is_skipped() {
    in_virtual_time(async || {
        let mut rig = Rig::started(|_| ScriptedNode).await;
        rig.take_log();
        let message = |id: u8| {
            format!(
                r#"{{"src":"c1","dest":"n1","body":{{"type":"echo","echo":"é","msg_id":{id}}}}}"#
            )
        };
        let bad: Vec<u8> = message(2)
            .replace('é', "!")
            .bytes()
            .map(|byte| if byte == b'!' { 0xFF } else { byte })
            .collect();
        let batch = [message(1).as_bytes(), &bad, message(3).as_bytes()].join(&b'\n');
        assert_eq!(
            answer_to(&mut rig, batch).await,
            [
                r#"c1 {"type":"echo_ok","echo":"é","in_reply_to":1}"#,
                r#"c1 {"type":"echo_ok","echo":"é","in_reply_to":3}"#,
            ]
        );
        assert_eq!(rig.take_log().len(), 1);
    });
}

#[test]
fn line_of_ten_megabytes_is_handled() {
    in_virtual_time(async || {
        let mut rig = Rig::started(|_| ScriptedNode).await;
        let long = "x".repeat(10_000_000);
        let body = json!({"type": "echo", "echo": long, "msg_id": 5});
        let output = answer_to(
            &mut rig,
            json!({"src": "c1", "dest": "n1", "body": body}).to_string(),
        )
        .await;
        let reply = format!(r#"c1 {{"type":"echo_ok","echo":"{long}","in_reply_to":5}}"#);
        assert!(output == [reply], "the reply must repeat the whole request");
    });
}

#[test]
fn long_malformed_line_is_logged_truncated() {
    in_virtual_time(async || {
        let mut rig = Rig::started(|_| ScriptedNode).await;
        rig.take_log();
        answer_to(&mut rig, "é".repeat(1_000_000)).await;
        let take_log = rig.take_log();
        assert!(
            take_log.len() == 1 && take_log[0].len() < 1000,
            "{take_log:?}"
        );
    });
}

/// Returns the reply to an echo of the JSON `value` from `src`.
async fn echo_from(rig: &mut Rig, src: &str, value: &str) -> String {
    let body = format!(r#"{{"type":"echo","echo":{value},"msg_id":5}}"#);
    let line = format!(r#"{{"src":"{src}","dest":"n1","body":{body}}}"#);
    answer_to(rig, line).await.remove(0)
}

#[test]
fn clients_may_nest_100_levels_and_nodes_as_many_as_the_parser_allows() {
    in_virtual_time(async || {
        let mut rig = Rig::started(|_| ScriptedNode).await;
        for (src, levels, expected) in [
            ("c1", 100, "echo_ok"),
            (
                "c1",
                101,
                r#""code":12,"text":"a value may have at most 100"#,
            ),
            ("c1", 100_000, "at most 100 levels"),
            ("n2", 125, "echo_ok"),
            ("n2", 200, "recursion limit"),
            ("n2", 100_000, "recursion limit"),
        ] {
            let deep = "[".repeat(levels) + &"]".repeat(levels);
            let reply = echo_from(&mut rig, src, &deep).await;
            assert!(reply.contains(expected), "{src}, {levels}: {reply}");
        }
    });
}

#[test]
fn brackets_in_strings_and_in_siblings_are_not_levels() {
    in_virtual_time(async || {
        let mut rig = Rig::started(|_| ScriptedNode).await;
        let siblings = json!(vec![json!({"a": []}); 200]);
        for value in [json!(r#"\"[{"#.repeat(200)), siblings] {
            let reply = echo_from(&mut rig, "c1", &value.to_string()).await;
            assert!(reply.contains("echo_ok"), "{reply}");
        }
    });
}

#[test]
fn key_that_the_parser_reserves_is_refused_in_any_spelling_and_position() {
    in_virtual_time(async || {
        let mut rig = Rig::started(|_| ScriptedNode).await;
        for dollar in ["$", r"\u0024"] {
            let field = format!(r#""{dollar}serde_json::private::RawValue":"2""#);
            for value in [
                format!("{{{field}}}"),
                format!(r#"{{"a":1,{field}}}"#),
                format!("[[{{ {field} }}]]"),
            ] {
                let reply = echo_from(&mut rig, "c1", &value).await;
                assert!(reply.contains("reserved by the JSON parser"), "{reply}");
            }
        }
    });
}

#[test]
fn refuse_clients_admits_only_nodes() {
    in_virtual_time(async || {
        let mut rig = Rig::started(|_| ScriptedNode).await;
        for (src, expected) in [("n2", "echo_ok"), ("c1", r#""code":10"#)] {
            rig.send(src, json!({"type": "secret", "msg_id": 5}));
            let output = rig.output().await;
            assert!(output[0].contains(expected), "{output:?}");
        }
    });
}

#[test]
fn ids_are_escaped_in_replies() {
    in_virtual_time(async || {
        let mut rig = Rig::started(|_| ScriptedNode).await;
        rig.send(r#"c"\1"#, json!({"type": "echo", "echo": 1, "msg_id": 5}));
        let output = rig.output().await;
        assert_eq!(
            output,
            [r#"c\"\\1 {"type":"echo_ok","echo":1,"in_reply_to":5}"#]
        );
    });
}

#[test]
fn batch_of_lines_is_handled_line_by_line() {
    in_virtual_time(async || {
        let mut rig = Rig::started(|_| ScriptedNode).await;
        let line = |id| {
            json!({"src": "c1", "dest": "n1", "body": {"type": "echo", "echo": id, "msg_id": id}})
                .to_string()
        };
        let batch: Vec<String> = (0..1000).map(line).collect();
        rig.line(batch.join("\n"));
        let expected: Vec<String> = (0..1000)
            .map(|id| format!(r#"c1 {{"type":"echo_ok","echo":{id},"in_reply_to":{id}}}"#))
            .collect();
        assert_eq!(rig.output().await, expected);
    });
}

/// A request type may deny unknown fields: the runtime's own fields are hidden from it.
#[test]
fn runtime_fields_are_hidden_from_the_request_type() {
    #[derive(Deserialize)]
    #[serde(tag = "type", rename_all = "snake_case", deny_unknown_fields)]
    enum Strict {
        Add { delta: i64 },
    }
    #[derive(Serialize)]
    #[serde(tag = "type", rename_all = "snake_case")]
    enum Reply {
        AddOk { delta: i64 },
    }
    struct Counter;
    impl Node for Counter {
        type Request = Strict;
        type Reply = Reply;
        async fn handle(&self, Strict::Add { delta }: Strict, _: &Context) -> Result<Reply> {
            Ok(Reply::AddOk { delta })
        }
    }
    in_virtual_time(async || {
        let mut rig = Rig::started(|_| Counter).await;
        rig.send("c1", json!({"type": "add", "delta": 2, "msg_id": 5}));
        rig.send(
            "c1",
            json!({"type": "add", "delta": 2, "delay": 2, "msg_id": 6}),
        );
        let output = rig.output().await;
        assert_eq!(
            output[0],
            r#"c1 {"type":"add_ok","delta":2,"in_reply_to":5}"#
        );
        assert!(
            output[1].contains(r#""code":12"#) && output[1].contains("delay"),
            "{output:?}"
        );
    });
}

/// Without `tag`, the runtime finds the type itself, wherever it is.
#[test]
fn type_selects_the_variant_wherever_it_stands() {
    #[derive(Deserialize)]
    #[serde(rename_all = "snake_case")]
    enum Request {
        Read,
        Add { delta: i64 },
        Merge(Totals),
        Pair(i64, i64),
    }
    #[derive(Deserialize)]
    struct Totals {
        totals: Vec<i64>,
    }
    #[derive(Serialize)]
    #[serde(tag = "type", rename_all = "snake_case")]
    enum Reply {
        Sum { sum: i64 },
    }
    struct Sums;
    impl Node for Sums {
        type Request = Request;
        type Reply = Reply;
        async fn handle(&self, request: Request, _: &Context) -> Result<Reply> {
            let sum = match request {
                Request::Read => 0,
                Request::Add { delta } => delta,
                Request::Merge(Totals { totals }) => totals.iter().sum(),
                Request::Pair(a, b) => a + b,
            };
            Ok(Reply::Sum { sum })
        }
    }
    let table = [
        (r#"{"type":"read","msg_id":5,"x":[1]}"#, "Ok(0)"),
        (r#"{"x":[1],"msg_id":5,"type":"read"}"#, "Ok(0)"),
        (r#"{"type":"add","delta":7,"msg_id":5}"#, "Ok(7)"),
        (
            r#"{"x":{},"delta":7,"msg_id":5,"type":"add","y":1}"#,
            "Ok(7)",
        ),
        (
            r#"{"delta":7,"type":"add","delta":8,"msg_id":5}"#,
            "Err(12)",
        ),
        (r#"{"type":"merge","totals":[1,2],"msg_id":5}"#, "Ok(3)"),
        (r#"{"msg_id":5,"totals":[1,2],"type":"merge"}"#, "Ok(3)"),
        (r#"{"msg_id":5,"totals":["1"],"type":"merge"}"#, "Err(12)"),
        (
            r#"{"type":"merge","type":"read","totals":[],"msg_id":5}"#,
            "Err(12)",
        ),
        (r#"{"type":"pair","msg_id":5}"#, "Err(12)"),
        (r#"{"delta":7,"type":"sub","msg_id":5}"#, "Err(10)"),
    ];
    in_virtual_time(async || {
        let mut rig = Rig::started(|_| Sums).await;
        for (body, expected) in table {
            rig.line(format!(r#"{{"src":"c1","dest":"n1","body":{body}}}"#));
            let output = rig.output().await;
            let reply = output[0]
                .strip_prefix("c1 ")
                .expect("a reply to the client");
            let reply: Value = serde_json::from_str(reply).expect("a reply is JSON");
            let found = match reply["code"].as_i64() {
                Some(code) => format!("Err({code})"),
                None => format!("Ok({})", reply["sum"]),
            };
            assert_eq!(found, expected, "{body}");
        }
    });
}

#[test]
fn malformed_header_is_refused_even_if_the_request_type_accepts_anything() {
    struct Lenient;
    impl Node for Lenient {
        type Request = Value;
        type Reply = Value;
        async fn handle(&self, _: Value, _: &Context) -> Result<Value> {
            Ok(json!({"type": "handled"}))
        }
    }
    let table = [
        (r#"{"msg_id":5}"#, "missing field `type`"),
        (
            r#"{"type":"a","msg_id":5,"in_reply_to":null,"in_reply_to":null}"#,
            "duplicate field `in_reply_to`",
        ),
    ];
    in_virtual_time(async || {
        let mut rig = Rig::started(|_| Lenient).await;
        for (body, reason) in table {
            rig.line(format!(r#"{{"src":"c1","dest":"n1","body":{body}}}"#));
            let output = rig.output().await;
            let start =
                format!(r#"c1 {{"type":"error","code":12,"text":"malformed body: {reason}"#);
            assert!(output[0].starts_with(&start), "{output:?}");
        }
    });
}
