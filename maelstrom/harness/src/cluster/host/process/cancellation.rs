//! The one way to stop the work of a command early.
//!
//! The code that detects a reason to stop records it in a [`Cancellation`]. Every loop that waits
//! for a node, a debugger or another program polls that value, and ends with [`Interrupted`].

use std::sync::{Arc, OnceLock};

use super::signals;
use crate::cluster::host::Interrupted;

/// Why work stops early. If several reasons apply, the one that is declared last counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CancelReason {
    /// An earlier run has decided the test.
    EnoughFailures,
    /// The program has changed, and the build under test is no longer available.
    ProgramChanged,
    /// The program has changed, and `--watch` is going to test the new build.
    NewBuild,
    /// Ctrl-C was pressed, or SIGTERM has arrived.
    Signal,
}

impl CancelReason {
    /// Returns whether the partial results of the canceled work should be reported.
    pub fn wants_report(self) -> bool {
        matches!(self, CancelReason::ProgramChanged | CancelReason::Signal)
    }
}

/// A shared handle that tells whether some work should stop, and why. A signal cancels all work.
#[derive(Clone, Debug, Default)]
pub struct Cancellation(Arc<Scope>);

#[derive(Debug, Default)]
struct Scope {
    reason: OnceLock<CancelReason>,
    parent: Option<Cancellation>,
}

impl Cancellation {
    /// Returns the cancellation of a part of this work. The part stops with the whole, but can also be stopped alone.
    #[must_use]
    pub fn child(&self) -> Cancellation {
        Cancellation(Arc::new(Scope {
            reason: OnceLock::new(),
            parent: Some(self.clone()),
        }))
    }

    /// Asks the work to stop. Returns `false` if this method had been called before.
    pub fn cancel(&self, reason: CancelReason) -> bool {
        self.0.reason.set(reason).is_ok()
    }

    /// Returns why the work should stop, or `None` if it should go on.
    pub fn reason(&self) -> Option<CancelReason> {
        let inherited = match &self.0.parent {
            Some(parent) => parent.reason(),
            None => signals::has_arrived().then_some(CancelReason::Signal),
        };
        inherited.max(self.0.reason.get().copied())
    }

    /// Checks that the work should go on.
    ///
    /// # Errors
    ///
    /// Returns an error if it has been canceled.
    pub fn check(&self) -> Result<(), Interrupted> {
        match self.reason() {
            Some(_) => Err(Interrupted),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn part_stops_alone_and_yields_to_the_reason_of_the_whole() {
        let whole = Cancellation::default();
        let part = whole.child();
        let other_part = whole.child();
        assert!(part.cancel(CancelReason::EnoughFailures));
        assert!(!part.cancel(CancelReason::EnoughFailures));
        assert_eq!((whole.reason(), other_part.reason()), (None, None));
        whole.cancel(CancelReason::NewBuild);
        assert_eq!(part.reason(), Some(CancelReason::NewBuild));
        assert_eq!(other_part.check(), Err(Interrupted));
    }
}
