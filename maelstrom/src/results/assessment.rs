//! Decides whether runs show that a program solves a test. This requires more than a valid verdict.

use std::slice;

use eddy_bench::runner::WarningKind;
use eddy_bench::text::counted;

use super::targets::missed;
use super::{Load, Metric, Outcome, RunResult};
use crate::suite::Suite;

/// A swarm is inconclusive unless at least one in this many runs has a verdict.
const RUNS_PER_VERDICT_MAX: usize = 4;

/// What runs show about a program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Assessment {
    /// Every run is correct and within Fly.io's limits.
    Solved,
    /// A run is incorrect or misses a limit. Contains the reason.
    NotSolved(String),
    /// Nothing went wrong, but the runs do not show that the program is correct. Contains the reason.
    Inconclusive(String),
}

impl Assessment {
    /// Assesses the runs of a suite.
    pub fn of(suite: &Suite, runs: &[RunResult]) -> Assessment {
        let flaws: Vec<String> = runs.iter().filter_map(RunResult::flaw).collect();
        if let Some(first) = flaws.first() {
            return Assessment::NotSolved(match runs.len() {
                1 => first.clone(),
                runs => format!("{} of {runs} runs failed. {first}", flaws.len()),
            });
        }
        let missed = missed(runs, &suite.limits, "Fly.io's limit");
        if is_slow_only_under_load(suite, runs) {
            return Assessment::Inconclusive(missed.join("; "));
        }
        if !missed.is_empty() {
            return Assessment::NotSolved(missed.join("; "));
        }
        if let Some(Outcome::Inconclusive(reason) | Outcome::HarnessError(reason)) = runs
            .iter()
            .find(|run| run.verdict().is_none() && !run.is_discarded())
            .map(RunResult::outcome)
        {
            return Assessment::Inconclusive(reason);
        }
        let passed = runs
            .iter()
            .filter(|run| run.outcome() == Outcome::Passed)
            .count();
        if passed * RUNS_PER_VERDICT_MAX < runs.len() {
            let unchecked = runs.iter().find(|run| run.is_valid_in_eddy);
            if let Some(Outcome::Inconclusive(reason)) = unchecked.map(RunResult::outcome) {
                return Assessment::Inconclusive(reason);
            }
            let runs = counted(runs.len(), "run");
            return Assessment::Inconclusive(format!("Only {passed} of {runs} had a verdict."));
        }
        // A challenge with partitions is about tolerating them, so it is solved only if some run exercised one.
        let is_untested = |run: &RunResult| run.warning(WarningKind::UntestedFault).is_some();
        if suite.challenge.is_some() && !runs.is_empty() && runs.iter().all(is_untested) {
            let reason = "No partition dropped a message, so more seeds are needed";
            return Assessment::Inconclusive(reason.to_owned());
        }
        Assessment::Solved
    }

    /// Returns the assessment in one or two words.
    pub fn name(&self) -> &'static str {
        match self {
            Assessment::Solved => "solved",
            Assessment::NotSolved(_) => "not solved",
            Assessment::Inconclusive(_) => "inconclusive",
        }
    }

    /// Returns why the test does not count as solved.
    pub fn reason(&self) -> Option<&str> {
        match self {
            Assessment::Solved => None,
            Assessment::NotSolved(reason) | Assessment::Inconclusive(reason) => Some(reason),
        }
    }
}

/// Returns whether our own solution misses only latency limits, and only in runs on an overloaded machine. Its
/// simulated tests show that it is fast enough. Other programs have no such evidence, so they are not excused.
pub(super) fn is_slow_only_under_load(suite: &Suite, runs: &[RunResult]) -> bool {
    let mut non_latency_limits = suite.limits.clone();
    non_latency_limits.retain(|metric, _| matches!(metric, Metric::Ok | Metric::MsgsPerOp));
    let is_within_limits = |run: &RunResult| {
        let limits = if run.load.is_some_and(Load::is_busy) {
            &non_latency_limits
        } else {
            &suite.limits
        };
        run.flaw().is_none() && missed(slice::from_ref(run), limits, "").is_empty()
    };
    suite.is_our_solution
        && !missed(runs, &suite.limits, "").is_empty()
        && runs.iter().all(is_within_limits)
}

#[cfg(test)]
mod tests {
    use eddy_bench::runner::Warning;

    use super::*;
    use crate::results::SuiteResult;

    fn result_with_warnings(kinds: [Option<WarningKind>; 2]) -> SuiteResult {
        let mut result = SuiteResult::example_3d(&[1.0, 1.0]);
        for (run, kind) in result.runs.iter_mut().zip(kinds) {
            run.warnings.extend(kind.map(|kind| Warning {
                kind,
                node: None,
                count: 1,
                first: "n0 did something".to_owned(),
            }));
        }
        result
    }

    #[test]
    fn valid_run_with_a_warning_that_proves_a_bug_is_neither_solved_nor_met() {
        let reason = "1 of 2 runs failed. Valid, but a warning proves a bug: n0 did something";
        for kind in [WarningKind::UnreadableWrites, WarningKind::MalformedLine] {
            let result = result_with_warnings([None, Some(kind)]);
            assert_eq!(result.assessment().reason(), Some(reason));
            assert!(!result.is_met());
        }
        assert!(result_with_warnings([None, Some(WarningKind::LateReply)]).is_met());
    }

    #[test]
    fn fault_must_be_tested_by_at_least_one_run() {
        let untested = Some(WarningKind::UntestedFault);
        assert_eq!(
            result_with_warnings([untested, None]).assessment(),
            Assessment::Solved
        );
        assert_eq!(
            result_with_warnings([untested, untested])
                .assessment()
                .name(),
            "inconclusive"
        );
    }

    #[test]
    fn overload_excuses_only_the_latency_of_our_own_solution() {
        for (is_ours, average, msgs_per_op, expected) in [
            (true, 4.0, 1.0, "inconclusive"),
            (true, 1.0, 1.0, "not solved"),
            (true, 4.0, 31.0, "not solved"),
            (false, 4.0, 1.0, "not solved"),
        ] {
            let metrics = [
                ("msgs_per_op", msgs_per_op),
                ("median", 254.0),
                ("max", 813.0),
            ];
            let mut result = SuiteResult::example("3d", &[&metrics]);
            result.suite.is_our_solution = is_ours;
            result.runs[0].load = Some(Load { average, cores: 2 });
            assert_eq!(result.assessment().name(), expected);
            assert_eq!(result.is_excused_by_overload(), expected == "inconclusive");
        }
    }

    #[test]
    fn one_run_above_a_limit_is_not_solved_but_our_goal_does_not_count() {
        assert_eq!(
            SuiteResult::example_3d(&[29.0]).assessment(),
            Assessment::Solved
        );
        assert_eq!(
            SuiteResult::example_3d(&[29.0, 31.0]).assessment().reason(),
            Some("msgs/op is 31.00, above Fly.io's limit of 30")
        );
    }
}
