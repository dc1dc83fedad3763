//! The result of one run, without its history and its messages.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use eddy_bench::runner::{Warning, WarningKind};
use eddy_bench::text::cut_off;

use super::{Load, Metrics};
use crate::check::Verdict;

/// The greatest length of the quoted part of a flaw, in characters. Eddy's own sentences are shorter, so only what a
/// node wrote is ever cut.
const QUOTE_CHARS_MAX: usize = 600;

/// The result of one run: on Eddy or on Maelstrom, just performed, stored or shipped.
#[derive(Clone, Debug)]
pub struct RunResult {
    /// The seed. Maelstrom has none.
    pub seed: Option<u64>,
    /// How the run ended.
    pub ending: Ending,
    /// Why the verdict is not valid, or why there is none.
    pub explanation: Option<String>,
    /// The last log lines of the nodes involved in a failure, under a heading. Only a run that is stored has any.
    pub log_lines: Vec<String>,
    /// The names of the anomalies of an invalid run, as far as they are known.
    pub anomalies: BTreeSet<String>,
    /// What Eddy noticed, whatever the verdict.
    pub warnings: Vec<Warning>,
    /// The warnings for which `--deny-warnings` fails a valid run, one per line.
    pub denied_warnings: Option<String>,
    /// The number of operations that clients began, or 0 if it is not known.
    pub operations: usize,
    /// The virtual time that a run in memory took.
    pub virtual_time: Duration,
    /// The command that replays the run.
    pub replay: Option<String>,
    /// The directory of the run, if it is stored.
    pub directory: Option<PathBuf>,
    /// The load of the machine at the end of a real-time run.
    pub load: Option<Load>,
}

/// How a run ended.
#[derive(Clone, Debug)]
pub enum Ending {
    /// The checkers gave a verdict.
    Checked(Metrics),
    /// A node crashed or did not start, or the harness failed.
    Aborted,
    /// The simulator could not run the program, which says nothing about the program's correctness.
    NotSimulated,
}

impl RunResult {
    /// Creates the result of a run of which only the verdict and the metrics are known.
    pub fn checked(metrics: Metrics) -> RunResult {
        RunResult {
            operations: metrics.operations,
            ..RunResult::new(Ending::Checked(metrics))
        }
    }

    /// Creates the result of a run that aborted for this reason.
    pub fn aborted(reason: String) -> RunResult {
        RunResult {
            explanation: Some(reason),
            ..RunResult::new(Ending::Aborted)
        }
    }

    fn new(ending: Ending) -> RunResult {
        RunResult {
            seed: None,
            ending,
            explanation: None,
            log_lines: Vec::new(),
            anomalies: BTreeSet::new(),
            warnings: Vec::new(),
            denied_warnings: None,
            operations: 0,
            virtual_time: Duration::ZERO,
            replay: None,
            directory: None,
            load: None,
        }
    }

    /// Returns the metrics, unless the run ended without a verdict.
    pub fn metrics(&self) -> Option<&Metrics> {
        match &self.ending {
            Ending::Checked(metrics) => Some(metrics),
            Ending::Aborted | Ending::NotSimulated => None,
        }
    }

    /// Returns Maelstrom's verdict, if the run has one.
    pub fn verdict(&self) -> Option<Verdict> {
        self.metrics().map(|metrics| metrics.verdict)
    }

    /// Returns `valid`, `invalid`, `unknown` or `aborted`.
    pub fn outcome(&self) -> &'static str {
        self.verdict().map_or("aborted", Verdict::name)
    }

    /// Returns whether the run fails a plain `eddy test`, in which a warning counts only with `--deny-warnings`.
    pub fn has_failed(&self) -> bool {
        self.verdict() != Some(Verdict::Valid) || self.denied_warnings.is_some()
    }

    /// Returns the names of what [fails](RunResult::has_failed) the run: its anomalies, its outcome, or `warnings`.
    pub fn failure_kinds(&self) -> BTreeSet<String> {
        if !self.anomalies.is_empty() || !self.has_failed() {
            return self.anomalies.clone();
        }
        let kind = if self.denied_warnings.is_some() {
            "warnings"
        } else {
            self.outcome()
        };
        BTreeSet::from([kind.to_owned()])
    }

    /// Returns the first warning that proves a bug.
    pub fn bug(&self) -> Option<&Warning> {
        self.warnings.iter().find(|it| it.kind.proves_bug())
    }

    /// Returns the first warning of a kind.
    pub fn warning(&self, kind: WarningKind) -> Option<&Warning> {
        self.warnings.iter().find(|it| it.kind == kind)
    }

    /// Returns why this run shows that the program is incorrect, in one line.
    pub fn flaw(&self) -> Option<String> {
        let explanation = self.explanation.as_deref();
        let (what, why) = match &self.ending {
            Ending::NotSimulated => return None,
            Ending::Aborted => ("Aborted", explanation),
            Ending::Checked(metrics) => match (metrics.verdict, self.bug()) {
                (Verdict::Invalid, _) => ("Invalid", explanation),
                (Verdict::Unknown, _) => ("Unknown verdict", explanation),
                (Verdict::Valid, Some(bug)) => {
                    ("Valid, but a warning proves a bug", Some(&*bug.first))
                }
                (Verdict::Valid, None) => (
                    "Valid, but --deny-warnings fails it",
                    Some(self.denied_warnings.as_deref()?),
                ),
            },
        };
        Some(match why.and_then(first_statement) {
            Some(statement) => format!("{what}: {statement}"),
            None => what.to_owned(),
        })
    }

    /// Returns the path of the run's report, or of its directory if it has none.
    pub fn report(&self) -> Option<PathBuf> {
        let directory = self.directory.clone()?;
        let page = directory.join("index.html");
        Some(if page.is_file() { page } else { directory })
    }
}

/// Returns the first line of an explanation that names a problem, with the indented lines that continue it.
pub fn first_statement(explanation: &str) -> Option<String> {
    let mut lines = explanation
        .lines()
        .skip_while(|line| line.trim().is_empty() || line.starts_with("workload: valid"));
    let mut statement = lines
        .next()?
        .trim()
        .trim_start_matches("workload: ")
        .trim_start_matches("stats: ")
        .trim_start_matches("evidence: ")
        .to_owned();
    for line in lines.take_while(|line| line.starts_with(' ')) {
        statement = statement + " " + line.trim();
    }
    Some(cut_off(&statement, QUOTE_CHARS_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statement_includes_the_lines_that_continue_it() {
        let text = "workload: a read may show 5, but\n  4 was read\navailability: too low";
        let expected = "a read may show 5, but 4 was read";
        assert_eq!(first_statement(text).as_deref(), Some(expected));
    }
}
