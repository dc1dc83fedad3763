//! Quotes JSON in a sentence. Of a long list or map, a quote keeps the items that the explanation is about.

mod fields;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::access::key_text;
use super::layout::{entries, pairs};
use super::phrases::Subject;
use crate::edn::Value;
use crate::trace::{MessageRow, MessageTable, scalars};
pub(super) use fields::Fields;

/// The length in bytes above which a value is abridged. A message with two such values still fits on two lines.
const VALUE_LEN_MAX: usize = 60;

/// A transaction or a record with this many parts keeps them all. By default, no transaction has more steps.
const PARTS_MAX: usize = 4;

/// Below this length, even a transaction keeps only the steps about the subject.
const STEPS_LEN_MIN: usize = 20;

impl Subject {
    /// Returns a message's body with its type first, and without its IDs.
    pub fn quote_message(&self, table: &MessageTable, row: &MessageRow) -> String {
        self.quote_without(table, row, &["msg_id", "in_reply_to"])
    }

    /// Like `quote_message`, but ends with the `msg_id`, which may be all that tells a client's request from another.
    pub fn quote_request(&self, table: &MessageTable, row: &MessageRow) -> String {
        self.quote_without(table, row, &[])
    }

    fn quote_without(&self, table: &MessageTable, row: &MessageRow, omitted: &[&str]) -> String {
        let body = table.body(row);
        let Ok(Json::Object(fields)) = body.parse() else {
            // The table has only the start of a large body.
            let kind = &table.kinds[row.kind];
            let size = body.len() / 1024;
            return format!("a message of type {kind:?} with {size} KiB or more");
        };
        let mut fields = Vec::from_iter(fields);
        fields.retain(|(name, _)| !omitted.contains(&&**name));
        fields.sort_by_key(|(name, _)| (name != "type", name == "msg_id"));
        let fields = fields
            .iter()
            .map(|(name, value)| format!("{name:?}:{}", self.quote(value)));
        format!("{{{}}}", Vec::from_iter(fields).join(","))
    }

    /// Returns a value as JSON, with `…` in place of the parts that do not fit.
    pub fn quote(&self, value: &Json) -> String {
        self.quote_within(value, VALUE_LEN_MAX)
    }

    /// Like `quote`, but abridges the lists and maps that are longer than `len_max` bytes.
    fn quote_within(&self, value: &Json, len_max: usize) -> String {
        let text = value.to_string();
        match value {
            _ if text.len() <= len_max => text,
            // Any step of a transaction may be the one in question.
            Json::Array(steps)
                if steps.len() <= PARTS_MAX
                    && (value[0][0].is_string() && len_max >= STEPS_LEN_MIN || is_step(value)) =>
            {
                let steps: Vec<String> = steps
                    .iter()
                    .map(|step| self.quote_within(step, len_max))
                    .collect();
                format!("[{}]", steps.join(","))
            }
            Json::Array(items) => {
                let items = items.iter().map(|item| (None, item));
                format!("[{}]", self.quote_items(&Vec::from_iter(items), len_max))
            }
            // So may any field of a small record, such as a write with its key, value and timestamp.
            Json::Object(fields)
                if fields.len() <= PARTS_MAX
                    && fields.keys().all(|name| !name.contains(char::is_numeric)) =>
            {
                let fields = fields
                    .iter()
                    .map(|(name, field)| format!("{name:?}:{}", self.quote_within(field, len_max)));
                format!("{{{}}}", Vec::from_iter(fields).join(","))
            }
            Json::Object(fields) => {
                let items = fields.iter().map(|(name, item)| (Some(&**name), item));
                format!("{{{}}}", self.quote_items(&Vec::from_iter(items), len_max))
            }
            // A string may be the text of an error, so it gets more room.
            _ => self.quote_string(&text, 2 * len_max),
        }
    }

