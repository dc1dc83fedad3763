//! Interventions: changes to the replay of a deterministic run that test the suspected cause of an anomaly.

use std::time::Duration;

/// A change made in a replay. The replay matches the original run up to the change, and the nemesis makes the same
/// choices afterward.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Intervention {
    /// No fault affects the message with this ID.
    Deliver(u64),
    /// All faults are suspended during this inclusive interval. The times are relative to the start of the history.
    SuspendFaults(Duration, Duration),
}
