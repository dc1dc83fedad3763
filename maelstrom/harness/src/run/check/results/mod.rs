//! The combined results of a run: every checker's verdict, and the overall verdict.

mod layout;
mod summary;

use std::any::Any;
use std::collections::BTreeSet;
use std::fmt;
use std::rc::Rc;
use std::time::Duration;

use super::availability::{self, AvailabilityAnalysis};
use super::evidence::{self, EvidenceAnalysis};
use super::exceptions::{self, ExceptionsAnalysis};
use super::exchange::Exchange;
use super::explanation::Explanation;
use super::guard::catch_panic;
use super::nodes::{ClientNames, add_node_names};
use super::service::Service;
use super::staleness::{self, Staleness};
use super::stats::{self, StatsAnalysis};
use super::{
    AbortCause, Analysis, Breach, Contradiction, Finding, PassRules, Timeouts, VALID_IN_EDDY,
    Verdict,
};
use crate::cluster::trace::{LogLine, adversary_moves};
use crate::edn::{InOrder, Value};
use crate::history::History;
use crate::run::check::lookup::anomalies;
use crate::run::warning::RecoveryObservation;
use crate::run::workload::{Settings, Workload};

/// The keys of the results map, in Maelstrom's order. Any keys that are not listed here come after the listed keys. The
/// map ends with `workload` and the verdict.
const KEY_ORDER: &[&str] = &[
    "perf",
    "timeline",
    "exceptions",
    "stats",
    "availability",
    "net",
    "evidence",
];

/// Why the `stats` checker rejects a short run on registers, even if the nodes are correct.
const NO_WRITES: &str = "the clients sent no write, so even a correct program has no key to read or compare. \
                         Raise --rate or --time-limit.";

/// The results of a run.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Results {
    workload: Rc<dyn Analysis>,
    /// How long writes stayed invisible. It does not count toward the verdict.
    staleness: Staleness,
    stats: StatsAnalysis,
    availability: AvailabilityAnalysis,
    /// Whether the nodes answered every request, but the clients happened to send no `write`, which the workload has.
    lacks_writes: bool,
    /// The errors that made the run miss its required availability, in words.
    availability_errors: Option<String>,
    exceptions: ExceptionsAnalysis,
    timeouts: Option<Timeouts>,
    /// The result of checking that the history contains enough evidence for a meaningful verdict.
    evidence: EvidenceAnalysis,
    /// Extra sentences about the causes of a failure. They are printed after the checkers' reports.
    extra_sentences: Vec<String>,
    /// How the nodes broke the protocol, if they did.
    pub(crate) breach: Option<Breach>,
    /// The *diagnosis*, which explains the run's anomaly in terms of the recorded messages and faults. `None` if there
    /// is no diagnosis.
    pub(crate) diagnosis: Option<Explanation>,
    /// Whether the run has been explained, which happens only once.
    pub(crate) is_explained: bool,
    /// What the record of a failed run shows, and that of a healthy run would not.
    pub(crate) facts: Vec<String>,
    /// Whether one of the facts is that a node never answered another node.
    pub(crate) has_ignored_peer: bool,
    /// Whether `diagnosis` explains why the cluster made no progress, rather than an anomaly.
    pub(crate) is_stall_diagnosis: bool,
    /// The exchange behind the failure. It is empty if the run did not fail.
    pub(crate) exchange: Exchange,
    /// The client name (such as `c7`) of each process, if the message log provides the names.
    clients: ClientNames,
    /// Lines of text that compare the run's metrics with the test's performance targets.
    targets: Vec<String>,
    /// The settings of the run, which map processes to nodes.
    settings: Settings,
    /// Additional results maps, each with its key. These results are not derived from the history.
    attached: Vec<(String, Value)>,
    /// The time at which the run was interrupted, if it was.
    interrupted_at: Option<Duration>,
    /// Why the run ended early, if that was not the user's wish.
    abort: Option<(AbortCause, String)>,
    /// The verdict that replaces those of the checkers, and the sentence that says why.
    adopted: Option<(Verdict, String)>,
    /// What the recovery check saw after the history. It does not count toward the verdict.
    recovery_observation: RecoveryObservation,
    service: Service,
    /// The rules by which the run ends. They do not count toward the verdict.
    rules: PassRules,
}

