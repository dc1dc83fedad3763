//! The result of checking a recorded history.

use std::fmt;

use crate::check::Verdict;

/// The verdict on whether a recorded history is linearizable, with the evidence. `Display` prints a
/// readable explanation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[must_use]
pub struct Judgement {
    pub(super) verdict: Verdict,
    pub(super) order: Vec<usize>,
    pub(super) contradiction: Vec<usize>,
    /// The explanation, if the verdict is not `valid`.
    pub(super) text: String,
}

impl Judgement {
    /// Returns `Valid` if there is a linearization, `Invalid` if there is none, and `Unknown` if
    /// the search exceeded its budget.
    pub fn verdict(&self) -> Verdict {
        self.verdict
    }

    /// Returns the calls that took effect, in linearization order. Calls are numbered from 0 in
    /// invocation order. The result is empty unless the history is linearizable.
    pub fn order(&self) -> &[usize] {
        &self.order
    }

    /// Returns a counterexample: calls that cannot be linearized, whether or not the remaining
    /// calls take effect. Calls are numbered from 0 in invocation order. The result is empty unless
    /// the verdict is `Invalid`.
    pub fn contradiction(&self) -> &[usize] {
        &self.contradiction
    }

    /// Panics with the explanation unless the history is linearizable.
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
