//! Checks that a history is well-formed, meaning that sequential clients could have produced it.

use std::fmt;

use super::{History, Kind, Operation};

/// An error that identifies the first malformed operation in a history. A malformed history cannot show whether the
/// system is correct.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NotWellFormed {
    /// The index of the operation in the history.
    pub operation: usize,
    /// A description of the problem, in complete sentences.
    pub reason: String,
}

impl fmt::Display for NotWellFormed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the history is not well-formed: {}", self.reason)
    }
}

impl std::error::Error for NotWellFormed {}

impl History {
    /// Checks that each process runs one operation at a time, and that each completion follows its invocation.
    ///
    /// Operations may still be pending at the end of the history, and a process may continue after an operation with an
    /// unknown outcome (`info`). Nemesis operations are ignored.
    ///
    /// # Errors
    ///
    /// Returns an error that names the first operation that violates these rules.
    pub fn well_formed(&self) -> Result<(), NotWellFormed> {
        self.first_violation.clone().map_or(Ok(()), Err)
    }
}

impl NotWellFormed {
    /// Checks whether the entry `next` is allowed, given `pending`, the pending invocation of the same process. Returns
    /// the violation if it is not.
    pub(super) fn check_entry(
        pending: Option<&Operation>,
        next: &Operation,
    ) -> Option<NotWellFormed> {
        let describe =
            |operation: &Operation| format!("operation {} ({})", operation.index, operation.f);
        let process = next.process;
        let reason = match (pending, next.kind) {
            (None, Kind::Invoke) => return None,
            (Some(pending), Kind::Invoke) => format!(
                "process {process} began {} before {} had completed. A process runs one operation at a time, so \
                 concurrent clients need separate processes",
                describe(next),
                describe(pending),
            ),
            (None, _) => format!(
                "process {process} completed {} without having begun it. A completion needs an invocation by the same \
                 process before it",
                describe(next),
            ),
            (Some(pending), _) if pending.f == next.f => return None,
            (Some(pending), _) => format!(
                "process {process} began {} and completed {}. A completion must have the same function as its invocation",
                describe(pending),
                describe(next),
            ),
        };
        Some(NotWellFormed {
            operation: next.index,
            reason,
        })
    }
}
