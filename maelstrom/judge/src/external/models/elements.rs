//! Tracks the lifetime of each element of a queue or stack, provided that no element is added twice.
//!
//! An indeterminate operation has no end time. An indeterminate addition counts if its element was
//! observed, and is ignored otherwise. An indeterminate removal can account for one missing element.

use std::collections::BTreeMap;

use super::check_result::CheckResult;
use super::collection::Access;
use super::operations::Attempt;
use crate::edn::Value;

/// One addition or removal, and the operation that it belongs to.
pub(super) type CollectionStep<'a> = (Access, &'a Attempt);

/// An element, with the operations that added and removed it.
#[derive(Clone, Copy)]
pub(super) struct Element<'a> {
    pub value: &'a Value,
    pub put: &'a Attempt,
    pub removal: Option<&'a Attempt>,
}

impl Element<'_> {
    /// Returns the time from which the element was certainly present.
    pub(super) fn present_from(&self) -> usize {
        self.put.returned
    }

    /// Returns the time until which the element was certainly present.
    pub(super) fn present_until(&self) -> usize {
        self.removal.map_or(usize::MAX, |removal| removal.invoked)
    }

    /// Returns the time from which the element was certainly absent again.
    pub(super) fn absent_from(&self) -> usize {
        self.removal.map_or(usize::MAX, |removal| removal.returned)
    }
}

/// The elements of a collection, and the removals that returned no element.
pub(super) struct Elements<'a> {
    pub all: Vec<Element<'a>>,
    /// The removals that found the collection empty.
    pub empty: Vec<&'a Attempt>,
    /// The indeterminate removals, each of which may or may not have removed an element.
    pub unknown: Vec<&'a Attempt>,
}

impl<'a> Elements<'a> {
    /// Collects the elements. Returns `None` if an element is nil or was added more than once.
    ///
    /// # Errors
    ///
    /// Returns a violation if an element was removed at a time when it cannot have been in the
    /// collection.
    pub(super) fn of(steps: &'a [CollectionStep<'a>]) -> Result<Option<Elements<'a>>, CheckResult> {
        let mut elements: BTreeMap<&Value, Element<'a>> = BTreeMap::new();
        for (access, put) in steps {
            let Access::Put(value) = access else { continue };
            let element = Element {
                value,
                put,
                removal: None,
            };
            if value.is_nil() || elements.insert(value, element).is_some() {
                return Ok(None);
            }
        }
        let (mut empty, mut unknown) = (Vec::new(), Vec::new());
        for (access, removal) in steps {
            match access {
                Access::Put(_) => {}
                Access::Take(None) => unknown.push(*removal),
                Access::Take(Some(Value::Nil)) => empty.push(*removal),
                Access::Take(Some(value)) => record_removal(&mut elements, value, removal)?,
            }
        }
        let took_effect =
            |element: &Element<'_>| element.removal.is_some() || element.put.result.is_some();
        Ok(Some(Elements {
            all: elements.into_values().filter(took_effect).collect(),
            empty,
            unknown,
        }))
    }

    /// Assigns the indeterminate removals to the elements that have no recorded removal, earliest
    /// deadline first. Returns whether all deadlines can be met.
    ///
    /// `deadline` returns the time by which an element must be removed to avoid a violation.
    pub(super) fn account_for_missing(&mut self, deadline: impl Fn(&Element<'a>) -> usize) -> bool {
        if self.unknown.is_empty() {
            return true;
        }
        let first_empty_result_time = |element: &Element<'_>| {
            let is_later = |empty: &&&Attempt| empty.invoked > element.present_from();
            let returned = self
                .empty
                .iter()
                .filter(is_later)
                .map(|empty| empty.returned);
            returned.min().unwrap_or(usize::MAX)
        };
        let mut missing: Vec<(usize, usize)> = Vec::new();
        for (position, element) in self.all.iter().enumerate() {
            if element.removal.is_none() {
                missing.push((
                    deadline(element).min(first_empty_result_time(element)),
                    position,
                ));
            }
        }
        missing.sort_unstable();
        self.unknown.sort_by_key(|unknown| unknown.invoked);
        let mut all_met = true;
        for (i, (deadline, position)) in missing.into_iter().enumerate() {
            self.all[position].removal = self.unknown.get(i).copied();
            all_met &= self.all[position].present_until() < deadline || deadline == usize::MAX;
        }
        all_met
    }

    /// Finds a removal that returned nothing, although the collection was certainly nonempty
    /// throughout the operation.
    pub(super) fn false_empty_result(&self, name: &str) -> Option<CheckResult> {
        let is_present = |element: &&Element<'_>| element.present_from() < element.present_until();
        let nonempty_periods =
            split_where_empty(self.all.iter().filter(is_present).copied().collect());
        for &empty_removal in &self.empty {
            let (start, returned) = (empty_removal.invoked, empty_removal.returned);
            let after =
                nonempty_periods.partition_point(|(_, group)| group[0].present_from() < start);
            let Some((until, group)) = after
                .checked_sub(1)
                .map(|position| &nonempty_periods[position])
            else {
                continue;
            };
            if *until > returned {
                // To shorten the proof, keep only the elements that were removed later than every
                // element before them.
                let mut until = 0;
                let mut proof = group.clone();
                proof.retain(|element| {
                    let is_longer = element.present_until() > until;
                    until = until.max(element.present_until());
                    is_longer
                        && element.present_until() > start
                        && element.present_from() < returned
                });
                let summary = format!(
                    "the {name} was found empty, although it held an element the whole time"
                );
                return Some(invalid("not-empty", summary, Some(empty_removal), proof));
            }
        }
        None
    }
}

