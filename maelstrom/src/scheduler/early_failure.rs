//! Formats the line that announces a failure before the other runs, the explanation and the report
//! are finished.

use std::slice;

use eddy_harness::analysis::ending::Failure;
use eddy_harness::run::warning::WarningKind;

use super::{Job, Purpose, RunPreferences, Storage};
use crate::results::{Assessment, Harness, RunResult, SuiteResult};
use crate::run;
use crate::seed::Seed;

/// Returns the announcement of a run that fails its job. `result` may still lack its explanation and some metrics.
pub(super) fn failure_line(
    job: &Job,
    seed: Seed,
    result: &RunResult,
    preferences: &RunPreferences,
) -> Option<String> {
    // Without a replay or another run, the job's own result follows at once.
    let ends_job = job.seeds.count() == 1 || job.purpose.stops_after(result);
    if preferences.prints_each_result && job.bench != Harness::Simulated && ends_job {
        return None;
    }
    let run = match job.bench {
        Harness::Maelstrom => "a run".to_owned(),
        _ => format!("seed {seed}"),
    };
    let (conclusion, reason) = match job.purpose {
        // A run that is shown prints its own error.
        Purpose::Show(..) if result.verdict().is_none() => return None,
        // A ranking expects failures.
        Purpose::Assess(Storage::Nothing) => return None,
        Purpose::Survey if !result.has_failed() => return None,
        Purpose::Show(..) | Purpose::Survey | Purpose::Search(_) => ("", describe_bug(result)?),
        // The assessment is open until the run has been compared with one in real time.
        Purpose::Assess(_)
            if job.bench == Harness::Simulated && run::simulator_symptom(result).is_some() =>
        {
            ("", describe_bug(result)?)
        }
        Purpose::Assess(_) => (" is NOT SOLVED", why_not_solved(job, result)?),
    };
    let name = job.suite.label();
    Some(format!("{name}{conclusion}: {run} failed. {reason}"))
}

/// Returns a line that leads from the `announced` seed to the run that the report describes, if that is another one.
///
/// The announcement is of the first failure that became known. The report prefers an earlier seed that took longer to
/// fail, and a bug to a missed limit.
pub(super) fn other_failure_line(
    job: &Job,
    result: &SuiteResult,
    announced: Seed,
) -> Option<String> {
    // The report of a survey lists every seed that failed.
    if !matches!(job.purpose, Purpose::Assess(_) | Purpose::Search(_)) {
        return None;
    }
    let name = job.suite.label();
    let seed = result.runs[result.failing_run_index()?].origin.seed?;
    (seed != announced.0)
        .then(|| format!("{name}: seed {seed} failed too, and the report describes that run."))
}

/// Describes the bug that a run has shown, if any, with totals for the whole run. Its cause is left to the explanation.
fn describe_bug(result: &RunResult) -> Option<String> {
    let failure = result.ending().failure()?;
    if let Some(breach) = result.breach() {
        return Some(breach.headline.clone());
    }
    Some(match failure {
        Failure::Aborted(..) => "It aborted.".to_owned(),
        Failure::AbortedLater(_) => "It aborted during the recovery check.".to_owned(),
        Failure::Denied => "It has a warning, and --deny-warnings allows none.".to_owned(),
        // The recovery check reads only some keys back, so it has no totals.
        Failure::Stuck(_) if result.warning(WarningKind::LostValues).is_some() => {
            "Acknowledged values could not be read back.".to_owned()
        }
        Failure::Stuck(proof) => match proof.kind {
            WarningKind::DivergedReplicas | WarningKind::UnreplicatedOffset => {
                "The replicas did not converge."
            }
            _ => "It failed the recovery check.",
        }
        .to_owned(),
        Failure::Proven(proof) => {
            let kind = proof.kind;
            format!("Eddy found {}.", kind.counted(result.warning_count(kind)))
        }
        Failure::Anomaly(..) | Failure::Late(_) | Failure::Unserved(_) => {
            result.evidence.summary.clone()?
        }
    })
}

fn why_not_solved(job: &Job, result: &RunResult) -> Option<String> {
    if result.has_bug() {
        return describe_bug(result);
    }
    let mut suite = job.suite.clone();
    // The machine's load may yet excuse a limit that one of our solutions has missed in real time.
    let may_be_excused = job.bench != Harness::Simulated && suite.is_final_or_simple_solution;
    suite.limits.retain(|metric, _| {
        let is_measured = result
            .metrics()
            .is_some_and(|metrics| metrics.values.contains_key(metric));
        is_measured && !may_be_excused
    });
    match Assessment::from_runs(&suite, slice::from_ref(result)) {
        Assessment::NotSolved(_) if result.evidence.timeouts.is_some() => {
            Some("Requests timed out, and it missed a limit.".to_owned())
        }
        Assessment::NotSolved(reason) => Some(format!("It missed a limit: {reason}.")),
        Assessment::Solved | Assessment::Inconclusive(_) => None,
    }
}
