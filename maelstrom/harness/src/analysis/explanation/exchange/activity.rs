//! Puts the messages, log lines and faults of a run in the order of the record.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::time::Duration;

use crate::analysis::explanation::records::{Records, Row};
use crate::analysis::explanation::{Event, Record};
use crate::cluster::nemesis::Aim;
use crate::cluster::trace::{EndpointRole, FaultInterval, Log, MessageRow, role};
use crate::tools::text::log_line_kind;

/// A place in the record.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Moment {
    /// The time in microseconds since the history began.
    pub at_us: i64,
    /// Orders the events of one microsecond. Messages have even numbers, so that a log line fits in
    /// between.
    order: u64,
}

impl Moment {
    pub(super) fn of_sending(message: &MessageRow) -> Moment {
        Moment {
            at_us: message.sent_us,
            order: 2 * message.sent_order,
        }
    }

    pub(super) fn of_arrival(message: &MessageRow) -> Option<Moment> {
        Some(Moment {
            at_us: message.received_us?,
            order: 2 * message.received_order,
        })
    }

    /// Returns the moment before all messages at `time`.
    pub(super) fn before(time: Duration) -> Moment {
        Moment {
            at_us: time.as_micros() as i64,
            order: 0,
        }
    }

    /// Returns the moment after all messages at `time`.
    pub(super) fn after(time: Duration) -> Moment {
        Moment {
            order: u64::MAX,
            ..Moment::before(time)
        }
    }
}

/// Something that an exchange can show.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Item {
    /// A message, together with its reply.
    Message(Row),
    /// An index into the log.
    Log(usize),
    /// An index into the story's events, for an operation whose request is not recorded.
    Event(usize),
    /// An index into the run's faults.
    Fault(usize),
}

impl Item {
    /// Returns the row of a message.
    pub(super) fn row(self) -> Option<Row> {
        match self {
            Item::Message(row) => Some(row),
            _ => None,
        }
    }
}

/// Something that one node did.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    Received(Row),
    Sent(Row),
    Logged(usize),
}

/// The record of a run, as items and steps.
pub(super) struct Activity<'a> {
    pub records: &'a Records<'a>,
    pub log: &'a Log,
    /// The events of the diagnosis.
    pub story: &'a [Event],
    /// The request that each reply answers.
    requests: BTreeMap<Row, Row>,
    /// The steps of each endpoint, which are listed on demand.
    timelines: Vec<OnceCell<Vec<(Moment, Step)>>>,
    /// The role of each endpoint.
    roles: Vec<EndpointRole>,
}

impl<'a> Activity<'a> {
    pub(super) fn new(records: &'a Records<'a>, log: &'a Log) -> Activity<'a> {
        let table = records.table;
        // One reply answers a client's request and its relayed copies. In reverse, the original
        // comes last and stays.
        let requests = table
            .rows
            .iter()
            .enumerate()
            .rev()
            .filter_map(|(row, message)| Some((message.answer?, row)))
            .collect();
        let diagnosis = records.results.diagnosis();
        Activity {
            records,
            log,
            story: diagnosis.map_or(&[], |diagnosis| &diagnosis.events),
            requests,
            timelines: vec![OnceCell::new(); table.endpoints.len()],
            roles: table.endpoints.iter().map(|name| role(name)).collect(),
        }
    }

    pub(super) fn message(&self, row: Row) -> &'a MessageRow {
        &self.records.table.rows[row]
    }

    pub(super) fn role(&self, endpoint: usize) -> EndpointRole {
        self.roles[endpoint]
    }

    pub(super) fn is_from_client(&self, row: Row) -> bool {
        self.role(self.message(row).src) == EndpointRole::Client
    }

    pub(super) fn is_to_service(&self, row: Row) -> bool {
        self.role(self.message(row).dest) == EndpointRole::Service
    }

    /// Returns the request that `row` answers, if it is a reply.
    pub(super) fn request_of(&self, row: Row) -> Option<Row> {
        self.requests.get(&row).copied()
    }

    /// Returns a request and its reply.
    pub(super) fn with_reply(&self, row: Row) -> impl Iterator<Item = Row> {
        [row].into_iter().chain(self.message(row).answer)
    }

    /// Returns the item that shows a request or a reply.
    pub(super) fn item(&self, row: Row) -> Item {
        Item::Message(self.request_of(row).unwrap_or(row))
    }

