//! The interface of an audit.

use std::time::Duration;

use super::{Settings, Workload};
use crate::cluster::net::FaultCounts;
use crate::cluster::trace::{FaultInterval, fault_intervals};
use crate::history::{History, Operation, Process};
use crate::run::observer::Observer;
use crate::run::warning::{Warning, format_seconds};

/// A check for bugs that the workload's checker cannot see. An audit observes a run and reports warnings, which do not
/// change the verdict.
pub trait Audit: Observer {
    /// Returns the safety violations. They are reported even if the run aborted.
    fn violations(&self, _run: &CompletedRun<'_>) -> Vec<Warning> {
        Vec::new()
    }

    /// Returns warnings about things that should have happened but did not, such as a write that never became readable.
    /// They are reported only if the run finished normally.
    fn omissions(&self, _run: &CompletedRun<'_>) -> Vec<Warning> {
        Vec::new()
    }
}

/// A run whose history has ended.
#[non_exhaustive]
pub struct CompletedRun<'a> {
    /// The workload.
    pub workload: &'a dyn Workload,
    /// The settings of the run.
    pub settings: &'a Settings,
    /// The operations and the faults.
    pub history: &'a History,
    /// The periods in which faults were active.
    pub faults: Vec<FaultInterval>,
    /// How many messages the network's faults affected.
    pub fault_counts: FaultCounts,
    /// The time at which the run ended.
    pub ended_at: Duration,
}

impl<'a> CompletedRun<'a> {
    pub(crate) fn new(
        workload: &'a dyn Workload,
        settings: &'a Settings,
        history: &'a History,
        fault_counts: FaultCounts,
        ended_at: Duration,
    ) -> Self {
        CompletedRun {
            workload,
            settings,
            history,
            faults: fault_intervals(history),
            fault_counts,
            ended_at,
        }
    }

    /// Returns the node that a client's operation was sent to, if the nodes are known.
    pub(crate) fn node_of(&self, operation: &Operation) -> Option<&'a str> {
        match operation.process {
            Process::Client(process) => self.settings.node_of(process),
            Process::Nemesis => None,
        }
    }

    /// Identifies an operation in a warning, as in `operation 2 on n1 at 0.020 s`.
    pub(crate) fn cite(&self, operation: &Operation) -> String {
        let node = self.node_of(operation);
        format!(
            "operation {}{} at {}",
            operation.index,
            node.map_or_default(|node| format!(" on {node}")),
            format_seconds(operation.time)
        )
    }
}
