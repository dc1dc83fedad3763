//! A fast check for registers whose written values are all distinct. The reads then determine the
//! order of the writes, so no search is needed.
//!
//! In any linearization, the call that sets a value and all reads of that value are contiguous. If
//! compare-and-set operations link several values into a chain, the calls on all those values are
//! contiguous too. Such a group of calls is a *block*. Block A must precede block B if some call in
//! A returned before some call in B was invoked. A linearization exists if and only if no two
//! blocks must each precede the other. See Gibbons and Korach, "Testing Shared Memories", 1997.
//! That paper calls a write with its reads a cluster, and blocks extend this idea to
//! compare-and-set. The check costs one sort.
//!
//! An unanswered call (one with an unknown outcome) must have taken effect if another call observed
//! its value. Otherwise it can be ignored.

mod prefix;

use std::collections::BTreeSet;

use super::model::Symbol;
use super::problem::Call;
use super::register::NIL;
use prefix::Prefix;

/// The calls on a register whose written values are all distinct.
pub(super) struct UniqueWrites<'a> {
    calls: &'a [Call],
    /// The call that sets each value, or `None` if no call sets it.
    setters: Vec<Option<usize>>,
}

/// A pair of calls in which the first returned before the second began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Precedes(pub usize, pub usize);

/// The reason why calls cannot be ordered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reason {
    /// The call needs a value, but no call that sets the value had been invoked.
    NeverSet(usize),
    /// Both calls replaced the same value.
    ReplacedTwice([usize; 2]),
    /// The calls form a cycle: each needs the value that another one sets.
    Cycle,
    /// The values require the second call to come first, which contradicts the real-time order.
    OrderInverted(Precedes),
    /// Two blocks must each precede the other.
    Interleaved([Precedes; 2]),
}

/// A set of calls that cannot be ordered, given that no other calls set their values.
#[derive(Clone, Debug)]
pub(super) struct Conflict {
    pub reason: Reason,
    /// The calls, in invocation order.
    pub calls: Vec<usize>,
    /// The return time and the index of the call that returned last.
    last_return: (usize, usize),
}

/// The first call that cannot be linearized, with the evidence.
#[derive(Clone, Debug)]
pub(super) struct Violation {
    pub call: usize,
    /// The values that the register could have held before the call.
    pub states: BTreeSet<Symbol>,
    pub conflict: Conflict,
}

/// A group of calls that are contiguous in any linearization. The times in this struct are the
/// calls' times plus 1, so that the initial value can be set at time 0.
#[derive(Clone, Copy, Debug)]
struct Block {
    /// The first value in the block's chain of values. It is either the initial value or was set by
    /// a write.
    first: Symbol,
    /// The last value.
    last: Symbol,
    /// The time of the earliest return, and the call that returned. In the block of the initial
    /// value, this is time 0 without a call.
    returned: (usize, Option<usize>),
    /// The time of the latest invocation, and the call that was invoked.
    invoked: (usize, Option<usize>),
}

impl<'a> UniqueWrites<'a> {
    /// Indexes the calls on a register that has `value_count` distinct values. Returns `None` if some
    /// value may have been set twice.
    pub fn new(calls: &'a [Call], value_count: usize) -> Option<UniqueWrites<'a>> {
        let mut setters = vec![None; value_count];
        for (index, call) in calls.iter().enumerate() {
            if let Some(value) = call.op.written_value()
                && (value == NIL || setters[value as usize].replace(index).is_some())
            {
                return None;
            }
        }
        Some(UniqueWrites { calls, setters })
    }

    /// Returns a linearization of the calls that took effect, or the first call that cannot be
    /// linearized.
    pub fn linearize(&self) -> Result<Vec<usize>, Violation> {
        let mut conflict = match self.blocks_until(usize::MAX) {
            Ok((prefix, blocks)) => return Ok(prefix.linearization(blocks)),
            Err(conflict) => conflict,
        };
        // Find the first violation in time. Once the last call of a conflict has returned, the
        // history is not linearizable. If the history is linearizable until just before that
        // return, which is the usual case, that call is the first violation. Otherwise the shorter
        // history has an earlier conflict, and the loop repeats with that conflict. Each iteration
        // also halves the remaining time range, which bounds the number of iterations.
        let mut linearizable_until = 0;
        loop {
            let (returned, call) = conflict.last_return;
            match self.blocks_until(returned) {
                Ok((_, blocks)) => {
                    return Err(Violation {
                        call,
                        states: last_values(&blocks),
                        conflict,
                    });
                }
                Err(earlier) => conflict = earlier,
            }
            let middle = usize::midpoint(linearizable_until, conflict.last_return.0);
            match self.blocks_until(middle) {
                Ok(_) => linearizable_until = middle,
                Err(earlier) => conflict = earlier,
            }
        }
    }

    /// Returns the history up to time `end` with its blocks, or a conflict if that part of the
    /// history is not linearizable. Calls that returned later count as unanswered.
    fn blocks_until(&self, end: usize) -> Result<(Prefix<'_>, Vec<Block>), Conflict> {
        let prefix = Prefix::new(self, end)?;
        let mut blocks = prefix.blocks()?;
        blocks.sort_unstable_by_key(|block| block.returned.0);
        match find_interleaved(&blocks) {
            Some([first, second]) => Err(prefix.interleaving_conflict(first, second)),
            None => Ok((prefix, blocks)),
        }
    }
}

/// Returns a table whose entry *n* holds the two blocks with the latest invocations among the first
/// *n* of `blocks`, latest first.
fn latest_invoked_blocks(blocks: &[Block]) -> Vec<[Option<usize>; 2]> {
    let invoked = |block: Option<usize>| block.map(|block| blocks[block].invoked.0);
    let mut latest = vec![[None; 2]];
    for block in (0..blocks.len()).map(Some) {
        let [first, second] = latest[latest.len() - 1];
        latest.push(match () {
            () if invoked(block) > invoked(first) => [block, first],
            () if invoked(block) > invoked(second) => [first, block],
            () => [first, second],
        });
    }
    latest
}

/// Finds two blocks that must each precede the other. `blocks` must be sorted by earliest return.
fn find_interleaved(blocks: &[Block]) -> Option<[Block; 2]> {
    let latest = latest_invoked_blocks(blocks);
    (0..blocks.len()).find_map(|index| {
        let block = blocks[index];
        let predecessor_count = blocks.partition_point(|other| other.returned.0 < block.invoked.0);
        let mut others = latest[predecessor_count].into_iter().flatten();
        let other = blocks[others.find(|&other| other != index)?];
        (block.returned.0 < other.invoked.0).then_some([other, block])
    })
}

/// Returns the values that the register can hold after some linearization of all blocks.
fn last_values(blocks: &[Block]) -> BTreeSet<Symbol> {
    let latest = latest_invoked_blocks(blocks)[blocks.len()];
    let may_be_last = |&index: &usize| {
        let mut others = latest.into_iter().flatten();
        let other = others.find(|&other| other != index);
        other.is_none_or(|other| blocks[index].returned.0 > blocks[other].invoked.0)
    };
    let last = (0..blocks.len()).filter(may_be_last);
    let values: BTreeSet<Symbol> = last.map(|index| blocks[index].last).collect();
    if values.is_empty() {
        BTreeSet::from([NIL])
    } else {
        values
    }
}
