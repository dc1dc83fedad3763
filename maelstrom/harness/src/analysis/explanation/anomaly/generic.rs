//! Explains the anomalies that no other module handles. The checker reports each anomaly as a *contradiction*: a set of
//! operations that cannot all be correct. An explanation consists of a headline and a chronological list of *events*.
//! In this module, most events are the contradiction's operations.

use std::time::Duration;

use super::{Anomaly, Symptom};
use crate::analysis::explanation::draft::Draft;
use crate::analysis::explanation::records::{Records, format_duration};
use crate::analysis::explanation::{EVENTS_MAX, Shape, Tone};
use crate::edn::Value;
use crate::history::{Kind, Operation};
use crate::run::check::findings::first_example;
use crate::run::check::references::without_citations;
use crate::run::workload::{Effect, Phrase};
use crate::tools::text::shortened;

/// The maximum length of a value in a claim, in characters.
const VALUE_CHARS_MAX: usize = 80;

/// The maximum number of operations shown for a contradiction. An explanation has at most `EVENTS_MAX` events, and two
/// events are reserved for describing the cause of the anomaly.
const OPERATIONS_MAX: usize = EVENTS_MAX - 2;

/// Builds an `Anomaly` from the checker's first contradiction. Returns `None` if there are no operations to show.
pub(super) fn find<'a>(records: &'a Records<'a>) -> Option<Anomaly<'a>> {
    let contradiction = records.contradictions.first()?;
    let entries = records.operations(&contradiction.operations);
    let mut operations: Vec<&Operation> = entries
        .iter()
        .map(|entry| records.invocation_and_completion(entry).0)
        .collect();
    operations.dedup_by_key(|operation| operation.index);
    let mut draft = Draft::new(records);
    let conflict = match &*contradiction.anomaly {
        "duplicate-id" => {
            describe_duplicate_id(records, contradiction.values.first()?, &operations)
        }
        "two-leaders-in-a-term" => describe_two_leaders(records, &operations),
        "split-brain" => describe_split_brain(&mut draft, &entries),
        "term-went-back" => describe_term_regression(records, &operations),
        _ => None,
    };
    if let Some(conflict) = conflict {
        return Some(conflict.into_anomaly(&contradiction.anomaly, draft));
    }

    let claim = match describe_wrong_answer(records, operations.first()?) {
        Some(claim) => {
            // The answer is wrong by itself, so no other operation is needed.
            operations.truncate(1);
            claim
        }
        None => {
            // The checker's sentence may state the time of any of its operations.
            let times = entries.iter().take(OPERATIONS_MAX).map(|entry| entry.time);
            draft.subject.times.extend(times);
            quote_checker(&contradiction.text)
        }
    };
    for operation in operations.into_iter().take(OPERATIONS_MAX) {
        draft.add_operation(operation, Tone::Wrong);
    }
    draft.subject.key.clone_from(&contradiction.key);
    Some(Anomaly {
        symptoms: entries
            .into_iter()
            .filter_map(|entry| failed_write_symptom(records, entry))
            .collect(),
        ..Anomaly::new(&contradiction.anomaly, claim, draft)
    })
}

/// Quotes a request and its answer, if the workload phrases the operation as an answer.
fn describe_wrong_answer(records: &Records<'_>, invocation: &Operation) -> Option<String> {
    let (_, completion) = records.invocation_and_completion(invocation);
    let Phrase::Answered(answer) = records.workload.phrase(invocation, completion)? else {
        return None;
    };
    let request = format!("the {} {}", invocation.f, invocation.value);
    let answer = shortened(&answer, VALUE_CHARS_MAX);
    Some(match records.known_node(invocation) {
        Some(node) => format!("{node} answered {request} with {answer}"),
        None => format!("the answer to {request} was {answer}"),
    })
}

/// If `operation` failed, returns a [`Symptom::FailedWriteWasRead`] for its first write.
fn failed_write_symptom<'a>(
    records: &Records<'_>,
    operation: &'a Operation,
) -> Option<Symptom<'a>> {
    let Effect { key, value, .. } = records.workload.writes(operation).next()?;
    (operation.kind == Kind::Fail).then_some(Symptom::FailedWriteWasRead {
        operation,
        key,
        value,
        since: Duration::ZERO,
    })
}

