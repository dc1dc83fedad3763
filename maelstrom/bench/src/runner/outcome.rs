//! The outcome of a run.

use std::time::Duration;

use super::{Recovery, Warning};
use crate::decisions::DecisionCounts;
use crate::edn::Value;
use crate::history::History;
use crate::nemesis::Moves;
use crate::net::{FaultCounts, Journal};
use crate::trace::{Log, NodeState};

/// Everything that was observed in a run.
#[derive(Debug)]
pub struct Outcome {
    /// The operations of the clients.
    pub history: History,
    /// The messages on the network.
    pub journal: Journal,
    /// The states that the nodes reported. They are recorded only if `Plan::keeps_states` is set.
    pub states: Vec<NodeState>,
    /// The lines that the nodes logged. They are recorded only if `Plan::keeps_log` is set.
    pub log: Log,
    /// How many messages were affected by network faults.
    pub fault_counts: FaultCounts,
    /// How many times a node was killed.
    pub kills: usize,
    /// How many times a node was paused.
    pub pauses: usize,
    /// The number of *decisions* in the run, by kind. The harness makes a decision whenever it invokes an operation,
    /// injects a fault, or applies a fault to a message. It shrinks a failing run by replaying the run without some of
    /// the decisions.
    pub decisions: DecisionCounts,
    /// The actions of the adversary, a nemesis that watches the run and targets the apparent leader. Shrinking can omit
    /// these actions too.
    pub moves: Moves,
    /// The warnings, sorted by kind and node. They do not affect the verdict.
    pub warnings: Vec<Warning>,
    /// The time at which the run ended, measured from the start of the history.
    pub ended_at: Duration,
    /// The reason why the run aborted, if it did. The history of an aborted run is incomplete.
    pub failure: Option<anyhow::Error>,
    /// How well the cluster recovered from its faults. An `Err` means that recovery was not checked, and explains why.
    pub recovery: Result<Recovery, String>,
}

impl Outcome {
    /// Returns the number of operations that the clients invoked. This is the denominator of the "messages per
    /// operation" metric.
    pub fn operations(&self) -> usize {
        self.history.pairs().count()
    }

    /// Returns the network statistics, which form the `:net` section of `results.edn`.
    pub fn net_stats(&self) -> Value {
        self.journal.to_edn(self.operations())
    }

    /// Returns the number of protocol violations by nodes.
    pub fn protocol_violations(&self) -> usize {
        let violations = self
            .warnings
            .iter()
            .filter(|warning| warning.kind.is_violation());
        violations.map(|warning| warning.count as usize).sum()
    }
}
