//! Decides how a run ended.

use std::collections::BTreeSet;

use super::{Doubt, Ending, Excuse, Failure, Pass, Statement};
use crate::edn::Value;
use crate::run::check::{AbortCause, Breach, PassRules, Results, VALID_IN_EDDY, Verdict};
use crate::run::warning::{RecoveryObservation, Warning, WarningKind, Weight};

/// The anomalies that a checker reports when values are missing from the final reads, possibly because they have not
/// arrived yet. Set workloads report `lost`, counter workloads report `wrong-sum`, and the `kafka` workload reports
/// `unseen`.
pub(in crate::analysis) const MISSING_VALUE_ANOMALIES: [&str; 3] = ["lost", "wrong-sum", "unseen"];

/// These checker failures mean that too few operations succeeded. They do not show incorrect behavior. `stats` means
/// that some type of operation never succeeded, and `empty-transaction-graph` means that no `kafka` send succeeded.
const INSUFFICIENT_EVIDENCE_FAILURES: [&str; 2] = ["stats", "empty-transaction-graph"];

/// What is known about a run, apart from its warnings.
#[derive(Clone, Debug, Default)]
pub struct Observations {
    /// The verdict of the checkers.
    pub verdict: Verdict,
    /// The names of the checkers' failures.
    pub failures: BTreeSet<String>,
    /// Why the run aborted, or else why the verdict is not valid.
    pub statement: Option<Statement>,
    /// What aborted the run, if anything did. The verdict is then that of the history so far.
    pub abort: Option<AbortCause>,
    /// How the nodes broke the protocol, if they did.
    pub breach: Option<Breach>,
    /// What the recovery check saw.
    pub recovery: RecoveryObservation,
    /// Whether the verdict is unknown only because Maelstrom's checker crashes.
    pub is_valid_in_eddy: bool,
    /// Whether the user ended the run early.
    pub is_interrupted: bool,
    /// Whether a correct program could have served as few requests.
    pub has_acceptable_service: bool,
    /// The remarks of the workload's checker, which count as warnings.
    pub remarks: Vec<String>,
    /// The rules of the run's test.
    pub rules: PassRules,
    /// Whether the machine was overloaded during a real-time run that is one of many.
    pub was_overloaded: bool,
    /// If a simulated run crashed or stalled, but the program works in real time, the line that says so.
    pub real_time_finding: Option<String>,
}

impl Ending {
    /// Returns how a checked run ended.
    pub fn of(results: &Results, warnings: &[Warning]) -> Ending {
        Observations::of(results).ending(warnings)
    }
}

impl Observations {
    /// Returns the observations of a run that aborted, and of which nothing else is known.
    pub fn of_abort(cause: AbortCause, reason: String) -> Observations {
        Observations {
            verdict: Verdict::Unknown,
            statement: Some(Statement::new(reason)),
            abort: Some(cause),
            ..Observations::default()
        }
    }

    /// Collects the observations from the results of Eddy's checkers.
    pub fn of(results: &Results) -> Observations {
        let verdict = results.verdict();
        Observations {
            verdict,
            failures: results.failures(),
            statement: Statement::of_results(results),
            abort: results.abort_cause(),
            breach: results.breach().cloned(),
            recovery: results.recovery_observation(),
            is_valid_in_eddy: verdict == Verdict::Unknown && is_valid_in_eddy(&results.to_edn()),
            is_interrupted: results.is_interrupted() && results.abort_cause().is_none(),
            has_acceptable_service: results.has_acceptable_service(),
            remarks: results.remarks(),
            rules: results.rules(),
            was_overloaded: false,
            real_time_finding: None,
        }
    }