/// Checks a finished history. `net` holds the network's statistics, if there are any.
///
/// If the history is not [well-formed](History::well_formed), the workload's checker does not run, and the verdict is
/// unknown.
pub fn check(
    history: &History,
    workload: &dyn Workload,
    settings: &Settings,
    net: Option<Value>,
) -> Results {
    let mut stats = stats::check(history);
    // The *adversary* is a nemesis that can make even a correct cluster unavailable most of the time. If it was active,
    // the `stats` checker requires only one successful operation in the whole run.
    if !adversary_moves(history).is_empty() {
        stats = stats.accepting_any_success();
    }
    let lacks_writes = workload.functions().contains(&"write")
        && !stats.by_f.contains_key("write")
        && stats.overall.info == 0;
    let availability = availability::check(history, settings.availability);
    let availability_errors = if availability.verdict() == Verdict::Invalid {
        availability::describe_errors(history)
    } else {
        None
    };
    let mut results = Results {
        workload: check_workload(history, workload, settings),
        staleness: staleness::measure_on(history, workload, settings),
        stats,
        lacks_writes,
        availability,
        availability_errors,
        exceptions: exceptions::check(history),
        timeouts: Timeouts::find(history),
        evidence: evidence::check(history, workload),
        extra_sentences: Vec::new(),
        breach: None,
        diagnosis: None,
        is_explained: false,
        facts: Vec::new(),
        has_ignored_peer: false,
        is_stall_diagnosis: false,
        exchange: Exchange::default(),
        clients: ClientNames::new(),
        targets: Vec::new(),
        settings: settings.clone(),
        attached: Vec::new(),
        interrupted_at: None,
        abort: None,
        adopted: None,
        recovery_observation: RecoveryObservation::Skipped,
        service: Service::of(history),
        rules: PassRules::default(),
    };
    if let Some(net) = net {
        results.attach("net", net);
    }
    results
}

/// Runs the workload's checker. A malformed history or a panic yields the analysis of that error.
fn check_workload(
    history: &History,
    workload: &dyn Workload,
    settings: &Settings,
) -> Rc<dyn Analysis> {
    if let Err(error) = history.well_formed() {
        return Rc::new(error);
    }
    match catch_panic(|| workload.check(history, settings)) {
        Ok(analysis) => Rc::from(analysis),
        Err(error) => Rc::new(error),
    }
}

/// Returns the sort key for an entry of the results map. See `KEY_ORDER`.
fn rank_of_key(key: &str) -> usize {
    if key == "workload" {
        return usize::MAX;
    }
    KEY_ORDER
        .iter()
        .position(|name| *name == key)
        .unwrap_or(KEY_ORDER.len())
}

/// Joins the parts that are present with line breaks. Returns `None` if there are none.
fn join_lines(parts: impl IntoIterator<Item = Option<String>>) -> Option<String> {
    parts
        .into_iter()
        .flatten()
        .reduce(|all, part| all + "\n" + &part)
}

impl Results {
    /// Adds a results map that was computed elsewhere. `key` is a name such as `perf` or `timeline`, and any earlier
    /// map with that key is replaced. The map's `:valid?` entry counts toward the verdict.
    #[doc(hidden)]
    pub fn attach(&mut self, key: &str, results: Value) {
        self.attached.retain(|(name, _)| name != key);
        self.attached.push((key.to_owned(), results));
    }

    /// Returns what the recovery check saw after the history.
    #[doc(hidden)]
    pub fn recovery_observation(&self) -> RecoveryObservation {
        self.recovery_observation
    }

