//! Prepares the input of the linearizability search: the calls on one register, sorted and indexed.
//! A *state* is a value of the register.
//!
//! A call is *answered* if its outcome is known. Answered calls are *required*: every linearization
//! must include them. They are sorted by return time and numbered from 0. The search *places* calls
//! in the linearization one by one. It is in *layer k* if call *k* is the first required call that
//! it has not placed.
//!
//! Unanswered calls are *optional*: they may take effect at any time after their invocation, or
//! never. Unanswered calls with the same operation and arguments are interchangeable, and form a
//! *class*. The search therefore tracks only how many calls of each class it has *used* (placed).

use std::collections::BTreeMap;

use super::model::{RegisterOp, Symbol};

/// One operation on the register, with its invocation and return times.
#[derive(Clone, Copy, Debug)]
#[doc(hidden)]
pub struct Call {
    /// The operation and its result.
    pub op: RegisterOp,
    /// The invocation time. Only the order of times matters, so a history index can serve as a
    /// time.
    pub invoked: usize,
    /// The return time, or `None` if the outcome is unknown.
    pub returned: Option<usize>,
}

/// An answered call, which every linearization must include.
#[derive(Debug)]
pub(super) struct RequiredCall {
    pub op: RegisterOp,
    pub invoked: usize,
    pub returned: usize,
    /// The call's index in the slice that was passed to `Problem::new`.
    pub input_index: usize,
}

/// An unanswered call, before it is assigned to a class.
struct UnansweredCall {
    op: RegisterOp,
    invoked: usize,
    /// The call's index in the slice that was passed to `Problem::new`.
    input_index: usize,
}

/// A class of unanswered calls that have the same operation and arguments.
#[derive(Debug)]
pub(super) struct OptionalClass {
    pub op: RegisterOp,
    /// The calls in invocation order. Each pair is an invocation time and an index into the slice
    /// that was passed to `Problem::new`.
    pub members: Vec<(usize, usize)>,
    /// The index of another class whose calls can replace these calls. A write is legal in any
    /// state, so it can replace a compare-and-set that stores the same value. This is `None` if
    /// these calls are not compare-and-sets, or if no unanswered write stores that value.
    pub substitute_write: Option<u32>,
    /// The last time at which another call can observe the effect of these calls.
    pub observable_until: usize,
}

/// One call in a linearization.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// A required call, as an index into `Problem::required`.
    Required(u32),
    /// The next unused call of a class. The number is the class's index in `Problem::optional`.
    Optional(u32),
}

/// The calls on one register.
#[derive(Debug)]
pub(super) struct Problem {
    /// The answered calls, sorted by return time. A layer is an index into this vector.
    pub required: Vec<RequiredCall>,
    pub optional: Vec<OptionalClass>,
    /// Maps each state to the classes whose calls write that state. The class indices are in
    /// ascending order.
    classes_by_state: BTreeMap<Symbol, Vec<u32>>,
    /// The lists of pending calls for all layers, concatenated. A required call is *pending* in
    /// layer *k* if it was in progress when call *k* returned. Each list is in ascending order.
    pending: Vec<u32>,
    /// The end offset of each layer's list in `pending`.
    layer_ends: Vec<u32>,
}

impl Problem {
    /// Prepares `calls` for the search. Drops an unanswered call if no other call could observe its
    /// effect.
    pub(super) fn new(calls: &[Call]) -> Problem {
        let mut required = Vec::new();
        let mut unanswered = Vec::new();
        for (index, call) in calls.iter().enumerate() {
            match call.returned {
                Some(returned) => required.push(RequiredCall {
                    op: call.op,
                    invoked: call.invoked,
                    returned,
                    input_index: index,
                }),
                None => unanswered.push(UnansweredCall {
                    op: call.op,
                    invoked: call.invoked,
                    input_index: index,
                }),
            }
        }
        required.sort_by_key(|call| call.returned);
        let optional = observable_classes(&required, &unanswered);
        let mut classes_by_state: BTreeMap<Symbol, Vec<u32>> = BTreeMap::new();
        for (index, class) in (0..).zip(&optional) {
            if let Some(state) = class.op.written_value() {
                classes_by_state.entry(state).or_default().push(index);
            }
        }
        let mut problem = Problem {
            required,
            optional,
            classes_by_state,
            pending: Vec::new(),
            layer_ends: Vec::new(),
        };
        problem.compute_pending();
        problem
    }

    /// Computes the pending calls of each layer.
    fn compute_pending(&mut self) {
        let mut by_invocation: Vec<u32> = (0..self.required.len() as u32).collect();
        by_invocation.sort_by_key(|&call| self.required[call as usize].invoked);
        let mut upcoming_calls = by_invocation.into_iter().peekable();
        let mut pending: Vec<u32> = Vec::new();
        for (layer, RequiredCall { returned, .. }) in self.required.iter().enumerate() {
            while let Some(call) =
                upcoming_calls.next_if(|&call| self.required[call as usize].invoked < *returned)
            {
                insert_sorted(&mut pending, call);
            }
            self.pending.extend(&pending);
            self.layer_ends.push(self.pending.len() as u32);
            remove_sorted(&mut pending, layer as u32);
        }
    }

    /// Returns the number of layers. This equals the number of required calls.
    pub(super) fn layer_count(&self) -> u32 {
        self.required.len() as u32
    }

    /// Returns the pending calls of `layer` that only read, in ascending order.
    pub(super) fn pending_reads(&self, layer: u32) -> impl Iterator<Item = u32> {
        self.pending(layer)
            .filter(|&call| self.op(call).written_value().is_none())
    }

