//! The runs of one suite on one test harness, and whether they meet the suite's targets.

use std::collections::BTreeMap;

use eddy_bench::names::similar;
use eddy_bench::runner::Warning;
use eddy_bench::store::{RunDirectory, RunEntry};
use eddy_bench::trace::rounded;
use serde_json::{Value as Json, json};

use super::text::{bound, number};
use super::{Bench, Figure, Load, Metrics, Suite};
use crate::check::Verdict;
use crate::history::quantile;
use crate::workload::Settings;

/// A rate below this fraction of the requested one is reported.
const RATE_REACHED: f64 = 0.9;

/// One run of a suite.
#[derive(Clone, Debug)]
pub struct Trial {
    /// The seed. Maelstrom has none.
    pub seed: Option<u64>,
    /// The verdict and the metrics, or why the run aborted.
    pub result: Result<Metrics, String>,
    /// Whether the run aborted because the program does something that cannot be simulated.
    pub is_unsupported: bool,
    /// Why the verdict is not valid.
    pub explanation: Option<String>,
    /// What Eddy noticed, whatever the verdict.
    pub warnings: Vec<Warning>,
    /// The command that replays the run.
    pub replay: Option<String>,
    /// The load of the machine at the end of a real-time run.
    pub load: Option<Load>,
}

impl Trial {
    /// Creates a trial of which only the result is known.
    pub fn of(result: Result<Metrics, String>) -> Trial {
        Trial {
            seed: None,
            result,
            is_unsupported: false,
            explanation: None,
            warnings: Vec::new(),
            replay: None,
            load: None,
        }
    }

    /// Creates the trial of a stored run, with the cause of a failure as far as its directory shows it.
    pub fn stored(metrics: Metrics) -> Trial {
        let directory = metrics.directory.as_deref().map(RunDirectory::open);
        Trial {
            explanation: directory.and_then(|directory| RunEntry::read(&directory).cause),
            ..Trial::of(Ok(metrics))
        }
    }

    /// Returns whether the run finished with the verdict valid.
    pub fn is_valid(&self) -> bool {
        self.metrics()
            .is_some_and(|metrics| metrics.verdict == Verdict::Valid)
    }

    /// Returns the metrics, unless the run aborted.
    pub fn metrics(&self) -> Option<&Metrics> {
        self.result.as_ref().ok()
    }

    fn to_json(&self) -> Json {
        let mut json = match &self.result {
            Ok(metrics) => json!({
                "valid?": metrics.verdict.to_edn().to_json(),
                "figures": by_name(&metrics.figures),
                "directory": metrics.directory,
            }),
            Err(problem) => json!({ "valid?": null, "problem": problem }),
        };
        json["seed"] = json!(self.seed);
        json["command"] = json!(self.replay);
        json["warnings"] = self.warnings.iter().map(Warning::to_string).collect();
        json
    }
}

/// A suite on one test harness, run once or several times.
#[derive(Clone)]
pub struct Row {
    /// The suite.
    pub suite: Suite,
    /// The test harness.
    pub bench: Bench,
    /// Why this harness did not run the suite, if it did not.
    pub skipped: Option<String>,
    /// The settings of the test, if they are known.
    pub settings: Option<Settings>,
    /// The runs.
    pub runs: Vec<Trial>,
}

impl Row {
    /// Returns whether every run is valid and meets every target that applies. A skipped suite misses none.
    pub fn is_met(&self) -> bool {
        self.is_valid() && self.misses().is_empty()
    }

    /// Returns whether every run is valid.
    pub fn is_valid(&self) -> bool {
        self.runs.iter().all(Trial::is_valid)
    }

    /// Returns whether the runs are valid and within Fly.io's limits, but miss a goal.
    pub fn misses_only_goals(&self) -> bool {
        self.is_valid() && !self.is_met() && self.missed_limits().is_empty()
    }

    /// Returns the metrics of the runs that did not abort.
    fn metrics(&self) -> impl Iterator<Item = &Metrics> + Clone {
        self.runs.iter().filter_map(Trial::metrics)
    }

    /// Returns the values that the runs measured for a metric, in ascending order.
    pub fn values(&self, figure: &Figure) -> Vec<f64> {
        sorted_values(self.metrics(), figure)
    }

    /// Returns the median of a metric over the runs.
    pub fn median(&self, figure: &Figure) -> Option<f64> {
        quantile(&self.values(figure), 0.5)
    }

