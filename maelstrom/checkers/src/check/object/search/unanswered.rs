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
use std::ops::ControlFlow;
use std::rc::Rc;

use super::{Configuration, Frame, Search, UsedCalls};
use crate::check::object::Model;
use crate::check::object::call_index::UnansweredCall;

/// The search budget counts configurations, and this many steps count as one configuration. A
/// *step* applies one unanswered call to a state. Most steps produce no new configuration, so they
/// would otherwise cost nothing.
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

    /// Returns whether an earlier path reached `state` using only calls from `used`.
    fn has_reached(&self, state: &S, used: &UsedCalls) -> bool {
        self.reached
            .get(state)
            .is_some_and(|sets| sets.iter().any(|other| used.includes(other)))
    }

    /// Records that a path ends at `config`.
    fn record_reached(&mut self, config: &Configuration<S>) {
        self.reached
            .entry(config.state.clone())
            .or_default()
            .push(config.used.clone());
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
            for call in self.candidate_calls(config, &frame.config, paths.length) {
                let call = &self.call_index.unanswered[call as usize];
                if self
                    .extend_path(config, call, paths, &mut frame.moves, should_continue)
                    .is_break()
                {
                    return false;
                }
            }
        }
        paths.length += 1;
        !paths.current_paths.is_empty()
    }

    /// Returns the unanswered calls that are worth appending to the path from `start` to `end`.
    fn candidate_calls(
        &mut self,
        end: &Configuration<M::State>,
        start: &Configuration<M::State>,
        path_length: usize,
    ) -> Vec<u32> {
        if path_length > 0
            && let Some(calls) =
                self.calls_with_unusual_result(end.layer, [&end.state, &start.state])
        {
            return calls;
        }
        end.used.candidates(self.call_index, end.layer)
    }

    /// Appends `call` to the path that ends at `config`, once for each new state that the call can
    /// lead to. Breaks if the budget runs out, or if the path would exceed the length limit.
    fn extend_path(
        &mut self,
        config: &Configuration<M::State>,
        call: &UnansweredCall,
        paths: &mut UnansweredPaths<M::State>,
        moves: &mut Vec<Configuration<M::State>>,
        should_continue: &mut dyn FnMut(usize) -> bool,
    ) -> ControlFlow<()> {
        let Some(used) = config.used.with_call(call) else {
            return ControlFlow::Continue(());
        };
        let op = self.calls[call.call].op;
        // If an answered call with the same operation is pending, it must be placed first.
        if self
            .pending_calls(config)
            .any(|other| (self.are_equal)(self.op(other), op))
        {
            return ControlFlow::Continue(());
        }
        for state in self.model.step(&config.state, op) {
            self.count_step(should_continue)?;
            if paths.has_reached(&state, &used) {
                continue;
            }
            if paths.length == self.max_length {
                self.hit_length_limit = true;
                return ControlFlow::Break(());
            }
            self.visited += 1;
            let mut extended = config.clone();
            extended.used = used.clone();
            extended.state = Rc::new(state);
            extended.new_calls.push(call.call);
            paths.record_reached(&extended);
            if let Some(open_path) = self.add_moves_after_path(extended, moves) {
                paths.current_paths.push(open_path);
            }
        }
        ControlFlow::Continue(())
    }

    /// Charges one step to the search budget. Breaks if the budget has run out.
    fn count_step(&mut self, should_continue: &mut dyn FnMut(usize) -> bool) -> ControlFlow<()> {
        self.unanswered_steps += 1;
        if self
            .unanswered_steps
            .is_multiple_of(STEPS_PER_CONFIGURATION)
        {
            self.visited += 1;
            self.is_stopped = !should_continue(self.visited);
            if self.is_stopped {
                return ControlFlow::Break(());
            }
        }
        ControlFlow::Continue(())
    }

    /// Adds to `moves` the configurations that place an answered call right after `path`. Returns
    /// the path if it can be extended further.
    fn add_moves_after_path(
        &self,
        path: Configuration<M::State>,
        moves: &mut Vec<Configuration<M::State>>,
    ) -> Option<Configuration<M::State>> {
        let old_layer = path.layer;
        let old_placed_count = path.placed.len();
        let after_reads = self.place_reads(path);
        // If the unanswered call allowed a pending read to be placed, this path ends. The main
        // search continues from the resulting configuration.
        if after_reads.layer != old_layer || after_reads.placed.len() != old_placed_count {
            moves.push(after_reads);
            return None;
        }
        for mut successor in self.moves(&after_reads) {
            if !self.is_dead_end(&successor) {
                successor
                    .new_calls
                    .splice(..0, after_reads.new_calls.iter().copied());
                moves.push(successor);
            }
        }
        Some(after_reads)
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
        let model = self.model;
        let call_index = self.call_index;
        let calls = self.calls;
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
