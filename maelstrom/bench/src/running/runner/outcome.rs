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
    /// What nodes said of their state, if the plan keeps it.
    pub states: Vec<NodeState>,
    /// What nodes logged, if the plan keeps it.
    pub log: Log,
    /// How many messages the faults of the network affected.
    pub fault_counts: FaultCounts,
    /// How many times a node was killed.
    pub kills: usize,
    /// How many times a node was paused.
    pub pauses: usize,
    /// How many decisions can be left out when the run is repeated.
    pub decisions: DecisionCounts,
    /// The moves that the adversary made, which can be left out as well.
    pub moves: Moves,
    /// What the user should know whatever the verdict is, by kind and node.
    pub warnings: Vec<Warning>,
    /// The time at which the run ended, from the same origin as the history's times.
    pub ended_at: Duration,
    /// Why the run aborted; the history is incomplete then.
    pub failure: Option<anyhow::Error>,
    /// Whether the cluster recovered after the run, or why that is not known.
    pub recovery: Result<Recovery, String>,
}

impl Outcome {
    /// Returns how many operations the clients began: what messages per operation are divided by.
    pub fn operations(&self) -> usize {
        self.history.pairs().count()
    }

    /// Returns how many times a node did what the protocol forbids.
    pub fn protocol_violations(&self) -> usize {
        let violations = self.warnings.iter().filter(|it| it.kind.is_violation());
        violations.map(|warning| warning.count as usize).sum()
    }
}
