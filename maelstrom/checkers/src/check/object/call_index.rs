//! Sorts and indexes the calls on one object for the linearizability search.
//!
//! A call is *answered* if it got a response. An *unanswered* call may take effect at any time
//! after its invocation, or never.
//!
//! The answered calls are sorted by return time and numbered from 0. The search is in *layer k* if
//! call *k* is the first answered call that is not linearized yet. The comments below refer to call
//! *k* as the *layer's call*.
//!
//! There are two kinds of index for an answered call. A variable named `call` is an index among all
//! calls on the object. A *position* or a *layer* is an index into `CallIndex::answered`.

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
        let relevant = relevant_unanswered(model, calls, &answered);
        let (unanswered, groups) = group_equal_calls(&relevant, calls, are_equal);
        CallIndex {
            pending: pending_by_layer(calls, &answered),
            available_count: available_count_by_layer(calls, &answered, &unanswered),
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

/// Returns whether `call` was invoked before `other` returned. That is always the case if `other`
/// never returned.
fn is_invoked_before_return<Op>(call: &Call<Op>, other: &Call<Op>) -> bool {
    other
        .returned
        .is_none_or(|returned| call.invoked < returned)
}

/// Computes `CallIndex::pending` in one pass over the invocations and returns, in order of time.
fn pending_by_layer<Op>(calls: &[Call<Op>], answered: &[usize]) -> Vec<Vec<u32>> {
    let call_at = |position: usize| &calls[answered[position]];
    let mut by_invocation: Vec<usize> = (0..answered.len()).collect();
    sort_by_time(&mut by_invocation, &|position| {
        Some(call_at(position).invoked)
    });

    let mut upcoming = by_invocation.into_iter().peekable();
    // The positions of the calls that have been invoked but have not returned, in ascending order.
    let mut in_progress: Vec<u32> = Vec::new();
    let mut pending = Vec::with_capacity(answered.len());
    for layer in 0..answered.len() {
        while let Some(&position) = upcoming.peek()
            && is_invoked_before_return(call_at(position), call_at(layer))
        {
            upcoming.next();
            let slot = in_progress.partition_point(|&other| other < position as u32);
            in_progress.insert(slot, position as u32);
        }
        pending.push(in_progress.clone());
        in_progress.retain(|&position| position != layer as u32);
    }
    pending
}

/// Computes `CallIndex::available_count`. `unanswered` must be in invocation order.
fn available_count_by_layer<Op>(
    calls: &[Call<Op>],
    answered: &[usize],
    unanswered: &[UnansweredCall],
) -> Vec<u32> {
    let mut counts = Vec::with_capacity(answered.len());
    for &layer_call in answered {
        let count = unanswered.partition_point(|candidate| {
            is_invoked_before_return(&calls[candidate.call], &calls[layer_call])
        });
        counts.push(count as u32);
    }
    counts
}

/// Returns the unanswered calls that could have influenced the result of an answered call, directly
/// or through another unanswered call. The result is in invocation order.
fn relevant_unanswered<M: Model>(
    model: &M,
    calls: &[Call<&M::Op>],
    answered: &[usize],
) -> Vec<usize> {
    let may_influence = |call: usize, other: usize| {
        is_invoked_before_return(&calls[call], &calls[other])
            && model.may_explain(calls[call].op, calls[other].op)
    };
    let mut remaining: Vec<usize> = (0..calls.len())
        .filter(|&call| calls[call].returned.is_none() && !model.is_read(calls[call].op))
        .collect();
    let mut relevant: Vec<usize> = Vec::new();
    // Each round finds the calls that may influence a call from the previous round.
    let mut previous_round = answered.to_vec();
    while !previous_round.is_empty() {
        let (found, rest) = remaining.iter().copied().partition(|&call| {
            previous_round
                .iter()
                .rev()
                .any(|&other| may_influence(call, other))
        });
        previous_round = found;
        remaining = rest;
        relevant.extend(&previous_round);
    }
    // The sort by time is stable, so sorting by index first breaks its ties by index.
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
    let mut unanswered: Vec<UnansweredCall> = Vec::with_capacity(call_indices.len());
    let mut groups: Vec<Vec<u32>> = Vec::new();
    for (index, &call) in (0..).zip(call_indices) {
        let existing_group = groups.iter().position(|members| {
            let first_member = &unanswered[members[0] as usize];
            are_equal(calls[first_member.call].op, calls[call].op)
        });
        let group = existing_group.unwrap_or(groups.len());
        if existing_group.is_none() {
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
