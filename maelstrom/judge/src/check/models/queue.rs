//! Finds violations of FIFO order in the history of a queue. This module assumes that no element is
//! enqueued twice. Every violation then involves just two elements (Henzinger, Sezgin and
//! Vafeiadis, "Aspect-oriented linearizability proofs", 2013).
//!
//! Times are history indices. An element is certainly in the queue from `present_from` (when its
//! enqueue completes) until `present_until` (when its dequeue is invoked). It is certainly gone at
//! `absent_from` (when its dequeue completes).

use super::check_result::CheckResult;
use super::elements::{Element, violation_with_proof};

/// Returns a function that computes an element's dequeue deadline. `usize::MAX` means no deadline.
///
/// In FIFO order, an element must leave the queue before every element that was enqueued after it.
/// Its deadline is therefore the earliest `absent_from` of those later elements.
pub(super) fn removal_deadline(elements: &[Element<'_>]) -> impl Fn(&Element<'_>) -> usize + use<> {
    let mut deadlines: Vec<(usize, usize)> = elements
        .iter()
        .map(|element| (element.addition.invocation_index, element.absent_from()))
        .collect();
    deadlines.sort();
    // Compute the suffix minimum: entry `i` gets the earliest removal time in `deadlines[i..]`.
    let mut earliest_removal = usize::MAX;
    for (_, removal_time) in deadlines.iter_mut().rev() {
        earliest_removal = earliest_removal.min(*removal_time);
        *removal_time = earliest_removal;
    }
    move |element| {
        let next_index =
            deadlines.partition_point(|(enqueue_start, _)| *enqueue_start < element.present_from());
        deadlines
            .get(next_index)
            .map_or(usize::MAX, |(_, removal_time)| *removal_time)
    }
}

/// Finds an element that overtook an earlier one. The earlier element was either dequeued too late
/// or never dequeued.
pub(super) fn fifo_violation(elements: &[Element<'_>]) -> Option<CheckResult> {
    let mut by_enqueue_end = elements.to_vec();
    let mut by_enqueue_start = elements.to_vec();
    by_enqueue_end.sort_by_key(Element::present_from);
    by_enqueue_start.sort_by_key(|element| element.addition.invocation_index);
    let mut by_enqueue_end = by_enqueue_end.into_iter().peekable();
    // Of the elements that were certainly enqueued before the loop's current element (`later`),
    // this one leaves the queue last.
    let mut last_removed: Option<Element<'_>> = None;
    for later in by_enqueue_start {
        let enqueue_start = later.addition.invocation_index;
        while let Some(earlier) =
            by_enqueue_end.next_if(|earlier| earlier.present_from() < enqueue_start)
        {
            if last_removed.is_none_or(|last| earlier.present_until() >= last.present_until()) {
                last_removed = Some(earlier);
            }
        }
        if let Some(last_removed) = last_removed
            && last_removed.present_until() > later.absent_from()
        {
            let first = last_removed.value;
            let second = later.value;
            let (anomaly, summary) = match last_removed.removal {
                Some(_) => (
                    "reordered",
                    format!("{first} was added before {second}, and removed after it"),
                ),
                None => (
                    "lost-element",
                    format!("{first} was added before {second}, but only {second} was removed"),
                ),
            };
            return Some(violation_with_proof(
                anomaly,
                summary,
                None,
                &[last_removed, later],
            ));
        }
    }
    None
}
