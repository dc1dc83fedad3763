//! Splits a message type that only wraps other messages, as in `{"type": "raft", "rpc": {"request_vote": {…}}}`.
//!
//! The name of the wrapped message is its *variant*. It is either the only key of an object that holds another object,
//! as above, or the value of a field such as `kind` or an inner `type`.
//!
//! Data can have the same form, such as the operation in a log entry. A field therefore splits a type only if it holds
//! several variants, and either some of them are replies or the nodes send each other no other type.

use std::collections::{BTreeMap, BTreeSet};

use eddy_harness::cluster::trace::MessageTable;
use serde_json::{Map, Value as Json};

use super::{Message, names_a_reply, service_name};

/// The fields whose value is commonly the name of a variant.
const TAG_FIELDS: [&str; 3] = ["type", "kind", "rpc"];

/// A field must have a variant in this fraction of a type's messages. The fraction leaves room for bodies that are too
/// long to read. With much less, a type would be split by a payload that it only sometimes carries.
const MIN_SHARE_WITH_VARIANT: f64 = 0.9;

/// What a message is called if it wraps several different variants.
const MIXED: &str = "mixed";

/// The possible variants of one message, by the name of the field that holds each.
type Candidates = BTreeMap<String, String>;

/// Returns the variant of each message, or `None` where its type says enough.
pub(super) fn variants(table: &MessageTable, messages: &[Message<'_>]) -> Vec<Option<String>> {
    let mut indices_by_type: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (index, message) in messages.iter().enumerate() {
        if service_name(table, message.row).is_none() {
            indices_by_type.entry(message.kind).or_default().push(index);
        }
    }
    let is_only_type = indices_by_type.len() == 1;
    let mut variants = vec![None; messages.len()];
    for indices in indices_by_type.into_values() {
        let candidates: Vec<Candidates> = indices
            .iter()
            .map(|&index| {
                let mut found = Candidates::new();
                collect_from_fields(&table.data(messages[index].row), &mut found);
                found
            })
            .collect();
        if let Some(field) = splitting_field(&candidates, is_only_type) {
            for (index, found) in indices.into_iter().zip(&candidates) {
                variants[index] = found.get(field).cloned();
            }
        }
    }
    variants
}

/// Returns the field that holds the variants of one type's messages, or `None` if the type wraps nothing.
fn splitting_field(messages: &[Candidates], is_only_type: bool) -> Option<&String> {
    let fields: BTreeSet<&String> = messages.iter().flat_map(Candidates::keys).collect();
    fields.into_iter().find(|&field| {
        let names: Vec<&String> = messages
            .iter()
            .filter_map(|candidates| candidates.get(field))
            .collect();
        names.len() as f64 >= MIN_SHARE_WITH_VARIANT * messages.len() as f64
            && names.iter().any(|&name| name != names[0])
            && (is_only_type || names.iter().any(|name| names_a_reply(name)))
    })
}

/// Adds the outermost variants in the fields of an object to `found`.
fn collect_from_fields(fields: &Map<String, Json>, found: &mut Candidates) {
    for (field, value) in fields {
        collect_from_value(field, value, found);
    }
}

fn collect_from_value(field: &str, value: &Json, found: &mut Candidates) {
    if let Some(name) = variant_name(field, value).filter(|name| is_word(name)) {
        let known = found
            .entry(field.to_owned())
            .or_insert_with(|| name.to_owned());
        if known != name {
            MIXED.clone_into(known);
        }
    } else if let Json::Object(fields) = value {
        collect_from_fields(fields, found);
    } else if let Json::Array(items) = value {
        for item in items {
            collect_from_value(field, item, found);
        }
    }
}

/// Returns the name in the value of a field, if that value has the form of a variant.
fn variant_name<'a>(field: &str, value: &'a Json) -> Option<&'a str> {
    match value {
        Json::String(name) if TAG_FIELDS.contains(&field) => Some(name),
        Json::Object(fields) => match fields.iter().next()? {
            (name, Json::Object(_)) if fields.len() == 1 => Some(name),
            _ => fields.get("type")?.as_str(),
        },
        _ => None,
    }
}

/// Returns whether a text can be the name of a variant. Node IDs and the workloads' keys have digits or are one letter.
fn is_word(text: &str) -> bool {
    text.len() > 1
        && text
            .bytes()
            .all(|byte| byte.is_ascii_alphabetic() || b"_-".contains(&byte))
}
