//! A fast linearizability check for a register whose written values are all unique. In such a
//! register, each read identifies the write that it observed, so no search is needed.
//!
//! A *call* is one operation on the register. In any linearization, the call that sets a value is
//! directly followed by all reads of that value. Compare-and-set operations can link several values
//! into a chain, and the calls on all those values are then contiguous too. Such a contiguous group
//! of calls is a *block*.
//!
//! Block A must precede block B if some call in A returned before some call in B was invoked. Two
//! blocks are *interleaved* if each must precede the other. The blocks can be linearized if and
//! only if no two of them are interleaved. Checking this condition costs one sort.
//!
//! See Gibbons and Korach, "Testing Shared Memories", 1997. In that paper, a write and its reads
//! form a "cluster". Blocks extend that idea to compare-and-set.
//!
//! A call is *unanswered* if its outcome is unknown. If another call observed the value that an
//! unanswered call sets, the unanswered call must have taken effect. Otherwise the unanswered call
//! can be ignored.

mod prefix;

use std::collections::BTreeSet;

use super::model::Symbol;
use super::problem::Call;
use super::register::INITIAL_SYMBOL;
use prefix::Prefix;

/// The calls on a register to which no value is written twice. Each call is identified by its index
/// in `calls`.
pub(super) struct UniqueWrites<'a> {
    calls: &'a [Call],
    /// For each value, the call that sets it, or `None` if no call sets it.
    setters: Vec<Option<usize>>,
}

/// A pair of calls. The first call returned before the second call was invoked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Precedes(pub usize, pub usize);

/// The reason why a set of calls cannot be linearized.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reason {
    /// The call observed a value, but no call that sets this value had been invoked yet.
    NeverSet(usize),
    /// Two compare-and-set calls both replaced the same value.
    ReplacedTwice([usize; 2]),
    /// Compare-and-set calls form a cycle: each call replaces the value that the next call sets.
    Cycle,
    /// The first call returned before the second was invoked, but their values show that the second
    /// took effect first.
    OrderInverted(Precedes),
    /// Two blocks are interleaved: each must precede the other.
    Interleaved([Precedes; 2]),
}

/// A set of calls that cannot be linearized. Each value is set by at most one call, so no call
/// outside this set can provide another explanation for the observed values.
#[derive(Clone, Debug)]
pub(super) struct Conflict {
    pub reason: Reason,
    /// The calls, in invocation order.
    pub calls: Vec<usize>,
    /// The return time and the index of whichever call returned last.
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

/// The invocation or return of a call. Events are ordered by time, and then by call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Event {
    /// The time plus 1. The offset reserves 0 for the moment at which the register gets its initial
    /// value.
    time: usize,
    /// The call, or `None` if the event belongs to no call.
    call: Option<usize>,
}

impl Event {
    /// The moment at which the register gets its initial value. It precedes all other events.
    const START: Event = Event {
        time: 0,
        call: None,
    };
    /// A placeholder that follows all other events.
    const NEVER: Event = Event {
        time: usize::MAX,
        call: None,
    };

    fn new(time: usize, call: usize) -> Event {
        Event {
            time: time + 1,
            call: Some(call),
        }
    }
}

/// A group of calls that are contiguous in any linearization.
#[derive(Clone, Copy, Debug)]
struct Block {
    /// The first value in the block's chain of values. It is either the register's initial value or
    /// the value of a plain write.
    first_value: Symbol,
    /// The last value in the chain.
    last_value: Symbol,
    /// The earliest return in the block. For the block that starts with the initial value, this is
    /// `Event::START`.
    earliest_return: Event,
    latest_invocation: Event,
}

