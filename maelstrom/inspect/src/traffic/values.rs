//! Finds the values that clients added to a set, and the messages that carry those values.
//!
//! A *sighting* occurs when a node returns a value in a read, although no client sent that value to the node. The node
//! must then have learned the value from another node. A sighting is *explained* if a recorded message had delivered
//! the value to the node.

use std::collections::BTreeMap;

use foldhash::HashMap;

use super::Message;
use super::spread::Untraceable;
use eddy_harness::analysis::values::{Sightings, ValueFields};
use eddy_harness::cluster::trace::MessageTable;
use eddy_harness::workload::Decoder;

/// The minimum fraction of sightings that must be explained. A lower fraction indicates that the nodes also send values
/// in a form that this module cannot recognize, such as ranges.
const EXPLAINED_FRACTION_MIN: f64 = 0.99;

/// Where and when a value entered the cluster: the node that received the value from a client, and the time of arrival.
#[derive(Clone, Copy)]
pub(super) struct Origin {
    pub node: usize,
    pub at_us: i64,
}

/// The values that clients added and read, and the values that each message carried.
pub(super) struct TracedValues {
    /// The origin of each value.
    pub origins: BTreeMap<i64, Origin>,
    /// The values in each message, in ascending order.
    pub values_by_message: Vec<Vec<i64>>,
    /// For each node and value, the time of the first sighting, in microseconds.
    sightings: HashMap<(usize, i64), i64>,
}

impl TracedValues {
    /// Finds the values in each message between nodes. Returns `Ok(None)` if the clients added no values.
    pub(super) fn from_messages(
        workload: Decoder<'_>,
        table: &MessageTable,
        messages: &[Message<'_>],
    ) -> Result<Option<TracedValues>, Untraceable> {
        let mut fields = ValueFields::for_set_workload(workload, table, table.rows.len())
            .ok_or(Untraceable::LongMessages)?;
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
        let sightings = fields.sightings(workload, table.rows.len());
        // Some fields, such as counters, match the added values only by coincidence. Keep only the fields that are
        // needed to explain the sightings.
        fields.retain_confirmed_fields(&sightings);
        let values_in_message = |message: &Message<'_>| {
            let mut values: Vec<i64> = fields
                .values_in_message(message.row_index)
                .filter_map(|value| value.parse().ok())
                .collect();
            values.sort_unstable();
            values.dedup();
            values
        };
        let values = TracedValues {
            origins,
            values_by_message: messages.iter().map(values_in_message).collect(),
            sightings: index_by_node_and_value(sightings),
        };
        if !fields.can_prove_absence() || !values.are_sightings_explained(messages) {
            return Err(Untraceable::NotInMessages);
        }
        Ok(Some(values))
    }

    /// Returns whether there was a sighting of `value` on `node`.
    pub(super) fn has_sighting(&self, node: usize, value: i64) -> bool {
        self.sightings.contains_key(&(node, value))
    }

    fn are_sightings_explained(&self, messages: &[Message<'_>]) -> bool {
        let mut unexplained = self.sightings.clone();
        // Ignore the value 0. A node written in Go can send 0 without it appearing in the message: `omitempty` drops
        // the field, and the receiver decodes the missing field as 0.
        unexplained.retain(|&(_, value), _| value != 0);
        for (Message { row, .. }, values) in messages.iter().zip(&self.values_by_message) {
            let Some(received_us) = row.received_us else {
                continue;
            };
            for &value in values {
                if let Some(&sighting_us) = unexplained.get(&(row.dest, value))
                    && received_us <= sighting_us
                {
                    unexplained.remove(&(row.dest, value));
                }
            }
        }
        unexplained.len() as f64 <= (1.0 - EXPLAINED_FRACTION_MIN) * self.sightings.len() as f64
    }
}

fn index_by_node_and_value(sightings: Sightings) -> HashMap<(usize, i64), i64> {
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
