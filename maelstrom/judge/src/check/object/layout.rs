//! The calls on one object, arranged for the search.
//!
//! Answered calls are sorted by return time. The search must place call *k* before that call
//! returns, and it is in *layer k* until it has done so. Unanswered calls may take effect at any
//! time after their invocation, or never.

use super::{Call, Model};

/// A predicate for whether two operations behave identically in every state.
pub(super) type Equal<'a, Op> = &'a dyn Fn(&Op, &Op) -> bool;

/// The calls on one object, identified by their indices.
#[derive(Debug)]
pub(super) struct Layout {
    /// The answered calls, sorted by return time. A layer is an index into this vector.
    pub answered: Vec<usize>,
    /// For each layer, the answered calls from that layer on that were invoked before the layer's
    /// call returned.
    pending: Vec<Vec<u32>>,
    /// The unanswered calls that could explain an answer, in the order of their invocations.
    pub unanswered: Vec<Unanswered>,
    /// The indices into `unanswered` of each group of equal calls.
    pub groups: Vec<Vec<u32>>,
    /// For each layer, the number of unanswered calls that were invoked before the layer's call
    /// returned.
    available: Vec<u32>,
}

/// A call without an answer.
#[derive(Debug)]
pub(super) struct Unanswered {
    pub call: usize,
    /// The call's group of equal calls. The calls of a group take effect in the order of `rank`,
    /// which is the number of earlier calls in the group.
    pub group: u32,
    pub rank: u32,
}

impl Layout {
    pub(super) fn new<M: Model>(
        model: &M,
        calls: &[Call<&M::Op>],
        equal: Equal<'_, M::Op>,
    ) -> Layout {
        let mut answered: Vec<usize> = (0..calls.len())
            .filter(|&call| calls[call].returned.is_some())
            .collect();
        answered.sort_by_key(|&call| calls[call].returned);
        let (unanswered, groups) =
            group_equal_calls(&relevant_unanswered(model, calls, &answered), calls, equal);
        let available = answered.iter().map(|&call| {
            let is_invoked =
                |next: &Unanswered| Some(calls[next.call].invoked) < calls[call].returned;
            unanswered.partition_point(is_invoked) as u32
        });
        let mut arriving: Vec<u32> = (0..answered.len() as u32).collect();
        let invoked = |call: u32| calls[answered[call as usize]].invoked;
        arriving.sort_by_key(|&call| invoked(call));
        let mut arriving = arriving.into_iter().peekable();
        let mut open: Vec<u32> = Vec::new();
        let pending = answered.iter().zip(0..).map(|(&call, layer)| {
            let is_invoked = |&next: &u32| Some(invoked(next)) < calls[call].returned;
            while let Some(next) = arriving.next_if(is_invoked) {
                open.insert(open.partition_point(|&other| other < next), next);
            }
            let pending = open.clone();
            open.retain(|&call| call != layer);
            pending
        });
        Layout {
            pending: pending.collect(),
            available: available.collect(),
            answered,
            unanswered,
            groups,
        }
    }

    /// Returns the number of layers. A search that reaches this layer has placed every answered
    /// call.
    pub(super) fn layers(&self) -> u32 {
        self.answered.len() as u32
    }

    /// Returns the answered calls that may be placed next at a layer, in ascending order.
    pub(super) fn pending(&self, layer: u32) -> &[u32] {
        &self.pending[layer as usize]
    }

    /// Returns the number of unanswered calls that were invoked before the layer's call returned.
    pub(super) fn available(&self, layer: u32) -> u32 {
        self.available[layer as usize]
    }
}

/// Returns the unanswered calls that could explain a result, directly or through another unanswered
/// call.
fn relevant_unanswered<M: Model>(
    model: &M,
    calls: &[Call<&M::Op>],
    answered: &[usize],
) -> Vec<usize> {
    let op = |call: usize| calls[call].op;
    let mut remaining: Vec<usize> = (0..calls.len())
        .filter(|&call| calls[call].returned.is_none() && !model.is_read(op(call)))
        .collect();
    let mut kept: Vec<usize> = Vec::new();
    let mut explained = answered.to_vec();
    while !explained.is_empty() {
        let explains = |call: &usize| {
            let is_late_enough = |other: &&usize| {
                calls[**other]
                    .returned
                    .is_none_or(|at| calls[*call].invoked < at)
            };
            let mut others = explained.iter().rev().filter(is_late_enough);
            others.any(|&other| model.may_explain(op(*call), op(other)))
        };
        let (new, rest) = remaining.iter().copied().partition(|call| explains(call));
        (explained, remaining) = (new, rest);
        kept.extend(&explained);
    }
    kept.sort_by_key(|&call| (calls[call].invoked, call));
    kept
}

/// Partitions unanswered calls into groups of equal calls.
fn group_equal_calls<Op>(
    positions: &[usize],
    calls: &[Call<&Op>],
    equal: Equal<'_, Op>,
) -> (Vec<Unanswered>, Vec<Vec<u32>>) {
    let mut unanswered = Vec::with_capacity(positions.len());
    let mut groups: Vec<Vec<u32>> = Vec::new();
    for (index, &call) in (0..).zip(positions) {
        let is_equal =
            |group: &Vec<u32>| equal(calls[positions[group[0] as usize]].op, calls[call].op);
        let group = groups.iter().position(is_equal).unwrap_or(groups.len());
        if group == groups.len() {
            groups.push(Vec::new());
        }
        unanswered.push(Unanswered {
            call,
            group: group as u32,
            rank: groups[group].len() as u32,
        });
        groups[group].push(index);
    }
    (unanswered, groups)
}
