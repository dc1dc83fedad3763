//! Classifies a run as slow, stuck or lost, based on the recovery check.

use eddy_bench::runner::{RecoveryStatus, WarningKind};

use super::run::first_statement;
use super::{Outcome, RunResult};
use crate::check::Verdict;

/// The anomalies that mean nothing more than that values were missing from the final reads, for sets, counters and
/// kafka respectively.
const MISSING_VALUES: [&str; 3] = ["lost", "wrong-sum", "unseen"];

impl RunResult {
    /// Returns whether the run is invalid only because of values that arrived after its final reads.
    pub fn is_only_late(&self) -> bool {
        self.only_misses_values()
            && self.bug().is_none()
            && self.warning(WarningKind::LateValues).is_some()
    }

    fn only_misses_values(&self) -> bool {
        let is_missing_value = |name: &String| MISSING_VALUES.contains(&name.as_str());
        !self.anomalies.is_empty() && self.anomalies.iter().all(is_missing_value)
    }

    /// Returns the outcome of a checked run, if the recovery check determines or explains it.
    pub(super) fn outcome_of_recovery(&self) -> Option<Outcome> {
        if self.is_only_late() {
            // Late values pass in a swarm, because no challenge sets a deadline for the cluster sizes and latencies
            // that a swarm chooses.
            if self.may_lack_verdict {
                return Some(Outcome::Passed);
            }
            let evidence = &self.warning(WarningKind::LateValues)?.first;
            return Some(Outcome::Bug(format!(
                "Slow, which makes the run invalid: {evidence}"
            )));
        }
        let bug = self.bug()?;
        let status_label = match bug.kind.recovery_status()? {
            RecoveryStatus::Lost => "Lost",
            _ => "Stuck",
        };
        let evidence = &bug.first;
        let cause = self.explanation.as_deref().and_then(first_statement);
        let reason = match cause {
            _ if self.verdict()? == Verdict::Valid => {
                format!("{status_label}, although the run is valid: {evidence}")
            }
            Some(cause) if self.only_misses_values() => {
                let cause = cause.trim_end_matches('.');
                format!("Invalid: {cause}. {status_label}: {evidence}")
            }
            // Under a swarm's faults, the lack of successful requests is not a bug by itself.
            Some(cause) if self.may_lack_verdict && !self.has_anomaly() => {
                format!(
                    "{status_label}: {evidence}. Verdict {}: {cause}",
                    self.status()
                )
            }
            _ => return None,
        };
        Some(Outcome::Bug(reason))
    }
}

#[cfg(test)]
mod tests {
    use eddy_bench::runner::Warning;

    use super::*;
    use crate::results::{Ending, SuiteResult};

    fn run(anomalies: &[&str], kind: WarningKind, is_in_swarm: bool) -> RunResult {
        let mut run = SuiteResult::example_3d(&[1.0]).runs.remove(0);
        if let Ending::Checked(metrics) = &mut run.ending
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
            may_lack_verdict: is_in_swarm,
            ..run
        }
    }

    #[test]
    fn late_values_fail_only_the_official_test_and_excuse_no_other_anomaly() {
        let flaw =
            |anomalies, is_in_swarm| run(anomalies, WarningKind::LateValues, is_in_swarm).flaw();
        assert_eq!(flaw(&["unseen"], true), None);
        assert_eq!(
            flaw(&["unseen"], false).unwrap(),
            "Slow, which makes the run invalid: evidence"
        );
        assert_eq!(
            flaw(&["lost-write", "unseen"], true).unwrap(),
            "Invalid: cause."
        );
    }

    #[test]
    fn reason_says_stuck_or_lost_with_the_evidence() {
        use WarningKind::{LostValues, Stuck};
        for (anomalies, kind, reason) in [
            (&[][..], Stuck, "Stuck, although the run is valid: evidence"),
            (
                &["stats"],
                Stuck,
                "Stuck: evidence. Verdict invalid: cause.",
            ),
            (&["lost"], LostValues, "Invalid: cause. Lost: evidence"),
            (&["not-linearizable"], Stuck, "Invalid: cause."),
        ] {
            assert_eq!(run(anomalies, kind, true).flaw().unwrap(), reason);
        }
    }
}
