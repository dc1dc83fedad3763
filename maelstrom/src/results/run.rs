//! The result of one run, excluding its history and its messages.
//!
//! A *swarm* is a search for bugs over many short runs, each with a random cluster and random faults. The *store* is
//! the directory in which runs are saved.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use eddy_harness::analysis::ending::{self, Conclusion, Ending, Observations};
use eddy_harness::cluster::host::{Hang, Interrupted, TooManyMessages};
use eddy_harness::nemesis::{count_aimed_crashes, describe_file_crashes};
use eddy_harness::run::phases::{Recovery, Storm};
use eddy_harness::run::warning::{RecoveryObservation, Warning, WarningKind};
use eddy_harness::tools::text::cut_off;
use eddy_supervised_host::CannotSimulate;
use rustix::io::Errno;

use super::missing::without_misleading_latencies;
use super::{MachineLoad, Metrics, Refusals, SlowestValue};
use crate::check::{Breach, Results, VALID_IN_EDDY, Verdict};
use crate::edn::Value;
use crate::history::{History, Kind, Operation};

/// The maximum number of characters that `first_statement` quotes from an explanation. The test harness's own messages
/// are always shorter, so only node output is ever truncated.
const QUOTE_CHARS_MAX: usize = 600;

/// The result of one run on Eddy (this test harness) or on Maelstrom. The result may come from a run that just finished
/// or from the store. Eddy also has built-in results for its reference solutions.
#[derive(Clone, Debug, Default)]
pub(crate) struct RunResult {
    /// The seed, or `None` for a Maelstrom run.
    pub seed: Option<u64>,
    /// The verdict and the metrics, or `None` if the run aborted or was [excused](RunResult::excuse).
    pub metrics: Option<Metrics>,
    /// The ending of a run for which the program is not to blame; see [`RunResult::excuse`].
    pub excused_as: Option<Ending>,
    /// The reason why the verdict is invalid, unknown or missing.
    pub explanation: Option<String>,
    /// The most important of the reasons in `explanation`, if the checkers gave them. Without this, the start of
    /// `explanation` serves as the main reason.
    pub main_reason: Option<String>,
    /// If the run crashed or stalled, but the program works in real time, this text states the failure and that doubt.
    pub simulation_only_failure: Option<String>,
    /// One sentence with the totals that make the verdict invalid or unknown. It needs no explanation.
    pub summary: Option<String>,
    /// How the nodes broke the protocol, if they did.
    pub breach: Option<Breach>,
    /// If the cluster made no progress, this sentence states the symptom and the cause, if one was found.
    pub stall_headline: Option<String>,
    /// If requests of a valid run timed out without any fault, this sentence says so.
    pub timeouts: Option<String>,
    /// The kinds of warning that only repeat the evidence and the stacks.
    pub covered_warnings: Vec<WarningKind>,
    /// The cause that the explanation names, such as `never-resent`.
    pub cause_name: Option<&'static str>,
    /// Whether the stacks show a thread that waits for a lock.
    pub has_lock_wait: bool,
    /// What the user should know although it does not decide the outcome, such as a node that stopped answering in a
    /// valid run on Maelstrom, or a different verdict of Eddy's.
    pub aside: Option<String>,
    /// The exchange behind a failure, and what else is known about its cause.
    pub evidence: Vec<String>,
    /// The options with which `eddy messages` prints all of that exchange.
    pub exchange_filter: Option<String>,
    /// The lines that say where the nodes waited at the end.
    pub stacks: Vec<String>,
    /// The names of the anomalies that the checkers found.
    pub anomalies: BTreeSet<String>,
    /// The warnings, which are independent of the verdict.
    pub warnings: Vec<Warning>,
    /// The text of the warnings that `--deny-warnings` treats as errors, one warning per line. These warnings make a
    /// run fail even if its verdict is valid.
    pub denied_warnings: Option<String>,
    /// Whether the run is part of a swarm. A swarm's faults are so frequent that even correct nodes may answer very few
    /// requests. In a swarm, a lack of successful operations therefore does not count as a bug.
    pub is_swarm_run: bool,
    /// Whether the run's only problem is a crash in Maelstrom's checker. The verdict is then unknown, although Eddy's
    /// checker accepts the history.
    pub is_valid_in_eddy: bool,
    /// The number of operations that clients invoked, or 0 if unknown.
    pub operations: usize,
    /// The number of crashes that were aimed at a write.
    pub aimed_crashes: usize,
    /// A sentence about each crash that fell just before a change to a file.
    pub file_crashes: Vec<String>,
    /// The number of failed operations that are correct answers of a key-value store; see [`count_mismatches`].
    pub mismatches: usize,
    /// How many requests the nodes refused.
    pub refusals: Refusals,
    /// Whether Maelstrom gave up because a node did not start or did not answer `init`.
    pub has_failed_to_start: bool,
    /// How much virtual time the run took. This is set only for runs that were simulated in memory.
    pub virtual_time: Duration,
    /// The result of the recovery check, which tests whether the cluster returns to full service after its faults end.
    /// The result is not available for Maelstrom runs, or for runs that were read from the store.
    pub recovery: Option<Recovery>,
    /// What the recovery check saw.
    pub recovery_observation: RecoveryObservation,
    /// Whether the run aborted because a node was alive but did not respond, as in an endless loop.
    pub has_hung: bool,
    /// Whether the run aborted because the nodes sent too many messages.
    pub has_flooded: bool,
    /// The value of a broadcast or a set that had the highest connected latency.
    pub slowest_value: Option<SlowestValue>,
    /// The command that replays the run.
    pub replay_command: Option<String>,
    /// The directory of the run, if it is stored.
    pub directory: Option<PathBuf>,
    /// The machine's load during a real-time run.
    pub load: Option<MachineLoad>,
}