    /// Quotes the most relevant items and their neighbors. If no item is relevant, quotes those around the place where
    /// the key would be in a map or the member in a list, or else the end.
    fn quote_items(&self, items: &[(Option<&str>, &Json)], len_max: usize) -> String {
        let relevance =
            Vec::from_iter(items.iter().map(|&(name, item)| self.relevance(name, item)));
        let mut order = Vec::from_iter(0..items.len());
        let key = self.key_text();
        let gap = items.partition_point(|(name, _)| key.is_none() || *name < key.as_deref());
        let center = (0..items.len())
            .filter(|&index| relevance[index] != [false; 2])
            .max_by_key(|&index| relevance[index])
            .or_else(|| {
                let member = self.member.as_ref()?.as_int()?;
                let distance =
                    |index: usize| Some((items[index].1.as_i64()?.abs_diff(member), index));
                let list = (0..items.len()).filter(|&index| items[index].0.is_none());
                Some(list.filter_map(distance).min()?.1)
            })
            .unwrap_or(gap);
        order.sort_by_key(|&index| (Reverse(relevance[index]), center.abs_diff(index)));
        let mut shown = BTreeMap::new();
        let mut len = 0;
        for index in order {
            let text = match items[index] {
                (Some(name), item) => format!("{name:?}:{}", self.quote_within(item, len_max)),
                (None, item) => self.quote_within(item, len_max),
            };
            len += text.len() + 1;
            // A transaction may have several steps or writes on the keys in question.
            let is_needed =
                relevance[index][0] && (is_step(items[index].1) || is_pair(items[index].1));
            if len > len_max && !shown.is_empty() && !is_needed {
                break;
            }
            shown.insert(index, text);
        }
        let mut texts = Vec::from_iter(
            (0..items.len()).map(|index| shown.get(&index).map_or("…", String::as_str)),
        );
        texts.dedup_by(|a, b| [*a, *b] == ["…"; 2]);
        texts.join(",")
    }

    /// Returns whether a value has one of the subject's keys, or its member.
    fn is_in(&self, value: &Json) -> bool {
        self.relevance(None, value) != [false; 2]
    }

    /// Returns whether an item concerns the subject's key, and whether it holds the subject's member.
    fn relevance(&self, name: Option<&str>, item: &Json) -> [bool; 2] {
        let has_key = self.keys().iter().any(|key| {
            let json = key.to_plain_json();
            let key = key_text(&json);
            let is_its_step = item[0].is_string() && key_text(&item[1]) == key;
            let has_its_pair = is_pair(item) && item[0] == json
                || pairs(item).iter().any(|[first, _]| **first == json);
            has_its_pair
                || name == Some(&key)
                || *item == *key
                || is_its_step
                || !entries(item, &key).is_empty()
        });
        // Another key's entry may hold an equal value.
        let is_entry = self.key.is_some() && name.is_some_and(|name| name.parse::<i64>().is_ok());
        let member = if is_entry {
            None
        } else {
            self.member.as_ref().map(Value::to_plain_json)
        };
        [
            has_key,
            scalars(item).any(|scalar| Some(scalar) == member.as_ref()),
        ]
    }

    /// Quotes both ends of a string. If the string is a map in JSON, the second part begins at the subject's key.
    fn quote_string(&self, text: &str, chars_max: usize) -> String {
        let chars = Vec::from_iter(text.chars());
        if chars.len() <= chars_max {
            return text.to_owned();
        }
        let half = chars_max / 2;
        let entry = self
            .key_text()
            .and_then(|key| text.find(&format!("\\\"{key}\\\":")));
        let start = entry
            .map_or(chars.len(), |at| text[..at].chars().count())
            .clamp(half, chars.len() - half);
        let [head, tail] = [0, start].map(|at| String::from_iter(&chars[at..at + half]));
        let end = if start + half < chars.len() {
            "…\""
        } else {
            ""
        };
        format!("{head}…{tail}{end}")
    }

    fn key_text(&self) -> Option<String> {
        Some(key_text(&self.key.as_ref()?.to_plain_json()))
    }
}

/// Returns whether a value looks like a step of a transaction, such as `["r", 7, [1, 2]]`.
fn is_step(value: &Json) -> bool {
    matches!(
        value.as_array().map(Vec::as_slice),
        Some([Json::String(_), _, _])
    )
}

/// Returns whether a value looks like a key with its value, such as `[7, 1]`.
fn is_pair(value: &Json) -> bool {
    matches!(
        value.as_array().map(Vec::as_slice),
        Some([Json::Number(_), _])
    )
}
