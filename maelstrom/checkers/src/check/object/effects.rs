//! A cache that speeds up the linearizability search.
//!
//! An *unanswered call* is an operation that got no response, so it may or may not have taken
//! effect. The search has to try sequences of such calls. Given a state and a call, the model
//! returns a list of possible next states. That list is the call's *result* in the given state.
//!
//! Often, a call's result hardly depends on the state. The result that a call has in most states is
//! its *usual effect*. For example, a write produces the same state regardless of the previous
//! state. A compare-and-set fails in most states, so its usual effect is an empty list.
//!
//! Suppose that call B has its usual effect whether or not call A runs first. In that case, the
//! sequence "A, then B" reaches the same states as B alone, so the search can skip that sequence.
//! With hundreds of unanswered calls, this reduces the work from tens of thousands of steps to
//! hundreds.
//!
//! The cache makes no assumptions about the model. It tries each call once in each state, and
//! relies only on the results that it observes.

use std::collections::BTreeMap;
use std::rc::Rc;

/// The cache disables itself if it has tried more than this many states and has not yet been
/// useful. The modeled object is then probably like a queue or a counter, where every result
/// depends on the previous state.
const MAX_PROBED_STATES: usize = 16;

/// The usual effect of each unanswered call, and the states in which the call has a different
/// result. A call is identified by its index.
#[derive(Debug)]
pub(super) struct UsualEffects<S> {
    /// The usual effect of each call, or `None` if the call has not been tried yet. The cache
    /// treats a call's first observed result as its usual effect.
    usual_effects: Vec<Option<Vec<S>>>,
    /// Maps each state to a pair `(tried_count, unusual_calls)`. `tried_count` is the number of
    /// calls that have been tried in the state. `unusual_calls` lists the calls that had an unusual
    /// result, and becomes `None` if it grows too long.
    exceptions: BTreeMap<Rc<S>, (u32, Option<Vec<u32>>)>,
    /// Whether there has been a state in which most calls had their usual effect.
    has_been_useful: bool,
}

impl<S: Clone + Ord> UsualEffects<S> {
    pub(super) fn new(call_count: usize) -> UsualEffects<S> {
        UsualEffects {
            usual_effects: vec![None; call_count],
            exceptions: BTreeMap::new(),
            has_been_useful: false,
        }
    }

    /// Tries each of the first `count` unanswered calls, starting from `state`. Returns the sorted
    /// indices of the calls that have an unusual result. `step` takes a call's index, and computes
    /// the call's result in `state`.
    ///
    /// Returns `None` if too many results are unusual, or if the cache is disabled. The caller must
    /// then try every call.
    pub(super) fn calls_with_unusual_result(
        &mut self,
        state: &Rc<S>,
        count: u32,
        step: impl Fn(u32) -> Vec<S>,
    ) -> Option<&[u32]> {
        if !self.has_been_useful && self.exceptions.len() > MAX_PROBED_STATES {
            return None;
        }
        let entry = self.exceptions.entry(state.clone());
        let (tried_count, exceptions) = entry.or_insert_with(|| (0, Some(Vec::new())));
        while *tried_count < count
            && let Some(unusual_calls) = exceptions
        {
            let result = step(*tried_count);
            if *self.usual_effects[*tried_count as usize].get_or_insert_with(|| result.clone())
                != result
            {
                unusual_calls.push(*tried_count);
            }
            *tried_count += 1;
            // Give up on this state if well over half of the results are unusual.
            if unusual_calls.len() > 8 + *tried_count as usize / 2 {
                *exceptions = None;
            }
        }
        self.has_been_useful |= exceptions
            .as_ref()
            .is_some_and(|unusual_calls| unusual_calls.len() < *tried_count as usize / 2);
        exceptions.as_deref()
    }
}
