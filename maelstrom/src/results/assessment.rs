//! Decides whether a set of runs shows that a program solves a challenge. Solving a challenge requires more than a
//! valid verdict.
//!
//! A *suite* is a named test configuration. It has *targets* for metrics such as latency. A target is either a *limit*
//! from Fly.io's challenge or a *goal* from the suite's author. Only limits affect the assessment.

use std::slice;

use eddy_harness::analysis::ending::{Conclusion, Ending, Excuse, MAX_RUNS_PER_VERDICT};
use eddy_harness::run::warning::WarningKind;
use eddy_harness::tools::text::counted;

use super::targets::missed_limits;
use super::{MachineLoad, Metric, RunResult};
use crate::check::Verdict;
use crate::suite::Suite;

/// The conclusion that a set of runs supports about a program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Assessment {
    /// Every run is correct and within Fly.io's limits.
    Solved,
    /// At least one run is incorrect or exceeds a limit. Contains the reason.
    NotSolved(String),
    /// No run failed, but the runs do not show that the program is correct. Contains the reason.
    Inconclusive(String),
}

impl Assessment {
    /// Assesses the runs of a suite.
    pub(crate) fn from_runs(suite: &Suite, runs: &[RunResult]) -> Assessment {
        let bug_reasons: Vec<String> = runs.iter().filter_map(RunResult::bug_reason).collect();
        if let Some(first_reason) = bug_reasons.first() {
            return Assessment::NotSolved(match runs.len() {
                1 => first_reason.clone(),
                run_count => format!(
                    "{} of {run_count} runs failed. {first_reason}",
                    bug_reasons.len()
                ),
            });
        }
        let spoiled_run = runs.iter().find(|run| run.ending().blames_harness());
        if let Some(spoiled_run) = spoiled_run {
            // Its metrics are not the program's, but another run may miss a limit by itself.
            let mut others = runs.to_vec();
            others.retain(|run| !run.ending().blames_harness());
            return match Assessment::from_runs(suite, &others) {
                failure @ Assessment::NotSolved(_) if !others.is_empty() => failure,
                _ => Assessment::Inconclusive(spoiled_run.reason()),
            };
        }
        let misses = missed_limits(runs, suite);
        if is_slow_only_due_to_overload(suite, runs) {
            return Assessment::Inconclusive(misses.join("; "));
        }
        if !misses.is_empty() {
            let misses = misses.join("; ");
            // Requests that hang distort every metric, so they are the first thing to fix.
            return Assessment::NotSolved(match describe_timeouts(runs) {
                Some(timeouts) => format!("{timeouts} Fix that before the missed limit: {misses}"),
                None => misses,
            });
        }
        let runs_with = |conclusion| {
            runs.iter()
                .filter(move |run| run.conclusion() == conclusion)
        };
        if let Some(run) = runs_with(Conclusion::Inconclusive).next() {
            return Assessment::Inconclusive(run.reason());
        }
        if !have_enough_passed(runs) {
            let passed_count = runs_with(Conclusion::Passed).count();
            // Maelstrom's checker sometimes crashes on a history that Eddy's checker accepts. If that happened in any
            // run, report the crash as the reason.
            if let Some(run) = runs_with(Conclusion::NotCounted).find(|run| run.is_valid_in_eddy())
            {
                return Assessment::Inconclusive(run.reason());
            }
            let requirement = if runs
                .iter()
                .any(|run| run.warning(WarningKind::NoAimedCrash).is_some())
            {
                "a verdict and a crash after an acknowledged write"
            } else {
                "a verdict"
            };
            let runs = counted(runs.len(), "run");
            return Assessment::Inconclusive(format!(
                "Only {passed_count} of {runs} had {requirement}."
            ));
        }
        // If a challenge has partitions, at least one run must actually lose a message to a partition. Otherwise the
        // runs say nothing about partition tolerance. A run that lost no message has the `UntestedFault` warning.
        let has_untested_fault =
            |run: &RunResult| run.warning(WarningKind::UntestedFault).is_some();
        if suite.challenge.is_some() && !runs.is_empty() && runs.iter().all(has_untested_fault) {
            let reason = "No partition dropped a message, so more seeds are needed";
            return Assessment::Inconclusive(reason.to_owned());
        }
        if suite.has_scaled_timers {
            let reason = "Every run passed, but with scaled timers. Only a run without --timer-scale counts.";
            return Assessment::Inconclusive(reason.to_owned());
        }
        Assessment::Solved
    }

