//! How a schedule is to go, and how it went.

use std::collections::BTreeMap;

use super::races::Taken;
use super::sampler::Sampler;
use super::step::{Effect, Place, Step};
use crate::history::Operation;

/// How a schedule is to go.
#[derive(Clone, Debug)]
pub(super) struct Strategy {
    /// The steps with which it begins.
    pub(super) given: Vec<Step>,
    pub(super) then: Continuation,
}

/// How a schedule goes on after the steps that were given.
#[derive(Clone, Debug)]
pub(super) enum Continuation {
    /// With everything that is still possible, except what another schedule has in this place.
    Search {
        /// What need not be taken where the last given step is.
        asleep: Vec<Effect>,
    },
    /// Not at all. Given steps that are not possible are left out.
    Stop,
    /// With steps that are drawn.
    Draw(Box<Sampler>),
}

/// How a schedule ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    /// Nothing else can happen.
    Complete,
    /// Another schedule has everything that can still happen.
    Asleep,
    /// Time passed at a node, and it did nothing.
    Silent,
    /// There are more steps than a schedule may have.
    TooLong,
    /// This step was possible in an earlier run that began in the same way.
    Differs(Step),
}

/// How a schedule went.
#[derive(Debug, Default)]
pub(super) struct Trace {
    /// The number of nodes.
    pub(super) nodes: usize,
    /// The number of client threads.
    pub(super) threads: usize,
    pub(super) taken: Vec<Taken>,
    /// Per step what it was about: the body of a message, say.
    pub(super) contents: Vec<String>,
    /// Per step the operations of clients that began and ended in it.
    pub(super) operations: Vec<Vec<Operation>>,
    /// What need not be taken at each state from the one on that follows the given steps.
    pub(super) asleep: Vec<Vec<Effect>>,
    /// What was possible at the same states.
    pub(super) possible: Vec<Vec<Step>>,
    /// What stands for the state of all nodes before each step, and after the last.
    pub(super) states: Vec<u64>,
    /// `None` if the run aborted.
    pub(super) end: Option<End>,
    /// Equal for schedules that no node and no client can distinguish.
    pub(super) fingerprint: u64,
    /// What stands for the last state of each place.
    pub(super) local_states: BTreeMap<Place, u64>,
}

impl Strategy {
    /// Exactly these steps, as far as they are possible.
    pub(super) fn only(given: Vec<Step>) -> Strategy {
        let then = Continuation::Stop;
        Strategy { given, then }
    }

    pub(super) fn asleep(&self) -> Vec<Effect> {
        match &self.then {
            Continuation::Search { asleep } => asleep.clone(),
            Continuation::Stop | Continuation::Draw(_) => Vec::new(),
        }
    }
}

impl Trace {
    pub(super) fn steps(&self) -> Vec<Step> {
        self.taken.iter().map(|taken| taken.effect.step).collect()
    }
}
