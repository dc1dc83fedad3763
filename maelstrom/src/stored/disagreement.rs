//! Says why Eddy's verdict on a Maelstrom run differs from Maelstrom's own.

use std::fmt;

use eddy_harness::ending::has_anomaly;
use eddy_harness::store::{RunDirectory, failed_checkers};
use eddy_harness::text::cut_off;

use crate::check::{Results, Verdict};
use crate::results::first_statement;

/// The explanation that follows has Eddy's finding in full.
const FINDING_CHARS_MAX: usize = 120;

/// The anomalies for which Eddy has a stricter rule than Maelstrom, each with the difference.
const STRICTER_RULES: [(&str, &str); 2] = [
    (
        "lost",
        "Eddy checks every final read, and Maelstrom only the one that began last",
    ),
    (
        "unreached",
        "only Eddy requires that the final polls on every node get all acknowledged messages",
    ),
];

/// Returns whether Eddy's `results` prove an anomaly in a history that Maelstrom accepts.
pub fn is_anomaly_missed(maelstrom: Verdict, results: &Results) -> bool {
    maelstrom == Verdict::Valid && has_anomaly(&results.workload_failures())
}

/// Two different verdicts on one history.
pub struct Disagreement {
    pub maelstrom: Verdict,
    pub eddy: Verdict,
    /// A clause that says why they differ.
    pub reason: String,
}

impl Disagreement {
    /// Compares Eddy's `results` with those that Maelstrom stored in `directory`.
    pub(super) fn find(directory: &RunDirectory, results: &Results) -> Option<Disagreement> {
        let stored = directory.results_edn()?;
        let maelstrom = Verdict::of_results(&stored);
        let eddy = results.verdict();
        if maelstrom == eddy {
            return None;
        }
        let failures = results.failures();
        let stricter_rule = STRICTER_RULES
            .iter()
            .find(|(anomaly, _)| failures.len() == 1 && failures.contains(*anomaly));
        let maelstrom_finding = directory
            .maelstrom_failure()
            .map(|failure| failure.to_string())
            .or_else(|| Some(format!("Maelstrom reports {}", failed_checkers(&stored)?)));
        let eddy_finding = results
            .reasons()
            .and_then(|reasons| first_statement(&reasons))
            .map(|finding| format!("Eddy reports {}", cut_off(&finding, FINDING_CHARS_MAX)));
        let reason = match stricter_rule {
            _ if results.is_interrupted() => "the stored history is incomplete".to_owned(),
            Some((_, difference)) if maelstrom == Verdict::Valid => (*difference).to_owned(),
            _ => Vec::from_iter(maelstrom_finding.into_iter().chain(eddy_finding)).join(", and "),
        };
        Some(Disagreement {
            maelstrom,
            eddy,
            reason,
        })
    }
}

impl fmt::Display for Disagreement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "Maelstrom's verdict is {}, but Eddy's is {}: {}.",
            self.maelstrom.name(),
            self.eddy.name(),
            self.reason.trim_end_matches('.')
        )
    }
}
