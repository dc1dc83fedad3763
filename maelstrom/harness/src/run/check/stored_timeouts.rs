//! Recognizes timeouts in the histories that releases up to 0.2.0 stored.

use crate::edn::Value;
use crate::history::Operation;

/// Releases up to 0.2.0 stored a timeout exception without a type. Their histories identify it only by this error.
const UNTYPED_TIMEOUT_ERROR: &str = "indeterminate: timed out waiting for a reply";

/// Returns whether an operation ended with a timeout exception of an earlier release.
pub(super) fn is_untyped_timeout(completion: &Operation) -> bool {
    completion.error.as_deref().and_then(Value::as_str) == Some(UNTYPED_TIMEOUT_ERROR)
}
