//! What went wrong in a run, as a story: one sentence that names the node, and the few events that matter.
//!
//! A story is derived from what the checker proves and from the recorded messages and faults. Each event
//! stands on one record of the run, and a sentence that the records do not bear out is not said. Console,
//! pages, `results.json` and shrunk runs all print the same [`Story`]; a [`Picture`] says how to draw it.

mod case;
mod causes;
mod chronicle;
mod counts;
mod cycle;
mod disorder;
mod draft;
mod fields;
mod log;
mod lost;
mod merge;
mod phrases;
mod picture;
mod register;
mod said;
mod service;
mod spread;
mod stock;
mod sum;

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Value as Json, json};

pub use fields::{Facts, ValueFields, element, entry};
pub use phrases::value_in_words;
pub use picture::{Cell, Grid, GridRow, Mark, Part, Picture, Shape, Timeline, Tone, Transaction};
pub(crate) use said::LEADING;
pub use spread::{Receipt, Spread};

use self::case::Case;
use crate::check::{Results, Verdict};
use crate::edn::Value;
use crate::history::History;
use crate::service::NAMES;
use crate::trace::{MessageTable, fault_intervals};

/// The greatest number of events of a story. With its headline it has at most 12 lines.
pub const EVENTS_MAX: usize = 11;

/// What went wrong in a run.
#[derive(Clone, Debug)]
pub struct Story {
    /// The name of the anomaly, such as `lost`.
    pub anomaly: String,
    /// What is wrong, in a sentence without its full stop: `n2 never got the value 22`.
    pub claim: String,
    /// How it came about as far as the records show it: the second half of the sentence.
    pub cause: Option<String>,
    /// What happened, in the order of time.
    pub events: Vec<Event>,
    /// How to draw it.
    pub picture: Picture,
}

/// Something that happened.
#[derive(Clone, Debug, PartialEq)]
pub struct Event {
    /// The time since the history began.
    pub at: Duration,
    /// The node where it happened; a client or a fault where no node is known.
    pub place: String,
    /// What happened, in a sentence.
    pub text: String,
    /// The record that shows it.
    pub record: Record,
}

/// An entry of the record of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Record {
    /// The index in the history of an operation's completion, or of its invocation if it has none.
    Operation(usize),
    /// The number of a message.
    Message(u64),
    /// The index in the history of the nemesis' entry.
    Fault(usize),
}

impl Record {
    /// Returns the kind of entry, as results and pages name it, and its number.
    pub(crate) fn named(self) -> (&'static str, u64) {
        match self {
            Record::Operation(index) => ("operation", index as u64),
            Record::Message(id) => ("message", id),
            Record::Fault(index) => ("fault", index as u64),
        }
    }
}

impl Story {
    fn new(
        anomaly: &str,
        claim: &str,
        cause: Option<String>,
        events: Vec<Event>,
        picture: Picture,
    ) -> Story {
        let (name, rest) = claim.split_once(' ').unwrap_or_default();
        let are_several = |text: &str| text.trim_start().starts_with("and ");
        // The subject of both halves may be the same node.
        let cause = cause.map(|cause| match cause.strip_prefix(name) {
            Some(end) if is_name(name) && !are_several(rest) && !are_several(end) => {
                format!("it{end}")
            }
            _ => cause,
        });
        Story {
            anomaly: anomaly.to_owned(),
            claim: capital(claim),
            cause,
            events,
            picture,
        }
    }

    /// Tells what the workload's checker found first; `None` if it found nothing wrong. Without messages
    /// the story has operations and faults only.
    pub fn of(
        results: &Results,
        history: &History,
        messages: Option<&MessageTable>,
    ) -> Option<Story> {
        if results.workload().verdict() != Verdict::Invalid {
            return None;
        }
        let case = Case::new(results, history, messages);
        let tellers = [
            lost::tell,
            register::tell,
            disorder::tell,
            cycle::tell,
            log::tell,
            sum::tell,
            stock::tell,
            chronicle::tell,
        ];
        tellers.into_iter().find_map(|tell| tell(&case))
    }

