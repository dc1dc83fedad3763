//! The combined results of a run: every checker's verdict, and the overall verdict.

mod layout;

use std::any::Any;
use std::collections::BTreeSet;
use std::fmt;
use std::rc::Rc;
use std::time::Duration;

use super::availability::{self, AvailabilityAnalysis};
use super::evidence::{self, EvidenceAnalysis};
use super::exceptions::{self, ExceptionsAnalysis};
use super::explanation::Explanation;
use super::guard::catch_panic;
use super::nodes::{ClientNames, add_node_names};
use super::stats::{self, StatsAnalysis};
use super::{Analysis, Contradiction, Finding, Verdict};
use crate::edn::{InOrder, Value};
use crate::history::History;
use crate::store::anomalies;
use crate::trace::{LogLine, adversary_moves};
use crate::workload::{Settings, Workload};

/// The keys of the results map, in Maelstrom's order. Unlisted keys come next, followed by `workload` and the verdict.
const KEY_ORDER: &str = "perf timeline exceptions stats availability net evidence";

/// The results of a run.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Results {
    workload: Rc<dyn Analysis>,
    stats: StatsAnalysis,
    availability: AvailabilityAnalysis,
    exceptions: ExceptionsAnalysis,
    evidence: EvidenceAnalysis,
    /// Additional sentences about the causes, added after the checkers have run.
    extra_sentences: Vec<String>,
    /// The diagnosis of the anomaly, derived from the run's recorded messages and faults. `None` if none was derived.
    pub(crate) diagnosis: Option<Explanation>,
    /// Whether that diagnosis was tested by replaying the run. If so, deriving it again from the recorded data alone
    /// would lose information.
    pub(crate) is_explanation_tested: bool,
    /// The last log lines before the failure, from the nodes involved.
    pub(crate) log_excerpt: Vec<LogLine>,
    /// The client name of each process, if the message log provides the names.
    clients: ClientNames,
    /// Lines that compare the metrics with the targets set for this test.
    targets: Vec<String>,
    /// The settings of the run, which map processes to nodes.
    settings: Settings,
    /// Additional results that are not derived from the history, by key.
    attached: Vec<(String, Value)>,
    /// The time at which the run was interrupted, if it was.
    interrupted_at: Option<Duration>,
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
    if !adversary_moves(history).is_empty() {
        stats = stats.accepting_any_success();
    }
    let mut results = Results {
        workload: match history.well_formed() {
            Ok(()) => catch_panic(|| workload.check(history, settings))
                .map_or_else(|error| Rc::new(error) as Rc<dyn Analysis>, Rc::from),
            Err(error) => Rc::new(error),
        },
        stats,
        availability: availability::check(history, settings.availability),
        exceptions: exceptions::check(history),
        evidence: evidence::check(history, workload),
        extra_sentences: Vec::new(),
        diagnosis: None,
        is_explanation_tested: false,
        log_excerpt: Vec::new(),
        clients: ClientNames::new(),
        targets: Vec::new(),
        settings: settings.clone(),
        attached: Vec::new(),
        interrupted_at: None,
    };
    if let Some(net) = net {
        results.attach("net", net);
    }
    results
}

impl Results {
    /// Adds an external results map under a key such as `perf` or `timeline`, replacing any earlier map with that key.
    /// Its `:valid?` entry counts toward the verdict.
    pub fn attach(&mut self, key: &str, results: Value) {
        self.attached.retain(|(name, _)| name != key);
        self.attached.push((key.to_owned(), results));
    }

    /// Records that the run was interrupted at time `at`. The verdict is then `unknown`, unless a checker [proves an
    /// anomaly](Analysis::proves_anomaly) from the partial history.
    pub fn interrupt(&mut self, at: Duration) {
        self.interrupted_at = Some(at);
    }

    /// Returns whether the run was [interrupted](Results::interrupt).
    pub fn is_interrupted(&self) -> bool {
        self.interrupted_at.is_some()
    }

    /// Appends sentences to the checkers' reports, for information that does not come from a checker, such as the route
    /// of a missing value. The sentences are ignored if the run was interrupted and no anomaly was proven.
    pub fn explain_further(&mut self, sentences: Option<String>) {
        if self.uses_findings_of(&*self.workload) {
            self.extra_sentences.extend(sentences);
        }
    }

