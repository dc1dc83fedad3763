//! Tracks which unanswered calls have taken effect in a configuration of the search.

use std::rc::Rc;

use crate::check::object::layout::{CallIndex, UnansweredCall};

/// A count of used calls for each group of equal unanswered calls, sorted by group. Every
/// configuration on the search stack holds one of these values. To save memory, it is
/// reference-counted and stores counts instead of individual calls.
#[derive(Clone, Debug, Default)]
pub(super) struct UsedCalls(Rc<[(u32, u32)]>);

impl UsedCalls {
    fn count(&self, group: u32) -> u32 {
        let index = self.0.binary_search_by_key(&group, |(group, _)| *group);
        index.map_or(0, |index| self.0[index].1)
    }

    /// Returns whether this set includes all calls of `other`.
    pub fn includes(&self, other: &UsedCalls) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
            || other
                .0
                .iter()
                .all(|&(group, count)| self.count(group) >= count)
    }

    /// Returns this set with `call` added, or `None` if `call` is not the next call of its group.
    pub fn with_call(&self, call: &UnansweredCall) -> Option<UsedCalls> {
        (self.count(call.group) == call.rank).then(|| {
            let before = self.0.iter().filter(|(group, _)| *group < call.group);
            let after = self.0.iter().filter(|(group, _)| *group > call.group);
            let added = (call.group, call.rank + 1);
            UsedCalls(before.chain([&added]).chain(after).copied().collect())
        })
    }

    /// Returns the next unused call of each group that is available at `layer`, in invocation
    /// order.
    pub fn candidates(&self, call_index: &CallIndex, layer: u32) -> Vec<u32> {
        let mut calls: Vec<u32> = (0..)
            .zip(&call_index.groups)
            .filter_map(|(group, calls)| calls.get(self.count(group) as usize).copied())
            .filter(|call| *call < call_index.available_count(layer))
            .collect();
        calls.sort_unstable();
        calls
    }
}