    /// Returns the item that shows one of the run's faults.
    pub(super) fn fault_item(&self, fault: &FaultInterval) -> Option<Item> {
        let index = self
            .records
            .faults
            .iter()
            .position(|other| std::ptr::eq(other, fault))?;
        Some(Item::Fault(index))
    }

    /// Returns the reply to a request. That of a relayed copy belongs to the original.
    pub(super) fn reply(&self, request: Row) -> Option<&'a MessageRow> {
        let reply = self.message(request).answer?;
        (self.request_of(reply) == Some(request)).then(|| self.message(reply))
    }

    /// Returns the place of an item's first line. A message appears when it arrived, because that
    /// order decides a race.
    pub(super) fn start(&self, item: Item) -> Moment {
        match item {
            Item::Message(row) => {
                let message = self.message(row);
                match Moment::of_arrival(message) {
                    Some(arrival) if self.role(message.dest) != EndpointRole::Client => arrival,
                    _ => Moment::of_sending(message),
                }
            }
            Item::Log(index) => {
                let line = &self.log.lines[index];
                let next_message = self.records.message_row(Record::Message(line.next_message));
                Moment {
                    at_us: line.at_us,
                    order: next_message
                        .map_or(u64::MAX, |row| 2 * self.message(row).sent_order - 1),
                }
            }
            Item::Event(index) => Moment::before(self.story[index].at),
            Item::Fault(index) => self.moment_of_fault(self.records.faults[index].from),
        }
    }

    /// A fault precedes the messages of its instant, but an aimed crash and its partition follow
    /// the reply that set them off.
    fn moment_of_fault(&self, time: Duration) -> Moment {
        let records = self.records;
        let is_aimed = records
            .faults
            .iter()
            .filter(|fault| fault.from == time)
            .filter_map(|fault| records.history.get(fault.index))
            .any(|entry| Aim::of(entry).is_some());
        if is_aimed {
            Moment::after(time)
        } else {
            Moment::before(time)
        }
    }

    /// Returns the moment at which an item's reply was sent, or else its start.
    pub(super) fn end(&self, item: Item) -> Moment {
        match item {
            Item::Message(row) => self.reply(row).map_or(self.start(item), Moment::of_sending),
            _ => self.start(item),
        }
    }

    /// Returns what a node received, sent and logged from the moment `from` on.
    pub(super) fn steps_from(
        &self,
        node: usize,
        from: Moment,
    ) -> impl Iterator<Item = &(Moment, Step)> {
        let steps = self.timelines[node].get_or_init(|| self.timeline(node));
        steps[steps.partition_point(|(moment, _)| *moment < from)..]
            .iter()
            .take_while(|_| self.records.budget.spend(1))
    }

    fn timeline(&self, node: usize) -> Vec<(Moment, Step)> {
        let table = self.records.table;
        let mut steps = Vec::new();
        for (row, message) in table.rows.iter().enumerate() {
            if message.src == node {
                steps.push((Moment::of_sending(message), Step::Sent(row)));
            }
            if message.dest == node
                && let Some(arrival) = Moment::of_arrival(message)
            {
                steps.push((arrival, Step::Received(row)));
            }
        }
        for (index, line) in self.log.lines.iter().enumerate() {
            if line.node == table.endpoints[node] && log_line_kind(&line.text).is_some() {
                steps.push((self.start(Item::Log(index)), Step::Logged(index)));
            }
        }
        steps.sort();
        steps
    }

    /// Returns whether a request with a `msg_id` arrived, and a complete record has no reply to it.
    pub(super) fn is_unanswered(&self, row: Row) -> bool {
        let table = self.records.table;
        let request = self.message(row);
        // A retry may reuse its `msg_id`, so one reply answers every copy.
        let id = |message: &MessageRow| (message.src, message.dest, message.msg_id);
        request.answer.is_none()
            && request.msg_id.is_some()
            && self.records.is_to_node(request)
            && !crate::cluster::net::is_reply(table.body(request))
            && !table.is_truncated()
            && self.records.is_overdue(request)
            && !table.rows[row..]
                .iter()
                .any(|copy| id(copy) == id(request) && copy.answer.is_some())
    }

    /// Returns whether two messages have the same sender, receiver and content, apart from their
    /// IDs.
    pub(super) fn is_repetition(&self, row: Row, other: Row) -> bool {
        let table = self.records.table;
        let [message, other] = [row, other].map(|row| self.message(row));
        message.src == other.src
            && message.dest == other.dest
            && message.kind == other.kind
            && self.records.budget.spend(2 * table.body(message).len())
            && table.data(message) == table.data(other)
    }
}