impl RunResult {
    /// Creates a result that has only a verdict and metrics.
    pub(crate) fn from_metrics(metrics: Metrics) -> RunResult {
        RunResult {
            operations: metrics.operations,
            metrics: Some(without_misleading_latencies(metrics)),
            ..RunResult::default()
        }
    }

    /// Creates a result from the findings of the checkers and the warnings, without the evidence for them.
    pub(crate) fn from_results(
        results: &Results,
        history: &History,
        mut warnings: Vec<Warning>,
    ) -> RunResult {
        let edn = results.to_edn();
        let breach = results.breach();
        warnings.retain(|warning| {
            let decides_ending =
                warning.kind.proves_bug() || warning.kind == WarningKind::LateValues;
            decides_ending || !breach.is_some_and(|breach| breach.causes(warning))
        });
        RunResult {
            timeouts: timeout_sentence(results),
            summary: results.summary(),
            breach: breach.cloned(),
            is_valid_in_eddy: is_valid_in_eddy(&edn),
            recovery_observation: results.recovery_observation(),
            aimed_crashes: count_aimed_crashes(history),
            file_crashes: file_crashes(results, history, &warnings),
            mismatches: count_mismatches(history),
            refusals: Refusals::count(history),
            slowest_value: SlowestValue::read(&edn),
            explanation: results.explanation(),
            main_reason: results.main_reason(),
            anomalies: results.failures(),
            warnings,
            ..RunResult::from_metrics(Metrics::read(&edn, history))
        }
    }

    /// Creates the result of a run that aborted for this reason.
    pub(crate) fn aborted(reason: String) -> RunResult {
        RunResult {
            explanation: Some(reason),
            ..RunResult::default()
        }
    }

    /// Creates the result of a run that aborted with this error.
    pub(crate) fn from_failure(error: &anyhow::Error) -> RunResult {
        RunResult {
            breach: error.downcast_ref().cloned(),
            has_hung: error.is::<Hang>(),
            has_flooded: error.is::<Storm>() || error.is::<TooManyMessages>(),
            ..RunResult::aborted(format!("{error:#}"))
        }
    }

