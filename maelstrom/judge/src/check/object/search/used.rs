//! The unanswered calls that have taken effect.

use std::rc::Rc;

use crate::check::object::layout::{Layout, Unanswered};

/// A count of used calls for each group of equal unanswered calls, sorted by group. Every
/// configuration on the search stack holds one, so it is reference-counted and stores counts
/// instead of individual calls.
#[derive(Clone, Debug, Default)]
pub(super) struct Used(Rc<[(u32, u32)]>);

impl Used {
    fn count(&self, group: u32) -> u32 {
        let at = self.0.binary_search_by_key(&group, |(group, _)| *group);
        at.map_or(0, |at| self.0[at].1)
    }

    /// Returns whether this set includes all calls of `other`.
    pub fn includes(&self, other: &Used) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
            || other
                .0
                .iter()
                .all(|&(group, count)| self.count(group) >= count)
    }

    /// Returns this set with `call` added, or `None` if `call` is not the next call of its group.
    pub fn with(&self, call: &Unanswered) -> Option<Used> {
        (self.count(call.group) == call.rank).then(|| {
            let before = self.0.iter().filter(|(group, _)| *group < call.group);
            let after = self.0.iter().filter(|(group, _)| *group > call.group);
            let added = (call.group, call.rank + 1);
            Used(before.chain([&added]).chain(after).copied().collect())
        })
    }

    /// Returns the next unused call of each group that is available at `layer`, in invocation
    /// order.
    pub fn candidates(&self, layout: &Layout, layer: u32) -> Vec<u32> {
        let mut calls: Vec<u32> = (0..)
            .zip(&layout.groups)
            .filter_map(|(group, calls)| calls.get(self.count(group) as usize).copied())
            .filter(|call| *call < layout.available(layer))
            .collect();
        calls.sort_unstable();
        calls
    }
}
