//! The result of one run, without its history and its messages.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use eddy_bench::runner::{Recovery, Warning, WarningKind};
use eddy_bench::text::cut_off;

use super::{Load, Metrics};
use crate::check::{VALID_IN_EDDY, Verdict};
use crate::edn::Value;

/// The maximum length of the text quoted in a failure reason, in characters. Eddy's own messages are shorter, so only
/// node output is ever truncated.
const QUOTE_CHARS_MAX: usize = 600;

/// The failures that mean only that too few operations succeeded: either no operation of some type, or no kafka send.
const LACK_OF_EVIDENCE: [&str; 2] = ["stats", "empty-transaction-graph"];

/// The result of one run on Eddy or Maelstrom. It may be fresh, read from the store, or a built-in reference result.
#[derive(Clone, Debug)]
pub struct RunResult {
    /// The seed. Maelstrom has none.
    pub seed: Option<u64>,
    /// How the run ended.
    pub ending: Ending,
    /// Why the verdict is not valid, or why there is none.
    pub explanation: Option<String>,
    /// A heading and the last log lines of the nodes involved in a failure. Empty unless the run is stored.
    pub log_lines: Vec<String>,
    /// The names of the anomalies of an invalid run, as far as they are known.
    pub anomalies: BTreeSet<String>,
    /// The warnings, which are independent of the verdict.
    pub warnings: Vec<Warning>,
    /// The warnings for which `--deny-warnings` fails a valid run, one per line.
    pub denied_warnings: Option<String>,
    /// Whether the faults were so frequent that even correct nodes may answer too few requests for a verdict.
    pub may_lack_verdict: bool,
    /// Whether the verdict is unknown only because Maelstrom's checker crashes on a history that Eddy finds valid.
    pub is_valid_in_eddy: bool,
    /// The number of operations that clients invoked, or 0 if unknown.
    pub operations: usize,
    /// The virtual duration of an in-memory run.
    pub virtual_time: Duration,
    /// The result of the recovery check. Only fresh Eddy runs have one.
    pub recovery: Option<Recovery>,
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
    /// A node crashed or did not start.
    Aborted,
    /// The simulator could not run the program. This does not mean that the program is incorrect.
    NotSimulated,
    /// The harness could not complete the run, for example because the store is not writable.
    HarnessError,
    /// A real-time run of a swarm did not pass, but the machine stalled during it, so it is discarded.
    Overloaded,
}

/// What one run shows about a program. Every variant except `Passed` has a one-line reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// No warning proves a bug, and either the verdict is valid or this is a swarm run whose only problem is late
    /// values.
    Passed,
    /// The verdict is not valid, a node crashed, or a warning proves a bug.
    Bug(String),
    /// A swarm's faults left too few successful requests for a verdict, Maelstrom's checker crashes on a valid history,
    /// or the simulator could not run the program.
    Inconclusive(String),
    /// The harness failed. This does not mean that the program is incorrect.
    HarnessError(String),
}

