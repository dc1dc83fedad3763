//! Lists the *candidates* in a message. A candidate is a value that might have come from a client. If the workload
//! stores a set, every number or string is a candidate. If the workload stores keys and values, every possible
//! key-value pair is a candidate.
//!
//! Each candidate is encoded as text, and comes with a *path* that locates it in the message. In a path, `.name`
//! selects a field of an object, and `[]` selects any element of a list. `{}` means that the candidate comes from an
//! object's key. A `Field` is a message type together with a path.

use std::fmt;

use serde_json::Value as Json;

use super::encoding::{SEPARATOR, append_text, scalar_text};
use super::{Field, ValueFields, ValueKind};

/// The maximum length of a list that is treated as a tuple. An example of a tuple is the write `["w", 3, 7]`.
const MAX_TUPLE_LEN: usize = 5;

/// An object with more fields is a map, in which no entry is the key of another. Pairing the fields of a record takes
/// quadratic time.
const MAX_RECORD_LEN: usize = 12;

/// A callback that takes a candidate's path and its text. Neither is allocated, because the messages of one run can
/// hold millions of values.
type Visitor<'a> = &'a mut dyn FnMut(fmt::Arguments<'_>, &str);

impl ValueFields<'_> {
    /// Returns the `Field` and the text of each candidate in a message, keeping only those that `is_wanted` accepts.
    /// `row` is the message's index in `self.table`.
    pub(super) fn candidate_values(
        &self,
        row: usize,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Vec<(Field, String)> {
        let message = &self.table.rows[row];
        let mut values = Vec::new();
        let data = Json::Object(self.table.data(message));
        self.visit_candidates(&data, "", &mut |path, text| {
            if is_wanted(text) {
                values.push(((message.kind, path.to_string()), text.to_owned()));
            }
        });
        values
    }

    /// Calls `visit` for every candidate inside `value`. `path` is the location of `value` in its message.
    fn visit_candidates(&self, value: &Json, path: &str, visit: Visitor<'_>) {
        let is_set_workload = self.value_kind == ValueKind::Elements;
        if !is_set_workload {
            visit_key_value_pairs(value, path, visit);
        }
        match value {
            Json::Object(entries) => {
                for (name, value) in entries {
                    if is_set_workload {
                        visit(format_args!("{path}{{}}"), name);
                    } else if !value.is_object() && !value.is_array() {
                        continue;
                    }
                    // Some objects serve as maps, where each key is a node name or a value from a client. Replace such
                    // a key with `*` in the path, so that all entries of the map share one path.
                    let is_map_key = self.client_values.contains_key(name)
                        || self.table.endpoints.contains(name);
                    let segment = if is_map_key { "*" } else { name };
                    self.visit_candidates(value, &format!("{path}.{segment}"), visit);
                }
            }
            // Treat a short list within a list as a tuple. Each position in the tuple gets its own path.
            Json::Array(items)
                if is_set_workload && path.ends_with("[]") && items.len() <= MAX_TUPLE_LEN =>
            {
                for (position, item) in items.iter().enumerate() {
                    self.visit_candidates(item, &format!("{path}.{position}"), visit);
                }
            }
            Json::Array(items) => {
                let path = format!("{path}[]");
                for item in items {
                    self.visit_candidates(item, &path, visit);
                }
            }
            scalar if is_set_workload => {
                if let Some(text) = scalar_text(scalar) {
                    visit(format_args!("{path}"), &text);
                }
            }
            _ => {}
        }
    }
}

/// Calls `visit` for every possible key-value pair among the direct children of `json`. Any child can be the pair's
/// value. The pair's key is either the child's field name or the content of a sibling.
fn visit_key_value_pairs(json: &Json, path: &str, visit: Visitor<'_>) {
    const POSITIONS: [&str; MAX_TUPLE_LEN] = ["0", "1", "2", "3", "4"];
    let children: Vec<(&str, &Json)> = match json {
        Json::Object(entries) => entries
            .keys()
            .map(String::as_str)
            .zip(entries.values())
            .collect(),
        // The result of a read, as in the reply to a forwarded transaction, replicates nothing.
        Json::Array(_) if json[0] == "r" => return,
        Json::Array(items) if items.len() <= MAX_TUPLE_LEN => {
            POSITIONS.into_iter().zip(items).collect()
        }
        _ => return,
    };
    let mut text = String::new();
    let mut visit_pairs = |path: fmt::Arguments<'_>, key: &str, child: &Json| {
        // If the child is a list, pair the key with each of its elements.
        for value in child
            .as_array()
            .map_or(std::slice::from_ref(child), Vec::as_slice)
        {
            key.clone_into(&mut text);
            text.push(SEPARATOR);
            if append_text(value, &mut text) {
                visit(path, &text);
            }
        }
    };
    for &(name, child) in &children {
        if json.is_object() {
            visit_pairs(format_args!("{path}{{}}"), name, child);
        }
        if children.len() <= MAX_RECORD_LEN
            && let Some(key) = scalar_text(child)
        {
            for (sibling_name, sibling) in children.iter().filter(|(other, _)| *other != name) {
                visit_pairs(format_args!("{path}.{name}.{sibling_name}"), &key, sibling);
            }
        }
    }
}
