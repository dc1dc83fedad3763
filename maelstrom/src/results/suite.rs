//! The runs of one suite on one test harness.

use std::collections::BTreeSet;
use std::slice;
use std::time::Duration;

use eddy_bench::runner::Warning;

use super::assessment::is_slow_only_under_load;
use super::targets::{missed, worst};
use super::{Assessment, Bench, Metric, Outcome, RunResult, first_statement};
use crate::suite::{GoalUse, Suite};
use crate::workload::Settings;

/// A run is reported as too slow if its request rate is below this fraction of the requested rate.
const MIN_RATE_FRACTION: f64 = 0.9;

/// Requests arrive at random, so a short test misses its rate by chance. A shortfall of fewer standard deviations than
/// this is not reported.
const RATE_DEVIATIONS: f64 = 4.0;

/// A suite on one test harness, run once or several times.
#[derive(Clone)]
pub struct SuiteResult {
    /// The suite.
    pub suite: Suite,
    /// The test harness.
    pub bench: Bench,
    /// The reason why this harness skipped the suite, if any.
    pub skipped: Option<String>,
    /// Whether the user interrupted the command before all runs of this suite had finished.
    pub is_interrupted: bool,
    /// Whether the user's options changed the official test of the suite's challenge.
    pub is_changed: bool,
    /// The settings of the test, if they are known.
    pub settings: Option<Settings>,
    /// The runs that finished, in the order of their seeds.
    pub runs: Vec<RunResult>,
}

impl SuiteResult {
    /// Creates the result of these runs.
    pub fn new(suite: Suite, bench: Bench, runs: Vec<RunResult>) -> SuiteResult {
        SuiteResult {
            suite,
            bench,
            skipped: None,
            is_interrupted: false,
            is_changed: false,
            settings: None,
            runs,
        }
    }

    /// Returns what the runs show about the program.
    pub fn assessment(&self) -> Assessment {
        match Assessment::of(&self.suite, &self.runs) {
            Assessment::Solved if self.is_interrupted => {
                Assessment::Inconclusive("Interrupted before all runs had finished".to_owned())
            }
            Assessment::Solved => self
                .skipped
                .clone()
                .map_or(Assessment::Solved, Assessment::Inconclusive),
            assessment => assessment,
        }
    }

    /// Returns whether the program solves the suite and reaches the goals that are enforced. A skipped suite counts as
    /// met.
    pub fn is_met(&self) -> bool {
        self.skipped.is_some()
            || self.assessment() == Assessment::Solved
                && self.enforced_misses(&self.runs).is_empty()
    }

    /// Returns whether runs are missing, because the user interrupted them or the harness failed.
    pub fn is_incomplete(&self) -> bool {
        let has_error = |run: &RunResult| matches!(run.outcome(), Outcome::HarnessError(_));
        self.is_interrupted || self.runs.iter().any(has_error)
    }

    /// Returns whether the suite failed only because the machine was overloaded. Such a failure does not affect the
    /// exit code.
    pub fn is_excused_by_overload(&self) -> bool {
        is_slow_only_under_load(&self.suite, &self.runs)
    }

    /// Returns whether no run shows that the program is incorrect.
    pub fn is_correct(&self) -> bool {
        self.runs.iter().all(|run| run.flaw().is_none())
    }

    /// Returns the virtual time of all runs that were simulated in memory.
    pub fn virtual_time(&self) -> Duration {
        self.runs.iter().map(|run| run.virtual_time).sum()
    }

    /// Returns the worst value of a metric in any run.
    pub fn worst(&self, metric: &Metric) -> Option<f64> {
        worst(&self.runs, metric)
    }

    /// Returns a sentence for each goal that a run misses, unless the goals are waived.
    pub fn missed_goals(&self) -> Vec<String> {
        if self.suite.goal_use == GoalUse::Waived {
            return Vec::new();
        }
        missed(&self.runs, &self.suite.goals, "our goal")
    }

