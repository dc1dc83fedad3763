//! What unanswered calls usually lead to.
//!
//! A write leaves the same state whatever was there before, and a compare-and-set mostly has no effect at all.
//! After another unanswered call, such a call leads to nothing that it would not have led to alone, and need not
//! be tried. With hundreds of unanswered calls, that leaves hundreds of steps instead of tens of thousands.
//! Nothing is assumed: each call is tried once in each state, and only what it did there counts.

use std::collections::BTreeMap;
use std::rc::Rc;

/// The number of states after which an object counts as one that collects what calls do, such as a queue or a
/// counter, if no call had a usual effect in any of them.
const STATES_TRIED: usize = 16;

/// What calls do in most states.
#[derive(Debug)]
pub(super) struct UsualEffects<S> {
    /// The first result of each unanswered call.
    usual: Vec<Option<Vec<S>>>,
    /// For each state how many calls were tried, and those that did something else; `None` if many did.
    exceptions: BTreeMap<Rc<S>, (u32, Option<Vec<u32>>)>,
    has_any: bool,
}

impl<S: Clone + Ord> UsualEffects<S> {
    pub(super) fn new(calls: usize) -> UsualEffects<S> {
        UsualEffects {
            usual: vec![None; calls],
            exceptions: BTreeMap::new(),
            has_any: false,
        }
    }

    /// The calls among the first `count` that do something unusual in a state, ascending; `None` if it may be
    /// any of them. `step` returns what a call does there.
    pub(super) fn exceptions(
        &mut self,
        state: &Rc<S>,
        count: u32,
        step: impl Fn(u32) -> Vec<S>,
    ) -> Option<&[u32]> {
        if !self.has_any && self.exceptions.len() > STATES_TRIED {
            return None;
        }
        let entry = self.exceptions.entry(state.clone());
        let (tried, exceptions) = entry.or_insert_with(|| (0, Some(Vec::new())));
        while *tried < count
            && let Some(found) = exceptions
        {
            let result = step(*tried);
            if *self.usual[*tried as usize].get_or_insert_with(|| result.clone()) != result {
                found.push(*tried);
            }
            *tried += 1;
            if found.len() > 8 + *tried as usize / 2 {
                *exceptions = None;
            }
        }
        self.has_any |= exceptions
            .as_ref()
            .is_some_and(|found| found.len() < *tried as usize / 2);
        exceptions.as_deref()
    }
}
