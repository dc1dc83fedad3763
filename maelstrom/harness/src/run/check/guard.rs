//! Catches a panic in a checker, and turns it into an error.
//!
//! Histories contain arbitrary node output, which may violate a checker's assumptions and make the checker panic.
//! Catching the panic ensures that the run's statistics and files are still saved. As in Maelstrom, the workload's
//! verdict is then unknown.

use std::panic::{self, AssertUnwindSafe};

use super::CheckerError;
use crate::tools::panics;

/// Runs a checker, and turns a panic into an error with the panic's message. The panic hook still prints the source
/// location to stderr.
pub(super) fn catch_panic<T>(checker: impl FnOnce() -> T) -> Result<T, CheckerError> {
    // `AssertUnwindSafe` is justified: a checker only reads the history, so a panic cannot leave anything
    // half-modified.
    panic::catch_unwind(AssertUnwindSafe(checker))
        .map_err(|payload| CheckerError::new(panics::message(&*payload)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn panic_becomes_an_error_with_its_message() {
        let error = catch_panic(|| -> u32 { panic!("element {} is missing", 7) }).unwrap_err();
        assert_eq!(error.message, "element 7 is missing");
        assert!(!error.fatal);
        assert_eq!(catch_panic(|| 3), Ok(3));
    }
}
