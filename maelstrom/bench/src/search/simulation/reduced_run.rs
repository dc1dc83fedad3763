//! Runs a scenario with parts of one run removed.
//!
//! The shrinker needs a function that replays a run with a reduction. However, the scenario passed to `for_seeds` or
//! `shrink` is a closure that builds its own runs and has no reduction parameter. This module bridges the gap with a
//! thread-local [`ActiveReduction`], which [`Simulation::run`] reads.
//!
//! A *probe* is a call of the scenario that captures the reduced run and then unwinds, skipping the scenario's
//! assertions.
//!
//! [`Simulation::run`]: super::Simulation::run

use std::any::Any;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::Path;
use std::time::Duration;

use super::excerpt::Witnesses;
use super::reduction::Reduction;
use super::smaller_attack::RecordedAttack;
use super::{Run, explain};
use crate::check::log::ErrorType;
use crate::check::{Analysis, Availability, Verdict};
use crate::decisions::DecisionCounts;

/// The shrinker's summary of a reduced run.
#[derive(Clone, Debug)]
pub(super) struct TrialSummary {
    /// The kinds of failure: the names of the anomalies that the workload's checker found, or `aborted`. Empty if the
    /// run is valid.
    pub(super) failures: BTreeSet<String>,
    /// The fault kinds that the explanation of the failure cites, such as `partition`.
    pub(super) faults: BTreeSet<String>,
    /// The operations and faults that demonstrate the failure.
    pub(super) witnesses: Witnesses,
    /// The adversary's moves, if the run failed and had an adversary.
    pub(super) attack: Option<RecordedAttack>,
    pub(super) decisions: DecisionCounts,
    pub(super) operations: usize,
    pub(super) nodes: usize,
    pub(super) clients: usize,
    pub(super) time_limit: Duration,
    pub(super) has_fault_scripts: bool,
    /// Whether nodes were killed.
    pub(super) has_kills: bool,
    /// The cost of the run, as the number of messages and operations.
    pub(super) cost: u64,
    /// A hash that identifies the run's behavior.
    pub(super) fingerprint: u64,
}

/// The reduction that applies to a run on the current thread.
struct ActiveReduction {
    reduction: Reduction,
    /// The number of runs that the scenario has started.
    runs_started: u64,
    /// Whether this is a probe, which captures the reduced run and then aborts the scenario.
    is_probe: bool,
    /// Whether the run will appear in a report.
    is_reported: bool,
    /// The run that a probe captured, and whether it had fault scripts.
    captured_run: Option<(Run, bool)>,
}

thread_local! {
    static ACTIVE_REDUCTION: RefCell<Option<ActiveReduction>> = const { RefCell::new(None) };
}

/// The panic payload with which a probe unwinds out of its scenario.
struct ProbeFinished;

/// Returns the reduction for the run that is about to start, if any.
pub(super) fn next_reduction() -> Option<Reduction> {
    ACTIVE_REDUCTION.with_borrow_mut(|active| {
        let active = active.as_mut()?;
        let run_index = active.runs_started;
        active.runs_started += 1;
        (run_index == active.reduction.run).then(|| active.reduction.clone())
    })
}

/// Returns whether the current thread is running a probe.
pub(super) fn is_probing() -> bool {
    ACTIVE_REDUCTION.with_borrow(|active| active.as_ref().is_some_and(|active| active.is_probe))
}

/// Returns whether the current thread's run will appear in a report.
pub(super) fn is_reported() -> bool {
    ACTIVE_REDUCTION.with_borrow(|active| active.as_ref().is_some_and(|active| active.is_reported))
}

/// Handles a finished reduced run. In a probe, saves the run and unwinds out of the scenario. Otherwise returns the
/// run.
pub(super) fn intercept_if_probing(run: Run, has_fault_scripts: bool) -> Run {
    if !is_probing() {
        return run;
    }
    ACTIVE_REDUCTION.with_borrow_mut(|active| {
        let active = active
            .as_mut()
            .expect("a reduced run has an active reduction");
        active.captured_run = Some((run, has_fault_scripts));
    });
    end_probe()
}

/// Ends a probe by unwinding out of its scenario.
pub(super) fn end_probe() -> ! {
    // `resume_unwind` does not call the panic hook, so nothing is printed.
    resume_unwind(Box::new(ProbeFinished))
}

/// Calls a scenario with `reduction` applied to one of its runs.
pub(super) fn with_reduction<T>(reduction: Reduction, scenario: impl FnOnce() -> T) -> T {
    activate_reduction(reduction, false, false);
    let result = catch_unwind(AssertUnwindSafe(scenario));
    ACTIVE_REDUCTION.take();
    result.unwrap_or_else(|panic| resume_unwind(panic))
}

