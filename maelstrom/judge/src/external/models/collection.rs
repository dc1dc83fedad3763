//! Checks queues and stacks.
//!
//! Most histories add each element only once. Every violation then matches one of a few patterns,
//! which modules [`queue`] and [`stack`] detect in about the time that sorting takes. A history
//! with repeated elements falls back to the general linearizability search.

use super::check_result::CheckResult;
use super::elements::{CollectionStep, Elements};
use super::object::{Sequential, check_steps};
use super::objects::Object;
use super::operations::Attempt;
use super::{drain, queue, stack};
use crate::check::object::Model;
use crate::check::{Analysis, Verdict};
use crate::edn::Value;

/// A kind of collection, defined by the order in which it returns its elements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Collection {
    /// First in, first out.
    Queue,
    /// Elements come out in any order.
    Bag,
    /// Last in, first out.
    Stack,
}

/// An operation on a collection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Access {
    /// Adds an element.
    Put(Value),
    /// Removes this element, or returns nil from an empty collection. `None` means that there was
    /// no response, so the element is unknown.
    Take(Option<Value>),
}

impl Collection {
    fn name(self) -> &'static str {
        match self {
            Collection::Queue | Collection::Bag => "queue",
            Collection::Stack => "stack",
        }
    }

    /// Checks the history of a collection.
    pub(super) fn check(self, object: &Object<'_>) -> Box<dyn Analysis + Send> {
        let attempts = object.attempts();
        let result = self.steps(&attempts).map(|steps| {
            let name = format!("the {}", self.name());
            let result = self.check_patterns(&steps);
            let result = result.unwrap_or_else(|| check_steps(&self, &steps, &name));
            if result.verdict == Verdict::Valid && attempts.iter().any(|it| it.f == "drain") {
                return drain::check_order(self, &steps, &name);
            }
            Box::new(result)
        });
        result.unwrap_or_else(|unknown| Box::new(unknown))
    }

    /// Checks the steps for violation patterns. Returns `None` if the patterns cannot decide the
    /// history.
    fn check_patterns(self, steps: &[CollectionStep<'_>]) -> Option<CheckResult> {
        let mut elements = match Elements::of(steps) {
            Ok(elements) => elements?,
            Err(invalid) => return Some(invalid),
        };
        let all = elements.all.clone();
        let are_deadlines_met = match self {
            Collection::Queue => elements.account_for_missing(queue::removal_deadline(&all)),
            Collection::Bag => elements.account_for_missing(|_| usize::MAX),
            Collection::Stack => {
                elements.account_for_missing(|element| stack::pop_deadline(element, &all))
            }
        };
        let is_certain = elements.unknown.is_empty() || !are_deadlines_met;
        let order_violation = match self {
            Collection::Queue => queue::fifo_violation(&elements.all),
            Collection::Bag => None,
            Collection::Stack => stack::nesting_violation(&elements.all),
        };
        match order_violation.or_else(|| elements.false_empty_result(self.name())) {
            None => Some(CheckResult::default()),
            // The indeterminate removals may have removed different elements.
            Some(_) if !is_certain => None,
            invalid => invalid,
        }
    }
}

impl Model for Collection {
    /// The elements in insertion order, or sorted for a bag.
    type State = Vec<Value>;
    type Op = Access;

    fn initial(&self) -> Vec<Value> {
        Vec::new()
    }

    fn step(&self, contents: &Vec<Value>, op: &Access) -> Vec<Vec<Value>> {
        let taken = match op {
            Access::Put(element) => {
                let position = match self {
                    Collection::Bag => contents.partition_point(|other| other < element),
                    _ => contents.len(),
                };
                let mut next = contents.clone();
                next.insert(position, element.clone());
                return vec![next];
            }
            Access::Take(Some(Value::Nil)) if contents.is_empty() => return vec![Vec::new()],
            Access::Take(taken) => taken,
        };
        let positions = match self {
            Collection::Queue => 0..contents.len().min(1),
            Collection::Bag => 0..contents.len(),
            Collection::Stack => contents.len().saturating_sub(1)..contents.len(),
        };
        let positions = positions.filter(|&position| {
            taken
                .as_ref()
                .is_none_or(|taken| contents[position] == *taken)
        });
        let without_element = |position| {
            let mut next = contents.clone();
            next.remove(position);
            next
        };
        let mut next: Vec<_> = positions.map(without_element).collect();
        // Removing any one of several equal elements gives the same state.
        next.dedup();
        next
    }

    fn may_explain(&self, unanswered: &Access, op: &Access) -> bool {
        match (unanswered, op) {
            // Additions and indeterminate removals are legal in every state, so they never depend
            // on another operation having taken effect.
            (_, Access::Put(_) | Access::Take(None)) => false,
            (Access::Put(element), Access::Take(Some(taken))) => taken == element,
            // In a bag, an indeterminate removal can account for an empty result, but has no effect
            // on the removal of another element.
            (Access::Take(_), Access::Take(Some(taken))) => {
                *self != Collection::Bag || taken.is_nil()
            }
        }
    }
}

impl Sequential for Collection {
    fn operation(&self, f: &str, argument: &Value, result: Option<&Value>) -> Option<Access> {
        Some(match f {
            "push" | "enqueue" => Access::Put(argument.clone()),
            _ => Access::Take(result.cloned()),
        })
    }

    /// Splits operations into steps. A drain becomes one removal per element, and a final removal
    /// that finds nothing.
    fn steps<'a>(&self, attempts: &'a [Attempt]) -> Result<Vec<CollectionStep<'a>>, CheckResult> {
        let mut steps = Vec::with_capacity(attempts.len());
        for attempt in attempts {
            let (f, result) = (attempt.f, attempt.result.as_ref());
            if f != "drain" {
                let access = self.operation(f, &attempt.argument, result);
                steps.extend(access.map(|access| (access, attempt)));
                continue;
            }
            let Some(elements) = result.and_then(Value::as_seq) else {
                let text = attempt.line();
                return Err(CheckResult::unknown(format!(
                    "the result of a drain is unknown, so any element may be missing: {text}"
                )));
            };
            let until_empty = elements.iter().chain([&Value::Nil]);
            steps.extend(until_empty.map(|element| (Access::Take(Some(element.clone())), attempt)));
        }
        Ok(steps)
    }

    fn size(&self, contents: &Vec<Value>) -> usize {
        1 + contents.len()
    }

    fn describe(&self, contents: &Vec<Value>) -> String {
        let elements: Vec<String> = contents.iter().map(Value::to_string).collect();
        match elements.is_empty() {
            true => format!("the {} was empty", self.name()),
            false => format!("the {} held {}", self.name(), elements.join(", ")),
        }
    }
}
