//! Parses the counts that nodes send each other: either a single sum, or one count per node.

use std::collections::BTreeMap;

use serde_json::{Map, Value as Json};

/// The location of the sender's counts within a message.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Format {
    /// The field with the counts, followed by the field with the decrements if those are counted separately.
    fields: Vec<String>,
    /// The position of a count in its entry, if entries are arrays such as `[version, count]`.
    column: Option<usize>,
    /// Whether there is a count per node rather than a single sum.
    pub by_node: bool,
}

/// Counts, keyed by whether they are decrements and by node.
pub(super) type Counts = BTreeMap<(bool, String), i128>;

/// Returns the increments minus the decrements.
pub(super) fn sum(counts: &Counts) -> i128 {
    let counts = counts.iter();
    counts
        .map(|((is_negative, _), count)| if *is_negative { -count } else { *count })
        .sum()
}

impl Format {
    /// Returns whether decrements are counted separately.
    pub fn has_negative(&self) -> bool {
        self.fields.len() > 1
    }

    /// Returns the counts in a message body, or `None` if the body does not match this format.
    pub fn read(&self, data: &Map<String, Json>) -> Option<Counts> {
        let mut counts = Counts::new();
        for (field, is_negative) in self.fields.iter().zip([false, true]) {
            let mut insert = |node: &str, count: &Json| -> Option<()> {
                counts.insert((is_negative, node.to_owned()), count.as_i64()?.into());
                Some(())
            };
            match data.get(field)? {
                Json::Object(entries) if self.by_node => {
                    for (name, count) in entries {
                        let count = self.column.map_or(Some(count), |column| count.get(column));
                        insert(node_of(name), count?)?;
                    }
                }
                count if !self.by_node => insert("", count)?,
                _ => return None,
            }
        }
        Some(counts)
    }

    /// Returns all formats that match a message body.
    pub fn of(data: &Map<String, Json>) -> Vec<Format> {
        let format = |fields: &[&String], column, by_node| {
            let fields = fields.iter().map(|field| field.to_string()).collect();
            Format {
                fields,
                column,
                by_node,
            }
        };
        let sums = data.keys().map(|field| format(&[field], None, false));
        let mut formats: Vec<Format> = sums.collect();
        let maps = data.iter().filter(|(_, value)| value.is_object());
        let maps: Vec<&String> = maps.map(|(field, _)| field).collect();
        for field in &maps {
            formats.extend([None, Some(0), Some(1)].map(|column| format(&[field], column, true)));
        }
        if let [a, b] = maps[..] {
            formats.extend([[a, b], [b, a]].map(|both| format(&both, None, true)));
        }
        formats.retain(|format| format.read(data).is_some());
        formats
    }
}

/// Returns the node name in the key of an entry, without any incarnation number: `n1 7` becomes `n1`.
fn node_of(name: &str) -> &str {
    let end = name.find(|c: char| !c.is_alphanumeric());
    &name[..end.unwrap_or(name.len())]
}
