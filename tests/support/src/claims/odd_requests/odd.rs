//! Turns an ordinary request into deep, huge and odd ones. They are text, because a `Value` cannot hold them all.

use serde_json::{Value, json};

/// Three strings of this length, one per node, make Raft take a snapshot. Each exceeds Raft's message size.
const HUGE_BYTES: usize = 360_000;

/// The number of items in a long array or object.
const MANY: usize = 2000;

/// Numbers at and beyond the limits of each type. Those that fit in 64 bits add up to a sum that does not.
pub(super) const NUMBERS: [&str; 17] = [
    "0",
    "-0",
    "-1",
    "0.5",
    "5e-324",
    "1e308",
    "1e999",
    "4294967296",
    "9007199254740993",
    "9223372036854775806",
    "9223372036854775807",
    "-9223372036854775808",
    "-9223372036854775809",
    "18446744073709551614",
    "18446744073709551615",
    "18446744073709551616",
    "170141183460469231731687303715884105727",
];

/// Values of the wrong type, unusual strings, and objects that `serde_json` treats specially.
const OTHER_VALUES: [&str; 13] = [
    "null",
    "true",
    "[]",
    "{}",
    r#""""#,
    r#""n1""#,
    r#""\u0000\n\"\\\u2028😀""#,
    r#""\ud800""#,
    r#"{"a":1,"a":2}"#,
    r#"{"1":1,"01":2,"-1":3}"#,
    r#"{"type":"init","msg_id":1,"in_reply_to":1}"#,
    r#"{"a":1,"$serde_json::private::RawValue":2}"#,
    r#"{"a":1,"\u0024serde_json::private::RawValue":2}"#,
];

/// Returns the JSON pointer of every value within `value`, at any depth.
pub(super) fn pointers(value: &Value) -> Vec<String> {
    let children: Vec<(String, &Value)> = match value {
        Value::Array(items) => (0..)
            .map(|index: u32| index.to_string())
            .zip(items)
            .collect(),
        Value::Object(fields) => fields.keys().cloned().zip(fields.values()).collect(),
        _ => Vec::new(),
    };
    let mut all = Vec::new();
    for (name, child) in children {
        all.push(format!("/{name}"));
        all.extend(pointers(child).iter().map(|rest| format!("/{name}{rest}")));
    }
    all
}

/// Returns `request` with the JSON `text` in place of the value at `pointer`.
pub(super) fn replace(request: &Value, pointer: &str, text: &str) -> String {
    let mut request = request.clone();
    *request.pointer_mut(pointer).expect("the value exists") = json!("PLACEHOLDER");
    request.to_string().replace(r#""PLACEHOLDER""#, text)
}

/// Returns `request` without the value at `pointer`.
pub(super) fn remove(request: &Value, pointer: &str) -> String {
    let mut request = request.clone();
    let (parent, name) = pointer.rsplit_once('/').expect("a pointer has a slash");
    match request.pointer_mut(parent) {
        Some(Value::Array(items)) => items.remove(name.parse().expect("an index")),
        Some(Value::Object(fields)) => fields.remove(name).expect("the field exists"),
        _ => panic!("{request} has no {pointer}"),
    };
    request.to_string()
}

/// Returns the values to try in place of `ordinary`. The huge ones come last, so that snapshots contain the others.
pub(super) fn values(ordinary: &Value) -> Vec<String> {
    let mut values = Vec::from(NUMBERS.map(String::from));
    values.extend(OTHER_VALUES.map(String::from));
    // The runtime accepts 100 levels, and the parser 127, of which each message around the value takes some.
    for levels in (96..=101).chain(118..=129).chain([10_000]) {
        values.push("[".repeat(levels) + &"]".repeat(levels));
        values.push(r#"{"a":"#.repeat(levels) + "0" + &"}".repeat(levels));
    }
    values.push("9".repeat(MANY));
    values.push(json!(vec![0; MANY]).to_string());
    match ordinary {
        Value::Array(items) => {
            values.extend(items.iter().map(|item| json!(vec![item; MANY]).to_string()));
        }
        Value::Object(fields) => values.extend(fields.values().map(|value| {
            let many = (0..MANY).map(|key| (key.to_string(), value.clone()));
            many.collect::<Value>().to_string()
        })),
        _ => {}
    }
    values.push(json!("é".repeat(HUGE_BYTES / 2)).to_string());
    values
}
