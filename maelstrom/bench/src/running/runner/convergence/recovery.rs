//! The result of the convergence check.

use std::time::Duration;

use super::Outage;

/// Whether a cluster came back after its faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RecoveryStatus {
    /// Every node served and showed all acknowledged values within the 10 s that Maelstrom waits.
    Recovered,
    /// The cluster got there later, or was still making progress when Eddy stopped waiting.
    Slow,
    /// Requests kept failing, or replicas kept differing, without any progress.
    Stuck,
    /// The nodes answered, and none of them had an acknowledged value.
    Lost,
}

impl RecoveryStatus {
    /// Returns the status as one lowercase word.
    pub fn name(self) -> &'static str {
        match self {
            RecoveryStatus::Recovered => "recovered",
            RecoveryStatus::Slow => "slow",
            RecoveryStatus::Stuck => "stuck",
            RecoveryStatus::Lost => "lost",
        }
    }
}

/// How a cluster came back from the faults of its run, and from each [`Outage`] after it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Recovery {
    /// The worst status.
    pub status: RecoveryStatus,
    /// The longest time from the end of a fault to full service. A wait that ended without service does not count.
    ///
    /// Eddy polls, so it can be too high by 100 ms or a quarter, whichever is more, and by a request that timed out. Of
    /// the run's own faults it counts only what a client noticed.
    pub time: Duration,
    /// What shows the status, unless that is [`RecoveryStatus::Recovered`].
    pub evidence: Option<String>,
    /// What the majority did during each outage that left one.
    pub failovers: Vec<Failover>,
}

/// Whether the majority served while a minority was dead or cut off.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Failover {
    /// The fault.
    pub outage: Outage,
    /// The names of the nodes that it hit.
    pub minority: Vec<String>,
    /// The time from its start until the other nodes accepted writes; `None` if they did not within 20 s.
    pub time: Option<Duration>,
}

impl Recovery {
    /// Returns the recovery of a cluster in which nothing has gone wrong yet.
    pub(super) fn immediate() -> Recovery {
        Recovery {
            status: RecoveryStatus::Recovered,
            time: Duration::ZERO,
            evidence: None,
            failovers: Vec::new(),
        }
    }

    /// Checks that the cluster returned to full service within `bound` of the end of every fault.
    ///
    /// # Panics
    ///
    /// If it is stuck, lost a value, or took longer.
    #[track_caller]
    pub fn assert_within(&self, bound: Duration) {
        let evidence = self.evidence.as_deref().unwrap_or("no further evidence");
        assert!(
            self.status <= RecoveryStatus::Slow,
            "{}: {evidence}",
            self.status.name()
        );
        assert!(
            self.time <= bound,
            "the recovery took {:?}, above the bound of {bound:?} ({evidence})",
            self.time
        );
    }

    /// Checks that the majority accepted writes within `bound` of the start of every outage.
    ///
    /// # Panics
    ///
    /// If it took longer, or no outage left a majority.
    #[track_caller]
    pub fn assert_fails_over_within(&self, bound: Duration) {
        assert!(
            !self.failovers.is_empty(),
            "no outage hit a minority: {self:?}"
        );
        for failover in &self.failovers {
            assert!(
                failover.time.is_some_and(|time| time <= bound),
                "the majority did not serve within {bound:?}: {failover:?}"
            );
        }
    }
}
