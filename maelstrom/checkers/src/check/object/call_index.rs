//! Sorts and indexes the calls on one object for the linearizability search.
//!
//! A call is *answered* if it got a response. An *unanswered* call may take effect at any time
//! after its invocation, or never.
//!
//! The answered calls are sorted by return time and numbered from 0. The search is in *layer k* if
//! call *k* is the first answered call that is not linearized yet. The comments below refer to call
//! *k* as the *layer's call*.

use super::{Call, Model};

/// A predicate that tests whether two operations behave identically in every state.
pub(super) type OpEquality<'a, Op> = &'a dyn Fn(&Op, &Op) -> bool;

/// Lookup tables for the calls on one object. The tables store indices, not the calls themselves.
#[derive(Debug)]
pub(super) struct CallIndex {
    /// The indices of the answered calls, sorted by return time. A layer is an index into this
    /// vector.
    pub answered: Vec<usize>,
    /// For each layer, the answered calls that were in progress when the layer's call returned, as
    /// indices into `answered`. The layer's call is included.
    pending: Vec<Vec<u32>>,
    /// The relevant unanswered calls, in invocation order. A call is *relevant* if it could have
    /// influenced another call's result.
    pub unanswered: Vec<UnansweredCall>,
    /// The groups of unanswered calls with equal operations. Each group is a list of indices into
    /// `unanswered`.
    pub groups: Vec<Vec<u32>>,
    /// For each layer, the number of available unanswered calls. A call is *available* if it was
    /// invoked before the layer's call returned.
    available_count: Vec<u32>,
}

/// A call that never got a response.
#[derive(Debug)]
pub(super) struct UnansweredCall {
    /// The call's index among all calls on the object.
    pub call: usize,
    /// The index of the call's group in `CallIndex::groups`.
    pub group: u32,
    /// The call's position within its group, counting from 0. The search linearizes the calls of a
    /// group in this order.
    pub rank: u32,
}

impl CallIndex {
    pub(super) fn new<M: Model>(
        model: &M,
        calls: &[Call<&M::Op>],
        are_equal: OpEquality<'_, M::Op>,
    ) -> CallIndex {
        let mut answered: Vec<usize> = (0..calls.len())
            .filter(|&call| calls[call].returned.is_some())
            .collect();
        sort_by_time(&mut answered, &|call| calls[call].returned);
        let (unanswered, groups) = group_equal_calls(
            &relevant_unanswered(model, calls, &answered),
            calls,
            are_equal,
        );
        let available_count = answered.iter().map(|&call| {
            let is_invoked_before_return =
                |next: &UnansweredCall| Some(calls[next.call].invoked) < calls[call].returned;
            unanswered.partition_point(is_invoked_before_return) as u32
        });
        let mut by_invocation: Vec<usize> = (0..answered.len()).collect();
        let invocation_time = |call: usize| Some(calls[answered[call]].invoked);
        sort_by_time(&mut by_invocation, &invocation_time);
        let mut by_invocation = by_invocation.into_iter().peekable();
        let mut in_progress: Vec<u32> = Vec::new();
        let pending = answered.iter().zip(0..).map(|(&call, layer)| {
            let is_invoked_before_return =
                |&next: &usize| invocation_time(next) < calls[call].returned;
            while let Some(next) = by_invocation.next_if(is_invoked_before_return) {
                let next = next as u32;
                in_progress.insert(in_progress.partition_point(|&other| other < next), next);
            }
            let pending = in_progress.clone();
            in_progress.retain(|&call| call != layer);
            pending
        });
        CallIndex {
            pending: pending.collect(),
            available_count: available_count.collect(),
            answered,
            unanswered,
            groups,
        }
    }

    /// Returns the number of layers. Once the search reaches layer `layer_count()`, it has
    /// linearized every answered call.
    pub(super) fn layer_count(&self) -> u32 {
        self.answered.len() as u32
    }

    /// Returns the answered calls that may be linearized next at `layer`. The result holds indices
    /// into `answered`, in ascending order.
    pub(super) fn pending(&self, layer: u32) -> &[u32] {
        &self.pending[layer as usize]
    }

    /// Returns the number of unanswered calls that were invoked before the layer's call returned.
    pub(super) fn available_count(&self, layer: u32) -> u32 {
        self.available_count[layer as usize]
    }
}

/// Sorts the indices of calls, and keeps the order of ties. The function is not generic, so that
/// all models share one copy of the sort.
pub(super) fn sort_by_time(calls: &mut [usize], time_of: &dyn Fn(usize) -> Option<usize>) {
    calls.sort_by_key(|&call| time_of(call));
}

/// Returns the unanswered calls that could have influenced the result of an answered call, directly
/// or through another unanswered call.
fn relevant_unanswered<M: Model>(
    model: &M,
    calls: &[Call<&M::Op>],
    answered: &[usize],
) -> Vec<usize> {
    let op = |call: usize| calls[call].op;
    let mut remaining: Vec<usize> = (0..calls.len())
        .filter(|&call| calls[call].returned.is_none() && !model.is_read(op(call)))
        .collect();
    let mut relevant: Vec<usize> = Vec::new();
    let mut newly_relevant = answered.to_vec();
    while !newly_relevant.is_empty() {
        let is_relevant = |call: &usize| {
            let returns_after_invocation = |other: &&usize| {
                calls[**other]
                    .returned
                    .is_none_or(|time| calls[*call].invoked < time)
            };
            let mut others = newly_relevant.iter().rev().filter(returns_after_invocation);
            others.any(|&other| model.may_explain(op(*call), op(other)))
        };
        let (found, rest) = remaining
            .iter()
            .copied()
            .partition(|call| is_relevant(call));
        newly_relevant = found;
        remaining = rest;
        relevant.extend(&newly_relevant);
    }
    relevant.sort_unstable();
    sort_by_time(&mut relevant, &|call| Some(calls[call].invoked));
    relevant
}

/// Groups unanswered calls that have equal operations. `call_indices` holds the indices of these
/// calls in `calls`. Returns the values for `CallIndex::unanswered` and `CallIndex::groups`.
fn group_equal_calls<Op>(
    call_indices: &[usize],
    calls: &[Call<&Op>],
    are_equal: OpEquality<'_, Op>,
) -> (Vec<UnansweredCall>, Vec<Vec<u32>>) {
    let mut unanswered = Vec::with_capacity(call_indices.len());
    let mut groups: Vec<Vec<u32>> = Vec::new();
    for (index, &call) in (0..).zip(call_indices) {
        let is_equal =
            |group: &Vec<u32>| are_equal(calls[call_indices[group[0] as usize]].op, calls[call].op);
        let group = groups.iter().position(is_equal).unwrap_or(groups.len());
        if group == groups.len() {
            groups.push(Vec::new());
        }
        unanswered.push(UnansweredCall {
            call,
            group: group as u32,
            rank: groups[group].len() as u32,
        });
        groups[group].push(index);
    }
    (unanswered, groups)
}
