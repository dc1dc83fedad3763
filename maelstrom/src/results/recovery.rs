//! Derives a run's outcome from the *recovery check*, which tests whether a cluster returns to full service after its
//! faults end. The check can find that the cluster is slow, is stuck, or has lost values. It reports each finding as a
//! `Warning`. The field `Warning::first` describes the first occurrence of the problem.

use eddy_harness::explanation::MISSING_VALUE_ANOMALIES;
use eddy_harness::warning::{RecoveryStatus, WarningKind};

use super::{Outcome, RunResult};
use crate::check::Verdict;

impl RunResult {
    /// Returns whether the run is invalid only because some values arrived after the final reads.
    pub fn has_only_late_values(&self) -> bool {
        self.has_only_missing_values()
            && self.bug_warning().is_none()
            && self.warning(WarningKind::LateValues).is_some()
    }

    fn has_only_missing_values(&self) -> bool {
        let is_missing_value = |name: &String| MISSING_VALUE_ANOMALIES.contains(&name.as_str());
        !self.anomalies.is_empty() && self.anomalies.iter().all(is_missing_value)
    }

    /// Returns the run's outcome according to the recovery check. The run must already have a verdict from the
    /// workload's checker. Returns `None` if the recovery check neither changes nor explains that verdict.
    pub(super) fn recovery_outcome(&self) -> Option<Outcome> {
        if self.has_only_late_values() {
            if self.is_swarm_run {
                // The run is part of a *swarm*, a search over many randomized runs. A swarm varies the cluster size and
                // the latency, so no fixed deadline for convergence applies. Late values are therefore not a failure.
                return Some(Outcome::Passed);
            }
            let evidence = &self.warning(WarningKind::LateValues)?.first;
            return Some(Outcome::Bug(format!(
                "Slow, which makes the run invalid: {evidence}"
            )));
        }
        let is_valid = self.verdict()? == Verdict::Valid;
        let Some(bug_warning) = self.bug_warning() else {
            let warning = self
                .warning(WarningKind::PossiblyStuck)
                .filter(|_| is_valid)?;
            let finding = self.stall_headline.as_ref().unwrap_or(&warning.first);
            return Some(Outcome::Inconclusive(format!(
                "Possibly stuck: {}. Only a swarm or a simulation waits long enough to prove it.",
                finding.trim_end_matches('.')
            )));
        };
        let status_label = match bug_warning.kind.recovery_status()? {
            RecoveryStatus::Lost => "Lost",
            _ => "Stuck",
        };
        let finding = self.stall_headline.as_ref().unwrap_or(&bug_warning.first);
        let reason = match self.problem() {
            _ if is_valid => format!("{status_label}, although the run is valid: {finding}"),
            // The checker only complains that too few requests succeeded, or misses values for the same reason.
            _ if self.stall_headline.is_some() || !self.has_anomaly() => {
                format!("{status_label}: {finding}")
            }
            Some(anomaly) if self.has_only_missing_values() && !self.has_known_cause => {
                let anomaly = anomaly.trim_end_matches('.');
                format!("Invalid: {anomaly}. {status_label}: {finding}")
            }
            _ => return None,
        };
        Some(Outcome::Bug(reason))
    }
}

#[cfg(test)]
mod tests {
    use eddy_harness::warning::Warning;

    use super::*;
    use crate::results::{RunTermination, SuiteResult};

    fn run_with_warning(anomalies: &[&str], kind: WarningKind, is_in_swarm: bool) -> RunResult {
        // Start from an arbitrary valid run.
        let mut run = SuiteResult::example_3d(&[1.0]).runs.remove(0);
        if let RunTermination::Checked(metrics) = &mut run.termination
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
            has_known_cause: true,
            ..run_with_warning(&["lost"], WarningKind::Stuck, true)
        };
        assert_eq!(run.bug_reason().unwrap(), "Invalid: cause.");
    }

    #[test]
    fn short_wait_without_progress_is_inconclusive() {
        let outcome = run_with_warning(&[], WarningKind::PossiblyStuck, false).outcome();
        assert!(matches!(outcome, Outcome::Inconclusive(_)), "{outcome:?}");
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
