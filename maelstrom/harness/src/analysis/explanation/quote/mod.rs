//! Quotes JSON in a sentence. Of a long list or map, a quote keeps the items that the explanation is about.

mod fields;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::layout::{entries, key_text, pairs};
use super::phrases::Subject;
use crate::cluster::trace::{MessageRow, MessageTable, scalars};
use crate::edn::Value;
pub(super) use fields::Fields;

/// The length in bytes above which a value is abridged. A message with two such values still fits on two lines.
const VALUE_LEN_MAX: usize = 60;

/// A transaction or a record with this many parts keeps them all. By default, no transaction has more steps.
const PARTS_MAX: usize = 4;

/// Below this length, even a transaction keeps only the steps about the subject.
const STEPS_LEN_MIN: usize = 20;

/// An element of a list, or an entry of a map.
#[derive(Clone, Copy)]
struct Item<'a> {
    /// The entry's name, or `None` in a list.
    name: Option<&'a str>,
    value: &'a Json,
}

/// How an item concerns the subject. The key ranks above the member.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Relevance {
    has_key: bool,
    has_member: bool,
}

impl Relevance {
    fn is_any(self) -> bool {
        self.has_key || self.has_member
    }
}

impl Subject {
    /// Returns a message's body with its type first, and without its IDs.
    pub(super) fn quote_message(&self, table: &MessageTable, row: &MessageRow) -> String {
        self.quote_without(table, row, &["msg_id", "in_reply_to"])
    }

    /// Like `quote_message`, but ends with the `msg_id`, which may be all that tells a client's request from another.
    pub(super) fn quote_request(&self, table: &MessageTable, row: &MessageRow) -> String {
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
        // `type` comes first, and `msg_id` last.
        fields.sort_by_key(|(name, _)| (name != "type", name == "msg_id"));
        let fields = fields
            .iter()
            .map(|(name, value)| format!("{name:?}:{}", self.quote(value)));
        format!("{{{}}}", Vec::from_iter(fields).join(","))
    }

    /// Returns a value as JSON, with `…` in place of the parts that do not fit.
    pub(super) fn quote(&self, value: &Json) -> String {
        self.quote_within(value, VALUE_LEN_MAX)
    }

    /// Like `quote`, but abridges the lists and maps that are longer than `len_max` bytes.
    fn quote_within(&self, value: &Json, len_max: usize) -> String {
        let text = value.to_string();
        if text.len() <= len_max {
            return text;
        }
        let is_transaction = value[0][0].is_string();
        let keeps_all_steps = is_step(value) || (is_transaction && len_max >= STEPS_LEN_MIN);
        match value {
            // Any step of a transaction may be the one in question.
            Json::Array(steps) if steps.len() <= PARTS_MAX && keeps_all_steps => {
                let steps: Vec<String> = steps
                    .iter()
                    .map(|step| self.quote_within(step, len_max))
                    .collect();
                format!("[{}]", steps.join(","))
            }
            Json::Array(items) => {
                let items = items.iter().map(|value| Item { name: None, value });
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
                let items = fields.iter().map(|(name, value)| Item {
                    name: Some(name),
                    value,
                });
                format!("{{{}}}", self.quote_items(&Vec::from_iter(items), len_max))
            }
            // A string may be the text of an error, so it gets more room.
            _ => self.quote_string(&text, 2 * len_max),
        }
    }

    /// Quotes the most relevant items and their neighbors, with `…` in place of the others.
    fn quote_items(&self, items: &[Item<'_>], len_max: usize) -> String {
        let relevance: Vec<Relevance> = items.iter().map(|&item| self.relevance(item)).collect();
        let center = (0..items.len())
            .filter(|&index| relevance[index].is_any())
            .max_by_key(|&index| relevance[index])
            .unwrap_or_else(|| self.expected_position(items));
        let mut order = Vec::from_iter(0..items.len());
        order.sort_by_key(|&index| (Reverse(relevance[index]), center.abs_diff(index)));

        let mut shown = BTreeMap::new();
        let mut len = 0;
        for index in order {
            let Item { name, value } = items[index];
            let quote = self.quote_within(value, len_max);
            let text = match name {
                Some(name) => format!("{name:?}:{quote}"),
                None => quote,
            };
            len += text.len() + 1;
            // A transaction may have several steps or writes on the keys in question.
            let is_needed = relevance[index].has_key && (is_step(value) || is_pair(value));
            if len > len_max && !shown.is_empty() && !is_needed {
                break;
            }
            shown.insert(index, text);
        }
        // The first offset of a poll's reply shows whether it skipped any.
        if let [Item { name: None, value }, ..] = items
            && is_pair(value)
            && !relevance.iter().any(|item| item.has_key)
        {
            shown
                .entry(0)
                .or_insert_with(|| self.quote_within(value, len_max));
        }
        let mut texts: Vec<&str> = (0..items.len())
            .map(|index| shown.get(&index).map_or("…", String::as_str))
            .collect();
        texts.dedup_by(|a, b| *a == "…" && *b == "…");
        texts.join(",")
    }

    /// Returns where the subject's member would be in a list or its key in a map, or else the end.
    fn expected_position(&self, items: &[Item<'_>]) -> usize {
        if let Some(member) = self.member.as_ref().and_then(Value::as_int)
            && let Some(index) = nearest_number(items, member)
        {
            return index;
        }
        match self.key_text() {
            Some(key) => items.partition_point(|item| item.name.is_none_or(|name| name < &*key)),
            None => items.len(),
        }
    }

    /// Returns whether a value has one of the subject's keys, or its member.
    fn is_in(&self, value: &Json) -> bool {
        self.relevance(Item { name: None, value }).is_any()
    }

    fn relevance(&self, item: Item<'_>) -> Relevance {
        // Another key's entry may hold an equal value.
        let is_entry =
            self.key.is_some() && item.name.is_some_and(|name| name.parse::<i64>().is_ok());
        let holds = |member: &Value| {
            let member = member.to_plain_json();
            scalars(item.value).any(|scalar| *scalar == member)
        };
        Relevance {
            has_key: self.keys().iter().any(|key| concerns_key(item, key)),
            has_member: !is_entry && self.member.as_ref().is_some_and(holds),
        }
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

/// Returns whether an item names `key`, or holds a step, a pair or an entry for it.
fn concerns_key(Item { name, value }: Item<'_>, key: &Value) -> bool {
    let json = key.to_plain_json();
    let text = key_text(&json);
    let is_its_name = name == Some(&text) || *value == *text;
    let is_its_step = value[0].is_string() && key_text(&value[1]) == text;
    let is_its_pair = is_pair(value) && value[0] == json;
    is_its_name
        || is_its_step
        || is_its_pair
        || pairs(value).iter().any(|[first, _]| **first == json)
        || !entries(value, &text).is_empty()
}

/// Returns the index of the first number in a list that is nearest to `target`. A pair stands for its value.
fn nearest_number(items: &[Item<'_>], target: i64) -> Option<usize> {
    items
        .iter()
        .enumerate()
        .filter(|(_, item)| item.name.is_none())
        .filter_map(|(index, item)| Some((index, item.value.as_i64().or(item.value[1].as_i64())?)))
        .min_by_key(|(_, number)| number.abs_diff(target))
        .map(|(index, _)| index)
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
