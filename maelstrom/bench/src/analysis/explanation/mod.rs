//! What went wrong in a run, as a story: one sentence that names the node, and the few events that matter.
//!
//! ```text
//! anomaly  →  detect  →  experiment  →  render
//! ```
//!
//! `anomaly` finds the contradicting operations. The detectors read the records and return possible causes as data. In a
//! simulated run, an experiment tests each cause that blames a fault. The renderer words the first cause that holds.
//! Console, pages, `results.json` and shrunk runs all print the same [`Story`]; a [`Picture`] says how to draw it.

mod access;
mod anomaly;
mod case;
mod cause;
mod detect;
mod draft;
mod experiment;
mod fields;
mod phrases;
mod picture;
mod render;
mod said;
mod spread;

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Value as Json, json};

pub use experiment::{Evidence, Replay};
pub use fields::{Facts, ValueFields, element, entry};
pub use phrases::value_in_words;
pub use picture::{Cell, Grid, GridRow, Mark, Part, Picture, Shape, Timeline, Tone, Transaction};
pub(crate) use said::LEADING;
pub use spread::{Receipt, Spread};

use self::case::Case;
use self::experiment::Experiments;
use crate::check::{Results, Verdict};
use crate::edn::Value;
use crate::history::History;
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
    /// The second half of the sentence: the cause if one is known, or else more about the contradiction.
    pub cause: Option<String>,
    /// The kind of cause, such as `lost-update`; `None` if no cause is known.
    pub cause_name: Option<&'static str>,
    /// What supports the cause, or what replays showed if there is none.
    pub evidence: Option<Evidence>,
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
    /// Tells what the workload's checker found first; `None` if it found nothing wrong. Without messages
    /// the story has operations and faults only.
    pub fn of(
        results: &Results,
        history: &History,
        messages: Option<&MessageTable>,
    ) -> Option<Story> {
        let tested = results.tested_story().cloned();
        tested.or_else(|| Story::explain(results, history, messages, None))
    }

    /// Tells the same about a deterministic run, and tests causes by replaying it.
    pub fn tested(
        results: &Results,
        history: &History,
        messages: &MessageTable,
        replay: Replay<'_>,
    ) -> Option<Story> {
        Story::explain(results, history, Some(messages), Some(replay))
    }

    fn explain(
        results: &Results,
        history: &History,
        messages: Option<&MessageTable>,
        replay: Option<Replay<'_>>,
    ) -> Option<Story> {
        if results.workload().verdict() != Verdict::Invalid {
            return None;
        }
        let case = Case::new(results, history, messages);
        let examples = anomaly::examples(&case);
        let clearest = examples.first()?;
        let mut experiments = replay.map(|replay| Experiments::new(&case, replay));
        for (cause, position) in detect::causes(&case, &examples) {
            let example = &examples[position];
            let evidence = match &mut experiments {
                Some(experiments) => experiments.test(example, &cause),
                None => (!cause.needs_replay()).then_some(Evidence::Records),
            };
            if evidence.is_some() {
                return Some(render::story(example.clone(), Some(&cause), evidence));
            }
        }
        let evidence = experiments.as_mut().and_then(Experiments::without_faults);
        Some(render::story(clearest.clone(), None, evidence))
    }

    /// Tells what the story of a run leaves out: a cycle of transactions for each anomaly that has one, or the log of
    /// each further anomaly.
    pub fn further(results: &Results, history: &History) -> Vec<Story> {
        let case = Case::new(results, history, None);
        let told = results.story().map(|story| &*story.anomaly);
        let further =
            anomaly::cycles_and_logs(&case).filter(|anomaly| Some(&*anomaly.name) != told);
        further
            .map(|anomaly| render::story(anomaly, None, None))
            .collect()
    }

    /// Tells the first operations and the faults of a run, in which no checker of a workload found an anomaly.
    pub fn of_operations(
        results: &Results,
        history: &History,
        messages: Option<&MessageTable>,
        claim: String,
    ) -> Story {
        let case = Case::new(results, history, messages);
        anomaly::first_operations(&case).finish("", &claim, None)
    }

    /// Returns the whole sentence: what is wrong, and how it came about.
    pub fn headline(&self) -> String {
        match &self.cause {
            Some(cause) => format!("{}: {cause}.", self.claim),
            None => format!("{}.", self.claim),
        }
    }

    /// Returns what replays of the run showed, in a sentence; `None` if it was not replayed.
    pub fn replay_summary(&self) -> Option<String> {
        render::evidence(self.evidence?)
    }

    /// Returns the operations among the events.
    pub fn operations(&self) -> Vec<usize> {
        self.events.iter().filter_map(Event::operation).collect()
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
        json!({ "anomaly": self.anomaly, "headline": self.headline(), "cause": self.cause_name, "replay": self.replay_summary(), "events": events })
    }
}

impl Event {
    fn operation(&self) -> Option<usize> {
        match self.record {
            Record::Operation(index) => Some(index),
            Record::Message(_) | Record::Fault(_) => None,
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
