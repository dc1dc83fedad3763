//! The ways in which a run can end, and what each says about the program. The command line and the Rust API both use
//! this module. An [`Ending`] carries its evidence, and only [`Observations::ending`] derives one from a run.
//!
//! One rule applies to every ending. A pass needs an observation. A failure needs a contradiction or an exhausted
//! budget. Anything else is inconclusive. A pattern may explain a result, and never decides one.
//!
//! Maelstrom's checker crashes on some correct histories: if a kafka poll lists a key that never has messages, or if
//! IDs are JSON objects. The verdict is then unknown, but Eddy still checks the history. A run in which it finds
//! nothing does not count against the program, and a note says what to change.

mod decision;
mod statement;
mod stored;
#[cfg(test)]
mod tests;

pub(super) use decision::MISSING_VALUE_ANOMALIES;
pub use decision::{Observations, has_anomaly, has_only_missing_values, proofs};
pub use statement::Statement;

use crate::run::check::AbortCause;
use crate::run::warning::Warning;

/// A search is inconclusive if fewer than one in this many runs has a verdict.
pub const MAX_RUNS_PER_VERDICT: usize = 4;

/// How a run ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    /// The program was seen to work.
    Passed(Pass),
    /// The program has a bug.
    Failed(Failure),
    /// The run leaves a doubt that other runs cannot remove.
    Inconclusive(Doubt),
    /// The run says nothing, so the other runs decide.
    NotCounted(Excuse),
}

/// An [`Ending`] without its evidence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conclusion {
    /// See [`Ending::Passed`].
    Passed,
    /// See [`Ending::Failed`].
    Failed,
    /// See [`Ending::Inconclusive`].
    Inconclusive,
    /// See [`Ending::NotCounted`].
    NotCounted,
}

/// What was seen of a program that passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pass {
    /// The history is valid, and the recovery check saw the cluster work.
    Worked,
    /// The history is valid, and the recovery check does not apply. Whoever reports the pass must say so.
    ValidHistory,
    /// The final reads missed values, which the recovery check then saw. The run looks only for bugs, so no deadline
    /// applies.
    Late,
}

/// Why a run failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// A checker found incorrect behavior. A warning may prove a bug too.
    Anomaly(Statement, Option<Warning>),
    /// The final reads missed values that arrived after Maelstrom's deadline.
    Late(Warning),
    /// Too few requests succeeded for a valid verdict.
    Unserved(Statement),
    /// The run ended before the history was complete.
    Aborted(Statement, AbortCause),
    /// A node crashed or exceeded a limit after the history.
    AbortedLater(Warning),
    /// The cluster made no progress for as long as the recovery check waits, or lost a value.
    Stuck(Warning),
    /// Another warning proves a bug.
    Proven(Warning),
    /// The run has warnings or remarks, and the user asked for none.
    Denied,
}

/// Why a run is inconclusive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// The history has no valid verdict, although the nodes served it as a correct cluster might: the clients sent too
    /// few requests of some kind, faults made them fail, or the checker could not decide.
    Untested(Statement),
    /// The recovery check saw no progress, but did not wait long enough to prove a stall.
    PossiblyStuck(Warning),
    /// The recovery check ended before it saw the cluster work or fail. A stored run may lack the warning.
    Unobserved(Option<Warning>),
    /// A warning raises a suspicion, and no recovery check confirmed or refuted it.
    Unconfirmed(Warning),
    /// Maelstrom ignored a node that had done nothing wrong.
    IgnoredNode(Warning),
    /// A build tool may have written to the node's stdout. The run shows no bug of the node itself.
    BuildToolOutput(Warning),
    /// A build tool may have prevented the node's start.
    BuildToolFailure(Statement),
    /// The run did not follow its schedule.
    ScheduleMismatch(Warning),
    /// The simulator could not run the program.
    NotSimulated(Statement),
    /// The run crashed or stalled, but the program works in real time.
    OnlyInSimulation(Statement),
    /// The user ended the run early.
    Interrupted(Statement),
    /// The harness could not complete the run.
    HarnessError(Statement),
}

/// Why a run does not count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Excuse {
    /// Too few requests succeeded in a run that looks only for bugs. Its faults can cause that in a correct cluster.
    Unserved(Statement),
    /// The history of a swarm run is valid, but most requests went unanswered, or no crash followed a write.
    WeakTest(Warning),
    /// Maelstrom's checker crashes on a history that Eddy's checker accepts.
    CheckerCrash(Statement),
    /// The machine was overloaded during a real-time run that did not pass.
    Overloaded,
}

impl Conclusion {
    /// Returns `passed`, `failed` or `inconclusive`. By itself, a run that does not count is inconclusive.
    pub fn name(self) -> &'static str {
        match self {
            Conclusion::Passed => "passed",
            Conclusion::Failed => "failed",
            Conclusion::Inconclusive | Conclusion::NotCounted => "inconclusive",
        }
    }
}

impl Ending {
    /// Returns what this ending says about the program.
    pub fn conclusion(&self) -> Conclusion {
        match self {
            Ending::Passed(_) => Conclusion::Passed,
            Ending::Failed(_) => Conclusion::Failed,
            Ending::Inconclusive(_) => Conclusion::Inconclusive,
            Ending::NotCounted(_) => Conclusion::NotCounted,
        }
    }

    /// Returns why the run failed, if it did.
    pub fn failure(&self) -> Option<&Failure> {
        match self {
            Ending::Failed(failure) => Some(failure),
            _ => None,
        }
    }

    /// Returns why the run is inconclusive, if it is.
    pub fn doubt(&self) -> Option<&Doubt> {
        match self {
            Ending::Inconclusive(doubt) => Some(doubt),
            _ => None,
        }
    }

    /// Returns the warning that proves the program's bug, if one does.
    pub fn proof(&self) -> Option<&Warning> {
        match self.failure()? {
            Failure::Anomaly(_, proof) => proof.as_ref(),
            Failure::AbortedLater(proof) | Failure::Stuck(proof) | Failure::Proven(proof) => {
                Some(proof)
            }
            Failure::Late(_) | Failure::Unserved(_) | Failure::Aborted(..) | Failure::Denied => {
                None
            }
        }
    }

    /// Returns whether the recovery check found the cluster stuck or a value lost, and the checkers nothing worse.
    pub fn is_stuck(&self) -> bool {
        matches!(self.failure(), Some(Failure::Stuck(_)))
    }

    /// Returns whether the harness has spoiled the run, so that neither its verdict nor its metrics are the program's.
    pub fn blames_harness(&self) -> bool {
        matches!(
            self.doubt(),
            Some(Doubt::HarnessError(_) | Doubt::IgnoredNode(_))
        )
    }

    /// Returns whether a run that was interrupted with this ending would have failed in any case.
    pub fn holds_for_partial_history(&self) -> bool {
        matches!(
            self.failure(),
            Some(Failure::Anomaly(..) | Failure::Proven(_))
        )
    }
}
