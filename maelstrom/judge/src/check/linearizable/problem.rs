//! The calls on one register, arranged for the search.
//!
//! Answered calls are *required*, and are sorted by return time. The search must place call *k*
//! before that call returns, and it is in *layer k* until it has done so. Unanswered calls are
//! *optional*: they may take effect at any time after their invocation, or never. Equal unanswered
//! calls are interchangeable and form a *class*, so the search only counts how many calls of each
//! class it has used.

use std::collections::BTreeMap;

use super::model::{RegisterOp, Symbol};

/// One operation on the register, with its invocation and return times.
#[derive(Clone, Copy, Debug)]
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
pub(super) struct Required {
    pub op: RegisterOp,
    pub invoked: usize,
    pub returned: usize,
    /// The call's index in the input of `Problem::new`.
    pub call: usize,
}

/// A class of equal unanswered calls.
#[derive(Debug)]
pub(super) struct Optional {
    pub op: RegisterOp,
    /// The invocation time and the input index of each call, in invocation order.
    pub members: Vec<(usize, usize)>,
    /// The class of writes that set the same value, if there is one. Such a write can replace a
    /// call of this class in any state.
    pub substitute: Option<u32>,
    /// The time after which no call can observe the effect of these calls.
    pub observable_until: usize,
}

/// One call in a linearization.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// A required call.
    Required(u32),
    /// The next unused call of a class of unanswered calls.
    Optional(u32),
}

/// The calls on one register.
#[derive(Debug)]
pub(super) struct Problem {
    /// The answered calls, sorted by return time. A layer is an index into this vector.
    pub required: Vec<Required>,
    pub optional: Vec<Optional>,
    /// The classes of unanswered calls that set each state, ascending.
    by_state: BTreeMap<Symbol, Vec<u32>>,
    /// For each layer, the required calls from that layer on that were invoked before the layer's
    /// call returned, in ascending order.
    pending: Vec<u32>,
    /// Where each layer ends in `pending`.
    ends: Vec<u32>,
}

impl Problem {
    /// Prepares `calls` for the search. Drops the unanswered calls whose effect no other call could
    /// observe.
    pub fn new(calls: &[Call]) -> Problem {
        let mut required = Vec::new();
        let mut unanswered = Vec::new();
        for (number, call) in calls.iter().enumerate() {
            match call.returned {
                Some(returned) => required.push(Required {
                    op: call.op,
                    invoked: call.invoked,
                    returned,
                    call: number,
                }),
                None => unanswered.push((call.op, call.invoked, number)),
            }
        }
        required.sort_by_key(|call| call.returned);
        let optional = observable_classes(&required, unanswered);
        let mut by_state: BTreeMap<Symbol, Vec<u32>> = BTreeMap::new();
        for (number, class) in (0..).zip(&optional) {
            if let Some(state) = class.op.sets() {
                by_state.entry(state).or_default().push(number);
            }
        }
        let mut problem = Problem {
            required,
            optional,
            by_state,
            pending: Vec::new(),
            ends: Vec::new(),
        };
        problem.compute_pending();
        problem
    }

    /// Computes the pending calls of each layer.
    fn compute_pending(&mut self) {
        let mut by_invocation: Vec<u32> = (0..self.required.len() as u32).collect();
        by_invocation.sort_by_key(|&call| self.required[call as usize].invoked);
        let mut arriving = by_invocation.into_iter().peekable();
        let mut pending: Vec<u32> = Vec::new();
        for (layer, Required { returned, .. }) in self.required.iter().enumerate() {
            while let Some(call) =
                arriving.next_if(|&call| self.required[call as usize].invoked < *returned)
            {
                insert(&mut pending, call);
            }
            self.pending.extend(&pending);
            self.ends.push(self.pending.len() as u32);
            remove(&mut pending, layer as u32);
        }
    }

    /// Returns the number of layers. A search that reaches this layer has placed every required
    /// call.
    pub fn layers(&self) -> u32 {
        self.required.len() as u32
    }

