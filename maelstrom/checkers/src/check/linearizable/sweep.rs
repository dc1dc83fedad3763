//! A breadth-first search that is good at proving that no linearization exists.
//!
//! This search, the *sweep*, is Lowe's just-in-time graph search ("Testing for linearizability",
//! 2017). It visits every reachable *configuration* (search state), layer by layer.
//!
//! A call is *answered* if it has returned. An *unanswered* call may or may not have taken effect.
//! The answered calls are sorted by return time. A configuration is in *layer k* if it has
//! linearized the first *k* of these calls, but not the next one. The sweep frees a layer after it
//! has expanded all configurations in that layer.
//!
//! One configuration *dominates* another if it has made the same progress but has linearized fewer
//! unanswered calls. The sweep holds all configurations of a layer at once, so it can discard a
//! dominated configuration without exploring it. This is the sweep's advantage over the depth-first
//! search (module `search`), which must explore a dead end before it can prune similar
//! configurations.

use std::collections::BTreeMap;

use super::configuration::{Configuration, Move, ReuseLimit};
use super::dominance::DominanceCache;
use super::problem::Problem;
use super::register::INITIAL_SYMBOL;
use super::search::{Frontier, SearchVerdict};

/// Decides linearizability like [`search`](super::search::search()), but does not return a
/// linearization. `reuse_limit` can relax the check, by allowing an unanswered call to take effect
/// more than once. The sweep gives up when its effort reaches `budget`. Effort is roughly the
/// number of configurations generated plus the number of comparisons.
pub(super) fn sweep(problem: &Problem, reuse_limit: ReuseLimit, budget: usize) -> SearchVerdict {
    let mut layers: BTreeMap<u32, Layer> = BTreeMap::new();
    // The furthest point that the sweep has reached.
    let mut frontier = Frontier::default();
    // A move is a step that leads to a new configuration.
    let mut moves = vec![problem.initial_move(INITIAL_SYMBOL)];
    let mut effort = 0;
    while effort < budget {
        effort += moves.len();
        for Move { to, .. } in moves.drain(..) {
            if to.layer == problem.layer_count() {
                return SearchVerdict::Linearizable(None);
            }
            layers.entry(to.layer).or_default().add(problem, to);
        }
        let Some(mut layer) = layers.first_entry() else {
            return SearchVerdict::NotLinearizable(frontier);
        };
        let Some(config) = layer.get_mut().unexpanded.pop() else {
            effort += layer.remove().seen.comparisons();
            continue;
        };
        // Skip the configuration if it is no longer in `seen`. That happens if a dominating
        // configuration has been added in the meantime.
        if layer.get().seen.contains_exactly(&config) {
            frontier.record_visit(&config);
            moves = problem.moves(&config);
            let Some(paths) = problem.moves_via_unanswered_calls(
                &config,
                reuse_limit,
                budget.saturating_sub(effort),
            ) else {
                return SearchVerdict::Undecided;
            };
            effort += paths.effort;
            moves.extend(paths.moves);
        }
    }
    SearchVerdict::Undecided
}

/// The configurations of one layer.
#[derive(Default)]
struct Layer {
    seen: DominanceCache,
    unexpanded: Vec<Configuration>,
}

impl Layer {
    /// Adds a configuration, unless a known configuration dominates it.
    fn add(&mut self, problem: &Problem, config: Configuration) {
        if self.seen.find_dominating(problem, &config).is_none() {
            let used_unanswered_calls = config.spent.clone();
            self.seen.insert(problem, &config, used_unanswered_calls);
            self.unexpanded.push(config);
        }
    }
}
