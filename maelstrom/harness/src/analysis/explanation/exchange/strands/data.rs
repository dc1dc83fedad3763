//! The strands about the subject's data: its value, its keys or the whole state, and the link on
//! which it should have traveled.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::Strand;
use crate::analysis::explanation::exchange::activity::{Item, Moment};
use crate::analysis::explanation::exchange::scope::{Scope, Topic};
use crate::analysis::explanation::records::{Row, to_history_time};
use crate::analysis::values::{ValueKind, element};
use crate::cluster::trace::EndpointRole;
use crate::edn::Value;
use crate::run::workload::{DataModel, Effect};

impl Scope<'_> {
    /// Returns what was sent on the link while it should have carried the value, whether in
    /// requests or in replies. The strand begins with a blamed sender's last message before that.
    pub(super) fn on_blamed_link(&self) -> Strand {
        let Some(link) = &self.subject.link else {
            return Strand::new();
        };
        let activity = self.activity;
        let table = activity.records.table;
        let is_on_link = |row: Row| {
            let message = activity.message(row);
            let [sender, receiver] = table.ends(message);
            let is_bare_reply =
                || activity.request_of(row).is_some() && table.data(message).is_empty();
            receiver == link.to
                && link.from.as_ref().is_none_or(|from| from == sender)
                && !activity.is_from_client(row)
                && !is_bare_reply()
        };
        let [start, end] = [link.period.start(), link.period.end()].map(|time| {
            table
                .rows
                .partition_point(|row| to_history_time(row.sent_us) < *time)
        });
        let previous = if link.from.is_some() {
            (0..start).rfind(|&row| is_on_link(row))
        } else {
            None
        };
        previous
            .into_iter()
            .chain((start..end).filter(|&row| is_on_link(row)))
            .map(|row| activity.item(row))
            .collect()
    }

    /// Returns the messages that carried the value, up to its first arrival at each node. Later
    /// ones count too if they went to a service or to the node with the wrong result.
    pub(super) fn with_value(&self) -> Strand {
        let activity = self.activity;
        let Some(value) = &self.subject.member else {
            return Strand::new();
        };
        let key = self.subject.key.as_ref().unwrap_or(Effect::NO_KEY);
        let traced_rows = self.traced_rows();
        let has_value = |row: Row| match &traced_rows {
            Some(rows) if !activity.is_from_client(row) => rows.contains(&row),
            _ => activity.has_value(row, key, value),
        };
        let wrong_node = self.wrong_node();
        let mut updates: Vec<Row> = self.updates_in(self.period.clone()).collect();
        updates.sort_by_key(|&row| activity.start(Item::Message(row)));

        let mut holders = BTreeSet::new();
        let mut strand = Strand::new();
        for update in updates {
            let carrier = activity.with_reply(update).find(|&row| {
                let message = activity.message(row);
                let is_new_to_receiver =
                    self.nodes.contains(&message.dest) && !holders.contains(&message.dest);
                let is_always_shown =
                    Some(message.dest) == wrong_node || activity.is_to_service(row);
                (is_new_to_receiver || is_always_shown) && has_value(row)
            });
            if let Some(carrier) = carrier.map(|row| activity.message(row)) {
                strand.push(Item::Message(update));
                if carrier.received_us.is_some() {
                    holders.insert(carrier.dest);
                }
            }
        }
        strand
    }

    /// Returns the updates of the keys. If one value of a list or a log is in question, the other
    /// values matter only where the wrong node got them in its place.
    pub(super) fn with_keys(&self) -> Strand {
        let activity = self.activity;
        let keys = self.subject.keys();
        if keys.is_empty() {
            return Strand::new();
        }
        let is_any_update_relevant = self.topic == Topic::Keys || activity.records.has_registers();
        let wrong_node = self.wrong_node();
        let is_relevant = |row: Row| {
            let is_for_wrong_node =
                Some(activity.message(row).dest) == wrong_node && !activity.is_from_client(row);
            (is_any_update_relevant || is_for_wrong_node) && activity.has_any_key(row, &keys)
        };
        self.updates_in(self.period.clone())
            .filter(|&row| activity.with_reply(row).any(is_relevant))
            .map(Item::Message)
            .collect()
    }

    /// Removes the messages that are about another key than the subject's. A request that failed may
    /// have waited for any of them.
    pub(super) fn remove_other_keys(&self, strands: &mut [Strand]) {
        let activity = self.activity;
        let records = activity.records;
        let keys = self.subject.keys();
        if keys.is_empty() || matches!(self.topic, Topic::Request(_)) {
            return;
        }
        let has_own_key = |row| {
            activity
                .with_reply(row)
                .any(|row| activity.has_any_key(row, &keys))
        };
        let request_keys: Vec<Value> = self
            .requests
            .iter()
            .flat_map(|&row| activity.keys_of(row))
            .collect();
        let names_a_key = |row: Row| {
            let payload = records.payload(activity.message(row));
            match &payload.name {
                Some(name) => records.numbers_in(name).next().is_some(),
                None => {
                    payload.data.get("key").is_some() || activity.has_any_key(row, &request_keys)
                }
            }
        };
        // A name such as `n0-17` may have any number, unless the nodes name what they store after the clients' keys, or
        // the number is another key of a cited request.
        let stores_by_key = strands
            .iter()
            .flatten()
            .chain(&self.anchors)
            .filter_map(|item| item.row())
            .any(|row| {
                activity.is_to_service(row) && names_a_key(row) && activity.has_any_key(row, &keys)
            });
        let is_about_other_key = |row: Row| {
            let is_client_key = stores_by_key
                || !activity.is_to_service(row)
                || activity.has_any_key(row, &request_keys);
            is_client_key && names_a_key(row) && !has_own_key(row)
        };
        for strand in strands {
            strand.retain(|item| !item.row().is_some_and(is_about_other_key));
        }
    }

    /// Returns every update, unless the headline narrows the subject to some calls. Then it returns
    /// the other calls to the services in between those, and the later ones of the same type on the
    /// same link.
    pub(super) fn about_state(&self) -> Strand {
        let activity = self.activity;
        let calls = self.cited_calls();
        let starts = || {
            calls
                .iter()
                .map(|&call| activity.start(Item::Message(call)))
        };
        let Some((first, last)) = starts().min().zip(starts().max()) else {
            return self
                .updates_in(self.period.clone())
                .map(Item::Message)
                .collect();
        };
        let concerns_calls = |row: Row| {
            if activity.is_to_service(row) {
                (first..=last).contains(&activity.start(Item::Message(row)))
            } else {
                let route = |row: Row| {
                    let message = activity.message(row);
                    [message.src, message.dest, message.kind]
                };
                calls
                    .iter()
                    .any(|&call| call < row && route(call) == route(row))
            }
        };
        self.messages_in(self.period.clone())
            .filter(|&row| concerns_calls(row))
            .map(Item::Message)
            .collect()
    }

    /// Returns the messages that carry an element of a set, if it is known which of their fields
    /// hold elements. Any other field may have an equal number by chance.
    fn traced_rows(&self) -> Option<BTreeSet<Row>> {
        let records = self.activity.records;
        if records.workload.data_model() != Some(DataModel::Set) {
            return None;
        }
        let values = [element(self.subject.member.as_ref()?)?];
        let fields = records.trace(ValueKind::Elements, &values)?;
        Some(fields.rows_with(&values[0]).into_iter().collect())
    }

    /// Returns the messages in `period` that one of the nodes sent or was sent, without their
    /// replies.
    fn messages_in(&self, period: RangeInclusive<Moment>) -> impl Iterator<Item = Row> {
        let activity = self.activity;
        (0..activity.records.table.rows.len()).filter(move |&row| {
            let message = activity.message(row);
            (self.nodes.contains(&message.src) || self.nodes.contains(&message.dest))
                && activity.start(Item::Message(row)) <= *period.end()
                && activity.end(Item::Message(row)) >= *period.start()
                && activity.request_of(row).is_none()
        })
    }

    /// Returns the messages that can tell one of the nodes something about the subject: the
    /// clients' updates, the calls to services, and whatever else the nodes get or ask for. A
    /// forwarded update stands for the client's own, and a forwarded read is left out.
    fn updates_in(&self, period: RangeInclusive<Moment>) -> impl Iterator<Item = Row> {
        let activity = self.activity;
        let is_forwarded_read = |row: Row| {
            self.subject.key.is_some()
                && ["read", "poll"].contains(&activity.records.kind(activity.message(row)))
        };
        self.messages_in(period).filter(move |&row| {
            let message = activity.message(row);
            match activity.role(message.dest) {
                EndpointRole::Client => false,
                EndpointRole::Service => true,
                EndpointRole::Node if activity.is_from_client(row) => {
                    activity.is_update(row) && !activity.is_forwarded(row)
                }
                EndpointRole::Node if is_forwarded_read(row) => false,
                EndpointRole::Node => {
                    self.nodes.contains(&message.dest)
                        || activity
                            .reply(row)
                            .is_some_and(|reply| !activity.records.table.data(reply).is_empty())
                }
            }
        })
    }

    /// Returns the node that gave the wrong result.
    fn wrong_node(&self) -> Option<usize> {
        match &self.subject.link {
            Some(link) => self.activity.records.endpoint_index(&link.to),
            None => Some(self.activity.message(*self.requests.last()?).dest),
        }
    }
}