    fn enforced_misses(&self, runs: &[RunResult]) -> Vec<String> {
        if !self.suite.goal_use.is_enforced() {
            return Vec::new();
        }
        missed(runs, &self.suite.goals, "our goal")
    }

    /// Returns why this run alone fails the suite, or `None` if it does not.
    pub fn shortfall(&self, run: &RunResult) -> Option<String> {
        let single_run = slice::from_ref(run);
        if let Assessment::NotSolved(reason) = Assessment::of(&self.suite, single_run) {
            return Some(reason);
        }
        let misses = self.enforced_misses(single_run);
        (!misses.is_empty()).then(|| misses.join("; "))
    }

    /// Returns the position of the run that best shows why the suite is not met: the first incorrect one, or else the
    /// first that misses a target.
    pub fn witness(&self) -> Option<usize> {
        let runs = || self.runs.iter();
        runs()
            .position(|run| run.flaw().is_some())
            .or_else(|| runs().position(|run| self.shortfall(run).is_some()))
    }

    /// Returns the first warning of each kind in any run. Those that prove a bug come first.
    pub fn first_warnings(&self) -> Vec<&Warning> {
        let mut kinds = BTreeSet::new();
        let mut warnings: Vec<&Warning> = self
            .runs
            .iter()
            .flat_map(|run| &run.warnings)
            .filter(|warning| kinds.insert(warning.kind))
            .collect();
        warnings.sort_by_key(|warning| !warning.kind.proves_bug());
        warnings
    }

    /// Returns the operations per second of the slowest run, if that is well below the requested rate.
    pub fn low_rate(&self) -> Option<f64> {
        let settings = self.settings.as_ref()?;
        let seconds = settings.time_limit.as_secs_f64();
        let expected = settings.rate * seconds;
        let threshold =
            (MIN_RATE_FRACTION * expected).min(expected - RATE_DEVIATIONS * expected.sqrt());
        let checked = self.runs.iter().filter(|run| run.metrics().is_some());
        let fewest = checked.map(|run| run.operations).min()? as f64;
        (fewest < threshold).then_some(fewest / seconds)
    }

    /// Returns a sentence about a rate well below the requested one.
    pub fn rate_caveat(&self) -> Option<String> {
        let (reached, rate) = (self.low_rate()?, self.settings.as_ref()?.rate);
        Some(format!(
            "The clients reached only {reached:.0} of {rate} ops/s."
        ))
    }

    /// Returns a sentence about an overloaded machine, if that may explain a missed target or a low rate in any of
    /// these results.
    pub fn load_caveat<'a>(results: impl IntoIterator<Item = &'a SuiteResult>) -> Option<String> {
        let is_suspect = |result: &&SuiteResult| {
            result.low_rate().is_some()
                || !result.missed_goals().is_empty()
                || !missed(&result.runs, &result.suite.limits, "").is_empty()
        };
        let busiest = results
            .into_iter()
            .filter(is_suspect)
            .flat_map(|result| &result.runs)
            .filter_map(|run| run.load)
            .filter(|load| load.is_busy())
            .max_by(|a, b| a.average.total_cmp(&b.average))?;
        Some(format!(
            "The machine was overloaded ({busiest}), which raises latencies and msgs/op."
        ))
    }

    /// Returns a sentence about options that change an official test.
    pub fn change_caveat(&self) -> Option<String> {
        let text = "Your options change the test, so this is not the result of the official one.";
        self.is_changed.then(|| text.to_owned())
    }

    /// Returns a sentence about the runs of a solved suite on which Maelstrom's checker crashes.
    pub fn checker_caveat(&self) -> Option<String> {
        let unchecked = || self.runs.iter().filter(|run| run.is_valid_in_eddy);
        let cause = first_statement(unchecked().next()?.explanation.as_deref()?)?;
        let (count, total) = (unchecked().count(), self.runs.len());
        (self.assessment() == Assessment::Solved).then(|| {
            format!("Maelstrom would give no verdict on {count} of {total} runs: {cause}.")
        })
    }

    /// Returns all caveats about the result, in one line.
    pub fn caveat(&self) -> Option<String> {
        let caveats = [
            self.change_caveat(),
            self.checker_caveat(),
            self.rate_caveat(),
            SuiteResult::load_caveat([self]),
        ];
        caveats
            .into_iter()
            .flatten()
            .reduce(|all, next| format!("{all} {next}"))
    }
}

