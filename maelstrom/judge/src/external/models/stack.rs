//! What can go wrong in a stack onto which each element is pushed once.
//!
//! What happens to one element never hinders the others if it can be pushed first and popped last of all, or
//! pushed and popped at once. So such elements are left out, one after the other. Where the stack can have been
//! empty for a moment, what came before and after are histories of their own. If nothing is left in the end,
//! there is an order of all operations; else what is left has none. (Decrease and conquer, as in Lee and Mathur,
//! "Efficient Decrease-and-Conquer Linearizability Monitoring", 2025.)

use super::elements::{Element, apart, invalid};
use super::judged::Judged;
use crate::check::object::without_needless;

/// The longest part of a history, in elements, of which the smallest contradiction is looked for.
const MINIMISED: usize = 500;

/// Tells when an element is in the way: once one that was certainly below it is gone.
pub(super) fn below_is_gone(element: &Element<'_>, all: &[Element<'_>]) -> usize {
    let is_below = |other: &&Element<'_>| {
        other.there_from() < element.put.invoked && other.there_until() > element.there_from()
    };
    let gone = all.iter().filter(is_below).map(Element::gone_from);
    gone.min().unwrap_or(usize::MAX)
}

/// Finds the smallest set of elements that cannot be nested in each other.
pub(super) fn crossed(elements: &[Element<'_>]) -> Option<Judged> {
    let mut smallest = tangled(elements.to_vec())?;
    if smallest.len() <= MINIMISED {
        // Without one element, the others contradict each other no more than with it.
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

/// Returns elements that cannot be nested in each other; `None` if all can.
fn tangled<'a>(elements: Vec<Element<'a>>) -> Option<Vec<Element<'a>>> {
    let mut parts = vec![elements];
    while let Some(mut part) = parts.pop() {
        // The others can be pushed and popped at once.
        part.retain(|element| element.there_from() < element.there_until());
        let mut split = apart(without_outermost(part));
        if split.len() == 1 {
            return split.pop().map(|(_, tangled)| tangled);
        }
        parts.extend(split.into_iter().map(|(_, part)| part));
    }
    None
}

/// Leaves out elements that can be pushed before all others and popped after them.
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
    // All before these places are left out.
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
                    // Nothing that stays says when it would have been popped.
                    element.taken.is_none() || element.gone_from() > elements[other].there_until()
                })
        };
        let Some(&first) = by_pushed.get(starts[1]) else {
            break;
        };
        // One that was pushed after another had been is not the first.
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
