//! Tracks which unanswered calls the linearizability search has used. A call that got no response
//! is *unanswered*, and may or may not have taken effect. The search *uses* such a call by assuming
//! that it has taken effect. Each *configuration* (state of the search) has its own set of used
//! calls.

use std::rc::Rc;

use crate::check::object::call_index::{CallIndex, UnansweredCall};

/// A set of used calls. Unanswered calls with equal operations form a *group*. The search uses the
/// calls of a group in invocation order, so the set only needs to store one `(group, count)` pair
/// per group. The pairs are sorted by group.
///
/// Every configuration on the search stack holds one of these sets, so the pairs are
/// reference-counted to save memory.
#[derive(Clone, Debug, Default)]
pub(super) struct UsedCalls(Rc<[(u32, u32)]>);

impl UsedCalls {
    /// Returns the number of used calls in `group`.
    fn count(&self, group: u32) -> u32 {
        let index = self.0.binary_search_by_key(&group, |(group, _)| *group);
        index.map_or(0, |index| self.0[index].1)
    }

    /// Returns whether this set includes all calls of `other`.
    pub(super) fn includes(&self, other: &UsedCalls) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
            || other
                .0
                .iter()
                .all(|&(group, count)| self.count(group) >= count)
    }

    /// Returns this set with `call` added. Returns `None` if `call` is not the first unused call of
    /// its group.
    pub(super) fn with_call(&self, call: &UnansweredCall) -> Option<UsedCalls> {
        if self.count(call.group) != call.rank {
            return None;
        }
        let before = self.0.iter().filter(|(group, _)| *group < call.group);
        let after = self.0.iter().filter(|(group, _)| *group > call.group);
        let added = (call.group, call.rank + 1);
        let pairs = before.chain([&added]).chain(after);
        Some(UsedCalls(pairs.copied().collect()))
    }

    /// Returns the calls that the search may use next, as indices into `CallIndex::unanswered`, in
    /// invocation order. Each group contributes at most one call: its first unused call.
    ///
    /// `layer` identifies the next answered call that the search must linearize. An unanswered call
    /// is a candidate only if it was invoked before that answered call returned.
    pub(super) fn candidates(&self, call_index: &CallIndex, layer: u32) -> Vec<u32> {
        let mut calls: Vec<u32> = (0..)
            .zip(&call_index.groups)
            .filter_map(|(group, calls)| calls.get(self.count(group) as usize).copied())
            .filter(|call| *call < call_index.available_count(layer))
            .collect();
        calls.sort_unstable();
        calls
    }
}
