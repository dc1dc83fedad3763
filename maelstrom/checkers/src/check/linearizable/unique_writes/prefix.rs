//! Divides a prefix of a register's history into *blocks*, which are groups of calls that must be
//! contiguous in any linearization.
//!
//! Each value is set by at most one call, the value's *setter*, which is a write or a
//! compare-and-set. A block starts with a write or with the initial value. It continues with the
//! chain of compare-and-sets that replace one value with the next. The block also contains the
//! reads of all these values.
//!
//! A call *needs* a value if the register must hold that value for the call to be legal. An
//! *unanswered* call has not returned within the prefix, so it may or may not have taken effect. A
//! *conflict* is a set of calls that cannot be linearized.

use std::collections::BTreeSet;

use super::{Block, Conflict, Event, Precedes, Reason, UniqueWrites};
use crate::check::linearizable::model::{RegisterOp, Symbol};
use crate::check::linearizable::register::INITIAL_SYMBOL;

/// The calls that use one value.
#[derive(Clone, Copy, Debug, Default)]
struct ValueUses {
    /// Whether an answered call needs the value. The need may be indirect. For example, suppose
    /// that a read returns 2, and the setter of 2 is an unanswered compare-and-set from 1 to 2. The
    /// read then needs the value 1 too.
    is_needed: bool,
    /// The read that returned first.
    first_read: Option<u32>,
    /// The read that was invoked last.
    last_read: Option<u32>,
    /// The compare-and-set that replaced the value.
    replaced_by: Option<u32>,
}

/// The history up to time `end`.
pub(super) struct Prefix<'a> {
    /// All calls of the history (including reads), and the setter of each value.
    writes: &'a UniqueWrites<'a>,
    end: usize,
    /// The uses of each value, indexed by the value's numeric ID (its `Symbol`).
    values: Vec<ValueUses>,
    /// The number of values whose setter definitely took effect.
    definitely_set_count: usize,
}

