//! The result of checking a recorded history.

use std::fmt;

use crate::check::Verdict;

/// The result of a linearizability check: a verdict, and the evidence for it. `Display` prints a
/// readable explanation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[must_use]
pub struct Judgement {
    pub(super) verdict: Verdict,
    pub(super) order: Vec<usize>,
    pub(super) contradiction: Vec<usize>,
    /// The explanation, if the verdict is not `Valid`.
    pub(super) text: String,
}

impl Judgement {
    /// Returns `Valid` if there is a linearization, `Invalid` if there is none, and `Unknown` if
    /// the search exceeded its budget.
    pub fn verdict(&self) -> Verdict {
        self.verdict
    }

    /// Returns the calls (operations) that took effect, in linearization order. Calls are numbered
    /// from 0 in invocation order. If the verdict is not `Valid`, the result is empty.
    pub fn order(&self) -> &[usize] {
        &self.order
    }

    /// Returns a counterexample: a set of calls that contradict each other. These calls cannot be
    /// linearized, regardless of what the remaining calls in the history do. Calls are numbered
    /// from 0 in invocation order. If the verdict is not `Invalid`, the result is empty.
    pub fn contradiction(&self) -> &[usize] {
        &self.contradiction
    }

    /// Asserts that the history is linearizable. The panic message contains the explanation.
    #[track_caller]
    pub fn assert_valid(&self) {
        assert!(self.verdict == Verdict::Valid, "{self}");
    }
}

impl fmt::Display for Judgement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.verdict {
            Verdict::Valid => f.write_str("linearizable"),
            _ => f.write_str(self.text.trim_end()),
        }
    }
}
