//! Finds linearizability violations in the history of a stack. Each element must be pushed only
//! once.
//!
//! In a valid stack, the lifetimes of the elements (from push to pop) are nested like parentheses.
//! Two kinds of element always fit into the nesting. The first kind has a push and a pop that
//! overlap in time, so the pop can directly follow the push. The second kind can be pushed before
//! all other elements and popped after them.
//!
//! The algorithm discards such elements one by one. It also splits the history into independent
//! parts at every point where the stack may have been empty. The history is linearizable if and
//! only if all elements can be discarded. The algorithm is from Lee and Mathur, "Efficient
//! Decrease-and-Conquer Linearizability Monitoring", 2025.
//!
//! An element is certainly on the stack from the end of its push (`present_from`) until the start
//! of its pop (`present_until`). It is certainly gone from the end of its pop onward
//! (`absent_from`).

use super::check_result::CheckResult;
use super::elements::{Element, split_where_empty, violation_with_proof};
use eddy_checkers::check::object::minimize;

/// Counterexamples with more elements than this are not minimized.
const MAX_ELEMENTS_TO_MINIMIZE: usize = 500;

/// Returns the deadline for popping `element`. An element must be popped before any element below
/// it. The deadline is therefore the earliest time at which the pop of a lower element completes.
/// Times are history indices, and `usize::MAX` means that there is no deadline.
pub(super) fn pop_deadline(element: &Element<'_>, all_elements: &[Element<'_>]) -> usize {
    let is_below = |other: &&Element<'_>| {
        other.present_from() < element.addition.invocation_index
            && other.present_until() > element.present_from()
    };
    let removal_times = all_elements
        .iter()
        .filter(is_below)
        .map(Element::absent_from);
    removal_times.min().unwrap_or(usize::MAX)
}

/// Returns a violation that cites a set of elements whose lifetimes cannot be nested. The set is
/// minimized unless it is very large. Returns `None` if all lifetimes can be nested.
pub(super) fn nesting_violation(elements: &[Element<'_>]) -> Option<CheckResult> {
    let mut counterexample = find_unnestable(elements.to_vec())?;
    if counterexample.len() <= MAX_ELEMENTS_TO_MINIMIZE {
        // Greedy minimization is sound, because discarding an element never creates a violation.
        counterexample = minimize(counterexample, |_| false, find_unnestable);
    }
    counterexample.sort_by_key(Element::present_from);
    let summary = match &counterexample[..] {
        [below, above] => format!("{} was removed from below {}", below.value, above.value),
        larger_set => format!(
            "no order of the operations on these {} elements explains them",
            larger_set.len()
        ),
    };
    Some(violation_with_proof(
        "not-nested",
        summary,
        None,
        &counterexample,
    ))
}

/// Returns elements whose lifetimes cannot be nested, or `None` if there are none.
fn find_unnestable<'a>(elements: Vec<Element<'a>>) -> Option<Vec<Element<'a>>> {
    let mut parts = vec![elements];
    while let Some(mut part) = parts.pop() {
        // Discard the elements that can be popped right after they are pushed.
        part.retain(|element| element.present_from() < element.present_until());
        let mut periods = split_where_empty(without_outermost(part));
        if periods.len() == 1 {
            return periods.pop().map(|period| period.elements);
        }
        parts.extend(periods.into_iter().map(|period| period.elements));
    }
    None
}

/// Repeatedly discards an *outermost* element, and returns the elements that remain. An element is
/// outermost if it can be pushed before all other elements and popped after them.
fn without_outermost<'a>(elements: Vec<Element<'a>>) -> Vec<Element<'a>> {
    let order_by = |key: &dyn Fn(&Element<'_>) -> usize| {
        let mut order: Vec<usize> = (0..elements.len()).collect();
        order.sort_by_key(|&position| key(&elements[position]));
        order
    };
    let push_start_order = order_by(&|element| element.addition.invocation_index);
    let push_end_order = order_by(&|element| element.present_from());
    let mut pop_start_order = order_by(&|element| element.present_until());
    pop_start_order.reverse();

    let mut remaining = Remaining {
        by_push_start: &push_start_order,
        by_push_end: &push_end_order,
        by_latest_pop_start: &pop_start_order,
        is_retained: vec![true; elements.len()],
    };
    while let Some(outermost) = remaining.find_outermost(&elements) {
        remaining.discard(outermost);
    }
    let elements_with_flags = elements.into_iter().zip(remaining.is_retained);
    elements_with_flags
        .filter(|(_, is_retained)| *is_retained)
        .map(|(element, _)| element)
        .collect()
}

/// The positions of the elements that have not been discarded, in three orders. Each list begins
/// with a retained element, but may contain discarded ones further on.
struct Remaining<'o> {
    by_push_start: &'o [usize],
    by_push_end: &'o [usize],
    by_latest_pop_start: &'o [usize],
    is_retained: Vec<bool>,
}

impl Remaining<'_> {
    fn find_outermost(&self, elements: &[Element<'_>]) -> Option<usize> {
        // An element cannot be the first one pushed if its push began after another push had ended.
        let first_push_end = elements[*self.by_push_end.first()?].present_from();
        self.retained(self.by_push_start)
            .take_while(|&position| elements[position].addition.invocation_index <= first_push_end)
            .find(|&position| self.is_outermost(position, elements))
    }

    fn is_outermost(&self, position: usize, elements: &[Element<'_>]) -> bool {
        let element = &elements[position];
        let first_other = |order| self.retained(order).find(|&other| other != position);
        let can_be_pushed_first = first_other(self.by_push_end)
            .is_none_or(|other| element.addition.invocation_index < elements[other].present_from());
        let can_be_popped_last = first_other(self.by_latest_pop_start)
            .is_none_or(|other| element.absent_from() > elements[other].present_until());
        // An element that is never popped can stay at the bottom.
        can_be_pushed_first && (can_be_popped_last || element.removal.is_none())
    }

    fn retained(&self, order: &[usize]) -> impl Iterator<Item = usize> {
        order
            .iter()
            .copied()
            .filter(|&position| self.is_retained[position])
    }

    fn discard(&mut self, position: usize) {
        self.is_retained[position] = false;
        for order in [
            &mut self.by_push_start,
            &mut self.by_push_end,
            &mut self.by_latest_pop_start,
        ] {
            while let Some((&first, rest)) = order.split_first()
                && !self.is_retained[first]
            {
                *order = rest;
            }
        }
    }
}