    /// Returns how the run ended.
    pub fn ending(&self, warnings: &[Warning]) -> Ending {
        if let Some(headline) = self.real_time_finding.clone() {
            return Ending::Inconclusive(Doubt::OnlyInSimulation(Statement {
                headline,
                ..self.statement()
            }));
        }
        let ending = match (
            warnings
                .iter()
                .find(|warning| warning.kind.blames_harness()),
            self.abort,
        ) {
            (Some(disk), _) if disk.kind == WarningKind::FullDisk => {
                Ending::Inconclusive(Doubt::HarnessError(Statement::new(&disk.first)))
            }
            (Some(node), _) => Ending::Inconclusive(Doubt::IgnoredNode(node.clone())),
            (None, Some(cause)) => self.ending_of_abort(cause),
            (None, None) => self.ending_of_verdict(warnings),
        };
        match ending {
            Ending::Passed(_) => ending,
            _ if self.was_overloaded => Ending::NotCounted(Excuse::Overloaded),
            _ => ending,
        }
    }

    fn ending_of_abort(&self, cause: AbortCause) -> Ending {
        let statement = self.statement();
        match cause {
            AbortCause::Hang | AbortCause::Flood | AbortCause::Node => {
                Ending::Failed(Failure::Aborted(statement, cause))
            }
            AbortCause::BuildTool => Ending::Inconclusive(Doubt::BuildToolFailure(statement)),
            AbortCause::Simulator => Ending::Inconclusive(Doubt::NotSimulated(statement)),
            AbortCause::Harness => Ending::Inconclusive(Doubt::HarnessError(statement)),
        }
    }

    /// Returns the ending of a run that did not abort. Proof of a bug takes precedence over a doubt, and a doubt over a
    /// pass.
    fn ending_of_verdict(&self, warnings: &[Warning]) -> Ending {
        let proof = self.best_proof(warnings);
        if proof.is_none() && has_only_missing_values(&self.failures) {
            let has_deadline = !self.rules.looks_only_for_bugs;
            if !has_deadline && let Some(doubt) = self.doubt_about_recovery(warnings) {
                return Ending::Inconclusive(doubt);
            }
            if let Some(late) = find(warnings, WarningKind::LateValues) {
                return if has_deadline {
                    Ending::Failed(Failure::Late(late))
                } else {
                    Ending::Passed(Pass::Late)
                };
            }
        }
        if has_anomaly(&self.failures) {
            return Ending::Failed(Failure::Anomaly(self.statement(), proof));
        }
        match proof {
            Some(proof) if proof.kind == WarningKind::AbortedCheck => {
                Ending::Failed(Failure::AbortedLater(proof))
            }
            Some(proof) if proof.kind.recovery_status().is_some() => {
                Ending::Failed(Failure::Stuck(proof))
            }
            Some(proof) => Ending::Failed(Failure::Proven(proof)),
            None => self.ending_without_proof(warnings),
        }
    }

