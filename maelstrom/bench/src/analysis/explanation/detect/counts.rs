//! The counts that nodes send each other: one sum, or one for each node.

use std::collections::BTreeMap;

use serde_json::{Map, Value as Json};

/// Where messages hold what their sender counted.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Format {
    /// The field, and that of what was subtracted if it is counted apart.
    fields: Vec<String>,
    /// The position of a count in its entry, if entries are arrays such as `[version, count]`.
    column: Option<usize>,
    /// Whether there is a count for each node, and not only one sum.
    pub by_node: bool,
}

/// Counts by whether they are subtracted, and by node.
pub(super) type Counts = BTreeMap<(bool, String), i128>;

/// Returns what is left of the counts after those that are subtracted.
pub(super) fn sum(counts: &Counts) -> i128 {
    let counts = counts.iter();
    counts
        .map(|((is_negative, _), count)| if *is_negative { -count } else { *count })
        .sum()
}

impl Format {
    /// Returns whether what was subtracted is counted apart.
    pub fn has_negative(&self) -> bool {
        self.fields.len() > 1
    }

    /// Returns the counts in the data of a message; `None` if it holds none in this format.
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

    /// Returns the formats that the data of a message may have.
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

/// Returns the node that an entry is about: `n1` of `n1` and of `n1 7`, an incarnation of it.
fn node_of(name: &str) -> &str {
    let end = name.find(|c: char| !c.is_alphanumeric());
    &name[..end.unwrap_or(name.len())]
}
