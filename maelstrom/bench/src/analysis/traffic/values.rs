//! Finds the values that clients added to a set, and the messages that carry them.

use std::collections::BTreeMap;

use foldhash::HashMap;

use super::Message;
use super::spread::Untraceable;
use crate::trace::MessageTable;
use crate::values::{Sightings, ValueFields};

/// The fraction of sightings that messages must account for. A sighting is a value that a node returned in a read but
/// did not get from a client. Below this fraction, values must also be traveling in another form, such as ranges.
const EXPLAINED_MIN: f64 = 0.99;

/// Where and when a client gave a value to the cluster.
#[derive(Clone, Copy)]
pub(super) struct Origin {
    pub node: usize,
    pub at_us: i64,
}

/// The values that clients added and read, and the values that each message carried.
pub(super) struct Values {
    /// The origin of each value.
    pub origins: BTreeMap<i64, Origin>,
    /// The values in each message, in ascending order.
    pub carried: Vec<Vec<i64>>,
    /// When a read on a node first returned a value that a client had sent to another node, keyed by node and value.
    sightings: HashMap<(usize, i64), i64>,
}

impl Values {
    /// Finds the values in the messages between servers. Returns `None` if clients added none.
    pub fn of(
        table: &MessageTable,
        messages: &[Message<'_>],
    ) -> Result<Option<Values>, Untraceable> {
        let mut fields =
            ValueFields::of_set(table, table.rows.len()).ok_or(Untraceable::LongMessages)?;
        let origins: BTreeMap<i64, Origin> = fields
            .client_values()
            .iter()
            .filter_map(|(value, nodes)| {
                let (&node, &at_us) = nodes.first_key_value()?;
                Some((value.parse().ok()?, Origin { node, at_us }))
            })
            .collect();
        if origins.is_empty() {
            return Ok(None);
        }
        let sightings = fields.sightings(table.rows.len());
        fields.confirm(&sightings);
        let carried_by = |message: &Message<'_>| {
            let mut values: Vec<i64> = fields
                .carried_by(message.number)
                .filter_map(|value| value.parse().ok())
                .collect();
            values.sort_unstable();
            values.dedup();
            values
        };
        let values = Values {
            origins,
            carried: messages.iter().map(carried_by).collect(),
            sightings: by_node_and_value(sightings),
        };
        if !fields.are_known() || !values.are_sightings_explained(messages) {
            return Err(Untraceable::NotInMessages);
        }
        Ok(Some(values))
    }

    /// Returns whether a read on `node` returned `value`, although a client had sent it to another node.
    pub fn was_seen(&self, node: usize, value: i64) -> bool {
        self.sightings.contains_key(&(node, value))
    }

    fn are_sightings_explained(&self, messages: &[Message<'_>]) -> bool {
        let mut unexplained = self.sightings.clone();
        // Ignore the value 0. Go's `omitempty` leaves it out of a message, but the receiver still decodes the missing
        // field as 0.
        unexplained.retain(|&(_, value), _| value != 0);
        for (Message { row, .. }, values) in messages.iter().zip(&self.carried) {
            for &value in values {
                let seen_at = unexplained.get(&(row.dest, value)).copied();
                if row.received_us.is_some_and(|at| Some(at) <= seen_at) {
                    unexplained.remove(&(row.dest, value));
                }
            }
        }
        unexplained.len() as f64 <= (1.0 - EXPLAINED_MIN) * self.sightings.len() as f64
    }
}

fn by_node_and_value(sightings: Sightings) -> HashMap<(usize, i64), i64> {
    sightings
        .into_iter()
        .filter_map(|(value, nodes)| Some((value.parse().ok()?, nodes)))
        .flat_map(|(value, nodes)| {
            nodes
                .into_iter()
                .map(move |(node, at_us)| ((node, value), at_us))
        })
        .collect()
}