impl<'a> Prefix<'a> {
    /// Determines which values are needed, and which call replaced each value. Returns a conflict
    /// if a needed value was never set, or if two calls replaced the same value.
    pub(super) fn new(writes: &'a UniqueWrites<'a>, end: usize) -> Result<Prefix<'a>, Conflict> {
        let mut prefix = Prefix {
            writes,
            end,
            values: vec![ValueUses::default(); writes.setters.len()],
            definitely_set_count: 0,
        };
        prefix.record_needed_values()?;
        prefix.record_replacements()?;
        Ok(prefix)
    }

    /// Records the reads, and the values that the answered calls need.
    fn record_needed_values(&mut self) -> Result<(), Conflict> {
        for call in 0..self.writes.calls.len() {
            if self.return_time(call).is_some()
                && let Some(value) = self.op(call).expected_value()
            {
                if self.op(call).written_value().is_none() {
                    self.add_read(value, call);
                }
                self.mark_needed(value, call)?;
            }
        }
        Ok(())
    }

    /// Counts the setters that definitely took effect, and records the values that they replaced.
    fn record_replacements(&mut self) -> Result<(), Conflict> {
        for value in 0..self.values.len() as Symbol {
            let Some(setter) = self.definite_setter(value) else {
                continue;
            };
            self.definitely_set_count += 1;
            let Some(replaced) = self.op(setter).expected_value() else {
                continue;
            };
            let slot = &mut self.values[replaced as usize].replaced_by;
            if let Some(other) = slot.replace(setter as u32) {
                let both = [other as usize, setter];
                let calls: Vec<usize> = self
                    .definite_setter(replaced)
                    .into_iter()
                    .chain(both)
                    .collect();
                return Err(self.conflict(Reason::ReplacedTwice(both), &calls));
            }
        }
        Ok(())
    }

    fn op(&self, call: usize) -> RegisterOp {
        self.writes.calls[call].op
    }

    /// Returns the call's return time, if it returned within the prefix.
    fn return_time(&self, call: usize) -> Option<usize> {
        self.writes.calls[call]
            .returned
            .filter(|time| *time < self.end)
    }

    fn invocation_time(&self, call: usize) -> usize {
        self.writes.calls[call].invoked
    }

    fn add_read(&mut self, value: Symbol, read: usize) {
        let ValueUses {
            first_read,
            last_read,
            ..
        } = self.values[value as usize];
        let is_first = first_read
            .is_none_or(|other| self.return_time(read) < self.return_time(other as usize));
        let is_last = last_read
            .is_none_or(|other| self.invocation_time(read) > self.invocation_time(other as usize));
        let uses = &mut self.values[value as usize];
        if is_first {
            uses.first_read = Some(read as u32);
        }
        if is_last {
            uses.last_read = Some(read as u32);
        }
    }

    /// Records that a call needs a value. If the value's setter is an unanswered compare-and-set,
    /// the setter must have taken effect, so the value that it replaced is needed too.
    fn mark_needed(&mut self, mut value: Symbol, mut call: usize) -> Result<(), Conflict> {
        while !self.values[value as usize].is_needed {
            self.values[value as usize].is_needed = true;
            if value == INITIAL_SYMBOL {
                break;
            }
            let setter = self.writes.setters[value as usize];
            let Some(setter) = setter.filter(|&setter| self.invocation_time(setter) < self.end)
            else {
                return Err(self.conflict(Reason::NeverSet(call), &[call]));
            };
            match self.op(setter).expected_value() {
                Some(replaced) if self.return_time(setter).is_none() => {
                    value = replaced;
                    call = setter;
                }
                _ => break,
            }
        }
        Ok(())
    }

    /// Returns the call that set a value, if that call definitely took effect.
    fn definite_setter(&self, value: Symbol) -> Option<usize> {
        let setter = self.writes.setters[value as usize]?;
        let took_effect =
            self.return_time(setter).is_some() || self.values[value as usize].is_needed;
        took_effect.then_some(setter)
    }

    /// Returns the values of the block that starts with the value `first`, in order.
    fn values_from(&self, first: Symbol) -> impl Iterator<Item = Symbol> + '_ {
        std::iter::successors(Some(first), |&value| {
            let next = self.values[value as usize].replaced_by?;
            self.op(next as usize).written_value()
        })
    }

    /// Returns the blocks in arbitrary order. Returns a conflict if the calls within a block
    /// contradict real time, or if compare-and-sets form a cycle.
    pub(super) fn blocks(&self) -> Result<Vec<Block>, Conflict> {
        let ValueUses {
            first_read,
            replaced_by,
            ..
        } = self.values[INITIAL_SYMBOL as usize];
        let mut blocks = Vec::new();
        let mut values_in_blocks = 0;
        if first_read.is_some() || replaced_by.is_some() {
            blocks.push(self.build_block(INITIAL_SYMBOL, &mut values_in_blocks)?);
            // `definitely_set_count` omits the initial value, so omit that value here too.
            values_in_blocks -= 1;
        }
        for value in 0..self.values.len() as Symbol {
            let setter = self.definite_setter(value);
            if setter.is_some_and(|setter| self.op(setter).expected_value().is_none()) {
                blocks.push(self.build_block(value, &mut values_in_blocks)?);
            }
        }
        if values_in_blocks == self.definitely_set_count {
            Ok(blocks)
        } else {
            Err(self.cycle_conflict(&blocks))
        }
    }

    /// Builds the block that starts with the value `first`. Increases `values_in_blocks` by the
    /// number of values in the block. Returns a conflict if the order of calls within the block
    /// contradicts real time.
    fn build_block(&self, first: Symbol, values_in_blocks: &mut usize) -> Result<Block, Conflict> {
        let mut block = Block {
            first_value: first,
            last_value: first,
            earliest_return: Event::NEVER,
            latest_invocation: Event::START,
        };
        if first == INITIAL_SYMBOL {
            block.earliest_return = Event::START;
        }
        for value in self.values_from(first) {
            let uses = self.values[value as usize];
            if let Some(setter) = self.definite_setter(value) {
                self.extend_block(&mut block, setter, setter)?;
            }
            if let (Some(first_read), Some(last_read)) = (uses.first_read, uses.last_read) {
                self.extend_block(&mut block, first_read as usize, last_read as usize)?;
            }
            block.last_value = value;
            *values_in_blocks += 1;
        }
        Ok(block)
    }

    /// Appends a group of calls to a block: either one setter or all reads of one value.
    /// `first_returned` is the call in the group that returned first, and `last_invoked` is the
    /// call that was invoked last.
    fn extend_block(
        &self,
        block: &mut Block,
        first_returned: usize,
        last_invoked: usize,
    ) -> Result<(), Conflict> {
        if let Some(return_time) = self.return_time(first_returned) {
            let returned = Event::new(return_time, first_returned);
            // `earlier_call` precedes the new calls in the block, so it must have been invoked
            // before they returned.
            if let Some(earlier_call) = block.latest_invocation.call
                && returned.time < block.latest_invocation.time
            {
                return Err(self.inversion_conflict(block, first_returned, earlier_call));
            }
            block.earliest_return = block.earliest_return.min(returned);
        }
        let invoked = Event::new(self.invocation_time(last_invoked), last_invoked);
        block.latest_invocation = block.latest_invocation.max(invoked);
        Ok(())
    }

    /// Returns the conflict for two calls whose order in `block` contradicts real time. `first`
    /// returned before `second` was invoked.
    fn inversion_conflict(&self, block: &Block, first: usize, second: usize) -> Conflict {
        let values = [self.value(first), self.value(second)];
        let mut calls = self.setters_between(block.first_value, values);
        calls.extend([first, second]);
        self.conflict(Reason::OrderInverted(Precedes(first, second)), &calls)
    }

    /// Returns the conflict for two blocks, each of which must come before the other.
    pub(super) fn interleaving_conflict(&self, a: Block, b: Block) -> Conflict {
        // Finds a call in `a` that returned before a call in `b` was invoked, which forces `a`
        // before `b`. Returns `None` if `a` starts with the initial value, because that block comes
        // first regardless of return times.
        let precedes = |a: &Block, b: &Block| {
            Some(Precedes(a.earliest_return.call?, b.latest_invocation.call?))
        };
        // Returns a block's earliest-returning and latest-invoked calls, and the setters that
        // connect those two calls.
        let linking_calls = |block: &Block| -> Vec<usize> {
            let calls = [block.earliest_return.call, block.latest_invocation.call];
            // In the block that starts with the initial value, one of the two calls may be `None`.
            // The chain of setters then begins at the initial value.
            let values = calls.map(|call| call.map_or(INITIAL_SYMBOL, |call| self.value(call)));
            let mut linking = self.setters_between(block.first_value, values);
            linking.extend(calls.into_iter().flatten());
            linking
        };
        let reason = match (precedes(&a, &b), precedes(&b, &a)) {
            (Some(one), Some(other)) => Reason::Interleaved([one, other]),
            (Some(one), None) | (None, Some(one)) => Reason::OrderInverted(one),
            (None, None) => unreachable!("there is one initial value"),
        };
        self.conflict(reason, &[linking_calls(&a), linking_calls(&b)].concat())
    }

    /// Returns the value that a call wrote or, for a read, the value that it returned.
    fn value(&self, call: usize) -> Symbol {
        let (RegisterOp::Read(value) | RegisterOp::Write(value) | RegisterOp::Cas(_, value)) =
            self.op(call);
        value
    }

    /// Returns the setters of all values between `one` and `other`, inclusive. Both values belong
    /// to the block that starts with `first`, and may appear there in either order.
    fn setters_between(&self, first: Symbol, [one, other]: [Symbol; 2]) -> Vec<usize> {
        let is_endpoint = |value: Symbol| value == one || value == other;
        let mut endpoints_left = if one == other { 1 } else { 2 };
        let mut setters = Vec::new();
        for value in self
            .values_from(first)
            .skip_while(|&value| !is_endpoint(value))
        {
            if let Some(setter) = self.definite_setter(value) {
                setters.push(setter);
            }
            if is_endpoint(value) {
                endpoints_left -= 1;
            }
            if endpoints_left == 0 {
                break;
            }
        }
        setters
    }

    /// Returns the conflict for a cycle of compare-and-sets, in which each call needs the value
    /// that the next call sets. The calls of such a cycle belong to none of the `blocks`.
    fn cycle_conflict(&self, blocks: &[Block]) -> Conflict {
        let mut is_visited = vec![false; self.values.len()];
        for block in blocks {
            for value in self.values_from(block.first_value) {
                is_visited[value as usize] = true;
            }
        }
        let mut all_values = 0..self.values.len() as Symbol;
        let start = all_values
            .find(|&value| !is_visited[value as usize] && self.definite_setter(value).is_some());
        let mut value = start.expect("some value is in no block");
        let mut cycle = Vec::new();
        // Follow each value to the value that it replaced, until a value repeats.
        while !is_visited[value as usize] {
            is_visited[value as usize] = true;
            cycle.push(value);
            let replaced = self
                .definite_setter(value)
                .and_then(|setter| self.op(setter).expected_value());
            value = replaced.expect("a value outside all blocks was set by a compare-and-set");
        }
        let start = cycle.iter().position(|&other| other == value);
        let cycle = &cycle[start.expect("the chain of values contains a cycle")..];
        let calls: Vec<usize> = cycle
            .iter()
            .filter_map(|&value| self.definite_setter(value))
            .collect();
        self.conflict(Reason::Cycle, &calls)
    }

    /// Builds a conflict from `calls`. For each unanswered call, the conflict also includes a
    /// *witness*. The witness is a call that observed the unanswered call's value, and so proves
    /// that the unanswered call took effect.
    fn conflict(&self, reason: Reason, calls: &[usize]) -> Conflict {
        let mut involved_calls = BTreeSet::new();
        for &call in calls {
            let mut next = Some(call);
            while let Some(call) = next {
                let is_new = involved_calls.insert(call);
                let is_answered = self.return_time(call).is_some();
                if !is_new || is_answered {
                    break;
                }
                next = self
                    .op(call)
                    .written_value()
                    .and_then(|value| self.witness(value));
            }
        }
        let mut involved_calls: Vec<usize> = involved_calls.into_iter().collect();
        involved_calls.sort_unstable_by_key(|&call| self.invocation_time(call));
        let returns = involved_calls
            .iter()
            .filter_map(|&call| Some((self.return_time(call)?, call)));
        Conflict {
            reason,
            last_return: returns.max().expect("a conflict includes an answered call"),
            calls: involved_calls,
        }
    }

    /// Returns a call that observed `value`.
    fn witness(&self, value: Symbol) -> Option<usize> {
        let uses = self.values[value as usize];
        if let Some(call) = uses.first_read.or(uses.replaced_by) {
            return Some(call as usize);
        }
        let calls = 0..self.writes.calls.len();
        let mut dependent_calls =
            calls.filter(|&call| self.op(call).expected_value() == Some(value));
        dependent_calls.find(|&call| {
            let written_value = self.op(call).written_value();
            self.return_time(call).is_some()
                || written_value.is_some_and(|value| self.values[value as usize].is_needed)
        })
    }

    /// Returns a linearization. Blocks are sorted by the midpoint between their earliest return and
    /// their latest invocation. This preserves the real-time order between any two blocks.
    pub(super) fn linearization(&self, mut blocks: Vec<Block>) -> Vec<usize> {
        blocks.sort_unstable_by_key(|block| {
            block.earliest_return.time + block.latest_invocation.time
        });
        let mut positions = vec![0_u32; self.values.len()];
        let values = blocks
            .iter()
            .flat_map(|block| self.values_from(block.first_value));
        for (value, position) in values.zip(0..) {
            positions[value as usize] = position;
        }
        let mut sort_keys: Vec<SortKey> = (0..self.writes.calls.len())
            .filter_map(|call| self.sort_key(call, &positions))
            .collect();
        sort_keys.sort_unstable();
        sort_keys.into_iter().map(|key| key.call).collect()
    }

    /// Returns the place of `call` in the linearization, or `None` if the linearization omits the
    /// call. `positions` holds the position of each value.
    fn sort_key(&self, call: usize, positions: &[u32]) -> Option<SortKey> {
        let written_value = self.op(call).written_value();
        let took_effect = match written_value {
            Some(value) => self.definite_setter(value).is_some(),
            None => self.return_time(call).is_some(),
        };
        took_effect.then(|| SortKey {
            value_position: positions[self.value(call) as usize],
            is_read: written_value.is_none(),
            call,
        })
    }
}

/// The place of a call in a linearization. The order of the fields puts each value's setter before
/// the reads of that value.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct SortKey {
    value_position: u32,
    is_read: bool,
    call: usize,
}
