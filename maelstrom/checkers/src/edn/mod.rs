//! EDN, the data format of Jepsen's histories and results.
//!
//! [`Value`] represents both EDN and JSON. A node's JSON is converted to a `Value` when it is recorded in the history
//! ([`Value::from_json`]). Checkers inspect these values, and reports print them as EDN (with `Display`) or as JSON
//! ([`Value::to_json`]). As in Maelstrom, integers, floats and strings are never equal to each other: `1`, `1.0` and
//! `"1"` are three different values.

mod atom;
mod cell;
mod convert;
mod instant;
mod integer;
mod json;
mod map;
mod read;
mod words;
mod write;

#[cfg(test)]
mod tests;

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

pub use cell::{Cell, Cells};
pub(crate) use instant::{Instant, parse_nanos_since_midnight};
pub use integer::{BigInt, Int};
pub use json::write_fields;
pub(crate) use json::write_json_string;
pub use json::{is_json_integer, json_text, parse_json};
pub use map::Map;
pub use read::{MAX_DEPTH, ParseError, parse};
pub(crate) use read::{Notation, Reader, TextPosition};
pub(crate) use words::look_up;
pub use words::normalize_name;
pub use write::{InOrder, Layout};

/// An EDN value. Values have a total order, so any value can be a map key. A clone shares its strings, sequences and
/// maps with the original. A list and a vector are equal if they have the same elements.
#[derive(Clone, Debug, Default)]
pub enum Value {
    /// `nil`, or `null` in JSON.
    #[default]
    Nil,
    /// `true` and `false`.
    Bool(bool),
    /// An integer that fits into 128 bits, which is enough for hashes and UUIDs.
    Int(Int),
    /// An integer that does not fit into 128 bits. See [`Value::integer`].
    BigInt(BigInt),
    /// A float. See [`Value::single`] for the 32-bit floats in Maelstrom's results.
    Float(Float),
    /// A string.
    Str(Arc<str>),
    /// A keyword, without its colon.
    Keyword(Arc<str>),
    /// A symbol. Exact decimals such as `0.1M` are also stored here, as text, because a float cannot represent them.
    Symbol(Arc<str>),
    /// `(…)`.
    List(Arc<[Value]>),
    /// `[…]`, or an array in JSON.
    Vector(Arc<[Value]>),
    /// `{…}`, or an object in JSON.
    Map(Map),
    /// `#{…}`.
    Set(Box<BTreeSet<Value>>),
    /// `#tag value`.
    Tagged(Box<(String, Value)>),
}

/// A `Value` must stay small, because values account for most of a long history's memory. Growing it to 32 bytes would
/// increase the history's total size by about 25%.
const _: () = assert!(size_of::<Value>() == 24);

/// A float with a total order and a matching definition of equality.
#[derive(Clone, Copy, Debug)]
pub struct Float(pub f64);

impl Ord for Float {
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.total_cmp(&other.0)
    }
}

impl PartialOrd for Float {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Float {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Float {}

impl Hash for Float {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.to_bits().hash(state);
    }
}

impl Value {
    /// Parses decimal digits with an optional minus sign. Returns `None` for any other text.
    pub fn integer(digits: &str) -> Option<Value> {
        match digits.parse::<i128>() {
            Ok(n) => Some(Value::Int(Int::from(n))),
            Err(_) => BigInt::parse(digits).map(Value::BigInt),
        }
    }

    /// Returns whether this is an integer, of any size.
    pub fn is_integer(&self) -> bool {
        matches!(self, Value::Int(_) | Value::BigInt(_))
    }

    /// Creates a keyword: `Value::keyword("ok")` prints `:ok`.
    pub fn keyword(name: impl AsRef<str>) -> Value {
        Value::Keyword(name.as_ref().into())
    }