fn activate_reduction(reduction: Reduction, is_probe: bool, is_reported: bool) {
    ACTIVE_REDUCTION.set(Some(ActiveReduction {
        reduction,
        runs_started: 0,
        is_probe,
        is_reported,
        captured_run: None,
    }));
}

/// Executes one reduced run of a scenario and summarizes it. Returns `None` if the scenario ended before that run.
pub(super) fn probe(reduction: Reduction, scenario: &dyn Fn()) -> Option<TrialSummary> {
    let (run, has_fault_scripts) = capture_run(reduction, false, scenario)?;
    Some(TrialSummary::of(&run, has_fault_scripts))
}

/// Executes one reduced run of a scenario for a report. If the run fails, verifies the suspected cause with replays.
pub(super) fn run_and_explain(reduction: &Reduction, scenario: &dyn Fn()) -> Option<Run> {
    let (mut run, _) = capture_run(reduction.clone(), true, scenario)?;
    explain::explain_and_verify(&mut run, reduction, |modified_reduction| {
        Some(capture_run(modified_reduction, true, scenario)?.0)
    });
    Some(run)
}

/// Executes one reduced run of a scenario. Returns the run and whether it had fault scripts.
fn capture_run(
    reduction: Reduction,
    is_reported: bool,
    scenario: &dyn Fn(),
) -> Option<(Run, bool)> {
    activate_reduction(reduction, true, is_reported);
    let outcome: Result<(), Box<dyn Any + Send>> = catch_unwind(AssertUnwindSafe(scenario));
    drop(outcome);
    super::tally::take_totals();
    ACTIVE_REDUCTION.take()?.captured_run
}

/// Stores a run under `EDDY_REPORT_DIR`. Returns a message with the command that renders the run's report, or with the
/// error if the run could not be stored.
pub(super) fn store_run(run: &Run, command: &str) -> String {
    let root = std::env::var_os("EDDY_REPORT_DIR").unwrap_or_else(|| "store".into());
    match run.store(Path::new(&root), &run.record(Some(command)), None) {
        Ok(results_path) => {
            let run_dir = results_path.parent().unwrap_or(&results_path).display();
            format!("`eddy analyze {run_dir} --report {run_dir}` draws it")
        }
        Err(error) => format!("not written: {error:#}"),
    }
}

impl TrialSummary {
    /// Returns a size score for the run, which estimates how hard the run is for a person to follow.
    pub(super) fn size(&self) -> usize {
        let moves = self.attack.as_ref().map_or(0, RecordedAttack::move_count);
        2 * self.operations + moves + self.nodes
    }

    pub(super) fn of(run: &Run, has_fault_scripts: bool) -> TrialSummary {
        let settings = run.settings();
        let failures = failure_kinds(run);
        let (mut faults, mut witnesses, mut attack) = Default::default();
        if !failures.is_empty() {
            let explanation = explain::explanation_of(run);
            faults = explanation.faults(run.history());
            attack = RecordedAttack::of(run, &explanation.operations());
            witnesses = Witnesses::of(
                run.history(),
                &explanation.operations(),
                settings.concurrency,
            );
        }
        TrialSummary {
            failures,
            faults,
            witnesses,
            attack,
            decisions: run.decision_counts(),
            operations: run.operations(),
            nodes: settings.nodes.len(),
            clients: settings.concurrency,
            time_limit: settings.time_limit,
            has_fault_scripts,
            has_kills: run.kills() > 0,
            fingerprint: run.fingerprint(),
            cost: run.journal().all().sent + run.operations() as u64,
        }
    }
}

/// Returns the kinds of failure in a run's verdict. The anomaly `unseen` (messages that no poll returned) counts only
/// if nothing else is wrong, because correct nodes also show that anomaly when clients get no replies.
pub(super) fn failure_kinds(run: &Run) -> BTreeSet<String> {
    if run.failure().is_some() {
        return ["aborted".to_owned()].into();
    }
    let mut failures = run.results().workload_failures();
    if failures.len() > 1 {
        failures.remove(ErrorType::Unseen.name());
    }
    // Count availability only if the requirement is `total`, which a single failed operation violates. A fractional
    // requirement is meaningless in a shrunk run.
    let availability = run.results().availability();
    if failures.is_empty()
        && availability.required == Some(Availability::Total)
        && availability.verdict() == Verdict::Invalid
    {
        failures.insert("availability".to_owned());
    }
    failures
}
