//! Checks that the one-pass parser agrees with the parser that dispatches on the header.

use std::fmt::Debug;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use serde_json::Value;
use test_support::seeds::property_cases;

use super::*;

#[derive(Debug, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Plain {
    Read,
    Echo { echo: Value },
}

#[derive(Debug, PartialEq, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Tagged {
    Read,
    Echo { echo: Value },
}

#[derive(Debug, PartialEq, Deserialize)]
struct Untyped {
    echo: Option<Value>,
}

/// The arguments with which a handler starts.
#[derive(Debug, PartialEq)]
struct Parsed<R> {
    src: String,
    kind: String,
    msg_id: Option<String>,
    request: R,
}

fn in_one_pass<R: DeserializeOwned>(line: &str) -> Option<Parsed<R>> {
    let Envelope { src, body, .. } = parse_request_line(line)?;
    Some(Parsed {
        src: src.into_owned(),
        kind: body.header.kind.into_owned(),
        msg_id: body.header.msg_id.map(RawValue::to_string),
        request: body.request,
    })
}

/// Returns `None` if the server would refuse the line, or treat it as a reply or as `init`.
fn by_header<R: DeserializeOwned>(line: &str) -> Option<Parsed<R>> {
    let message = Message::parse(line).ok()?;
    let body = message.body.ok()?;
    if body.header.in_reply_to.is_some() || body.header.kind == "init" {
        return None;
    }
    Some(Parsed {
        request: parse_request(&body).ok()?,
        src: message.src.into_owned(),
        kind: body.header.kind.into_owned(),
        msg_id: message.msg_id.map(RawValue::to_string),
    })
}

/// The one-pass parser may leave a line to the other parser, but must not read it differently.
fn assert_shortcut_is_sound<R: DeserializeOwned + Debug + PartialEq>(line: &str) {
    if let Some(parsed) = in_one_pass::<R>(line) {
        assert_eq!(Some(parsed), by_header(line), "{line}");
    }
}

/// Generates a request whose fields are shuffled, left out, repeated, escaped or of another type.
fn nearly_a_request() -> impl Strategy<Value = String> {
    const VALID_FIELDS: &[&str] = &[
        r#""type":"echo""#,
        r#""echo":1"#,
        r#""msg_id":5"#,
        r#""in_reply_to":null"#,
    ];
    const NAMES: &[&str] = &[
        "type",
        r"t\u0079pe",
        "msg_id",
        r"msg\u005fid",
        "in_reply_to",
        "echo",
        "other",
    ];
    const VALUES: &[&str] = &[
        "null",
        "7",
        "1e999",
        r#""read""#,
        r#""ech\u006f""#,
        r#""init""#,
        r#""\u0069nit""#,
        r#"[ 1, {"type": "read"} ]"#,
    ];
    let odd_field =
        (select(NAMES), select(VALUES)).prop_map(|(name, value)| format!(r#""{name}":{value}"#));
    (subsequence(VALID_FIELDS, 0..=4), vec(odd_field, 0..3))
        .prop_map(|(valid_fields, mut fields)| {
            fields.extend(valid_fields.into_iter().map(str::to_owned));
            fields
        })
        .prop_shuffle()
        .prop_map(|fields| {
            let fields = fields.join(",");
            format!(r#"{{"src":"c1","dest":"n1","body":{{{fields}}}}}"#)
        })
}

proptest! {
    #![proptest_config(property_cases(4096))]

    #[test]
    fn both_parsers_read_a_line_alike(line in nearly_a_request()) {
        // A `Value` needs no fallback, so both parsers also accept the same lines.
        prop_assert_eq!(in_one_pass::<Value>(&line), by_header(&line));
        assert_shortcut_is_sound::<Plain>(&line);
        assert_shortcut_is_sound::<Tagged>(&line);
        assert_shortcut_is_sound::<Untyped>(&line);
    }
}
