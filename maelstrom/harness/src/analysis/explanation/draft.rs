//! Builds the explanation of an anomaly from *events* and *marks*. An event is one sentence about an operation, a
//! message or a fault. A mark is a shape that represents an event in the timeline picture. The timeline has one lane
//! per node. A mark's *tone*, such as `Plain` or `Wrong`, determines its color.

use std::time::Duration;

use super::cause::execution_on_last_node;
use super::phrases::{self, Subject};
use super::records::{Records, Row, to_history_time};
use super::{EVENTS_MAX, Event, Explanation, Mark, Picture, Record, Shape, Timeline, Tone};
use crate::cluster::trace::{FaultInterval, MessageRow};
use crate::history::Operation;
use crate::run::warning::format_seconds;

/// The event of a reply that took this long also has the time of the request, because other events may lie in between.
const SLOW_REPLY: Duration = Duration::from_millis(100);

/// An explanation under construction. Events may be added in any order.
#[derive(Clone)]
pub(super) struct Draft<'a> {
    pub records: &'a Records<'a>,
    /// What the explanation is about: a key, a value, or both.
    pub subject: Subject,
    pub events: Vec<Event>,
    /// An optional picture that replaces the timeline. The picture is either a grid of Kafka log offsets or a cycle of
    /// transactions, and it refers to events by index.
    pub picture: Option<Picture>,
    /// The times that the sentences state, apart from those of the events themselves.
    times: Vec<Duration>,
    timeline: Timeline,
}