/// Returns a draft explanation that lists the first few operations and faults of a run. The run does not need to have
/// an anomaly.
pub(in crate::analysis::explanation) fn draft_from_first_operations<'a>(
    records: &'a Records<'a>,
) -> Draft<'a> {
    let mut draft = Draft::new(records);
    for fault in records.faults.iter().take(EVENTS_MAX / 2) {
        draft.add_fault(fault, None);
    }
    let remaining_event_count = EVENTS_MAX - draft.events.len();
    for (invocation, _) in records.history.pairs().take(remaining_event_count) {
        draft.add_operation(invocation, Tone::Plain);
    }
    draft
}

/// Returns a draft explanation that lists the last few operations and faults of a run. Operations that were still
/// pending take precedence, the oldest first.
pub(in crate::analysis::explanation) fn draft_from_last_operations<'a>(
    records: &'a Records<'a>,
) -> Draft<'a> {
    let mut draft = Draft::new(records);
    for fault in records.faults.iter().rev().take(EVENTS_MAX / 2) {
        draft.add_fault(fault, None);
    }
    let (pending, completed): (Vec<_>, Vec<_>) = records
        .history
        .pairs()
        .partition(|(_, completion)| completion.is_none());
    let operations = pending.into_iter().chain(completed.into_iter().rev());
    let remaining_event_count = EVENTS_MAX - draft.events.len();
    for (invocation, _) in operations.take(remaining_event_count) {
        draft.add_operation(invocation, Tone::Plain);
    }
    draft
}

/// A contradiction between exactly two operations, with the text that describes it.
struct Conflict<'a> {
    operations: [&'a Operation; 2],
    claim: String,
    detail: Option<String>,
    symptom: Option<Symptom<'a>>,
}

impl<'a> Conflict<'a> {
    /// Adds both operations to `draft` as the two sides of the contradiction.
    fn into_anomaly(self, name: &str, mut draft: Draft<'a>) -> Anomaly<'a> {
        let [first, second] = self
            .operations
            .map(|operation| draft.add_operation(operation, Tone::Wrong));
        draft.set_contradiction(first, second);
        Anomaly {
            detail: self.detail,
            symptoms: self.symptom.into_iter().collect(),
            ..Anomaly::new(name, self.claim, draft)
        }
    }
}

/// Describes an ID that was generated twice.
fn describe_duplicate_id<'a>(
    records: &Records<'_>,
    id: &Value,
    operations: &[&'a Operation],
) -> Option<Conflict<'a>> {
    let first = *operations.first()?;
    let id = shortened(&id.to_prose(), VALUE_CHARS_MAX);
    // Prefer an example in which two different nodes generated the ID, because that is more informative.
    let mut candidates = operations.iter();
    let op_on_other_node =
        candidates.find(|op| records.serving_node(op) != records.serving_node(first));
    let pair = [first, *op_on_other_node.or(operations.get(1))?];
    // `verbs` holds two alternatives. Normally the claim names the nodes and uses the first verb. If the nodes are
    // unknown, the claim names the clients and uses the second verb.
    let subject_phrase = |verbs| records.subject_and_verb(&pair, verbs);
    let claim = match op_on_other_node {
        Some(_) => format!(
            "{} the id {id}",
            subject_phrase(["both handed out", "both got"])
        ),
        None => format!(
            "{} the id {id} twice",
            subject_phrase(["handed out", "got"])
        ),
    };
    let [from, to] = pair.map(|op| {
        records
            .ok_completion(op)
            .map_or(op.time, |completion| completion.time)
    });
    let delay = format_duration(to.saturating_sub(from));
    Some(Conflict {
        operations: pair,
        claim,
        detail: Some(format!("the replies were {delay} apart")),
        symptom: Some(Symptom::DuplicateId(pair)),
    })
}

/// The reply to a `leader` operation.
struct LeaderReply {
    /// The node that replied.
    node: String,
    leader: String,
    term: String,
}

impl LeaderReply {
    fn of(records: &Records<'_>, operation: &Operation) -> Option<LeaderReply> {
        let completion = records.ok_completion(operation)?;
        let field = |name: &str| completion.value.get(name).map(Value::to_prose);
        Some(LeaderReply {
            node: field("node")?,
            leader: field("leader")?,
            term: field("term")?,
        })
    }
}