    /// Creates a value from a single-precision (32-bit) float. The value prints with 32-bit precision, as the floats in
    /// Maelstrom's results do.
    #[doc(hidden)]
    pub fn single(value: f32) -> Value {
        // Convert to text and back instead of casting, because `0.1f32 as f64` would print as 0.10000000149011612.
        Value::Float(Float(
            value
                .to_string()
                .parse()
                .expect("a float's text is a float"),
        ))
    }

    /// Creates a map with keyword keys.
    pub fn map<'a>(entries: impl IntoIterator<Item = (&'a str, Value)>) -> Value {
        Value::Map(
            entries
                .into_iter()
                .map(|(k, v)| (Value::keyword(k), v))
                .collect(),
        )
    }

    /// Creates a vector.
    pub fn vector<T: Into<Value>>(items: impl IntoIterator<Item = T>) -> Value {
        Value::Vector(items.into_iter().map(Into::into).collect())
    }

    /// Creates a list.
    pub fn list<T: Into<Value>>(items: impl IntoIterator<Item = T>) -> Value {
        Value::List(items.into_iter().map(Into::into).collect())
    }

    /// Creates a set.
    pub fn set(items: impl IntoIterator<Item = Value>) -> Value {
        Value::Set(Box::new(items.into_iter().collect()))
    }

    /// Returns the value as an integer, if it is an integer that fits into 64 bits.
    pub fn as_int(&self) -> Option<i64> {
        match self {
            Value::Int(n) => i64::try_from(n.get()).ok(),
            _ => None,
        }
    }

    /// Returns the value as a float, if it is a number. Integers beyond 53 bits are rounded.
    pub fn as_number(&self) -> Option<f64> {
        match self {
            Value::Int(n) => Some(n.get() as f64),
            Value::BigInt(n) => Some(n.to_f64()),
            Value::Float(Float(x)) => Some(*x),
            _ => None,
        }
    }

    /// Returns the text of a string.
    pub fn as_str(&self) -> Option<&str> {
        match self {
            Value::Str(s) => Some(s),
            _ => None,
        }
    }

    /// Returns the name of a keyword.
    pub fn as_keyword(&self) -> Option<&str> {
        match self {
            Value::Keyword(s) => Some(s),
            _ => None,
        }
    }

    /// Returns the text of a string or the name of a keyword.
    pub fn as_name(&self) -> Option<&str> {
        self.as_str().or(self.as_keyword())
    }

    /// Returns the items of a list or vector.
    pub fn as_seq(&self) -> Option<&[Value]> {
        match self {
            Value::List(items) | Value::Vector(items) => Some(items),
            _ => None,
        }
    }

    /// Returns the entries of a map or a tagged map (a Clojure record).
    pub fn as_map(&self) -> Option<&Map> {
        match self {
            Value::Map(entries) => Some(entries),
            Value::Tagged(tagged) => tagged.1.as_map(),
            _ => None,
        }
    }

    /// Looks up the keyword `key` in a map.
    pub fn get(&self, key: &str) -> Option<&Value> {
        // Maps are small, so a scan is cheaper than allocating a keyword for a lookup.
        self.as_map()?
            .iter()
            .find(|(k, _)| k.as_keyword() == Some(key))
            .map(|(_, v)| v)
    }

    /// Looks up several keys in a map, ignoring case. `names` is a space-separated list of keys. Returns the values of
    /// those keys, sorted by key.
    #[doc(hidden)]
    pub fn field_values<'a>(&'a self, names: &'a str) -> impl Iterator<Item = &'a Value> {
        let is_wanted = |name: &str| {
            names
                .split(' ')
                .any(|wanted_name| wanted_name.eq_ignore_ascii_case(name))
        };
        self.as_map()
            .into_iter()
            .flatten()
            .filter(move |(name, _)| name.as_name().is_some_and(is_wanted))
            .map(|(_, value)| value)
    }

    /// Calls `replace` on each item of a sequence, or on each key and value of a map. The purpose is to save memory:
    /// `replace` may swap a value for an equal one that shares an existing allocation. It must make no other change.
    ///
    /// A sequence that contains only numbers, booleans and `nil` is skipped, because such items have no allocation to
    /// share.
    pub(crate) fn for_each_part(&mut self, replace: &mut dyn FnMut(&mut Value)) {
        let is_nil_bool_or_number =
            |value: &Value| value.type_rank() <= Value::Float(Float(0.0)).type_rank();
        match self {
            Value::List(items) | Value::Vector(items)
                if !items.iter().all(is_nil_bool_or_number) =>
            {
                Arc::make_mut(items).iter_mut().for_each(replace);
            }
            Value::Map(entries) => {
                for (key, value) in entries.entries_mut() {
                    replace(key);
                    replace(value);
                }
            }
            _ => {}
        }
    }

    /// Returns whether this is `nil`.
    pub fn is_nil(&self) -> bool {
        matches!(self, Value::Nil)
    }

    /// Converts a JSON document to a value. Object keys remain strings. Parse the document with
    /// [`parse_json`] if it may contain integers beyond 64 bits.
    pub fn from_json(json: &serde_json::Value) -> Value {
        use serde_json::Value as Json;
        match json {
            Json::Null => Value::Nil,
            Json::Bool(b) => Value::Bool(*b),
            Json::Number(n) => match n.as_i128() {
                Some(n) => Value::from(n),
                None => Value::Float(Float(n.as_f64().unwrap_or(f64::NAN))),
            },
            Json::String(s) => Value::from(s.as_str()),
            Json::Array(items) => Value::Vector(items.iter().map(Value::from_json).collect()),
            Json::Object(entries) => {
                if let Some(integer) = json::big_integer_digits(json).and_then(Value::integer) {
                    return integer;
                }
                let entries = entries
                    .iter()
                    .map(|(k, v)| (Value::from(k.as_str()), Value::from_json(v)));
                Value::Map(entries.collect())
            }
        }
    }

    /// Converts this value to JSON. Serialize the result only with [`json_text`]. Keywords become strings without a
    /// colon, sequences become arrays, and map keys become strings. An integer beyond 64 bits becomes a placeholder
    /// object, and `json_text` writes that object as a number.
    pub fn to_json(&self) -> serde_json::Value {
        self.to_json_with(json::big_integer_from_digits)
    }

    /// Like `to_json`, but integers beyond 64 bits become strings, so that any JSON serializer can write the result.
    pub fn to_plain_json(&self) -> serde_json::Value {
        self.to_json_with(serde_json::Value::String)
    }

    /// Converts this value to JSON. `convert_big_integer` converts the digits of an integer beyond 64 bits.
    fn to_json_with(
        &self,
        convert_big_integer: fn(String) -> serde_json::Value,
    ) -> serde_json::Value {
        use serde_json::Value as Json;
        let array = |items: &mut dyn Iterator<Item = &Value>| {
            Json::Array(
                items
                    .map(|item| item.to_json_with(convert_big_integer))
                    .collect(),
            )
        };
        match self {
            Value::Nil => Json::Null,
            Value::Bool(b) => Json::Bool(*b),
            Value::Int(n) => serde_json::Number::from_i128(n.get())
                .map_or_else(|| convert_big_integer(n.to_string()), Json::Number),
            Value::BigInt(n) => convert_big_integer(n.to_string()),
            Value::Float(Float(x)) => {
                serde_json::Number::from_f64(*x).map_or(Json::Null, Json::Number)
            }
            Value::Str(s) | Value::Keyword(s) | Value::Symbol(s) => Json::String(s.to_string()),
            Value::List(items) | Value::Vector(items) => array(&mut items.iter()),
            Value::Set(items) => array(&mut items.iter()),
            Value::Map(entries) => {
                let fields = json::sorted_fields(entries)
                    .into_iter()
                    .map(|(name, value)| {
                        (name.into_owned(), value.to_json_with(convert_big_integer))
                    });
                Json::Object(fields.collect())
            }
            Value::Tagged(tagged) => tagged.1.to_json_with(convert_big_integer),
        }
    }

    /// Returns the sort rank of this value's type.
    fn type_rank(&self) -> u8 {
        match self {
            Value::Nil => 0,
            Value::Bool(_) => 1,
            Value::Int(_) | Value::BigInt(_) => 2,
            Value::Float(_) => 3,
            Value::Str(_) => 4,
            Value::Keyword(_) => 5,
            Value::Symbol(_) => 6,
            Value::List(_) | Value::Vector(_) => 7,
            Value::Map(_) => 9,
            Value::Set(_) => 10,
            Value::Tagged(_) => 11,
        }
    }
}