    /// Returns whether a checker's verdict and findings are used. In an interrupted run, they are used only if they
    /// prove an anomaly.
    fn uses_findings_of(&self, analysis: &dyn Analysis) -> bool {
        !self.is_interrupted() || analysis.proves_anomaly()
    }

    /// Returns whether the findings of the workload's checker are used. In an interrupted run, they are used only if
    /// they prove an anomaly.
    pub(crate) fn uses_workload_findings(&self) -> bool {
        self.uses_findings_of(&*self.workload)
    }

    /// Sets the client name of each process, as it appears in the messages.
    pub(crate) fn set_client_names(&mut self, clients: ClientNames) {
        self.clients = clients;
    }

    /// Sets the human-readable lines that compare the metrics with the targets for this test.
    #[doc(hidden)]
    pub fn set_targets(&mut self, targets: Vec<String>) {
        self.targets = targets;
    }

    /// Returns the lines that compare the metrics with the targets for this test.
    #[doc(hidden)]
    pub fn targets(&self) -> &[String] {
        &self.targets
    }

    /// Returns the structured diagnosis of the anomaly, if one was derived. `explanation` returns text that starts with
    /// this diagnosis.
    #[doc(hidden)]
    pub fn diagnosis(&self) -> Option<&Explanation> {
        self.diagnosis.as_ref()
    }

    /// Returns the last log lines before the failure from the nodes involved, in chronological order.
    #[doc(hidden)]
    pub fn log_excerpt(&self) -> &[LogLine] {
        &self.log_excerpt
    }

    /// Returns the verdict of the run, which is the worst verdict of any checker.
    pub fn verdict(&self) -> Verdict {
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
        let attached = self.attached.iter();
        let attached = attached.map(|(_, results)| Verdict::of_results(results));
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

    /// Returns the results map attached under a key, such as `net`.
    pub fn attached(&self, key: &str) -> Option<&Value> {
        let entry = self.attached.iter().find(|(name, _)| name == key);
        entry.map(|(_, results)| results)
    }

    fn sections(&self) -> [(&'static str, &dyn Analysis); 5] {
        [
            ("workload", &*self.workload),
            ("stats", &self.stats),
            ("availability", &self.availability),
            ("exceptions", &self.exceptions),
            ("evidence", &self.evidence),
        ]
    }

    /// Returns the results map. To get the format of `results.edn`, with keys in Maelstrom's order, format `self` with
    /// `{:#}` instead.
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
            (key, results)
        });
        let attached = self.attached.iter();
        let attached = attached.map(|(key, results)| (key.as_str(), results.clone()));
        let mut entries: Vec<_> = checker_entries.into_iter().chain(attached).collect();
        let rank = |key: &str| KEY_ORDER.split(' ').position(|name| name == key);
        let last_rank = KEY_ORDER.len();
        entries.sort_by_key(|(key, _)| (*key == "workload", rank(key).unwrap_or(last_rank)));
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

    /// Explains why the verdict is not `valid`. The text starts with the one-sentence diagnosis, if there is one,
    /// followed by the checkers' reports. Returns `None` for a valid run.
    pub fn explanation(&self) -> Option<String> {
        let headline = self.diagnosis.as_ref().map(Explanation::headline);
        let parts: Vec<String> = headline.into_iter().chain(self.reasons()).collect();
        (!parts.is_empty()).then(|| parts.join("\n"))
    }

    /// Returns the checkers' reports, with the most likely cause first, and a last line if the run was interrupted. The
    /// text gives each client's node. Returns `None` if there is nothing to report.
    #[doc(hidden)]
    pub fn reasons(&self) -> Option<String> {
        let interruption = self.interrupted_at.map(|at| {
            let at = at.as_secs_f64();
            match self.verdict() {
                Verdict::Invalid => format!("interrupted after {at:.1} s"),
                _ => format!(
                    "interrupted after {at:.1} s: the history so far proves no anomaly, and missing values may still have been in flight"
                ),
            }
        });
        let parts = self.reasons_so_far().into_iter().chain(interruption);
        parts.reduce(|all, part| all + "\n" + &part)
    }

