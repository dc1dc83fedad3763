//! Puts the ending of a run into words. Most endings depend on the *recovery check*, which tests whether a cluster
//! returns to full service after its faults end. The check reports each finding as a `Warning`, whose field `first`
//! describes the first occurrence of the problem.

use eddy_harness::analysis::ending::{Ending, has_only_missing_values};
use eddy_harness::run::warning::{RecoveryStatus, Warning, WarningKind, Weight};

use super::{RunResult, first_statement};
use crate::check::Verdict;

impl RunResult {
    /// Returns whether the run is invalid only because some values arrived after the final reads.
    pub(crate) fn has_only_late_values(&self) -> bool {
        matches!(self.ending(), Ending::Late | Ending::LateInSwarm)
    }

    /// Returns whether the run's [reason](RunResult::reason) states `warning`, or the cause of which it is a symptom.
    pub(crate) fn reason_covers(&self, warning: &Warning) -> bool {
        if self.covered_warnings.contains(&warning.kind) {
            return true;
        }
        if self.has_bug() && self.is_covered_by_breach(warning) {
            return true;
        }
        let is_proof = self.bug_warning() == Some(warning);
        let is_symptom = warning.kind.recovery_status().is_some();
        match self.ending() {
            Ending::Late => warning.kind == WarningKind::LateValues,
            Ending::AbortedLater => warning.kind == WarningKind::AbortedCheck,
            Ending::ScheduleMismatch => warning.kind == WarningKind::ScheduleMismatch,
            Ending::LostStartRace => warning.kind == WarningKind::LostStartRace,
            Ending::BuildTool => warning.kind == WarningKind::BuildToolOutput,
            Ending::Unconfirmed => warning.kind.weight() == Weight::Suspicion,
            Ending::Unobserved => matches!(
                warning.kind,
                WarningKind::PossiblyStuck | WarningKind::UnfinishedCheck
            ),
            Ending::Stuck | Ending::ProvenBug => is_proof,
            Ending::Anomaly => {
                let states_cause = is_symptom && self.cause_name.is_some();
                let states_stall = is_proof && self.describe_stall().is_some();
                states_cause || states_stall
            }
            _ => false,
        }
    }

    /// Returns one line that gives the reason for the run's ending.
    pub(crate) fn reason(&self) -> String {
        let ending = self.ending();
        if matches!(ending, Ending::Stuck | Ending::Anomaly)
            && let Some(reason) = self.describe_stall()
        {
            return reason;
        }
        let is_valid = self.verdict() == Some(Verdict::Valid);
        match ending {
            Ending::Worked | Ending::ValidHistory | Ending::LateInSwarm => "Passed".to_owned(),
            Ending::Late => self.describe_late_values(),
            Ending::Aborted => self.with_explanation("Aborted"),
            Ending::AbortedLater => {
                self.with_warning("Aborted after the history", WarningKind::AbortedCheck)
            }
            Ending::Stuck | Ending::ProvenBug => self.describe_proven_bug(),
            Ending::Anomaly => self.describe_anomaly(),
            Ending::UnservedInSwarm if is_valid => {
                let warning = self
                    .warning(WarningKind::MostlyUnanswered)
                    .or(self.warning(WarningKind::NoAimedCrash));
                with_detail("Not counted", warning.map(|warning| &*warning.first))
            }
            Ending::Unserved | Ending::UnservedInSwarm => match self.verdict() {
                Some(Verdict::Unknown) => self.with_explanation("Unknown verdict"),
                _ => self.with_explanation("Invalid"),
            },
            Ending::DeniedWarning => with_detail(
                "Valid, but --deny-warnings fails it",
                self.denied_warnings.as_deref(),
            ),
            Ending::Unobserved => self.describe_unobserved_recovery(),
            Ending::Unconfirmed => self.describe_suspicion(),
            Ending::LostStartRace => self.with_warning(
                "Lost a race with Maelstrom's start",
                WarningKind::LostStartRace,
            ),
            Ending::BuildTool if self.verdict().is_none() => {
                self.with_explanation("No reply to init")
            }
            Ending::BuildTool => self.with_warning(
                "Valid, but Maelstrom would ignore the node",
                WarningKind::BuildToolOutput,
            ),
            Ending::ScheduleMismatch => self.with_warning(
                "The schedule no longer matches the run",
                WarningKind::ScheduleMismatch,
            ),
            Ending::NotSimulated => self.describe_failure_to_simulate(),
            Ending::HarnessError => self.with_explanation("The test harness failed"),
            Ending::CheckerCrash => self.with_explanation("No verdict on Maelstrom"),
            Ending::Overloaded => "The machine was overloaded during the run".to_owned(),
        }
    }