impl<'a> Draft<'a> {
    pub(super) fn new(records: &'a Records<'_>) -> Draft<'a> {
        Draft {
            records,
            subject: Subject::default(),
            events: Vec::new(),
            picture: None,
            times: Vec::new(),
            timeline: Timeline::default(),
        }
    }

    /// Adds an event, and returns its index for use in marks. `place` names the node at which the event happened.
    pub(super) fn add_event(
        &mut self,
        at: Duration,
        place: &str,
        text: String,
        record: Record,
    ) -> usize {
        self.events.push(Event {
            at,
            place: place.to_owned(),
            text,
            record,
        });
        self.events.len() - 1
    }

    /// Appends `text` to the sentence of an event, before the final period.
    pub(super) fn append_to_event(&mut self, event: usize, text: &str) {
        let sentence = &mut self.events[event].text;
        sentence.insert_str(sentence.len() - 1, text);
    }

    /// Returns the index of a node's lane, adding a lane at the bottom if necessary. An empty `node` means "all nodes".
    /// In that case, no lane is added, and the result is 0.
    pub(super) fn ensure_lane(&mut self, node: &str) -> usize {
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

    /// Adds a mark for an event. The mark extends from the lane of `nodes[0]` to the lane of `nodes[1]`. `from` is the
    /// mark's start time, and `to` is its end time, if it has one.
    pub(super) fn add_mark(
        &mut self,
        (event, tone, label): (usize, Tone, &str),
        shape: Shape,
        nodes: [&str; 2],
        (from, to): (Duration, Option<Duration>),
    ) {
        let lanes = nodes.map(|node| self.ensure_lane(node));
        self.timeline.marks.push(Mark {
            event,
            tone,
            label: label.to_owned(),
            shape,
            beside: Vec::new(),
            lanes,
            from,
            to,
        });
    }

    /// Adds a mark to the lane of `node`. The mark starts at the time of `event`.
    pub(super) fn add_mark_at_event(
        &mut self,
        event: usize,
        shape: Shape,
        tone: Tone,
        label: &str,
        node: &str,
    ) {
        let time_range = (self.events[event].at, None);
        self.add_mark((event, tone, label), shape, [node; 2], time_range);
    }

    /// Ends all of a node's *spans* at the given time. A span is a bar that shows how long the node was in some state.
    pub(super) fn close_spans(&mut self, node: &str, at: Duration) {
        let lane = self.ensure_lane(node);
        let spans = self
            .timeline
            .marks
            .iter_mut()
            .filter(|mark| mark.shape == Shape::Span && mark.lanes[0] == lane);
        for span in spans {
            span.to = Some(at);
        }
    }

    /// Adds an event and a mark for a server-to-server message, and returns the event's index. The event's time is the
    /// arrival time, or the send time if the message never arrived.
    pub(super) fn add_message(
        &mut self,
        message: &MessageRow,
        tone: Tone,
        label: &str,
        text: String,
    ) -> usize {
        let [from, to] = self.records.table.ends(message);
        let sent_at = to_history_time(message.sent_us);
        let received_at = message.received_us.map(to_history_time);
        let (at, place) = received_at.map_or((sent_at, from), |at| (at, to));
        let event = self.add_event(at, place, text, Record::Message(message.id));
        self.add_mark(
            (event, tone, label),
            Shape::Message,
            [from, to],
            (sent_at, received_at),
        );
        event
    }

    /// Like `add_message`, but generates the event's sentence. `content` describes the payload.
    pub(super) fn add_message_with_default_text(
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
        self.add_message(message, tone, label, text)
    }

    /// Adds a client's request with its reply, and returns the index of its event. If the request or its operation already
    /// has an event, returns that one.
    pub(super) fn add_client_request(&mut self, request: &MessageRow, tone: Tone) -> usize {
        let records = self.records;
        let table = records.table;
        let rows = [Some(records.row_of(request)), request.answer];
        let is_about_request = |event: &Event| {
            records
                .message_row(event.record)
                .is_some_and(|row| rows.contains(&Some(row)))
        };
        if let Some(event) = self.events.iter().position(is_about_request) {
            return event;
        }
        let [_, node] = table.ends(request);
        let quote = self.subject.quote_request(table, request);
        let sender = records.sender(request);
        let (row, text) = match records.timely_answer(request) {
            Some(reply) => {
                let replier = match table.ends(reply)[0] {
                    writer if writer == node => node.to_owned(),
                    writer => format!("on behalf of {node}, {writer}"),
                };
                let result = self.quote(reply);
                let text = format!("{replier} answered {quote} from {sender} with {result}.");
                (reply, text)
            }
            None => {
                let text = format!("{sender} sent {node} {quote}, and got no usable reply.");
                (request, text)
            }
        };
        let at = to_history_time(row.sent_us);
        let event = self.add_event(at, node, text, Record::Message(row.id));
        self.add_mark_at_event(event, Shape::Operation, tone, records.kind(request), node);
        let sent_at = to_history_time(request.sent_us);
        if at >= sent_at + SLOW_REPLY {
            self.add_time(event, "The request was sent", sent_at);
        }
        event
    }

    /// Adds a sentence to an event.
    pub(super) fn add_sentence(&mut self, event: usize, sentence: &str) {
        self.events[event].text += &format!(" {sentence}.");
    }

    /// States another time of an event, as in `The reply came at 1.204 s`, unless it reads the same as the event's own.
    pub(super) fn add_time(&mut self, event: usize, what_happened: &str, at: Duration) {
        if format_seconds(at) != format_seconds(self.events[event].at) {
            let time = self.state_time(at);
            self.add_sentence(event, &format!("{what_happened} at {time}"));
        }
    }

    /// Formats a time for a sentence. The exchange then shows what happened at that time.
    pub(super) fn state_time(&mut self, at: Duration) -> String {
        self.times.push(at);
        format_seconds(at)
    }

    /// Returns the rows of the messages that the events cite. An operation stands for its request.
    pub(super) fn cited_rows(&self) -> impl Iterator<Item = Row> {
        let records = self.records;
        self.events
            .iter()
            .filter_map(|event| records.message_row(event.record))
    }

    /// Adds a message between servers with its body, and the fault that dropped it, if any.
    pub(super) fn add_quoted_message(&mut self, message: &MessageRow, tone: Tone) {
        let records = self.records;
        self.add_message_with_default_text(
            message,
            tone,
            records.kind(message),
            &self.quote(message),
        );
        self.add_fault_that_dropped(message);
    }

    /// Returns a message's body without its IDs. Of a long list or map, it keeps the part about the subject.
    pub(super) fn quote(&self, message: &MessageRow) -> String {
        self.subject.quote_message(self.records.table, message)
    }

    /// Returns whether `count` more events fit.
    pub(super) fn has_room_for(&self, count: usize) -> bool {
        self.events.len() + count <= EVENTS_MAX
    }

    /// Returns the history index of every operation that has been added.
    pub(super) fn operation_indices(&self) -> Vec<usize> {
        self.events.iter().filter_map(Event::operation).collect()
    }

    /// Adds an operation with a generated label and sentence, and returns the index of its event. If the operation
    /// already has an event, returns that event's index and adds nothing.
    pub(super) fn add_operation(&mut self, operation: &Operation, tone: Tone) -> usize {
        let (invocation, completion) = self.records.invocation_and_completion(operation);
        let index = completion.unwrap_or(invocation).index;
        if let Some(event) = self
            .events
            .iter()
            .position(|event| event.operation() == Some(index))
        {
            return event;
        }
        let (at, label_and_text) =
            phrases::describe_operation(self.records, operation, &self.subject);
        self.add_labeled_operation(operation, at, tone, label_and_text)
    }

    /// Adds an event and a mark for an operation, using the given label and sentence. Returns the event's index.
    pub(super) fn add_labeled_operation(
        &mut self,
        operation: &Operation,
        at: Duration,
        tone: Tone,
        [label, text]: [String; 2],
    ) -> usize {
        let (invocation, completion) = self.records.invocation_and_completion(operation);
        let client = self.records.client(operation);
        let node = self.records.node(operation);
        let record = Record::Operation(completion.unwrap_or(invocation).index);
        let event = self.add_event(at, &node, text, record);
        self.add_mark(
            (event, tone, &label),
            Shape::Operation,
            [&node; 2],
            (at, None),
        );
        if client != node
            && let Some(mark) = self.timeline.marks.last_mut()
        {
            // Show the client's name beside the mark.
            mark.beside.push(client);
        }
        event
    }

    /// Adds an event and a mark for a fault. If it is a kill, `victim` may single out one of its nodes.
    pub(super) fn add_fault(&mut self, fault: &FaultInterval, victim: Option<&str>) {
        if self
            .events
            .iter()
            .any(|event| event.record == Record::Fault(fault.index))
        {
            return;
        }
        let victim = victim.filter(|_| fault.name == "kill");
        let (text, shape) = match victim {
            Some(node) => (format!("{node} {}.", fault.kill_verb()), Shape::Cut),
            None => (phrases::describe_fault(fault), Shape::Band),
        };
        let place = victim.unwrap_or("all nodes");
        let event = self.add_event(fault.from, place, text, Record::Fault(fault.index));
        let nodes = [victim.unwrap_or_default(); 2];
        let time_range = (fault.from, Some(fault.to));
        self.add_mark(
            (event, Tone::Plain, fault.label()),
            shape,
            nodes,
            time_range,
        );
    }

    /// Adds the faults that hit the nodes of the events, as far as they fit. `is_about_data` is false if the events
    /// show failed requests.
    pub(super) fn add_faults_on_its_nodes(&mut self, is_about_data: bool) {
        let places = Vec::from_iter(self.events.iter().map(|event| (&*event.place, event.at)));
        for fault in self
            .records
            .faults_that_hit(&places, is_about_data.then_some(&self.subject))
        {
            if self.has_room_for(1) && !matches!(self.picture, Some(Picture::Cycle(_))) {
                self.add_fault(fault, None);
            }
        }
    }

    /// Adds the fault that dropped `message`, and returns that fault. Returns `None` if no fault dropped the message.
    pub(super) fn add_fault_that_dropped(
        &mut self,
        message: &MessageRow,
    ) -> Option<&'a FaultInterval> {
        let fault = self.records.fault_that_dropped(message)?;
        self.add_fault(fault, Some(self.records.table.ends(message)[1]));
        Some(fault)
    }

    /// Records which two events contradict each other.
    pub(super) fn set_contradiction(&mut self, correct_event: usize, wrong_event: usize) {
        self.timeline.clash = Some((correct_event, wrong_event));
    }

    /// Adds the run's server-to-server messages, but only if all of them fit within `EVENTS_MAX`. In such a small run,
    /// the order of the messages usually matters. Messages are omitted if they were sent after the explanation's last
    /// operation.
    fn add_messages_if_all_fit(&mut self) {
        let records = self.records;
        let shown_records: Vec<Record> = self.events.iter().map(|event| event.record).collect();
        let operation_times = shown_records.iter().filter_map(|record| match record {
            Record::Operation(index) => Some(records.history.get(*index)?.time),
            Record::Message(_) | Record::Fault(_) => None,
        });
        let last_operation_time = operation_times.max().unwrap_or_default();
        let messages = records.table.rows.iter().filter(|row| {
            let is_shown = shown_records.contains(&Record::Message(row.id));
            // A negative send time means that the message was sent before the history began.
            records.table.is_between_servers(row) && !is_shown && row.sent_us >= 0
        });
        let free_slots = EVENTS_MAX.saturating_sub(shown_records.len());
        let messages: Vec<&MessageRow> = messages.take(free_slots + 1).collect();
        if messages.len() > free_slots {
            return;
        }
        for message in messages
            .iter()
            .filter(|row| to_history_time(row.sent_us) <= last_operation_time)
        {
            let label = records.kind(message);
            let is_dropped = message.is_dropped();
            let tone = if is_dropped { Tone::Wrong } else { Tone::Plain };
            self.add_message_with_default_text(message, tone, label, label);
        }
    }

    /// Names the node that served each operation, if another node was asked and no event shows the forwarded request.
    fn name_serving_nodes(&mut self) {
        let records = self.records;
        for event in 0..self.events.len() {
            let Some(index) = self.events[event].operation() else {
                continue;
            };
            let operation = records.operation(index);
            let server = records.serving_node(operation);
            let last_hop =
                execution_on_last_node(records, operation).map(|execution| execution.request);
            if server == records.node(operation)
                || self.cited_rows().any(|row| Some(row) == last_hop)
            {
                continue;
            }
            let subject = match self.picture {
                Some(Picture::Cycle(_)) => format!("T{}", event + 1),
                _ => "The request".to_owned(),
            };
            self.add_sentence(event, &format!("{subject} was passed on to {server}"));
            // The log of that node is the one to quote.
            self.events[event].place = server;
        }
    }

    /// Finds the first partition that splits the lanes into two sides, sorts the lanes by side, and cuts between the
    /// sides. Any other partition remains a band, because one line cannot show it.
    fn divide_lanes(&mut self) {
        let Timeline { lanes, marks, .. } = &mut self.timeline;
        let split = marks.iter().enumerate().find_map(|(index, mark)| {
            let record = self.events[mark.event].record;
            let fault = self
                .records
                .faults
                .iter()
                .find(|fault| record == Record::Fault(fault.index))?;
            Some((index, fault.sides(lanes)?))
        });
        let Some((cut, sides)) = split else { return };
        let sorted = sides.concat();
        for lane in marks.iter_mut().flat_map(|mark| &mut mark.lanes) {
            *lane = sorted
                .iter()
                .position(|name| *name == lanes[*lane])
                .unwrap_or(0);
        }
        *lanes = sorted;
        marks[cut].shape = Shape::Cut;
        marks[cut].lanes = [sides[0].len() - 1, sides[0].len()];
    }

    /// Builds the explanation. `anomaly` is the anomaly's name. The headline consists of `claim` (what went wrong) and
    /// `cause` (why).
    pub(super) fn finish(
        mut self,
        anomaly: &str,
        claim: &str,
        cause: Option<String>,
    ) -> Explanation {
        self.name_serving_nodes();
        let is_small_run = self.records.history.pairs().nth(EVENTS_MAX).is_none();
        if self.picture.is_none() && is_small_run {
            self.add_messages_if_all_fit();
        }
        if self.picture.is_none() {
            for row in Vec::from_iter(self.cited_rows()) {
                if self.has_room_for(1) {
                    self.add_fault_that_dropped(&self.records.table.rows[row]);
                }
            }
            self.divide_lanes();
        }
        if self.subject.key.is_none() {
            self.timeline.value = self.subject.member.as_ref().map(ToString::to_string);
        }
        let claim = self.records.capitalized(claim);
        let subject = self.subject.clone().with_times(self.times.clone());
        let (events, picture) = self.into_events_and_picture();
        Explanation {
            anomaly: anomaly.to_owned(),
            claim,
            cause,
            cause_name: None,
            is_partial: false,
            evidence: None,
            events,
            picture,
            subject,
        }
    }

    /// Returns the events and their picture. Events are sorted by time, except that a cycle of transactions keeps its own
    /// order.
    fn into_events_and_picture(self) -> (Vec<Event>, Picture) {
        let records = self.records;
        let mut picture = self.picture.unwrap_or(Picture::Timeline(self.timeline));
        let mut order: Vec<usize> = (0..self.events.len()).collect();
        if !matches!(picture, Picture::Cycle(_)) {
            order.sort_by_key(|&event| {
                let Event { at, record, .. } = self.events[event];
                (at.as_micros(), tie_breaker(records, record))
            });
        }
        let sorted_position =
            |event: usize| order.iter().position(|&index| index == event).unwrap_or(0);
        match &mut picture {
            Picture::Timeline(timeline) => {
                for mark in &mut timeline.marks {
                    mark.event = sorted_position(mark.event);
                }
                timeline.clash = timeline
                    .clash
                    .map(|(a, b)| (sorted_position(a), sorted_position(b)));
            }
            Picture::Grid(grid) => {
                for row in &mut grid.rows {
                    row.event = sorted_position(row.event);
                }
            }
            Picture::Cycle(_) => {}
        }
        let events = order.iter().map(|&index| Event {
            text: records.capitalized(&self.events[index].text),
            ..self.events[index].clone()
        });
        let events: Vec<Event> = events.collect();
        debug_assert!(
            events.len() <= EVENTS_MAX,
            "too many events in an explanation: {events:?}"
        );
        (events, picture)
    }
}

/// Returns the row by which simultaneous events are ordered. A service may handle two requests in
/// the opposite order, which only its replies show.
fn tie_breaker(records: &Records<'_>, record: Record) -> Option<Row> {
    let row = records.message_row(record)?;
    let message = &records.table.rows[row];
    if records.is_to_service(message) {
        Some(message.answer.unwrap_or(row))
    } else {
        Some(row)
    }
}
