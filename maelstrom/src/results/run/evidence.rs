//! What explains a run's ending. None of it decides the ending.

use std::sync::Arc;

use eddy_harness::analysis::ending::{Conclusion, proofs};
use eddy_harness::analysis::explanation::{self, Explanation};
use eddy_harness::nemesis::describe_file_crashes;
use eddy_harness::run::warning::{Warning, WarningKind};
use eddy_harness::tools::stacks::Stacks;
use eddy_inspect::traffic::Traffic;

use crate::check::{Results, Verdict};
use crate::history::History;
use crate::results::SlowestValue;
use crate::simulation::Run;

/// The explanation of a run. A stored run has only some of it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Evidence {
    /// One sentence with the totals that make the verdict invalid or unknown.
    pub summary: Option<String>,
    /// If the cluster made no progress, this sentence states the symptom and the cause, if one was found.
    pub stall_headline: Option<String>,
    /// If requests of a valid run timed out without any fault, this sentence says so.
    pub timeouts: Option<String>,
    /// What the user should know although it does not decide the outcome, such as a node that stopped answering in a
    /// valid run on Maelstrom, or a different verdict of Eddy's.
    pub aside: Option<String>,
    /// The cause that the explanation names, such as `never-resent`.
    pub cause_name: Option<&'static str>,
    /// Whether that cause accounts for the whole anomaly.
    pub has_complete_cause: bool,
    /// The exchange behind a failure, and what else is known about its cause.
    pub lines: Vec<String>,
    /// The options with which `eddy messages` prints all of that exchange.
    pub exchange_filter: Option<String>,
    /// The lines that say where the nodes waited at the end.
    pub stacks: Vec<String>,
    /// Whether the stacks show a thread that waits for a lock.
    pub has_lock_wait: bool,
    /// The kinds of warning that only repeat the lines and the stacks.
    pub covered_warnings: Vec<WarningKind>,
    /// A sentence about each crash that fell just before a change to a file.
    pub file_crashes: Vec<String>,
    /// The write that had the highest connected latency.
    pub slowest_value: Option<SlowestValue>,
    /// Where the messages went, if the run has missed one of Fly.io's limits.
    pub traffic: Option<Arc<Traffic>>,
}

impl Evidence {
    /// Collects the evidence of a run.
    pub(super) fn of(run: &Run, slowest_value: Option<SlowestValue>) -> Evidence {
        let results = run.results();
        let warnings = run.warnings();
        let stacks = run.stacks();
        let stall = results.stall_diagnosis();
        let cause_name = results
            .diagnosis()
            .and_then(|diagnosis| diagnosis.cause_name);
        let mut lines = Vec::from_iter(unstated_cause(run));
        lines.extend(evidence_lines(results, stacks));
        lines.extend(stacks.note());
        // A warning that proves a bug may say the same as a checker's remark, and matters more.
        if proofs(warnings).next().is_none() {
            let remarks = results.remarks().into_iter();
            lines.extend(remarks.map(|remark| format!("warning: {remark}")));
        }
        Evidence {
            summary: results.summary(),
            stall_headline: stall.map(Explanation::headline),
            timeouts: timeout_sentence(results),
            aside: None,
            cause_name,
            has_complete_cause: results.diagnosis().is_some_and(Explanation::is_complete),
            lines,
            exchange_filter: results.exchange().filter(),
            stacks: results.stack_lines(stacks),
            has_lock_wait: stacks.has_lock_wait(),
            covered_warnings: results.covered_warnings(stacks),
            file_crashes: file_crashes(run),
            slowest_value,
            traffic: None,
        }
    }
}

/// Returns the cause of a request that hung in a valid run, which no other line states.
pub(super) fn unstated_cause(run: &Run) -> Option<String> {
    let results = run.results();
    let diagnosis = results.diagnosis()?;
    let is_unstated = results.verdict() == Verdict::Valid
        && results.stall_diagnosis().is_none()
        && explained_warning(results, run.warnings()).is_none()
        && diagnosis.cause_name.is_some();
    is_unstated.then(|| diagnosis.headline())
}

/// Returns the warnings to show. The one that the diagnosis explains gets its cause, and the notes that merely follow
/// from a protocol error are left out.
pub(super) fn shown_warnings(results: &Results, warnings: &[Warning]) -> Vec<Warning> {
    let mut shown = warnings.to_vec();
    if let Some((index, cause)) = explained_warning(results, warnings) {
        shown[index].first += &format!(": {cause}");
    }
    shown.retain(|warning| {
        let decides_ending = warning.kind.proves_bug() || warning.kind == WarningKind::LateValues;
        decides_ending
            || !results
                .breach()
                .is_some_and(|breach| breach.causes(warning))
    });
    shown
}

/// Returns the index of the warning that the diagnosis explains, and its cause.
fn explained_warning<'a>(results: &'a Results, warnings: &[Warning]) -> Option<(usize, &'a str)> {
    let diagnosis = results.diagnosis()?;
    let index = warnings
        .iter()
        .position(|warning| warning.kind.name() == diagnosis.anomaly)?;
    Some((index, diagnosis.cause.as_deref()?))
}

/// Returns the exchange, the outcome of any replays, and the facts. If there are stacks to show,
/// the remark that no cause was found is omitted.
pub(crate) fn evidence_lines(results: &Results, stacks: &Stacks) -> Vec<String> {
    let mut lines = results.event_lines();
    if let Some(diagnosis) = results.diagnosis()
        && (diagnosis.evidence != Some(explanation::Support::NoCause) || stacks.lines().is_empty())
    {
        lines.extend(diagnosis.replay_summary());
    }
    lines.extend_from_slice(results.facts());
    if let Some(timeouts) = results.timeouts_beside_failure() {
        lines.push(format!("{timeouts}."));
    }
    lines
}

/// Returns [`Evidence::file_crashes`]. A crash after the events that explain a failure cannot have caused it, and is left out.
fn file_crashes(run: &Run) -> Vec<String> {
    let history = run.history();
    let crashes = describe_file_crashes(history);
    let failed_at = run
        .results()
        .diagnosis()
        .and_then(|story| story.events.iter().map(|event| event.at).max());
    let has_failed = || run.ending().conclusion() == Conclusion::Failed;
    match failed_at {
        Some(failed_at) if !crashes.is_empty() && has_failed() => {
            let earlier_entries = history.iter().take_while(|entry| entry.time <= failed_at);
            describe_file_crashes(&History::new(earlier_entries.cloned()))
        }
        _ => crashes,
    }
}

/// Returns the sentence for [`Evidence::timeouts`].
fn timeout_sentence(results: &Results) -> Option<String> {
    if let Some(diagnosis) = results.timeout_diagnosis() {
        return Some(diagnosis.headline());
    }
    let timeouts = results.timeouts()?;
    let is_only_problem =
        results.verdict() == Verdict::Valid && results.stall_diagnosis().is_none();
    is_only_problem.then(|| format!("{timeouts}."))
}
