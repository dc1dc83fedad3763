//! Speeds up the linearizability search, which has to try sequences of unanswered calls (calls that
//! may or may not have taken effect). This module caches each such call's *usual effect*: the
//! result that the call has in most states. A *result* here is the list of next states that the
//! model returns.
//!
//! For example, a write produces the same state regardless of the previous state, and a
//! compare-and-set is impossible in most states. A call with its usual result reaches the same
//! states whether or not another unanswered call precedes it. The search can therefore try such a
//! call alone, and skip the sequences in which it follows another call. With hundreds of unanswered
//! calls, this reduces the work from tens of thousands of steps to hundreds.
//!
//! The cache makes no assumptions about the model. Each call is tried once in each state, and only
//! the observed results are used.

use std::collections::BTreeMap;
use std::rc::Rc;

/// The cache is disabled if it has found no usual effects after this many states. The object then
/// probably accumulates the effects of its calls, like a queue or a counter.
const MAX_PROBED_STATES: usize = 16;

/// The result that each unanswered call has in most states, and the exceptions.
#[derive(Debug)]
pub(super) struct UsualEffects<S> {
    /// The usual result of each unanswered call. A call's result in the first state tried is
    /// assumed to be its usual result. An entry is `None` until the call has been tried.
    usual_results: Vec<Option<Vec<S>>>,
    /// For each state, the number of calls tried and the calls whose result was unusual. The list
    /// is `None` if there are too many such calls.
    exceptions: BTreeMap<Rc<S>, (u32, Option<Vec<u32>>)>,
    /// Whether, in at least one state, most of the calls tried had their usual result.
    has_usual_effects: bool,
}

impl<S: Clone + Ord> UsualEffects<S> {
    pub(super) fn new(call_count: usize) -> UsualEffects<S> {
        UsualEffects {
            usual_results: vec![None; call_count],
            exceptions: BTreeMap::new(),
            has_usual_effects: false,
        }
    }

    /// Tries the first `count` unanswered calls in `state`, and returns the calls with an unusual
    /// result, in ascending order. Returns `None` if too many results are unusual or the cache is
    /// disabled, in which case the caller must try every call. `step` returns the result of a call
    /// in `state`.
    pub(super) fn calls_with_unusual_result(
        &mut self,
        state: &Rc<S>,
        count: u32,
        step: impl Fn(u32) -> Vec<S>,
    ) -> Option<&[u32]> {
        if !self.has_usual_effects && self.exceptions.len() > MAX_PROBED_STATES {
            return None;
        }
        let entry = self.exceptions.entry(state.clone());
        let (tried_count, exceptions) = entry.or_insert_with(|| (0, Some(Vec::new())));
        while *tried_count < count
            && let Some(unusual_calls) = exceptions
        {
            let result = step(*tried_count);
            if *self.usual_results[*tried_count as usize].get_or_insert_with(|| result.clone())
                != result
            {
                unusual_calls.push(*tried_count);
            }
            *tried_count += 1;
            if unusual_calls.len() > 8 + *tried_count as usize / 2 {
                *exceptions = None;
            }
        }
        self.has_usual_effects |= exceptions
            .as_ref()
            .is_some_and(|unusual_calls| unusual_calls.len() < *tried_count as usize / 2);
        exceptions.as_deref()
    }
}
