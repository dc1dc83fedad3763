//! Finds violations in a stack onto which each element is pushed only once.
//!
//! An element does not constrain the others if it can be pushed first and popped last, or popped
//! right after it is pushed. Such elements are discarded one by one. Wherever the stack may have
//! been empty, the history splits into two independent parts. The history is linearizable if and
//! only if no element remains in the end. This follows Lee and Mathur, "Efficient
//! Decrease-and-Conquer Linearizability Monitoring", 2025.

use super::elements::{Element, apart, invalid};
use super::judged::Judged;
use crate::check::object::without_needless;

/// The maximum number of elements in a counterexample that is minimized.
const MINIMISED: usize = 500;

/// Returns the deadline for popping an element: the earliest time at which an element that was
/// certainly below it is gone.
pub(super) fn below_is_gone(element: &Element<'_>, all: &[Element<'_>]) -> usize {
    let is_below = |other: &&Element<'_>| {
        other.there_from() < element.put.invoked && other.there_until() > element.there_from()
    };
    let gone = all.iter().filter(is_below).map(Element::gone_from);
    gone.min().unwrap_or(usize::MAX)
}

/// Finds a minimal set of elements whose lifetimes cannot be nested.
pub(super) fn crossed(elements: &[Element<'_>]) -> Option<Judged> {
    let mut smallest = tangled(elements.to_vec())?;
    if smallest.len() <= MINIMISED {
        // Discarding an element never creates a violation.
        smallest = without_needless(smallest, |_| false, tangled);
    }
    smallest.sort_by_key(Element::there_from);
    let what = match &smallest[..] {
        [below, above] => format!("{} was removed from below {}", below.value, above.value),
        more => format!(
            "no order of the operations on these {} elements explains them",
            more.len()
        ),
    };
    Some(invalid("not-nested", what, None, smallest))
}

/// Returns elements whose lifetimes cannot be nested, or `None` if there are none.
fn tangled<'a>(elements: Vec<Element<'a>>) -> Option<Vec<Element<'a>>> {
    let mut parts = vec![elements];
    while let Some(mut part) = parts.pop() {
        // Discard the elements that can be popped right after they are pushed.
        part.retain(|element| element.there_from() < element.there_until());
        let mut split = apart(without_outermost(part));
        if split.len() == 1 {
            return split.pop().map(|(_, tangled)| tangled);
        }
        parts.extend(split.into_iter().map(|(_, part)| part));
    }
    None
}

/// Discards elements that can be pushed before all others and popped after them.
fn without_outermost<'a>(elements: Vec<Element<'a>>) -> Vec<Element<'a>> {
    let mut is_left = vec![true; elements.len()];
    let order_by = |key: &dyn Fn(&Element<'_>) -> usize| {
        let mut order: Vec<usize> = (0..elements.len()).collect();
        order.sort_by_key(|&place| key(&elements[place]));
        order
    };
    let by_push = order_by(&|element| element.put.invoked);
    let by_pushed = order_by(&|element| element.there_from());
    let mut by_pop = order_by(&|element| element.there_until());
    by_pop.reverse();
    // In each of the three orders, the elements before this position have been discarded.
    let mut starts = [0; 3];
    loop {
        for (start, order) in starts.iter_mut().zip([&by_push, &by_pushed, &by_pop]) {
            while order.get(*start).is_some_and(|&place| !is_left[place]) {
                *start += 1;
            }
        }
        let first_but = |order: &[usize], place: usize| {
            order
                .iter()
                .copied()
                .find(|&other| is_left[other] && other != place)
        };
        let is_outermost = |place: usize| {
            let element = &elements[place];
            let first_pushed = first_but(&by_pushed[starts[1]..], place);
            let last_popped = first_but(&by_pop[starts[2]..], place);
            first_pushed.is_none_or(|other| element.put.invoked < elements[other].there_from())
                && last_popped.is_none_or(|other| {
                    // An element that is never popped can stay at the bottom.
                    element.taken.is_none() || element.gone_from() > elements[other].there_until()
                })
        };
        let Some(&first) = by_pushed.get(starts[1]) else {
            break;
        };
        // An element cannot be first if its push began after another push had ended.
        let candidates = by_push[starts[0]..]
            .iter()
            .copied()
            .filter(|&place| is_left[place]);
        let mut candidates = candidates
            .take_while(|&place| elements[place].put.invoked <= elements[first].there_from());
        let Some(outermost) = candidates.find(|&place| is_outermost(place)) else {
            break;
        };
        is_left[outermost] = false;
    }
    let left = elements.into_iter().zip(is_left);
    left.filter(|(_, is_left)| *is_left)
        .map(|(element, _)| element)
        .collect()
}
