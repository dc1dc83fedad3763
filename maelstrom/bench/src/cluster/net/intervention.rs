//! A change to a deterministic run, by which an experiment tests a cause.

use std::time::Duration;

/// What a replay does differently. Up to that point it is the same run, and the nemesis makes the same choices after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Intervention {
    /// No fault affects the message with this number.
    Deliver(u64),
    /// No fault has an effect between these two times of the history, inclusive.
    SuspendFaults(Duration, Duration),
}
