//! The causes that Eddy can identify for an anomaly.
//!
//! A *symptom* is something that went wrong in a history, such as a missing set element. A *detector* searches a run's
//! records (its history, messages and faults) for a [`Cause`] that could explain a symptom. Each submodule holds one
//! family of causes, with their detectors and their text. This module ranks the causes, and selects the detectors for
//! each symptom.
//!
//! A cause refers to its evidence by index:
//!
//! - A field of type `Row` identifies a network message. It is an index into the run's message table.
//! - `usize` fields such as `poll`, `send` and `add` identify an operation. They are indices into the history.
//! - `usize` fields such as `kill` and `partition` identify a fault. They are indices into [`Records::faults`].
//!
//! A *service* is one of the key-value stores that Eddy provides to the nodes, such as `lin-kv`.

mod counter;
mod counts;
mod faults;
mod handling;
mod ids;
mod merge;
mod polls;
mod replication;
mod service;
mod set;

use super::anomaly::{Anomaly, Symptom};
use super::records::Records;
use crate::net::Intervention;
use crate::values::{ValueFields, ValueKind, element};

/// The index of a message in the run's message table.
type Row = usize;

/// A cause of an anomaly.
pub(super) trait Cause {
    /// Returns the machine-readable name that appears in `results.json`.
    fn name(&self) -> &'static str;

