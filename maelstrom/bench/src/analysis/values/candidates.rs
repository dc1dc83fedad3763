//! Lists everything in a message that may be a value, with the path of its field.

use serde_json::Value as Json;

use super::encoding::{BETWEEN, text};
use super::{Facts, Field, ValueFields};

/// The maximum length of an array that may be an entry of a store, such as `["w", 3, 7]`.
const TUPLE_MAX: usize = 5;

impl ValueFields<'_> {
    /// Returns what a message's data holds that may be a value, with the fields.
    pub(super) fn values(&self, row: usize) -> Vec<(Field, String)> {
        let (message, mut found) = (&self.table.rows[row], Vec::new());
        self.collect(&Json::Object(self.table.data(message)), "", &mut found);
        let found = found.into_iter();
        let found = found.map(|(path, text)| ((message.kind, path), text));
        found.collect()
    }

    fn collect(&self, value: &Json, path: &str, found: &mut Vec<(String, String)>) {
        let is_element = self.facts == Facts::Elements;
        if !is_element {
            found.extend(entries_in(value, path));
        }
        match value {
            Json::Object(entries) => {
                for (name, value) in entries {
                    if is_element {
                        found.push((format!("{path}{{}}"), name.clone()));
                    }
                    // The entries of a map from values or nodes to something are one field.
                    let is_key =
                        self.given.contains_key(name) || self.table.endpoints.contains(name);
                    let step = if is_key { "*" } else { name };
                    self.collect(value, &format!("{path}.{step}"), found);
                }
            }
            // A short list within a list is a tuple, whose positions are different fields.
            Json::Array(items)
                if is_element && path.ends_with("[]") && items.len() <= TUPLE_MAX =>
            {
                for (position, item) in items.iter().enumerate() {
                    self.collect(item, &format!("{path}.{position}"), found);
                }
            }
            Json::Array(items) => {
                let path = format!("{path}[]");
                let items = items.iter();
                items.for_each(|item| self.collect(item, &path, found));
            }
            scalar if is_element => found.extend(text(scalar).map(|text| (path.to_owned(), text))),
            _ => {}
        }
    }
}

/// Returns each two parts of a value that may be a key and its value, with their field.
fn entries_in(value: &Json, path: &str) -> Vec<(String, String)> {
    let parts: Vec<(String, &Json)> = match value {
        Json::Object(entries) => entries.keys().cloned().zip(entries.values()).collect(),
        Json::Array(items) if items.len() <= TUPLE_MAX => {
            (0..).map(|at| at.to_string()).zip(items).collect()
        }
        _ => return Vec::new(),
    };
    let mut found = Vec::new();
    for (name, part) in &parts {
        let others = parts.iter().filter(|(other, _)| other != name);
        let beside =
            others.filter_map(|(other, key)| Some((format!("{path}.{other}.{name}"), text(key)?)));
        let named = value
            .is_object()
            .then(|| (format!("{path}{{}}"), name.clone()));
        // A list stands for each of its elements.
        let values = part
            .as_array()
            .map_or(std::slice::from_ref(*part), Vec::as_slice);
        for (field, key) in beside.chain(named) {
            let values = values.iter().filter_map(text);
            found.extend(values.map(|value| (field.clone(), format!("{key}{BETWEEN}{value}"))));
        }
    }
    found
}
