//! Changes to a deterministic run, which experiments use to test a suspected cause.

use std::time::Duration;

/// A change made in a replay. The replay is identical up to the change, and the nemesis makes the same choices
/// afterward.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Intervention {
    /// No fault affects the message with this ID.
    Deliver(u64),
    /// No fault has an effect between these two times of the history, inclusive.
    SuspendFaults(Duration, Duration),
}