    /// Replaces the run's verdict with an ending that does not blame the program: `NotSimulated`, `HarnessError` or
    /// `Overloaded`.
    pub(crate) fn excuse(self, ending: Ending) -> RunResult {
        RunResult {
            metrics: None,
            excused_as: Some(ending),
            ..self
        }
    }

    /// Returns the metrics, or `None` if the run ended without a verdict.
    pub(crate) fn metrics(&self) -> Option<&Metrics> {
        self.metrics.as_ref()
    }

    /// Returns one line that says why the verdict is invalid, unknown or missing.
    pub(crate) fn problem(&self) -> Option<String> {
        first_statement(self.main_reason.as_ref().or(self.explanation.as_ref())?)
    }

    /// Returns whether the run is ignored because the machine was overloaded.
    pub(crate) fn is_discarded(&self) -> bool {
        self.ending() == Ending::Overloaded
    }

    /// Returns the checkers' verdict, if the run has one.
    pub(crate) fn verdict(&self) -> Option<Verdict> {
        self.metrics().map(|metrics| metrics.verdict)
    }

    /// Returns `valid`, `invalid`, `unknown` or `aborted`.
    pub(crate) fn status(&self) -> &'static str {
        self.verdict().map_or("aborted", Verdict::name)
    }

    /// Returns whether this run counts as failed in `eddy test -w WORKLOAD`, the Maelstrom-compatible command. As on
    /// Maelstrom, a run fails if its verdict is not valid. Under `--deny-warnings`, warnings also cause a failure.
    pub(crate) fn has_failed(&self) -> bool {
        self.verdict() != Some(Verdict::Valid) || self.denied_warnings.is_some()
    }

    /// Returns whether Maelstrom's verdict would hide what is wrong with this run, if anything is.
    pub(crate) fn is_finding_beyond_verdict(&self) -> bool {
        self.verdict() == Some(Verdict::Valid) || self.stall_headline.is_some()
    }

    /// Returns short labels for the ways in which the run [failed](RunResult::has_failed). If the run has anomalies,
    /// the labels are their names. Otherwise the only label is `warnings` (for denied warnings) or the run's status.
    pub(crate) fn failure_kinds(&self) -> BTreeSet<String> {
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

    /// Returns whether a checker found incorrect behavior. A lack of successful operations is not incorrect behavior.
    pub(crate) fn has_anomaly(&self) -> bool {
        ending::has_anomaly(&self.anomalies)
    }

    /// Returns the first warning that is proof of a bug, such as a warning about two leaders.
    pub(crate) fn bug_warning(&self) -> Option<&Warning> {
        if !self.has_bug() {
            return None;
        }
        // `false` sorts first. Prefer a warning that adds something to the protocol error, and then
        // one that belongs to the explained stall.
        ending::proofs(&self.warnings).min_by_key(|warning| {
            let is_unrelated_to_stall =
                self.stall_headline.is_some() && warning.kind.recovery_status().is_none();
            (self.is_covered_by_breach(warning), is_unrelated_to_stall)
        })
    }

    /// Returns whether `warning` adds nothing to the headline of a protocol error.
    pub(super) fn is_covered_by_breach(&self, warning: &Warning) -> bool {
        self.breach
            .as_ref()
            .is_some_and(|breach| breach.covers(warning))
    }

    /// Returns whether the run has a finding beyond the checkers' that a smaller run would make easier to understand.
    pub(crate) fn has_shrinkable_finding(&self) -> bool {
        self.stall_headline.is_some()
            || self
                .bug_warning()
                .is_some_and(|warning| !self.is_covered_by_breach(warning))
    }

    /// Returns the first warning of the given kind.
    pub(crate) fn warning(&self, kind: WarningKind) -> Option<&Warning> {
        self.warnings.iter().find(|warning| warning.kind == kind)
    }

    /// Returns how often a kind of warning occurred on all nodes together.
    pub(crate) fn warning_count(&self, kind: WarningKind) -> u64 {
        let warnings = self.warnings.iter().filter(|warning| warning.kind == kind);
        warnings.map(|warning| warning.count).sum()
    }

    /// Returns how the run ended.
    pub(crate) fn ending(&self) -> Ending {
        if let Some(ending) = self.excused_as {
            return ending;
        }
        let Some(metrics) = &self.metrics else {
            return Ending::of_aborted_run(&self.warnings, self.breach.as_ref());
        };
        let observations = Observations {
            verdict: metrics.verdict,
            failures: &self.anomalies,
            warnings: &self.warnings,
            recovery: self.recovery_observation,
            is_swarm_run: self.is_swarm_run,
            is_valid_in_eddy: self.is_valid_in_eddy,
            has_denied_warnings: self.denied_warnings.is_some(),
        };
        observations.ending()
    }

    /// Returns what the run says about the program.
    pub(crate) fn conclusion(&self) -> Conclusion {
        self.ending().conclusion()
    }

    /// Returns whether the nodes sent too many messages, during the history or after it.
    pub(crate) fn has_storm(&self) -> bool {
        self.has_flooded || self.warning(WarningKind::Storm).is_some()
    }

    /// Returns whether the run revealed a bug.
    pub(crate) fn has_bug(&self) -> bool {
        self.conclusion() == Conclusion::Failed
    }

    /// Returns whether the run neither passed nor revealed a bug.
    pub(crate) fn is_inconclusive(&self) -> bool {
        !matches!(self.conclusion(), Conclusion::Passed | Conclusion::Failed)
    }

    /// Says in one line what went wrong, if anything did: the reason for the verdict, a bug in a valid run, or a doubt.
    /// The [aside](RunResult::aside) follows.
    pub(crate) fn cause(&self) -> Option<String> {
        let cause = match self.conclusion() {
            Conclusion::Passed => None,
            Conclusion::Failed
                if self.verdict() == Some(Verdict::Valid) || self.breach.is_some() =>
            {
                self.bug_reason()
            }
            Conclusion::Failed => self.problem(),
            _ if self.ending() == Ending::HarnessError => self.problem(),
            _ => Some(format!("Inconclusive. {}", self.reason())),
        };
        match (cause, &self.aside) {
            (Some(cause), Some(aside)) => Some(format!("{}. {aside}", cause.trim_end_matches('.'))),
            (cause, aside) => cause.or(aside.clone()),
        }
    }

    /// Returns a one-line description of the bug that this run revealed, if any.
    pub(crate) fn bug_reason(&self) -> Option<String> {
        if !self.has_bug() {
            return None;
        }
        let reason = self.reason();
        match &self.breach {
            Some(breach) if self.ending() != Ending::DeniedWarning => {
                Some(breach.introduce(&reason))
            }
            _ => Some(reason),
        }
    }

    /// Returns the path of the run's `index.html`. If that page does not exist, returns the run's directory instead.
    /// Returns `None` if the run is not stored.
    pub(crate) fn report_path(&self) -> Option<PathBuf> {
        let directory = self.directory.clone()?;
        let page = directory.join("index.html");
        Some(if page.is_file() { page } else { directory })
    }
}

