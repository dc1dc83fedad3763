//! Prunes sequences of unanswered calls by caching each call's usual effect: the result that the
//! call has in most states.
//!
//! A write produces the same state regardless of the previous state, and a compare-and-set usually
//! has no effect. After another unanswered call, such a call reaches no state that it could not
//! reach alone, so the search can skip it. With hundreds of unanswered calls, this leaves hundreds
//! of steps instead of tens of thousands.
//!
//! This makes no assumptions about the model. Each call is tried once in each state, and only the
//! observed results are used.

use std::collections::BTreeMap;
use std::rc::Rc;

/// The number of states after which the cache is disabled if it has found no usual effects. The
/// object then probably accumulates the effects of its calls, like a queue or a counter.
const STATES_TRIED: usize = 16;

/// The result that each unanswered call has in most states, and the exceptions.
#[derive(Debug)]
pub(super) struct UsualEffects<S> {
    /// The usual result of each unanswered call, which is taken to be its result in the first state
    /// tried.
    usual: Vec<Option<Vec<S>>>,
    /// For each state, the number of calls tried and the calls whose result was unusual. The list
    /// is `None` if there are too many such calls.
    exceptions: BTreeMap<Rc<S>, (u32, Option<Vec<u32>>)>,
    has_usual_effects: bool,
}

impl<S: Clone + Ord> UsualEffects<S> {
    pub(super) fn new(calls: usize) -> UsualEffects<S> {
        UsualEffects {
            usual: vec![None; calls],
            exceptions: BTreeMap::new(),
            has_usual_effects: false,
        }
    }

    /// Returns the calls among the first `count` that have an unusual result in `state`, in
    /// ascending order. Returns `None` if the cache cannot narrow down the calls. `step` returns
    /// the result of a call in that state.
    pub(super) fn exceptions(
        &mut self,
        state: &Rc<S>,
        count: u32,
        step: impl Fn(u32) -> Vec<S>,
    ) -> Option<&[u32]> {
        if !self.has_usual_effects && self.exceptions.len() > STATES_TRIED {
            return None;
        }
        let entry = self.exceptions.entry(state.clone());
        let (tried, exceptions) = entry.or_insert_with(|| (0, Some(Vec::new())));
        while *tried < count
            && let Some(unusual_calls) = exceptions
        {
            let result = step(*tried);
            if *self.usual[*tried as usize].get_or_insert_with(|| result.clone()) != result {
                unusual_calls.push(*tried);
            }
            *tried += 1;
            if unusual_calls.len() > 8 + *tried as usize / 2 {
                *exceptions = None;
            }
        }
        self.has_usual_effects |= exceptions
            .as_ref()
            .is_some_and(|unusual_calls| unusual_calls.len() < *tried as usize / 2);
        exceptions.as_deref()
    }
}
