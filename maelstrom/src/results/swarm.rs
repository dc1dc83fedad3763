//! The runs of `eddy test NAME --swarm`.

use std::time::Duration;

use super::{RunResult, SuiteResult};
use crate::check::Verdict;
use crate::suite::Strategy;
use crate::workload::Settings;

/// The failures that only say that too few operations succeeded: none of some kind, or no send of kafka.
const LACK_OF_EVIDENCE: [&str; 2] = ["stats", "empty-transaction-graph"];

/// What a swarm found.
pub struct SwarmResult {
    /// The runs that decide the assessment.
    pub counted: SuiteResult,
    /// All runs, in the order of their seeds. Only the last can have failed.
    pub runs: Vec<SwarmRun>,
    pub wall_time: Duration,
}

/// One run of a swarm, with what its seed chose.
pub struct SwarmRun {
    pub strategy: Strategy,
    /// The run in one line.
    pub description: String,
    pub settings: Settings,
    /// The faults among which the seed chose.
    pub faults: Vec<String>,
    pub is_preempted: bool,
    pub result: RunResult,
}

impl SwarmRun {
    /// Returns whether too few requests succeeded for a verdict. Under frequent faults that happens to correct nodes.
    pub fn is_inconclusive(&self) -> bool {
        let result = &self.result;
        let lacks_evidence = match result.verdict() {
            Some(Verdict::Unknown) => true,
            Some(Verdict::Invalid) => result
                .anomalies
                .iter()
                .all(|name| LACK_OF_EVIDENCE.contains(&name.as_str())),
            Some(Verdict::Valid) | None => false,
        };
        lacks_evidence && result.bug().is_none()
    }

    /// Returns whether the run shows a bug.
    pub fn has_failed(&self) -> bool {
        self.result.flaw().is_some() && !self.is_inconclusive()
    }
}