/// Returns [`RunResult::file_crashes`]. A crash after the events that explain a failure cannot have caused it, and is left out.
fn file_crashes(results: &Results, history: &History, warnings: &[Warning]) -> Vec<String> {
    let crashes = describe_file_crashes(history);
    let failed_at = results
        .diagnosis()
        .and_then(|story| story.events.iter().map(|event| event.at).max());
    let has_failed = || Ending::of(results, warnings).conclusion() == Conclusion::Failed;
    match failed_at {
        Some(failed_at) if !crashes.is_empty() && has_failed() => {
            let earlier_entries = history.iter().take_while(|entry| entry.time <= failed_at);
            describe_file_crashes(&History::new(earlier_entries.cloned()))
        }
        _ => crashes,
    }
}

/// Returns the sentence for [`RunResult::timeouts`].
fn timeout_sentence(results: &Results) -> Option<String> {
    if let Some(diagnosis) = results.timeout_diagnosis() {
        return Some(diagnosis.headline());
    }
    let timeouts = results.timeouts()?;
    let is_only_problem =
        results.verdict() == Verdict::Valid && results.stall_diagnosis().is_none();
    is_only_problem.then(|| format!("{timeouts}."))
}

/// Returns whether a failure makes further runs pointless. That is the case if the test was canceled, the
/// program cannot be simulated, or the machine has run out of resources.
pub(crate) fn is_fatal_to_all_runs(failure: &anyhow::Error) -> bool {
    let resource_errors = [Errno::MFILE, Errno::NFILE, Errno::NOSPC, Errno::AGAIN];
    let lacks_resources = failure
        .chain()
        .filter_map(|cause| Errno::from_io_error(cause.downcast_ref()?))
        .any(|errno| resource_errors.contains(&errno));
    failure.is::<Interrupted>() || failure.is::<CannotSimulate>() || lacks_resources
}

