//! Checks that a history is well-formed: each client process must run its operations one at a time.

use std::fmt;

use super::{History, Kind, Operation};

/// An error that identifies the first operation at which a history is malformed. Such a history cannot show whether the
/// system under test is correct.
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
    /// The check allows operations that are still pending at the end of the history. It also allows a process to
    /// continue after an operation with an unknown outcome (`info`). It ignores nemesis operations.
    ///
    /// # Errors
    ///
    /// Returns an error that names the first operation that violates these rules.
    pub fn well_formed(&self) -> Result<(), NotWellFormed> {
        self.first_violation.clone().map_or(Ok(()), Err)
    }
}

impl NotWellFormed {
    /// Returns the violation that the history entry `next` causes, or `None` if the entry is allowed. `pending` is the
    /// uncompleted invocation of the same process, if there is one.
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