impl<'a> UniqueWrites<'a> {
    /// Finds the call that sets each value. The history has `value_count` distinct values. Returns
    /// `None` if two calls set the same value, or if a call sets the initial value again.
    pub(super) fn new(calls: &'a [Call], value_count: usize) -> Option<UniqueWrites<'a>> {
        let mut setters = vec![None; value_count];
        for (index, call) in calls.iter().enumerate() {
            let Some(value) = call.op.written_value() else {
                continue;
            };
            if value == INITIAL_SYMBOL || setters[value as usize].is_some() {
                return None;
            }
            setters[value as usize] = Some(index);
        }
        Some(UniqueWrites { calls, setters })
    }

    /// Returns a linearization of the calls that took effect, or the first call that cannot be
    /// linearized.
    pub(super) fn linearize(&self) -> Result<Vec<usize>, Violation> {
        let mut conflict = match self.blocks_until(usize::MAX) {
            Ok((prefix, blocks)) => return Ok(prefix.linearization(blocks)),
            Err(conflict) => conflict,
        };
        // Find the earliest violation. Cut the history just before the conflict's last call
        // returns. Usually the part before the cut is linearizable, so that call is the earliest
        // violation. Otherwise that part contains an earlier conflict, and the loop repeats with
        // the earlier conflict. Each iteration also bisects the remaining time range, which bounds
        // the number of iterations.
        let mut linearizable_until = 0;
        loop {
            let (return_time, call) = conflict.last_return;
            match self.blocks_until(return_time) {
                Ok((_, blocks)) => {
                    return Err(Violation {
                        call,
                        states: last_values(&blocks),
                        conflict,
                    });
                }
                Err(earlier) => conflict = earlier,
            }
            let (conflict_time, _) = conflict.last_return;
            let middle = usize::midpoint(linearizable_until, conflict_time);
            match self.blocks_until(middle) {
                Ok(_) => linearizable_until = middle,
                Err(earlier) => conflict = earlier,
            }
        }
    }

    /// Returns the prefix of the history before time `end`, and the blocks of that prefix. Returns
    /// a conflict if the prefix is not linearizable. A call that has not returned before `end`
    /// counts as unanswered.
    fn blocks_until(&self, end: usize) -> Result<(Prefix<'_>, Vec<Block>), Conflict> {
        let prefix = Prefix::new(self, end)?;
        let mut blocks = prefix.blocks()?;
        blocks.sort_unstable_by_key(|block| block.earliest_return.time);
        match find_interleaved(&blocks) {
            Some([first, second]) => Err(prefix.interleaving_conflict(first, second)),
            None => Ok((prefix, blocks)),
        }
    }
}

/// For each `n`, finds the two blocks in `blocks[..n]` that have the greatest `latest_invocation`.
/// Entry `n` of the result holds the indices of these two blocks, with the later block first.
fn two_latest_blocks_per_prefix(blocks: &[Block]) -> Vec<[Option<usize>; 2]> {
    let mut latest = vec![[None; 2]];
    for (index, block) in blocks.iter().enumerate() {
        let is_later_than = |other: Option<usize>| {
            other.is_none_or(|other| {
                block.latest_invocation.time > blocks[other].latest_invocation.time
            })
        };
        let [first, second] = latest[index];
        if is_later_than(first) {
            latest.push([Some(index), first]);
        } else if is_later_than(second) {
            latest.push([first, Some(index)]);
        } else {
            latest.push([first, second]);
        }
    }
    latest
}

/// Finds two interleaved blocks. `blocks` must be sorted by earliest return.
fn find_interleaved(blocks: &[Block]) -> Option<[Block; 2]> {
    let latest = two_latest_blocks_per_prefix(blocks);
    (0..blocks.len()).find_map(|index| {
        let block = blocks[index];
        let predecessor_count = blocks
            .partition_point(|other| other.earliest_return.time < block.latest_invocation.time);
        let mut others = latest[predecessor_count].into_iter().flatten();
        let other = blocks[others.find(|&other| other != index)?];
        (block.earliest_return.time < other.latest_invocation.time).then_some([other, block])
    })
}

/// Returns every value that the register can hold at the end of a linearization of `blocks`.
fn last_values(blocks: &[Block]) -> BTreeSet<Symbol> {
    let latest = two_latest_blocks_per_prefix(blocks)[blocks.len()];
    let may_be_last = |&index: &usize| {
        let mut others = latest.into_iter().flatten();
        let other = others.find(|&other| other != index);
        other.is_none_or(|other| {
            blocks[index].earliest_return.time > blocks[other].latest_invocation.time
        })
    };
    let last = (0..blocks.len()).filter(may_be_last);
    let values: BTreeSet<Symbol> = last.map(|index| blocks[index].last_value).collect();
    if values.is_empty() {
        BTreeSet::from([INITIAL_SYMBOL])
    } else {
        values
    }
}