    /// Returns `headline`, followed by the start of the run's explanation.
    fn with_explanation(&self, headline: &str) -> String {
        let explanation = self.main_reason.as_deref().or(self.explanation.as_deref());
        with_detail(headline, explanation)
    }

    /// Returns `headline`, followed by the first occurrence of a warning.
    fn with_warning(&self, headline: &str, kind: WarningKind) -> String {
        with_detail(headline, self.warning(kind).map(|warning| &*warning.first))
    }

    fn describe_late_values(&self) -> String {
        // The values may be late only because the clients' requests hung.
        if self.warning(WarningKind::UnansweredRequest).is_some() {
            self.with_warning(
                "Invalid, with requests that got no reply",
                WarningKind::UnansweredRequest,
            )
        } else {
            self.with_warning("Slow, which makes the run invalid", WarningKind::LateValues)
        }
    }

    fn describe_proven_bug(&self) -> String {
        let headline = match self.verdict() {
            Some(Verdict::Valid) => "Valid, but a warning proves a bug",
            _ => "A warning proves a bug",
        };
        with_detail(headline, self.bug_warning().map(|warning| &*warning.first))
    }

    fn describe_anomaly(&self) -> String {
        let headline = match self.verdict() {
            Some(Verdict::Valid) => "Valid on Maelstrom, but the history proves a bug",
            // Maelstrom's checker would crash on the history, which does not weaken the proof.
            Some(Verdict::Unknown) => "The history proves a bug",
            _ => "Invalid",
        };
        self.with_explanation(headline)
    }

    fn describe_unobserved_recovery(&self) -> String {
        let Some(warning) = self.warning(WarningKind::PossiblyStuck) else {
            return self.with_warning("No recovery was seen", WarningKind::UnfinishedCheck);
        };
        let finding = self.stall_headline.as_deref().unwrap_or(&warning.first);
        format!(
            "Possibly stuck: {}. Only a swarm or a simulation waits long enough to prove it.",
            finding.trim_end_matches('.')
        )
    }

    fn describe_suspicion(&self) -> String {
        let evidence = self
            .warnings
            .iter()
            .find(|warning| warning.kind.weight() == Weight::Suspicion)
            .map(|warning| &*warning.first);
        with_detail(
            "A suspicion that only Eddy's recovery check can confirm",
            evidence,
        )
    }

    fn describe_failure_to_simulate(&self) -> String {
        if let Some(failure) = &self.simulation_only_failure {
            return failure.clone();
        }
        // The lines after the first contain advice that applies only to `eddy test -w`.
        let cause = self
            .explanation
            .as_ref()
            .and_then(|text| text.lines().next())
            .unwrap_or_default();
        format!("{cause} With --bench eddy, the test runs in real time.")
    }

    /// Describes a cluster that is stuck or has lost values. Returns `None` if it is neither, or if the run has a better
    /// explanation.
    fn describe_stall(&self) -> Option<String> {
        let bug_warning = self.bug_warning()?;
        let status_label = match bug_warning.kind.recovery_status()? {
            RecoveryStatus::Lost => "Lost",
            _ => "Stuck",
        };
        let finding = self.stall_headline.as_ref().unwrap_or(&bug_warning.first);
        if self.verdict() == Some(Verdict::Valid) {
            return Some(format!(
                "{status_label}, although the run is valid: {finding}"
            ));
        }
        // The checker only found too few successful requests, or values that are missing because of
        // the same stall.
        if self.stall_headline.is_some() || !self.has_anomaly() {
            return Some(format!("{status_label}: {finding}"));
        }
        if !has_only_missing_values(&self.anomalies) {
            return None;
        }
        let anomaly = self.problem()?;
        if self.warning(WarningKind::SilentNode).is_some() {
            // A node that has stopped cannot resend a value, so the stall is mentioned first.
            Some(format!(
                "{status_label}: {finding}. The run is also invalid: {anomaly}"
            ))
        } else if self.cause_name.is_none() {
            let anomaly = anomaly.trim_end_matches('.');
            Some(format!("Invalid: {anomaly}. {status_label}: {finding}"))
        } else {
            None
        }
    }
}

