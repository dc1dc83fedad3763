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
use super::operations::Attempt;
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
    if collection == Collection::Queue
        && let Some(violation) = find_reordered_drain(steps)
    {
        return Box::new(violation);
    }
    if steps.len() <= MAX_SEARCH_STEPS {
        let model = OrderedDrainModel(collection);
        let result = check_steps(&model, &with_drain_positions(steps), name);
        if result.verdict != Verdict::Unknown {
            return Box::new(result);
        }
    }
    let note = format!("the order within each drain was checked only in part, so {NOT_RULED_OUT}");
    Box::new(WithRemarks::new(
        vec![note],
        Box::new(CheckResult::default()),
    ))
}

fn is_same_operation((_, a): &CollectionStep<'_>, (_, b): &CollectionStep<'_>) -> bool {
    a.invocation_index == b.invocation_index
}

/// Numbers the steps of each operation that has several.
fn with_drain_positions<'a>(steps: &[CollectionStep<'a>]) -> Vec<(OrderedOp, &'a Attempt)> {
    let mut ordered_steps = Vec::new();
    for operation_steps in steps.chunk_by(is_same_operation) {
        for (position, (op, attempt)) in operation_steps.iter().enumerate() {
            let drain_position = (operation_steps.len() > 1).then_some(DrainPosition {
                drain: attempt.invocation_index,
                position,
            });
            ordered_steps.push((
                OrderedOp {
                    op: op.clone(),
                    drain_position,
                },
                *attempt,
            ));
        }
    }
    ordered_steps
}

/// Finds a drain that returned two elements out of their enqueue order.
fn find_reordered_drain(steps: &[CollectionStep<'_>]) -> Option<CheckResult> {
    let Ok(Some(Elements {
        all: all_elements, ..
    })) = Elements::from_steps(steps)
    else {
        return None;
    };
    let elements: BTreeMap<&Value, _> = all_elements
        .into_iter()
        .map(|element| (element.value, element))
        .collect();
    for drain in steps.chunk_by(is_same_operation) {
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

/// An addition or a removal, with its position if it is part of a drain.
#[derive(Clone, Debug, PartialEq, Eq)]
struct OrderedOp {
    op: CollectionOp,
    drain_position: Option<DrainPosition>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct DrainPosition {
    /// The invocation index of the drain.
    drain: usize,
    /// The number of earlier removals in the same drain.
    position: usize,
}

/// A collection model that also tracks the progress of each drain, so that a drain's removals
/// happen in order.
struct OrderedDrainModel(Collection);

impl Model for OrderedDrainModel {
    /// The contents of the collection, and the number of removals that each drain has made so far.
    /// A drain is identified by its invocation index.
    type State = (Vec<Value>, BTreeMap<usize, usize>);
    type Op = OrderedOp;

    fn initial(&self) -> Self::State {
        Default::default()
    }

    fn step(
        &self,
        (contents, drain_progress): &Self::State,
        OrderedOp { op, drain_position }: &OrderedOp,
    ) -> Vec<Self::State> {
        let mut drain_progress = drain_progress.clone();
        // A removal can happen only after all earlier removals of the same drain.
        if let Some(DrainPosition { drain, position }) = *drain_position {
            let removal_count = drain_progress.entry(drain).or_insert(0);
            if *removal_count != position {
                return Vec::new();
            }
            *removal_count += 1;
        }
        self.0
            .step(contents, op)
            .into_iter()
            .map(|contents| (contents, drain_progress.clone()))
            .collect()
    }
}

impl Sequential for OrderedDrainModel {
    fn operation(&self, f: &str, argument: &Value, result: Option<&Value>) -> Option<Self::Op> {
        Some(OrderedOp {
            op: self.0.operation(f, argument, result)?,
            drain_position: None,
        })
    }

    fn describe(&self, (contents, _): &Self::State) -> String {
        self.0.describe(contents)
    }
}
