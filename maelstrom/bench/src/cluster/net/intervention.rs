//! Interventions, which test the suspected cause of an anomaly. A deterministic run is replayed with one change, to see
//! whether the anomaly disappears.

use std::time::Duration;

/// A change that is made in a replay. Up to the change, the replay is identical to the original run. After the change,
/// the nemesis still makes the same choices as in the original run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Intervention {
    /// Protects the message with this ID from all faults.
    Deliver(u64),
    /// Suspends all faults during an inclusive interval. The fields are the interval's start and end, measured from the
    /// beginning of the history.
    SuspendFaults(Duration, Duration),
}
