//! Finds the contradicting operations for each kind of anomaly, as the clients observed them. Finding the cause is left
//! to module `detect`.

mod cycle;
mod disorder;
mod generic;
mod log;
mod lost;
mod register;
mod stock;
mod sum;

pub(super) use generic::first_operations;
pub(super) use log::view::{LogView, keys};

use super::draft::Draft;
use super::records::Records;
use crate::edn::Value;
use crate::history::Operation;

/// One example of an anomaly.
#[derive(Clone)]
pub(super) struct Anomaly<'a> {
    /// The checker's name for the anomaly, such as `lost`.
    pub name: String,
    /// The first half of the explanation's headline, which states what is wrong. It has no final period.
    pub claim: String,
    /// Details of the contradiction, which form the second half of the headline if no cause is found.
    pub detail: Option<String>,
    /// The explanation under construction. So far, it holds the contradicting operations.
    pub draft: Draft<'a>,
    /// The symptoms that the detectors in module `detect` should explain.
    pub symptoms: Vec<Symptom<'a>>,
}

/// An observation for which the detectors look for a cause.
#[derive(Clone, Copy)]
pub(super) enum Symptom<'a> {
    /// A read lacks an element of a set.
    MissingElement(MissingElement<'a>),
    /// A final read of a counter returned a value that the additions cannot produce.
    WrongSum { read: &'a Operation },
    /// An operation should have seen the effect of another.
    MissedWrite(MissedWrite<'a>),
    /// A compare-and-set succeeded on a key whose history is not linearizable.
    CompareAndSet {
        operation: &'a Operation,
        key: &'a Value,
        from: &'a Value,
        to: &'a Value,
    },
    /// Two reads show two list elements in opposite orders. `reads[i]` shows `elements[i]` first.
    ConflictingOrder {
        key: &'a Value,
        reads: [&'a Operation; 2],
        elements: [&'a Value; 2],
    },
    /// An operation failed with a definite error, but the value that it wrote was read anyway.
    FailedWriteWasRead {
        operation: &'a Operation,
        value: &'a Value,
    },
    /// Two operations returned the same ID.
    DuplicateId([&'a Operation; 2]),
    /// A node lost state between its replies to these two operations.
    LostState([&'a Operation; 2]),
    /// Two purchase orders together exceeded a product's stock.
    Oversold([&'a Operation; 2]),
    /// A poll lacks the message of an earlier send. Polls are allowed to lag, so a replication message that merely
    /// arrived late does not explain this symptom.
    MissingFromPoll(MissedWrite<'a>),
    /// Polls of a key skipped messages or went backward. `proof` holds the history indices of the operations that show
    /// this.
    BadPolls { key: &'a Value, proof: &'a [usize] },
}

/// An element that was added, and a read that should have returned it.
#[derive(Clone, Copy)]
pub(super) struct MissingElement<'a> {
    pub element: &'a Value,
    pub add: &'a Operation,
    pub read: &'a Operation,
}

/// Two operations on a key, where the second should have seen the effect of the first.
#[derive(Clone, Copy)]
pub(super) struct MissedWrite<'a> {
    pub first: &'a Operation,
    pub second: &'a Operation,
    pub key: &'a Value,
    /// The value that the second operation saw instead, if any.
    pub old: Option<&'a Value>,
    /// The value that the second operation should have seen.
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

/// Returns examples of the run's most important anomaly, clearest first.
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
    let mut results = finders.into_iter().map(|find| find());
    results
        .find(|examples| !examples.is_empty())
        .unwrap_or_default()
}

/// Returns one example of each transaction cycle and each log anomaly.
pub(super) fn cycles_and_logs<'a>(records: &'a Records<'a>) -> impl Iterator<Item = Anomaly<'a>> {
    cycle::find(records)
        .into_iter()
        .chain(log::describe_all_in_grids(records))
}
