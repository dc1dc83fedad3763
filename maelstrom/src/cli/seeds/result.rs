//! What is kept of one seed among many.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Result;
use serde_json::{Value as Json, json};

use crate::check::Verdict;
use crate::cli::command_line::command_line;
use crate::cli::junit::{Case, CaseOutcome};
use crate::cli::options::TestPlan;
use crate::cli::replay::check_replay;
use crate::cli::warnings::by_kind;
use crate::seed::Seed;
use crate::simulation::{Run, Warning};
use crate::suite::{Figure, Metrics};

/// The result of one simulated run, without its history and messages.
#[derive(Clone, Debug)]
pub struct SeedResult {
    pub seed: Seed,
    /// The verdict and the metrics. The run has no directory.
    pub metrics: Metrics,
    /// Whether a node crashed or did not start.
    pub is_aborted: bool,
    /// The names of what went wrong: the anomalies, `aborted`, `unknown`, or `warnings` with `--deny-warnings`. Empty
    /// if the seed passed.
    pub anomalies: BTreeSet<String>,
    /// Why the seed failed.
    pub explanation: Option<String>,
    pub warnings: Vec<Warning>,
    /// The command that replays the run.
    pub replay: String,
    /// The first message that differed when the failing run was replayed.
    pub difference: Option<String>,
    pub virtual_time: Duration,
}

impl SeedResult {
    /// Simulates one seed, and replays it once if it fails.
    ///
    /// # Errors
    ///
    /// Those of [`TestPlan::simulate`].
    pub fn of(plan: &TestPlan, seed: Seed) -> Result<SeedResult> {
        let run = plan.simulate(seed)?;
        let mut result = SeedResult::of_run(plan, seed, &run);
        if let Some(messages) = run.message_log().filter(|_| result.has_failed()) {
            result.difference = check_replay(plan, seed, &messages)?;
        }
        Ok(result)
    }

    /// Returns the result of a run without replaying it.
    pub fn of_run(plan: &TestPlan, seed: Seed, run: &Run) -> SeedResult {
        let mut anomalies = anomalies(run);
        let warnings = [by_kind(run.warnings()), run.results().remarks()].concat();
        let is_denied = plan.options.deny_warnings && anomalies.is_empty() && !warnings.is_empty();
        if is_denied {
            anomalies.insert("warnings".to_owned());
        }
        let mut metrics = Metrics::read(&run.results().to_edn(), run.history());
        if run.failure().is_some() {
            metrics.verdict = Verdict::Unknown;
        }
        SeedResult {
            seed,
            metrics,
            is_aborted: run.failure().is_some(),
            anomalies,
            explanation: match run.failure() {
                Some(failure) => Some(format!("{failure:#}")),
                None if is_denied => Some(warnings.join("\n")),
                None => run.results().explanation(),
            },
            warnings: run.warnings().to_vec(),
            replay: command_line(plan, seed),
            difference: None,
            virtual_time: run.virtual_time(),
        }
    }

    pub fn has_failed(&self) -> bool {
        !self.anomalies.is_empty()
    }

    /// Returns the metrics that Eddy prints for this workload. An aborted run has none.
    pub(super) fn measured(&self) -> impl Iterator<Item = (&Figure, f64)> {
        let all = self.metrics.figures.iter().filter(|_| !self.is_aborted);
        all.map(|(metric, value)| (metric, *value))
    }

    /// Returns `valid`, `invalid`, `unknown` or `aborted`.
    pub(super) fn outcome(&self) -> &str {
        if self.is_aborted {
            "aborted"
        } else {
            self.metrics.verdict.name()
        }
    }

    pub(super) fn to_case(&self) -> Case {
        let report = || {
            let anomalies = Vec::from_iter(self.anomalies.iter().cloned()).join(", ");
            let details = self.explanation.iter().chain(&self.difference);
            let details: String = details.map(|text| format!("\n{text}")).collect();
            format!("{anomalies}{details}\n\nreplay: {}", self.replay)
        };
        let outcome = if self.is_aborted {
            CaseOutcome::Error(report())
        } else if self.has_failed() {
            CaseOutcome::Failed(report())
        } else {
            CaseOutcome::Passed
        };
        Case::new(&format!("seed {}", self.seed), self.metrics.length, outcome)
    }

    pub(super) fn to_json(&self) -> Json {
        let metrics: serde_json::Map<String, Json> = self
            .measured()
            .map(|(metric, value)| (metric.name().to_owned(), value.into()))
            .collect();
        let warnings: BTreeSet<&str> = self.warnings.iter().map(|it| it.kind.name()).collect();
        json!({
            "seed": self.seed.0,
            "verdict": self.outcome(),
            "anomalies": self.anomalies,
            "operations": self.metrics.operations,
            "metrics": metrics,
            "warnings": warnings,
            "replay-difference": self.difference,
        })
    }
}

fn anomalies(run: &Run) -> BTreeSet<String> {
    let named = |name: &str| BTreeSet::from([name.to_owned()]);
    if run.failure().is_some() {
        return named("aborted");
    }
    match run.verdict() {
        Verdict::Valid => BTreeSet::new(),
        Verdict::Unknown => named("unknown"),
        Verdict::Invalid => Some(run.results().failures())
            .filter(|failures| !failures.is_empty())
            .unwrap_or_else(|| named("invalid")),
    }
}
