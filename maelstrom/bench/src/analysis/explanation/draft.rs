//! The builder of an explanation, which collects its events and the marks of its timeline.

use std::time::Duration;

use super::phrases::{self, Subject};
use super::records::{Records, time};
use super::{EVENTS_MAX, Event, Explanation, Mark, Picture, Record, Shape, Timeline, Tone};
use crate::history::Operation;
use crate::trace::{FaultInterval, MessageRow};

/// An explanation under construction. Events may be added in any order.
#[derive(Clone)]
pub(super) struct Draft<'a> {
    pub records: &'a Records<'a>,
    pub subject: Subject<'a>,
    pub events: Vec<Event>,
    /// A grid or a cycle to show instead of the timeline. It refers to events by index.
    pub picture: Option<Picture>,
    timeline: Timeline,
}

impl<'a> Draft<'a> {
    pub fn new(records: &'a Records<'_>) -> Draft<'a> {
        Draft {
            records,
            subject: Subject::default(),
            events: Vec::new(),
            picture: None,
            timeline: Timeline::default(),
        }
    }

    /// Adds an event, and returns its index for use in marks.
    pub fn event(&mut self, at: Duration, place: &str, text: String, record: Record) -> usize {
        self.events.push(Event {
            at,
            place: place.to_owned(),
            text,
            record,
        });
        self.events.len() - 1
    }

    /// Appends `text` to the sentence of an event, before the final period.
    pub fn add_to(&mut self, event: usize, text: &str) {
        let sentence = &mut self.events[event].text;
        sentence.insert_str(sentence.len() - 1, text);
    }

    /// Returns the lane of a node, adding a lane at the bottom if necessary. The empty name stands for all nodes, and
    /// maps to the first lane.
    pub fn lane(&mut self, node: &str) -> usize {
        let lanes = &mut self.timeline.lanes;
        if node.is_empty() {
            return 0;
        }
        let existing_lane = lanes.iter().position(|lane| lane == node);
        existing_lane.unwrap_or_else(|| {
            lanes.push(node.to_owned());
            lanes.len() - 1
        })
    }

    /// Adds a mark for an event. The mark extends between two nodes and over a time range.
    pub fn mark(
        &mut self,
        (event, tone, label): (usize, Tone, &str),
        shape: Shape,
        nodes: [&str; 2],
        (from, to): (Duration, Option<Duration>),
    ) {
        let (lanes, label) = (nodes.map(|node| self.lane(node)), label.to_owned());
        let beside = Vec::new();
        self.timeline.marks.push(Mark {
            event,
            tone,
            label,
            shape,
            beside,
            lanes,
            from,
            to,
        });
    }

    /// Adds a mark on the lane of `node` that starts at the time of `event`.
    pub fn mark_on_lane(
        &mut self,
        event: usize,
        shape: Shape,
        tone: Tone,
        label: &str,
        node: &str,
    ) {
        let time = (self.events[event].at, None);
        self.mark((event, tone, label), shape, [node; 2], time);
    }

    /// Ends all spans on the lane of `node` at time `at`.
    pub fn close_spans(&mut self, node: &str, at: Duration) {
        let lane = self.lane(node);
        let marks = self.timeline.marks.iter_mut();
        let spans = marks.filter(|mark| mark.shape == Shape::Span && mark.lanes[0] == lane);
        spans.for_each(|span| span.to = Some(at));
    }

    /// Adds a message between servers. The event has the time of arrival, or the time of sending if it never arrived.
    pub fn message(
        &mut self,
        message: &MessageRow,
        tone: Tone,
        label: &str,
        text: String,
    ) -> usize {
        let [from, to] = self.records.table.ends(message);
        let (sent, received) = (time(message.sent_us), message.received_us.map(time));
        let (at, place) = received.map_or((sent, from), |at| (at, to));
        let event = self.event(at, place, text, Record::Message(message.id));
        let time = (sent, received);
        self.mark((event, tone, label), Shape::Message, [from, to], time);
        event
    }

    /// Adds a message between servers with a standard sentence. `content` describes what the message carries.
    pub fn delivery(
        &mut self,
        message: &MessageRow,
        tone: Tone,
        label: &str,
        content: &str,
    ) -> usize {
        let table = self.records.table;
        let [from, to] = table.ends(message);
        let text = match message.received_us {
            Some(_) => format!("{to} received {content} from {from}."),
            None => format!("{from} sent {content} to {to}: {}.", table.fate(message)),
        };
        self.message(message, tone, label, text)
    }

    /// Returns the history indices of the operations among the events.
    pub fn operations(&self) -> Vec<usize> {
        self.events.iter().filter_map(Event::operation).collect()
    }

    /// Adds the operation with this history index, like [`add_operation`](Draft::add_operation).
    pub fn add_operation_by_index(&mut self, index: usize, tone: Tone) -> usize {
        self.add_operation(self.records.operation(index), tone)
    }

    /// Adds an operation with its standard wording, unless it is already an event. Returns the index of the event.
    pub fn add_operation(&mut self, operation: &Operation, tone: Tone) -> usize {
        let (invocation, completion) = self.records.pair(operation);
        let index = completion.unwrap_or(invocation).index;
        if let Some(event) = self
            .events
            .iter()
            .position(|event| event.operation() == Some(index))
        {
            return event;
        }
        let (at, words) = phrases::describe_operation(self.records, operation, self.subject);
        self.operation(operation, at, tone, words)
    }

    /// Adds an operation on the lane of its node, with the given label and sentence.
    pub fn operation(
        &mut self,
        operation: &Operation,
        at: Duration,
        tone: Tone,
        [label, text]: [String; 2],
    ) -> usize {
        let (invocation, completion) = self.records.pair(operation);
        let (client, node) = (self.records.client(operation), self.records.node(operation));
        let record = Record::Operation(completion.unwrap_or(invocation).index);
        let event = self.event(at, &node, text, record);
        self.mark(
            (event, tone, &label),
            Shape::Operation,
            [&node; 2],
            (at, None),
        );
        if let Some(mark) = self.timeline.marks.last_mut().filter(|_| client != node) {
            mark.beside.push(client);
        }
        event
    }

    /// Adds a fault. For a partition or a kill, `between` is the sender and receiver of the blocked messages.
    pub fn fault(&mut self, fault: &FaultInterval, between: Option<[&str; 2]>) {
        let (text, nodes) = match (&*fault.name, between) {
            ("partition", Some([a, b])) => {
                (format!("A partition separated {a} from {b}."), between)
            }
            ("kill", Some([_, node])) => (format!("{node} was killed."), Some([node; 2])),
            ("partition", None) if !fault.place.is_empty() => {
                (format!("A partition began: {}.", fault.place), None)
            }
            ("kill", None) if fault.nodes.len() == 1 => {
                (format!("{} was killed.", fault.place), None)
            }
            ("pause", None) if fault.nodes.len() == 1 => {
                (format!("{} was paused.", fault.place), None)
            }
            ("loss", _) => ("The network began to lose messages.".to_owned(), None),
            (name, _) => {
                let place = match fault.place.is_empty() {
                    true => String::new(),
                    false => format!(": {}", fault.place),
                };
                (format!("The fault {name} began{place}."), None)
            }
        };
        let place = nodes.map_or("all nodes", |[node, _]| node);
        let event = self.event(fault.from, place, text, Record::Fault(fault.index));
        let (shape, nodes) = match nodes {
            Some(nodes) => (Shape::Cut, nodes),
            None => (Shape::Band, [""; 2]),
        };
        let time = (fault.from, Some(fault.to));
        self.mark((event, Tone::Plain, &fault.name), shape, nodes, time);
    }

    /// Adds the fault that dropped a message, and returns that fault.
    pub fn add_fault_that_dropped(&mut self, message: &MessageRow) -> Option<&'a FaultInterval> {
        let fault = self.records.fault_that_dropped(message)?;
        self.fault(fault, Some(self.records.table.ends(message)));
        Some(fault)
    }

    /// Records which two events contradict each other.
    pub fn clash(&mut self, correct: usize, wrong: usize) {
        self.timeline.clash = Some((correct, wrong));
    }

    /// Adds the messages between servers that were sent before the last operation, but only if all messages of the run
    /// fit into the explanation. In such a small run, their order usually matters.
    fn add_messages(&mut self) {
        let records = self.records;
        let shown_records: Vec<Record> = self.events.iter().map(|event| event.record).collect();
        let ends = shown_records.iter().filter_map(|record| match record {
            Record::Operation(index) => Some(records.history.get(*index)?.time),
            Record::Message(_) | Record::Fault(_) => None,
        });
        let end = ends.max().unwrap_or_default();
        let messages = records.table.rows.iter().filter(|row| {
            let is_shown = shown_records.contains(&Record::Message(row.id));
            records.table.is_between_servers(row) && !is_shown && row.sent_us >= 0
        });
        let remaining_events = EVENTS_MAX.saturating_sub(shown_records.len());
        let mut messages: Vec<&MessageRow> = messages.take(remaining_events + 1).collect();
        if messages.len() > remaining_events {
            messages.clear();
        }
        for message in messages.iter().filter(|row| time(row.sent_us) <= end) {
            let kind = &*records.table.kinds[message.kind];
            let kind = if kind.is_empty() { "a message" } else { kind };
            let is_dropped = message.received_us.is_none() && message.fate.is_some();
            let tone = if is_dropped { Tone::Wrong } else { Tone::Plain };
            self.delivery(message, tone, kind, kind);
        }
    }

    /// Builds the explanation. Events are sorted by time, except that the events of a cycle keep their order.
    pub fn finish(mut self, anomaly: &str, claim: &str, cause: Option<String>) -> Explanation {
        if self.picture.is_none() {
            self.add_messages();
        }
        let records = self.records;
        let mut picture = self.picture.unwrap_or(Picture::Timeline(self.timeline));
        let mut order: Vec<usize> = (0..self.events.len()).collect();
        if !matches!(picture, Picture::Cycle(_)) {
            order.sort_by_key(|&event| {
                let Event { at, record, .. } = self.events[event];
                (at.as_micros(), records.rank(record))
            });
        }
        let sorted_position = |event: usize| order.iter().position(|&at| at == event).unwrap_or(0);
        match &mut picture {
            Picture::Timeline(timeline) => {
                for mark in &mut timeline.marks {
                    mark.event = sorted_position(mark.event);
                }
                timeline.clash = timeline
                    .clash
                    .map(|(a, b)| (sorted_position(a), sorted_position(b)));
                timeline.value = self.subject.member.map(ToString::to_string);
            }
            Picture::Grid(grid) => grid
                .rows
                .iter_mut()
                .for_each(|row| row.event = sorted_position(row.event)),
            Picture::Cycle(_) => {}
        }
        let events = order.iter().map(|&at| Event {
            text: records.capitalized(&self.events[at].text),
            ..self.events[at].clone()
        });
        let events: Vec<Event> = events.collect();
        debug_assert!(
            events.len() <= EVENTS_MAX,
            "too many events in an explanation: {events:?}"
        );
        Explanation {
            anomaly: anomaly.to_owned(),
            claim: records.capitalized(claim),
            cause,
            cause_name: None,
            evidence: None,
            events,
            picture,
        }
    }
}
