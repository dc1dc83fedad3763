//! The elements of queues and stacks into which each element is put once.
//!
//! An operation without an answer has no end. One that may have put an element took effect if the element was
//! seen, and is left out if not. One that may have taken some element out can account for one that is missing.

use std::collections::BTreeMap;

use super::collection::Access;
use super::judged::Judged;
use super::operations::Attempt;
use crate::edn::Value;

/// What an operation did to one element.
pub(super) type Step<'a> = (Access, &'a Attempt);

/// An element, with the operations that put it and took it out.
#[derive(Clone, Copy)]
pub(super) struct Element<'a> {
    pub value: &'a Value,
    pub put: &'a Attempt,
    pub taken: Option<&'a Attempt>,
}

impl Element<'_> {
    /// The moment from which on it was certainly there.
    pub(super) fn there_from(&self) -> usize {
        self.put.returned
    }

    /// The moment until which it was certainly there.
    pub(super) fn there_until(&self) -> usize {
        self.taken.map_or(usize::MAX, |taken| taken.invoked)
    }

    /// The moment at which it was certainly gone.
    pub(super) fn gone_from(&self) -> usize {
        self.taken.map_or(usize::MAX, |taken| taken.returned)
    }
}

/// Everything that happened to a collection.
pub(super) struct Elements<'a> {
    pub all: Vec<Element<'a>>,
    /// The operations that found nothing.
    pub empty: Vec<&'a Attempt>,
    /// The operations that may have taken any element out, or none.
    pub unknown: Vec<&'a Attempt>,
}

impl<'a> Elements<'a> {
    /// Gathers elements; `None` if one was put more than once.
    ///
    /// # Errors
    ///
    /// An element was taken out that was not there.
    pub(super) fn of(steps: &'a [Step<'a>]) -> Result<Option<Elements<'a>>, Judged> {
        let mut elements: BTreeMap<&Value, Element<'a>> = BTreeMap::new();
        for (access, put) in steps {
            let Access::Put(value) = access else { continue };
            let element = Element {
                value,
                put,
                taken: None,
            };
            if value.is_nil() || elements.insert(value, element).is_some() {
                return Ok(None);
            }
        }
        let (mut empty, mut unknown) = (Vec::new(), Vec::new());
        for (access, taken) in steps {
            match access {
                Access::Put(_) => {}
                Access::Take(None) => unknown.push(*taken),
                Access::Take(Some(Value::Nil)) => empty.push(*taken),
                Access::Take(Some(value)) => take(&mut elements, value, taken)?,
            }
        }
        let is_seen =
            |element: &Element<'_>| element.taken.is_some() || element.put.result.is_some();
        Ok(Some(Elements {
            all: elements.into_values().filter(is_seen).collect(),
            empty,
            unknown,
        }))
    }

    /// Lets operations without an answer take out elements that would otherwise contradict others: each has a
    /// deadline, and the first ones go first. Returns whether all deadlines can be kept.
    ///
    /// `deadline` is the moment at which an element that was never taken out is in the way.
    pub(super) fn account_for_missing(&mut self, deadline: impl Fn(&Element<'a>) -> usize) -> bool {
        if self.unknown.is_empty() {
            return true;
        }
        let found_empty = |element: &Element<'_>| {
            let begun = |empty: &&&Attempt| empty.invoked > element.there_from();
            let returned = self.empty.iter().filter(begun).map(|empty| empty.returned);
            returned.min().unwrap_or(usize::MAX)
        };
        let mut missing: Vec<(usize, usize)> = Vec::new();
        for (place, element) in self.all.iter().enumerate() {
            if element.taken.is_none() {
                missing.push((deadline(element).min(found_empty(element)), place));
            }
        }
        missing.sort_unstable();
        self.unknown.sort_by_key(|unknown| unknown.invoked);
        let mut kept = true;
        for (i, (deadline, place)) in missing.into_iter().enumerate() {
            self.all[place].taken = self.unknown.get(i).copied();
            kept &= self.all[place].there_until() < deadline || deadline == usize::MAX;
        }
        kept
    }

    /// An operation that found nothing although, at each moment while it ran, some element was certainly there.
    pub(super) fn never_empty(&self, name: &str) -> Option<Judged> {
        let is_there = |element: &&Element<'_>| element.there_from() < element.there_until();
        let stretches = apart(self.all.iter().filter(is_there).copied().collect());
        for &found_nothing in &self.empty {
            let (begun, returned) = (found_nothing.invoked, found_nothing.returned);
            let after = stretches.partition_point(|(_, there)| there[0].there_from() < begun);
            let Some((until, there)) = after.checked_sub(1).map(|place| &stretches[place]) else {
                continue;
            };
            if *until > returned {
                // Each element that was there longer than all before it.
                let mut until = 0;
                let mut proof = there.clone();
                proof.retain(|element| {
                    let is_longer = element.there_until() > until;
                    until = until.max(element.there_until());
                    is_longer && element.there_until() > begun && element.there_from() < returned
                });
                let what = format!(
                    "the {name} was found empty, although it held an element the whole time"
                );
                return Some(invalid("not-empty", what, Some(found_nothing), proof));
            }
        }
        None
    }
}

/// Splits elements where the collection can have been empty, and returns each part with the moment until which something
/// was in it.
pub(super) fn apart<'a>(mut elements: Vec<Element<'a>>) -> Vec<(usize, Vec<Element<'a>>)> {
    elements.sort_by_key(Element::there_from);
    let mut parts: Vec<(usize, Vec<Element<'a>>)> = Vec::new();
    for element in elements {
        match parts.last_mut() {
            Some((until, part)) if element.there_from() < *until => {
                *until = element.there_until().max(*until);
                part.push(element);
            }
            _ => parts.push((element.there_until(), vec![element])),
        }
    }
    parts
}

fn take<'a>(
    elements: &mut BTreeMap<&Value, Element<'a>>,
    value: &Value,
    taken: &'a Attempt,
) -> Result<(), Judged> {
    let Some(element) = elements.get_mut(value) else {
        let what = format!("{value} was removed, but never added");
        return Err(invalid("unexpected-element", what, Some(taken), []));
    };
    if element.taken.is_some() {
        let what = format!("{value} was added once and removed twice");
        return Err(invalid("duplicate-element", what, Some(taken), [*element]));
    }
    if taken.returned < element.put.invoked {
        let what = format!("{value} was removed before it was added");
        return Err(invalid("early-element", what, Some(taken), [*element]));
    }
    element.taken = Some(taken);
    Ok(())
}

/// A violation, with an operation and elements that prove it.
pub(super) fn invalid<'a>(
    anomaly: &str,
    what: String,
    operation: Option<&'a Attempt>,
    elements: impl IntoIterator<Item = Element<'a>>,
) -> Judged {
    let of_elements = elements
        .into_iter()
        .flat_map(|element| [Some(element.put), element.taken]);
    let mut attempts: Vec<&Attempt> = of_elements.flatten().chain(operation).collect();
    attempts.sort_by_key(|attempt| attempt.invoked);
    attempts.dedup_by_key(|attempt| attempt.invoked);
    let proof = attempts.iter().map(|attempt| (*attempt, attempt.invoked));
    Judged::shown(anomaly, &what, &proof.collect::<Vec<_>>())
}
