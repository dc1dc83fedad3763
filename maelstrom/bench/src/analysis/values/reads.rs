//! Uses the clients' reads of a set to confirm which fields carry values.
//!
//! A counter that lags behind the values can be mistaken for a value. But if a node's read returns a value that a
//! client sent to another node, some message must have delivered it. Such a read is a **sighting**, and the fields that
//! account for the sightings are confirmed.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;

use super::encoding::text;
use super::{Field, ValueFields};
use crate::trace::{EndpointRole, MessageRow, MessageTable, role};

/// When each node's reads first returned a value that a client had sent to another node, keyed by value and endpoint.
pub(in crate::analysis) type Sightings = BTreeMap<String, BTreeMap<usize, i64>>;

/// Returns whether a message is a reply.
pub(in crate::analysis) fn is_reply(table: &MessageTable, row: &MessageRow) -> bool {
    // Many nodes acknowledge without `in_reply_to`, with a type such as `gossip_ok` or `ack`.
    let last_word = table.kinds[row.kind]
        .rsplit(['_', '-'])
        .next()
        .unwrap_or_default();
    let body = table.body(row);
    let has_in_reply_to = || {
        let body: Json = body.parse().unwrap_or_default();
        let id = &body["in_reply_to"];
        // Go writes 0 or null for a field that is not set.
        !id.is_null() && *id != 0
    };
    ["ok", "ack"].contains(&last_word) || (body.contains("\"in_reply_to\"") && has_in_reply_to())
}

impl ValueFields<'_> {
    /// Returns the sightings in the rows before `end`.
    pub(in crate::analysis) fn sightings(&self, end: usize) -> Sightings {
        let table = self.table;
        let mut sightings = Sightings::new();
        for row in &table.rows[..end] {
            if table.kinds[row.kind] != "read_ok"
                || role(&table.endpoints[row.dest]) != EndpointRole::Client
            {
                continue;
            }
            let body = table.data(row);
            let read_values = body
                .get("messages")
                .or(body.get("value"))
                .and_then(Json::as_array);
            for value in read_values.into_iter().flatten().filter_map(text) {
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

    /// Keeps only the fields that the sightings confirm. Keeps all fields if there are no sightings.
    pub(in crate::analysis) fn confirm(&mut self, sightings: &Sightings) {
        if sightings.is_empty() {
            return;
        }
        // For each field, the sightings that it accounts for, each with the arrival time of the first message that
        // delivered the value.
        let mut explained: BTreeMap<&Field, BTreeMap<(&str, usize), i64>> = BTreeMap::new();
        let mut values_by_field: BTreeMap<&Field, BTreeSet<&str>> = BTreeMap::new();
        for value in &self.followed {
            for (row, field) in self.carried(value) {
                let message = &self.table.rows[row];
                if field.1.contains(['[', '{']) && !is_reply(self.table, message) {
                    values_by_field.entry(field).or_default().insert(value);
                }
                let seen_at = sightings
                    .get(value)
                    .and_then(|nodes| nodes.get(&message.dest));
                if let Some(at) = message.received_us.filter(|at| Some(at) <= seen_at) {
                    explained
                        .entry(field)
                        .or_default()
                        .entry((value, message.dest))
                        .or_insert(at);
                }
            }
        }
        // Anti-entropy delivers nothing new unless messages are lost, so its field may account for no sighting. Such a
        // field is still confirmed if it eventually holds most of the values, which a list of counters does not.
        // Replies are excluded, because they list values only to acknowledge them.
        let mut confirmed: BTreeSet<Field> = values_by_field
            .into_iter()
            .filter(|(_, values)| 2 * values.len() > self.followed.len())
            .map(|(field, _)| field.clone())
            .collect();
        // Greedily confirm the field that accounts for the most remaining sightings. Earlier arrivals break ties.
        while let Some((&best, _)) = explained
            .iter()
            .max_by_key(|(_, arrivals)| (arrivals.len(), Reverse(arrivals.values().sum::<i64>())))
        {
            let covered = explained.remove(best).unwrap_or_default();
            explained.retain(|_, arrivals| {
                arrivals.retain(|sighting, _| !covered.contains_key(sighting));
                !arrivals.is_empty()
            });
            confirmed.insert(best.clone());
        }
        self.trusted = confirmed;
    }
}
