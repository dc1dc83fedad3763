//! Turns a checker's panic into a verdict.
//!
//! Histories contain arbitrary node output, which may violate a checker's assumptions. The run's statistics and files
//! must be kept even then. As in Maelstrom, a panic makes the workload's verdict unknown.

use std::any::Any;
use std::panic::{self, AssertUnwindSafe};

use super::CheckerError;

/// Runs a checker, and turns a panic into an error with the panic's message. The panic hook still prints the source
/// location to stderr.
pub(super) fn catch_panic<T>(checker: impl FnOnce() -> T) -> Result<T, CheckerError> {
    // Asserting unwind safety is fine: a checker only reads the history, so a panic cannot leave anything
    // half-modified.
    panic::catch_unwind(AssertUnwindSafe(checker))
        .map_err(|payload| CheckerError::new(panic_message(&*payload)))
}

fn panic_message(payload: &(dyn Any + Send)) -> String {
    let text = payload.downcast_ref::<String>().map(String::as_str);
    let text = text.or_else(|| payload.downcast_ref::<&str>().copied());
    text.unwrap_or("a panic without a message").to_owned()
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
