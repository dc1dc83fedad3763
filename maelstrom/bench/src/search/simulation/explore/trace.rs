//! The plan for a schedule, and the trace of its execution.

use std::collections::BTreeMap;

use super::races::ExecutedStep;
use super::sampler::Sampler;
use super::step::{Effect, Place, Step};
use crate::history::Operation;

/// The plan for a schedule: a fixed prefix, and a way to continue after it.
#[derive(Clone, Debug)]
pub(super) struct Strategy {
    /// The steps with which the schedule begins.
    pub(super) prefix: Vec<Step>,
    pub(super) continuation: Continuation,
}

/// How a schedule continues after its prefix.
#[derive(Clone, Debug)]
pub(super) enum Continuation {
    /// Takes the possible steps, except those that another schedule covers.
    Search {
        /// The sleep set in the state before the last step of the prefix.
        asleep: Vec<Effect>,
    },
    /// Stops after the prefix. Steps of the prefix that are not possible are skipped.
    Stop,
    /// Takes random steps.
    Sample(Box<Sampler>),
}

/// How a schedule ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    /// Nothing else can happen.
    Complete,
    /// Every remaining step is in the sleep set, so other schedules cover the rest.
    Asleep,
    /// A timeout had no effect on its node.
    Silent,
    /// The schedule reached the maximum number of steps.
    TooLong,
    /// This step is impossible, although it was possible in an earlier run with the same prefix.
    Diverged(Step),
}

/// The record of an executed schedule.
#[derive(Debug, Default)]
pub(super) struct Trace {
    /// The number of nodes.
    pub(super) nodes: usize,
    /// The number of client threads.
    pub(super) threads: usize,
    pub(super) executed: Vec<ExecutedStep>,
    /// The content of each step, such as the body of a message.
    pub(super) contents: Vec<String>,
    /// For each step, the client operations that began or ended in it.
    pub(super) operations: Vec<Vec<Operation>>,
    /// The sleep set of each state, starting with the state after the prefix.
    pub(super) asleep: Vec<Vec<Effect>>,
    /// The possible steps in each state, indexed like `asleep`.
    pub(super) possible: Vec<Vec<Step>>,
    /// A hash of the state of all nodes before each step, and after the last step.
    pub(super) states: Vec<u64>,
    /// How the schedule ended, or `None` if the run aborted.
    pub(super) end: Option<End>,
    /// A hash that is equal for schedules that no node or client can distinguish.
    pub(super) fingerprint: u64,
    /// A hash of the final state of each place.
    pub(super) local_states: BTreeMap<Place, u64>,
}

impl Strategy {
    /// Returns a strategy that takes exactly these steps, skipping any that are not possible.
    pub(super) fn only(prefix: Vec<Step>) -> Strategy {
        let continuation = Continuation::Stop;
        Strategy {
            prefix,
            continuation,
        }
    }

    pub(super) fn asleep(&self) -> Vec<Effect> {
        match &self.continuation {
            Continuation::Search { asleep } => asleep.clone(),
            Continuation::Stop | Continuation::Sample(_) => Vec::new(),
        }
    }
}

impl Trace {
    pub(super) fn steps(&self) -> Vec<Step> {
        self.executed
            .iter()
            .map(|executed| executed.effect.step)
            .collect()
    }
}