    /// Returns the ending of a run that has neither an anomaly nor a proven bug.
    fn ending_without_proof(&self, warnings: &[Warning]) -> Ending {
        let is_valid = self.verdict == Verdict::Valid;
        let looks_only_for_bugs = self.rules.looks_only_for_bugs;
        if let Some(mismatch) = find(warnings, WarningKind::ScheduleMismatch) {
            return Ending::Inconclusive(Doubt::ScheduleMismatch(mismatch));
        }
        if self.is_interrupted {
            return Ending::Inconclusive(Doubt::Interrupted(self.statement()));
        }
        let has_excuse =
            looks_only_for_bugs || self.is_valid_in_eddy || self.has_acceptable_service;
        if !is_valid && !has_excuse {
            return Ending::Failed(Failure::Unserved(self.statement()));
        }
        let has_warnings = !warnings.is_empty() || !self.remarks.is_empty();
        if is_valid && self.rules.denies_warnings && has_warnings {
            return Ending::Failed(Failure::Denied);
        }
        if let Some(doubt) = self.doubt_about_recovery(warnings) {
            return Ending::Inconclusive(doubt);
        }
        if is_valid && let Some(output) = find(warnings, WarningKind::BuildToolOutput) {
            return Ending::Inconclusive(Doubt::BuildToolOutput(output));
        }
        let unanswered = find(warnings, WarningKind::MostlyUnanswered)
            .filter(|_| looks_only_for_bugs || !is_valid);
        let is_suspicion = |warning: &&Warning| warning.kind.weight() == Weight::Suspicion;
        if unanswered.is_none()
            && let Some(suspicion) = warnings.iter().find(is_suspicion)
        {
            return Ending::Inconclusive(Doubt::Unconfirmed(suspicion.clone()));
        }
        let weakness = unanswered.or_else(|| find(warnings, WarningKind::NoAimedCrash));
        match (self.verdict, weakness) {
            (Verdict::Valid, Some(weakness)) => Ending::NotCounted(Excuse::WeakTest(weakness)),
            (Verdict::Valid, None) if self.recovery == RecoveryObservation::Worked => {
                Ending::Passed(Pass::Worked)
            }
            (Verdict::Valid, None) => Ending::Passed(Pass::ValidHistory),
            (Verdict::Unknown, None) if self.is_valid_in_eddy => {
                Ending::NotCounted(Excuse::CheckerCrash(self.statement()))
            }
            _ if looks_only_for_bugs => Ending::NotCounted(Excuse::Unserved(self.statement())),
            _ => Ending::Inconclusive(Doubt::Untested(self.statement())),
        }
    }

    /// Returns the warning that proves a bug best: a crash, or else a stall, or else any other. One that only repeats a
    /// protocol error comes last.
    fn best_proof(&self, warnings: &[Warning]) -> Option<Warning> {
        // `false` sorts first.
        let best = proofs(warnings).min_by_key(|proof| {
            let breach = self.breach.as_ref();
            (
                proof.kind != WarningKind::AbortedCheck,
                breach.is_some_and(|breach| breach.covers(proof)),
                proof.kind.recovery_status().is_none(),
            )
        });
        // A later release may have stored a kind of warning that this one does not know.
        best.cloned().or_else(|| {
            let text = "the recovery check failed";
            (self.recovery == RecoveryObservation::Failed)
                .then(|| Warning::of_cluster(WarningKind::Stuck, 1, text.to_owned()))
        })
    }

    /// Returns a doubt if the recovery check ended before it saw the cluster work or fail.
    fn doubt_about_recovery(&self, warnings: &[Warning]) -> Option<Doubt> {
        if let Some(stall) = find(warnings, WarningKind::PossiblyStuck) {
            return Some(Doubt::PossiblyStuck(stall));
        }
        // A stored run without `recovery-check` has only the check's warnings.
        let warning = find(warnings, WarningKind::UnfinishedCheck);
        (warning.is_some() || self.recovery == RecoveryObservation::Unfinished)
            .then_some(Doubt::Unobserved(warning))
    }

    fn statement(&self) -> Statement {
        self.statement.clone().unwrap_or_default()
    }
}

/// Returns whether a run's results have only one problem: Maelstrom's checker crashes on a history that Eddy's checker
/// accepts.
pub(super) fn is_valid_in_eddy(results: &Value) -> bool {
    let is_accepted_by_eddy =
        |section: &Value| section.get(VALID_IN_EDDY) == Some(&Value::Bool(true));
    let is_valid = |section: &Value| {
        section
            .get("valid?")
            .is_none_or(|valid| *valid == Value::Bool(true))
    };
    let mut sections = results.as_map().into_iter().flatten();
    results.get("workload").is_some_and(is_accepted_by_eddy)
        && results.get("interrupted").is_none()
        && sections.all(|(_, section)| is_valid(section) || is_accepted_by_eddy(section))
}

fn find(warnings: &[Warning], kind: WarningKind) -> Option<Warning> {
    warnings
        .iter()
        .find(|warning| warning.kind == kind)
        .cloned()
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
