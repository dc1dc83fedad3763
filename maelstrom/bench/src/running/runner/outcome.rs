//! The outcome of a run.

use std::time::Duration;

use super::{Recovery, Warning};
use crate::decisions::DecisionCounts;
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
    /// The states that nodes reported, if the plan keeps them.
    pub states: Vec<NodeState>,
    /// The lines that nodes logged, if the plan keeps them.
    pub log: Log,
    /// How many messages were affected by network faults.
    pub fault_counts: FaultCounts,
    /// How many times a node was killed.
    pub kills: usize,
    /// How many times a node was paused.
    pub pauses: usize,
    /// The number of decisions that a replay can omit.
    pub decisions: DecisionCounts,
    /// The adversary's moves, which a replay can also omit.
    pub moves: Moves,
    /// The warnings, by kind and node. They are independent of the verdict.
    pub warnings: Vec<Warning>,
    /// The time at which the run ended, from the same origin as the history's times.
    pub ended_at: Duration,
    /// The reason why the run aborted, in which case the history is incomplete.
    pub failure: Option<anyhow::Error>,
    /// Whether the cluster recovered after the run, or why that is not known.
    pub recovery: Result<Recovery, String>,
}

impl Outcome {
    /// Returns the number of operations that the clients invoked, which is the denominator of msgs/op.
    pub fn operations(&self) -> usize {
        self.history.pairs().count()
    }

    /// Returns the number of protocol violations by nodes.
    pub fn protocol_violations(&self) -> usize {
        let violations = self.warnings.iter().filter(|it| it.kind.is_violation());
        violations.map(|warning| warning.count as usize).sum()
    }
}
