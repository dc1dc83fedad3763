//! Helper functions and types for reporting anomalies. The checkers of three workloads share them: `jobs`,
//! `leader-election` and `orders`.

use std::collections::BTreeMap;

use crate::chart::Chart;
use crate::edn::Value;
use crate::history::{Kind, Operation};
use crate::run::check::findings::{Example, Findings, cite_without_process, to_edn};
use crate::run::check::{Contradiction, Figure, Finding, Verdict};

/// The Markdown page that describes every anomaly.
#[doc(hidden)]
pub const ANOMALY_REFERENCE: &str =
    include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/anomalies.md"));

/// Looks up the descriptions of one workload's anomalies in `ANOMALY_REFERENCE`.
pub(super) struct AnomalyCatalog {
    workload: &'static str,
}

impl AnomalyCatalog {
    pub(super) const fn for_workload(workload: &'static str) -> AnomalyCatalog {
        AnomalyCatalog { workload }
    }

    /// Adds an anomaly to `findings`, with its description and examples. Does nothing if there are no examples.
    pub(super) fn report(&self, findings: &mut Findings, anomaly: &str, examples: Vec<Example>) {
        let description = self
            .description(anomaly)
            .expect("every anomaly has a description");
        findings.add(anomaly, &description, examples);
    }

    /// Returns the first paragraph of the anomaly's section in `ANOMALY_REFERENCE`, joined into one line. The first
    /// letter is lowercased, because reports print the description after a colon.
    fn description(&self, anomaly: &str) -> Option<String> {
        let (_, rest) = ANOMALY_REFERENCE.split_once(&format!(" [{}]\n", self.workload))?;
        let workload_section = rest.split("\n# ").next()?;
        let (_, section) = workload_section.split_once(&format!("\n## {anomaly}\n\n"))?;
        let (first_letter, rest) = section.split("\n\n").next()?.split_at_checked(1)?;
        Some(first_letter.to_lowercase() + &rest.replace('\n', " "))
    }

    /// Calls `report` for each name in `anomalies`, in order. `examples` maps each name to the examples of that
    /// anomaly.
    pub(super) fn report_all<'a>(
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

/// Finds the requests that remain *unanswered*, which means that their last attempt did not succeed. Returns the
/// invocation of each such attempt, sorted by node.
///
/// A client may attempt the same request several times. All attempts with the same `f` and `value` count as one
/// request. Each item of `attempts` is an invocation and its completion, if any.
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

/// Creates an `Example` (one occurrence of an anomaly) that involves a single operation. Its text is `text`, followed
/// by a reference such as `(operation 17 at 3.214 s)`.
pub(super) fn single_operation_example(operation: &Operation, text: &str) -> Example {
    let text = format!("{text} ({})", cite_without_process(operation));
    Example::new(text, [operation.index])
}

/// Creates a `Figure`, which is a named metric. `value` is `None` if the metric could not be measured.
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

/// The result of checking a run of the `jobs`, `leader-election` or `orders` workload.
#[derive(Clone, Debug, Default)]
pub(super) struct Report {
    pub findings: Vec<Finding>,
    /// The groups of operations that contradict each other.
    pub contradictions: Vec<Contradiction>,
    /// Why the run was not a meaningful test, for example because no node replied. This is `None` for a normal run. If
    /// this field is set and there are no findings, the verdict is `Unknown` instead of `Valid`.
    pub untested_reason: Option<String>,
    pub metrics: Vec<Figure>,
    pub charts: Vec<Chart>,
    /// Additional entries of the EDN map that `to_edn` returns.
    pub extra_entries: Vec<(Value, Value)>,
}

impl Report {
    pub(super) fn new(
        findings: &Findings,
        untested_reason: Option<String>,
        charts: Vec<Chart>,
    ) -> Report {
        Report {
            findings: findings.all().to_vec(),
            contradictions: findings.contradictions().to_vec(),
            untested_reason,
            charts,
            ..Report::default()
        }
    }

    pub(super) fn verdict(&self) -> Verdict {
        if !self.findings.is_empty() {
            Verdict::Invalid
        } else if self.untested_reason.is_some() {
            Verdict::Unknown
        } else {
            Verdict::Valid
        }
    }

    pub(super) fn to_edn(&self) -> Value {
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

/// Implements `Analysis` for a struct that has a `Report` in its field `report`.
///
/// `requires_complete_run` names an anomaly that even correct nodes can show if a run is interrupted. `proves_anomaly`
/// is used for interrupted runs, so it ignores this anomaly.
macro_rules! impl_analysis_from_report {
    ($analysis:ty, requires_complete_run: $anomaly:literal) => {
        impl $crate::run::check::Analysis for $analysis {
            fn verdict(&self) -> $crate::run::check::Verdict {
                self.report.verdict()
            }

            fn proves_anomaly(&self) -> bool {
                $crate::run::check::findings::has_other_than(&self.report.findings, &[$anomaly])
            }

            fn to_edn(&self) -> $crate::edn::Value {
                self.report.to_edn()
            }

            fn findings(&self) -> Vec<$crate::run::check::Finding> {
                self.report.findings.clone()
            }

            fn contradictions(&self) -> Vec<$crate::run::check::Contradiction> {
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

            fn figures(&self) -> Vec<$crate::run::check::Figure> {
                self.report.metrics.clone()
            }

            fn charts(&self, _: &$crate::history::History) -> Vec<$crate::chart::Chart> {
                self.report.charts.clone()
            }
        }
    };
}
pub(super) use impl_analysis_from_report;
