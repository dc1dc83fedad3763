//! Turns the items of an exchange into lines, with the sender, the receiver and the type in
//! columns.

use std::collections::BTreeSet;

use super::activity::{Item, Moment};
use super::scope::Scope;
use crate::analysis::explanation::phrases::describe_fault;
use crate::analysis::explanation::quote::Fields;
use crate::analysis::explanation::records::{Row, to_history_time};
use crate::analysis::explanation::{Picture, Record};
use crate::cluster::net::Fate;
use crate::cluster::trace::{EndpointRole, FaultInterval, MessageRow};
use crate::run::check::exchange::{ExchangeEvent, TEXT_WIDTH};
use crate::run::warning::format_seconds;
use crate::tools::text::cut_off;

/// The maximum number of characters that are quoted from a log line, which then takes two lines.
const LOG_CHARS_MAX: usize = 150;

/// A longer type pushes only its own fields to the right.
const TYPE_WIDTH_MAX: usize = 14;

/// The fields keep this many columns even if the notes then continue on the next line.
const FIELDS_WIDTH_MIN: usize = 36;

impl Scope<'_> {
    /// Returns the lines of `items` in the order of the record.
    pub(super) fn lines(&self, items: &BTreeSet<Item>) -> Vec<(Moment, ExchangeEvent)> {
        let activity = self.activity;
        let page = Page::new(self, items);
        let mut lines = Vec::new();
        for &item in items {
            let sentence = match item {
                Item::Message(row) => {
                    lines.extend(page.message_lines(row));
                    continue;
                }
                Item::Log(index) => {
                    let line = &activity.log.lines[index];
                    let text = cut_off(&line.text, LOG_CHARS_MAX);
                    format!(
                        "{:>width$} logged: {text}",
                        line.node,
                        width = page.sender_width
                    )
                }
                Item::Event(index) => activity.story[index].text.clone(),
                Item::Fault(index) => describe_whole_fault(&activity.records.faults[index]),
            };
            lines.push(line_at(activity.start(item), sentence, None));
        }
        lines.sort_by_key(|(moment, _)| *moment);
        lines
    }
}

/// Describes the start of a fault, and its end if it has one.
fn describe_whole_fault(fault: &FaultInterval) -> String {
    let start = describe_fault(fault);
    let end = format_seconds(fault.to);
    match fault.repair {
        Some(_) if fault.name == "kill" => format!("{start} The restart was at {end}."),
        Some(_) => format!("{start} That ended at {end}."),
        None => start,
    }
}

fn line_at(moment: Moment, text: String, message: Option<&MessageRow>) -> (Moment, ExchangeEvent) {
    let event = ExchangeEvent {
        at_us: moment.at_us,
        text,
        message: message.map(|message| message.id),
        omitted: 0,
    };
    (moment, event)
}

fn format_time(at_us: i64) -> String {
    format_seconds(to_history_time(at_us))
}

/// The place of a line or a reply.
struct Mark {
    moment: Moment,
    /// The endpoint that acted. A fault has none.
    endpoint: Option<usize>,
    is_client_read: bool,
}

/// What the lines of one exchange have in common.
struct Page<'a> {
    scope: &'a Scope<'a>,
    marks: Vec<Mark>,
    sender_width: usize,
    receiver_width: usize,
    type_width: usize,
}