impl Ord for Value {
    /// Orders by type and then by value. However, integers and floats are ordered together, by numeric value. Map keys
    /// such as 0, 0.5 and 1 therefore sort correctly. An integer comes before a numerically equal float.
    fn cmp(&self, other: &Self) -> Ordering {
        match (self, other) {
            (Value::Bool(a), Value::Bool(b)) => a.cmp(b),
            (Value::Int(a), Value::Int(b)) => a.cmp(b),
            (Value::BigInt(a), Value::BigInt(b)) => a.cmp(b),
            (Value::Int(_), Value::BigInt(b)) if b.is_negative() => Ordering::Greater,
            (Value::Int(_), Value::BigInt(_)) => Ordering::Less,
            (Value::BigInt(_), Value::Int(_)) => other.cmp(self).reverse(),
            (Value::Float(a), Value::Float(b)) => a.cmp(b),
            (Value::Int(_) | Value::BigInt(_), Value::Float(_))
            | (Value::Float(_), Value::Int(_) | Value::BigInt(_)) => {
                let number = |value: &Value| value.as_number().map(Float);
                number(self)
                    .cmp(&number(other))
                    .then(self.type_rank().cmp(&other.type_rank()))
            }
            (Value::Str(a), Value::Str(b))
            | (Value::Keyword(a), Value::Keyword(b))
            | (Value::Symbol(a), Value::Symbol(b)) => a.cmp(b),
            (Value::List(a) | Value::Vector(a), Value::List(b) | Value::Vector(b)) => a.cmp(b),
            (Value::Map(a), Value::Map(b)) => a.cmp(b),
            (Value::Set(a), Value::Set(b)) => a.cmp(b),
            (Value::Tagged(a), Value::Tagged(b)) => a.cmp(b),
            _ => self.type_rank().cmp(&other.type_rank()),
        }
    }
}

