//! Checks histories of a grow-only set, in which each read returns the whole set.
//!
//! The set only grows, so its reads have only one possible order: from smallest to largest. In this
//! order, each read must contain all elements of the previous read. An element must have been added
//! after the last read that lacks it, and before the first read that contains it.
//!
//! These constraints sort all operations into a sequence of *layers*, which must take effect from
//! lowest to highest. Layers of additions alternate with layers of identical reads. The history is
//! linearizable if and only if real time agrees with this order: an operation must not end before
//! an operation of a lower layer begins. No search is needed, so the check costs about as much as
//! sorting the reads.

use std::collections::BTreeMap;

use super::Settings;
use super::check_result::CheckResult;
use super::objects::Object;
use super::operations::Attempt;
use eddy_checkers::check::{Analysis, set_full};
use eddy_checkers::edn::Value;

/// Checks a history of `add` and `read` operations for linearizability. If `settings.is_eventual`
/// is true, checks for eventual consistency instead, which has only two requirements: a read may
/// return only elements that were added, and no element may be permanently lost.
pub(super) fn check(object: &Object<'_>, settings: &Settings) -> Box<dyn Analysis + Send> {
    let attempts = object.attempts();
    if !settings.is_eventual {
        return Box::new(check_linearizability(&attempts));
    }
    if let Some(violation) = find_unexpected_element(&attempts) {
        return Box::new(violation);
    }
    // The `set_full` checker expects lists, not sets.
    let history = object.history_with_mapped_values(|value| match value {
        Value::Set(elements) => Value::vector(*elements),
        other => other,
    });
    Box::new(set_full::check(&history, "add"))
}

/// Finds a read that returned an element before any client had begun to add that element.
///
/// An `Attempt` is an operation that took effect or may have taken effect.
fn find_unexpected_element(attempts: &[Attempt]) -> Option<CheckResult> {
    let mut first_add_index: BTreeMap<&Value, usize> = BTreeMap::new();
    for add in attempts.iter().filter(|attempt| attempt.f == "add") {
        first_add_index
            .entry(&add.argument)
            .or_insert(add.invocation_index);
    }
    for read in attempts.iter().filter(|attempt| attempt.f == "read") {
        let is_added = |element: &Value| {
            first_add_index
                .get(element)
                .is_some_and(|add_index| *add_index < read.completion_index)
        };
        let read_elements = read.result.as_ref().and_then(elements).unwrap_or_default();
        if let Some(element) = read_elements.into_iter().find(|element| !is_added(element)) {
            let summary = format!("a read shows {element}, which had not been added");
            return Some(unexpected_element_result(read, &summary));
        }
    }
    None
}

fn unexpected_element_result(read: &Attempt, summary: &str) -> CheckResult {
    CheckResult::with_proof(
        "unexpected-element",
        summary,
        &[(read, read.completion_index)],
    )
}

/// Identifies an element. Elements are numbered in order of first appearance.
type ElementId = u32;

/// A read operation, with the sorted IDs of the elements that it returned.
struct Read<'h> {
    attempt: &'h Attempt,
    element_ids: Vec<ElementId>,
}

pub(super) fn check_linearizability(attempts: &[Attempt]) -> CheckResult {
    let attempts_of = |f: &'static str| attempts.iter().filter(move |attempt| attempt.f == f);
    let mut ids_by_value: BTreeMap<&Value, ElementId> = BTreeMap::new();
    let mut adds: Vec<Vec<&Attempt>> = Vec::new();
    for add in attempts_of("add") {
        let next_id = adds.len() as ElementId;
        let id = *ids_by_value.entry(&add.argument).or_insert(next_id);
        if id == next_id {
            adds.push(Vec::new());
        }
        adds[id as usize].push(add);
    }
    let mut reads = Vec::new();
    for read in attempts_of("read") {
        let Some(result) = read.result.as_ref() else {
            continue;
        };
        match element_ids(read, result, &ids_by_value) {
            Ok(element_ids) => reads.push(Read {
                attempt: read,
                element_ids,
            }),
            Err(result) => return result,
        }
    }
    if reads.is_empty() {
        return CheckResult::unknown("no read shows the set, so nothing was tested");
    }
    reads.sort_by_key(|read| read.element_ids.len());
    match assign_layers(&reads, &adds) {
        Ok(operations) => check_real_time_order(operations),
        Err(violation) => violation,
    }
}

/// Returns the sorted, distinct IDs of the elements in `result`, which `read` returned. Fails if
/// the result is not a collection, or has an element that was never added.
fn element_ids(
    read: &Attempt,
    result: &Value,
    ids_by_value: &BTreeMap<&Value, ElementId>,
) -> Result<Vec<ElementId>, CheckResult> {
    let Some(elements) = elements(result) else {
        return Err(CheckResult::unknown(format!(
            "a read must return a collection of elements: {}",
            read.describe()
        )));
    };
    let mut ids = Vec::with_capacity(elements.len());
    for element in elements {
        let Some(id) = ids_by_value.get(element) else {
            let summary = format!("a read shows {element}, which was never added");
            return Err(unexpected_element_result(read, &summary));
        };
        ids.push(*id);
    }
    ids.sort_unstable();
    ids.dedup();
    Ok(ids)
}

/// Returns the elements of a read's result, or `None` if the result is not a collection.
pub(super) fn elements(value: &Value) -> Option<Vec<&Value>> {
    match value {
        Value::Nil => Some(Vec::new()),
        Value::Set(elements) => Some(elements.iter().collect()),
        other => Some(other.as_seq()?.iter().collect()),
    }
}

/// An operation and its layer.
struct LayeredOperation<'h> {
    layer: usize,
    attempt: &'h Attempt,
    /// Whether this operation adds an element that an earlier operation also added. A repeated
    /// addition does not change the set, so the higher layers do not have to wait for it.
    is_repeated_add: bool,
}

