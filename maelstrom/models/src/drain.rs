//! Checks that draining a queue returns the elements in a valid order.
//!
//! A *drain* is one operation that dequeues elements until the queue is empty. The other queue
//! checks treat a drain's dequeues as concurrent, and so accept them in any order.
//!
//! In this module, a *step* is one addition (enqueue) or removal (dequeue), paired with the
//! operation that it belongs to. All steps of a drain belong to the same operation, so they have
//! the same invocation index.

use std::collections::BTreeMap;

use super::NOT_RULED_OUT;
use super::check_result::{CheckResult, WithRemarks};
use super::collection::{Collection, CollectionOp};
use super::elements::{CollectionStep, Elements, violation_with_proof};
use super::object::{Sequential, check_steps};
use eddy_checkers::check::object::Model;
use eddy_checkers::check::{Analysis, Verdict};
use eddy_checkers::edn::Value;

/// The linearizability search is skipped if the history has more steps than this. The search is
/// expensive, because each search state holds a copy of the queue.
const MAX_SEARCH_STEPS: usize = 60;

/// Checks the order within each drain. The history must have passed the other queue checks.
///
/// The check is a linearizability search. For a FIFO queue, a quick scan first looks for a drain
/// that returned two elements in the wrong order. `name` is the collection's name in error
/// messages.
pub(super) fn check_order(
    collection: Collection,
    steps: &[CollectionStep<'_>],
    name: &str,
) -> Box<dyn Analysis + Send> {
    let reordering_violation = if collection == Collection::Queue {
        find_reordered_drain(steps)
    } else {
        None
    };
    let result = reordering_violation.or_else(|| {
        let mut positioned_steps = Vec::new();
        for steps in steps.chunk_by(|a, b| a.1.invocation_index == b.1.invocation_index) {
            positioned_steps.extend((0..).zip(steps).map(|(position, (op, attempt))| {
                let drain_position =
                    (steps.len() > 1).then_some((attempt.invocation_index, position));
                ((op.clone(), drain_position), *attempt)
            }));
        }
        (steps.len() <= MAX_SEARCH_STEPS)
            .then(|| check_steps(&OrderedDrainModel(collection), &positioned_steps, name))
    });
    match result.filter(|result| result.verdict != Verdict::Unknown) {
        Some(result) => Box::new(result),
        None => {
            let note =
                format!("the order within each drain was checked only in part, so {NOT_RULED_OUT}");
            Box::new(WithRemarks(vec![note], Box::new(CheckResult::default())))
        }
    }
}

/// Finds a drain that returned two elements out of their enqueue order.
fn find_reordered_drain(steps: &[CollectionStep<'_>]) -> Option<CheckResult> {
    let all_elements = Elements::from_steps(steps).ok()??.all;
    let elements: BTreeMap<&Value, _> = all_elements
        .into_iter()
        .map(|element| (element.value, element))
        .collect();
    for drain in steps.chunk_by(|a, b| a.1.invocation_index == b.1.invocation_index) {
        let mut drained_elements = drain.iter().filter_map(|(op, _)| match op {
            CollectionOp::Remove(Some(value)) => elements.get(value).copied(),
            _ => None,
        });
        let Some(mut last_enqueued) = drained_elements.next() else {
            continue;
        };
        for element in drained_elements {
            if element.addition.completion_index < last_enqueued.addition.invocation_index {
                let first = element.value;
                let second = last_enqueued.value;
                let summary = format!("{first} was enqueued before {second}, but drained after it");
                return Some(violation_with_proof(
                    "reordered",
                    summary,
                    None,
                    &[element, last_enqueued],
                ));
            }
            if element.addition.invocation_index > last_enqueued.addition.invocation_index {
                last_enqueued = element;
            }
        }
    }
    None
}

/// A collection model that also tracks the progress of each drain, so that a drain's removals
/// happen in order.
struct OrderedDrainModel(Collection);

impl Model for OrderedDrainModel {
    /// The contents of the collection, and the number of removals that each drain has made so far.
    /// A drain is identified by its invocation index.
    type State = (Vec<Value>, BTreeMap<usize, usize>);
    /// An addition or a removal. If it is part of a drain, the `Option` holds the drain's
    /// invocation index and the removal's position within the drain.
    type Op = (CollectionOp, Option<(usize, usize)>);

    fn initial(&self) -> Self::State {
        Default::default()
    }

    fn step(
        &self,
        (contents, drain_progress): &Self::State,
        (op, drain_position): &Self::Op,
    ) -> Vec<Self::State> {
        let mut drain_progress = drain_progress.clone();
        // A removal can happen only after all earlier removals of the same drain.
        if let Some((drain, position)) = *drain_position
            && drain_progress.insert(drain, position + 1).unwrap_or(0) != position
        {
            return Vec::new();
        }
        let states = self.0.step(contents, op).into_iter();
        states
            .map(|contents| (contents, drain_progress.clone()))
            .collect()
    }
}

impl Sequential for OrderedDrainModel {
    fn operation(&self, f: &str, argument: &Value, result: Option<&Value>) -> Option<Self::Op> {
        Some((self.0.operation(f, argument, result)?, None))
    }

    fn describe(&self, (contents, _): &Self::State) -> String {
        self.0.describe(contents)
    }
}
