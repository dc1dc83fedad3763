//! The checker for the `kafka` workload. It verifies that logs keep all acknowledged messages in a
//! single order, and that consumers see all of them.
//!
//! Polls and successful sends reveal which message is at which offset. From these observations, the
//! checker reconstructs each key's log, which Jepsen calls the *version order*. It then checks each
//! operation against that log:
//!
//! - A message must have one offset, and an offset must have one message.
//! - A message is lost if consumers moved past it without seeing it.
//! - A process must not move backward or skip messages.
//! - A message must not be polled before it was sent, or if its send failed.
//! - Every acknowledged message must be polled by the end of the run.
//! - A client that reads a log from the beginning at the end of the run must receive all of it.
//!
//! The error types, their counts, the verdict and the treatment of undecidable cases match
//! `jepsen.tests.kafka`, which Maelstrom uses. Only [`ErrorType::Unreached`] has no counterpart in
//! Jepsen. Unlike Jepsen, this checker can handle arbitrarily large gaps between offsets, because
//! its time and memory do not depend on the size of the offsets.

mod anomaly;
mod charts;
mod cycle;
mod delivery;
mod hash_order;
mod lag;
mod order;
mod parsed;
mod parser;
mod progress;
mod reach;
mod report;

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use self::anomaly::Anomalies;
use self::delivery::Phantom;
use self::parsed::ParsedHistory;
use self::report::{ErrorSummary, Report};
use super::{Analysis, Contradiction, Finding, VALID_IN_EDDY, Verdict};
use crate::chart::Chart;
use crate::edn::Value;
use crate::history::{History, Kind};

pub use anomaly::ErrorType;
pub use lag::RealtimeLag;

/// The result of the log checker.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct LogAnalysis {
    verdict: Verdict,
    errors: BTreeMap<ErrorType, usize>,
    worst_lag: Option<RealtimeLag>,
    results: Value,
    explanation: Option<String>,
    findings: Vec<Finding>,
    contradictions: Vec<Contradiction>,
    counterexample: Option<Counterexample>,
}

/// The evidence for the first finding: the affected messages and their operations.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Counterexample {
    /// The key of the log.
    pub key: Value,
    /// The affected messages.
    pub messages: Vec<Value>,
    /// The completion indices of the operations that sent and polled the messages.
    pub operations: Vec<usize>,
}

impl LogAnalysis {
    /// Returns the messages that demonstrate the first finding. Returns `None` if there is no
    /// finding, or if the finding does not concern a single log.
    pub fn counterexample(&self) -> Option<&Counterexample> {
        self.counterexample.as_ref()
    }

    /// Returns the number of errors of each type. For [`ErrorType::Unseen`], this is the number of
    /// unseen messages. The map is empty if the history could not be checked.
    pub fn errors(&self) -> &BTreeMap<ErrorType, usize> {
        &self.errors
    }

    /// Returns the poll with the greatest lag, or `None` if no process ever polled a key.
    pub fn worst_lag(&self) -> Option<&RealtimeLag> {
        self.worst_lag.as_ref()
    }

    /// Returns the greatest lag of any poll, or zero if there were no polls.
    pub fn worst_realtime_lag(&self) -> Duration {
        self.worst_lag().map_or(Duration::ZERO, |worst| worst.lag)
    }
}

impl Analysis for LogAnalysis {
    fn verdict(&self) -> Verdict {
        self.verdict
    }

    fn proves_anomaly(&self) -> bool {
        let mut errors = self.errors.keys();
        // A polled message that nobody sent (a phantom) is the only anomaly without an `ErrorType`.
        let has_phantom = self.verdict == Verdict::Invalid && self.errors.is_empty();
        has_phantom || errors.any(|error| error.invalidates() && !error.may_pass())
    }

    fn to_edn(&self) -> Value {
        self.results.clone()
    }

    fn findings(&self) -> Vec<Finding> {
        self.findings.clone()
    }

    fn contradictions(&self) -> Vec<Contradiction> {
        self.contradictions.clone()
    }

    fn explanation(&self) -> Option<String> {
        self.explanation.clone()
    }

    fn charts(&self, history: &History) -> Vec<Chart> {
        ParsedHistory::parse(history, Rules::Jepsen)
            .map_or(Vec::new(), |parsed| charts::build_charts(&parsed))
    }
}

/// The reason why a history cannot be checked. Jepsen's analysis throws an exception in most of
/// these cases.
struct Uncheckable {
    /// The value of `:error` in the results.
    error: Value,
    /// The error as a human-readable message.
    text: String,
}

impl Uncheckable {
    fn new(
        name: &str,
        details: impl IntoIterator<Item = (&'static str, Value)>,
        text: String,
    ) -> Uncheckable {
        let name = [("type", Value::keyword(name))];
        Uncheckable {
            error: Value::map(details.into_iter().chain(name)),
            text,
        }
    }
}

/// Checks a history of `send`, `poll`, `assign` and `crash`.
///
/// The verdict is unknown in these cases:
///
/// - A poll returned a message that was never sent. Maelstrom's verdict is also unknown then.
/// - A poll returned an empty list for a key, and no poll ever returned a message for that key.
///   Maelstrom's checker crashes on such a history (see [`VALID_IN_EDDY`]).
/// - Clients sent the same message twice, and the history shows a duplicate or a poll of a message
///   whose send failed. The second send could explain either anomaly.
pub fn check(history: &History) -> LogAnalysis {
    check_with_rules(history, Rules::Jepsen)
}

/// How to treat the cases in which Jepsen's checker deviates from its own anomaly definitions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Rules {
    /// Follow Jepsen, so that a node gets the same verdict as in Maelstrom.
    #[default]
    Jepsen,
    /// Follow the definitions strictly.
    Definition,
}