impl<'a> Page<'a> {
    fn new(scope: &'a Scope<'a>, items: &BTreeSet<Item>) -> Page<'a> {
        let activity = scope.activity;
        let records = activity.records;
        let mut page = Page {
            scope,
            marks: Vec::new(),
            sender_width: 0,
            receiver_width: 0,
            type_width: 0,
        };
        let mut requests = Vec::new();
        for &item in items {
            let endpoint = match item {
                Item::Message(row) => {
                    let request = activity.message(row);
                    requests.push(row);
                    page.widen_for(request);
                    Some(request.dest)
                }
                Item::Log(index) => records.endpoint_index(&activity.log.lines[index].node),
                Item::Event(_) | Item::Fault(_) => None,
            };
            let is_client_read = matches!(item, Item::Message(row) if activity.is_client_read(row));
            for moment in [activity.start(item), activity.end(item)] {
                page.marks.push(Mark {
                    moment,
                    endpoint,
                    is_client_read,
                });
            }
        }
        // A reply that gets its own line widens the columns, and may so push another one off its
        // request's line.
        for _ in 0..2 {
            for &row in &requests {
                if let Some(reply) = activity.reply(row)
                    && page.line_with_reply(row, reply).is_none()
                {
                    page.widen_for(reply);
                }
            }
        }
        page
    }

    fn widen_for(&mut self, message: &MessageRow) {
        let records = self.scope.activity.records;
        let [sender, receiver] = records.table.ends(message);
        let type_width = records.kind(message).len().min(TYPE_WIDTH_MAX);
        self.sender_width = self.sender_width.max(sender.len());
        self.receiver_width = self.receiver_width.max(receiver.len());
        self.type_width = self.type_width.max(type_width);
    }

    /// Returns the line of a message, and that of its reply if it needs one.
    fn message_lines(&self, row: Row) -> Vec<(Moment, ExchangeEvent)> {
        let activity = self.scope.activity;
        let request = activity.message(row);
        let start = activity.start(Item::Message(row));
        let Some(reply) = activity.reply(row) else {
            // The record lacks a late reply to a client that has closed.
            let outcome = if !activity.is_unanswered(row) {
                ""
            } else if activity.is_from_client(row) {
                " ← no reply in time"
            } else {
                " ← no reply"
            };
            let text = self.line(request, outcome, &self.notes_on_request(row));
            return vec![line_at(start, text, Some(request))];
        };
        if let Some(text) = self.line_with_reply(row, reply) {
            return vec![line_at(start, text, Some(request))];
        }
        let request_text = self.line(request, "", &self.notes_on_request(row));
        let reply_text = self.line(reply, "", &self.notes_on_reply(row, reply, ""));
        vec![
            line_at(start, request_text, Some(request)),
            line_at(Moment::of_sending(reply), reply_text, Some(reply)),
        ]
    }

    fn columns(&self, message: &MessageRow) -> String {
        let records = self.scope.activity.records;
        let [sender, receiver] = records.table.ends(message);
        let Page {
            sender_width,
            receiver_width,
            type_width,
            ..
        } = *self;
        let kind = records.kind(message);
        format!("{sender:>sender_width$} → {receiver:<receiver_width$}  {kind:<type_width$}")
    }

    fn fields(&self, message: &MessageRow) -> Fields<'a> {
        Fields::of(
            &self.scope.subject,
            self.scope.activity.records.table,
            message,
        )
    }

    /// Returns the line of one message, with as much of its fields as fits.
    fn line(&self, message: &MessageRow, outcome: &str, notes: &[String]) -> String {
        let columns = self.columns(message);
        let ending = format!("{outcome}{}", parenthesized(notes));
        let room = TEXT_WIDTH.saturating_sub(width(&columns) + width(&ending));
        let fields = self.fields(message).fitted(room.max(FIELDS_WIDTH_MIN));
        format!("{columns}{fields}{ending}").trim_end().to_owned()
    }

    /// Returns one line for a request and its reply, unless that would be too long, hide a time
    /// that the headline names, or put the reply before something that came first.
    fn line_with_reply(&self, row: Row, reply: &MessageRow) -> Option<String> {
        let activity = self.scope.activity;
        let request = activity.message(row);
        let start = activity.start(Item::Message(row));
        let end = Moment::of_sending(reply);
        // The order of two reads changes nothing.
        let is_read = activity.is_client_read(row);
        let is_interrupted = self
            .marks
            .iter()
            .filter(|mark| start < mark.moment && mark.moment < end)
            .any(|mark| !(is_read && mark.is_client_read));
        // A node's bare acknowledgement is not worth a line, so a note has its time.
        let is_bare = activity.records.table.data(reply).is_empty();
        let needs_own_place = is_interrupted && (!is_bare || activity.is_from_client(row));
        if needs_own_place || reply.src != request.dest || self.is_named(end.at_us, start) {
            return None;
        }
        let mut notes = self.notes_on_request(row);
        if is_interrupted && format_time(end.at_us) != format_time(start.at_us) {
            notes.push(format!("replied at {}", format_time(end.at_us)));
        }
        notes.extend(self.notes_on_reply(row, reply, "reply "));
        let kind = activity.records.kind(reply);
        if is_bare {
            return Some(self.line(request, &format!(" ← {kind}"), &notes));
        }
        let columns = self.columns(request);
        let notes = parenthesized(&notes);
        let reply_fields = self.fields(reply);
        let request_fields = self.fields(request).without_those_in(&reply_fields);
        request_fields
            .renderings()
            .zip(reply_fields.renderings())
            .map(|(request, reply)| format!("{columns}{request} ← {kind}{reply}{notes}"))
            .find(|line| width(line) <= TEXT_WIDTH)
    }

    /// Returns whether the headline has a time that a line at `line` does not show.
    fn is_named(&self, at_us: i64, line: Moment) -> bool {
        let time = format_time(at_us);
        time != format_time(line.at_us) && self.scope.named_times.contains(&time)
    }

    /// Returns whether the exchange shows something that `node` did while a message was on its way.
    fn has_acted_during(&self, node: usize, message: &MessageRow) -> bool {
        let Some(arrival) = Moment::of_arrival(message) else {
            return false;
        };
        format_time(message.sent_us) != format_time(arrival.at_us)
            && self.marks.iter().any(|mark| {
                mark.endpoint == Some(node)
                    && (Moment::of_sending(message)..arrival).contains(&mark.moment)
            })
    }

    fn notes_on_request(&self, row: Row) -> Vec<String> {
        let activity = self.scope.activity;
        let records = activity.records;
        let request = activity.message(row);
        let start = activity.start(Item::Message(row));
        let mut notes = Vec::from_iter(self.name_in_headline(row));
        if records.is_from_new_client(request) {
            notes.push("a new client".to_owned());
        }
        let invocation = request
            .operation
            .and_then(|index| records.history.get(index));
        let invoked_us = invocation.map(|invocation| invocation.time.as_micros() as i64);
        if self.is_named(request.sent_us, start) || self.has_acted_during(request.src, request) {
            notes.push(format!("sent at {}", format_time(request.sent_us)));
        } else if let Some(at_us) = invoked_us.filter(|&at_us| self.is_named(at_us, start)) {
            notes.push(format!("began at {}", format_time(at_us)));
        }
        if let Some(fate) = self.fate(request) {
            notes.push(fate);
        }
        if request.is_duplicated {
            notes.push("duplicated".to_owned());
        }
        if activity.reply(row).is_none()
            && let Some(note) = self.named_completion(row, start)
        {
            notes.push(note);
        }
        notes
    }

    /// On the request's line, `prefix` says that a note is about the reply.
    fn notes_on_reply(&self, row: Row, reply: &MessageRow, prefix: &str) -> Vec<String> {
        let activity = self.scope.activity;
        let request = activity.message(row);
        let sending = Moment::of_sending(reply);
        let mut notes = Vec::from_iter(self.fate(reply));
        if activity.role(reply.dest) == EndpointRole::Client {
            if reply.received_us.is_some() && activity.records.timely_answer(request).is_none() {
                notes.push("after the client's timeout".to_owned());
            }
        } else if let Some(at_us) = reply.received_us
            && (self.is_named(at_us, sending) || self.has_acted_during(reply.dest, reply))
        {
            notes.push(format!("arrived at {}", format_time(at_us)));
        }
        notes
            .into_iter()
            .map(|note| format!("{prefix}{note}"))
            .chain(self.named_completion(row, sending))
            .collect()
    }

    /// States when a client's operation ended, if the headline has that time. A client sees a reply
    /// after it was sent.
    fn named_completion(&self, row: Row, line: Moment) -> Option<String> {
        let activity = self.scope.activity;
        let history = activity.records.history;
        let completion = history.completion(history.get(activity.message(row).operation?)?)?;
        self.is_named(completion.time.as_micros() as i64, line)
            .then(|| format!("ended at {}", format_seconds(completion.time)))
    }

    /// Returns the name by which the headline calls a request, such as `operation 45` or `T1`.
    fn name_in_headline(&self, row: Row) -> Option<String> {
        let activity = self.scope.activity;
        let records = activity.records;
        let is_request = |record: Record| records.message_row(record) == Some(row);
        if let Some(Picture::Cycle(transactions)) =
            records.results.diagnosis().map(|story| &story.picture)
        {
            let position = activity
                .story
                .iter()
                .take(transactions.len())
                .position(|event| is_request(event.record))?;
            return Some(format!("T{}", position + 1));
        }
        let index = self
            .scope
            .subject
            .operations
            .iter()
            .find(|&&index| is_request(Record::Operation(index)))?;
        Some(format!("operation {index}"))
    }

    /// Says what became of a message that was dropped.
    fn fate(&self, message: &MessageRow) -> Option<String> {
        let [_, receiver] = self.scope.activity.records.table.ends(message);
        match message.fate? {
            Fate::Partitioned => Some("dropped by a partition".to_owned()),
            Fate::Lost => Some("lost by the network".to_owned()),
            Fate::ReceiverDown => Some(format!("dropped: {receiver} was down")),
            Fate::Received | Fate::Duplicated => None,
        }
    }
}

fn parenthesized(notes: &[String]) -> String {
    if notes.is_empty() {
        String::new()
    } else {
        format!("  ({})", notes.join("; "))
    }
}

fn width(text: &str) -> usize {
    text.chars().count()
}
