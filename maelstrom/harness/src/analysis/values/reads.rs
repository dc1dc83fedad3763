//! Uses the clients' reads to confirm which message fields carry the values of a replicated set.
//!
//! A field that holds a counter can look as if it carries the set's values, because clients may have added the same
//! numbers to the set. The results of reads distinguish the two kinds of field.
//!
//! If a read on one node returns a value that was added on another node, some message must have delivered that value.
//! Such a read is called a **sighting**. A field *accounts for* a sighting if it delivered the value to the reading
//! node before the read. This module picks a small set of fields that together account for the sightings. These fields
//! are *confirmed*.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::encoding::scalar_text;
use super::{Field, ValueFields};
use crate::cluster::trace::{EndpointRole, MessageRow, MessageTable, role};
use crate::run::workload::Decoder;

/// The time of the first sighting in microseconds, by value and then by node. A node is identified by its index in
/// `MessageTable::endpoints`.
pub type Sightings = BTreeMap<String, BTreeMap<usize, i64>>;

/// Maps a sighting's value and node to the arrival time, in microseconds, of the first message that
/// delivered the value.
type Arrivals<'a> = BTreeMap<(&'a str, usize), i64>;

/// Returns whether a message is a reply.
pub fn is_reply(table: &MessageTable, row: &MessageRow) -> bool {
    // Many nodes omit `in_reply_to` from their acknowledgements, so also recognize message types such as `gossip_ok`
    // and `ack`.
    let last_word = table.kinds[row.kind]
        .rsplit(['_', '-'])
        .next()
        .unwrap_or_default();
    ["ok", "ack"].contains(&last_word) || crate::cluster::net::is_reply(table.body(row))
}

impl ValueFields<'_> {
    /// Returns the sightings in the rows `..end` of the message table.
    pub fn sightings(&self, workload: Decoder<'_>, end: usize) -> Sightings {
        let table = self.table;
        let mut sightings = Sightings::new();
        for row in &table.rows[..end] {
            if table.kinds[row.kind] != "read_ok"
                || role(&table.endpoints[row.dest]) != EndpointRole::Client
            {
                continue;
            }
            let body = table.data(row);
            let read_values = workload
                .sets()
                .iter()
                .find_map(|field| body.get(*field)?.as_array());
            for value in read_values.into_iter().flatten().filter_map(scalar_text) {
                let was_added_elsewhere = self
                    .origins(&value)
                    .is_some_and(|nodes| !nodes.contains_key(&row.src));
                if was_added_elsewhere {
                    sightings
                        .entry(value)
                        .or_default()
                        .entry(row.src)
                        .or_insert(row.sent_us);
                }
            }
        }
        sightings
    }

    /// Narrows the candidate fields in `self.trusted_fields` to the confirmed fields. Does nothing if there are no
    /// sightings.
    pub fn retain_confirmed_fields(&mut self, sightings: &Sightings) {
        if sightings.is_empty() {
            return;
        }
        let mut confirmed_fields = self.fields_listing_most_values();
        confirmed_fields.extend(cover_sightings(self.sightings_by_field(sightings)));
        self.trusted_fields = confirmed_fields;
    }

    /// Returns the fields inside a list or an object that carry most of the traced values.
    ///
    /// Some nodes periodically resend the values that they know (anti-entropy). If no message is
    /// lost, the receivers already have these values, so the field may not account for any
    /// sighting. It is confirmed anyway if it eventually carries most of the values, which a list
    /// of counters does not. Replies are skipped, because they list values only to acknowledge
    /// them.
    fn fields_listing_most_values(&self) -> BTreeSet<Field> {
        let mut values_by_field: BTreeMap<&Field, BTreeSet<&str>> = BTreeMap::new();
        for value in &self.traced_values {
            for (row, field) in self.trusted_occurrences(value) {
                let (_, path) = field;
                let is_in_collection = path.contains(['[', '{']);
                if is_in_collection && !is_reply(self.table, &self.table.rows[row]) {
                    values_by_field.entry(field).or_default().insert(value);
                }
            }
        }
        values_by_field
            .into_iter()
            .filter(|(_, values)| 2 * values.len() > self.traced_values.len())
            .map(|(field, _)| field.clone())
            .collect()
    }

    /// Returns the sightings that each trusted field accounts for.
    fn sightings_by_field(&self, sightings: &Sightings) -> BTreeMap<&Field, Arrivals<'_>> {
        let mut sightings_by_field: BTreeMap<&Field, Arrivals<'_>> = BTreeMap::new();
        for value in &self.traced_values {
            let Some(sightings_by_node) = sightings.get(value) else {
                continue;
            };
            for (row, field) in self.trusted_occurrences(value) {
                let message = &self.table.rows[row];
                if let Some(arrival_us) = message.received_us
                    && let Some(&sighting_us) = sightings_by_node.get(&message.dest)
                    && arrival_us <= sighting_us
                {
                    let arrivals = sightings_by_field.entry(field).or_default();
                    arrivals.entry((value, message.dest)).or_insert(arrival_us);
                }
            }
        }
        sightings_by_field
    }
}

/// Picks fields that together account for all of these sightings. Each step greedily takes the
/// field with the most remaining sightings, and breaks ties by earlier arrival.
fn cover_sightings(mut sightings_by_field: BTreeMap<&Field, Arrivals<'_>>) -> Vec<Field> {
    let mut fields = Vec::new();
    while let Some((&best_field, _)) = sightings_by_field
        .iter()
        .max_by_key(|(_, arrivals)| (arrivals.len(), Reverse(arrivals.values().sum::<i64>())))
    {
        let covered_sightings = sightings_by_field.remove(best_field).unwrap_or_default();
        sightings_by_field.retain(|_, arrivals| {
            arrivals.retain(|sighting, _| !covered_sightings.contains_key(sighting));
            !arrivals.is_empty()
        });
        fields.push(best_field.clone());
    }
    fields
}
