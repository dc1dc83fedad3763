//! The ways in which a run can end, and what each says about the program. The command line and the Rust API both use
//! this module.
//!
//! One rule applies to every ending. A pass needs an observation. A failure needs a contradiction or an exhausted
//! budget. Anything else is inconclusive. A pattern may explain a result, and never decides one.
//!
//! Maelstrom's checker crashes on some correct histories: if a kafka poll lists a key that never has messages, or if
//! IDs are JSON objects. The verdict is then unknown, but Eddy still checks the history. A run in which it finds
//! nothing does not count against the program, and a note says what to change.

use std::collections::BTreeSet;

use crate::run::check::{Breach, Results, Verdict};
use crate::run::warning::{RecoveryObservation, Warning, WarningKind, Weight};

/// The anomalies that a checker reports when values are missing from the final reads, possibly because they have not
/// arrived yet. Set workloads report `lost`, counter workloads report `wrong-sum`, and the `kafka` workload reports
/// `unseen`.
pub(super) const MISSING_VALUE_ANOMALIES: [&str; 3] = ["lost", "wrong-sum", "unseen"];

/// These checker failures mean that too few operations succeeded. They do not show incorrect behavior. `stats` means
/// that some type of operation never succeeded, and `empty-transaction-graph` means that no `kafka` send succeeded.
const INSUFFICIENT_EVIDENCE_FAILURES: [&str; 2] = ["stats", "empty-transaction-graph"];

/// A search is inconclusive if fewer than one in this many runs has a verdict.
pub const MAX_RUNS_PER_VERDICT: usize = 4;

/// How a run ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// The history is valid, and the recovery check saw the cluster work.
    Worked,
    /// The history is valid, and the recovery check does not apply. Whoever reports the pass must say so.
    ValidHistory,
    /// The final reads of a swarm run missed values, which the recovery check then saw. A swarm varies the cluster size
    /// and the latency, so no deadline applies.
    LateInSwarm,
    /// The final reads missed values that arrived after Maelstrom's deadline.
    Late,
    /// A checker found incorrect behavior.
    Anomaly,
    /// A node crashed, did not start or exceeded a limit before the history was complete.
    Aborted,
    /// A node crashed or exceeded a limit after the history.
    AbortedLater,
    /// The cluster made no progress for as long as the recovery check waits, or lost a value.
    Stuck,
    /// Another warning proves a bug.
    ProvenBug,
    /// Too few requests succeeded for a valid verdict.
    Unserved,
    /// The run has a warning, and the user asked for none.
    DeniedWarning,
    /// The recovery check ended before it saw the cluster work or fail.
    Unobserved,
    /// A warning raises a suspicion, and no recovery check confirmed or refuted it.
    Unconfirmed,
    /// Maelstrom ignored a node that wrote to a peer or a service before Maelstrom had started it.
    LostStartRace,
    /// A build tool may have written to the node's stdout or prevented its start. The run shows no bug of the node itself.
    BuildTool,
    /// The run did not follow its schedule.
    ScheduleMismatch,
    /// The simulator could not run the program.
    NotSimulated,
    /// The harness could not complete the run.
    HarnessError,
    /// Too few requests of a swarm run succeeded for a verdict, or for an aimed crash. Its faults can cause that in a
    /// correct cluster.
    UnservedInSwarm,
    /// Maelstrom's checker crashes on a history that Eddy's checker accepts.
    CheckerCrash,
    /// The machine was overloaded during a real-time run that did not pass.
    Overloaded,
}

/// What one run says about a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conclusion {
    /// The program was seen to work.
    Passed,
    /// The program has a bug.
    Failed,
    /// The run leaves a doubt that other runs cannot remove.
    Inconclusive,
    /// The run says nothing, so the other runs decide.
    NotCounted,
}

/// What is known about a run that has a verdict.
#[derive(Clone, Copy, Debug)]
pub struct Observations<'a> {
    /// The verdict of the checkers.
    pub verdict: Verdict,
    /// The names of the checkers' failures.
    pub failures: &'a BTreeSet<String>,
    /// The warnings of all phases.
    pub warnings: &'a [Warning],
    /// What the recovery check saw.
    pub recovery: RecoveryObservation,
    /// Whether the run is part of a swarm.
    pub is_swarm_run: bool,
    /// Whether the verdict is unknown only because Maelstrom's checker crashes.
    pub is_valid_in_eddy: bool,
    /// Whether the run has warnings that the user treats as errors.
    pub has_denied_warnings: bool,
}

impl Ending {
    /// Returns how a checked run ended, outside a swarm and without `--deny-warnings`.
    pub fn of(results: &Results, warnings: &[Warning]) -> Ending {
        Ending::of_checked_run(results, warnings, false)
    }

    pub(crate) fn of_checked_run(
        results: &Results,
        warnings: &[Warning],
        is_swarm_run: bool,
    ) -> Ending {
        let observations = Observations {
            verdict: results.verdict(),
            failures: &results.failures(),
            warnings,
            recovery: results.recovery_observation(),
            is_swarm_run,
            is_valid_in_eddy: false,
            has_denied_warnings: false,
        };
        observations.ending()
    }