    /// Tells what the story of a run leaves out: a cycle of transactions for each anomaly that has one, or the log of
    /// each further anomaly.
    pub fn further(results: &Results, history: &History) -> Vec<Story> {
        let case = Case::new(results, history, None);
        let told = results.story().map(|story| &*story.anomaly);
        let mut further = cycle::tell_all(&case);
        further.extend(log::tell_all(&case));
        further.retain(|story| Some(&*story.anomaly) != told);
        further
    }

    /// Tells the first operations and the faults of a run, in which no checker of a workload found an anomaly.
    pub fn of_operations(
        results: &Results,
        history: &History,
        messages: Option<&MessageTable>,
        claim: String,
    ) -> Story {
        let case = Case::new(results, history, messages);
        chronicle::tell_all(&case, &claim)
    }

    /// Returns the whole sentence: what is wrong, and how it came about.
    pub fn headline(&self) -> String {
        match &self.cause {
            Some(cause) => format!("{}: {cause}.", self.claim),
            None => format!("{}.", self.claim),
        }
    }

    /// Returns the operations among the events.
    pub fn operations(&self) -> Vec<usize> {
        let operations = self.events.iter().filter_map(|event| match event.record {
            Record::Operation(index) => Some(index),
            Record::Message(_) | Record::Fault(_) => None,
        });
        operations.collect()
    }

    /// Returns the kinds of the faults among the events, such as `partition`.
    pub fn faults(&self, history: &History) -> BTreeSet<String> {
        let told = self.events.iter().filter_map(|event| match event.record {
            Record::Fault(index) => Some(index),
            Record::Operation(_) | Record::Message(_) => None,
        });
        let told: BTreeSet<usize> = told.collect();
        let faults = fault_intervals(history).into_iter().filter(|fault| {
            told.contains(&fault.index) || fault.repair.is_some_and(|index| told.contains(&index))
        });
        faults.map(|fault| fault.name.into_owned()).collect()
    }

    /// Returns a line for each event, with its time.
    pub fn lines(&self) -> Vec<String> {
        let events = self.events.iter();
        let lines =
            events.map(|event| format!("{:>8.3} s  {}", event.at.as_secs_f64(), event.text));
        lines.collect()
    }

    /// Returns the story as `results.json` has it.
    pub fn to_json(&self) -> Json {
        let events: Vec<Json> = self.events.iter().map(Event::to_json).collect();
        json!({ "anomaly": self.anomaly, "headline": self.headline(), "events": events })
    }
}

impl Event {
    fn new(at: Duration, place: &str, text: &str, record: Record) -> Event {
        Event {
            at,
            place: place.to_owned(),
            text: capital(text),
            record,
        }
    }

    fn to_json(&self) -> Json {
        let mut json = json!({
            "time-ms": self.at.as_secs_f64() * 1000.0,
            "place": self.place,
            "text": self.text,
        });
        let (name, number) = self.record.named();
        json[name] = number.into();
        json
    }
}

/// Returns a sentence with a capital letter, unless it begins with the name of a node or service.
fn capital(text: &str) -> String {
    match text.chars().next() {
        Some(first) if !is_name(text.split(' ').next().unwrap_or_default()) => {
            first.to_uppercase().chain(text.chars().skip(1)).collect()
        }
        _ => text.to_owned(),
    }
}

fn is_name(word: &str) -> bool {
    word.ends_with(|c: char| c.is_ascii_digit()) || NAMES.contains(&word)
}

/// Describes the way of each value from node to node in a line, and why it did not reach the others. Values
/// that reached every node, or whose way the messages do not show, are left out.
pub fn paths(history: &History, table: &MessageTable, values: &[Value]) -> Vec<String> {
    let values: Vec<String> = values.iter().filter_map(fields::element).collect();
    let learn = || ValueFields::learn(history, table, Facts::Elements, &values);
    let fields = (!values.is_empty()).then(learn).flatten();
    let Some(fields) = fields.filter(ValueFields::are_known) else {
        return Vec::new();
    };
    let described = values.iter();
    let described = described.filter_map(|value| fields.spread(value)?.describe(value));
    described.collect()
}
