//! Reads the body of a reply and validates it against a schema that allows no extra fields.

use std::fmt;

use serde_json::{Map, Value as Json};

use crate::edn::{Value, is_json_integer};
use crate::tools::names::similar;

/// The error for a reply that does not match the protocol's schema. The string describes the problem. Eddy adds
/// a quote of the reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Malformed(pub String);

impl fmt::Display for Malformed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Checks that `body` is an object with the type `reply_type`.
pub(crate) fn check_type(body: &Json, reply_type: &str) -> Result<(), Malformed> {
    match body.get("type") {
        Some(actual) if actual == reply_type => Ok(()),
        Some(actual) => Err(Malformed(format!(
            "type must be \"{reply_type}\", not {actual}"
        ))),
        None => Err(Malformed(format!(
            "field type is missing, and must be \"{reply_type}\""
        ))),
    }
}

/// Reads the fields of a reply. The caller *takes* each field that it expects, and then calls `end`, which reports any
/// remaining field as an error. Being this strict helps a node's author notice incorrect fields.
pub struct Fields<'a> {
    body: &'a Map<String, Json>,
    taken_fields: Vec<&'static str>,
}

impl<'a> Fields<'a> {
    /// Starts reading `body`, which must have the type `reply_type`.
    pub fn of(body: &'a Json, reply_type: &str) -> Result<Fields<'a>, Malformed> {
        check_type(body, reply_type)?;
        let body = body.as_object().expect("only an object has a type");
        if let Some(id) = body.get("msg_id").filter(|id| !is_json_integer(id)) {
            return Err(Malformed(format!("msg_id must be an integer, not {id}")));
        }
        Ok(Fields {
            body,
            taken_fields: Vec::new(),
        })
    }

    fn is_taken(&self, name: &str) -> bool {
        matches!(name, "type" | "in_reply_to" | "msg_id") || self.taken_fields.contains(&name)
    }

    /// Takes the field `name`.
    pub fn take(&mut self, name: &'static str) -> Result<&'a Json, Malformed> {
        self.taken_fields.push(name);
        self.body.get(name).ok_or_else(|| {
            let remaining_keys = self
                .body
                .keys()
                .map(String::as_str)
                .filter(|key| !self.is_taken(key));
            Malformed(match similar(name, remaining_keys).first() {
                Some(misspelling) => {
                    format!("field {misspelling} must be called {name}")
                }
                None => format!("field {name} is missing"),
            })
        })
    }

    /// Takes the field `name`, which may have any type, and converts it to EDN for the history.
    pub fn take_any(&mut self, name: &'static str) -> Result<Value, Malformed> {
        self.take(name).map(Value::from_json)
    }

    /// Takes the field `name`, which must be an integer.
    pub fn take_integer(&mut self, name: &'static str) -> Result<Value, Malformed> {
        match self.take(name)? {
            value if is_json_integer(value) => Ok(Value::from_json(value)),
            other => Err(Malformed(format!("{name} must be an integer, not {other}"))),
        }
    }

    /// Takes the field `name`, which must be one of the strings in `allowed_values`.
    pub(super) fn take_one_of(
        &mut self,
        name: &'static str,
        allowed_values: &[impl AsRef<str>],
    ) -> Result<Value, Malformed> {
        let value = self.take(name)?;
        let allowed_values: Vec<&str> = allowed_values.iter().map(AsRef::as_ref).collect();
        match value.as_str().filter(|text| allowed_values.contains(text)) {
            Some(text) => Ok(text.into()),
            None => Err(Malformed(format!(
                "{name} must be one of {}, not {value}",
                allowed_values.join(", ")
            ))),
        }
    }

    /// Takes the field `name`, which must be a list. Also accepts `null`, which can stand for an empty list, and
    /// converts it to EDN's `nil`.
    pub fn take_list(&mut self, name: &'static str) -> Result<Value, Malformed> {
        match self.take(name)? {
            value @ (Json::Array(_) | Json::Null) => Ok(Value::from_json(value)),
            other => Err(Malformed(format!("{name} must be a list, not {other}"))),
        }
    }

    /// Takes the field `name`, which must be an object. Unlike `take_list`, this method rejects `null`.
    pub fn take_object(&mut self, name: &'static str) -> Result<&'a Map<String, Json>, Malformed> {
        let value = self.take(name)?;
        value
            .as_object()
            .ok_or_else(|| Malformed(format!("{name} must be an object, not {value}")))
    }

    /// Returns the whole reply as an EDN map whose keys are keywords.
    pub(super) fn to_keyword_map(&self) -> Value {
        Value::Map(
            self.body
                .iter()
                .map(|(key, value)| (Value::keyword(key), Value::from_json(value)))
                .collect(),
        )
    }

    /// Checks that every field has been taken.
    pub fn end(self) -> Result<(), Malformed> {
        match self.body.keys().find(|key| !self.is_taken(key)) {
            None => Ok(()),
            Some(key) => Err(Malformed(format!("unexpected field {key}"))),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn misspelled_field_error_suggests_correct_name() {
        for (field, expected) in [
            ("message", "field message must be called messages"),
            ("Messages", "field Messages must be called messages"),
            ("values", "field messages is missing"),
        ] {
            let reply = json!({"type": "read_ok", "msg_id": 1, field: []});
            let Malformed(text) = Fields::of(&reply, "read_ok")
                .unwrap()
                .take("messages")
                .unwrap_err();
            assert_eq!(text, expected);
        }
    }
}
