//! Prunes sequences of unanswered calls by caching each call's *usual effect*, which is the result
//! that the call has in most states.
//!
//! A write produces the same state regardless of the previous state, and a compare-and-set usually
//! has no effect. Such a call reaches the same states whether or not another unanswered call
//! precedes it, so the search can skip the longer sequence. With hundreds of unanswered calls, this
//! leaves hundreds of steps instead of tens of thousands.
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
    /// assumed to be its usual result.
    usual_results: Vec<Option<Vec<S>>>,
    /// For each state, the number of calls tried and the calls whose result was unusual. The list
    /// is `None` if there are too many such calls.
    exceptions: BTreeMap<Rc<S>, (u32, Option<Vec<u32>>)>,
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

    /// Returns the calls among the first `count` that have an unusual result in `state`, in
    /// ascending order. Returns `None` if the cache cannot narrow down the calls. `step` returns
    /// the result of a call in that state.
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
