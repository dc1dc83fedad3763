//! A fast check for stale reads. A *call* is one operation on a register. A call is a stale read if
//! the value that it observed had already been overwritten.
//!
//! A *setter* is a call that stores a value: a write or a successful compare-and-set. Suppose that
//! call R observed value *v*, and that S is a setter of *v*. S is ruled out as the source of that
//! value if S began after R returned, or if a setter of another value ran entirely between S and R.
//! If every setter of *v* is ruled out, R is a stale read and the history is not linearizable.
//!
//! The check takes O(*n* log *n*) time, no matter how many calls are concurrent.

use std::collections::BTreeMap;

use super::model::Symbol;
use super::problem::Call;
use super::register::INITIAL_SYMBOL;

/// The calls that prove a stale read. Each number is an index into the list of calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct StaleReadProof {
    /// The call that observed the overwritten value.
    pub call: usize,
    /// The setter of the observed value. If there are several, this is the one that returned last.
    /// `None` means that the observed value was the register's initial value, and no call had
    /// stored it.
    pub setter: Option<usize>,
    /// A setter of another value. It began after `setter` returned, and returned before `call`
    /// began.
    pub overwriter: usize,
}

/// Returns the first call, in invocation order, that observed an overwritten value.
pub(super) fn find(calls: &[Call]) -> Option<StaleReadProof> {
    let setters = Setters::new(calls);
    let mut readers: Vec<(usize, Symbol)> = Vec::new();
    let mut writes: Vec<CompletedWrite> = Vec::new();
    for (index, call) in calls.iter().enumerate() {
        let Some(returned) = call.returned else {
            continue;
        };
        if let Some(value) = call.op.expected_value() {
            readers.push((index, value));
        }
        if let Some(value) = call.op.written_value() {
            writes.push(CompletedWrite {
                call: index,
                invoked: call.invoked,
                returned,
                value,
            });
        }
    }
    readers.sort_unstable_by_key(|(index, _)| calls[*index].invoked);
    writes.sort_unstable_by_key(|write| (write.returned, write.call));

    let mut writes = writes.into_iter().peekable();
    let mut latest = LatestWrites::default();
    for (reader, value) in readers {
        let invoked = calls[reader].invoked;
        while let Some(write) = writes.next_if(|write| write.returned < invoked) {
            latest.add(write);
        }
        let Some(overwriter) = latest.latest_other_than(value) else {
            continue;
        };
        let Some(setter) = setters.last_to_return(value, calls[reader].returned) else {
            continue;
        };
        if setter
            .returned
            .is_none_or(|returned| returned < overwriter.invoked)
        {
            return Some(StaleReadProof {
                call: reader,
                setter: setter.call,
                overwriter: overwriter.call,
            });
        }
    }
    None
}

/// Maps each value to a list with one entry per setter of that value, in invocation order. An entry
/// is a pair `(invoked, last_to_return)`. `invoked` is the setter's invocation time.
/// `last_to_return` is a running maximum: of all the setters invoked up to that time, it is the one
/// that returned last.
struct Setters(BTreeMap<Symbol, Vec<(usize, Setter)>>);

/// A call that stored a value. The register's initial value is treated as a setter that returned
/// before all calls.
#[derive(Clone, Copy)]
struct Setter {
    /// The return time. It is `None` for the initial value, and `usize::MAX` for a call that never
    /// returned.
    returned: Option<usize>,
    /// The index of the call, or `None` for the initial value.
    call: Option<usize>,
}

impl Setters {
    fn new(calls: &[Call]) -> Setters {
        let mut invocation_order: Vec<usize> = (0..calls.len()).collect();
        invocation_order.sort_unstable_by_key(|&index| calls[index].invoked);
        let initial = Setter {
            returned: None,
            call: None,
        };
        let mut setters = BTreeMap::from([(INITIAL_SYMBOL, vec![(0, initial)])]);
        for index in invocation_order {
            let call = &calls[index];
            let Some(value) = call.op.written_value() else {
                continue;
            };
            let entries: &mut Vec<(usize, Setter)> = setters.entry(value).or_default();
            let setter = Setter {
                returned: Some(call.returned.unwrap_or(usize::MAX)),
                call: Some(index),
            };
            let last_to_return = match entries.last() {
                Some(&(_, previous)) if previous.returned > setter.returned => previous,
                _ => setter,
            };
            entries.push((call.invoked, last_to_return));
        }
        Setters(setters)
    }