    /// Returns how a run ended that has no verdict, because a node crashed or did not answer during the setup.
    /// `breach` is the run's error, if that is a breach.
    pub fn of_aborted_run(warnings: &[Warning], breach: Option<&Breach>) -> Ending {
        if warnings
            .iter()
            .any(|warning| warning.kind == WarningKind::LostStartRace)
        {
            Ending::LostStartRace
        } else if breach.is_some_and(|breach| breach.kind == WarningKind::BuildToolOutput) {
            Ending::BuildTool
        } else {
            Ending::Aborted
        }
    }

    /// Returns whether the run failed for a reason that Maelstrom's checkers do not see. [`proofs`] has that reason.
    pub fn is_bug_beyond_checkers(self) -> bool {
        matches!(
            self,
            Ending::AbortedLater | Ending::Stuck | Ending::ProvenBug
        )
    }

    /// Returns whether a run that was interrupted with this ending would have failed in any case.
    pub fn holds_for_partial_history(self) -> bool {
        matches!(self, Ending::Anomaly | Ending::ProvenBug)
    }

    /// Returns what this ending says about the program.
    pub fn conclusion(self) -> Conclusion {
        match self {
            Ending::Worked | Ending::ValidHistory | Ending::LateInSwarm => Conclusion::Passed,
            Ending::Late
            | Ending::Anomaly
            | Ending::Aborted
            | Ending::AbortedLater
            | Ending::Stuck
            | Ending::ProvenBug
            | Ending::Unserved
            | Ending::DeniedWarning => Conclusion::Failed,
            Ending::Unobserved
            | Ending::Unconfirmed
            | Ending::LostStartRace
            | Ending::BuildTool
            | Ending::ScheduleMismatch
            | Ending::NotSimulated
            | Ending::HarnessError => Conclusion::Inconclusive,
            Ending::UnservedInSwarm | Ending::CheckerCrash | Ending::Overloaded => {
                Conclusion::NotCounted
            }
        }
    }
}

impl Observations<'_> {
    /// Returns how the run ended. Proof of a bug takes precedence over a doubt, and a doubt over a pass.
    pub fn ending(&self) -> Ending {
        // Whatever else went wrong may follow from the node that Maelstrom ignored.
        if self.has_warning(WarningKind::LostStartRace) {
            return Ending::LostStartRace;
        }
        let bug = self.proven_bug();
        // A stored run without `recovery-check` has only the check's warnings.
        let is_unobserved = self.recovery == RecoveryObservation::Unfinished
            || self
                .warnings
                .iter()
                .any(|warning| warning.kind.leaves_doubt());
        if bug.is_none() && has_only_missing_values(self.failures) {
            if self.is_swarm_run && is_unobserved {
                return Ending::Unobserved;
            }
            if self.has_warning(WarningKind::LateValues) {
                return if self.is_swarm_run {
                    Ending::LateInSwarm
                } else {
                    Ending::Late
                };
            }
        }
        if has_anomaly(self.failures) {
            return Ending::Anomaly;
        }
        if let Some(ending) = bug {
            return ending;
        }
        self.ending_without_proof(is_unobserved)
    }

    /// Returns the ending of a run that has neither an anomaly nor a proven bug. `is_unobserved`
    /// says whether the recovery check ended before it saw the cluster work or fail.
    fn ending_without_proof(&self, is_unobserved: bool) -> Ending {
        let is_valid = self.verdict == Verdict::Valid;
        if self.has_warning(WarningKind::ScheduleMismatch) {
            return Ending::ScheduleMismatch;
        }
        if !is_valid && !self.is_swarm_run && !self.is_valid_in_eddy {
            return Ending::Unserved;
        }
        if is_unobserved {
            return Ending::Unobserved;
        }
        if is_valid && self.has_denied_warnings {
            return Ending::DeniedWarning;
        }
        if is_valid && self.has_warning(WarningKind::BuildToolOutput) {
            return Ending::BuildTool;
        }
        if self.is_swarm_run && self.has_warning(WarningKind::MostlyUnanswered) {
            return Ending::UnservedInSwarm;
        }
        if self.has_suspicion() {
            return Ending::Unconfirmed;
        }
        if self.has_warning(WarningKind::NoAimedCrash) {
            return Ending::UnservedInSwarm;
        }
        match self.verdict {
            Verdict::Valid if self.recovery == RecoveryObservation::Worked => Ending::Worked,
            Verdict::Valid => Ending::ValidHistory,
            Verdict::Unknown if self.is_valid_in_eddy => Ending::CheckerCrash,
            Verdict::Invalid | Verdict::Unknown => Ending::UnservedInSwarm,
        }
    }

    fn proven_bug(&self) -> Option<Ending> {
        if self.has_warning(WarningKind::AbortedCheck) {
            Some(Ending::AbortedLater)
        } else if proofs(self.warnings).any(|proof| proof.kind.recovery_status().is_some()) {
            Some(Ending::Stuck)
        } else if proofs(self.warnings).next().is_some() {
            Some(Ending::ProvenBug)
        } else if self.recovery == RecoveryObservation::Failed {
            Some(Ending::Stuck)
        } else {
            None
        }
    }

    fn has_suspicion(&self) -> bool {
        self.warnings
            .iter()
            .any(|warning| warning.kind.weight() == Weight::Suspicion)
    }

    fn has_warning(&self, kind: WarningKind) -> bool {
        self.warnings.iter().any(|warning| warning.kind == kind)
    }
}

