//! Finds what a message or a service's key holds for a client's key.
//!
//! Eddy does not know how the nodes lay out their data. It recognizes a client's key in the name of a service's key, as
//! in `log/7`, or inside a value. A match can be a coincidence, so module `link` decides what it proves.

use serde_json::Value as Json;

use super::records::Records;
use crate::cluster::trace::{MessageRow, scalars};
use crate::edn::Value;
use crate::run::workload::{DataModel, Effect};

/// Data that a node sent.
#[derive(Clone)]
pub(super) struct Payload {
    /// The key of a service under which the data is stored, or `None` in a message to a node.
    pub name: Option<String>,
    pub data: Json,
}

impl Records<'_> {
    /// Returns the body of a message to a node, or the value that a message asks a service to store.
    pub(super) fn payload(&self, message: &MessageRow) -> Payload {
        let mut data = Json::Object(self.table.data(message));
        if !self.is_to_service(message) {
            return Payload { name: None, data };
        }
        Payload {
            name: Some(key_text(&data["key"])),
            data: match self.kind(message) {
                "cas" => data["to"].take(),
                _ => data["value"].take(),
            },
        }
    }

    /// Returns whether the workload's writes replace a key's value.
    pub(super) fn has_registers(&self) -> bool {
        matches!(
            self.workload.data_model(),
            Some(DataModel::Registers | DataModel::TxnRegisters)
        )
    }

    /// Counts the occurrences of a client's `value` for `key`. If the client's key holds a list, only the items of a
    /// stored list count, because any other stored number may be an offset or a length. The exception is a service's key
    /// such as `log/7/12`, which holds a single item.
    pub(super) fn copies(&self, payload: &Payload, [key, value]: [&Value; 2]) -> usize {
        let is_one_value = self.has_registers()
            || payload
                .name
                .as_ref()
                .is_none_or(|name| self.numbers_in(name).count() > 1);
        let value = value.to_plain_json();
        self.parts(payload, key)
            .iter()
            .flat_map(|part| {
                if is_one_value {
                    scalars(part).collect()
                } else {
                    members(part)
                }
            })
            .filter(|member| **member == value)
            .count()
    }

    /// Returns the parts of a payload that belong to a client's key.
    pub(super) fn parts(&self, payload: &Payload, key: &Value) -> Vec<Json> {
        // Some nodes store JSON as a string.
        let decoded: Option<Json> = payload.data.as_str().and_then(|text| text.parse().ok());
        let data = decoded.as_ref().unwrap_or(&payload.data);
        let text = key_text(&key.to_plain_json());
        let number = payload
            .name
            .as_ref()
            .and_then(|name| self.numbers_in(name).next());
        if key == Effect::NO_KEY || number == Some(&text) {
            vec![data.clone()]
        } else {
            entries(data, &text)
        }
    }

    /// Returns the numbers in a name such as `n1/log/7/12`, without those of nodes. The first is the client's key.
    pub(super) fn numbers_in<'n>(&self, name: &'n str) -> impl Iterator<Item = &'n str> {
        name.split(|c: char| !c.is_alphanumeric())
            .filter(|word| self.endpoint_index(word).is_none())
            .map(|word| word.trim_matches(char::is_alphabetic))
            .filter(|number| !number.is_empty())
    }
}

/// Returns the scalars that are in a list, or in a map from numbers.
fn members(data: &Json) -> Vec<&Json> {
    match data {
        Json::Array(_) => scalars(data).collect(),
        Json::Object(fields) => fields
            .iter()
            .flat_map(|(name, value)| match name.parse::<i64>() {
                Ok(_) => scalars(value).collect(),
                Err(_) => members(value),
            })
            .collect(),
        _ => Vec::new(),
    }
}

/// Returns what `data` holds for `key` at any depth: in a map, in a record with a field `key`, in a pair of the key and
/// a list, or in a write such as `["w", 7, 1]`.
pub(super) fn entries(data: &Json, key: &str) -> Vec<Json> {
    match data {
        Json::Object(fields) => {
            let is_key = |name: &str| name.eq_ignore_ascii_case("key");
            let is_record = fields
                .iter()
                .any(|(name, value)| is_key(name) && key_text(value) == key);
            fields
                .iter()
                .flat_map(|(name, value)| {
                    let is_field_of_record = is_record && !is_key(name);
                    if name == key || is_field_of_record {
                        vec![value.clone()]
                    } else {
                        entries(value, key)
                    }
                })
                .collect()
        }
        Json::Array(items) => match &items[..] {
            [name, list @ Json::Array(_)] if key_text(name) == key => vec![list.clone()],
            [Json::String(verb), name, value] if verb != "r" && key_text(name) == key => {
                vec![value.clone()]
            }
            _ => items.iter().flat_map(|item| entries(item, key)).collect(),
        },
        _ => Vec::new(),
    }
}

/// Returns the pairs in lists such as `[[7, 1], [9, 2]]`, at any depth.
pub(super) fn pairs(data: &Json) -> Vec<[&Json; 2]> {
    match data {
        Json::Object(fields) => fields.values().flat_map(pairs).collect(),
        Json::Array(items) => items
            .iter()
            .flat_map(|item| match item.as_array().map(Vec::as_slice) {
                Some([first, second]) if !first.is_array() => vec![[first, second]],
                // A step of a transaction, such as `["r", 7, [1, 2]]`, is not searched.
                _ if item[0].is_string() => Vec::new(),
                _ => pairs(item),
            })
            .collect(),
        _ => Vec::new(),
    }
}

/// Returns a key as text. A node may turn a numeric key into a string.
pub(super) fn key_text(key: &Json) -> String {
    key.as_str().map_or_else(|| key.to_string(), str::to_owned)
}
