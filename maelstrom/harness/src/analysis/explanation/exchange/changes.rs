//! Finds the update that changed the subject in another way than the others did.
//!
//! A *change* is a message by which a client's update took effect elsewhere: a write that a service accepted, or a message
//! that brought the update to a peer. A key can have hundreds, so they do not all fit. But a program handles most updates
//! alike, and the exception is the one to show: it was applied twice, never stored, or cut short by a crash.
//!
//! Like module `work`, this only decides what is shown, and no sentence rests on it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use super::activity::{Activity, Item, Moment};
use crate::analysis::explanation::onset::Service;
use crate::analysis::explanation::records::{Row, to_history_time};
use crate::edn::Value;
use crate::run::warning::Subject;
use crate::run::workload::{DataModel, Effect, normalize};

/// An update gets lines for this many of its changes, which leaves room for the rest of the exchange.
const CHANGES_MAX: usize = 4;

/// A client's request that writes the subject.
struct Update {
    request: Row,
    is_acknowledged: bool,
    changes: Vec<Row>,
}

impl Activity<'_> {
    /// Returns the request, the changes and the kill of the most unusual update that can have affected the subject during
    /// `period`. Of equally unusual ones, that is the first.
    pub(super) fn unusual_update(
        &self,
        subject: &Subject,
        period: &RangeInclusive<Moment>,
    ) -> Vec<Item> {
        let updates = self.updates_of(&subject.keys());
        let mut by_shape: BTreeMap<Vec<usize>, Vec<&Update>> = BTreeMap::new();
        for update in &updates {
            let kinds = update.changes.iter().map(|&row| self.message(row).kind);
            by_shape.entry(kinds.collect()).or_default().push(update);
        }
        // If no update causes a message, as with periodic gossip, none stands out.
        let Some((usual_shape, _)) = by_shape
            .iter()
            .filter(|(shape, _)| !shape.is_empty())
            .max_by_key(|(_, alike)| alike.iter().filter(|update| update.is_acknowledged).count())
        else {
            return Vec::new();
        };
        by_shape
            .iter()
            .filter(|(shape, _)| *shape != usual_shape)
            .filter_map(|(_, alike)| {
                let first = alike
                    .iter()
                    .find(|update| self.can_affect(update, period))?;
                Some((alike.len(), *first))
            })
            .min_by_key(|(count, update)| (*count, update.request))
            .map_or_default(|(_, update)| self.items_of(update))
    }

    /// Returns the updates of `keys` that were acknowledged or changed something. Without keys, all updates count.
    fn updates_of(&self, keys: &[Value]) -> Vec<Update> {
        let records = self.records;
        (0..records.table.rows.len())
            .filter(|&row| self.is_from_client(row) && self.message(row).operation.is_some())
            .take_while(|_| records.budget.has_reserve())
            .filter_map(|request| {
                let operation = self.operation(request)?;
                let write = records
                    .workload
                    .writes(&operation)
                    .find(|write| keys.is_empty() || keys.contains(&normalize(write.key)))?;
                // A node may skip an addition of 0.
                if self.has_counter() && write.value.as_int() == Some(0) {
                    return None;
                }
                let work = self.work_for(request).into_iter().filter_map(Item::row);
                Some(Update {
                    request,
                    is_acknowledged: records.service(self.message(request)) == Service::Served,
                    changes: work
                        .filter(|&row| self.is_change(row, request, write))
                        .collect(),
                })
            })
            .filter(|update| update.is_acknowledged || !update.changes.is_empty())
            .collect()
    }

    /// Returns whether a message, which is work for `request`, made that request's `write` take effect.
    fn is_change(&self, row: Row, request: Row, write: Effect<'_>) -> bool {
        let records = self.records;
        let message = self.message(row);
        if message.received_us.is_none() || records.is_refused(message) {
            return false;
        }
        if self.is_to_service(row) {
            // What a node stores for a request with one key is about that key, under whatever name.
            ["write", "cas"].contains(&records.kind(message))
                && (self.keys_of(request).len() <= 1
                    || self.has_any_key(row, std::slice::from_ref(write.key)))
        } else {
            // How many peers get an element of a set depends on the topology.
            records.workload.data_model() != Some(DataModel::Set)
                && records.is_to_node(message)
                && self.has_value(row, write.key, write.value)
        }
    }

    /// Returns whether an update can decide what a read returned at the end of `period`. An earlier update still can if it
    /// was never acknowledged, and so never ended, or if it is part of a sum.
    fn can_affect(&self, update: &Update, period: &RangeInclusive<Moment>) -> bool {
        let item = Item::Message(update.request);
        let is_over = update.is_acknowledged && self.end(item) < *period.start();
        // Later writes replace a register's value, unless a repeated change brings it back.
        let is_replaced = update.is_acknowledged
            && self.records.has_registers()
            && !self.repeats_a_change(update);
        self.start(item) <= *period.end() && (!is_over || self.has_counter()) && !is_replaced
    }

    fn repeats_a_change(&self, update: &Update) -> bool {
        let messages = update.changes.iter().map(|&row| self.message(row));
        let routes =
            BTreeSet::from_iter(messages.map(|message| [message.src, message.dest, message.kind]));
        routes.len() < update.changes.len()
    }

    fn has_counter(&self) -> bool {
        self.records.workload.data_model() == Some(DataModel::Counter)
    }

    fn items_of(&self, update: &Update) -> Vec<Item> {
        let records = self.records;
        let [_, node] = records.table.ends(self.message(update.request));
        let [from, to] = [
            self.start(Item::Message(update.request)),
            self.closing(update.request),
        ]
        .map(|moment| to_history_time(moment.at_us));
        let kill = records
            .first_kill(node, from, to)
            .and_then(|kill| self.fault_item(kill));
        [update.request]
            .into_iter()
            .chain(update.changes.iter().copied().take(CHANGES_MAX))
            .map(Item::Message)
            .chain(kill)
            .collect()
    }
}
