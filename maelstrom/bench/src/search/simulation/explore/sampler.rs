//! Schedules that are drawn, for scopes that are too large for all.

use std::collections::BTreeMap;

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::limits::Limits;
use super::step::Step;
use crate::seed::{ChaCha8Rng, Seed};

/// How the next step is drawn.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Sampling {
    /// Each possible step with the same probability.
    Uniform,
    /// Causal chains of steps have priorities, and at a few random points the one that is about to go on falls behind all others
    /// (Ozkan et al., "Randomized testing of distributed systems with probabilistic guarantees", 2018, after PCT by Burckhardt et
    /// al., 2010). Most bugs need few such points.
    Priorities,
    /// Each step has a random priority, which is drawn again when a step happens at the same node (partial order sampling: Yuan,
    /// Yang and Gu, 2018).
    #[default]
    PartialOrder,
}

/// The greatest number of points at which a chain falls behind.
const CHANGES_MAX: usize = 3;

/// The number of steps over which these points are spread.
const STEPS: usize = 40;

/// The probability with which a step that need not happen is taken, while there may be more of its kind.
const OPTIONAL_PROBABILITY: f64 = 0.05;

/// Draws the steps of one schedule.
#[derive(Clone, Debug)]
pub(super) struct Sampler {
    sampling: Sampling,
    rng: ChaCha8Rng,
    limits: Limits,
    /// The priority of each chain, or of each step that is possible.
    priorities: BTreeMap<Key, f64>,
    /// Per step that was taken its chain.
    chains: Vec<usize>,
    /// The steps after which the chain that is about to go on falls behind.
    changes: Vec<usize>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    Chain(usize),
    Step(Step),
}

/// A step that is possible, and the step that made it so.
pub(super) type Possible = (Step, Option<usize>);

impl Sampler {
    /// Creates the sampler of the schedule with this number.
    pub(super) fn new(sampling: Sampling, limits: &Limits, number: u64) -> Sampler {
        let mut rng = Seed(number).stream("schedule");
        let changes = rng.random_range(0..=CHANGES_MAX);
        Sampler {
            sampling,
            limits: limits.clone(),
            priorities: BTreeMap::new(),
            chains: Vec::new(),
            changes: (0..changes).map(|_| rng.random_range(0..STEPS)).collect(),
            rng,
        }
    }

    /// Begins a schedule in a cluster of this size.
    pub(super) fn begin(&mut self, nodes: usize) {
        self.limits.nodes = nodes;
    }

    /// Returns one of the steps that are possible, or one that need not happen.
    pub(super) fn draw(&mut self, possible: &[Possible]) -> Step {
        let optional = self.optional(possible);
        let drawn = match (optional, self.sampling) {
            (Some(step), _) => (step, None),
            (None, Sampling::Uniform) => *possible
                .choose(&mut self.rng)
                .expect("some step is possible"),
            (None, Sampling::Priorities) => self.draw_chain(possible),
            (None, Sampling::PartialOrder) => self.draw_step(possible),
        };
        let chain = self.chain(drawn);
        self.chains.push(chain);
        drawn.0
    }

    /// Returns the chain that a step continues: that of the step that made it possible, unless another one went on with it.
    fn chain(&self, (_, enabled_by): Possible) -> usize {
        let chain = enabled_by.map(|step| (step, self.chains[step]));
        let continues = |&(step, chain): &(usize, usize)| !self.chains[step + 1..].contains(&chain);
        match chain.filter(continues) {
            Some((_, chain)) => chain,
            None => self.chains.len() + 1,
        }
    }

    fn draw_chain(&mut self, possible: &[Possible]) -> Possible {
        loop {
            let mut best: Option<(f64, Possible, Key)> = None;
            for &step in possible {
                // Steps that begin a chain of their own are told apart by what they are.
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
                // The chain keeps its priority when it goes on.
                self.priorities
                    .insert(Key::Chain(self.chain(step)), priority);
                return step;
            };
            self.changes.remove(change);
            self.priorities
                .insert(key, -(at as f64) - self.rng.random::<f64>());
        }
    }

    fn draw_step(&mut self, possible: &[Possible]) -> Possible {
        let nodes = self.limits.nodes;
        let mut priority = |step: &Possible| {
            let drawn = self.priorities.entry(Key::Step(step.0));
            *drawn.or_insert_with(|| self.rng.random())
        };
        let best = possible.iter().map(|step| (priority(step), *step));
        let best = best.max_by(|(a, _), (b, _)| a.total_cmp(b));
        let (_, drawn) = best.expect("some step is possible");
        let place = |step: Step| step.place(nodes, false);
        self.priorities.retain(|key, _| match key {
            Key::Step(step) => place(*step) != place(drawn.0),
            Key::Chain(_) => true,
        });
        drawn
    }

    /// Draws now and then a step that need not happen, as often as the limits allow.
    fn optional(&mut self, possible: &[Possible]) -> Option<Step> {
        let nodes = self.limits.nodes;
        let node = self.rng.random_range(0..nodes);
        if self.is_due(|limits| &mut limits.crashes) {
            return Some(Step::Crash(node));
        }
        if self.is_due(|limits| &mut limits.timeouts) {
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
        if self.is_due(|limits| &mut limits.losses) {
            return Some(Step::Drop(packet));
        }
        self.is_due(|limits| &mut limits.copies)
            .then_some(Step::Copy(packet))
    }

    /// Draws whether a step of a kind is taken now, of which so many are left.
    fn is_due(&mut self, left: fn(&mut Limits) -> &mut usize) -> bool {
        let left = left(&mut self.limits);
        let is_due = *left > 0 && self.rng.random_bool(OPTIONAL_PROBABILITY);
        *left -= usize::from(is_due);
        is_due
    }
}