/// Checks a history under the given rules.
pub(crate) fn check_with_rules(history: &History, rules: Rules) -> LogAnalysis {
    analyze(history, rules).unwrap_or_else(|Uncheckable { error, text }| LogAnalysis {
        verdict: Verdict::Unknown,
        errors: BTreeMap::new(),
        worst_lag: None,
        results: Value::map([("valid?", Verdict::Unknown.to_edn()), ("error", error)]),
        explanation: Some(text),
        findings: Vec::new(),
        contradictions: Vec::new(),
        counterexample: None,
    })
}

/// Returns the analysis of a history in which a poll returned a message that nobody sent.
fn phantom_analysis(phantom: &Phantom<'_>) -> LogAnalysis {
    let (anomaly, text) = ("no-writer-of-value", phantom.text());
    let findings = vec![Finding::new(anomaly, &text, [phantom.poll])];
    LogAnalysis {
        verdict: Verdict::Invalid,
        errors: BTreeMap::new(),
        worst_lag: None,
        results: Value::map([
            ("valid?", Verdict::Invalid.to_edn()),
            ("findings", super::findings::to_edn(&findings)),
        ]),
        explanation: Some(text),
        findings,
        contradictions: Vec::new(),
        counterexample: None,
    }
}

fn analyze(history: &History, rules: Rules) -> Result<LogAnalysis, Uncheckable> {
    let parsed = &ParsedHistory::parse(history, rules)?;
    if let Some(phantom) = delivery::find_phantom(parsed) {
        return match rules {
            Rules::Jepsen => Err(phantom.to_uncheckable()),
            Rules::Definition => Ok(phantom_analysis(&phantom)),
        };
    }
    let orders = &order::version_orders(parsed)?;

    let mut anomalies = Anomalies::default();
    order::find_conflicts(parsed, orders, &mut anomalies);
    delivery::find_dirty_reads(parsed, &mut anomalies);
    delivery::find_lost_writes(parsed, orders, &mut anomalies);
    progress::find_jumps(parsed, orders, &mut anomalies);
    cycle::find_cycles(parsed, &mut anomalies);
    delivery::find_unseen(parsed, &mut anomalies);
    reach::find_unreached(parsed, orders, &mut anomalies);

    let worst_lag = lag::measure(parsed).worst;
    let errors = anomalies.counts();
    // Messages are identified only by their values, so a repeated send can look like an anomaly.
    if let Some((key, message)) = parsed.first_repeated_send
        && (errors.contains_key(&ErrorType::Duplicate) || errors.contains_key(&ErrorType::G1a))
    {
        let (message, key) = (parsed.message(key, message), parsed.key(key));
        let text = format!(
            "{message} was sent to key {key} more than once: only logs of unique messages can be checked"
        );
        let error = text.as_str().into();
        return Err(Uncheckable { error, text });
    }
    let is_invalid = errors.keys().any(|error| error.invalidates());
    let jepsen_crash = delivery::find_never_read_key(parsed).filter(|_| rules == Rules::Jepsen);
    let verdict = match jepsen_crash {
        Some(_) => Verdict::Unknown,
        None => Verdict::from_valid(!is_invalid),
    };
    let report = Report { parsed, orders };
    let mut results = vec![
        ("valid?", verdict.to_edn()),
        ("worst-realtime-lag", lag::to_edn(worst_lag.as_ref())),
        (
            "bad-error-types",
            error_names(&errors, ErrorType::invalidates),
        ),
        ("error-types", error_names(&errors, |_| true)),
        ("info-txn-causes", indeterminate_errors(history)),
    ];
    results.extend(report.entries(&anomalies));
    let summaries = report.summarize(&anomalies);
    let mut lines = Vec::from_iter(is_invalid.then(|| report::format_summaries(&summaries)));
    if let Some(Uncheckable { error, text }) = jepsen_crash {
        results.extend([("error", error), (VALID_IN_EDDY, (!is_invalid).into())]);
        lines.push(text);
    }
    Ok(LogAnalysis {
        verdict,
        explanation: (!lines.is_empty()).then(|| lines.join("\n")),
        counterexample: summaries
            .first()
            .and_then(|first| first.counterexample.clone()),
        contradictions: summaries.iter().map(ErrorSummary::contradiction).collect(),
        findings: summaries
            .into_iter()
            .map(ErrorSummary::into_finding)
            .collect(),
        errors,
        worst_lag,
        results: Value::map(results),
    })
}

fn error_names(
    errors: &BTreeMap<ErrorType, usize>,
    is_included: impl Fn(ErrorType) -> bool,
) -> Value {
    let errors = errors.keys().filter(|error| is_included(**error));
    let mut names: Vec<&str> = errors.map(|error| error.name()).collect();
    names.sort();
    Value::list(names.into_iter().map(Value::keyword))
}

/// Returns the distinct errors of the indeterminate sends and polls, in order of first appearance.
fn indeterminate_errors(history: &History) -> Value {
    let mut seen = BTreeSet::new();
    let causes = history
        .iter()
        .filter(|op| op.kind == Kind::Info && parser::is_transactional(&op.f))
        .map(|op| op.error.as_deref().cloned().unwrap_or_default())
        .filter(|cause| seen.insert(cause.clone()));
    Value::list(causes.collect::<Vec<Value>>())
}
