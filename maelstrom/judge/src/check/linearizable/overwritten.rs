//! A fast check for stale reads: calls that observed a value that had already been overwritten.
//!
//! A call cannot be linearized if every write of the value that it needs was followed by a write of
//! another value that completed before the call began. The check costs one sort, regardless of
//! concurrency.

use std::collections::BTreeMap;

use super::model::Symbol;
use super::problem::Call;
use super::register::NIL;

/// A call that needs an overwritten value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Overwritten {
    pub call: usize,
    /// The last call to return among those that set the value, or `None` for the initial value.
    pub setter: Option<usize>,
    /// A call that set another value after `setter`, and returned before `call` began.
    pub by: usize,
}

/// Returns the first call, in invocation order, that needs an overwritten value.
pub(super) fn find(calls: &[Call]) -> Option<Overwritten> {
    let setters = Setters::new(calls);
    let mut readers: Vec<(usize, Symbol)> = Vec::new();
    let mut writes: Vec<(usize, usize, Symbol)> = Vec::new();
    for (number, call) in calls.iter().enumerate() {
        if let (Some(value), Some(_)) = (call.op.needs(), call.returned) {
            readers.push((number, value));
        }
        if let (Some(value), Some(returned)) = (call.op.sets(), call.returned) {
            writes.push((returned, number, value));
        }
    }
    readers.sort_unstable_by_key(|(number, _)| calls[*number].invoked);
    writes.sort_unstable();
    let mut writes = writes.into_iter().peekable();
    let mut latest = Latest::default();
    for (number, value) in readers {
        let invoked = calls[number].invoked;
        while let Some((_, setter, value)) = writes.next_if(|(returned, ..)| *returned < invoked) {
            latest.add(calls[setter].invoked, setter, value);
        }
        let Some((overwrite_invoked, by)) = latest.other_than(value) else {
            continue;
        };
        let Some(last_setter) = setters.last(value, calls[number].returned) else {
            continue;
        };
        if Some(overwrite_invoked) > last_setter.returned {
            let setter = last_setter.call;
            let call = number;
            return Some(Overwritten { call, setter, by });
        }
    }
    None
}

/// An index of the calls that set each value, in invocation order. Each entry holds an invocation
/// time and the setter with the latest return among the calls invoked so far.
struct Setters(BTreeMap<Symbol, Vec<(usize, Setter)>>);

#[derive(Clone, Copy)]
struct Setter {
    /// The return time. It is `None` for the initial value, and `usize::MAX` for a call that never
    /// returned.
    returned: Option<usize>,
    call: Option<usize>,
}

impl Setters {
    fn new(calls: &[Call]) -> Setters {
        let mut order: Vec<usize> = (0..calls.len()).collect();
        order.sort_unstable_by_key(|&number| calls[number].invoked);
        let initial = Setter {
            returned: None,
            call: None,
        };
        let mut setters = BTreeMap::from([(NIL, vec![(0, initial)])]);
        for number in order {
            let call = &calls[number];
            let Some(value) = call.op.sets() else {
                continue;
            };
            let entries: &mut Vec<(usize, Setter)> = setters.entry(value).or_default();
            let setter = Setter {
                returned: Some(call.returned.unwrap_or(usize::MAX)),
                call: Some(number),
            };
            let previous = entries.last().map(|(_, previous)| *previous);
            let last = previous.filter(|previous| previous.returned > setter.returned);
            entries.push((call.invoked, last.unwrap_or(setter)));
        }
        Setters(setters)
    }

    /// Returns the setter of `value` that returned last, among the calls invoked before the time
    /// `before`.
    fn last(&self, value: Symbol, before: Option<usize>) -> Option<Setter> {
        let entries = self.0.get(&value)?;
        let count = entries.partition_point(|(invoked, _)| Some(*invoked) < before);
        Some(entries[count.checked_sub(1)?].1)
    }
}

/// The most recently invoked setter, and the most recently invoked setter of a different value.
#[derive(Default)]
struct Latest([Option<(usize, usize, Symbol)>; 2]);

impl Latest {
    fn add(&mut self, invoked: usize, call: usize, value: Symbol) {
        let new = Some((invoked, call, value));
        let [first, second] = self.0;
        let sets_the_same = first.is_some_and(|(.., other)| other == value);
        self.0 = match (new > first, sets_the_same) {
            (true, true) => [new, second],
            (true, false) => [new, first],
            (false, true) => [first, second],
            (false, false) => [first, second.max(new)],
        };
    }

    /// Returns the invocation time and index of the latest call that set a value other than
    /// `value`.
    fn other_than(&self, value: Symbol) -> Option<(usize, usize)> {
        let mut others = self.0.into_iter().flatten();
        let (invoked, call, _) = others.find(|(.., other)| *other != value)?;
        Some((invoked, call))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::check::linearizable::RegisterOp;

    fn call(op: RegisterOp, invoked: usize, returned: usize) -> Call {
        let returned = Some(returned);
        Call {
            op,
            invoked,
            returned,
        }
    }

    #[test]
    fn read_of_overwritten_value_is_found() {
        let mut calls = vec![
            call(RegisterOp::Write(1), 0, 1),
            call(RegisterOp::Write(2), 2, 3),
            call(RegisterOp::Read(1), 4, 5),
        ];
        let expected = Overwritten {
            call: 2,
            setter: Some(0),
            by: 1,
        };
        assert_eq!(find(&calls), Some(expected));
        // The read may have observed a concurrent write of 1.
        calls.push(call(RegisterOp::Write(1), 4, 9));
        assert_eq!(find(&calls), None);
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 200, ..crate::check::tests::deterministic() })]

        /// Compares `find` with a brute-force implementation of the definition.
        #[test]
        fn find_agrees_with_brute_force(samples in prop::collection::vec((0..4u32, 0..3u32, 0..20usize, 1..8usize, any::<bool>()), 1..9)) {
            let calls: Vec<_> = samples.iter().enumerate().map(|(number, &(kind, value, begin, length, returns))| {
                let op = match kind {
                    0 | 1 => RegisterOp::Read(value + 1),
                    2 => RegisterOp::Write(value + 1),
                    _ => RegisterOp::Cas(value + 1, (value + 1) % 3 + 1),
                };
                // No two events have the same time.
                let returned = returns.then_some(20 * (begin + length) + 10 + number);
                Call { op, invoked: 20 * begin + number, returned }
            }).collect();
            let sets = |call: &Call, value| call.op.sets() == Some(value);
            let is_stale = |call: &Call| {
                let (Some(value), Some(returned)) = (call.op.needs(), call.returned) else { return false };
                let mut setters = calls.iter().filter(|other| sets(other, value) && other.invoked < returned).peekable();
                setters.peek().is_some() && setters.all(|setter| calls.iter().any(|other| {
                    other.op.sets().is_some_and(|set| set != value)
                        && setter.returned.is_some_and(|at| at < other.invoked)
                        && other.returned.is_some_and(|at| at < call.invoked)
                }))
            };
            prop_assert_eq!(find(&calls).is_some(), calls.iter().any(is_stale));
        }
    }
}
