//! Parses the counts that nodes send each other in a counter workload. A message holds either a single sum or a map
//! with one count per node.

use std::collections::BTreeMap;

use serde_json::{Map, Value as Json};

/// Describes where a message body stores the sender's counts.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Format {
    /// The names of the fields that hold the counts. There are one or two fields. If there are two, the first holds the
    /// increments and the second holds the decrements.
    fields: Vec<String>,
    /// In a per-node map, each value may be an array such as `[version, count]`. This is the index of the count within
    /// such an array, or `None` if the values are plain numbers.
    count_index: Option<usize>,
    /// Whether each field holds a map with one count per node, rather than a single sum.
    pub is_per_node: bool,
}

/// Counts, keyed by `(is_decrement, node)`. For a single sum, the node name is empty.
pub(super) type Counts = BTreeMap<(bool, String), i128>;

/// Returns the increments minus the decrements.
pub(super) fn sum(counts: &Counts) -> i128 {
    let counts = counts.iter();
    counts
        .map(|((is_decrement, _), count)| if *is_decrement { -count } else { *count })
        .sum()
}

impl Format {
    /// Returns whether decrements are counted separately.
    pub fn has_decrements(&self) -> bool {
        self.fields.len() > 1
    }

    /// Returns the counts in a message body, or `None` if the body does not match this format.
    pub fn parse_counts(&self, body: &Map<String, Json>) -> Option<Counts> {
        let mut counts = Counts::new();
        for (field, is_decrement) in self.fields.iter().zip([false, true]) {
            let mut insert = |node: &str, count: &Json| -> Option<()> {
                counts.insert((is_decrement, node.to_owned()), count.as_i64()?.into());
                Some(())
            };
            match body.get(field)? {
                Json::Object(entries) if self.is_per_node => {
                    for (key, entry) in entries {
                        let count = self
                            .count_index
                            .map_or(Some(entry), |index| entry.get(index));
                        insert(node_name(key), count?)?;
                    }
                }
                count if !self.is_per_node => insert("", count)?,
                _ => return None,
            }
        }
        Some(counts)
    }

    /// Returns all formats that match a message body.
    pub fn all_matching(body: &Map<String, Json>) -> Vec<Format> {
        let format = |fields: &[&String], count_index, is_per_node| {
            let fields = fields.iter().map(|field| field.to_string()).collect();
            Format {
                fields,
                count_index,
                is_per_node,
            }
        };
        let sum_formats = body.keys().map(|field| format(&[field], None, false));
        let mut formats: Vec<Format> = sum_formats.collect();
        let map_fields = body.iter().filter(|(_, value)| value.is_object());
        let map_fields: Vec<&String> = map_fields.map(|(field, _)| field).collect();
        for field in &map_fields {
            formats.extend(
                [None, Some(0), Some(1)].map(|count_index| format(&[field], count_index, true)),
            );
        }
        // Two maps may hold increments and decrements. Either map could be the increments, so try both orders.
        if let [a, b] = map_fields[..] {
            formats.extend([[a, b], [b, a]].map(|field_pair| format(&field_pair, None, true)));
        }
        formats.retain(|format| format.parse_counts(body).is_some());
        formats
    }
}

/// Extracts the node name from a map key by dropping any suffix, such as an incarnation number. For example, the key
/// `n1 7` yields `n1`.
fn node_name(key: &str) -> &str {
    let end = key.find(|c: char| !c.is_alphanumeric());
    &key[..end.unwrap_or(key.len())]
}