/// Splits the elements into groups wherever the collection may have been empty. Returns each group
/// with the time until which at least one of its elements was present.
pub(super) fn split_where_empty<'a>(
    mut elements: Vec<Element<'a>>,
) -> Vec<(usize, Vec<Element<'a>>)> {
    elements.sort_by_key(Element::present_from);
    let mut parts: Vec<(usize, Vec<Element<'a>>)> = Vec::new();
    for element in elements {
        match parts.last_mut() {
            Some((until, part)) if element.present_from() < *until => {
                *until = element.present_until().max(*until);
                part.push(element);
            }
            _ => parts.push((element.present_until(), vec![element])),
        }
    }
    parts
}

fn record_removal<'a>(
    elements: &mut BTreeMap<&Value, Element<'a>>,
    value: &Value,
    removal: &'a Attempt,
) -> Result<(), CheckResult> {
    let Some(element) = elements.get_mut(value) else {
        let summary = format!("{value} was removed, but never added");
        return Err(invalid("unexpected-element", summary, Some(removal), []));
    };
    if element.removal.is_some() {
        let summary = format!("{value} was added once and removed twice");
        return Err(invalid(
            "duplicate-element",
            summary,
            Some(removal),
            [*element],
        ));
    }
    if removal.returned < element.put.invoked {
        let summary = format!("{value} was removed before it was added");
        return Err(invalid("early-element", summary, Some(removal), [*element]));
    }
    element.removal = Some(removal);
    Ok(())
}

/// Builds an invalid result. Its proof lists `operation` and the additions and removals of
/// `elements`.
pub(super) fn invalid<'a>(
    anomaly: &str,
    summary: String,
    operation: Option<&'a Attempt>,
    elements: impl IntoIterator<Item = Element<'a>>,
) -> CheckResult {
    let element_attempts = elements
        .into_iter()
        .flat_map(|element| [Some(element.put), element.removal]);
    let mut attempts: Vec<&Attempt> = element_attempts.flatten().chain(operation).collect();
    attempts.sort_by_key(|attempt| attempt.invoked);
    attempts.dedup_by_key(|attempt| attempt.invoked);
    let proof = attempts.iter().map(|attempt| (*attempt, attempt.invoked));
    CheckResult::with_proof(anomaly, &summary, &proof.collect::<Vec<_>>())
}