    /// Adds the evidence to the anomaly's draft explanation, and returns the clause that states the cause. That clause
    /// is the second half of the headline.
    fn render(&self, anomaly: &mut Anomaly<'_>) -> String;

    /// Returns an *intervention*: a change that makes a replay avoid the fault or the message loss behind this cause.
    /// Returns `None` if the cause involves neither a fault nor a lost message.
    fn intervention(&self, _records: &Records<'_>) -> Option<Intervention> {
        None
    }

    /// Returns whether only a replay can confirm this cause.
    fn needs_replay(&self) -> bool {
        false
    }
}

/// Defines `AnyCause`, with one variant for each listed type.
macro_rules! ranked_causes {
    ($($family:ident::$cause:ident,)+) => {
        /// A cause of any type. Causes sort by the rank of their type, and then by their fields.
        #[derive(PartialEq, Eq, PartialOrd, Ord)]
        enum AnyCause {
            $($cause($family::$cause),)+
        }

        impl AnyCause {
            fn boxed(self) -> Box<dyn Cause> {
                match self {
                    $(AnyCause::$cause(cause) => Box::new(cause),)+
                }
            }
        }

        $(impl From<$family::$cause> for AnyCause {
            fn from(cause: $family::$cause) -> AnyCause {
                AnyCause::$cause(cause)
            }
        })+
    };
}

// If several causes apply, Eddy reports the one that sorts first, so the more specific causes come first. The fields of
// each type are arranged so that the cause with the shorter explanation sorts first.
ranked_causes! {
    polls::PollsSkipRequestedOffset,
    polls::PollOutOfOrder,
    handling::PrematureError,
    service::LostUpdate,
    service::UncheckedWrite,
    service::IgnoredRefusal,
    counter::OverwroteAfterRestart,
    counter::StoredTwice,
    service::StaleServiceRead,
    merge::WrongMerge,
    counter::CountedTwice,
    counter::AdditionsDropped,
    counter::OwnAdditionsOnly,
    replication::SplitBrain,
    replication::CrossedUpdates,
    replication::IsolatedAnswer,
    replication::OldValueRestored,
    replication::Killed,
    replication::MissedUpdate,
    set::KilledWithElement,
    set::SetReplaced,
    set::NeverResent,
    set::Discarded,
    set::NotForwarded,
    set::ArrivedLate,
    set::NeverSent,
    polls::PollOvertookSend,
    polls::PollSkippedInFlightSend,
    polls::PollFromWrongOffset,
    replication::NoMessages,
    replication::LocalAnswer,
    replication::Interleaved,
    ids::TimestampIds,
    ids::RoundedIds,
    ids::SameIdSequence,
    faults::DependsOnDroppedMessage,
    faults::DependsOnFault,
}

/// Returns the possible causes of an anomaly, most specific first. `examples` lists instances of the anomaly, and must
/// not be empty. Each cause is paired with the index of the example that it explains.
pub(super) fn find(
    records: &Records<'_>,
    examples: &[Anomaly<'_>],
) -> Vec<(Box<dyn Cause>, usize)> {
    let symptoms = examples.iter().flat_map(|example| &example.symptoms);
    let missing_elements = symptoms.filter_map(|symptom| match symptom {
        Symptom::MissingElement(missing) => element(missing.element),
        _ => None,
    });
    let missing_elements: Vec<String> = missing_elements.collect();
    // For a set, `fields` identifies the message fields that carry elements. For a counter, `merge` is the first
    // incorrect merge of two counter states. Both are found by scanning all messages, so they are computed once and
    // shared by all examples.
    let find_fields = || {
        ValueFields::learn(
            records.workload,
            records.history,
            records.table,
            ValueKind::Elements,
            &missing_elements,
        )
    };
    let fields = (!missing_elements.is_empty())
        .then(find_fields)
        .flatten()
        // Discard the fields if they do not show how the elements in a node's last read reached that node.
        .filter(|fields| set::explains_reads(records, fields));
    let is_counter = matches!(
        examples
            .first()
            .and_then(|first_example| first_example.symptoms.first()),
        Some(Symptom::WrongSum { .. })
    );
    let merge = is_counter
        .then(|| merge::find_first_wrong_merge(records))
        .flatten();

    let mut causes = Vec::from_iter(merge.map(|merge| (AnyCause::from(merge), 0)));
    for (example_index, example) in examples.iter().enumerate() {
        for symptom in &example.symptoms {
            let symptom_causes = run_detectors(records, symptom, fields.as_ref());
            causes.extend(
                symptom_causes
                    .into_iter()
                    .flatten()
                    .map(|cause| (cause, example_index)),
            );
        }
    }
    causes.extend(faults::replay_candidates(records, &examples[0]).map(|cause| (cause, 0)));
    causes.sort();
    causes
        .into_iter()
        .map(|(cause, example_index)| (cause.boxed(), example_index))
        .collect()
}

/// Runs the detectors for one symptom. A detector that finds no cause contributes `None`.
fn run_detectors(
    records: &Records<'_>,
    symptom: &Symptom<'_>,
    fields: Option<&ValueFields<'_>>,
) -> Vec<Option<AnyCause>> {
    match *symptom {
        Symptom::MissingElement(missing) => vec![
            service::detect_lost_update(records, |overwrite| {
                overwrite.removes_element(records, missing.add, missing.element)
            }),
            service::detect_ignored_service_error(records, missing.add),
            service::detect_stale_read(records, missing.read, Some(missing.element)),
            fields.and_then(|fields| set::find_cause(records, fields, missing)),
        ],
        Symptom::WrongSum { read } => counter::causes(records, read),
        Symptom::MissedWrite(miss) => {
            let operations = [miss.write, miss.missed_by];
            let mut causes = replication::causes(records, miss);
            causes.extend([
                service::detect_stale_read(records, miss.missed_by, None),
                service::detect_lost_update(records, |overwrite| {
                    overwrite.involves_both(records, operations)
                        || overwrite.removes_element(records, miss.write, miss.expected_value)
                }),
            ]);
            causes.extend(
                operations
                    .map(|operation| service::detect_ignored_service_error(records, operation)),
            );
            causes
        }
        Symptom::CompareAndSet {
            operation,
            key,
            from,
            to,
        } => vec![service::detect_unchecked_write(
            records,
            operation,
            [key, from, to],
        )],
        Symptom::ConflictingOrder {
            key,
            reads,
            elements,
        } => vec![replication::detect_crossed_updates(
            records, key, reads, elements,
        )],
        Symptom::FailedWriteWasRead { operation, value } => {
            vec![handling::detect_premature_error(records, operation, value)]
        }
        Symptom::DuplicateId(operations) => {
            let mut causes = vec![
                service::detect_lost_update(records, |overwrite| {
                    overwrite.involves_both(records, operations)
                }),
                ids::detect_restart(records, operations),
                ids::detect_timestamp_ids(records),
                ids::detect_rounded_ids(records, operations[0]),
                ids::detect_same_sequence(records, operations),
            ];
            causes.extend(
                operations
                    .map(|operation| service::detect_ignored_service_error(records, operation)),
            );
            causes
        }
        Symptom::LostState(operations) => vec![replication::detect_kill(records, operations)],
        Symptom::Oversold(operations) => vec![replication::detect_split_brain(records, operations)],
        Symptom::MissingFromPoll(miss) => replication::unpolled_message_causes(records, miss),
        Symptom::BadPolls { key, proof } => polls::causes(records, key, proof),
    }
}