#[cfg(test)]
impl SuiteResult {
    /// Creates the result of a built-in suite with a valid run for each list of metrics.
    pub fn example(suite: &str, runs: &[&[(&str, f64)]]) -> SuiteResult {
        let run = |metrics: &&[(&str, f64)]| {
            let named = |&(name, value): &(&str, f64)| (name.to_owned().try_into().unwrap(), value);
            RunResult::checked(super::Metrics {
                verdict: crate::check::Verdict::Valid,
                length: std::time::Duration::ZERO,
                operations: 0,
                values: metrics.iter().map(named).collect(),
                unmeasured: Default::default(),
            })
        };
        let suite = Suite::named(suite).unwrap().remove(0);
        SuiteResult::new(suite, Bench::Eddy, runs.iter().map(run).collect())
    }

    /// Creates the result of challenge 3d, with a goal of 1.1 messages per operation and a valid run for each number.
    pub fn example_3d(msgs_per_op: &[f64]) -> SuiteResult {
        let others = [("ok", 1.0), ("median", 254.0), ("max", 488.0)];
        let runs: Vec<_> = msgs_per_op
            .iter()
            .map(|&value| [&others[..], &[("msgs_per_op", value)]].concat())
            .collect();
        let mut result =
            SuiteResult::example("3d", &runs.iter().map(Vec::as_slice).collect::<Vec<_>>());
        result.suite.args.clear();
        result.suite.goals = [(Metric::Ok, 1.0), (Metric::MsgsPerOp, 1.1)].into();
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::results::Load;

    #[test]
    fn misspelt_target_is_reported_with_the_metric_that_was_meant() {
        let mut result = SuiteResult::example("echo", &[&[("lost-count", 0.0)]]);
        result.suite.goals = [(Metric::Workload("lost-cout".into()), 0.0)].into();
        assert_eq!(
            result.missed_goals(),
            ["the run has no metric lost-cout; did you mean lost-count?"]
        );
    }

    #[test]
    fn worst_run_decides_and_a_narrow_miss_is_not_rounded_away() {
        let result = SuiteResult::example_3d(&[1.0, 1.1004, 1.05]);
        assert_eq!(
            result.missed_goals(),
            ["msgs/op is 1.1004, above our goal of 1.1"]
        );
        assert_eq!((result.is_met(), result.witness()), (false, Some(1)));
        assert!(SuiteResult::example_3d(&[1.1]).is_met());
    }

    #[test]
    fn goals_that_are_not_enforced_leave_only_the_limits() {
        for goal_use in [GoalUse::Shown, GoalUse::Waived] {
            for (msgs_per_op, is_met) in [(24.0, true), (31.0, false)] {
                let mut result = SuiteResult::example_3d(&[msgs_per_op]);
                result.suite.goal_use = goal_use;
                assert_eq!(result.is_met(), is_met);
                assert_eq!(
                    result.missed_goals().is_empty(),
                    goal_use == GoalUse::Waived
                );
            }
        }
    }

    #[test]
    fn overload_is_mentioned_only_if_a_target_is_missed() {
        let caveat = |msgs_per_op, average| {
            let mut result = SuiteResult::example_3d(&[msgs_per_op]);
            result.runs[0].load = Some(Load { average, cores: 2 });
            result.caveat()
        };
        assert!(
            caveat(31.0, 4.0)
                .unwrap()
                .contains("overloaded (load 4.0 on 2 cores)")
        );
        assert_eq!((caveat(31.0, 0.3), caveat(1.0, 4.0)), (None, None));
    }
}