    /// Returns the worst value of a metric in any run.
    pub fn worst(&self, figure: &Figure) -> Option<f64> {
        worst(self.metrics(), figure)
    }

    /// Returns a sentence for each of Fly.io's limits that a run misses.
    pub fn missed_limits(&self) -> Vec<String> {
        missed(self.metrics(), &self.suite.limits, "Fly.io's limit")
    }

    /// Returns a sentence for each target that applies and that a run misses.
    pub fn misses(&self) -> Vec<String> {
        misses(&self.suite, self.metrics())
    }

    /// Returns why one run does not meet the suite, or `None` if it does.
    pub fn shortfall(&self, metrics: &Metrics) -> Option<String> {
        let mut problems = misses(&self.suite, [metrics].into_iter());
        if metrics.verdict != Verdict::Valid {
            problems.insert(0, format!("the verdict is {}", metrics.verdict.name()));
        }
        (!problems.is_empty()).then(|| problems.join("; "))
    }

    /// Returns the operations per second of the slowest run, if that is well below the requested rate.
    pub fn low_rate(&self) -> Option<f64> {
        let settings = self.settings.as_ref()?;
        let fewest = self.metrics().map(|metrics| metrics.operations).min()?;
        let reached = fewest as f64 / settings.time_limit.as_secs_f64();
        (reached < RATE_REACHED * settings.rate).then_some(reached)
    }

    /// Returns the row as JSON: the metrics of every run, and the targets.
    pub fn to_json(&self) -> Json {
        let suite = &self.suite;
        let targets: BTreeMap<&str, f64> = suite
            .figures_asked()
            .into_iter()
            .filter_map(|figure| Some((figure.name(), suite.target(figure)?)))
            .collect();
        let rate = match (&self.settings, self.low_rate()) {
            (Some(settings), Some(reached)) => format!("{reached:.0} of {}", settings.rate),
            (Some(settings), None) if self.metrics().next().is_some() => settings.rate.to_string(),
            _ => "–".to_owned(),
        };
        json!({
            "suite": suite.name,
            "challenge": suite.challenge,
            "bench": self.bench.name(),
            "met": self.is_met(),
            "skipped": self.skipped,
            "op/s": rate,
            "targets": targets,
            "limits": by_name(&suite.limits),
            "goals": by_name(&suite.goals),
            "goals-apply": !suite.are_goals_waived,
            "runs": self.runs.iter().map(Trial::to_json).collect::<Json>(),
        })
    }
}

fn by_name(values: &BTreeMap<Figure, f64>) -> BTreeMap<&str, f64> {
    values
        .iter()
        .map(|(figure, value)| (figure.name(), *value))
        .collect()
}

fn sorted_values<'a>(runs: impl Iterator<Item = &'a Metrics>, figure: &Figure) -> Vec<f64> {
    let mut values: Vec<f64> = runs
        .filter_map(|metrics| metrics.figures.get(figure).copied())
        .collect();
    values.sort_unstable_by(f64::total_cmp);
    values
}

fn worst<'a>(runs: impl Iterator<Item = &'a Metrics>, figure: &Figure) -> Option<f64> {
    let end = if figure.is_least() { 0.0 } else { 1.0 };
    quantile(&sorted_values(runs, figure), end)
}

fn misses<'a>(suite: &Suite, runs: impl Iterator<Item = &'a Metrics> + Clone) -> Vec<String> {
    let mut misses = missed(runs.clone(), &suite.limits, "Fly.io's limit");
    if !suite.are_goals_waived {
        misses.extend(missed(runs, &suite.goals, "our goal"));
    }
    misses
}

/// Returns a sentence for each of these targets that a run misses. `kind` says whose targets they are.
///
/// A run misses the target of a metric that it lacks, unless it reports that it had nothing to measure.
fn missed<'a>(
    runs: impl Iterator<Item = &'a Metrics> + Clone,
    targets: &BTreeMap<Figure, f64>,
    kind: &str,
) -> Vec<String> {
    let miss = |(figure, &target): (&Figure, &f64)| {
        let lacking = runs.clone().find(|metrics| {
            !metrics.figures.contains_key(figure) && !metrics.unmeasured.contains(figure)
        });
        if let Some(metrics) = lacking {
            return Some(no_such_metric(figure, metrics));
        }
        let value = worst(runs.clone(), figure).filter(|&v| !figure.is_within(v, target))?;
        let mut shown = number(figure, value);
        // Rounding must not make a miss look like a hit.
        if shown.parse().is_ok_and(|v| figure.is_within(v, target)) {
            shown = rounded(value, 7);
        }
        let side = if figure.is_least() { "below" } else { "above" };
        let name = figure.name();
        Some(format!("{name} is {shown}, {side} {kind} of {target}"))
    };
    targets.iter().filter_map(miss).collect()
}

