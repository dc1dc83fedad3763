//! The result of the recovery check.
//!
//! Eddy polls, so a time can be too high by 100 ms or a quarter, whichever is more, and by one request that timed out.
//! It prints a time only if it saw the cluster fail one round of requests and serve a later one.

use std::time::Duration;

use super::Outage;
use crate::run::warning::RecoveryStatus;

/// Describes how a cluster recovered from faults. These faults include the run's own faults, and any extra faults that
/// Eddy injects after the run. Each extra fault is called an [`Outage`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Recovery {
    /// The worst status that any of the faults caused.
    pub status: RecoveryStatus,
    /// The longest time from the end of a fault until the cluster fully recovered. Faults that left the cluster stuck
    /// are ignored.
    ///
    /// Eddy polls the cluster, so it can overestimate this time by up to one request timeout plus one polling interval.
    /// That interval is at most 100 ms or 25% of the measured time, whichever is larger.
    ///
    /// For the run's own faults, only downtime that a client noticed is counted.
    pub time: Duration,
    /// The longest recovery that Eddy saw end: the cluster failed one round of requests, and served a later one. It is
    /// `None` if the cluster had always recovered before Eddy first asked. Unlike `time`, it is never far too low.
    pub measured_time: Option<Duration>,
    /// An explanation of the status, or `None` if the status is [`RecoveryStatus::Recovered`].
    pub evidence: Option<String>,
    /// One entry for each outage that affected only a minority of the nodes.
    pub failovers: Vec<Failover>,
}

/// Records whether the majority served requests while a minority was down or partitioned away.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Failover {
    /// The fault that affected the minority.
    pub(super) outage: Outage,
    /// The names of the affected nodes.
    pub minority: Vec<String>,
    /// The time from the start of the outage until the other nodes accepted writes, or `None` if that took over 20 s.
    pub time: Option<Duration>,
}

impl Recovery {
    /// Returns the result to start from, before any fault is examined. Its status is `Recovered`, and its time is zero.
    pub(super) fn initial() -> Recovery {
        Recovery {
            status: RecoveryStatus::Recovered,
            time: Duration::ZERO,
            measured_time: None,
            evidence: None,
            failovers: Vec::new(),
        }
    }

    /// Asserts that the cluster fully recovered within `bound` after the end of every fault.
    ///
    /// # Panics
    ///
    /// Panics if the cluster is stuck, lost a value, or took longer.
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

    /// Asserts that the majority accepted writes within `bound` after the start of every outage.
    ///
    /// # Panics
    ///
    /// Panics if a failover took longer than `bound`, or if there was no failover to measure.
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
