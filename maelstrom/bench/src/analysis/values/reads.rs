//! Confirms fields by the clients' reads of a set.
//!
//! A counter that lags behind the values passes for one of them. But if a node shows a value that a client gave to
//! another node, a message must have brought it. The fields that explain those sightings carry values.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;

use super::encoding::text;
use super::{Field, ValueFields};
use crate::trace::{EndpointRole, MessageRow, MessageTable, role};

/// When each node first showed each value that a client had given to another node, by value and endpoint.
pub(in crate::analysis) type Sightings = BTreeMap<String, BTreeMap<usize, i64>>;

/// Returns whether a message answers another one.
pub(in crate::analysis) fn is_reply(table: &MessageTable, row: &MessageRow) -> bool {
    // Many nodes acknowledge without `in_reply_to`, with a type such as `gossip_ok` or `ack`.
    let last_word = table.kinds[row.kind]
        .rsplit(['_', '-'])
        .next()
        .unwrap_or_default();
    let body = table.body(row);
    let names_request = || {
        let body: Json = body.parse().unwrap_or_default();
        let id = &body["in_reply_to"];
        // Go writes 0 or null for a field that is not set.
        !id.is_null() && *id != 0
    };
    ["ok", "ack"].contains(&last_word) || (body.contains("\"in_reply_to\"") && names_request())
}

impl ValueFields<'_> {
    /// Returns what the reads in the rows before `end` showed.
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
            let shown = body
                .get("messages")
                .or(body.get("value"))
                .and_then(Json::as_array);
            for value in shown.into_iter().flatten().filter_map(text) {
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

    /// Keeps only the fields that the sightings confirm. Without sightings nothing changes.
    pub(in crate::analysis) fn confirm(&mut self, sightings: &Sightings) {
        if sightings.is_empty() {
            return;
        }
        // For each field, the sightings that it explains, with the arrival of the first message that does.
        let mut explained: BTreeMap<&Field, BTreeMap<(&str, usize), i64>> = BTreeMap::new();
        let mut held: BTreeMap<&Field, BTreeSet<&str>> = BTreeMap::new();
        for value in &self.followed {
            for (row, field) in self.carried(value) {
                let message = &self.table.rows[row];
                if field.1.contains(['[', '{']) && !is_reply(self.table, message) {
                    held.entry(field).or_default().insert(value);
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
        // Anti-entropy brings nothing new while nothing is lost, so it may explain no sighting. Unlike a list of
        // counters, it has most of the values sooner or later. A reply that lists values only acknowledges them.
        let mut confirmed: BTreeSet<Field> = held
            .into_iter()
            .filter(|(_, values)| 2 * values.len() > self.followed.len())
            .map(|(field, _)| field.clone())
            .collect();
        // Of two fields that explain equally much, the earlier one brought the values.
        while let Some((&best, _)) = explained
            .iter()
            .max_by_key(|(_, arrivals)| (arrivals.len(), Reverse(arrivals.values().sum::<i64>())))
        {
            let taken = explained.remove(best).unwrap_or_default();
            explained.retain(|_, arrivals| {
                arrivals.retain(|sighting, _| !taken.contains_key(sighting));
                !arrivals.is_empty()
            });
            confirmed.insert(best.clone());
        }
        self.trusted = confirmed;
    }
}