/// Describes two nodes that were leaders in the same term.
fn describe_two_leaders<'a>(
    records: &Records<'_>,
    invocations: &[&'a Operation],
) -> Option<Conflict<'a>> {
    let operations @ [first, second] = *invocations.first_chunk()?;
    let a = LeaderReply::of(records, first)?;
    let b = LeaderReply::of(records, second)?;
    let detail = if a.node == b.node {
        format!("{} reported first one and then the other", a.node)
    } else if a.node == a.leader && b.node == b.leader {
        "each reported itself as the leader".to_owned()
    } else {
        format!("according to {} and {}", a.node, b.node)
    };
    let claim = format!(
        "{} and {} were both leaders in term {}",
        a.leader, b.leader, a.term
    );
    Some(Conflict {
        operations,
        claim,
        detail: Some(detail),
        symptom: None,
    })
}

/// Describes two overlapping periods of leadership. A period extends from the first to the last reply in which a node
/// reported itself as the leader. Adds both periods to `draft`, with the partition between the two nodes, if any.
fn describe_split_brain<'a>(
    draft: &mut Draft<'_>,
    replies: &[&'a Operation],
) -> Option<Conflict<'a>> {
    let records = draft.records;
    let [a_first, a_last, b_first, b_last] = *replies.first_chunk()?;
    let LeaderReply {
        node: a,
        term: a_term,
        ..
    } = LeaderReply::of(records, a_first)?;
    let LeaderReply {
        node: b,
        term: b_term,
        ..
    } = LeaderReply::of(records, b_first)?;
    for (node, term, from, to) in [
        (&a, &a_term, a_first, a_last),
        (&b, &b_term, b_first, b_last),
    ] {
        let event = draft.add_operation(to, Tone::Wrong);
        let label = format!("leads, term {term}");
        let time_range = (from.time, Some(to.time));
        draft.add_mark(
            (event, Tone::Established, &label),
            Shape::Span,
            [node; 2],
            time_range,
        );
    }
    let from = a_first.time.max(b_first.time);
    let partition = records
        .faults
        .iter()
        .rfind(|fault| fault.separates(&a, &b) && fault.overlaps(from, from));
    if let Some(partition) = partition {
        draft.add_fault(partition, None);
    }
    let [a_end, b_end] =
        [a_last, b_last].map(|last| records.invocation_and_completion(last).0.time);
    let overlap_ms = a_end.min(b_end).saturating_sub(from).as_secs_f64() * 1000.0;
    let detail = format!("in terms {a_term} and {b_term}, for at least {overlap_ms:.0} ms");
    let claim = format!("{a} and {b} led at the same time");
    Some(Conflict {
        operations: [a_first, b_first],
        claim,
        detail: Some(detail),
        symptom: None,
    })
}

/// Describes a node that reported a lower term than before.
fn describe_term_regression<'a>(
    records: &Records<'_>,
    invocations: &[&'a Operation],
) -> Option<Conflict<'a>> {
    let operations @ [earlier, later] = *invocations.first_chunk()?;
    let old = LeaderReply::of(records, earlier)?;
    let new = LeaderReply::of(records, later)?;
    let claim = format!(
        "{} went back from term {} to term {}",
        old.node, old.term, new.term
    );
    Some(Conflict {
        operations,
        claim,
        detail: None,
        symptom: Some(Symptom::LostState(operations)),
    })
}

/// Turns a checker's description into a claim. The claim cites no operations, because the events already show them.
fn quote_checker(description: &str) -> String {
    without_citations(first_example(description).trim_end_matches('.'))
}

#[cfg(test)]
mod tests {
    use crate::analysis::explanation::tests::explain_run;
    use crate::run::workload::UniqueIds;

    #[test]
    fn headline_points_out_that_duplicate_ids_are_timestamps() {
        // The history has an entry every 10 ms, so an ID is generated every 20 ms. The first two operations return the
        // same ID.
        let headline = |first_id: i64, id_increment: i64| {
            let ids = (0..20).map(|number| (number % 2, first_id + id_increment * number.max(1)));
            let history: Vec<String> = ids
                .map(|(client, id)| {
                    format!("{client} invoke generate nil\n{client} ok generate {id}")
                })
                .collect();
            explain_run(&UniqueIds, &history.join("\n"), &[]).headline()
        };
        assert_eq!(
            headline(1_800_000_000_010, 20),
            "n0 and n1 both handed out the id 1800000000030: the ids are timestamps in milliseconds."
        );
        // These IDs are not timestamps. The first series keeps pace with the clock but is too small to be a date. The
        // second series looks like a date but grows more slowly than the clock.
        assert!(!headline(5010, 20).contains("timestamps"));
        assert!(!headline(1_800_000_000_010, 1).contains("timestamps"));
    }
}