/// Counts the operations of a key-value workload that failed because a compare-and-set found another value, or because
/// a key did not exist yet. Such failures lower the fraction of successful operations although they are correct.
pub(crate) fn count_mismatches(history: &History) -> usize {
    // Without compare-and-set, the workload is one whose reads must not fail, such as a counter.
    if !history.iter().any(|operation| &*operation.f == "cas") {
        return 0;
    }
    history
        .iter()
        .filter(|operation| is_mismatch(operation))
        .count()
}

fn is_mismatch(operation: &Operation) -> bool {
    if operation.kind != Kind::Fail {
        return false;
    }
    let error = operation.error.as_deref().and_then(Value::as_seq);
    let error_name = error.and_then(|parts| parts.first()?.as_keyword());
    match &*operation.f {
        "cas" => matches!(
            error_name,
            Some("precondition-failed" | "key-does-not-exist")
        ),
        "read" => error_name == Some("key-does-not-exist"),
        _ => false,
    }
}

/// Returns whether a run's results have only one problem: Maelstrom's checker crashes on a history that Eddy's checker
/// accepts.
pub(crate) fn is_valid_in_eddy(results: &Value) -> bool {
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

/// Returns the first line of `text`, joined with any indented lines that continue it.
pub(crate) fn first_statement(text: &str) -> Option<String> {
    let mut lines = text.lines().skip_while(|line| line.trim().is_empty());
    let mut statement = lines.next()?.trim().to_owned();
    for line in lines.take_while(|line| line.starts_with(' ')) {
        statement = statement + " " + line.trim();
    }
    Some(cut_off(&statement, QUOTE_CHARS_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn maelstrom_checker_crash_is_a_bug_only_if_another_check_fails() {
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
                ..RunResult::from_metrics(Metrics::read(&results, &Default::default()))
            };
            assert_eq!(run.has_bug(), is_bug, "{:?}", run.ending());
        }
    }

    #[test]
    fn only_ordinary_answers_of_a_key_value_store_are_mismatches() {
        let count = |failures: &[(&str, &str)]| {
            let lines = failures.iter().map(|(f, error)| {
                format!(
                    "{{:type :invoke, :process 0, :f :{f}}}\n{{:type :fail, :process 0, :f :{f}, :error [:{error} nil]}}\n"
                )
            });
            count_mismatches(&crate::history::read_edn(&String::from_iter(lines)).unwrap())
        };
        let missing_key = ("read", "key-does-not-exist");
        let unavailable = ("cas", "temporarily-unavailable");
        assert_eq!(
            count(&[("cas", "precondition-failed"), missing_key, unavailable]),
            2
        );
        assert_eq!(count(&[missing_key]), 0);
    }

    #[test]
    fn first_statement_includes_continuation_lines() {
        let text = "a read may show 5, but\n  4 was read\navailability: too low";
        let expected = "a read may show 5, but 4 was read";
        assert_eq!(first_statement(text).as_deref(), Some(expected));
    }
}
