//! JSON values that can be stored in the Raft log without losing the digits of large integers.
//!
//! `serde_json::Value` converts an integer that does not fit in 64 bits to a float, which loses digits. A key-value
//! store, however, must return and compare values exactly. [`ExactJson`] therefore holds a value as canonical JSON
//! text, in which integers keep all their digits.

use std::collections::BTreeMap;
use std::fmt;
use std::rc::Rc;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

/// Maximum nesting of arrays and objects, as in `serde_json`.
const MAX_DEPTH: usize = 128;

/// A JSON value with integers of any size.
///
/// Equality ignores whitespace, the order of an object's fields, and how the characters of a string are escaped.
/// However, `1`, `1.0` and `"1"` are three different values.
#[derive(Clone, Debug, Serialize)]
#[serde(transparent)]
pub struct ExactJson(Rc<RawValue>);

impl ExactJson {
    /// Returns the value `null`.
    pub fn null() -> Self {
        Self(RawValue::NULL.to_owned().into())
    }

    /// Returns an array of values.
    pub fn array(elements: &[Self]) -> Self {
        let array = serde_json::value::to_raw_value(elements);
        Self(array.expect("JSON values can be serialized").into())
    }

    /// Returns the canonical text of the value.
    pub fn as_str(&self) -> &str {
        self.0.get()
    }
}

impl<'de> Deserialize<'de> for ExactJson {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let raw = Box::<RawValue>::deserialize(deserializer)?;
        let text = canonicalize(raw.get(), MAX_DEPTH).map_err(D::Error::custom)?;
        let raw = RawValue::from_string(text).map_err(D::Error::custom)?;
        Ok(Self(raw.into()))
    }
}

impl PartialEq for ExactJson {
    fn eq(&self, other: &Self) -> bool {
        self.as_str() == other.as_str()
    }
}

impl Eq for ExactJson {}

impl fmt::Display for ExactJson {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// Returns the canonical text of a JSON value.
fn canonicalize(text: &str, remaining_depth: usize) -> serde_json::Result<String> {
    let text = text.trim_ascii();
    match text.bytes().next() {
        Some(b'{' | b'[') if remaining_depth == 0 => Err(serde_json::Error::custom(
            "arrays and objects are nested too deeply",
        )),
        Some(b'{') => {
            let fields: BTreeMap<String, &RawValue> = serde_json::from_str(text)?;
            let format_field = |(name, value): (&String, &&RawValue)| {
                let name = serde_json::to_string(name)?;
                Ok(format!(
                    "{name}:{}",
                    canonicalize(value.get(), remaining_depth - 1)?
                ))
            };
            let fields: serde_json::Result<Vec<String>> = fields.iter().map(format_field).collect();
            Ok(format!("{{{}}}", fields?.join(",")))
        }
        Some(b'[') => {
            let elements: Vec<&RawValue> = serde_json::from_str(text)?;
            let format_element = |value: &&RawValue| canonicalize(value.get(), remaining_depth - 1);
            let elements: serde_json::Result<Vec<String>> =
                elements.iter().map(format_element).collect();
            Ok(format!("[{}]", elements?.join(",")))
        }
        Some(b'-' | b'0'..=b'9') => Ok(canonicalize_number(text)),
        _ => Ok(serde_json::from_str::<Value>(text)?.to_string()),
    }
}

/// Returns the canonical text of a number. Integers are unchanged, except that `-0` becomes `0`. Any other number is
/// rounded to the nearest float and printed in its shortest form. If such a number is too large for a float, its text
/// is unchanged.
fn canonicalize_number(text: &str) -> String {
    match text {
        "-0" => "0".to_owned(),
        _ if !text.contains(['.', 'e', 'E']) => text.to_owned(),
        _ => serde_json::from_str::<Value>(text)
            .map_or_else(|_| text.to_owned(), |number| number.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn json(text: &str) -> ExactJson {
        serde_json::from_str(text).unwrap_or_else(|e| panic!("{text}: {e}"))
    }

    #[test]
    fn integers_of_any_size_keep_their_digits() {
        for text in [
            "0",
            "-1",
            "9007199254740993",
            "18446744073709551616",
            "-1180591620717411303424",
        ] {
            assert_eq!(json(text).to_string(), text);
            let nested = format!(r#"{{"a":[{text}]}}"#);
            assert_eq!(json(&nested).to_string(), nested);
        }
        assert_ne!(json("18446744073709551616"), json("18446744073709551617"));
    }

    #[test]
    fn equal_values_share_a_canonical_form() {
        assert_eq!(
            json(r#" { "b" : [ 1 , 2 ] , "a" : "\u0061" } "#),
            json(r#"{"a":"a","b":[1,2]}"#)
        );
        assert_eq!(json("1.50"), json("15e-1"));
        assert_eq!(json("-0"), json("0"));
        for (left, right) in [
            ("1", "1.0"),
            ("1", r#""1""#),
            ("null", "false"),
            ("[]", "{}"),
        ] {
            assert_ne!(json(left), json(right));
        }
    }

    #[test]
    fn deep_nesting_is_an_error() {
        let nested = |depth: usize| "[".repeat(depth) + &"]".repeat(depth);
        assert_eq!(json(&nested(MAX_DEPTH)).to_string(), nested(MAX_DEPTH));
        assert!(serde_json::from_str::<ExactJson>(&nested(100_000)).is_err());
    }
}
