//! Request handling for all key-value services. This module also implements the simplest service, `lin-kv`.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::Service;
use crate::edn::Value;
use crate::tools::seed::ChaCha8Rng;

// Maelstrom's error codes.
const KEY_DOES_NOT_EXIST: u32 = 20;
const PRECONDITION_FAILED: u32 = 22;

/// The JSON text of a key. Any JSON value can be a key. For example, `1`, `1.0` and `"1"` are three different keys.
pub(super) type Key = String;

/// A request to a key-value store. Missing fields default to `null`.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Request<'a> {
    /// The key to read or write.
    pub key: Key,
    action: Action<'a>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Action<'a> {
    Read,
    Write {
        value: &'a Json,
    },
    Cas {
        from: &'a Json,
        to: &'a Json,
        create_if_not_exists: bool,
        /// Affects the error message of a failed comparison. If this flag is `true` and `from` is a string, the message
        /// shows the string in quotes.
        quotes_strings: bool,
    },
}

/// The effect of a request: the response to send, and the value to write, if any. The value is `Some` even if the write
/// leaves the key unchanged.
pub(super) type Effect = (Json, Option<Json>);

impl<'a> Request<'a> {
    /// Parses a request body. Returns `None` if its type is unknown.
    pub(super) fn parse(body: &'a Json) -> Option<Request<'a>> {
        let field = |name: &str| &body[name];
        let action = match body.get("type").and_then(Json::as_str) {
            Some("read") => Action::Read,
            Some("write") => Action::Write {
                value: field("value"),
            },
            Some("cas") => Action::Cas {
                from: field("from"),
                to: field("to"),
                create_if_not_exists: !matches!(
                    field("create_if_not_exists"),
                    Json::Null | Json::Bool(false)
                ),
                quotes_strings: true,
            },
            _ => return None,
        };
        Some(Request {
            key: field("key").to_string(),
            action,
        })
    }

    /// Adapts the request to `lww-kv`, the last-write-wins service. In that service, a compare-and-set never creates a
    /// key, and the error message does not put `from` in quotes.
    pub(super) fn for_lww_kv(mut self) -> Request<'a> {
        if let Action::Cas {
            create_if_not_exists,
            quotes_strings,
            ..
        } = &mut self.action
        {
            *create_if_not_exists = false;
            *quotes_strings = false;
        }
        self
    }

    /// Returns the effect of the request. `current` is the key's value, or `None` if the key does not exist.
    pub(super) fn apply(&self, current: Option<&Json>) -> Effect {
        match self.action {
            Action::Read => match current {
                Some(value) => (json!({ "type": "read_ok", "value": value }), None),
                None => missing_key_error(),
            },
            Action::Write { value } => (json!({ "type": "write_ok" }), Some(value.clone())),
            Action::Cas {
                from,
                to,
                create_if_not_exists,
                quotes_strings,
            } => match current {
                Some(value) if value == from => cas_success(to),
                Some(value) => mismatch_error(value, from, quotes_strings),
                None if create_if_not_exists => cas_success(to),
                None => missing_key_error(),
            },
        }
    }
}

fn missing_key_error() -> Effect {
    error_response(KEY_DOES_NOT_EXIST, "key does not exist")
}

/// Returns the error for a compare-and-set that expected `from` and found `current`.
fn mismatch_error(current: &Json, from: &Json, quotes_strings: bool) -> Effect {
    // Keep Maelstrom's exact wording, because some programs parse it.
    let current = Value::from_json(current);
    let from = if quotes_strings {
        Value::from_json(from).to_string()
    } else {
        clojure_text(from)
    };
    let text = format!("current value {current} is not {from}");
    error_response(PRECONDITION_FAILED, &text)
}

fn cas_success(to: &Json) -> Effect {
    (json!({ "type": "cas_ok" }), Some(to.clone()))
}

fn error_response(code: u32, text: &str) -> Effect {
    let error = json!({ "type": "error", "code": code, "text": text });
    (error, None)
}

/// Formats a value as Clojure's `str` does. `null` becomes the empty string, a string has no quotes, and any other
/// value is printed as EDN.
fn clojure_text(value: &Json) -> String {
    match value {
        Json::Null => String::new(),
        Json::String(text) => text.clone(),
        other => Value::from_json(other).to_string(),
    }
}

/// `lin-kv`: a single replica that handles one request at a time.
#[derive(Clone, Debug, Default)]
pub(super) struct LinKv {
    values: BTreeMap<Key, Json>,
}

impl Service for LinKv {
    fn handle(&mut self, _: &str, body: &Json, _: &mut ChaCha8Rng) -> Option<Json> {
        let request = Request::parse(body)?;
        let (response, written_value) = request.apply(self.values.get(&request.key));
        if let Some(value) = written_value {
            self.values.insert(request.key, value);
        }
        Some(response)
    }
}
