//! Findings, examples and metrics, as shared by the jobs, leader-election and orders checkers.

use std::collections::BTreeMap;

use crate::chart::Chart;
use crate::check::findings::{Example, Findings, place, to_edn};
use crate::check::{Contradiction, Figure, Finding, Verdict};
use crate::edn::Value;
use crate::history::{Kind, Operation};

/// The anomaly reference. The file is a symlink to `docs/anomalies.md`, so that it is included in this package.
const REFERENCE: &str = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/anomalies.md"));

/// Looks up the descriptions of one workload's anomalies in the reference.
pub(super) struct Meanings {
    workload: &'static str,
}

impl Meanings {
    pub const fn of(workload: &'static str) -> Meanings {
        Meanings { workload }
    }

    /// Adds an anomaly with its description and examples. Does nothing if there are no examples.
    pub fn add(&self, found: &mut Findings, anomaly: &str, examples: Vec<Example>) {
        let meaning = self.meaning(anomaly).expect("every anomaly has a meaning");
        found.add(anomaly, &meaning, examples);
    }

    /// Returns the first paragraph of an anomaly's section, worded to follow a colon.
    fn meaning(&self, anomaly: &str) -> Option<String> {
        let (_, rest) = REFERENCE.split_once(&format!(" [{}]\n", self.workload))?;
        let group = rest.split("\n# ").next()?;
        let (_, section) = group.split_once(&format!("\n## {anomaly}\n\n"))?;
        let (first, rest) = section.split("\n\n").next()?.split_at_checked(1)?;
        Some(first.to_lowercase() + &rest.replace('\n', " "))
    }

    /// Adds the anomalies in `order`, each with its examples.
    pub fn add_all<'a>(
        &self,
        found: &mut Findings,
        mut examples: BTreeMap<&'a str, Vec<Example>>,
        order: &[&'a str],
    ) {
        for anomaly in order {
            self.add(found, anomaly, examples.remove(anomaly).unwrap_or_default());
        }
    }
}

/// Returns the invocations whose last attempt did not succeed, sorted by node.
pub(super) fn unanswered<'a>(
    attempts: impl Iterator<Item = (&'a Operation, Option<&'a Operation>)>,
) -> impl Iterator<Item = &'a Operation> {
    let mut unanswered_requests = BTreeMap::new();
    for (invocation, completion) in attempts {
        let key = (
            invocation.value.get("node"),
            &invocation.f,
            &invocation.value,
        );
        match completion.is_some_and(|done| done.kind == Kind::Ok) {
            true => unanswered_requests.remove(&key),
            false => unanswered_requests.insert(key, invocation),
        };
    }
    unanswered_requests.into_values()
}

/// Returns an example that cites one operation. Appends the operation's position in the history to `text`.
pub(super) fn example_at(operation: &Operation, text: &str) -> Example {
    let text = format!("{text} ({})", place(operation));
    Example::new(text, [operation.index])
}

/// Returns a metric whose value may be missing.
pub(super) fn optional(name: &str, value: Option<f64>) -> Figure {
    let name = name.to_owned();
    Figure { name, value }
}

/// Returns the string under a key, or an empty string if there is none.
pub(super) fn text<'a>(value: &'a Value, name: &str) -> &'a str {
    value.get(name).and_then(Value::as_str).unwrap_or_default()
}

/// Returns the integer under a key, or 0 if there is none.
pub(super) fn number(value: &Value, name: &str) -> i64 {
    value.get(name).and_then(Value::as_int).unwrap_or_default()
}

/// The result of the jobs, leader-election or orders checker.
#[derive(Clone, Debug, Default)]
pub(super) struct Report {
    pub findings: Vec<Finding>,
    pub contradictions: Vec<Contradiction>,
    /// If the run tested nothing, the reason.
    pub untested: Option<String>,
    pub figures: Vec<Figure>,
    pub charts: Vec<Chart>,
    /// Additional entries of the results map.
    pub extra_entries: Vec<(Value, Value)>,
}

impl Report {
    pub fn new(found: &Findings, untested: Option<String>, charts: Vec<Chart>) -> Report {
        Report {
            findings: found.all().to_vec(),
            contradictions: found.contradictions().to_vec(),
            untested,
            charts,
            ..Report::default()
        }
    }

    pub fn verdict(&self) -> Verdict {
        match (self.findings.is_empty(), &self.untested) {
            (false, _) => Verdict::Invalid,
            (true, None) => Verdict::Valid,
            (true, Some(_)) => Verdict::Unknown,
        }
    }

    pub fn to_edn(&self) -> Value {
        let figures = self.figures.iter().map(|Figure { name, value }| {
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
                .chain(figures)
                .chain(extra_entries)
                .collect(),
        )
    }
}

/// Implements `Analysis` for a struct with a `report` field. `requires_complete_run` names the anomaly that only a
/// complete run can prove.
macro_rules! analysis_by_report {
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
                let texts = self.report.findings.iter().map(|found| found.text.clone());
                let text = texts.reduce(|all, text| all + "\n" + &text);
                text.or_else(|| self.report.untested.clone())
            }

            fn figures(&self) -> Vec<$crate::check::Figure> {
                self.report.figures.clone()
            }

            fn charts(&self, _: &$crate::history::History) -> Vec<$crate::chart::Chart> {
                self.report.charts.clone()
            }
        }
    };
}
pub(super) use analysis_by_report;
