//! Explains a small run as a list of events.

use super::shrink::Replay;
use super::{Reduction, Run, closure};
use crate::explanation::Explanation;
use crate::recording::Recording;
use crate::trace::{MessageTable, StateLog};

pub use crate::explanation::EVENTS_MAX;

/// Returns one line for each event that led to the run's anomaly, in chronological order. If the run has no anomaly,
/// the lines list its first operations and its faults.
///
/// The run must have recorded all messages.
pub fn story(run: &Run) -> Vec<String> {
    explanation_of(run).lines()
}

/// Explains a failing run, and verifies the suspected cause by replaying the run. `simulate` must produce the same run
/// on every call.
pub fn explain(simulate: impl Fn() -> Run) -> Option<Explanation> {
    let replay = |reduction: &Reduction| closure::replay(&|| drop(simulate()), reduction);
    explained_replay(Reduction::default(), &replay)?
        .results
        .diagnosis
}

/// Replays a run for a report, without the parts that `reduction` removes. Returns `None` if the replay cannot run. If
/// the run fails, explains it and verifies the suspected cause with more replays.
pub(super) fn explained_replay(mut reduction: Reduction, replay: Replay<'_>) -> Option<Run> {
    reduction.watches_states = true;
    let mut run = replay(&reduction).ok()?;
    let table = run.message_table();
    run.results
        .explain_by_replay(&run.outcome.history, &table, &|intervention| {
            let modified_reduction = Reduction {
                intervention: Some(intervention),
                ..reduction.clone()
            };
            replay(&modified_reduction).ok()?.into_checked_history()
        });
    Some(run)
}

/// Returns an explanation of a run, regardless of its verdict.
pub(super) fn explanation_of(run: &Run) -> Explanation {
    let table = run.message_table();
    let (results, history) = (run.results(), run.history());
    let anomaly = Explanation::of(results, history, Some(&table));
    anomaly.unwrap_or_else(|| {
        let headline = match run.failure() {
            Some(failure) => format!("the run was aborted: {failure:#}"),
            None => format!("the verdict is {}", run.verdict().name()),
        };
        Explanation::of_operations(results, history, Some(&table), headline)
    })
}

impl<'a> Recording<'a> {
    /// Creates a recording of a simulated run, including the states that its nodes reported.
    pub fn of(
        run: &'a Run,
        table: &'a MessageTable,
        explanation: Option<&Explanation>,
    ) -> Recording<'a> {
        let findings = run.results().findings();
        Recording::new(run.workload(), run.history(), table, explanation, &findings)
            .with_states(&StateLog::of(run.states()))
    }
}
