//! The data types for explaining an anomaly. Module [`crate::analysis::explanation`] derives an explanation from a run's recorded
//! data. The explanation then becomes part of the run's [`Results`](super::Results).

pub(crate) mod picture;

use std::time::Duration;

use serde_json::{Value as Json, json};

use crate::cluster::net::Intervention;
use crate::run::warning::Subject;
use picture::Picture;

/// An explanation of what went wrong in a run. Its *headline* is a one-sentence summary of the form `<claim>: <cause>.`
#[derive(Clone, Debug)]
pub struct Explanation {
    /// The name of the anomaly, such as `lost`.
    pub anomaly: String,
    /// The first half of the headline. It states the anomaly, as in `n2 never got the value 22`.
    pub claim: String,
    /// The second half of the headline, which states the cause. If the cause is unknown, this field holds details of
    /// the anomaly, or is `None`.
    pub cause: Option<String>,
    /// The kind of cause, such as `never-resent`, or `None` if no cause is known.
    pub cause_name: Option<&'static str>,
    /// Whether the cause leaves a part of the anomaly unexplained, which the headline then says.
    pub(crate) is_partial: bool,
    /// The evidence for the cause. The field is `None` if there is nothing to report.
    pub evidence: Option<Support>,
    /// The relevant events, in chronological order.
    pub events: Vec<Event>,
    /// The picture that illustrates the explanation.
    pub picture: Picture,
    /// What the headline and the events are about. The exchange is about it too.
    pub(crate) subject: Subject,
}

/// An event in an explanation.
#[derive(Clone, Debug, PartialEq)]
pub struct Event {
    /// The time since the history began.
    pub at: Duration,
    /// The node where the event happened. If no node is known, this field holds the name of the client or the fault.
    pub(crate) place: String,
    /// A sentence that describes the event.
    pub text: String,
    /// The recorded operation, message or fault that the event refers to.
    pub record: Record,
}

/// A reference to a recorded operation, message or fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Record {
    /// The history index of an operation's completion, or of its invocation if the operation never completed.
    Operation(usize),
    /// The ID of a message.
    Message(u64),
    /// The history index of a nemesis entry.
    Fault(usize),
}

impl Record {
    /// Returns the record's kind and its index or ID. The kind is spelled as in results and reports.
    pub fn kind_and_id(self) -> (&'static str, u64) {
        match self {
            Record::Operation(index) => ("operation", index as u64),
            Record::Message(id) => ("message", id),
            Record::Fault(index) => ("fault", index as u64),
        }
    }
}

/// The evidence that supports an explanation. Most variants come from a *replay*, which simulates the run again with
/// some faults removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Support {
    /// The recorded messages and faults show the cause.
    Records,
    /// The run passes when it is replayed with the given intervention. An *intervention* delivers a dropped message or
    /// suspends a fault.
    ReplayPasses(Intervention),
    /// The given intervention removes this anomaly, but is not enough to make the run pass. The run does pass when it
    /// is replayed without any faults.
    ReplayCures(Intervention),
    /// No cause is known, and the run passes when it is replayed without faults. Eddy no longer tests this.
    NeedsFaults,
    /// No cause is known, and the failure does not depend on faults: the run also fails when it is replayed without
    /// them. Eddy no longer tests this.
    NeedsNoFaults,
    /// No cause is known: a stall shows none, or replays did not confirm the suspected one.
    NoCause,
    /// The records show the cause, but replays could neither confirm nor refute it within their budget.
    #[doc(hidden)]
    ReplayTooLong,
    /// The intervention brings a wrong sum closer to the right one, from the first distance to the second. The run passes
    /// when it is replayed without any faults.
    #[doc(hidden)]
    ReplayShrinks(Intervention, [u128; 2]),
    /// With the intervention, the contradicting operations do not all recur, but the run still fails. It passes when it
    /// is replayed without any faults.
    #[doc(hidden)]
    ReplayDiffers(Intervention),
    /// The search for a cause has spent its budget of work.
    #[doc(hidden)]
    SearchTooLong,
}

impl Support {
    /// Describes in one sentence what the replays showed, or says that no cause is known.
    fn summary(self) -> Option<String> {
        let describe_intervention = |intervention| match intervention {
            Intervention::Deliver(_) => "with the dropped message delivered",
            Intervention::SuspendFaults(..) => "without that fault",
        };
        Some(match self {
            Support::Records => return None,
            Support::ReplayPasses(intervention) => {
                format!(
                    "Confirmed by replay: {}, the run passes.",
                    describe_intervention(intervention)
                )
            }
            Support::ReplayCures(intervention) => {
                format!(
                    "Confirmed by replay: {}, this anomaly disappears, and without any fault the run passes.",
                    describe_intervention(intervention)
                )
            }
            Support::ReplayShrinks(intervention, [before, after]) => {
                format!(
                    "In a replay {}, the sum is off by {after} instead of {before}. Without any fault, the run passes.",
                    describe_intervention(intervention)
                )
            }
            Support::ReplayDiffers(intervention) => {
                format!(
                    "In a replay {}, these operations do not all recur, but the run still fails. Without any fault, it passes.",
                    describe_intervention(intervention)
                )
            }
            Support::ReplayTooLong => {
                "Not tested by replay: the run has too many messages. Try a lower --time-limit or --rate.".to_owned()
            }
            Support::SearchTooLong => {
                "No cause found: the run is too large to search. Try a lower --time-limit or --rate.".to_owned()
            }
            Support::NoCause => "No cause found.".to_owned(),
            Support::NeedsFaults => {
                "No cause found. Replayed without faults, the run passes.".to_owned()
            }
            Support::NeedsNoFaults => {
                "No cause found. Replayed without faults, the run still fails.".to_owned()
            }
        })
    }
}

impl Explanation {
    /// Returns the headline, which states the anomaly and its cause.
    pub fn headline(&self) -> String {
        match &self.cause {
            Some(cause) => format!("{}: {cause}.", self.claim),
            None => format!("{}.", self.claim),
        }
    }

    /// Returns whether a cause is known that accounts for the whole anomaly.
    #[doc(hidden)]
    pub fn is_complete(&self) -> bool {
        self.cause_name.is_some() && !self.is_partial
    }

    /// Describes in one sentence what the replays of the run showed. Returns `None` if the run was not replayed.
    pub fn replay_summary(&self) -> Option<String> {
        self.evidence?.summary()
    }

    /// Returns the history indices of the operations that the events refer to.
    pub fn operations(&self) -> Vec<usize> {
        self.events.iter().filter_map(Event::operation).collect()
    }

    /// Formats each event as one line that starts with its time.
    pub fn lines(&self) -> Vec<String> {
        self.events
            .iter()
            .map(|event| format!("{:>8.3} s  {}", event.at.as_secs_f64(), event.text))
            .collect()
    }

    /// Returns the explanation in the format of `results.json`.
    pub fn to_json(&self) -> Json {
        let events: Vec<Json> = self.events.iter().map(Event::to_json).collect();
        json!({
            "anomaly": self.anomaly,
            "headline": self.headline(),
            "cause": self.cause_name,
            "replay": self.replay_summary(),
            "events": events,
        })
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
        let (name, number) = self.record.kind_and_id();
        json[name] = number.into();
        json
    }
}
