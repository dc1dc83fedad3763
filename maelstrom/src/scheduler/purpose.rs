//! Defines the purposes that a task can have. A *task* tests one program in a series of runs. Each run has a different
//! seed. The task's purpose determines how the runs are performed, when the task stops, and which runs are stored.

use std::collections::BTreeSet;

use anyhow::Result;
use eddy_harness::cluster::host::Interrupted;
use eddy_harness::tools::stderr::eprint_line;

use super::Strategies;
use crate::Workbench;
use crate::check::Verdict;
use crate::results::{RunResult, SuiteResult};
use crate::run;
use crate::seed::Seed;
use crate::simulation::WarningKind;
use crate::spec::{Reporting, TestSpec};

/// The purpose of a task's runs.
#[derive(Clone, Debug)]
pub(crate) enum Purpose {
    /// To decide whether a program passes a test. This is the purpose of `eddy suite`, `eddy scorecard` and
    /// `eddy rank`. It is also the purpose of `eddy test 3c`, which runs the test for Fly.io's challenge 3c.
    Assess(Storage),
    /// To perform randomized runs until one finds a bug, as `eddy test 3c --swarm` does.
    Search(Box<Strategies>),
    /// To count how many seeds produce each kind of failure, as `eddy test -w NAME --seeds N` does.
    Survey,
    /// To perform runs one at a time and print each to the console, as `eddy test -w NAME` does. The `Workbench` holds
    /// the available workloads and faults.
    Show(Reporting, Workbench),
}

/// Specifies which simulated runs are stored on disk. A simulated run can be replayed from its seed, but a real-time
/// run cannot, so a test's own real-time runs are always stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Storage {
    /// No runs.
    Nothing,
    /// The run that shows why the task failed.
    Failed,
    /// The first run, and the run that shows why the task failed.
    FirstAndFailed,
    /// All runs.
    Everything,
}

impl Purpose {
    /// Performs one run with Eddy (rather than Maelstrom) as the test harness. `is_first` is true for the task's first
    /// run.
    pub(super) fn perform(&self, spec: &TestSpec, seed: Seed, is_first: bool) -> Result<RunResult> {
        match self {
            Purpose::Show(reporting, workbench) => {
                run::run_and_print(spec, seed, reporting, workbench).inspect_err(|error| {
                    if !error.is::<run::Discarded>() {
                        eprint_line(format_args!("eddy: {error:#}"));
                    }
                })
            }
            Purpose::Search(strategies) => strategies.perform(spec, seed),
            Purpose::Survey if spec.config.is_simulated() => {
                run::run_in_memory_with_replay(spec, seed)
            }
            Purpose::Assess(Storage::Everything) => run::run_and_store(spec, seed),
            Purpose::Assess(Storage::FirstAndFailed) if is_first => run::run_and_store(spec, seed),
            Purpose::Assess(_) if spec.config.is_simulated() => run::run_in_memory(spec, seed),
            // The further run with partitions.
            Purpose::Assess(_) if spec.looks_only_for_bugs => {
                run::run_and_store_unless_passed(spec, seed)
            }
            Purpose::Assess(_) | Purpose::Survey => run::run_and_store(spec, seed),
        }
    }

    /// Returns whether the task should stop after this run.
    pub(super) fn stops_after(&self, run: &RunResult) -> bool {
        if run.is_harness_error() {
            return true;
        }
        let has_verdict = run.verdict().is_some();
        match self {
            Purpose::Assess(Storage::Everything) => run.origin.has_failed_to_start,
            // Stop if the run aborted without a verdict. A program that makes a run abort is often very slow to test,
            // so further runs would waste time.
            Purpose::Assess(_) => !has_verdict,
            Purpose::Search(_) if run.has_bug() => true,
            // A storm takes seconds to simulate.
            Purpose::Survey if run.has_bug() => run.warning(WarningKind::Storm).is_some(),
            // Stop if the run has no verdict. A *discarded* run is an exception: it is ignored because the machine was
            // overloaded.
            Purpose::Search(_) | Purpose::Survey => !has_verdict && !run.is_discarded(),
            Purpose::Show(..) => run.reported_verdict() != Verdict::Valid,
        }
    }

    /// Returns the indices of the failed or doubtful runs that should be stored. A survey stores the first run with each kind of
    /// failure, and with each kind of warning that proves a bug.
    pub(super) fn failures_to_store(&self, result: &SuiteResult) -> Vec<usize> {
        match self {
            Purpose::Assess(Storage::Nothing) | Purpose::Show(..) => Vec::new(),
            Purpose::Assess(Storage::Failed) => Vec::from_iter(result.failing_run_index()),
            Purpose::Assess(_) | Purpose::Search(_) => Vec::from_iter(result.notable_run_index()),
            Purpose::Survey => first_run_of_each_failure_kind(&result.runs),
        }
    }
}

/// Returns the indices of the runs with a bug that show a kind of failure that no earlier run has.
fn first_run_of_each_failure_kind(runs: &[RunResult]) -> Vec<usize> {
    let mut seen_kinds = BTreeSet::new();
    let mut indices = Vec::new();
    for (index, run) in runs.iter().enumerate() {
        let count_before = seen_kinds.len();
        seen_kinds.extend(run.failure_kinds());
        if let Some(bug) = run.bug_warning() {
            seen_kinds.insert(bug.kind.name().to_owned());
        }
        if seen_kinds.len() > count_before && run.has_bug() {
            indices.push(index);
        }
    }
    indices
}

/// Replays a simulated run and stores the replay. Then copies the replay's directory path, evidence and explanation
/// into `result`. The outcome in `result` never changes, even if the replay behaves differently or cannot be stored.
pub(super) fn replay_and_store(spec: &TestSpec, seed: Seed, result: &mut RunResult) {
    let stored_run = match run::run_and_store(spec, seed) {
        Ok(stored_run) => stored_run,
        Err(error) if error.is::<Interrupted>() => return,
        Err(error) => run::result_from_error(spec, seed, &error),
    };
    if stored_run.is_harness_error() {
        let problem = stored_run.reason();
        eprint_line(format_args!(
            "warning: seed {seed} has no report. {problem}"
        ));
    } else if replay_differs(spec, result, &stored_run) {
        let difference = "the replay for the report had another result.".to_owned();
        result
            .warnings
            .push(run::replay_differs_warning(difference));
    } else {
        result.adopt_report(stored_run);
    }
}

/// Returns whether a replay is too different from the original run to serve as its report.
fn replay_differs(spec: &TestSpec, original: &RunResult, replay: &RunResult) -> bool {
    if replay.status() != original.status() {
        return true;
    }
    // A program that is merely not deterministic keeps its report if it fails again.
    let has_program_changed = spec.program().is_ok_and(|program| program.has_changed());
    let finding = |run: &RunResult| {
        let problem = run
            .evidence
            .summary
            .clone()
            .or_else(|| run.problem().map(str::to_owned));
        (problem, run.bug_warning().map(|warning| warning.kind))
    };
    has_program_changed && finding(replay) != finding(original)
}