    /// Returns a short label for the assessment, such as `not solved`.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Assessment::Solved => "solved",
            Assessment::NotSolved(_) => "not solved",
            Assessment::Inconclusive(_) => "inconclusive",
        }
    }

    /// Returns the reason for the assessment, or `None` if the assessment is `Solved`.
    pub(crate) fn reason(&self) -> Option<&str> {
        match self {
            Assessment::Solved => None,
            Assessment::NotSolved(reason) | Assessment::Inconclusive(reason) => Some(reason),
        }
    }
}

/// Returns whether enough runs have passed that those which do not count can be ignored.
fn have_enough_passed(runs: &[RunResult]) -> bool {
    let has_passed = |run: &&RunResult| run.conclusion() == Conclusion::Passed;
    runs.iter().filter(has_passed).count() * MAX_RUNS_PER_VERDICT >= runs.len()
}

/// Returns the worst [reported verdict](RunResult::reported_verdict) of the runs. As in an assessment, the runs
/// without an aimed crash are ignored if enough others have passed.
pub(crate) fn reported_verdict(runs: &[RunResult]) -> Verdict {
    let ignores_weak_tests = have_enough_passed(runs);
    runs.iter()
        .filter(|run| {
            !(ignores_weak_tests && matches!(run.ending(), Ending::NotCounted(Excuse::WeakTest(_))))
        })
        .map(RunResult::reported_verdict)
        .max()
        .unwrap_or_default()
}

/// Describes the first run in which requests timed out without any fault, and counts such runs.
pub(super) fn describe_timeouts(runs: &[RunResult]) -> Option<String> {
    let sentences: Vec<&String> = runs
        .iter()
        .filter_map(|run| run.evidence.timeouts.as_ref())
        .collect();
    let first = sentences.first()?;
    Some(match runs.len() {
        1 => first.to_string(),
        run_count => format!(
            "{} of {run_count} runs had timeouts. In the first, {first}",
            sentences.len()
        ),
    })
}

/// Returns whether the runs missed a limit only because the machine was overloaded. Three conditions must hold:
///
/// - The program is one of this repository's solutions.
/// - All missed limits are latency limits.
/// - The machine was overloaded during every run that missed a limit.
///
/// Only this repository's solutions qualify, because simulated tests already show that they are fast enough. There is
/// no such evidence for other programs.
pub(super) fn is_slow_only_due_to_overload(suite: &Suite, runs: &[RunResult]) -> bool {
    let mut without_latency_limits = suite.clone();
    without_latency_limits
        .limits
        .retain(|metric, _| matches!(metric, Metric::Ok | Metric::MsgsPerOp));
    let is_within_limits = |run: &RunResult| {
        let suite = if run.origin.load.is_some_and(MachineLoad::is_overloaded) {
            &without_latency_limits
        } else {
            suite
        };
        !run.has_bug() && missed_limits(slice::from_ref(run), suite).is_empty()
    };
    suite.is_final_or_simple_solution
        && !missed_limits(runs, suite).is_empty()
        && runs.iter().all(is_within_limits)
}

#[cfg(test)]
mod tests {
    use eddy_harness::run::warning::Warning;

    use super::*;
    use crate::results::SuiteResult;

    fn result_with_warnings(kinds: [Option<WarningKind>; 2]) -> SuiteResult {
        let mut result = SuiteResult::example_3d(&[1.0, 1.0]);
        for (run, kind) in result.runs.iter_mut().zip(kinds) {
            run.revise(|_, warnings| {
                warnings.extend(kind.map(|kind| Warning {
                    kind,
                    node: None,
                    count: 1,
                    first: "n0 did something".to_owned(),
                    subject: Default::default(),
                }))
            });
        }
        result
    }

    #[test]
    fn warning_that_proves_a_bug_fails_the_suite() {
        let reason = "1 of 2 runs failed. Valid, but a warning proves a bug: n0 did something";
        for kind in [WarningKind::TwoLeaders, WarningKind::MalformedLine] {
            let result = result_with_warnings([None, Some(kind)]);
            assert_eq!(result.assessment().reason(), Some(reason));
            assert!(!result.is_passing());
        }
        assert!(result_with_warnings([None, Some(WarningKind::LateReply)]).is_passing());
    }

