//! Reporting helpers shared by the jobs, leader-election and orders checkers.

use std::collections::BTreeMap;

use crate::chart::Chart;
use crate::check::findings::{Example, Findings, cite_without_process, to_edn};
use crate::check::{Contradiction, Figure, Finding, Verdict};
use crate::edn::Value;
use crate::history::{Kind, Operation};

/// The manual page that describes every anomaly. The file is a symlink to `docs/anomalies.md`, so that it is included
/// in this package.
const ANOMALY_REFERENCE: &str = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/anomalies.md"));

/// Provides the descriptions of one workload's anomalies, which it reads from `ANOMALY_REFERENCE`.
pub(super) struct AnomalyCatalog {
    workload: &'static str,
}

impl AnomalyCatalog {
    pub const fn for_workload(workload: &'static str) -> AnomalyCatalog {
        AnomalyCatalog { workload }
    }

    /// Adds an anomaly to `findings`, with its description and examples. Does nothing if there are no examples.
    pub fn report(&self, findings: &mut Findings, anomaly: &str, examples: Vec<Example>) {
        let description = self
            .description(anomaly)
            .expect("every anomaly has a description");
        findings.add(anomaly, &description, examples);
    }

    /// Returns the first paragraph of an anomaly's section as a single line. The first letter is lowercased, because
    /// the text is printed after a colon.
    fn description(&self, anomaly: &str) -> Option<String> {
        let (_, rest) = ANOMALY_REFERENCE.split_once(&format!(" [{}]\n", self.workload))?;
        let workload_section = rest.split("\n# ").next()?;
        let (_, section) = workload_section.split_once(&format!("\n## {anomaly}\n\n"))?;
        let (first_letter, rest) = section.split("\n\n").next()?.split_at_checked(1)?;
        Some(first_letter.to_lowercase() + &rest.replace('\n', " "))
    }

    /// Adds each anomaly in `anomalies` to `findings`, in that order, together with its examples.
    pub fn report_all<'a>(
        &self,
        findings: &mut Findings,
        mut examples: BTreeMap<&'a str, Vec<Example>>,
        anomalies: &[&'a str],
    ) {
        for anomaly in anomalies {
            self.report(
                findings,
                anomaly,
                examples.remove(anomaly).unwrap_or_default(),
            );
        }
    }
}

/// Returns the last attempt of each request, if that attempt did not succeed. The result is sorted by node.
pub(super) fn unanswered_requests<'a>(
    attempts: impl Iterator<Item = (&'a Operation, Option<&'a Operation>)>,
) -> impl Iterator<Item = &'a Operation> {
    let mut unanswered = BTreeMap::new();
    for (invocation, completion) in attempts {
        let key = (
            invocation.value.get("node"),
            &invocation.f,
            &invocation.value,
        );
        if completion.is_some_and(|completion| completion.kind == Kind::Ok) {
            unanswered.remove(&key);
        } else {
            unanswered.insert(key, invocation);
        }
    }
    unanswered.into_values()
}

/// Returns an example that cites one operation. Appends the operation's position in the history to `text`.
pub(super) fn example_at(operation: &Operation, text: &str) -> Example {
    let text = format!("{text} ({})", cite_without_process(operation));
    Example::new(text, [operation.index])
}

/// Returns a metric whose value may be missing.
pub(super) fn optional_metric(name: &str, value: Option<f64>) -> Figure {
    let name = name.to_owned();
    Figure { name, value }
}

/// Returns the string field `name` of a map, or an empty string if there is no such field.
pub(super) fn string_field<'a>(value: &'a Value, name: &str) -> &'a str {
    value.get(name).and_then(Value::as_str).unwrap_or_default()
}

/// Returns the integer field `name` of a map, or 0 if there is no such field.
pub(super) fn integer_field(value: &Value, name: &str) -> i64 {
    value.get(name).and_then(Value::as_int).unwrap_or_default()
}

/// The result of the jobs, leader-election or orders checker.
#[derive(Clone, Debug, Default)]
pub(super) struct Report {
    pub findings: Vec<Finding>,
    pub contradictions: Vec<Contradiction>,
    /// The reason why the run tested nothing, or `None` if it tested something. A run that tested nothing is invalid if
    /// it has findings, and otherwise has an unknown verdict.
    pub untested_reason: Option<String>,
    pub metrics: Vec<Figure>,
    pub charts: Vec<Chart>,
    /// Additional entries of the EDN map that `to_edn` returns.
    pub extra_entries: Vec<(Value, Value)>,
}

impl Report {
    pub fn new(findings: &Findings, untested_reason: Option<String>, charts: Vec<Chart>) -> Report {
        Report {
            findings: findings.all().to_vec(),
            contradictions: findings.contradictions().to_vec(),
            untested_reason,
            charts,
            ..Report::default()
        }
    }

    pub fn verdict(&self) -> Verdict {
        match (self.findings.is_empty(), &self.untested_reason) {
            (false, _) => Verdict::Invalid,
            (true, None) => Verdict::Valid,
            (true, Some(_)) => Verdict::Unknown,
        }
    }

    pub fn to_edn(&self) -> Value {
        let metrics = self.metrics.iter().map(|Figure { name, value }| {
            let value = value.map_or(Value::Nil, Value::from);
            (Value::keyword(name), value)
        });
        let entries = [
            (Value::keyword("valid?"), self.verdict().to_edn()),
            (Value::keyword("anomalies"), to_edn(&self.findings)),
        ];
        let extra_entries = self.extra_entries.iter().cloned();
        Value::Map(
            entries
                .into_iter()
                .chain(metrics)
                .chain(extra_entries)
                .collect(),
        )
    }
}

/// Implements `Analysis` for a struct with a `report` field. `requires_complete_run` names an anomaly that is
/// inconclusive if the run was interrupted.
macro_rules! impl_analysis_from_report {
    ($analysis:ty, requires_complete_run: $anomaly:literal) => {
        impl $crate::check::Analysis for $analysis {
            fn verdict(&self) -> $crate::check::Verdict {
                self.report.verdict()
            }

            fn proves_anomaly(&self) -> bool {
                $crate::check::findings::has_other_than(&self.report.findings, &[$anomaly])
            }

            fn to_edn(&self) -> $crate::edn::Value {
                self.report.to_edn()
            }

            fn findings(&self) -> Vec<$crate::check::Finding> {
                self.report.findings.clone()
            }

            fn contradictions(&self) -> Vec<$crate::check::Contradiction> {
                self.report.contradictions.clone()
            }

            fn explanation(&self) -> Option<String> {
                let texts = self
                    .report
                    .findings
                    .iter()
                    .map(|finding| finding.text.clone());
                let text = texts.reduce(|joined, text| joined + "\n" + &text);
                text.or_else(|| self.report.untested_reason.clone())
            }

            fn figures(&self) -> Vec<$crate::check::Figure> {
                self.report.metrics.clone()
            }

            fn charts(&self, _: &$crate::history::History) -> Vec<$crate::chart::Chart> {
                self.report.charts.clone()
            }
        }
    };
}
pub(super) use impl_analysis_from_report;
