//! The data types for the explanation of an anomaly. [`crate::explanation`] derives an explanation from a run's
//! records, and it becomes part of the run's [`Results`](super::Results).

pub mod picture;

use std::time::Duration;

use serde_json::{Value as Json, json};

use crate::net::Intervention;
use picture::Picture;

/// What went wrong in a run.
#[derive(Clone, Debug)]
pub struct Explanation {
    /// The name of the anomaly, such as `lost`.
    pub anomaly: String,
    /// The first half of the headline, without a period: `n2 never got the value 22`.
    pub claim: String,
    /// The second half of the headline: the cause if it is known, or else details of the contradiction.
    pub cause: Option<String>,
    /// The kind of cause, such as `lost-update`; `None` if no cause is known.
    pub cause_name: Option<&'static str>,
    /// The evidence for the cause or, if no cause is known, the outcome of the replays.
    pub evidence: Option<Evidence>,
    /// The relevant events, in chronological order.
    pub events: Vec<Event>,
    /// The picture that illustrates the explanation.
    pub picture: Picture,
}

/// An event in an explanation.
#[derive(Clone, Debug, PartialEq)]
pub struct Event {
    /// The time since the history began.
    pub at: Duration,
    /// The node where the event happened. If no node is known, this names the client or the fault instead.
    pub place: String,
    /// What happened, in a sentence.
    pub text: String,
    /// The record of the event.
    pub record: Record,
}

/// A reference to a recorded operation, message or fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Record {
    /// The index in the history of an operation's completion, or of its invocation if it has none.
    Operation(usize),
    /// The ID of a message.
    Message(u64),
    /// The index in the history of the nemesis' entry.
    Fault(usize),
}

impl Record {
    /// Returns the kind of record, as named in results and reports, and its number.
    pub(crate) fn named(self) -> (&'static str, u64) {
        match self {
            Record::Operation(index) => ("operation", index as u64),
            Record::Message(id) => ("message", id),
            Record::Fault(index) => ("fault", index as u64),
        }
    }
}

/// The evidence for the cause in a headline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Evidence {
    /// The recorded messages and faults show the cause.
    Records,
    /// The run passes when it is replayed with this change.
    ReplayPasses(Intervention),
    /// The anomaly disappears with this change, and the run passes without any fault.
    ReplayCures(Intervention),
    /// No cause is known, and the run passes without faults.
    NeedsFaults,
    /// No cause is known, and the run fails without faults too.
    NeedsNoFaults,
}

impl Evidence {
    /// Summarizes the replays in a sentence. Returns `None` if there were no replays.
    fn summary(self) -> Option<String> {
        let change = |intervention| match intervention {
            Intervention::Deliver(_) => "with the dropped message delivered",
            Intervention::SuspendFaults(..) => "without that fault",
        };
        Some(match self {
            Evidence::Records => return None,
            Evidence::ReplayPasses(intervention) => {
                format!(
                    "Confirmed by replay: {}, the run passes.",
                    change(intervention)
                )
            }
            Evidence::ReplayCures(intervention) => {
                format!(
                    "Confirmed by replay: {}, this anomaly disappears, and without any fault the run passes.",
                    change(intervention)
                )
            }
            Evidence::NeedsFaults => {
                "No cause found. Replayed without faults, the run passes.".to_owned()
            }
            Evidence::NeedsNoFaults => {
                "No cause found. Replayed without faults, the run still fails.".to_owned()
            }
        })
    }
}

impl Explanation {
    /// Returns the one-sentence diagnosis: the anomaly and its cause.
    pub fn headline(&self) -> String {
        match &self.cause {
            Some(cause) => format!("{}: {cause}.", self.claim),
            None => format!("{}.", self.claim),
        }
    }

    /// Summarizes the replays in a sentence. Returns `None` if the run was not replayed.
    pub fn replay_summary(&self) -> Option<String> {
        self.evidence?.summary()
    }

    /// Returns the history indices of the events that are operations.
    pub fn operations(&self) -> Vec<usize> {
        self.events.iter().filter_map(Event::operation).collect()
    }

    /// Returns a line for each event, with its time.
    pub fn lines(&self) -> Vec<String> {
        let events = self.events.iter();
        let lines =
            events.map(|event| format!("{:>8.3} s  {}", event.at.as_secs_f64(), event.text));
        lines.collect()
    }

    /// Returns the explanation in the format of `results.json`.
    pub fn to_json(&self) -> Json {
        let events: Vec<Json> = self.events.iter().map(Event::to_json).collect();
        json!({ "anomaly": self.anomaly, "headline": self.headline(), "cause": self.cause_name, "replay": self.replay_summary(), "events": events })
    }
}

impl Event {
    pub(crate) fn operation(&self) -> Option<usize> {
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
