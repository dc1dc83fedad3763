//! Shows the exchange behind a failure: each failing request as its node received it, what that node sent, received and
//! logged around it, and its reply.
//!
//! This works alike for every workload, phase and harness. It quotes the record, and the only link that it claims is the
//! `msg_id` between a request and its reply. Module `selection` chooses what fits, and module `wording` quotes it.

mod selection;
mod wording;

use std::collections::{BTreeMap, BTreeSet};

use super::phrases::describe_fault;
use super::records::{Records, Row, to_history_time};
use super::{Event, Record};
use crate::check::exchange::{Exchange, ExchangeEvent};
use crate::nemesis::Aim;
use crate::trace::{Log, MessageRow};
use crate::warning::{Warning, format_seconds};

/// A time in microseconds, and a number that orders simultaneous events so that a cause precedes its effects.
type Moment = (i64, u64);

fn sending(message: &MessageRow) -> Moment {
    (message.sent_us, 2 * message.id + 1)
}

fn arrival(message: &MessageRow) -> Option<Moment> {
    Some((message.received_us?, sending(message).1))
}

/// Something that a node did. A message stands for its reply too.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Item {
    Received(Row),
    Sent(Row),
    /// The reply to this request of a client, in a line of its own.
    Replied(Row),
    /// An index into the log.
    Logged(usize),
}

impl Item {
    fn row(self) -> Option<Row> {
        match self {
            Item::Received(row) | Item::Sent(row) | Item::Replied(row) => Some(row),
            Item::Logged(_) => None,
        }
    }
}

/// The messages and log lines of a run, as items.
struct Activity<'a> {
    records: &'a Records<'a>,
    log: &'a Log,
    /// The request that each reply answers.
    requests: BTreeMap<Row, Row>,
}

/// Returns the exchange behind the events of the run's diagnosis, or else behind its failing request.
pub(super) fn find(records: &Records<'_>, log: &Log, warnings: &[Warning]) -> Exchange {
    let activity = Activity::new(records, log);
    let story = records.results.diagnosis().map_or(&[][..], |it| &it.events);
    let mut cited = Vec::from_iter(story.iter().filter_map(|it| records.message_row(it.record)));
    if story.is_empty() {
        cited.extend(records.failing_request(warnings));
    }
    let cited = BTreeSet::from_iter(cited.into_iter().map(|row| activity.item_of(row)));
    let mut sentences = sentences_beside(&activity, story, &cited);
    let items = activity.select(&cited, sentences.len());

    let mut exchange = Exchange::default();
    let mut send_times = BTreeSet::new();
    for &item in &items {
        if let Item::Logged(index) = item {
            exchange.log.push(log.lines[index].clone());
        }
        send_times.extend(activity.messages(item).map(|it| it.sent_us));
        sentences.push(ExchangeEvent {
            at_us: activity.moment(item).0,
            text: activity.describe(item, &items),
            message: activity.messages(item).next().map(|it| it.id),
            is_context: cited.iter().all(|it| it.row() != item.row()),
        });
    }
    // An aimed crash and the partition that comes with it follow the reply of the same instant.
    let aimed_times: BTreeSet<i64> = records
        .history
        .iter()
        .filter(|entry| Aim::of(entry).is_some())
        .map(|entry| entry.time.as_micros() as i64)
        .collect();
    sentences.sort_by_key(|event| {
        let is_fault = event.message.is_none() && !event.is_context;
        (event.at_us, is_fault && aimed_times.contains(&event.at_us))
    });
    let nodes = BTreeSet::from_iter(items.iter().map(|&it| activity.node(it).to_owned()));
    Exchange {
        events: sentences,
        nodes: Vec::from_iter(nodes),
        period_us: (send_times.first().zip(send_times.last())).map(|(from, to)| [*from, *to]),
        ..exchange
    }
}

