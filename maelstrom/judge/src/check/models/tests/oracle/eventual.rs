//! Brute-force oracles for the tests. They compute the expected verdict for histories of eventually
//! consistent counters and sets.
//!
//! A `Step` is one operation. A history has at most two objects (counters or sets), and their keys
//! are 0 and 1.

use super::objects::Step;
use super::{Span, exists_execution};
use eddy_checkers::check::Verdict;
use eddy_checkers::history::Kind;

/// Returns the successful reads of one object, in invocation order.
fn reads(steps: &[Step], key: usize) -> impl Iterator<Item = &Step> {
    let is_read =
        move |step: &&Step| step.key == key && step.f == "read" && step.span.outcome == Kind::Ok;
    steps.iter().filter(is_read)
}

fn updates(steps: &[Step], key: usize) -> impl Iterator<Item = &Step> {
    steps
        .iter()
        .filter(move |step| step.key == key && step.f != "read")
}

fn result_of(read: &Step) -> &[i64] {
    read.result.as_deref().unwrap()
}

/// Returns the *final reads* of a counter, which are the reads that began after all of its updates
/// had ended.
pub(super) fn final_reads(steps: &[Step], key: usize) -> impl Iterator<Item = &Step> {
    reads(steps, key)
        .filter(move |read| updates(steps, key).all(|update| update.span.end < read.span.start))
}

/// Returns the verdict for a history of counters. Each final read must equal `initial` plus the sum
/// of the applied updates. Every acknowledged update counts as applied. An update with an unknown
/// outcome may or may not have been applied.
pub(super) fn counter_verdict(steps: &[Step], initial: i64) -> Verdict {
    let is_possible = |read: &Step| {
        let updates: Vec<&Step> = updates(steps, read.key).collect();
        let spans: Vec<Span> = updates.iter().map(|update| update.span).collect();
        let delta = |index: &usize| {
            updates[*index].argument[0] * if updates[*index].f == "add" { 1 } else { -1 }
        };
        exists_execution(
            &spans,
            // The order of the updates does not affect their sum, so try only one order.
            |a, b| a < b,
            |applied_updates| {
                result_of(read) == [initial + applied_updates.iter().map(delta).sum::<i64>()]
            },
        )
    };
    Verdict::from_valid(
        (0..2)
            .flat_map(|key| final_reads(steps, key))
            .all(is_possible),
    )
}

/// Returns the verdict for a history of sets. A read may return only elements that were added. In
/// addition, the last read must return every element that was known to be in the set when that read
/// began. An element is known to be in the set once its `add` has been acknowledged, or once a read
/// has returned it.
pub(super) fn set_verdict(steps: &[Step]) -> Verdict {
    let is_valid_for_key = |key| {
        let was_added = |element: &i64, read: &Step| {
            updates(steps, key).any(|add| {
                add.argument[0] == *element
                    && add.span.outcome != Kind::Fail
                    && add.span.start < read.span.end
            })
        };
        let is_complete = |last_read: &Step| {
            let additions = updates(steps, key).map(|add| (add.span, &add.argument[..1]));
            let observations =
                additions.chain(reads(steps, key).map(|read| (read.span, result_of(read))));
            observations
                .filter(|(span, _)| span.precedes(last_read.span))
                .all(|(_, elements)| {
                    elements
                        .iter()
                        .all(|element| result_of(last_read).contains(element))
                })
        };
        reads(steps, key).all(|read| {
            result_of(read)
                .iter()
                .all(|element| was_added(element, read))
        }) && reads(steps, key).last().is_none_or(is_complete)
    };
    Verdict::from_valid((0..2).all(is_valid_for_key))
}

/// Returns whether the history says enough about the set for a definite verdict (valid or invalid).
/// This requires at least one successful read of the set. If `is_eventual` is true (the model is
/// eventual consistency), the last read must also be nonempty.
pub(super) fn is_set_tested(steps: &[Step], key: usize, is_eventual: bool) -> bool {
    let last = reads(steps, key).last();
    last.is_some_and(|read| !is_eventual || !result_of(read).is_empty())
}
