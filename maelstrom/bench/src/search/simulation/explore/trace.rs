//! The plan for a schedule, and the trace of its execution.
//!
//! A schedule is a sequence of steps, such as delivering a message or invoking an operation. A step is *enabled* if it
//! can happen next. The *sleep set* of a state holds the steps that need not be taken there, because another schedule
//! covers them.

use std::collections::BTreeMap;

use super::races::ExecutedStep;
use super::sampler::Sampler;
use super::step::{Effect, Location, Step};
use crate::history::Operation;

/// The plan for a schedule: a fixed prefix, and a way to continue after it.
#[derive(Clone, Debug)]
pub(super) struct Strategy {
    /// The first steps of the schedule.
    pub(super) prefix: Vec<Step>,
    pub(super) continuation: Continuation,
}

/// How a schedule continues after its prefix.
#[derive(Clone, Debug)]
pub(super) enum Continuation {
    /// Takes enabled steps, except those in the sleep set.
    Search {
        /// The sleep set in the state before the last step of the prefix.
        sleep_set: Vec<Effect>,
    },
    /// Stops after the prefix. Prefix steps that are not enabled are skipped.
    Stop,
    /// Takes random steps.
    Sample(Box<Sampler>),
}

/// How a schedule ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EndReason {
    /// No step is enabled anymore, or a fixed schedule has run to its end.
    Complete,
    /// Every remaining step is in the sleep set, so other schedules cover the rest.
    SleepSetBlocked,
    /// A timeout had no effect on its node.
    NoOpTimeout,
    /// The schedule reached the maximum number of steps.
    TooLong,
    /// This step of the prefix is not enabled, although it was enabled at the same point of an earlier run.
    Diverged(Step),
}

/// The record of an executed schedule.
#[derive(Debug, Default)]
pub(super) struct Trace {
    /// The number of nodes.
    pub(super) nodes: usize,
    /// The number of client threads.
    pub(super) threads: usize,
    pub(super) executed_steps: Vec<ExecutedStep>,
    /// A description of each step's input, such as the sender and the body of a message.
    pub(super) contents: Vec<String>,
    /// For each step, the client operations that it invoked or completed.
    pub(super) operations: Vec<Vec<Operation>>,
    /// The sleep set of each state, starting with the state after the prefix.
    pub(super) sleep_sets: Vec<Vec<Effect>>,
    /// The enabled steps in each state, indexed like `sleep_sets`.
    pub(super) enabled_steps: Vec<Vec<Step>>,
    /// A hash of the state of all nodes before each step, and after the last step.
    pub(super) states: Vec<u64>,
    /// How the schedule ended, or `None` if the run aborted.
    pub(super) end: Option<EndReason>,
    /// A hash of the schedule. Two schedules have the same hash if no node or client can distinguish them.
    pub(super) fingerprint: u64,
    /// A hash of the final state of each location, which is a node or the group of built-in services.
    pub(super) local_states: BTreeMap<Location, u64>,
}

impl Strategy {
    /// Returns a strategy that takes exactly these steps, skipping any that are not enabled.
    pub(super) fn fixed(prefix: Vec<Step>) -> Strategy {
        let continuation = Continuation::Stop;
        Strategy {
            prefix,
            continuation,
        }
    }

    pub(super) fn sleep_set(&self) -> Vec<Effect> {
        match &self.continuation {
            Continuation::Search { sleep_set } => sleep_set.clone(),
            Continuation::Stop | Continuation::Sample(_) => Vec::new(),
        }
    }
}

impl Trace {
    pub(super) fn steps(&self) -> Vec<Step> {
        self.executed_steps
            .iter()
            .map(|executed_step| executed_step.effect.step)
            .collect()
    }
}