/// Assigns operations to layers. Reads with the same elements share an even-numbered layer. An
/// addition goes on the odd-numbered layer just below the smallest read that contains the added
/// element. If no read contains the element, the addition goes on the top layer.
///
/// `reads` must be sorted by size. `adds` lists the additions of each element, by `ElementId`.
/// Returns an error if two reads contradict each other.
fn assign_layers<'h>(
    reads: &[Read<'h>],
    adds: &[Vec<&'h Attempt>],
) -> Result<Vec<LayeredOperation<'h>>, CheckResult> {
    let mut operations = Vec::new();
    let mut first_read_layer = vec![None; adds.len()];
    let mut layer = 0;
    let mut previous_read: Option<&Read<'_>> = None;
    for equal_reads in reads.chunk_by(|a, b| a.element_ids == b.element_ids) {
        let current_element_ids = &equal_reads[0].element_ids;
        let is_missing = |element: &&ElementId| current_element_ids.binary_search(element).is_err();
        if let Some(previous_read) = previous_read
            && let Some(missing_element) = previous_read.element_ids.iter().find(is_missing)
        {
            let missing_element = &adds[*missing_element as usize][0].argument;
            return Err(incomparable_reads_result(
                previous_read,
                &equal_reads[0],
                missing_element,
            ));
        }
        previous_read = equal_reads.last();
        layer += 2;
        for element in current_element_ids {
            first_read_layer[*element as usize].get_or_insert(layer);
        }
        operations.extend(equal_reads.iter().map(|read| LayeredOperation {
            layer,
            attempt: read.attempt,
            is_repeated_add: false,
        }));
    }
    let top_layer = layer + 1;
    for (adds, read_layer) in adds.iter().zip(first_read_layer) {
        let add_layer = read_layer.map_or(top_layer, |read_layer| read_layer - 1);
        // Keep an addition if it was acknowledged, or if some read returned the added element.
        // Ignore the other additions, because they may not have taken effect.
        let kept_adds = adds
            .iter()
            .filter(|add| read_layer.is_some() || add.result.is_some());
        for (position, add) in kept_adds.enumerate() {
            operations.push(LayeredOperation {
                layer: add_layer,
                attempt: add,
                is_repeated_add: position > 0,
            });
        }
    }
    operations.sort_by_key(|operation| operation.layer);
    Ok(operations)
}

fn incomparable_reads_result(first: &Read<'_>, second: &Read<'_>, missing: &Value) -> CheckResult {
    let describe_read = |read: &Read<'_>| read.attempt.describe();
    let mut completion_indexes = vec![
        first.attempt.completion_index,
        second.attempt.completion_index,
    ];
    completion_indexes.sort_unstable();
    let text = format!(
        "two reads contradict each other: each shows an element that the other misses, such as {missing}\n  {}\n  {}",
        describe_read(first),
        describe_read(second)
    );
    CheckResult::invalid("incomparable-reads", text, completion_indexes)
}

/// Checks that the order of the layers agrees with real time: an operation must not end before an
/// operation of a lower layer begins. If the check passes, the result contains a linearization.
fn check_real_time_order(operations: Vec<LayeredOperation<'_>>) -> CheckResult {
    let start_of = |operation: &LayeredOperation<'_>| operation.attempt.invocation_index;
    // Of all operations in the lower layers, the one that began last.
    let mut last_to_start: Option<&LayeredOperation<'_>> = None;
    // Linearize each operation as early as possible: as soon as it has begun and all lower layers
    // have taken effect. Each entry is `(linearization time, layer, index of the invocation)`.
    let mut linearization_points = Vec::with_capacity(operations.len());
    for layer_operations in operations.chunk_by(|a, b| a.layer == b.layer) {
        for operation in layer_operations {
            if let Some(last_to_start) = last_to_start
                && start_of(last_to_start) > operation.attempt.completion_index
            {
                return real_time_violation(last_to_start, operation);
            }
            linearization_points.push((
                last_to_start.map_or(0, start_of).max(start_of(operation)),
                operation.layer,
                start_of(operation),
            ));
        }
        let first_occurrences = layer_operations
            .iter()
            .filter(|operation| !operation.is_repeated_add);
        last_to_start = first_occurrences
            .chain(last_to_start)
            .max_by_key(|operation| start_of(operation));
    }
    linearization_points.sort_unstable();
    CheckResult {
        order: linearization_points
            .into_iter()
            .map(|(.., invocation_index)| invocation_index)
            .collect(),
        ..CheckResult::default()
    }
}

/// Explains a violation of real-time order. `lower` is on a lower layer than `upper`, so it must
/// take effect first. However, `lower` began after `upper` had ended.
fn real_time_violation(lower: &LayeredOperation<'_>, upper: &LayeredOperation<'_>) -> CheckResult {
    let is_read = |operation: &LayeredOperation<'_>| operation.attempt.f == "read";
    let (anomaly, summary) = match (is_read(lower), is_read(upper)) {
        (true, false) => (
            "lost-element",
            "a read misses an element that had been added before it began",
        ),
        (true, true) => (
            "stale-read",
            "a read misses elements that an earlier one had shown",
        ),
        (false, true) => (
            "early-read",
            "a read shows an element that was added only later",
        ),
        (false, false) => (
            "reordered-adds",
            "a read shows the second of two elements without the first, which had been added before",
        ),
    };
    let upper = upper.attempt;
    let lower = lower.attempt;
    let proof = [
        (upper, upper.completion_index),
        (lower, lower.invocation_index),
    ];
    CheckResult::with_proof(anomaly, summary, &proof)
}
