//! The error that a host returns when its nodes flood the network.

use std::fmt;
use std::time::Duration;

use crate::tools::limits::Limit;

/// The error for a run that was aborted because it exceeded its host's limit on messages.
#[derive(Debug)]
pub struct TooManyMessages {
    /// The number of messages that the host allows.
    pub limit: u64,
    /// The time at which the run was aborted.
    pub at: Duration,
}

impl fmt::Display for TooManyMessages {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "The nodes sent more than {} messages in the first {:.1} s, far more than the challenge allows.",
            Limit::Count(self.limit),
            self.at.as_secs_f64()
        )
    }
}

impl std::error::Error for TooManyMessages {}
