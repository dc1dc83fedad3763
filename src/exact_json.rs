//! A client's JSON value, which a node can store, replicate and return without changing a digit.
//!
//! `serde_json::Value` rounds a number to a float unless it is an integer of up to 64 bits.
//! [`ExactJson`] keeps the text instead.

use std::collections::BTreeMap;
use std::fmt;
use std::rc::Rc;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};

/// The levels of arrays and objects that are made canonical. It bounds the recursion, and is above
/// what a client may send.
const MAX_DEPTH: usize = 128;

/// A JSON value as it was received. Two values are equal if their [canonical](Self::canonical) texts are.
///
/// serde cannot parse it within a flattened field, or within an enum that is untagged or has a `tag`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ExactJson(Rc<RawValue>);

impl ExactJson {
    /// Returns an array of values.
    pub fn array(elements: &[Self]) -> Self {
        Self::from_serializable(elements)
    }

    /// Returns the text of the value.
    pub fn as_str(&self) -> &str {
        self.0.get()
    }

    /// Returns a text that does not depend on whitespace, the order of an object's fields, or how a
    /// string is escaped. But `1`, `1.0` and `"1"` are three different values.
    ///
    /// Stored data has such texts as keys, so they must never change.
    pub fn canonical(&self) -> String {
        canonicalize(&self.0, MAX_DEPTH)
    }

    fn from_serializable(value: &(impl Serialize + ?Sized)) -> Self {
        let json = to_raw_value(value).expect("JSON values can be serialized");
        Self(json.into())
    }
}

impl<T: Into<Value>> From<T> for ExactJson {
    fn from(value: T) -> Self {
        Self::from_serializable(&value.into())
    }
}

impl PartialEq for ExactJson {
    fn eq(&self, other: &Self) -> bool {
        self.as_str() == other.as_str() || self.canonical() == other.canonical()
    }
}

impl Eq for ExactJson {}

impl fmt::Display for ExactJson {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// Returns the canonical text of a value. A part that has none, such as a string with half of a
/// surrogate pair, keeps its own text.
fn canonicalize(json: &RawValue, remaining_depth: usize) -> String {
    let text = json.get();
    let canonical = match text.bytes().next() {
        Some(b'{' | b'[') if remaining_depth == 0 => None,
        Some(b'{') => canonicalize_object(text, remaining_depth - 1),
        Some(b'[') => canonicalize_array(text, remaining_depth - 1),
        Some(b'-' | b'0'..=b'9') => canonicalize_number(text),
        _ => reprint(text),
    };
    canonical.unwrap_or_else(|| text.to_owned())
}

fn canonicalize_object(text: &str, remaining_depth: usize) -> Option<String> {
    let fields: BTreeMap<String, &RawValue> = serde_json::from_str(text).ok()?;
    let texts = Vec::from_iter(fields.into_iter().map(|(name, value)| {
        let name = Value::String(name);
        format!("{name}:{}", canonicalize(value, remaining_depth))
    }));
    Some(format!("{{{}}}", texts.join(",")))
}

fn canonicalize_array(text: &str, remaining_depth: usize) -> Option<String> {
    let elements: Vec<&RawValue> = serde_json::from_str(text).ok()?;
    let texts = Vec::from_iter(
        elements
            .into_iter()
            .map(|element| canonicalize(element, remaining_depth)),
    );
    Some(format!("[{}]", texts.join(",")))
}

/// Returns the shortest form of a number with a fraction or an exponent, unless that loses digits.
/// An integer has only one form, apart from `-0`.
fn canonicalize_number(text: &str) -> Option<String> {
    if !text.contains(['.', 'e', 'E']) {
        return (text == "-0").then(|| "0".to_owned());
    }
    reprint(text).filter(|shortest| significant_digits(shortest) == significant_digits(text))
}

fn reprint(text: &str) -> Option<String> {
    text.parse().ok().as_ref().map(Value::to_string)
}

fn significant_digits(number: &str) -> String {
    let digits: String = number
        .chars()
        .take_while(|character| !matches!(character, 'e' | 'E'))
        .filter(char::is_ascii_digit)
        .collect();
    digits.trim_matches('0').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn json(text: &str) -> ExactJson {
        serde_json::from_str(text).unwrap_or_else(|e| panic!("{text}: {e}"))
    }

    #[test]
    fn equal_values_share_a_canonical_text() {
        for (text, canonical) in [
            (
                r#" { "b" : [ 1 , 2 ] , "a" : "\u0061" } "#,
                r#"{"a":"a","b":[1,2]}"#,
            ),
            ("1.50", "1.5"),
            ("15e-1", "1.5"),
            ("1E2", "100.0"),
            ("-0", "0"),
            (r#"[ "\ud800", 1e999 ]"#, r#"["\ud800",1e999]"#),
        ] {
            assert_eq!(json(text).canonical(), canonical);
            assert_eq!(json(text), json(canonical));
        }
    }

    #[test]
    fn values_differ_in_their_type_or_in_any_digit() {
        for (left, right) in [
            ("1", "1.0"),
            ("1", r#""1""#),
            ("null", "false"),
            ("[]", "{}"),
            ("18446744073709551616", "18446744073709551617"),
            ("[0.1]", "[0.10000000000000000001]"),
            ("0.0", "1e-999"),
        ] {
            assert_ne!(json(left), json(right));
        }
    }

    #[test]
    fn deep_nesting_does_not_overflow_the_stack() {
        let nested = "[".repeat(100_000) + &"]".repeat(100_000);
        assert_eq!(json(&nested).canonical(), nested);
    }
}
