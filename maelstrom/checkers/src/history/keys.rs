//! Normalizes key-value histories so that each operation's value is a `[key value]` pair.

use std::borrow::Cow;

use super::{History, Operation};
use crate::edn::Value;

/// The operation names (`:f`) that registers and key-value stores use.
const KEY_VALUE_FUNCTIONS: [&str; 6] = ["read", "write", "cas", "get", "put", "append"];

/// The keyword that serves as the key in a history that has no keys.
const SOLE_REGISTER: &str = "register";

/// Names a key in a sentence, such as `key 3`. The user never wrote the key of a history without keys, so that key is
/// called `the register`.
pub(crate) fn describe_key(key: &Value) -> String {
    if key.as_keyword() == Some(SOLE_REGISTER) {
        "the register".to_owned()
    } else {
        format!("key {key}")
    }
}

impl History {
    /// Returns a copy of the history in which every operation's value is `[key value]`. The key comes from the
    /// operation's `key` field. If the history has no keys at all, every operation gets the key `:register`.
    ///
    /// Returns `None` if the values already contain the keys. Also returns `None` if this is not a history of key-value
    /// operations, or if some operations have a `key` field and others do not.
    pub(crate) fn with_keys(&self) -> Option<History> {
        let (first, _) = self.pairs().next()?;
        let has_key_fields = key_field(first).is_some();
        let is_convertible = |invocation: &Operation| {
            needs_key_in_value(invocation) && key_field(invocation).is_some() == has_key_fields
        };
        if !self
            .pairs()
            .all(|(invocation, _)| is_convertible(invocation))
        {
            return None;
        }
        let mut keyed_history = History::default();
        for operation in self.iter() {
            let mut operation = operation.clone();
            if operation.is_client() {
                let invocation = self.invocation(&operation).unwrap_or(&operation);
                let key = key_field(invocation)
                    .cloned()
                    .unwrap_or_else(|| Value::keyword(SOLE_REGISTER));
                operation.extra.retain(|(name, _)| *name != "key");
                operation.value = Value::vector([key, operation.value]);
            }
            keyed_history.push_numbered(operation);
        }
        Some(keyed_history)
    }
}

/// Returns whether the invocation's `:f` is one of [`KEY_VALUE_FUNCTIONS`], and its value does not
/// already contain the key.
fn needs_key_in_value(invocation: &Operation) -> bool {
    let has_field = key_field(invocation).is_some();
    let value_lacks_key = match (&*invocation.f, as_pair(&invocation.value)) {
        // The value of a `cas` is either `[key [from to]]` or just `[from to]`.
        ("cas", Some([_, to])) => as_pair(to).is_none(),
        (_, argument) => argument.is_none(),
    };
    let is_key_value_function = KEY_VALUE_FUNCTIONS.contains(&&*invocation.f);
    is_key_value_function && (has_field || value_lacks_key)
}

fn key_field(operation: &Operation) -> Option<&Value> {
    let is_key = |(name, _): &&(Cow<'static, str>, Value)| name == "key";
    operation.extra.iter().find(is_key).map(|(_, key)| key)
}

fn as_pair(value: &Value) -> Option<&[Value; 2]> {
    value.as_seq()?.try_into().ok()
}
