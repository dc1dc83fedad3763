//! Lists the candidate values in a message, each with the path of its field.

use serde_json::Value as Json;

use super::encoding::{SEPARATOR, append_text, text};
use super::{Field, ValueFields, ValueKind};

/// The maximum length of an array that may be an entry of a store, such as `["w", 3, 7]`.
const TUPLE_MAX: usize = 5;

/// A callback that takes a field's path and a value in that field. Both are borrowed to avoid allocations, because a
/// run's messages hold millions of values.
type Visitor<'a> = &'a mut dyn FnMut(&str, &str);

impl ValueFields<'_> {
    /// Returns the candidate values in a message that satisfy `is_wanted`, each with its field.
    pub(super) fn values(
        &self,
        row: usize,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Vec<(Field, String)> {
        let (message, mut values) = (&self.table.rows[row], Vec::new());
        let data = Json::Object(self.table.data(message));
        self.collect(&data, "", &mut |path, text| {
            if is_wanted(text) {
                values.push(((message.kind, path.to_owned()), text.to_owned()));
            }
        });
        values
    }

    fn collect(&self, value: &Json, path: &str, visit: Visitor<'_>) {
        let is_element = self.value_kind == ValueKind::Elements;
        if !is_element {
            collect_entries(value, path, visit);
        }
        match value {
            Json::Object(entries) => {
                for (name, value) in entries {
                    if is_element {
                        visit(&format!("{path}{{}}"), name);
                    }
                    // If a map's keys are values or node names, all its entries count as one field.
                    let is_key = self.client_values.contains_key(name)
                        || self.table.endpoints.contains(name);
                    let step = if is_key { "*" } else { name };
                    self.collect(value, &format!("{path}.{step}"), visit);
                }
            }
            // A short list within a list is a tuple, whose positions are different fields.
            Json::Array(items)
                if is_element && path.ends_with("[]") && items.len() <= TUPLE_MAX =>
            {
                for (position, item) in items.iter().enumerate() {
                    self.collect(item, &format!("{path}.{position}"), visit);
                }
            }
            Json::Array(items) => {
                let path = format!("{path}[]");
                let items = items.iter();
                items.for_each(|item| self.collect(item, &path, visit));
            }
            scalar if is_element => {
                if let Some(text) = text(scalar) {
                    visit(path, &text);
                }
            }
            _ => {}
        }
    }
}

/// Reports every pair of children of `value` that could be a key and its value, with the pair's field path.
fn collect_entries(value: &Json, path: &str, visit: Visitor<'_>) {
    let parts: Vec<(String, &Json)> = match value {
        Json::Object(entries) => entries.keys().cloned().zip(entries.values()).collect(),
        Json::Array(items) if items.len() <= TUPLE_MAX => {
            (0..).map(|at| at.to_string()).zip(items).collect()
        }
        _ => return,
    };
    for (name, part) in &parts {
        let others = parts.iter().filter(|(other, _)| other != name);
        let keys_from_other_fields = others.filter_map(|(other, key)| {
            text(key).map(|key| (format!("{path}.{other}.{name}"), key))
        });
        let key_from_field_name = value
            .is_object()
            .then(|| (format!("{path}{{}}"), name.clone()));
        // Treat each element of a list as a separate value.
        let values = part
            .as_array()
            .map_or(std::slice::from_ref(*part), Vec::as_slice);
        for (field, mut entry) in keys_from_other_fields.chain(key_from_field_name) {
            entry.push(SEPARATOR);
            let key_length = entry.len();
            for value in values {
                entry.truncate(key_length);
                if append_text(value, &mut entry) {
                    visit(&field, &entry);
                }
            }
        }
    }
}