/// Returns the events that quote nothing: the faults that hit the nodes, and the operations whose messages are unknown.
fn sentences_beside(
    activity: &Activity<'_>,
    story: &[Event],
    cited: &BTreeSet<Item>,
) -> Vec<ExchangeEvent> {
    let records = activity.records;
    let mut events = story.to_vec();
    events.retain(|it| records.message_row(it.record).is_none());
    let has = |index| story.iter().any(|it| it.record == Record::Fault(index));
    let places = cited.iter().flat_map(|&item| {
        let moments = activity.period(item);
        moments.map(|(at_us, _)| (activity.node(item), to_history_time(at_us)))
    });
    for fault in records.faults_that_hit(&Vec::from_iter(places)) {
        if !has(fault.index) {
            events.push(Event {
                at: fault.from,
                place: String::new(),
                text: describe_fault(fault),
                record: Record::Fault(fault.index),
            });
        }
    }
    let with_end = |mut event: Event| {
        let fault = (records.faults.iter()).find(|it| event.record == Record::Fault(it.index));
        if let Some(fault) = fault.filter(|it| it.repair.is_some_and(|repair| !has(repair))) {
            event.text += &format!(" The fault ended at {}.", format_seconds(fault.to));
        }
        ExchangeEvent {
            at_us: event.at.as_micros() as i64,
            text: event.text,
            message: None,
            is_context: false,
        }
    };
    events.into_iter().map(with_end).collect()
}

impl<'a> Activity<'a> {
    fn new(records: &'a Records<'a>, log: &'a Log) -> Activity<'a> {
        // One reply answers a client's request and its relayed copies. In reverse, the original comes last and stays.
        let rows = records.table.rows.iter().enumerate().rev();
        let requests = rows.filter_map(|(row, it)| Some((it.answer?, row)));
        Activity {
            records,
            log,
            requests: requests.collect(),
        }
    }

    fn message(&self, row: Row) -> &'a MessageRow {
        &self.records.table.rows[row]
    }

    /// Returns the item that shows a message, from the side of its receiver if that is a node.
    fn item_of(&self, row: Row) -> Item {
        let row = self.requests.get(&row).copied().unwrap_or(row);
        let message = self.message(row);
        let has_reached_node = self.records.is_to_node(message) && message.received_us.is_some();
        if has_reached_node || self.records.is_from_client(message) {
            Item::Received(row)
        } else {
            Item::Sent(row)
        }
    }

    /// Returns the messages that an item stands for.
    fn messages(&self, item: Item) -> impl Iterator<Item = &'a MessageRow> + use<'a> {
        let request = item.row().map(|row| self.message(row));
        let reply = request.and_then(|it| self.records.answer(it));
        let request = request.filter(|_| !matches!(item, Item::Replied(_)));
        request.into_iter().chain(reply)
    }

    fn node(&self, item: Item) -> &'a str {
        let ends = |row| self.records.table.ends(self.message(row));
        match item {
            Item::Received(row) => ends(row)[1],
            Item::Sent(row) => ends(row)[0],
            Item::Replied(row) => ends(self.message(row).answer.unwrap_or(row))[0],
            Item::Logged(index) => &self.log.lines[index].node,
        }
    }

    /// Returns the place of an item's line. A call to a service appears when the service handled it, because that order
    /// decides a race.
    fn moment(&self, item: Item) -> Moment {
        let is_at_reply = self.is_service_call(item) || matches!(item, Item::Replied(_));
        let last = self.messages(item).last().filter(|_| is_at_reply);
        last.map_or_else(|| self.period(item)[0], sending)
    }

    /// Returns when an item began and ended on its node. Without a reply, those are the same.
    fn period(&self, item: Item) -> [Moment; 2] {
        let reply = |row| self.records.answer(self.message(row));
        let (start, end) = match item {
            Item::Sent(row) => (sending(self.message(row)), reply(row).and_then(arrival)),
            Item::Received(row) | Item::Replied(row) => {
                let message = self.message(row);
                (
                    arrival(message).unwrap_or(sending(message)),
                    reply(row).map(sending),
                )
            }
            Item::Logged(index) => {
                let line = &self.log.lines[index];
                ((line.at_us, 2 * line.next_message), None)
            }
        };
        [start, end.unwrap_or(start)]
    }
}