    /// Returns the checkers' reports without mentioning an interruption, for a run that is still in progress.
    #[doc(hidden)]
    pub fn reasons_so_far(&self) -> Option<String> {
        let mut sections = self.sections();
        // If some kind of request never succeeded, that is the likely cause of the workload's failure, so put the
        // report of `stats`, the checker that detects this, first.
        if !self.workload.proves_anomaly()
            && !self.workload.aborts_run()
            && self.diagnosis.is_none()
        {
            sections.sort_by_key(|(key, _)| *key != "stats");
        }
        let parts = sections
            .into_iter()
            .filter(|(_, analysis)| self.uses_findings_of(*analysis))
            .filter_map(|(key, analysis)| Some(format!("{key}: {}", analysis.explanation()?)));
        // State that the workload is valid, so that another checker's failure is not mistaken for an anomaly.
        let is_not_valid =
            |(_, analysis): &(_, &dyn Analysis)| analysis.verdict() != Verdict::Valid;
        let only_other_checkers_failed = self.workload.verdict() == Verdict::Valid
            && !self.is_interrupted()
            && self.sections().iter().any(is_not_valid);
        let workload_note = only_other_checkers_failed
            .then(|| "workload: valid; its checker found no anomaly".to_owned());
        let parts: Vec<_> = parts
            .chain(workload_note)
            .chain(self.extra_sentences.iter().cloned())
            .collect();
        (!parts.is_empty())
            .then(|| add_node_names(&parts.join("\n"), &self.settings, &self.clients))
    }

    /// Returns the remarks of the workload's checker, which are relevant regardless of the verdict.
    pub fn remarks(&self) -> Vec<String> {
        self.workload.remarks()
    }

    /// Returns the kinds of failure: the anomalies that the workload's checker found, or else the names of the checkers
    /// whose verdict is `invalid`. Empty if the run's verdict is not `invalid`.
    pub fn failures(&self) -> BTreeSet<String> {
        let failures = self.workload_failures();
        if !failures.is_empty() || self.verdict() != Verdict::Invalid {
            return failures;
        }
        let sections = self.sections().into_iter();
        let invalid_sections = sections.filter(|(_, analysis)| {
            analysis.verdict() == Verdict::Invalid && self.uses_findings_of(*analysis)
        });
        invalid_sections.map(|(key, _)| key.to_owned()).collect()
    }

    /// Returns the names of the anomalies that the workload's checker found, or `invalid` if they have no names. Empty
    /// if the checker's verdict is not `invalid`.
    pub fn workload_failures(&self) -> BTreeSet<String> {
        let analysis = self.workload();
        if analysis.verdict() != Verdict::Invalid || !self.uses_findings_of(analysis) {
            return BTreeSet::new();
        }
        let findings = analysis.findings().into_iter();
        let mut names: BTreeSet<String> = findings.map(|finding| finding.anomaly).collect();
        names.extend(anomalies(&analysis.to_edn()));
        if names.is_empty() {
            ["invalid".to_owned()].into()
        } else {
            names
        }
    }

    /// Returns the findings of the workload's checker, in order of importance. Their texts give each client's node.
    pub fn findings(&self) -> Vec<Finding> {
        self.with_node_names(self.workload.findings(), |finding| &mut finding.text)
    }

    /// Returns the workload checker's counterexamples as structured data.
    pub fn contradictions(&self) -> Vec<Contradiction> {
        self.with_node_names(self.workload.contradictions(), |contradiction| {
            &mut contradiction.text
        })
    }

    /// Adds node names to the text of each item in `items`. Returns an empty list if the run was interrupted and the
    /// workload's checker proved no anomaly.
    fn with_node_names<T>(&self, mut items: Vec<T>, text_of: fn(&mut T) -> &mut String) -> Vec<T> {
        items.retain(|_| self.uses_findings_of(&*self.workload));
        for text in items.iter_mut().map(text_of) {
            *text = add_node_names(text, &self.settings, &self.clients);
        }
        items
    }

    /// Returns the names of the entries in Eddy's anomaly reference that explain this run's problems.
    #[doc(hidden)]
    pub fn terms(&self) -> Vec<String> {
        let findings = self.findings().into_iter();
        let mut terms: Vec<String> = findings.map(|finding| finding.anomaly).collect();
        for (key, analysis) in self.sections() {
            let term = match key {
                "workload" => "no-stable-value",
                "stats" => "never-ok",
                "availability" => "availability",
                "evidence" => "no-evidence",
                _ => continue,
            };
            let is_unknown = analysis.verdict() == Verdict::Unknown;
            if is_unknown || (key != "workload" && analysis.verdict() == Verdict::Invalid) {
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
