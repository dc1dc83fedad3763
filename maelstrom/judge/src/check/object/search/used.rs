//! The unanswered calls that have taken effect.

use std::rc::Rc;

use crate::check::object::layout::{Layout, Unanswered};

/// For each group of equal unanswered calls that has been used, its number and how many of its calls, sorted by group.
/// Every situation on the search path has one, so it is shared, and does not list the calls one by one.
#[derive(Clone, Debug, Default)]
pub(super) struct Used(Rc<[(u32, u32)]>);

impl Used {
    fn count(&self, group: u32) -> u32 {
        let at = self.0.binary_search_by_key(&group, |(group, _)| *group);
        at.map_or(0, |at| self.0[at].1)
    }

    /// Returns whether all calls of `other` are among these.
    pub fn includes(&self, other: &Used) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
            || other
                .0
                .iter()
                .all(|&(group, count)| self.count(group) >= count)
    }

    /// Returns these calls and one more; `None` unless it is the next of its group.
    pub fn with(&self, call: &Unanswered) -> Option<Used> {
        (self.count(call.group) == call.rank).then(|| {
            let before = self.0.iter().filter(|(group, _)| *group < call.group);
            let after = self.0.iter().filter(|(group, _)| *group > call.group);
            let added = (call.group, call.rank + 1);
            Used(before.chain([&added]).chain(after).copied().collect())
        })
    }

    /// Returns the next call of each group, if it was invoked in time for a layer, in the order of invocation.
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
