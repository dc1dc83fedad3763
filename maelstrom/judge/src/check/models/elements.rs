//! Tracks when each element of a queue or stack was added and removed. This works only for
//! histories in which no element is added twice.
//!
//! Times are history indices, and `usize::MAX` means never. An *indeterminate* operation has no
//! response, and therefore no end time. An indeterminate addition is treated as successful if some
//! removal returned its element, and is ignored otherwise. An indeterminate removal may have
//! removed any one element that no other removal returned.

use std::collections::BTreeMap;

use super::check_result::CheckResult;
use super::collection::CollectionOp;
use super::operations::Attempt;
use eddy_checkers::edn::Value;

/// One addition or removal, paired with the operation that performed it. An `Attempt` is an
/// operation in the history.
pub(super) type CollectionStep<'a> = (CollectionOp, &'a Attempt);

/// An element, with the operations that added and removed it.
#[derive(Clone, Copy)]
pub(super) struct Element<'a> {
    pub value: &'a Value,
    pub addition: &'a Attempt,
    pub removal: Option<&'a Attempt>,
}

impl Element<'_> {
    /// Returns the start of the period in which the element was certainly present.
    pub(super) fn present_from(&self) -> usize {
        self.addition.completion_index
    }

    /// Returns the end of the period in which the element was certainly present.
    pub(super) fn present_until(&self) -> usize {
        self.removal
            .map_or(usize::MAX, |removal| removal.invocation_index)
    }

    /// Returns the earliest time at which the element had certainly been removed.
    pub(super) fn absent_from(&self) -> usize {
        self.removal
            .map_or(usize::MAX, |removal| removal.completion_index)
    }
}

/// The elements of a collection, plus the removals that returned no element.
pub(super) struct Elements<'a> {
    pub all: Vec<Element<'a>>,
    /// The removals that found the collection empty.
    pub empty_removals: Vec<&'a Attempt>,
    /// The indeterminate removals, each of which may or may not have removed an element.
    pub indeterminate_removals: Vec<&'a Attempt>,
}

impl<'a> Elements<'a> {
    /// Collects the elements. Returns `None` if an element is nil or was added more than once.
    ///
    /// # Errors
    ///
    /// Returns a violation if a removal returned an element that cannot have been in the collection
    /// at that time.
    pub(super) fn from_steps(
        steps: &'a [CollectionStep<'a>],
    ) -> Result<Option<Elements<'a>>, CheckResult> {
        let mut elements: BTreeMap<&Value, Element<'a>> = BTreeMap::new();
        for (op, addition) in steps {
            let CollectionOp::Add(value) = op else {
                continue;
            };
            let element = Element {
                value,
                addition,
                removal: None,
            };
            if value.is_nil() || elements.insert(value, element).is_some() {
                return Ok(None);
            }
        }
        let mut empty_removals = Vec::new();
        let mut indeterminate_removals = Vec::new();
        for (op, removal) in steps {
            match op {
                CollectionOp::Add(_) => {}
                CollectionOp::Remove(None) => indeterminate_removals.push(*removal),
                CollectionOp::Remove(Some(Value::Nil)) => empty_removals.push(*removal),
                CollectionOp::Remove(Some(value)) => record_removal(&mut elements, value, removal)?,
            }
        }
        let took_effect =
            |element: &Element<'_>| element.removal.is_some() || element.addition.result.is_some();
        Ok(Some(Elements {
            all: elements.into_values().filter(took_effect).collect(),
            empty_removals,
            indeterminate_removals,
        }))
    }

    /// Assigns the indeterminate removals to the elements that have no recorded removal. The
    /// element with the earliest deadline gets the earliest removal. Returns whether all deadlines
    /// can be met. If the history has no indeterminate removals, does nothing and returns `true`.
    ///
    /// `deadline` returns an element's deadline. To avoid a violation, the element's removal must
    /// begin before that time.
    pub(super) fn assign_indeterminate_removals(
        &mut self,
        deadline: impl Fn(&Element<'a>) -> usize,
    ) -> bool {
        if self.indeterminate_removals.is_empty() {
            return true;
        }
        // Suppose that a removal starts after the element was added, and finds the collection
        // empty. The element must be gone before that removal completes. This gives the element
        // another deadline.
        let next_found_empty_at = |element: &Element<'_>| {
            let is_later = |removal: &&&Attempt| removal.invocation_index > element.present_from();
            let completion_times = self
                .empty_removals
                .iter()
                .filter(is_later)
                .map(|removal| removal.completion_index);
            completion_times.min().unwrap_or(usize::MAX)
        };
        let mut deadlines_and_positions: Vec<(usize, usize)> = Vec::new();
        for (position, element) in self.all.iter().enumerate() {
            if element.removal.is_none() {
                deadlines_and_positions.push((
                    deadline(element).min(next_found_empty_at(element)),
                    position,
                ));
            }
        }
        deadlines_and_positions.sort_unstable();
        self.indeterminate_removals
            .sort_by_key(|removal| removal.invocation_index);
        let mut are_deadlines_met = true;
        for (i, (deadline, position)) in deadlines_and_positions.into_iter().enumerate() {
            self.all[position].removal = self.indeterminate_removals.get(i).copied();
            are_deadlines_met &=
                self.all[position].present_until() < deadline || deadline == usize::MAX;
        }
        are_deadlines_met
    }

    /// Looks for a removal that found the collection empty, although the collection was certainly
    /// nonempty during the whole removal. `name` is the kind of collection, such as `queue`, and
    /// appears in the explanation.
    pub(super) fn find_false_empty_result(&self, name: &str) -> Option<CheckResult> {
        let was_certainly_present =
            |element: &&Element<'_>| element.present_from() < element.present_until();
        let nonempty_periods = split_where_empty(
            self.all
                .iter()
                .filter(was_certainly_present)
                .copied()
                .collect(),
        );
        for &empty_removal in &self.empty_removals {
            let start = empty_removal.invocation_index;
            let end = empty_removal.completion_index;
            let started_count = nonempty_periods.partition_point(|period| period.start() < start);
            if let Some(period) = nonempty_periods[..started_count].last()
                && period.end > end
            {
                let proof = period.elements_covering(start, end);
                let summary = format!(
                    "the {name} was found empty, although it held an element the whole time"
                );
                return Some(violation_with_proof(
                    "not-empty",
                    summary,
                    Some(empty_removal),
                    &proof,
                ));
            }
        }
        None
    }
}