    /// Among the setters of `value` that were invoked before `cutoff`, finds the one that returned
    /// last. Returns `None` if there is no such setter.
    fn last_to_return(&self, value: Symbol, cutoff: Option<usize>) -> Option<Setter> {
        let entries = self.0.get(&value)?;
        let count = entries.partition_point(|(invoked, _)| Some(*invoked) < cutoff);
        let &(_, setter) = entries[..count].last()?;
        Some(setter)
    }
}

/// A setter that has returned.
#[derive(Clone, Copy)]
struct CompletedWrite {
    /// The index of the call.
    call: usize,
    invoked: usize,
    returned: usize,
    value: Symbol,
}

impl CompletedWrite {
    /// Compares the invocation times. The call index breaks ties.
    fn is_invoked_after(self, other: CompletedWrite) -> bool {
        (self.invoked, self.call) > (other.invoked, other.call)
    }
}

/// The two writes that are enough to find the latest write of any value but a given one.
#[derive(Default)]
struct LatestWrites {
    /// The most recently invoked write so far.
    latest: Option<CompletedWrite>,
    /// The most recently invoked write whose value differs from that of `latest`.
    runner_up: Option<CompletedWrite>,
}

impl LatestWrites {
    fn add(&mut self, write: CompletedWrite) {
        let Some(latest) = self.latest else {
            self.latest = Some(write);
            return;
        };
        let has_other_value = write.value != latest.value;
        if write.is_invoked_after(latest) {
            self.latest = Some(write);
            if has_other_value {
                self.runner_up = Some(latest);
            }
        } else if has_other_value
            && self
                .runner_up
                .is_none_or(|other| write.is_invoked_after(other))
        {
            self.runner_up = Some(write);
        }
    }

    /// Returns the most recently invoked write whose value differs from `value`.
    fn latest_other_than(&self, value: Symbol) -> Option<CompletedWrite> {
        [self.latest, self.runner_up]
            .into_iter()
            .flatten()
            .find(|write| write.value != value)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use test_support::seeds::property_cases;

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
    fn stale_read_is_detected() {
        let mut calls = vec![
            call(RegisterOp::Write(1), 0, 1),
            call(RegisterOp::Write(2), 2, 3),
            call(RegisterOp::Read(1), 4, 5),
        ];
        let expected = StaleReadProof {
            call: 2,
            setter: Some(0),
            overwriter: 1,
        };
        assert_eq!(find(&calls), Some(expected));
        // Add a write of 1 that is concurrent with the read. The read is then no longer stale.
        calls.push(call(RegisterOp::Write(1), 4, 9));
        assert_eq!(find(&calls), None);
    }

    proptest! {
        #![proptest_config(property_cases(200))]

        /// Compares `find` with a brute-force search for stale reads.
        #[test]
        fn find_agrees_with_brute_force(samples in prop::collection::vec((0..4u32, 0..3u32, 0..20usize, 1..8usize, any::<bool>()), 1..9)) {
            let calls: Vec<_> = samples.iter().enumerate().map(|(index, &(kind, value, start, length, does_return))| {
                let op = match kind {
                    0 | 1 => RegisterOp::Read(value + 1),
                    2 => RegisterOp::Write(value + 1),
                    _ => RegisterOp::Cas(value + 1, (value + 1) % 3 + 1),
                };
                // Give every event a distinct time by splitting each time unit into 20 slots.
                // Invocations use slot `index`, which is below 10, and returns use slot
                // `10 + index`.
                let returned = does_return.then_some(20 * (start + length) + 10 + index);
                Call { op, invoked: 20 * start + index, returned }
            }).collect();
            let sets_value = |call: &Call, value| call.op.written_value() == Some(value);
            let is_stale = |call: &Call| {
                let (Some(value), Some(returned)) = (call.op.expected_value(), call.returned) else { return false };
                let mut setters = calls.iter().filter(|other| sets_value(other, value) && other.invoked < returned).peekable();
                setters.peek().is_some() && setters.all(|setter| calls.iter().any(|other| {
                    other.op.written_value().is_some_and(|written| written != value)
                        && setter.returned.is_some_and(|time| time < other.invoked)
                        && other.returned.is_some_and(|time| time < call.invoked)
                }))
            };
            prop_assert_eq!(find(&calls).is_some(), calls.iter().any(is_stale));
        }
    }
}
