//! The checker for the `kafka` workload. It verifies that each log keeps all acknowledged messages
//! in a single order, and that consumers see all of these messages.
//!
//! Polls and successful sends reveal which message is at which offset. From these observations, the
//! checker reconstructs each key's log, which Jepsen calls the *version order*. It then checks each
//! operation against that log:
//!
//! - A message must have only one offset, and an offset must have only one message.
//! - A message must not be lost. It is lost if consumers moved past it without seeing it.
//! - A client must not move backward in a log or skip messages.
//! - A poll must not return a message whose send failed or has not started yet.
//! - Every acknowledged message must be polled by the end of the run.
//! - At the end of the run, a client that rereads a log from the start must receive the whole log.
//!
//! This checker matches `jepsen.tests.kafka`, which Maelstrom uses. It reports the same error
//! types, counts and verdicts, including the verdict `unknown`. The exception is
//! [`ErrorType::Unreached`], which Jepsen lacks. That error type reports violations of the last
//! rule above.
//!
//! Unlike Jepsen, this checker can handle arbitrarily large gaps between offsets, because its
//! running time and memory use do not depend on how large the offsets are.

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
use self::order::VersionOrder;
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

/// The evidence for the most important *finding* (reported anomaly). It consists of the affected
/// messages and the operations that involve them.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Counterexample {
    /// The key of the log.
    pub key: Value,
    /// The affected messages.
    pub messages: Vec<Value>,
    /// The operations that sent or polled the messages. Each is identified by the history index of
    /// its completion.
    pub operations: Vec<usize>,
}

impl LogAnalysis {
    /// Returns the evidence for the most important finding. Returns `None` if there is no finding,
    /// or if the finding does not concern a single log.
    pub fn counterexample(&self) -> Option<&Counterexample> {
        self.counterexample.as_ref()
    }

    /// Returns the number of errors of each type. For [`ErrorType::Unseen`], this is the number of
    /// messages that were never polled. The map is empty if the history could not be checked.
    pub fn errors(&self) -> &BTreeMap<ErrorType, usize> {
        &self.errors
    }

    /// Returns the poll with the greatest lag, or `None` if no client ever polled a key. A poll's
    /// *lag* is how long the client had been behind the end of the log when the poll started.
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
        // A *phantom* is a message that was polled but never sent. It is the only anomaly without
        // an `ErrorType`, so an invalid verdict without errors implies a phantom.
        let has_phantom = self.verdict == Verdict::Invalid && self.errors.is_empty();
        // Some errors are transient, which means that a longer run might have resolved them. Such
        // errors prove nothing.
        has_phantom || errors.any(|error| error.invalidates() && !error.may_be_transient())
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
        ParsedHistory::parse(history, Variant::Jepsen)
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

/// Checks a history of `send`, `poll`, `assign` and `crash` operations.
///
/// The verdict is unknown in these cases:
///
/// - A poll returned a message that was never sent. Maelstrom's verdict is also unknown then.
/// - A poll returned an empty list for a key, and no poll ever returned a message for that key.
///   Maelstrom's checker crashes on such a history (see [`VALID_IN_EDDY`]).
/// - Clients sent the same message twice, and the history shows an anomaly that the repeated send
///   could explain. There are two such anomalies: a message appears at two offsets, or a message
///   was polled although its send failed.
pub fn check(history: &History) -> LogAnalysis {
    check_with_rules(history, Variant::Jepsen)
}

/// Selects what to do where Jepsen's checker deviates from Jepsen's own definitions of the
/// anomalies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Variant {
    /// Follow Jepsen's checker, so that a history gets the same verdict as in Maelstrom.
    #[default]
    Jepsen,
    /// Follow the definitions strictly.
    Definition,
}

/// Checks a history under the given rules.
pub fn check_with_rules(history: &History, rules: Variant) -> LogAnalysis {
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
    let anomaly = "no-writer-of-value";
    let text = phantom.text();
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

fn analyze(history: &History, rules: Variant) -> Result<LogAnalysis, Uncheckable> {
    let parsed = &ParsedHistory::parse(history, rules)?;
    if let Some(phantom) = delivery::find_phantom(parsed) {
        return match rules {
            Variant::Jepsen => Err(phantom.to_uncheckable()),
            Variant::Definition => Ok(phantom_analysis(&phantom)),
        };
    }
    let orders = &order::version_orders(parsed)?;

    let anomalies = find_anomalies(parsed, orders);
    let worst_lag = lag::measure(parsed).worst;
    let errors = anomalies.counts();
    reject_repeated_send(parsed, &errors)?;

    let is_invalid = errors.keys().any(|error| error.invalidates());
    let jepsen_crash = if rules == Variant::Jepsen {
        delivery::find_never_read_key(parsed)
    } else {
        None
    };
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
    let mut lines = Vec::new();
    if is_invalid {
        lines.push(report::format_summaries(&summaries));
    }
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

fn find_anomalies(parsed: &ParsedHistory, orders: &[VersionOrder]) -> Anomalies {
    let mut anomalies = Anomalies::default();
    order::find_conflicts(parsed, orders, &mut anomalies);
    delivery::find_dirty_reads(parsed, &mut anomalies);
    delivery::find_lost_writes(parsed, orders, &mut anomalies);
    progress::find_jumps(parsed, orders, &mut anomalies);
    cycle::find_cycles(parsed, &mut anomalies);
    delivery::find_unseen(parsed, &mut anomalies);
    reach::find_unreached(parsed, orders, &mut anomalies);
    anomalies
}

/// Returns an error if a message was sent twice, and that could explain one of the `errors`.
/// Messages are identified only by their values, so a repeated send can look like an anomaly.
fn reject_repeated_send(
    parsed: &ParsedHistory,
    errors: &BTreeMap<ErrorType, usize>,
) -> Result<(), Uncheckable> {
    let Some((key, message)) = parsed.first_repeated_send else {
        return Ok(());
    };
    if !errors.contains_key(&ErrorType::Duplicate) && !errors.contains_key(&ErrorType::G1a) {
        return Ok(());
    }
    let text = format!(
        "{} was sent to key {} more than once: only logs of unique messages can be checked",
        parsed.message(key, message),
        parsed.key(key),
    );
    let error = text.as_str().into();
    Err(Uncheckable { error, text })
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

/// Returns the distinct `error` values of the sends and polls whose outcome is unknown (`info`).
/// The values are in order of first appearance.
fn indeterminate_errors(history: &History) -> Value {
    let mut seen = BTreeSet::new();
    let causes = history
        .iter()
        .filter(|op| op.kind == Kind::Info && parser::is_transactional(&op.f))
        .map(|op| op.error.as_deref().cloned().unwrap_or_default())
        .filter(|cause| seen.insert(cause.clone()));
    Value::list(causes.collect::<Vec<Value>>())
}
