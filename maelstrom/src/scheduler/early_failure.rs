//! Words the line that announces a failure before the other runs, the explanation and the report are finished.

use std::slice;

use eddy_harness::text::shortened;
use eddy_harness::warning::RecoveryStatus;

use super::{Job, Purpose, RunPreferences, Storage};
use crate::results::{Assessment, Bench, RunResult};
use crate::run;
use crate::seed::Seed;

/// The report has the whole reason.
const REASON_CHARS_MAX: usize = 160;

/// Returns the announcement of a run that fails its job. `result` may still lack its explanation and some metrics.
pub(super) fn failure_line(
    job: &Job,
    seed: Seed,
    result: &RunResult,
    preferences: &RunPreferences,
) -> Option<String> {
    // Without a replay or another run, the job's own result follows at once.
    let ends_job = job.seeds.count() == 1 || job.purpose.stops_after(result);
    if preferences.prints_each_result && job.bench != Bench::Simulated && ends_job {
        return None;
    }
    let result = &without_details(result.clone());
    let run = match job.bench {
        Bench::Maelstrom => "a run".to_owned(),
        _ => format!("seed {seed}"),
    };
    let (conclusion, reason) = match job.purpose {
        // A run that is shown prints its own error.
        Purpose::Show(..) if result.verdict().is_none() => return None,
        // A ranking expects failures.
        Purpose::Assess(Storage::Nothing) => return None,
        Purpose::Survey if !result.has_failed() => return None,
        Purpose::Show(..) | Purpose::Survey | Purpose::Search(_) => ("", result.bug_reason()?),
        // The assessment is open until the run has been compared with one in real time.
        Purpose::Assess(_)
            if job.bench == Bench::Simulated && run::simulator_symptom(result).is_some() =>
        {
            ("", result.bug_reason()?)
        }
        Purpose::Assess(_) => (" is NOT SOLVED", why_not_solved(job, result)?),
    };
    Some(format!(
        "{}{conclusion}: {run} failed. {}",
        job.suite.name,
        shortened(&reason, REASON_CHARS_MAX)
    ))
}

/// Removes what is too long for one line, and what the explanation may yet correct.
fn without_details(mut result: RunResult) -> RunResult {
    // A checker's long report begins with a summary.
    if let Some(report) = &mut result.main_reason
        && report.len() > REASON_CHARS_MAX
    {
        report.truncate(report.find('\n').unwrap_or(report.len()));
    }
    // For example, a node that seems to ignore requests may have sent replies that no client could match.
    for warning in &mut result.warnings {
        if warning.kind.recovery_status() == Some(RecoveryStatus::Stuck) {
            warning.first = "the cluster stopped making progress".to_owned();
        }
    }
    result
}

fn why_not_solved(job: &Job, result: &RunResult) -> Option<String> {
    let mut suite = job.suite.clone();
    // The machine's load may yet excuse a limit that one of our solutions has missed in real time.
    let may_be_excused = job.bench != Bench::Simulated && suite.is_final_or_simple_solution;
    suite.limits.retain(|metric, _| {
        let is_measured = result
            .metrics()
            .is_some_and(|metrics| metrics.values.contains_key(metric));
        is_measured && !may_be_excused
    });
    match Assessment::from_runs(&suite, slice::from_ref(result)) {
        Assessment::NotSolved(reason) => Some(reason),
        Assessment::Solved | Assessment::Inconclusive(_) => None,
    }
}
