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
use crate::trace::{EndpointRole, MessageRow, MessageTable, role};
use crate::workload::Decoder;

/// The time of the first sighting in microseconds, by value and then by node. A node is identified by its index in
/// `MessageTable::endpoints`.
pub type Sightings = BTreeMap<String, BTreeMap<usize, i64>>;

/// Returns whether a message is a reply.
pub fn is_reply(table: &MessageTable, row: &MessageRow) -> bool {
    // Many nodes omit `in_reply_to` from their acknowledgements, so also recognize message types such as `gossip_ok`
    // and `ack`.
    let last_word = table.kinds[row.kind]
        .rsplit(['_', '-'])
        .next()
        .unwrap_or_default();
    ["ok", "ack"].contains(&last_word) || crate::net::is_reply(table.body(row))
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
                // `origins` returns the nodes that received the value directly from a client.
                if self
                    .origins(&value)
                    .is_some_and(|nodes| !nodes.contains_key(&row.src))
                {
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
        // The sightings that each field accounts for. In the inner map, the key is a sighting's value and node. The
        // number is the arrival time of the first message that delivered the value.
        let mut sightings_by_field: BTreeMap<&Field, BTreeMap<(&str, usize), i64>> =
            BTreeMap::new();
        // For each field inside a list or an object, the values that the field has carried.
        let mut listed_values_by_field: BTreeMap<&Field, BTreeSet<&str>> = BTreeMap::new();
        for value in &self.traced_values {
            for (row, field) in self.trusted_occurrences(value) {
                let message = &self.table.rows[row];
                // `field.1` is the field's path, such as `.seen[]`. A bracket or brace indicates a list or an object.
                if field.1.contains(['[', '{']) && !is_reply(self.table, message) {
                    listed_values_by_field
                        .entry(field)
                        .or_default()
                        .insert(value);
                }
                let sighting_us = sightings
                    .get(value)
                    .and_then(|nodes| nodes.get(&message.dest));
                if let Some(arrival_us) = message
                    .received_us
                    .filter(|arrival_us| Some(arrival_us) <= sighting_us)
                {
                    sightings_by_field
                        .entry(field)
                        .or_default()
                        .entry((value, message.dest))
                        .or_insert(arrival_us);
                }
            }
        }
        // Some nodes periodically resend the values that they know (anti-entropy). If no message is lost, the receivers
        // already have these values, so the field may not account for any sighting. Confirm such a field anyway if it
        // eventually carries most of the values. A list of counters does not meet that condition. The loop above skips
        // replies, because a reply lists values only to acknowledge them.
        let mut confirmed_fields: BTreeSet<Field> = listed_values_by_field
            .into_iter()
            .filter(|(_, values)| 2 * values.len() > self.traced_values.len())
            .map(|(field, _)| field.clone())
            .collect();
        // Greedily confirm the field that accounts for the most remaining sightings. Break ties by earlier arrival.
        while let Some((&best_field, _)) = sightings_by_field
            .iter()
            .max_by_key(|(_, arrivals)| (arrivals.len(), Reverse(arrivals.values().sum::<i64>())))
        {
            let covered_sightings = sightings_by_field.remove(best_field).unwrap_or_default();
            sightings_by_field.retain(|_, arrivals| {
                arrivals.retain(|sighting, _| !covered_sightings.contains_key(sighting));
                !arrivals.is_empty()
            });
            confirmed_fields.insert(best_field.clone());
        }
        self.trusted_fields = confirmed_fields;
    }
}