    /// Returns whether a correct program could have served as few requests. After a disruption, only the recovery check
    /// can show that. Nothing excuses a run that misses the availability that its test requires.
    pub(crate) fn has_acceptable_service(&self) -> bool {
        let is_whole_run = self.abort.is_none() && self.adopted.is_none();
        is_whole_run
            && self.availability.verdict() != Verdict::Invalid
            && match self.service {
                Service::Complete => true,
                Service::Disrupted => self.recovery_observation != RecoveryObservation::Skipped,
                Service::Lacking => false,
            }
    }

    /// Adds what decides the run's ending besides the checkers and the warnings.
    pub(crate) fn observe(&mut self, recovery: RecoveryObservation, rules: PassRules) {
        self.recovery_observation = recovery;
        self.rules = rules;
    }

    pub(crate) fn rules(&self) -> PassRules {
        self.rules
    }

    /// Records that the run was interrupted at time `at`. The verdict is then `invalid` if a checker [proves an
    /// anomaly](Analysis::proves_anomaly) from the partial history, and `unknown` otherwise.
    #[doc(hidden)]
    pub fn interrupt(&mut self, at: Duration) {
        self.interrupted_at = Some(at);
        // The writes may still have been in flight.
        if let Staleness::NeverSeen(_) = self.staleness {
            self.staleness = Staleness::Unknown;
        }
    }

    /// Like [`interrupt`](Results::interrupt), for a run that aborted. `error`, such as the report of a crash, precedes
    /// all other explanations.
    pub(crate) fn abort(&mut self, at: Duration, cause: AbortCause, error: &anyhow::Error) {
        self.interrupt(at);
        self.abort = Some((cause, format!("{error:#}")));
        self.breach = error.downcast_ref().cloned();
    }

    /// Replaces the verdict with that of Maelstrom, which saw more of the run. `note` replaces the checkers' findings.
    pub(crate) fn adopt_verdict(&mut self, verdict: Verdict, note: String) {
        self.interrupted_at = None;
        self.breach = None;
        self.adopted = Some((verdict, note));
    }

    /// Returns why the verdict is Maelstrom's, if it is.
    #[doc(hidden)]
    pub fn adoption_note(&self) -> Option<&str> {
        self.adopted.as_ref().map(|(_, note)| note.as_str())
    }

    /// Returns the report of the error that aborted the run, if one did.
    #[doc(hidden)]
    pub fn abort_reason(&self) -> Option<&str> {
        self.abort.as_ref().map(|(_, reason)| reason.as_str())
    }

    pub(crate) fn abort_cause(&self) -> Option<AbortCause> {
        self.abort.as_ref().map(|(cause, _)| *cause)
    }

    /// Returns whether the run was [interrupted](Results::interrupt).
    pub fn is_interrupted(&self) -> bool {
        self.interrupted_at.is_some()
    }

    /// Appends sentences to the checkers' reports. Use this for information that no checker has, such as the list of
    /// nodes that received a lost value. The sentences are ignored if the run was interrupted and no anomaly was
    /// proven.
    pub(crate) fn explain_further(&mut self, sentences: Option<String>) {
        if self.uses_workload_findings()
            && let Some(sentences) = sentences
        {
            self.extra_sentences.push(sentences);
        }
    }

    /// Returns whether a checker's verdict and findings are used. In an interrupted run, they are used only if they
    /// prove an anomaly.
    fn uses_findings_of(&self, analysis: &dyn Analysis) -> bool {
        self.adopted.is_none() && (!self.is_interrupted() || analysis.proves_anomaly())
    }

    /// Returns whether the findings of the workload's checker are used. In an interrupted run, they are used only if
    /// they prove an anomaly.
    pub(crate) fn uses_workload_findings(&self) -> bool {
        self.uses_findings_of(&*self.workload)
    }

