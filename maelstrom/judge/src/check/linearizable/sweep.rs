//! A breadth-first search that is good at proving that no linearization exists.
//!
//! It visits every reachable configuration, layer by layer. This is Lowe's just-in-time graph
//! search ("Testing for linearizability", 2017). The depth-first search must explore a dead end
//! before it can prune similar configurations. The sweep holds all configurations of a layer at
//! once, so it can discard those that spent more unanswered calls than necessary before it expands
//! them. A layer is dropped once it has been expanded.

use std::collections::BTreeMap;

use super::configuration::{Configuration, Move, ReuseLimit};
use super::memory::Memory;
use super::problem::Problem;
use super::register::NIL;
use super::search::{Frontier, Outcome};

/// Decides the same question as [`search`](super::search::search()), but does not return a
/// linearization.
pub(super) fn sweep(problem: &Problem, reuse_limit: ReuseLimit, budget: usize) -> Outcome {
    let mut layers: BTreeMap<u32, Layer> = BTreeMap::new();
    let mut frontier = Frontier::default();
    let mut moves = vec![problem.root(NIL)];
    let mut effort = 0;
    while effort < budget {
        effort += moves.len();
        for Move { to, .. } in moves.drain(..) {
            if to.layer == problem.layers() {
                return Outcome::Ordered(None);
            }
            layers.entry(to.layer).or_default().add(problem, to);
        }
        let Some(mut layer) = layers.first_entry() else {
            return Outcome::Stuck(frontier);
        };
        let Some(at) = layer.get_mut().waiting.pop() else {
            effort += layer.remove().seen.comparisons();
            continue;
        };
        if layer.get().seen.contains_exactly(&at) {
            frontier.reach(&at);
            moves = problem.moves(&at);
            let Some(paths) =
                problem.unanswered_paths(&at, reuse_limit, budget.saturating_sub(effort))
            else {
                return Outcome::Undecided;
            };
            effort += paths.effort;
            moves.extend(paths.moves);
        }
    }
    Outcome::Undecided
}

/// The configurations of one layer.
#[derive(Default)]
struct Layer {
    seen: Memory,
    waiting: Vec<Configuration>,
}

impl Layer {
    /// Adds a configuration, unless a known configuration dominates it.
    fn add(&mut self, problem: &Problem, at: Configuration) {
        if self.seen.find(problem, &at).is_none() {
            self.seen
                .record_configuration(problem, &at, at.spent.clone());
            self.waiting.push(at);
        }
    }
}
