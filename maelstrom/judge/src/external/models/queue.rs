//! Finds violations in a queue to which each element is added only once. Each violation involves
//! two elements (Henzinger, Sezgin and Vafeiadis, "Aspect-oriented linearizability proofs", 2013).

use super::check_result::CheckResult;
use super::elements::{Element, violation_with_proof};

/// Returns a function that computes the time by which an element must be dequeued to preserve FIFO
/// order. This deadline is the earliest time at which an element that was enqueued later has
/// certainly been dequeued. Times are history indices, and `usize::MAX` means no deadline.
pub(super) fn removal_deadline(elements: &[Element<'_>]) -> impl Fn(&Element<'_>) -> usize + use<> {
    let lifetimes = elements
        .iter()
        .map(|element| (element.addition.invoked, element.absent_from()));
    let mut lifetimes: Vec<(usize, usize)> = lifetimes.collect();
    lifetimes.sort();
    // Replace each removal time with the earliest one among this and all later elements.
    for i in (1..lifetimes.len()).rev() {
        lifetimes[i - 1].1 = lifetimes[i - 1].1.min(lifetimes[i].1);
    }
    move |element| {
        let next_index =
            lifetimes.partition_point(|(enqueue_start, _)| *enqueue_start < element.present_from());
        lifetimes
            .get(next_index)
            .map_or(usize::MAX, |(_, removal_time)| *removal_time)
    }
}

/// Finds two elements that were dequeued in the reverse of their enqueue order, or of which only
/// the later one was dequeued.
pub(super) fn fifo_violation(elements: &[Element<'_>]) -> Option<CheckResult> {
    let (mut by_enqueue_end, mut by_enqueue_start): (Vec<_>, Vec<_>) =
        (elements.to_vec(), elements.to_vec());
    by_enqueue_end.sort_by_key(Element::present_from);
    by_enqueue_start.sort_by_key(|element| element.addition.invoked);
    let mut by_enqueue_end = by_enqueue_end.into_iter().peekable();
    // Of the elements that were certainly enqueued before `later`, the one that stayed longest.
    let mut last_removed: Option<Element<'_>> = None;
    for later in by_enqueue_start {
        let enqueue_start = later.addition.invoked;
        while let Some(earlier) =
            by_enqueue_end.next_if(|earlier| earlier.present_from() < enqueue_start)
        {
            last_removed = last_removed
                .into_iter()
                .chain([earlier])
                .max_by_key(Element::present_until);
        }
        if let Some(last_removed) = last_removed
            && last_removed.present_until() > later.absent_from()
        {
            let (first, second) = (last_removed.value, later.value);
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
                [last_removed, later],
            ));
        }
    }
    None
}
