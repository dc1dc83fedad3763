//! Defines *interventions*. To test the suspected cause of an anomaly, Eddy replays a deterministic run with one
//! change, and checks whether the anomaly disappears. That change is an intervention.

use std::time::Duration;

/// A change that is made in a replay. Up to the change, the replay is identical to the original run. After the change,
/// the nemesis still makes the same choices as in the original run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub enum Intervention {
    /// Protects the message with this ID from all faults.
    Deliver(u64),
    /// Suspends all faults from a start time to an end time, inclusive. Both times are measured from the beginning of
    /// the history.
    SuspendFaults(Duration, Duration),
}
