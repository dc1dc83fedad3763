//! Registers to which every value is written once: there the reads tell the order of the writes, and no search is
//! needed.
//!
//! A value begins with the one call that sets it and holds for all reads of it, so all these calls stand together in
//! any order; and so do the values that compare-and-set turned into each other. Of two such *blocks* one must come
//! before the other if some call of it had returned before some call of the other began. There is an order if and
//! only if no two blocks must each come before the other (Gibbons and Korach, "Testing Shared Memories", 1997, whose
//! clusters have no compare-and-set). To find out takes a sort.
//!
//! A call that was never answered took effect if its value was needed, and else may be left out.

mod prefix;

use std::collections::BTreeSet;

use super::model::Symbol;
use super::problem::Call;
use super::register::NIL;
use prefix::Prefix;

/// The calls on a register to which every value is written once at most.
pub(super) struct OnceWritten<'a> {
    calls: &'a [Call],
    /// The call that sets each value.
    setters: Vec<Option<usize>>,
}

/// The first call had returned before the second one began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Precedes(pub usize, pub usize);

/// Why calls cannot be ordered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reason {
    /// The call needs a value that no call had begun to set.
    NeverSet(usize),
    /// Both calls replaced the same value.
    ReplacedTwice([usize; 2]),
    /// Each call needs the value that another one sets.
    Circle,
    /// The second call must come before the first.
    TooEarly(Precedes),
    /// Of two blocks each must come before the other.
    Interleaved([Precedes; 2]),
}

/// Calls that cannot be ordered, since no others set their values.
#[derive(Clone, Debug)]
pub(super) struct Conflict {
    pub reason: Reason,
    /// The calls in the order of their invocations.
    pub calls: Vec<usize>,
    /// Which of them returned last, and when.
    last: (usize, usize),
}

/// The first call that has no place.
#[derive(Clone, Debug)]
pub(super) struct Misfit {
    pub call: usize,
    /// The values that the register can have held before.
    pub states: BTreeSet<Symbol>,
    pub conflict: Conflict,
}

/// Calls that stand together. Moments are counted from 1, so that the initial value is there at 0.
#[derive(Clone, Copy, Debug)]
struct Block {
    /// The first value: it is written, or the initial one.
    first: Symbol,
    /// The last value.
    last: Symbol,
    /// The first return, and whose it is; the initial value has no call.
    returned: (usize, Option<usize>),
    /// The last invocation, and whose it is.
    invoked: (usize, Option<usize>),
}

impl<'a> OnceWritten<'a> {
    /// Takes the calls on a register that mention so many values; `None` if some value may have been set twice.
    pub fn new(calls: &'a [Call], values: usize) -> Option<OnceWritten<'a>> {
        let mut setters = vec![None; values];
        for (number, call) in calls.iter().enumerate() {
            if let Some(value) = call.op.sets()
                && (value == NIL || setters[value as usize].replace(number).is_some())
            {
                return None;
            }
        }
        Some(OnceWritten { calls, setters })
    }

    /// Returns an order of the calls that took effect, or the first call that has no place.
    pub fn decide(&self) -> Result<Vec<usize>, Misfit> {
        let mut conflict = match self.until(usize::MAX) {
            Ok((prefix, blocks)) => return Ok(prefix.order(blocks)),
            Err(conflict) => conflict,
        };
        // A conflict proves that there is no order once its last call has returned. Mostly, there still was one
        // just before; if not, half of the time that is left is tried as well.
        let mut possible = 0;
        loop {
            let (returned, call) = conflict.last;
            match self.until(returned) {
                Ok((_, blocks)) => {
                    return Err(Misfit {
                        call,
                        states: last_values(&blocks),
                        conflict,
                    });
                }
                Err(earlier) => conflict = earlier,
            }
            let middle = usize::midpoint(possible, conflict.last.0);
            match self.until(middle) {
                Ok(_) => possible = middle,
                Err(earlier) => conflict = earlier,
            }
        }
    }

    /// The blocks of the calls before a moment. What returned later had not been answered yet.
    fn until(&self, end: usize) -> Result<(Prefix<'_>, Vec<Block>), Conflict> {
        let prefix = Prefix::new(self, end)?;
        let mut blocks = prefix.blocks()?;
        blocks.sort_unstable_by_key(|block| block.returned.0);
        match crossing(&blocks) {
            Some([first, second]) => Err(prefix.interleaved(first, second)),
            None => Ok((prefix, blocks)),
        }
    }
}

/// For each number of first blocks the two among them with the latest invocations, the latest first.
fn latest(blocks: &[Block]) -> Vec<[Option<usize>; 2]> {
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

/// Two blocks of which each must come before the other. The blocks are sorted by their first returns.
fn crossing(blocks: &[Block]) -> Option<[Block; 2]> {
    let latest = latest(blocks);
    (0..blocks.len()).find_map(|number| {
        let block = blocks[number];
        let before = blocks.partition_point(|other| other.returned.0 < block.invoked.0);
        let mut others = latest[before].into_iter().flatten();
        let other = blocks[others.find(|&other| other != number)?];
        (block.returned.0 < other.invoked.0).then_some([other, block])
    })
}

/// The values that some order of all blocks ends with.
fn last_values(blocks: &[Block]) -> BTreeSet<Symbol> {
    let latest = latest(blocks)[blocks.len()];
    let may_be_last = |&number: &usize| {
        let mut others = latest.into_iter().flatten();
        let other = others.find(|&other| other != number);
        other.is_none_or(|other| blocks[number].returned.0 > blocks[other].invoked.0)
    };
    let last = (0..blocks.len()).filter(may_be_last);
    let values: BTreeSet<Symbol> = last.map(|number| blocks[number].last).collect();
    match values.is_empty() {
        true => BTreeSet::from([NIL]),
        false => values,
    }
}