impl RunResult {
    /// Creates a result that has only a verdict and metrics.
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
            may_lack_verdict: false,
            is_valid_in_eddy: false,
            operations: 0,
            virtual_time: Duration::ZERO,
            recovery: None,
            replay: None,
            directory: None,
            load: None,
        }
    }

    /// Returns the metrics, unless the run ended without a verdict.
    pub fn metrics(&self) -> Option<&Metrics> {
        match &self.ending {
            Ending::Checked(metrics) => Some(metrics),
            _ => None,
        }
    }

    /// Returns whether overload made the run meaningless.
    pub fn is_discarded(&self) -> bool {
        matches!(self.ending, Ending::Overloaded)
    }

    /// Returns Maelstrom's verdict, if the run has one.
    pub fn verdict(&self) -> Option<Verdict> {
        self.metrics().map(|metrics| metrics.verdict)
    }

    /// Returns `valid`, `invalid`, `unknown` or `aborted`.
    pub fn status(&self) -> &'static str {
        self.verdict().map_or("aborted", Verdict::name)
    }

    /// Returns whether the run fails `eddy test -w`. As on Maelstrom, warnings do not count, unless `--deny-warnings`
    /// is given.
    pub fn has_failed(&self) -> bool {
        self.verdict() != Some(Verdict::Valid) || self.denied_warnings.is_some()
    }

    /// Returns why the run [failed](RunResult::has_failed): the names of its anomalies, its status, or `warnings`.
    pub fn failure_kinds(&self) -> BTreeSet<String> {
        if !self.anomalies.is_empty() || !self.has_failed() {
            return self.anomalies.clone();
        }
        let kind = if self.denied_warnings.is_some() {
            "warnings"
        } else {
            self.status()
        };
        BTreeSet::from([kind.to_owned()])
    }

    /// Returns whether a checker found a problem other than too few successful operations.
    pub fn has_anomaly(&self) -> bool {
        let is_anomaly = |name: &String| !LACK_OF_EVIDENCE.contains(&name.as_str());
        self.anomalies.iter().any(is_anomaly)
    }

    /// Returns the first warning that proves a bug.
    pub fn bug(&self) -> Option<&Warning> {
        self.warnings.iter().find(|it| it.kind.proves_bug())
    }

    /// Returns the first warning of a kind.
    pub fn warning(&self, kind: WarningKind) -> Option<&Warning> {
        self.warnings.iter().find(|it| it.kind == kind)
    }

    /// Returns what the run shows about the program. Every command relies on this classification.
    pub fn outcome(&self) -> Outcome {
        let reason = |headline: &str, detail: Option<&str>| match detail.and_then(first_statement) {
            Some(statement) => format!("{headline}: {statement}"),
            None => headline.to_owned(),
        };
        let explanation = self.explanation.as_deref();
        let verdict = match &self.ending {
            Ending::Checked(metrics) => metrics.verdict,
            Ending::Aborted => return Outcome::Bug(reason("Aborted", explanation)),
            Ending::HarnessError => {
                return Outcome::HarnessError(reason("The test harness failed", explanation));
            }
            Ending::Overloaded => {
                return Outcome::Inconclusive("The machine stalled during the run".to_owned());
            }
            Ending::NotSimulated => {
                // Keep only the first line. The others are advice for `eddy test -w`.
                let cause = explanation.and_then(|text| text.lines().next());
                return Outcome::Inconclusive(format!(
                    "{} With --bench eddy, the test runs in real time.",
                    cause.unwrap_or_default()
                ));
            }
        };
        if let Some(outcome) = self.outcome_of_recovery() {
            return outcome;
        }
        let bug = self.bug().map(|bug| &*bug.first);
        let (headline, detail) = match (verdict, bug, self.denied_warnings.as_deref()) {
            (Verdict::Valid, None, None) => return Outcome::Passed,
            (Verdict::Valid, None, denied) => ("Valid, but --deny-warnings fails it", denied),
            (Verdict::Valid, bug, _) => ("Valid, but a warning proves a bug", bug),
            (Verdict::Unknown, None, _) if self.is_valid_in_eddy => {
                return Outcome::Inconclusive(reason("No verdict on Maelstrom", explanation));
            }
            (Verdict::Unknown, bug, _) if self.is_valid_in_eddy => ("A warning proves a bug", bug),
            (Verdict::Unknown, ..) => ("Unknown verdict", explanation),
            (Verdict::Invalid, ..) => ("Invalid", explanation),
        };
        let lacks_evidence = verdict != Verdict::Valid && !self.has_anomaly();
        if self.may_lack_verdict && lacks_evidence && bug.is_none() {
            Outcome::Inconclusive(reason(headline, detail))
        } else {
            Outcome::Bug(reason(headline, detail))
        }
    }

    /// Returns why this run shows that the program is incorrect, in one line.
    pub fn flaw(&self) -> Option<String> {
        match self.outcome() {
            Outcome::Bug(reason) => Some(reason),
            _ => None,
        }
    }

    /// Returns the path of the run's report, or of its directory if it has none.
    pub fn report(&self) -> Option<PathBuf> {
        let directory = self.directory.clone()?;
        let page = directory.join("index.html");
        Some(if page.is_file() { page } else { directory })
    }
}

/// Returns whether the only problem in a run's results is that Maelstrom's checker crashes on the history.
pub fn is_valid_in_eddy(results: &Value) -> bool {
    let is_excused = |section: &Value| section.get(VALID_IN_EDDY) == Some(&Value::Bool(true));
    let is_valid = |section: &Value| {
        section
            .get("valid?")
            .is_none_or(|valid| *valid == Value::Bool(true))
    };
    let mut sections = results.as_map().into_iter().flatten();
    results.get("workload").is_some_and(is_excused)
        && results.get("interrupted").is_none()
        && sections.all(|(_, section)| is_valid(section) || is_excused(section))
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
    fn crash_of_maelstroms_checker_is_a_bug_only_if_another_check_fails() {
        for (valid_in_eddy, stats, is_bug) in [
            (true, "true", false),
            (false, "true", true),
            (true, ":unknown", true),
        ] {
            let results = format!(
                "{{:valid? :unknown, :stats {{:valid? {stats}}}, :workload {{:valid? :unknown, :valid-in-eddy? {valid_in_eddy}}}}}"
            );
            let results = crate::edn::parse(&results).unwrap();
            let run = RunResult {
                is_valid_in_eddy: is_valid_in_eddy(&results),
                ..RunResult::checked(Metrics::read(&results, &Default::default()))
            };
            assert_eq!(run.flaw().is_some(), is_bug, "{:?}", run.outcome());
        }
    }

    #[test]
    fn statement_includes_the_lines_that_continue_it() {
        let text = "workload: a read may show 5, but\n  4 was read\navailability: too low";
        let expected = "a read may show 5, but 4 was read";
        assert_eq!(first_statement(text).as_deref(), Some(expected));
    }
}
