//! What clients saw to be wrong: the contradicting operations of each kind of anomaly. Nothing here names a cause.

mod cycle;
mod disorder;
mod generic;
mod log;
mod lost;
mod register;
mod stock;
mod sum;

pub(super) use generic::first_operations;
pub(super) use log::view::{View, keys};

use super::draft::Draft;
use super::records::Records;
use crate::edn::Value;
use crate::history::Operation;

/// One example of what is wrong.
#[derive(Clone)]
pub(super) struct Anomaly<'a> {
    /// The checker's name for it, such as `lost`.
    pub name: String,
    /// What is wrong, as a sentence without its full stop.
    pub claim: String,
    /// More about the contradiction, which ends the sentence if no cause is known.
    pub detail: Option<String>,
    /// The contradicting operations.
    pub draft: Draft<'a>,
    /// What the detectors are asked to explain.
    pub symptoms: Vec<Symptom<'a>>,
}

/// Something that needs a cause.
#[derive(Clone, Copy)]
pub(super) enum Symptom<'a> {
    /// A read misses an element of a set.
    Missing(Missing<'a>),
    /// A final read of a counter is impossible.
    WrongSum { read: &'a Operation },
    /// An operation should have seen the effect of another.
    MissedWrite(MissedWrite<'a>),
    /// A compare-and-set succeeded on a key that is not linearizable.
    Swap {
        operation: &'a Operation,
        key: &'a Value,
        from: &'a Value,
        to: &'a Value,
    },
    /// Two reads show two elements of a list in opposite orders, each its own first.
    Disordered {
        key: &'a Value,
        reads: [&'a Operation; 2],
        elements: [&'a Value; 2],
    },
    /// An operation failed with a definite error, and the value that it wrote was read all the same.
    Refused {
        operation: &'a Operation,
        value: &'a Value,
    },
    /// Two operations got the same identifier.
    SameId([&'a Operation; 2]),
    /// A node forgot in the second operation what it had said in the first.
    Forgot([&'a Operation; 2]),
    /// Two orders together took more than was in stock.
    Oversold([&'a Operation; 2]),
    /// A poll lacks the message of an earlier send. Polls may lag, so a late message is not a cause.
    Unpolled(MissedWrite<'a>),
    /// Polls of a key skipped messages, or went back.
    BadPolls { key: &'a Value, proof: &'a [usize] },
}

/// An element that was added, and a read that should show it.
#[derive(Clone, Copy)]
pub(super) struct Missing<'a> {
    pub element: &'a Value,
    pub add: &'a Operation,
    pub read: &'a Operation,
}

/// Two operations of which the second should have seen what the first did to a key.
#[derive(Clone, Copy)]
pub(super) struct MissedWrite<'a> {
    pub first: &'a Operation,
    pub second: &'a Operation,
    pub key: &'a Value,
    /// The value that the second operation saw instead, if it saw one.
    pub old: Option<&'a Value>,
    /// The value that it should have seen.
    pub new: &'a Value,
}

impl<'a> Anomaly<'a> {
    fn new(name: &str, claim: String, draft: Draft<'a>) -> Anomaly<'a> {
        Anomaly {
            name: name.to_owned(),
            claim,
            detail: None,
            draft,
            symptoms: Vec::new(),
        }
    }
}

/// Returns examples of the run's most important anomaly, the clearest first.
pub(super) fn examples<'a>(records: &'a Records<'a>) -> Vec<Anomaly<'a>> {
    let finders: [&dyn Fn() -> Vec<Anomaly<'a>>; 8] = [
        &|| lost::find(records),
        &|| register::find(records),
        &|| disorder::find(records),
        &|| cycle::find(records),
        &|| log::find(records),
        &|| sum::find(records),
        &|| Vec::from_iter(stock::find(records)),
        &|| Vec::from_iter(generic::find(records)),
    ];
    let mut found = finders.into_iter().map(|find| find());
    found
        .find(|examples| !examples.is_empty())
        .unwrap_or_default()
}

/// Returns one example of each anomaly that is a cycle of transactions or concerns a log.
pub(super) fn cycles_and_logs<'a>(records: &'a Records<'a>) -> impl Iterator<Item = Anomaly<'a>> {
    cycle::find(records)
        .into_iter()
        .chain(log::find_all(records))
}