    #[test]
    fn one_run_that_crashes_or_ends_unobserved_decides_the_suite() {
        for (kind, expected) in [
            (WarningKind::AbortedCheck, "not solved"),
            (WarningKind::UnfinishedCheck, "inconclusive"),
            (WarningKind::PossiblyStuck, "inconclusive"),
            (WarningKind::Deadlock, "inconclusive"),
            (WarningKind::LostStartRace, "inconclusive"),
            (WarningKind::MutedNode, "inconclusive"),
            (WarningKind::FullDisk, "inconclusive"),
        ] {
            let result = result_with_warnings([None, Some(kind)]);
            assert_eq!(result.assessment().name(), expected, "{kind}");
        }
    }

    #[test]
    fn run_that_the_harness_spoiled_misses_no_limit() {
        for (msgs_per_op, expected) in [([1.0, 31.0], "inconclusive"), ([31.0, 1.0], "not solved")]
        {
            let mut result = result_with_warnings([None, Some(WarningKind::MutedNode)]);
            for (run, value) in result.runs.iter_mut().zip(msgs_per_op) {
                let metrics = run.metrics.as_mut().unwrap();
                metrics.values.insert(Metric::MsgsPerOp, value);
            }
            assert_eq!(result.assessment().name(), expected);
        }
    }

    #[test]
    fn bug_with_partitions_is_the_headline_and_the_missed_limit_follows() {
        let mut result = SuiteResult::example_3d(&[31.0]);
        let with_partitions = result_with_warnings([Some(WarningKind::TwoLeaders), None]);
        result.with_partitions = Some(Box::new(with_partitions));
        let assessment = result.assessment();
        let (bug, limit) = assessment
            .reason()
            .unwrap()
            .split_once(" It also missed a limit: ")
            .unwrap();
        assert!(bug.ends_with("n0 did something."), "{bug}");
        assert!(limit.starts_with("msgs/op is 31"), "{limit}");
    }

    #[test]
    fn run_that_fails_in_another_way_is_mentioned() {
        use WarningKind::{DirtyWrite, TwoLeaders};
        let other_bugs =
            |kinds: [WarningKind; 2]| result_with_warnings(kinds.map(Some)).other_bugs();
        assert_eq!(other_bugs([TwoLeaders, TwoLeaders]), [""; 0]);
        assert_eq!(
            other_bugs([TwoLeaders, DirtyWrite]),
            [
                "Another run failed in another way. Valid, but a warning proves a bug: n0 did something."
            ]
        );
    }

    #[test]
    fn partition_must_drop_a_message_in_at_least_one_run() {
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
    fn only_high_latency_in_our_solution_is_excused_by_overload() {
        // Challenge 3d allows 30 msgs/op and a maximum latency of 600 ms. Every case exceeds the latency limit. With
        // two cores, a load average of 4 counts as overload.
        for (is_ours, load_average, msgs_per_op, expected) in [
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
            result.suite.is_final_or_simple_solution = is_ours;
            result.runs[0].origin.load = Some(MachineLoad {
                average: load_average,
                cores: 2,
            });
            assert_eq!(result.assessment().name(), expected);
            assert_eq!(result.is_excused_by_overload(), expected == "inconclusive");
        }
    }

    #[test]
    fn timeouts_come_before_a_missed_limit_and_fail_nothing_by_themselves() {
        let with_timeouts = |msgs_per_op: &[f64]| {
            let mut result = SuiteResult::example_3d(msgs_per_op);
            result.runs[1].evidence.timeouts = Some("3 timed out.".to_owned());
            result
        };
        let timeouts = "1 of 2 runs had timeouts. In the first, 3 timed out.";
        let slow = with_timeouts(&[31.0, 1.0]);
        assert!(slow.assessment().reason().unwrap().starts_with(timeouts));
        assert_eq!(slow.failing_run_index(), Some(1));
        assert_eq!(slow.timeout_note(), None);
        let fast = with_timeouts(&[1.0, 1.0]);
        assert_eq!(fast.assessment(), Assessment::Solved);
        assert_eq!(fast.timeout_note().unwrap(), timeouts);
    }

    #[test]
    fn assessment_enforces_limits_but_not_goals() {
        // `example_3d` builds a result for challenge 3d. Each number is the msgs/op of one run.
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
