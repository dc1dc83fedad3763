//! Bounds the work of a search. The bound is not a time, so a run gets the same explanation on every
//! machine.
//!
//! A *step* is about the work of parsing one byte. Whatever scans the record again and again pays for
//! each scan, and finds nothing once the budget is spent. The search then discards what it has found.

use std::cell::Cell;

use crate::cluster::trace::MessageTable;

/// Even a small run gets this many steps, which take up to about a second.
const STEPS_MIN: usize = 50_000_000;

/// The search may also read the record this many times. With more, explaining a run with large
/// messages takes longer than simulating it. With fewer, a few examples of an anomaly spend it all.
const PASSES: usize = 16;

/// The steps that a search has left.
pub(super) struct Budget {
    steps_left: Cell<usize>,
    /// The steps that it takes to parse every message.
    pub pass: usize,
}

impl Budget {
    pub(super) fn for_record(table: &MessageTable) -> Budget {
        let pass: usize = table.rows.iter().map(|row| table.body(row).len()).sum();
        Budget {
            steps_left: Cell::new(pass.saturating_mul(PASSES).saturating_add(STEPS_MIN)),
            pass,
        }
    }

    /// Takes steps from the budget, and returns whether it had that many.
    pub(super) fn spend(&self, steps: usize) -> bool {
        self.steps_left.update(|left| left.saturating_sub(steps));
        !self.is_spent()
    }

    /// Returns whether the budget allows for the few passes that one more example may take.
    pub(super) fn has_reserve(&self) -> bool {
        self.steps_left.get() > self.pass.saturating_mul(PASSES / 2)
    }

    pub(super) fn is_spent(&self) -> bool {
        self.steps_left.get() == 0
    }
}
