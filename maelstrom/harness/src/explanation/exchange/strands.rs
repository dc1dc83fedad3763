//! Lists everything that concerns the subject of an exchange.
//!
//! A *strand* holds the items that concern it for one reason, in the order of the record.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::activity::{Item, Moment, Step};
use super::scope::{Scope, Topic};
use crate::edn::Value;
use crate::explanation::Record;
use crate::explanation::records::{Row, hits, to_history_time};
use crate::text::log_line_kind;
use crate::trace::EndpointRole;
use crate::values::{ValueKind, element};
use crate::workload::{DataModel, Effect};

pub(super) type Strand = Vec<Item>;

impl Scope<'_> {
    /// Returns the strands, with those that bear most directly on the wrong result first.
    pub fn strands(&self) -> Vec<Strand> {
        let activity = self.activity;
        let work: Vec<Strand> = self
            .requests_in_question()
            .rev()
            .map(|row| self.work_for(row))
            .collect();
        let failed_work = work
            .iter()
            .flatten()
            .copied()
            .filter(|&item| self.has_failed(item));
        let mut strands = vec![self.on_blamed_link(), failed_work.collect()];
        strands.extend(work);
        strands.extend([self.log_lines(), self.requests_behind_cited_calls()]);
        match self.topic {
            Topic::Value => strands.extend([self.with_value(), self.with_keys()]),
            Topic::Keys => strands.push(self.with_keys()),
            Topic::State => strands.extend([self.repetitions_of_cited_calls(), self.about_state()]),
            Topic::Request(row) => strands.extend([
                self.calls_pending_at(row),
                self.replies_owed_during(row),
                self.leading_up_to(row),
            ]),
        }
        for strand in &mut strands {
            strand.retain(|item| !self.anchors.contains(item));
            strand.sort_by_key(|&item| activity.start(item));
            strand.dedup();
        }
        strands
    }

    /// Returns the cited requests, without the reads that the story only has for contrast with the checker's proof.
    fn requests_in_question(&self) -> impl DoubleEndedIterator<Item = Row> {
        let records = self.activity.records;
        let anomaly = records
            .results
            .diagnosis()
            .map(|story| story.anomaly.as_str());
        let proof: Vec<Row> = records
            .contradictions
            .iter()
            .filter(|contradiction| Some(contradiction.anomaly.as_str()) == anomaly)
            .flat_map(|contradiction| &contradiction.operations)
            .filter_map(|&index| records.message_row(Record::Operation(index)))
            .collect();
        let is_proven_read = |row: &Row| proof.contains(row) && self.activity.is_client_read(*row);
        let has_proven_read = self.requests.iter().any(is_proven_read);
        self.requests.iter().copied().filter(move |&row| {
            !has_proven_read || proof.contains(&row) || !self.activity.is_client_read(row)
        })
    }

    /// Returns whether an item is a message that was dropped or refused, or whose reply was dropped.
    fn has_failed(&self, item: Item) -> bool {
        let Item::Message(row) = item else {
            return false;
        };
        let is_dropped = |row: Row| {
            let message = self.activity.message(row);
            message.received_us.is_none() && message.fate.is_some()
        };
        self.activity.records.is_refused(self.activity.message(row))
            || self.with_reply(row).any(is_dropped)
    }

    /// Returns the faults that hit the nodes during the period, apart from those that are shown anyway.
    pub fn further_faults(&self) -> Vec<Item> {
        let records = self.activity.records;
        let nodes = self.node_names();
        let [from, to] =
            [self.period.start(), self.period.end()].map(|end| to_history_time(end.at_us));
        records
            .faults
            .iter()
            .enumerate()
            .filter(|(_, fault)| fault.overlaps(from, to) && !self.cites_fault(fault.index))
            .filter(|(_, fault)| nodes.iter().any(|node| hits(fault, node)))
            .map(|(index, _)| Item::Fault(index))
            .filter(|item| !self.anchors.contains(item))
            .collect()
    }

    /// Returns the work for a request, without that on other keys. Of a message to all peers, the copies for the subject's nodes stand for the others.
    fn work_for(&self, request: Row) -> Strand {
        let activity = self.activity;
        let is_for_subject = |row: Row| self.nodes.contains(&activity.message(row).dest);
        let keys = self.subject.keys();
        let request_keys = activity.keys_near(request);
        // A name such as `n0-17` may have any number, so this rule needs messages that are known to name their keys.
        let mut work = activity.work_for(request);
        let names_keys = work
            .iter()
            .any(|&item| matches!(item, Item::Message(row) if activity.has_any_key(row, &keys)));
        let is_about_other_key = |row: Row| {
            let has_key_field = !activity.is_to_service(row)
                && activity
                    .records
                    .table
                    .data(activity.message(row))
                    .contains_key("key");
            (has_key_field || activity.has_any_key(row, &request_keys))
                && !self
                    .with_reply(row)
                    .any(|row| activity.has_any_key(row, &keys))
        };
        work.retain(|&item| match item {
            Item::Message(row) if names_keys && is_about_other_key(row) => false,
            Item::Message(row) if !is_for_subject(row) => !activity
                .copies_for_others(row)
                .into_iter()
                .any(is_for_subject),
            _ => true,
        });
        work
    }

    /// Returns the messages in `period` that one of the nodes sent or was sent, without their replies.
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

    /// Returns the messages that can tell one of the nodes something about the subject: the clients' updates, the calls to
    /// services, and whatever else the nodes get or ask for. A forwarded update stands for the client's own, and a forwarded
    /// read is left out.
    fn updates_in(&self, period: RangeInclusive<Moment>) -> impl Iterator<Item = Row> {
        let activity = self.activity;
        let blamed_sender = self.blamed_sender();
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
                        || Some(message.src) == blamed_sender
                        || activity
                            .reply(row)
                            .is_some_and(|reply| !activity.records.table.data(reply).is_empty())
                }
            }
        })
    }

    /// Returns a request and its reply.
    fn with_reply(&self, row: Row) -> impl Iterator<Item = Row> {
        [row].into_iter().chain(self.activity.message(row).answer)
    }

    /// Returns the node that gave the wrong result.
    fn wrong_node(&self) -> Option<usize> {
        match &self.subject.link {
            Some(link) => self.activity.records.endpoint_index(&link.to),
            None => Some(self.activity.message(*self.requests.last()?).dest),
        }
    }

    /// Returns the node that should have passed the value on.
    fn blamed_sender(&self) -> Option<usize> {
        let name = self.subject.link.as_ref()?.from.as_ref()?;
        self.activity.records.endpoint_index(name)
    }

    /// Returns what was sent on the link while it should have carried the value, whether in requests or in replies. The
    /// strand begins with a blamed sender's last message before that.
    fn on_blamed_link(&self) -> Strand {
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
        let previous = link
            .from
            .as_ref()
            .and_then(|_| (0..start).rfind(|&row| is_on_link(row)));
        previous
            .into_iter()
            .chain((start..end).filter(|&row| is_on_link(row)))
            .map(|row| Item::Message(activity.request_of(row).unwrap_or(row)))
            .collect()
    }

    /// Returns the nodes' log lines that name the value, or the receiver of a cited call that failed. A node logs such a
    /// failure only after its timeout.
    fn log_lines(&self) -> Strand {
        let activity = self.activity;
        let table = activity.records.table;
        let mut failed_calls = self.cited_calls();
        failed_calls.retain(|&call| self.has_failed(Item::Message(call)));
        let value = self.subject.member.as_ref().map(Value::to_prose);
        let node_names = self.node_names();
        let concerns_subject = |index: usize| {
            let line = &activity.log.lines[index];
            let moment = activity.start(Item::Log(index));
            let names = |name: &str| {
                line.text
                    .split([' ', '=', ',', '[', ']'])
                    .any(|word| word.trim_matches(|c: char| c.is_ascii_punctuation()) == name)
            };
            let is_about_call = |&call: &Row| {
                let [sender, receiver] = table.ends(activity.message(call));
                // The record may have a log line before a message of the same instant.
                let sent_at = to_history_time(activity.message(call).sent_us);
                let wait = Moment::before(sent_at)..=activity.closing(call);
                line.node == sender && wait.contains(&moment) && names(receiver)
            };
            let is_about_value = node_names.contains(&line.node)
                && self.period.contains(&moment)
                && value.as_deref().is_some_and(names);
            (is_about_value || failed_calls.iter().any(is_about_call))
                && log_line_kind(&line.text).is_some()
        };
        (0..activity.log.lines.len())
            .filter(|&index| concerns_subject(index))
            .map(Item::Log)
            .collect()
    }

    /// Returns the messages between servers that the headline cites.
    fn cited_calls(&self) -> Vec<Row> {
        self.anchors
            .iter()
            .filter_map(|&item| match item {
                Item::Message(row) if !self.activity.is_from_client(row) => Some(row),
                _ => None,
            })
            .collect()
    }

    /// Returns the client's request for which a node made each cited call to a service, if no other was open.
    fn requests_behind_cited_calls(&self) -> Strand {
        let activity = self.activity;
        self.cited_calls()
            .into_iter()
            .filter(|&call| activity.is_to_service(call))
            .filter_map(|call| match activity.open_requests(call)[..] {
                [request] => Some(Item::Message(request)),
                _ => None,
            })
            .collect()
    }

    /// Returns the messages with the value, up to its first arrival at each node. All of those count that went to the wrong
    /// node or to a service, or that a blamed sender sent elsewhere.
    fn with_value(&self) -> Strand {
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
            let carrier = self.with_reply(update).find(|&row| {
                let receiver = activity.message(row).dest;
                let is_news = self.nodes.contains(&receiver) && !holders.contains(&receiver);
                let is_from_blamed_sender = Some(activity.message(row).src) == self.blamed_sender();
                (is_news
                    || is_from_blamed_sender
                    || Some(receiver) == wrong_node
                    || activity.is_to_service(row))
                    && has_value(row)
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

    /// Returns the messages that carry an element of a set, if it is known which of their fields hold elements. Any other
    /// field may have an equal number by chance.
    fn traced_rows(&self) -> Option<BTreeSet<Row>> {
        let records = self.activity.records;
        if records.workload.data_model() != Some(DataModel::Set) {
            return None;
        }
        let values = [element(self.subject.member.as_ref()?)?];
        let fields = records.trace(ValueKind::Elements, &values)?;
        Some(fields.rows_with(&values[0]).into_iter().collect())
    }

    /// Returns the updates of the keys. If one value of a list or a log is in question, the other values matter only where
    /// the wrong node got them in its place.
    fn with_keys(&self) -> Strand {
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
            .filter(|&row| self.with_reply(row).any(is_relevant))
            .map(Item::Message)
            .collect()
    }

    fn repetitions_of_cited_calls(&self) -> Strand {
        let activity = self.activity;
        let mut calls = self.cited_calls();
        calls.retain(|&call| !activity.is_to_service(call));
        self.messages_in(self.period.clone())
            .filter(|&row| calls.iter().any(|&call| activity.is_repetition(row, call)))
            .map(Item::Message)
            .collect()
    }

    /// Returns every update, unless the headline narrows the subject to some calls. Then it returns the other calls to the
    /// services in between those, and the later ones of the same type on the same link.
    fn about_state(&self) -> Strand {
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

    /// Returns the calls for whose replies a node was waiting when `request` arrived. It may hold a lock for one of them.
    fn calls_pending_at(&self, request: Row) -> Strand {
        let activity = self.activity;
        let node = activity.message(request).dest;
        let arrival = activity.start(Item::Message(request));
        let is_pending = |row: Row| {
            let call = activity.message(row);
            let reply_arrival = || activity.reply(row).and_then(Moment::of_arrival);
            call.src == node
                && call.msg_id.is_some()
                && activity.request_of(row).is_none()
                && Moment::of_sending(call) < arrival
                && reply_arrival().unwrap_or(activity.closing(row)) > arrival
        };
        (0..activity.records.table.rows.len())
            .filter(|&row| is_pending(row))
            .map(Item::Message)
            .collect()
    }

    /// Returns the peers' calls that a node received after it was last right, and had not answered when `request` ended.
    fn replies_owed_during(&self, request: Row) -> Strand {
        let activity = self.activity;
        let closing = activity.closing(request);
        let is_owed = |row: Row| {
            let call = activity.message(row);
            call.msg_id.is_some()
                && !activity.is_from_client(row)
                && activity.request_of(row).is_none()
                && call.answer.is_none_or(|_| activity.closing(row) > closing)
        };
        activity
            .steps_from(activity.message(request).dest, *self.period.start())
            .iter()
            .take_while(|(moment, _)| *moment < closing)
            .filter_map(|&(_, step)| match step {
                Step::Received(row) if is_owed(row) => Some(Item::Message(row)),
                _ => None,
            })
            .collect()
    }

    /// Returns what a node received and logged between the last request that it served and `request`.
    fn leading_up_to(&self, request: Row) -> Strand {
        let activity = self.activity;
        let arrival = activity.start(Item::Message(request));
        activity
            .steps_from(activity.message(request).dest, *self.period.start())
            .iter()
            .take_while(|(moment, _)| *moment < arrival)
            .filter_map(|&(_, step)| match step {
                Step::Received(row) if activity.request_of(row).is_none() => {
                    Some(Item::Message(row))
                }
                Step::Logged(index) => Some(Item::Log(index)),
                Step::Received(_) | Step::Sent(_) => None,
            })
            .collect()
    }
}
