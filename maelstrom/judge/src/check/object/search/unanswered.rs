//! Explores the states that sequences of unanswered calls can reach.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::{Configuration, Frame, Search, Used};
use crate::check::object::Model;

/// The number of steps through unanswered calls that cost as much budget as one configuration. Most
/// of these steps lead to known states.
const STEPS_PER_CONFIGURATION: usize = 16;

/// A breadth-first exploration of the sequences of unanswered calls from one configuration.
pub(super) struct UnansweredPaths<S> {
    length: usize,
    /// The sequences of the current length.
    latest: Vec<Configuration<S>>,
    /// The sets of unanswered calls with which each state was reached.
    reached: BTreeMap<Rc<S>, Vec<Used>>,
}

impl<S: Clone + Ord> UnansweredPaths<S> {
    /// Starts an exploration with the empty sequence.
    pub(super) fn from(at: &Configuration<S>) -> UnansweredPaths<S> {
        let mut start = at.clone();
        start.steps.clear();
        UnansweredPaths {
            length: 0,
            latest: vec![start],
            reached: BTreeMap::from([(at.state.clone(), vec![at.used.clone()])]),
        }
    }
}

impl<M: Model> Search<'_, M> {
    /// Extends each sequence by one unanswered call. Returns whether any sequence remains to be
    /// extended.
    pub(super) fn extend_paths(
        &mut self,
        frame: &mut Frame<M::State>,
        should_continue: &mut dyn FnMut(usize) -> bool,
    ) -> bool {
        let paths = frame
            .paths
            .get_or_insert_with(|| Box::new(UnansweredPaths::from(&frame.at)));
        let previous_paths = std::mem::take(&mut paths.latest);
        for at in &previous_paths {
            let candidate_calls = match paths.length {
                0 => None,
                _ => self.exceptions(at.layer, [&at.state, &frame.at.state]),
            };
            let candidate_calls = match candidate_calls {
                Some(calls) => calls,
                None => at.used.candidates(self.layout, at.layer),
            };
            for call in candidate_calls {
                let Some(used) = at.used.with(&self.layout.unanswered[call as usize]) else {
                    continue;
                };
                let position = self.layout.unanswered[call as usize].call;
                let op = self.calls[position].op;
                if self.open(at).any(|other| (self.equal)(self.op(other), op)) {
                    continue;
                }
                for state in self.model.step(&at.state, op) {
                    self.steps += 1;
                    if self.steps.is_multiple_of(STEPS_PER_CONFIGURATION) {
                        self.visited += 1;
                        self.is_stopped = !should_continue(self.visited);
                        if self.is_stopped {
                            return false;
                        }
                    }
                    let reached = paths.reached.get(&state);
                    if reached
                        .is_some_and(|reached| reached.iter().any(|other| used.includes(other)))
                    {
                        continue;
                    }
                    if paths.length == self.max_length {
                        self.hit_length_limit = true;
                        return false;
                    }
                    self.visited += 1;
                    let mut to = at.clone();
                    to.used = used.clone();
                    to.state = Rc::new(state);
                    paths
                        .reached
                        .entry(to.state.clone())
                        .or_default()
                        .push(to.used.clone());
                    to.steps.push(position);
                    let (layer, placed) = (to.layer, to.placed.len());
                    let next = self.place_reads(to);
                    // If reads could be placed, the main search continues from this configuration.
                    if (next.layer, next.placed.len()) != (layer, placed) {
                        frame.moves.push(next);
                        continue;
                    }
                    for mut after in self.moves(&next) {
                        if !self.is_dead_end(&after) {
                            after.steps.splice(..0, next.steps.iter().copied());
                            frame.moves.push(after);
                        }
                    }
                    paths.latest.push(next);
                }
            }
        }
        paths.length += 1;
        !paths.latest.is_empty()
    }

    /// Returns the unanswered calls that have an unusual result in one of `states`, or `None` if
    /// the cache cannot narrow down the calls.
    fn exceptions(&mut self, layer: u32, states: [&Rc<M::State>; 2]) -> Option<Vec<u32>> {
        let (model, layout, calls) = (self.model, self.layout, self.calls);
        let count = layout.available(layer);
        let mut all = Vec::new();
        for state in states {
            let step =
                |call: u32| model.step(state, calls[layout.unanswered[call as usize].call].op);
            all.extend(self.effects.exceptions(state, count, step)?);
        }
        all.sort_unstable();
        Some(all)
    }
}
