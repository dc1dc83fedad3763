//! Samples random schedules, for scopes that are too large to search exhaustively.

use std::collections::BTreeMap;

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::limits::Limits;
use super::step::Step;
use crate::seed::{ChaCha8Rng, Seed};

/// How the next step is sampled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Sampling {
    /// Chooses each possible step with equal probability.
    Uniform,
    /// Assigns priorities to causal chains of steps. At a few random points, the chain that would run next drops to the
    /// lowest priority. Most bugs need only a few such points. See Ozkan et al., "Randomized testing of distributed
    /// systems with probabilistic guarantees" (2018), which builds on PCT by Burckhardt et al. (2010).
    Priorities,
    /// Assigns each step a random priority, which is resampled whenever another step happens at the same node. This is
    /// partial order sampling (Yuan, Yang and Gu, 2018).
    #[default]
    PartialOrder,
}

/// The maximum number of priority change points.
const CHANGES_MAX: usize = 3;

/// The number of steps over which the priority change points are spread.
const CHANGE_POINT_RANGE: usize = 40;

/// The probability of taking an optional step, such as a crash, while its limit has not been reached.
const OPTIONAL_PROBABILITY: f64 = 0.05;

/// Samples the steps of one schedule.
#[derive(Clone, Debug)]
pub(super) struct Sampler {
    sampling: Sampling,
    rng: ChaCha8Rng,
    limits: Limits,
    /// The priority of each chain, or of each enabled step.
    priorities: BTreeMap<Key, f64>,
    /// The chain of each step taken so far.
    chains: Vec<usize>,
    /// The priority change points: the positions at which the chain that would run next drops to the lowest priority.
    changes: Vec<usize>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    Chain(usize),
    Step(Step),
}

/// An enabled step, and the index of the step that enabled it.
pub(super) type EnabledStep = (Step, Option<usize>);

impl Sampler {
    /// Creates a sampler that is seeded with the number of the schedule.
    pub(super) fn new(sampling: Sampling, limits: &Limits, number: u64) -> Sampler {
        let mut rng = Seed(number).stream("schedule");
        let changes = rng.random_range(0..=CHANGES_MAX);
        Sampler {
            sampling,
            limits: limits.clone(),
            priorities: BTreeMap::new(),
            chains: Vec::new(),
            changes: (0..changes)
                .map(|_| rng.random_range(0..CHANGE_POINT_RANGE))
                .collect(),
            rng,
        }
    }

    /// Sets the size of the cluster at the start of a schedule.
    pub(super) fn begin(&mut self, nodes: usize) {
        self.limits.nodes = nodes;
    }

    /// Returns one of the `possible` steps, or an optional step such as a crash.
    pub(super) fn sample(&mut self, possible: &[EnabledStep]) -> Step {
        let optional = self.optional(possible);
        let sampled = match (optional, self.sampling) {
            (Some(step), _) => (step, None),
            (None, Sampling::Uniform) => *possible
                .choose(&mut self.rng)
                .expect("some step is possible"),
            (None, Sampling::Priorities) => self.sample_by_chain(possible),
            (None, Sampling::PartialOrder) => self.sample_by_step(possible),
        };
        let chain = self.chain(sampled);
        self.chains.push(chain);
        sampled.0
    }

    /// Returns the chain of a step. A step extends the chain of the step that enabled it, unless another step has
    /// already extended that chain. Otherwise it starts a new chain.
    fn chain(&self, (_, enabled_by): EnabledStep) -> usize {
        let chain = enabled_by.map(|step| (step, self.chains[step]));
        let is_chain_end =
            |&(step, chain): &(usize, usize)| !self.chains[step + 1..].contains(&chain);
        match chain.filter(is_chain_end) {
            Some((_, chain)) => chain,
            None => self.chains.len() + 1,
        }
    }

    fn sample_by_chain(&mut self, possible: &[EnabledStep]) -> EnabledStep {
        loop {
            let mut best: Option<(f64, EnabledStep, Key)> = None;
            for &step in possible {
                // A step that starts a new chain has no chain number yet, so the step itself is the key.
                let key = match self.chain(step) {
                    chain if chain <= self.chains.len() => Key::Chain(chain),
                    _ => Key::Step(step.0),
                };
                let priority = *self
                    .priorities
                    .entry(key)
                    .or_insert_with(|| self.rng.random());
                if best.is_none_or(|(highest, ..)| priority > highest) {
                    best = Some((priority, step, key));
                }
            }
            let (priority, step, key) = best.expect("some step is possible");
            let at = self.chains.len();
            let Some(change) = self.changes.iter().position(|change| *change == at) else {
                // The chain keeps its priority as it continues.
                self.priorities
                    .insert(Key::Chain(self.chain(step)), priority);
                return step;
            };
            self.changes.remove(change);
            self.priorities
                .insert(key, -(at as f64) - self.rng.random::<f64>());
        }
    }

    fn sample_by_step(&mut self, possible: &[EnabledStep]) -> EnabledStep {
        let nodes = self.limits.nodes;
        let mut priority = |step: &EnabledStep| {
            let sampled = self.priorities.entry(Key::Step(step.0));
            *sampled.or_insert_with(|| self.rng.random())
        };
        let best = possible.iter().map(|step| (priority(step), *step));
        let best = best.max_by(|(a, _), (b, _)| a.total_cmp(b));
        let (_, sampled) = best.expect("some step is possible");
        let place = |step: Step| step.place(nodes, false);
        self.priorities.retain(|key, _| match key {
            Key::Step(step) => place(*step) != place(sampled.0),
            Key::Chain(_) => true,
        });
        sampled
    }

    /// Occasionally returns an optional step, within the limits of the scope.
    fn optional(&mut self, possible: &[EnabledStep]) -> Option<Step> {
        let nodes = self.limits.nodes;
        let node = self.rng.random_range(0..nodes);
        if self.should_take(|limits| &mut limits.crashes) {
            return Some(Step::Crash(node));
        }
        if self.should_take(|limits| &mut limits.timeouts) {
            let clock = if self.limits.has_shared_clock {
                0
            } else {
                node
            };
            return Some(Step::Timeout(clock));
        }
        let packets = possible
            .iter()
            .filter_map(|(step, _)| step.packet_between(nodes));
        let packets: Vec<_> = packets.collect();
        let packet = *packets.choose(&mut self.rng)?;
        if self.should_take(|limits| &mut limits.losses) {
            return Some(Step::Drop(packet));
        }
        self.should_take(|limits| &mut limits.copies)
            .then_some(Step::Copy(packet))
    }

    /// Decides at random whether to take an optional step now, and if so decrements the counter that `budget` selects.
    fn should_take(&mut self, budget: fn(&mut Limits) -> &mut usize) -> bool {
        let budget = budget(&mut self.limits);
        let should_take = *budget > 0 && self.rng.random_bool(OPTIONAL_PROBABILITY);
        *budget -= usize::from(should_take);
        should_take
    }
}