    /// Returns whether the workload's checker found an anomaly. The verdict is then invalid, or unknown if Maelstrom's
    /// checker crashes on the history.
    #[doc(hidden)]
    pub fn has_workload_anomaly(&self) -> bool {
        match self.workload.verdict() {
            Verdict::Valid => false,
            Verdict::Invalid => true,
            Verdict::Unknown => {
                self.workload.to_edn().get(VALID_IN_EDDY) == Some(&Value::Bool(false))
            }
        }
    }

    /// Sets the client name of each process, as it appears in the messages.
    pub(crate) fn set_client_names(&mut self, clients: ClientNames) {
        self.clients = clients;
    }

    /// Sets the lines of text that compare the run's metrics with the test's performance targets.
    #[doc(hidden)]
    pub fn set_targets(&mut self, targets: Vec<String>) {
        self.targets = targets;
    }

    /// Returns the lines of text that compare the run's metrics with the test's performance targets.
    #[doc(hidden)]
    pub fn targets(&self) -> &[String] {
        &self.targets
    }

    /// Returns the diagnosis of the run's anomaly as structured data, if there is a diagnosis. To get the diagnosis as
    /// text, followed by the checkers' reports, call `explanation`.
    #[doc(hidden)]
    pub fn diagnosis(&self) -> Option<&Explanation> {
        self.diagnosis.as_ref()
    }

    /// Returns the operations that timed out without any fault. They do not affect the verdict.
    #[doc(hidden)]
    pub fn timeouts(&self) -> Option<&Timeouts> {
        self.timeouts.as_ref()
    }