    /// Returns the required calls that are pending at a layer, in ascending order. `changes_state`
    /// selects either the calls that change the state or the calls that do not.
    pub fn pending(&self, layer: u32, changes_state: bool) -> impl Iterator<Item = u32> {
        let layer = layer as usize;
        let start = layer.checked_sub(1).map_or(0, |before| self.ends[before]);
        let calls = &self.pending[start as usize..self.ends[layer] as usize];
        let calls = calls.iter().copied();
        calls.filter(move |&call| self.op(call).sets().is_some() == changes_state)
    }

    /// Returns the classes of unanswered calls that set `state`, in ascending order.
    pub fn leading_to(&self, state: Symbol) -> &[u32] {
        self.by_state.get(&state).map_or(&[], Vec::as_slice)
    }

    /// Returns the states that unanswered calls set.
    pub fn optional_states(&self) -> impl ExactSizeIterator<Item = Symbol> {
        self.by_state.keys().copied()
    }

    /// Returns the operation of a required call.
    pub fn op(&self, call: u32) -> RegisterOp {
        self.required[call as usize].op
    }

    /// Returns how many unanswered calls of a class were invoked before the layer's call returned.
    /// Returns zero once no remaining call can observe the class.
    pub fn available(&self, class: u32, layer: u32) -> u32 {
        let Optional {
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

    /// Returns the input indices of the calls that `steps` places, in order.
    pub fn calls_of(&self, steps: &[Step]) -> Vec<usize> {
        let mut used = vec![0; self.optional.len()];
        let call = |step: &Step| match *step {
            Step::Required(call) => self.required[call as usize].call,
            Step::Optional(class) => {
                // Equal calls are used in the order of their invocations.
                let nth = &mut used[class as usize];
                *nth += 1;
                self.optional[class as usize].members[*nth - 1].1
            }
        };
        steps.iter().map(call).collect()
    }
}

/// Groups the observable unanswered calls into classes. A call is observable if it sets a state
/// that a later call needs, and that later call is either answered or itself observable.
fn observable_classes(
    required: &[Required],
    unanswered: Vec<(RegisterOp, usize, usize)>,
) -> Vec<Optional> {
    let mut last_need = BTreeMap::new();
    for call in required {
        // The calls are sorted by return time, so the latest return wins.
        if let Some(state) = call.op.needs() {
            last_need.insert(state, call.returned);
        }
    }
    // Returns the last time at which another call can observe an unanswered call.
    let last_observation = |last_need: &BTreeMap<Symbol, usize>, op: RegisterOp, invoked: usize| {
        let until = last_need.get(&op.sets()?).copied();
        until.filter(|&until| invoked < until)
    };
    loop {
        let mut is_fixed_point = true;
        for &(op, invoked, _) in &unanswered {
            if let Some(until) = last_observation(&last_need, op, invoked)
                && let Some(needed) = op.needs()
                && last_need.get(&needed).is_none_or(|&last| last < until)
            {
                last_need.insert(needed, until);
                is_fixed_point = false;
            }
        }
        if is_fixed_point {
            break;
        }
    }
    let mut classes: BTreeMap<RegisterOp, Optional> = BTreeMap::new();
    for (op, invoked, call) in unanswered {
        if let Some(observable_until) = last_observation(&last_need, op, invoked) {
            let class = classes.entry(op).or_insert_with(|| Optional {
                op,
                members: Vec::new(),
                substitute: None,
                observable_until,
            });
            class.members.push((invoked, call));
        }
    }
    let ops: Vec<RegisterOp> = classes.keys().copied().collect();
    let mut classes: Vec<Optional> = classes.into_values().collect();
    for class in &mut classes {
        class.members.sort_unstable();
        if let (Some(_), Some(set)) = (class.op.needs(), class.op.sets()) {
            let write = ops.binary_search(&RegisterOp::Write(set));
            class.substitute = write.ok().map(|class| class as u32);
        }
    }
    classes
}

/// Inserts an item into a sorted set.
pub(super) fn insert(set: &mut Vec<u32>, item: u32) {
    if let Err(at) = set.binary_search(&item) {
        set.insert(at, item);
    }
}

/// Removes an item from a sorted set, and returns whether it was present.
pub(super) fn remove(set: &mut Vec<u32>, item: u32) -> bool {
    let found = set.binary_search(&item);
    if let Ok(at) = found {
        set.remove(at);
    }
    found.is_ok()
}
