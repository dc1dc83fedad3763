//! Says why Eddy's verdict on a Maelstrom run differs from Maelstrom's own.

use std::fmt;

use crate::analysis::ending::Statement;
use crate::edn::Value;
use crate::run::check::{Results, Verdict};
use crate::run::store::{RunDirectory, failed_checkers};
use crate::tools::text::cut_off;

/// The maximum length of Eddy's finding in a reason. The explanation that is printed after the
/// reason has the full finding.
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

/// Replaces Eddy's verdict with that in Maelstrom's `stored` results. Each clause in `missing` names something that
/// Eddy's check lacked.
pub(crate) fn adopt_maelstrom_verdict(results: &mut Results, stored: &Value, missing: &[String]) {
    let finding = failed_checkers(stored)
        .map_or_default(|checkers| format!("Maelstrom reports {checkers}. "));
    let note = format!(
        "{finding}Maelstrom's verdict stands. Eddy could not check the whole run, because {}.",
        missing.join(", and ")
    );
    results.adopt_verdict(Verdict::of_results(stored), note);
}

/// Two different verdicts on one history.
#[derive(Clone)]
pub struct Disagreement {
    pub(crate) maelstrom: Verdict,
    eddy: Verdict,
    /// A clause that says why they differ.
    pub(crate) reason: String,
}

impl Disagreement {
    /// Compares Eddy's `results` with those that Maelstrom stored in `directory`.
    pub(crate) fn find(directory: &RunDirectory, results: &Results) -> Option<Disagreement> {
        let stored = directory.results_edn()?;
        let maelstrom = Verdict::of_results(&stored);
        let eddy = results.verdict();
        if maelstrom == eddy {
            return None;
        }
        let reason = if maelstrom == Verdict::Valid
            && let Some(difference) = stricter_rule(results)
        {
            difference.to_owned()
        } else {
            [maelstrom_finding(directory, &stored), eddy_finding(results)]
                .into_iter()
                .flatten()
                .reduce(|first, second| format!("{first}, and {second}"))
                .unwrap_or_else(|| "results.edn gives no reason".to_owned())
        };
        Some(Disagreement {
            maelstrom,
            eddy,
            reason,
        })
    }
}

/// Returns how Eddy's rule differs, if the only anomaly in `results` is one of `STRICTER_RULES`.
fn stricter_rule(results: &Results) -> Option<&'static str> {
    let failures = results.failures();
    if failures.len() != 1 {
        return None;
    }
    STRICTER_RULES
        .into_iter()
        .find(|(anomaly, _)| failures.contains(*anomaly))
        .map(|(_, difference)| difference)
}

fn maelstrom_finding(directory: &RunDirectory, stored_results: &Value) -> Option<String> {
    if let Some(failure) = directory.maelstrom_failure() {
        return Some(failure.to_string());
    }
    let checkers = failed_checkers(stored_results)?;
    Some(format!("Maelstrom reports {checkers}"))
}

fn eddy_finding(results: &Results) -> Option<String> {
    let finding = Statement::new(results.reasons()?).headline;
    Some(format!(
        "Eddy reports {}",
        cut_off(&finding, FINDING_CHARS_MAX)
    ))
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