/// Returns the warnings that prove a bug.
pub fn proofs(warnings: &[Warning]) -> impl Iterator<Item = &Warning> + Clone {
    warnings
        .iter()
        .filter(|warning| warning.kind.weight() == Weight::Proof)
}

/// Returns whether one of the checkers' failures is incorrect behavior, rather than a lack of successful operations.
pub fn has_anomaly(failures: &BTreeSet<String>) -> bool {
    let is_anomaly = |name: &String| !INSUFFICIENT_EVIDENCE_FAILURES.contains(&name.as_str());
    failures.iter().any(is_anomaly)
}

/// Returns whether the checkers failed only because the final reads missed values.
pub fn has_only_missing_values(failures: &BTreeSet<String>) -> bool {
    let is_missing_value = |name: &String| MISSING_VALUE_ANOMALIES.contains(&name.as_str());
    !failures.is_empty() && failures.iter().all(is_missing_value)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn conclusion(failure: Option<&str>, kinds: &[WarningKind], is_swarm_run: bool) -> Conclusion {
        let warnings = kinds
            .iter()
            .map(|kind| Warning::of_cluster(*kind, 1, String::new()));
        let observations = Observations {
            verdict: failure.map_or(Verdict::Valid, |_| Verdict::Invalid),
            failures: &failure.into_iter().map(str::to_owned).collect(),
            warnings: &Vec::from_iter(warnings),
            recovery: RecoveryObservation::Worked,
            is_swarm_run,
            is_valid_in_eddy: false,
            has_denied_warnings: false,
        };
        observations.ending().conclusion()
    }

    #[test]
    fn missing_values_pass_a_swarm_only_once_they_were_seen() {
        use WarningKind::{LateValues, UnfinishedCheck};
        for (kinds, in_swarm) in [
            (&[][..], Conclusion::Failed),
            (&[LateValues], Conclusion::Passed),
            (&[UnfinishedCheck], Conclusion::Inconclusive),
            (&[LateValues, UnfinishedCheck], Conclusion::Inconclusive),
        ] {
            assert_eq!(conclusion(Some("lost"), kinds, true), in_swarm, "{kinds:?}");
            assert_eq!(conclusion(Some("lost"), kinds, false), Conclusion::Failed);
        }
    }

    #[test]
    fn valid_run_ends_as_the_recovery_check_observed() {
        use RecoveryObservation::{Failed, Skipped, Unfinished, Worked};
        let deadlock = [Warning::of_cluster(WarningKind::Deadlock, 1, String::new())];
        for (recovery, warnings, expected) in [
            (Worked, &[][..], Ending::Worked),
            (Skipped, &[], Ending::ValidHistory),
            (Unfinished, &[], Ending::Unobserved),
            (Failed, &[], Ending::Stuck),
            (Skipped, &deadlock, Ending::Unconfirmed),
            (Failed, &deadlock, Ending::Stuck),
        ] {
            let observations = Observations {
                verdict: Verdict::Valid,
                failures: &BTreeSet::new(),
                warnings,
                recovery,
                is_swarm_run: false,
                is_valid_in_eddy: false,
                has_denied_warnings: false,
            };
            assert_eq!(observations.ending(), expected, "{observations:?}");
        }
    }

    #[test]
    fn mostly_unanswered_run_without_a_recovery_check_never_fails() {
        let kinds = [WarningKind::MostlyUnanswered];
        assert_eq!(conclusion(None, &kinds, false), Conclusion::Inconclusive);
        assert_eq!(conclusion(None, &kinds, true), Conclusion::NotCounted);
    }

    #[test]
    fn no_other_warning_outweighs_a_proof_or_a_doubt() {
        for failure in [None, Some("lost"), Some("stats")] {
            for (other, is_swarm_run) in WarningKind::all()
                .filter(|kind| *kind != WarningKind::LostStartRace)
                .flat_map(|kind| [(kind, true), (kind, false)])
            {
                let with = |kind| conclusion(failure, &[kind, other], is_swarm_run);
                for proof in WarningKind::all().filter(|kind| kind.proves_bug()) {
                    assert_eq!(with(proof), Conclusion::Failed, "{proof} and {other}");
                }
                for doubt in [WarningKind::UnfinishedCheck, WarningKind::PossiblyStuck] {
                    assert!(
                        matches!(with(doubt), Conclusion::Failed | Conclusion::Inconclusive),
                        "{doubt} and {other}"
                    );
                }
            }
        }
    }
}