/// A period in which the collection was certainly nonempty.
pub(super) struct NonemptyPeriod<'a> {
    /// The elements that were present during the period, sorted by `present_from`.
    pub elements: Vec<Element<'a>>,
    end: usize,
}

impl<'a> NonemptyPeriod<'a> {
    fn start(&self) -> usize {
        self.elements[0].present_from()
    }

    /// Returns elements that prove that the collection was nonempty from `start` to `end`. An
    /// element is needed only if it was present in that interval and outlasted every element before
    /// it.
    fn elements_covering(&self, start: usize, end: usize) -> Vec<Element<'a>> {
        let mut covered_until = start;
        let mut proof = Vec::new();
        for element in &self.elements {
            if element.present_from() < end && element.present_until() > covered_until {
                covered_until = element.present_until();
                proof.push(*element);
            }
        }
        proof
    }
}

/// Groups the elements by the periods in which the collection was certainly nonempty. Between two
/// periods, the collection may have been empty.
pub(super) fn split_where_empty<'a>(mut elements: Vec<Element<'a>>) -> Vec<NonemptyPeriod<'a>> {
    elements.sort_by_key(Element::present_from);
    let mut periods: Vec<NonemptyPeriod<'a>> = Vec::new();
    for element in elements {
        match periods.last_mut() {
            Some(period) if element.present_from() < period.end => {
                period.end = period.end.max(element.present_until());
                period.elements.push(element);
            }
            _ => periods.push(NonemptyPeriod {
                elements: vec![element],
                end: element.present_until(),
            }),
        }
    }
    periods
}

fn record_removal<'a>(
    elements: &mut BTreeMap<&Value, Element<'a>>,
    value: &Value,
    removal: &'a Attempt,
) -> Result<(), CheckResult> {
    let Some(element) = elements.get_mut(value) else {
        let summary = format!("{value} was removed, but never added");
        return Err(violation_with_proof(
            "unexpected-element",
            summary,
            Some(removal),
            &[],
        ));
    };
    if element.removal.is_some() {
        let summary = format!("{value} was added once and removed twice");
        return Err(violation_with_proof(
            "duplicate-element",
            summary,
            Some(removal),
            &[*element],
        ));
    }
    if removal.completion_index < element.addition.invocation_index {
        let summary = format!("{value} was removed before it was added");
        return Err(violation_with_proof(
            "early-element",
            summary,
            Some(removal),
            &[*element],
        ));
    }
    element.removal = Some(removal);
    Ok(())
}

/// Builds the result for a violation. As proof, the result cites `operation` and the operations
/// that added and removed `elements`.
pub(super) fn violation_with_proof<'a>(
    anomaly: &str,
    summary: String,
    operation: Option<&'a Attempt>,
    elements: &[Element<'a>],
) -> CheckResult {
    let element_attempts = elements
        .iter()
        .flat_map(|element| [Some(element.addition), element.removal]);
    let mut attempts: Vec<&Attempt> = element_attempts.flatten().chain(operation).collect();
    attempts.sort_by_key(|attempt| attempt.invocation_index);
    attempts.dedup_by_key(|attempt| attempt.invocation_index);
    let proof = attempts
        .iter()
        .map(|attempt| (*attempt, attempt.invocation_index));
    CheckResult::with_proof(anomaly, &summary, &proof.collect::<Vec<_>>())
}