    /// Returns the pending calls of `layer` that write a value, in ascending order.
    pub(super) fn pending_writes(&self, layer: u32) -> impl Iterator<Item = u32> {
        self.pending(layer)
            .filter(|&call| self.op(call).written_value().is_some())
    }

    fn pending(&self, layer: u32) -> impl Iterator<Item = u32> {
        let layer = layer as usize;
        let start = if layer == 0 {
            0
        } else {
            self.layer_ends[layer - 1]
        };
        let end = self.layer_ends[layer];
        self.pending[start as usize..end as usize].iter().copied()
    }

    /// Returns the indices of the classes whose calls write `state`, in ascending order.
    pub(super) fn classes_that_write(&self, state: Symbol) -> &[u32] {
        self.classes_by_state.get(&state).map_or(&[], Vec::as_slice)
    }

    /// Returns every state that some unanswered call writes.
    pub(super) fn values_of_unanswered_writes(&self) -> impl ExactSizeIterator<Item = Symbol> {
        self.classes_by_state.keys().copied()
    }

    /// Returns the operation of a required call.
    pub(super) fn op(&self, call: u32) -> RegisterOp {
        self.required[call as usize].op
    }

    /// Returns how many calls of `class` are available in `layer`. A call is available if it was
    /// invoked before required call number `layer` returned. Returns zero if it is too late for any
    /// call to observe the effect of the class.
    pub(super) fn available_count(&self, class: u32, layer: u32) -> u32 {
        let OptionalClass {
            members,
            observable_until,
            ..
        } = &self.optional[class as usize];
        let returned = self.required[layer as usize].returned;
        if *observable_until < returned {
            return 0;
        }
        members.partition_point(|(invoked, _)| *invoked < returned) as u32
    }

    /// Converts each step to the index of its call in the slice that was passed to `Problem::new`.
    pub(super) fn call_indices(&self, steps: &[Step]) -> Vec<usize> {
        let mut used = vec![0; self.optional.len()];
        let mut indices = Vec::with_capacity(steps.len());
        for step in steps {
            match *step {
                Step::Required(call) => indices.push(self.required[call as usize].input_index),
                Step::Optional(class) => {
                    // The calls of a class are used in invocation order.
                    let class = class as usize;
                    let (_, input_index) = self.optional[class].members[used[class]];
                    used[class] += 1;
                    indices.push(input_index);
                }
            }
        }
        indices
    }
}

/// Groups the observable unanswered calls into classes.
///
/// A read *expects* the state that it returns, and a compare-and-set expects its old value. Call A
/// is *observable* if another call B expects the state that A writes, and B could take effect after
/// A. If B is unanswered, B must itself be observable.
fn observable_classes(
    required: &[RequiredCall],
    unanswered: &[UnansweredCall],
) -> Vec<OptionalClass> {
    let last_expected_at = last_expectation_times(required, unanswered);
    let mut classes: BTreeMap<RegisterOp, OptionalClass> = BTreeMap::new();
    for call in unanswered {
        if let Some(observable_until) = last_observation_time(&last_expected_at, call) {
            let class = classes.entry(call.op).or_insert_with(|| OptionalClass {
                op: call.op,
                members: Vec::new(),
                substitute_write: None,
                observable_until,
            });
            class.members.push((call.invoked, call.input_index));
        }
    }
    let ops: Vec<RegisterOp> = classes.keys().copied().collect();
    let mut classes: Vec<OptionalClass> = classes.into_values().collect();
    for class in &mut classes {
        class.members.sort_unstable();
        if class.op.expected_value().is_some()
            && let Some(written) = class.op.written_value()
        {
            let write = ops.binary_search(&RegisterOp::Write(written));
            class.substitute_write = write.ok().map(|class| class as u32);
        }
    }
    classes
}

/// Maps each state to the last time at which an answered or observable call can expect that state.
fn last_expectation_times(
    required: &[RequiredCall],
    unanswered: &[UnansweredCall],
) -> BTreeMap<Symbol, usize> {
    let mut last_expected_at = BTreeMap::new();
    // The calls are sorted by return time, so later times overwrite earlier ones.
    for call in required {
        if let Some(state) = call.op.expected_value() {
            last_expected_at.insert(state, call.returned);
        }
    }
    // An observable compare-and-set expects a state too, which can make further calls observable.
    // Repeat until nothing changes.
    loop {
        let mut is_fixed_point = true;
        for call in unanswered {
            if let Some(deadline) = last_observation_time(&last_expected_at, call)
                && let Some(state) = call.op.expected_value()
                && last_expected_at
                    .get(&state)
                    .is_none_or(|&last| last < deadline)
            {
                last_expected_at.insert(state, deadline);
                is_fixed_point = false;
            }
        }
        if is_fixed_point {
            return last_expected_at;
        }
    }
}

/// Returns the last time at which another call can observe `call`, or `None` if no call can.
fn last_observation_time(
    last_expected_at: &BTreeMap<Symbol, usize>,
    call: &UnansweredCall,
) -> Option<usize> {
    let written = call.op.written_value()?;
    let deadline = *last_expected_at.get(&written)?;
    (call.invoked < deadline).then_some(deadline)
}

/// Inserts an item into a sorted set.
pub(super) fn insert_sorted(set: &mut Vec<u32>, item: u32) {
    if let Err(position) = set.binary_search(&item) {
        set.insert(position, item);
    }
}

/// Removes an item from a sorted set, and returns whether it was present.
pub(super) fn remove_sorted(set: &mut Vec<u32>, item: u32) -> bool {
    let search_result = set.binary_search(&item);
    if let Ok(position) = search_result {
        set.remove(position);
    }
    search_result.is_ok()
}