/// Returns `headline`, followed by the first statement of `detail` if there is one.
fn with_detail(headline: &str, detail: Option<&str>) -> String {
    match detail.and_then(first_statement) {
        Some(statement) => format!("{headline}: {statement}"),
        None => headline.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::results::SuiteResult;

    fn run_with_warning(anomalies: &[&str], kind: WarningKind, is_in_swarm: bool) -> RunResult {
        // Start from an arbitrary valid run.
        let mut run = SuiteResult::example_3d(&[1.0]).runs.remove(0);
        if let Some(metrics) = &mut run.metrics
            && !anomalies.is_empty()
        {
            metrics.verdict = Verdict::Invalid;
        }
        RunResult {
            anomalies: anomalies.iter().map(ToString::to_string).collect(),
            explanation: Some("cause.".to_owned()),
            warnings: vec![Warning {
                kind,
                node: None,
                count: 1,
                first: "evidence".to_owned(),
            }],
            is_swarm_run: is_in_swarm,
            ..run
        }
    }

    #[test]
    fn late_values_are_tolerated_only_as_the_sole_anomaly_of_a_swarm_run() {
        let bug_reason = |anomalies, is_in_swarm| {
            run_with_warning(anomalies, WarningKind::LateValues, is_in_swarm).bug_reason()
        };
        assert_eq!(bug_reason(&["unseen"], true), None);
        assert_eq!(
            bug_reason(&["unseen"], false).unwrap(),
            "Slow, which makes the run invalid: evidence"
        );
        assert_eq!(
            bug_reason(&["lost-write", "unseen"], true).unwrap(),
            "Invalid: cause."
        );
    }

    #[test]
    fn known_cause_is_the_only_finding() {
        let run = RunResult {
            cause_name: Some("never-resent"),
            ..run_with_warning(&["lost"], WarningKind::Stuck, true)
        };
        assert_eq!(run.bug_reason().unwrap(), "Invalid: cause.");
    }

    #[test]
    fn stuck_node_comes_before_the_value_that_it_did_not_resend() {
        let mut run = RunResult {
            cause_name: Some("never-resent"),
            ..run_with_warning(&["lost"], WarningKind::Stuck, false)
        };
        run.warnings
            .extend(run_with_warning(&[], WarningKind::SilentNode, false).warnings);
        assert_eq!(
            run.bug_reason().unwrap(),
            "Stuck: evidence. The run is also invalid: cause."
        );
    }

    #[test]
    fn anomaly_is_a_proof_although_the_verdict_is_unknown() {
        let mut run = run_with_warning(&["lost-write"], WarningKind::LateReply, true);
        run.metrics.as_mut().unwrap().verdict = Verdict::Unknown;
        assert_eq!(run.reason(), "The history proves a bug: cause.");
    }

    #[test]
    fn short_wait_without_progress_is_inconclusive() {
        let run = run_with_warning(&[], WarningKind::PossiblyStuck, false);
        assert!(run.is_inconclusive(), "{:?}", run.ending());
    }

    #[test]
    fn failure_reason_includes_recovery_status_and_evidence() {
        use WarningKind::{LostValues, Stuck};
        for (anomalies, kind, reason) in [
            (&[][..], Stuck, "Stuck, although the run is valid: evidence"),
            // The anomaly `stats` means only that too few requests succeeded.
            (&["stats"], Stuck, "Stuck: evidence"),
            (&["lost"], LostValues, "Invalid: cause. Lost: evidence"),
            (&["not-linearizable"], Stuck, "Invalid: cause."),
        ] {
            assert_eq!(
                run_with_warning(anomalies, kind, true)
                    .bug_reason()
                    .unwrap(),
                reason
            );
        }
    }
}