    /// Returns the kind of cause that the diagnosis names.
    pub(crate) fn cause_name(&self) -> Option<&'static str> {
        self.diagnosis.as_ref()?.cause_name
    }

    /// Returns the lines that say what is unusual in the messages and states of a failed run, such as requests that were
    /// never answered. There are none if the cause is known.
    #[doc(hidden)]
    pub fn facts(&self) -> &[String] {
        match self.cause_name() {
            Some(_) => &[],
            None => &self.facts,
        }
    }

    /// Returns how the nodes broke the protocol, if they did.
    #[doc(hidden)]
    pub fn breach(&self) -> Option<&Breach> {
        self.breach.as_ref()
    }

    /// Returns whether the nodes broke the protocol in a way that explains all other findings.
    #[doc(hidden)]
    pub fn is_explained_by_breach(&self) -> bool {
        self.breach().is_some_and(|breach| breach.explains_run)
    }

    /// Returns the headline of the breach, unless the history is valid or the report of an abort has it already.
    fn breach_of_verdict(&self) -> Option<String> {
        if self.abort.is_some() {
            return None;
        }
        let breach = self.breach()?;
        (self.verdict() != Verdict::Valid).then(|| breach.headline.clone())
    }

    /// Returns the diagnosis, unless it explains a stall after a valid history.
    fn diagnosis_of_verdict(&self) -> Option<&Explanation> {
        let diagnosis = self.diagnosis.as_ref()?;
        (self.verdict() != Verdict::Valid).then_some(diagnosis)
    }

    /// Returns the exchange behind the run's failure.
    #[doc(hidden)]
    pub fn exchange(&self) -> &Exchange {
        &self.exchange
    }

    /// Returns the log lines of that exchange.
    #[doc(hidden)]
    pub fn log_excerpt(&self) -> &[LogLine] {
        &self.exchange.log
    }

    /// Returns the verdict of the run. For an uninterrupted run, this is normally the worst verdict of any checker.
    pub fn verdict(&self) -> Verdict {
        if let Some((verdict, _)) = self.adopted {
            return verdict;
        }
        // If Maelstrom's whole analysis would crash on this history, the verdict is unknown, regardless of the other
        // checkers.
        if self.workload.aborts_run() {
            return Verdict::Unknown;
        }
        if self.is_interrupted() {
            let mut sections = self.sections().into_iter();
            return if sections.any(|(_, analysis)| analysis.proves_anomaly()) {
                Verdict::Invalid
            } else {
                Verdict::Unknown
            };
        }
        let attached = self
            .attached
            .iter()
            .map(|(_, results)| Verdict::of_results(results));
        let checker_verdicts = self.sections().map(|(_, analysis)| analysis.verdict());
        attached.chain(checker_verdicts).max().unwrap_or_default()
    }

    /// Returns the settings of the run.
    pub(crate) fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Returns the workload's analysis.
    pub fn workload(&self) -> &dyn Analysis {
        &*self.workload
    }

    /// Downcasts the workload's analysis. Returns `None` if it has a different type, such as the
    /// [`CheckerError`](super::CheckerError) of a failed checker.
    pub fn workload_as<A: Analysis>(&self) -> Option<&A> {
        (self.workload() as &dyn Any).downcast_ref()
    }

    pub(crate) fn staleness(&self) -> &Staleness {
        &self.staleness
    }

    /// Returns the operation counts by outcome.
    pub fn stats(&self) -> &StatsAnalysis {
        &self.stats
    }

    /// Returns the availability analysis, which includes the fraction of operations that completed with `ok`.
    pub fn availability(&self) -> &AvailabilityAnalysis {
        &self.availability
    }

    /// Returns the operations that ended in an exception.
    pub fn exceptions(&self) -> &ExceptionsAnalysis {
        &self.exceptions
    }

    /// Returns the results map that was attached under `key`. For example, the key `net` gives the network's
    /// statistics.
    #[doc(hidden)]
    pub fn attached(&self, key: &str) -> Option<&Value> {
        let entry = self.attached.iter().find(|(name, _)| name == key);
        entry.map(|(_, results)| results)
    }

    /// Returns each checker's analysis, paired with its key in the results map.
    fn sections(&self) -> [(&'static str, &dyn Analysis); 5] {
        [
            ("workload", &*self.workload),
            ("stats", &self.stats),
            ("availability", &self.availability),
            ("exceptions", &self.exceptions),
            ("evidence", &self.evidence),
        ]
    }

    /// Returns the results map. To get the text of `results.edn`, which has the keys in Maelstrom's order, use
    /// `format!("{results:#}")` instead.
    pub fn to_edn(&self) -> Value {
        Value::map(self.entries())
    }

    /// Returns the entries of the results map, in Maelstrom's order.
    fn entries(&self) -> Vec<(&str, Value)> {
        let checker_entries = self.sections().map(|(key, analysis)| {
            let mut results = analysis.to_edn();
            if !self.uses_findings_of(analysis)
                && analysis.verdict() == Verdict::Invalid
                && let Value::Map(entries) = &mut results
            {
                entries.insert(Value::keyword("valid?"), Verdict::Unknown.to_edn());
            }
            if key == "workload"
                && let Value::Map(entries) = &mut results
            {
                for (name, value) in self.staleness.entries() {
                    entries.insert(Value::keyword(name), value);
                }
            }
            (key, results)
        });
        let attached = self
            .attached
            .iter()
            .map(|(key, results)| (key.as_str(), results.clone()));
        let mut entries: Vec<_> = checker_entries.into_iter().chain(attached).collect();
        entries.sort_by_key(|(key, _)| rank_of_key(key));
        if self.is_interrupted() {
            entries.push(("interrupted", true.into()));
        }
        entries.push(("valid?", self.verdict().to_edn()));
        entries
    }

    /// Returns the results map in the format of `results.json`.
    pub fn to_json(&self) -> serde_json::Value {
        self.to_edn().to_plain_json()
    }

    /// Explains why the verdict is not `valid`. The text starts with a protocol error and the one-sentence diagnosis,
    /// if there are any, followed by the checkers' reports. Returns `None` for a valid run.
    pub fn explanation(&self) -> Option<String> {
        let headline = self.diagnosis_of_verdict().map(Explanation::headline);
        join_lines([
            self.abort_reason().map(str::to_owned),
            self.breach_of_verdict(),
            headline,
            self.reasons(),
        ])
    }

    /// Returns the checkers' reports, with the most likely cause first. Where a report mentions a client, the text also
    /// names that client's node. If the run was interrupted, the last line says so. Returns `None` if there is nothing
    /// to report.
    #[doc(hidden)]
    pub fn reasons(&self) -> Option<String> {
        join_lines([self.reasons_so_far(), self.describe_interruption()])
    }

    /// Returns the line about the run's interruption. An aborted run has none.
    fn describe_interruption(&self) -> Option<String> {
        if self.abort.is_some() {
            return None;
        }
        let at = self.interrupted_at?.as_secs_f64();
        Some(match self.verdict() {
            Verdict::Invalid => format!("interrupted after {at:.1} s"),
            _ => format!(
                "interrupted after {at:.1} s: the history so far proves no anomaly, and missing values may still have been in flight"
            ),
        })
    }

    /// Returns the same text as `reasons`, without the line about an interruption. Use this for a run that is still in
    /// progress.
    #[doc(hidden)]
    pub fn reasons_so_far(&self) -> Option<String> {
        if let Some(note) = self.adoption_note() {
            return Some(note.to_owned());
        }
        let mut parts: Vec<String> = self
            .reports()
            .map(|(key, text)| format!("{key}: {text}"))
            .collect();
        // If only other checkers failed, state that the workload is valid. This keeps users from mistaking the failure
        // for an anomaly.
        let is_not_valid =
            |(_, analysis): &(_, &dyn Analysis)| analysis.verdict() != Verdict::Valid;
        let only_other_checkers_failed = self.workload.verdict() == Verdict::Valid
            && !self.is_interrupted()
            && self.sections().iter().any(is_not_valid);
        if only_other_checkers_failed {
            parts.push("workload: valid; its checker found no anomaly".to_owned());
        }
        parts.extend(self.extra_sentences.iter().cloned());
        (!parts.is_empty())
            .then(|| add_node_names(&parts.join("\n"), &self.settings, &self.clients))
    }

    /// Returns the main reason for the verdict: a protocol error that explains it, the diagnosis, or else the first checker's report.
    #[doc(hidden)]
    pub fn main_reason(&self) -> Option<String> {
        if self.is_explained_by_breach() {
            return self.breach_of_verdict();
        }
        if let Some(diagnosis) = self.diagnosis_of_verdict() {
            return Some(diagnosis.headline());
        }
        let text = match self.reports().next()? {
            // These reports do not name their subject.
            (key @ ("availability" | "exceptions"), text) => format!("{key}: {text}"),
            (_, text) => text,
        };
        Some(add_node_names(&text, &self.settings, &self.clients))
    }

    /// Returns the key and the explanation of each checker that has one, with the most likely cause first.
    fn reports(&self) -> impl Iterator<Item = (&'static str, String)> {
        let mut sections = self.sections();
        // The `stats` checker reports each request type that never succeeded. If there is no better explanation, such
        // requests are the likely cause of the workload's failure, so put the `stats` report first.
        if !self.workload.proves_anomaly()
            && !self.workload.aborts_run()
            && self.diagnosis.is_none()
        {
            sections.sort_by_key(|(key, _)| *key != "stats");
        }
        sections
            .into_iter()
            .filter(|(_, analysis)| self.uses_findings_of(*analysis))
            .filter_map(|(key, analysis)| Some((key, analysis.explanation()?)))
            .map(|(key, text)| match (key, &self.availability_errors) {
                ("availability", Some(errors)) => (key, format!("{text}. Errors: {errors}")),
                ("stats", _) if self.lacks_writes => (key, format!("{NO_WRITES}\n{text}")),
                _ => (key, text),
            })
    }

    /// Returns the *remarks* of the workload's checker: notes for the user that apply regardless of the verdict.
    pub fn remarks(&self) -> Vec<String> {
        self.workload.remarks()
    }

    /// Returns the names of the anomalies that the workload's checker found. If there are none, returns the names of
    /// the checkers whose verdict is `invalid`. The set is empty if the run is valid.
    pub fn failures(&self) -> BTreeSet<String> {
        let failures = self.workload_failures();
        if !failures.is_empty() || self.verdict() != Verdict::Invalid {
            return failures;
        }
        let invalid_sections = self.sections().into_iter().filter(|(_, analysis)| {
            analysis.verdict() == Verdict::Invalid && self.uses_findings_of(*analysis)
        });
        invalid_sections.map(|(key, _)| key.to_owned()).collect()
    }

    /// Returns the names of the anomalies that the workload's checker found. If the anomalies have no names, the set
    /// contains only the string `"invalid"`. The set is empty if the checker found no anomaly.
    pub fn workload_failures(&self) -> BTreeSet<String> {
        let analysis = self.workload();
        if !self.has_workload_anomaly() || !self.uses_findings_of(analysis) {
            return BTreeSet::new();
        }
        let mut names: BTreeSet<String> = analysis
            .findings()
            .into_iter()
            .map(|finding| finding.anomaly)
            .collect();
        names.extend(anomalies(&analysis.to_edn()));
        if names.is_empty() {
            ["invalid".to_owned()].into()
        } else {
            names
        }
    }

    /// Returns the findings of the workload's checker, in order of importance. Where a finding mentions a client, its
    /// text also names that client's node.
    pub fn findings(&self) -> Vec<Finding> {
        self.with_node_names(self.workload.findings(), |finding| &mut finding.text)
    }

    /// Returns the counterexamples that the workload's checker found. Each is a set of operations whose results
    /// contradict each other.
    pub fn contradictions(&self) -> Vec<Contradiction> {
        self.with_node_names(self.workload.contradictions(), |contradiction| {
            &mut contradiction.text
        })
    }

    /// Adds node names to the text of each item in `items`. Returns an empty list if the run was interrupted and the
    /// workload's checker proved no anomaly.
    fn with_node_names<T>(&self, mut items: Vec<T>, text_of: fn(&mut T) -> &mut String) -> Vec<T> {
        if !self.uses_workload_findings() {
            return Vec::new();
        }
        for text in items.iter_mut().map(text_of) {
            *text = add_node_names(text, &self.settings, &self.clients);
        }
        items
    }

    /// Returns a short term, such as `never-ok`, for each of this run's problems. Users can look up these terms in the
    /// anomaly reference in Eddy's documentation.
    #[doc(hidden)]
    pub fn terms(&self) -> Vec<String> {
        let mut terms: Vec<String> = self
            .findings()
            .into_iter()
            .map(|finding| finding.anomaly)
            .collect();
        if self.adopted.is_some() {
            return terms;
        }
        for (key, analysis) in self.sections() {
            let term = match key {
                "workload" if !self.has_workload_anomaly() => "no-stable-value",
                "stats" => "never-ok",
                "availability" => "availability",
                "evidence" => "no-evidence",
                _ => continue,
            };
            let has_problem = match analysis.verdict() {
                Verdict::Valid => false,
                Verdict::Unknown => true,
                Verdict::Invalid => key != "workload",
            };
            if has_problem {
                terms.push(term.to_owned());
            }
        }
        terms
    }
}

impl fmt::Display for Results {
    /// Writes the results map as EDN on one line. The alternate format (`{:#}`) uses Maelstrom's key order and line
    /// breaks.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if f.alternate() {
            InOrder(self.entries()).write(&layout::MAELSTROM_LAYOUT, f)
        } else {
            InOrder(self.entries()).fmt(f)
        }
    }
}

#[cfg(test)]
mod tests;
