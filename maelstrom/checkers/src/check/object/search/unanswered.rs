//! The part of the linearizability search that tries unanswered calls. An *unanswered* call got no
//! response, so it may or may not have taken effect.
//!
//! The search *places* calls into a linearization, one after another. A call is *pending* if
//! real-time order allows it to be placed next. A *configuration* consists of the calls placed so
//! far and the resulting state of the object. The configuration's *layer* is the index of the first
//! answered call that has not been placed. Its `used` field is the set of unanswered calls that
//! have been placed.
//!
//! A *path* is a sequence of unanswered calls. The search stores only the configuration at the end
//! of each path.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::{Configuration, Frame, Search, UsedCalls};
use crate::check::object::Model;

/// The search budget counts configurations, and this many steps count as one configuration. A *step*
/// applies one unanswered call to a state. Most steps produce no new configuration, so they would
/// otherwise cost nothing.
const STEPS_PER_CONFIGURATION: usize = 16;

/// A breadth-first exploration of the paths that start at one configuration.
pub(super) struct UnansweredPaths<S> {
    /// The number of unanswered calls in each current path.
    length: usize,
    /// The paths to extend next.
    current_paths: Vec<Configuration<S>>,
    /// For each state reached so far, the sets of unanswered calls that lead to it.
    reached: BTreeMap<Rc<S>, Vec<UsedCalls>>,
}

impl<S: Clone + Ord> UnansweredPaths<S> {
    /// Starts an exploration with a single, empty path.
    pub(super) fn starting_at(config: &Configuration<S>) -> UnansweredPaths<S> {
        let mut start = config.clone();
        start.new_calls.clear();
        UnansweredPaths {
            length: 0,
            current_paths: vec![start],
            reached: BTreeMap::from([(config.state.clone(), vec![config.used.clone()])]),
        }
    }
}

impl<M: Model> Search<'_, M> {
    /// Extends each path of `frame` (an entry of the search stack) by one unanswered call. If that
    /// lets the main search place an answered call, adds the resulting configuration to
    /// `frame.moves`, the list of configurations to try next. Returns whether the paths can be
    /// extended further.
    pub(super) fn extend_paths(
        &mut self,
        frame: &mut Frame<M::State>,
        should_continue: &mut dyn FnMut(usize) -> bool,
    ) -> bool {
        let paths = frame
            .paths
            .get_or_insert_with(|| Box::new(UnansweredPaths::starting_at(&frame.config)));
        let previous_paths = std::mem::take(&mut paths.current_paths);
        for config in &previous_paths {
            let candidate_calls = match paths.length {
                0 => None,
                _ => self
                    .calls_with_unusual_result(config.layer, [&config.state, &frame.config.state]),
            };
            let candidate_calls = match candidate_calls {
                Some(calls) => calls,
                None => config.used.candidates(self.call_index, config.layer),
            };
            for unanswered_index in candidate_calls {
                let Some(used) = config
                    .used
                    .with_call(&self.call_index.unanswered[unanswered_index as usize])
                else {
                    continue;
                };
                let index_in_calls = self.call_index.unanswered[unanswered_index as usize].call;
                let op = self.calls[index_in_calls].op;
                // If an answered call with the same operation is pending, it must be placed first.
                if self
                    .pending_calls(config)
                    .any(|other| (self.are_equal)(self.op(other), op))
                {
                    continue;
                }
                for state in self.model.step(&config.state, op) {
                    self.unanswered_steps += 1;
                    if self
                        .unanswered_steps
                        .is_multiple_of(STEPS_PER_CONFIGURATION)
                    {
                        self.visited += 1;
                        self.is_stopped = !should_continue(self.visited);
                        if self.is_stopped {
                            return false;
                        }
                    }
                    // Skip this state if an earlier path reached it using only calls from `used`.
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
                    let mut extended_config = config.clone();
                    extended_config.used = used.clone();
                    extended_config.state = Rc::new(state);
                    paths
                        .reached
                        .entry(extended_config.state.clone())
                        .or_default()
                        .push(extended_config.used.clone());
                    extended_config.new_calls.push(index_in_calls);
                    let (old_layer, old_placed_count) =
                        (extended_config.layer, extended_config.placed.len());
                    let config_after_reads = self.place_reads(extended_config);
                    // If the unanswered call allowed a pending read to be placed, this path ends.
                    // The main search continues from the resulting configuration.
                    if (config_after_reads.layer, config_after_reads.placed.len())
                        != (old_layer, old_placed_count)
                    {
                        frame.moves.push(config_after_reads);
                        continue;
                    }
                    for mut successor in self.moves(&config_after_reads) {
                        if !self.is_dead_end(&successor) {
                            successor
                                .new_calls
                                .splice(..0, config_after_reads.new_calls.iter().copied());
                            frame.moves.push(successor);
                        }
                    }
                    paths.current_paths.push(config_after_reads);
                }
            }
        }
        paths.length += 1;
        !paths.current_paths.is_empty()
    }

    /// Returns the unanswered calls that have an unusual result in either of the two `states`.
    /// Here, a call's *result* is the list of states that it can lead to. A call often has the
    /// same result in most states, which is its *usual* result. For example, a write of 3 leads to
    /// the state 3. Only calls with an unusual result are worth appending to a path, as module
    /// `effects` explains.
    ///
    /// Returns `None` if the candidates cannot be narrowed down. The caller must then try every
    /// call.
    fn calls_with_unusual_result(
        &mut self,
        layer: u32,
        states: [&Rc<M::State>; 2],
    ) -> Option<Vec<u32>> {
        let (model, call_index, calls) = (self.model, self.call_index, self.calls);
        let count = call_index.available_count(layer);
        let mut unusual_calls = Vec::new();
        for state in states {
            let step =
                |call: u32| model.step(state, calls[call_index.unanswered[call as usize].call].op);
            unusual_calls.extend(self.effects.calls_with_unusual_result(state, count, step)?);
        }
        unusual_calls.sort_unstable();
        Some(unusual_calls)
    }
}
