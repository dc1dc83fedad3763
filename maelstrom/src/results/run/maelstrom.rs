//! Combines Maelstrom's verdict on one of its runs with Eddy's check of the same history.

use eddy_harness::analysis::ending::{has_anomaly, proofs};

use super::evidence::unstated_cause;
use super::{Evidence, RunResult};
use crate::check::{AbortCause, Verdict};
use crate::simulation::Run;

impl RunResult {
    /// Adds Eddy's check of `run` to the result that Maelstrom has stored. The verdict and the metrics remain
    /// Maelstrom's, but an anomaly that only Eddy finds still fails the run.
    pub(crate) fn with_check_by_eddy(mut self, run: &Run) -> RunResult {
        let results = run.results();
        let mut eddy = RunResult::of(run);
        if self.observations.abort == Some(AbortCause::Harness) {
            // What Eddy finds in the history may be the cause, such as offsets that exhaust Maelstrom's memory.
            self.evidence.aside = results
                .main_reason()
                .filter(|_| !run.history().is_empty())
                .map(|reason| format!("Eddy's own check reports: {reason}"));
            self.warnings = eddy.warnings;
            return self;
        }
        let Some(metrics) = self.metrics.take() else {
            return eddy.with_origin(self.origin);
        };
        let disagreement = run.disagreement().map(ToString::to_string);
        let mut remarks = Vec::new();
        let (observations, warnings, evidence) = match results.adoption_note() {
            Some(note) => {
                remarks.push(note.to_owned());
                (self.observations, run.warnings().to_vec(), self.evidence)
            }
            None => {
                let cause = unstated_cause(run);
                eddy.evidence
                    .lines
                    .retain(|line| Some(line) != cause.as_ref());
                let is_valid_on_maelstrom = metrics.verdict == Verdict::Valid;
                let has_missed_anomaly =
                    is_valid_on_maelstrom && has_anomaly(&results.workload_failures());
                let proves_bug = has_missed_anomaly || proofs(run.warnings()).next().is_some();
                // Only a run that passes needs these remarks. The reason for a failed run already begins
                // with the breach.
                if is_valid_on_maelstrom && !proves_bug {
                    remarks.extend(results.breach().map(|breach| breach.headline.clone()));
                    remarks.extend(cause);
                }
                // Maelstrom's verdict prevails, unless Eddy proves an anomaly that Maelstrom missed.
                let is_overruled = disagreement.is_some() && !has_missed_anomaly;
                remarks.extend(disagreement);
                if is_overruled {
                    if is_valid_on_maelstrom && !results.is_explained_by_breach() {
                        remarks.extend(eddy.problem().map(str::to_owned));
                    }
                    eddy.observations.failures = self.observations.failures;
                    eddy.observations.is_valid_in_eddy = false;
                    eddy.observations.has_acceptable_service = false;
                    if is_valid_on_maelstrom || results.verdict() == Verdict::Valid {
                        eddy.observations.statement = self.observations.statement;
                        eddy.evidence.summary = None;
                    }
                }
                (eddy.observations, eddy.warnings, eddy.evidence)
            }
        };
        remarks.extend(
            run.problems
                .iter()
                .map(|problem| format!("Note: {problem}.")),
        );
        RunResult {
            origin: self.origin,
            counts: self.counts,
            evidence: Evidence {
                aside: (!remarks.is_empty()).then(|| remarks.join(" ")),
                ..evidence
            },
            ..RunResult::new(observations, warnings, Some(metrics))
        }
    }
}
