//! Quotes the fields of a message as `name=value`, within the width of a line.

use std::collections::BTreeSet;

use serde_json::Value as Json;

use super::VALUE_LEN_MAX;
use crate::analysis::explanation::phrases::Subject;
use crate::cluster::trace::{EndpointRole, MessageRow, MessageTable, role};

/// The lengths to which values are abridged in turn, until a line fits. The last still shows an
/// item with its neighbors.
const VALUE_LENS: [usize; 3] = [VALUE_LEN_MAX, 44, 28];

/// The length of values on a line that is too long even so.
const VALUE_LEN_MIN: usize = 14;

/// Abridging does not shorten deep nesting, so a value that is still longer keeps only its ends. A
/// transaction whose steps are all abridged is shorter.
const NESTED_LEN_MAX: usize = 6 * VALUE_LEN_MAX;

/// The fields of a message's body, with the key first.
pub(in crate::analysis::explanation) struct Fields<'a> {
    subject: &'a Subject,
    fields: Vec<(String, Json)>,
    /// The `msg_id` or `in_reply_to`, which is quoted if there is room.
    id: String,
    /// Whether some fields are missing.
    is_partial: bool,
}

impl<'a> Fields<'a> {
    pub(crate) fn of(
        subject: &'a Subject,
        table: &MessageTable,
        message: &MessageRow,
    ) -> Fields<'a> {
        let mut body = match table.body(message).parse() {
            Ok(Json::Object(body)) => body,
            _ => serde_json::Map::new(),
        };
        body.remove("type");
        let in_reply_to = body.remove("in_reply_to");
        let msg_id = body.remove("msg_id");
        let [_, receiver] = table.ends(message);
        let id = if role(receiver) == EndpointRole::Client {
            // A client waits for one reply at a time, so the ID adds nothing.
            String::new()
        } else if let Some(id) = in_reply_to {
            format!(" in_reply_to={id}")
        } else if let Some(id) = msg_id {
            format!(" msg_id={id}")
        } else {
            String::new()
        };
        let mut fields: Vec<(String, Json)> = body.into_iter().collect();
        fields.sort_by_key(|(name, _)| name != "key");
        Fields {
            subject,
            fields,
            id,
            // The table has only the start of a large body.
            is_partial: table.is_body_truncated(message),
        }
    }

    /// Removes the lists that the reply repeats with its results filled in, such as the steps of a
    /// transaction.
    pub(crate) fn without_those_in(mut self, reply: &Fields<'_>) -> Fields<'a> {
        self.fields.retain(|(name, request)| {
            let mut results = reply.fields.iter().filter(|(other, _)| other == name);
            !(request.is_array() && results.any(|(_, result)| completes(result, request)))
        });
        self
    }

    /// Returns ever shorter texts that each have all fields. The first also has the ID of a
    /// request.
    pub(crate) fn renderings(&self) -> impl Iterator<Item = String> {
        let id = if self.id.starts_with(" msg_id") {
            &self.id
        } else {
            ""
        };
        let with_id = self.render(VALUE_LEN_MAX) + id;
        [with_id]
            .into_iter()
            .chain(VALUE_LENS.map(|len| self.render(len)))
    }

    /// Returns the fullest text of at most `room` characters. The fields about the subject stay
    /// even if they do not fit.
    pub(crate) fn fitted(mut self, room: usize) -> String {
        let fits = |text: &String| text.chars().count() <= room;
        let with_id = self.render(VALUE_LEN_MAX) + &self.id;
        let abridged = VALUE_LENS.map(|len| self.render(len));
        if let Some(text) = [with_id].into_iter().chain(abridged).find(fits) {
            return text;
        }
        // Keep the fields about the subject, or else the shortest one, and then as many others as fit.
        let width = |field| self.render_field(field, VALUE_LEN_MIN).chars().count();
        let mut ranked = Vec::from_iter(&self.fields);
        ranked.sort_by_cached_key(|field| (!self.is_about_subject(field), width(field)));
        let mut kept = BTreeSet::new();
        let mut total = " …".chars().count();
        for field in ranked {
            total += width(field);
            if total <= room || kept.is_empty() || self.is_about_subject(field) {
                kept.insert(field.0.clone());
            }
        }
        self.is_partial |= kept.len() < self.fields.len();
        self.fields.retain(|(name, _)| kept.contains(name));
        self.render(VALUE_LEN_MIN)
    }

    fn is_about_subject(&self, (name, value): &(String, Json)) -> bool {
        let is_key_field = name == "key" && self.subject.key.is_some();
        self.subject.is_in(value) || is_key_field
    }

    /// Returns the fields, each after a space.
    fn render(&self, len_max: usize) -> String {
        let mut text: String = self
            .fields
            .iter()
            .map(|field| self.render_field(field, len_max))
            .collect();
        if self.is_partial {
            text += " …";
        }
        text
    }

    fn render_field(&self, (name, value): &(String, Json), len_max: usize) -> String {
        let quote = self.subject.quote_within(value, len_max);
        let quote = self.subject.quote_string(&quote, NESTED_LEN_MAX);
        format!(" {}={quote}", name.escape_debug())
    }
}

/// Returns whether `result` equals `request`, apart from where that has `null`.
fn completes(result: &Json, request: &Json) -> bool {
    match (result, request) {
        (Json::Array(results), Json::Array(requests)) => {
            results.len() == requests.len()
                && results
                    .iter()
                    .zip(requests)
                    .all(|(result, request)| completes(result, request))
        }
        _ => request.is_null() || result == request,
    }
}