impl PartialEq for Value {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Value::Nil, Value::Nil) => true,
            (Value::Bool(a), Value::Bool(b)) => a == b,
            (Value::Int(a), Value::Int(b)) => a == b,
            (Value::BigInt(a), Value::BigInt(b)) => a == b,
            (Value::Float(a), Value::Float(b)) => a == b,
            (Value::Str(a), Value::Str(b))
            | (Value::Keyword(a), Value::Keyword(b))
            | (Value::Symbol(a), Value::Symbol(b)) => a == b,
            (Value::List(a) | Value::Vector(a), Value::List(b) | Value::Vector(b)) => a == b,
            (Value::Map(a), Value::Map(b)) => a == b,
            (Value::Set(a), Value::Set(b)) => a == b,
            (Value::Tagged(a), Value::Tagged(b)) => a == b,
            _ => false,
        }
    }
}

impl Eq for Value {}

impl Hash for Value {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.type_rank().hash(state);
        match self {
            Value::Nil => {}
            Value::Bool(b) => b.hash(state),
            Value::Int(n) => n.hash(state),
            Value::BigInt(n) => n.hash(state),
            Value::Float(x) => x.hash(state),
            Value::Str(text) | Value::Keyword(text) | Value::Symbol(text) => text.hash(state),
            Value::List(items) | Value::Vector(items) => items.hash(state),
            Value::Map(entries) => entries.hash(state),
            Value::Set(items) => items.hash(state),
            Value::Tagged(tagged) => tagged.hash(state),
        }
    }
}

impl PartialOrd for Value {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
