//! A cache that speeds up the linearizability search.
//!
//! An *unanswered call* is an operation that got no response, so it may or may not have taken
//! effect. The search has to try sequences of such calls. The *result* of a call in some state is
//! the list of possible next states, according to the model.
//!
//! Many calls have the same result in most states. That result is the call's *usual effect*. For
//! example, a write produces the same state regardless of the previous state. A compare-and-set
//! fails in most states, so its usual effect is an empty list.
//!
//! Suppose that call B has its usual effect both with and without call A before it. Then the
//! sequence A, B reaches the same states as B alone, and the search can skip that sequence. With
//! hundreds of unanswered calls, this reduces the work from tens of thousands of steps to hundreds.
//!
//! The cache makes no assumptions about the model. It tries each call once in each state, and
//! relies only on the results that it observes.

use std::collections::BTreeMap;
use std::rc::Rc;

/// If the cache has found no usual effects after trying this many states, it disables itself. The
/// modeled object is then probably like a queue or a counter, where every result depends on the
/// previous state.
const MAX_PROBED_STATES: usize = 16;

/// The usual effect of each unanswered call, and the exceptions to it. A call is identified by its
/// index.
#[derive(Debug)]
pub(super) struct UsualEffects<S> {
    /// The usual effect of each call, or `None` if the call has not been tried yet. The cache
    /// assumes that the first result it observes for a call is the usual one.
    usual_effects: Vec<Option<Vec<S>>>,
    /// Maps each state to a pair: the number of calls tried in that state, and a list of the calls
    /// that had an unusual result there. The list becomes `None` if it grows too long.
    exceptions: BTreeMap<Rc<S>, (u32, Option<Vec<u32>>)>,
    /// Whether the cache has been useful: in some state, most calls had their usual effect.
    has_usual_effects: bool,
}

impl<S: Clone + Ord> UsualEffects<S> {
    pub(super) fn new(call_count: usize) -> UsualEffects<S> {
        UsualEffects {
            usual_effects: vec![None; call_count],
            exceptions: BTreeMap::new(),
            has_usual_effects: false,
        }
    }

    /// Tries the first `count` unanswered calls in `state`, and returns the indices of the calls
    /// that have an unusual result, in ascending order. `step` takes a call's index, and computes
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
        if !self.has_usual_effects && self.exceptions.len() > MAX_PROBED_STATES {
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
            // Give up on this state if clearly more than half of the results are unusual.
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