fn no_such_metric(figure: &Figure, metrics: &Metrics) -> String {
    let name = figure.name();
    match similar(name, metrics.figures.keys().map(Figure::name)).first() {
        Some(nearest) => format!("the run has no metric {name}; did you mean {nearest}?"),
        None => format!("the run has no metric {name}"),
    }
}

/// Returns the metrics of a run beside Fly.io's limits for a suite, or `None` if there are no limits.
pub fn beside_official_targets(suite: &Suite, metrics: &Metrics) -> Option<String> {
    let beside = |(figure, &limit): (&Figure, &f64)| {
        let value = metrics.figures.get(figure).copied();
        let is_met = value.is_some_and(|value| figure.is_within(value, limit));
        let value = value.map_or("–".to_owned(), |value| number(figure, value));
        let mark = if is_met { "✓" } else { "✗ MISSED" };
        format!("{} {value} {} {mark}", figure.name(), bound(figure, limit))
    };
    let figures: Vec<String> = suite.limits.iter().map(beside).collect();
    let name = &suite.name;
    (!figures.is_empty()).then(|| format!("official targets of {name}: {}", figures.join(", ")))
}

#[cfg(test)]
impl Row {
    /// Creates the row of a built-in suite with a valid run for each list of metrics.
    pub fn example(suite: &str, runs: &[&[(&str, f64)]]) -> Row {
        let trial = |figures: &&[(&str, f64)]| {
            let named = |&(name, value): &(&str, f64)| (name.to_owned().try_into().unwrap(), value);
            Trial::of(Ok(Metrics {
                verdict: Verdict::Valid,
                length: std::time::Duration::ZERO,
                operations: 0,
                figures: figures.iter().map(named).collect(),
                unmeasured: Default::default(),
                directory: None,
            }))
        };
        Row {
            suite: Suite::named(suite).unwrap().remove(0),
            bench: Bench::Eddy,
            skipped: None,
            settings: None,
            runs: runs.iter().map(trial).collect(),
        }
    }

    /// Creates the row of challenge 3d with a valid run for each number of messages per operation.
    pub fn example_3d(msgs_per_op: &[f64]) -> Row {
        let others = [("ok", 1.0), ("median", 254.0), ("max", 488.0)];
        let runs: Vec<_> = msgs_per_op
            .iter()
            .map(|&value| [&others[..], &[("msgs_per_op", value)]].concat())
            .collect();
        Row::example("3d", &runs.iter().map(Vec::as_slice).collect::<Vec<_>>())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn misspelt_target_is_reported_with_the_metric_that_was_meant() {
        let mut row = Row::example("echo", &[&[("lost-count", 0.0)]]);
        row.suite.goals = [(Figure::Workload("lost-cout".into()), 0.0)].into();
        assert_eq!(
            row.misses(),
            ["the run has no metric lost-cout; did you mean lost-count?"]
        );
    }

    #[test]
    fn worst_run_decides_and_a_narrow_miss_is_not_rounded_away() {
        let row = Row::example_3d(&[1.0, 1.1004, 1.05]);
        assert_eq!(row.misses(), ["msgs/op is 1.1004, above our goal of 1.1"]);
        assert!(row.misses_only_goals());
        assert!(Row::example_3d(&[1.1]).is_met());
    }

    #[test]
    fn waived_goals_leave_only_the_limits() {
        for (msgs_per_op, is_met) in [(24.0, true), (31.0, false)] {
            let mut row = Row::example_3d(&[msgs_per_op]);
            row.suite.are_goals_waived = true;
            assert_eq!(row.is_met(), is_met);
            assert_eq!(row.to_json()["targets"]["msgs/op"], 30.0);
            assert_eq!(row.to_json()["goals"]["msgs/op"], 1.1);
        }
    }
}
