//! Explains a small run as a list of events.

use super::{Reduction, Run, reduced_run};
use crate::explanation::Explanation;
use crate::recording::Recording;
use crate::trace::{MessageTable, StateLog};

pub use crate::explanation::EVENTS_MAX;

/// Returns a line for each event that shows what went wrong, in chronological order. For a run without an anomaly,
/// lists its first operations and its faults.
///
/// The run must have recorded all messages.
pub fn story(run: &Run) -> Vec<String> {
    explanation_of(run).lines()
}

/// Explains a failing run, and tests the cause by replays. `perform` must produce the same run on every call.
pub fn explain(perform: impl Fn() -> Run) -> Option<Explanation> {
    let run = reduced_run::explained(&Reduction::default(), &|| drop(perform()))?;
    run.results().explained().cloned()
}

/// Attaches an explanation to a reduced run, and tests its cause. `replay` repeats the run with a different reduction.
pub(super) fn test_cause(
    run: &mut Run,
    reduction: &Reduction,
    replay: impl Fn(Reduction) -> Option<Run>,
) {
    let table = run.message_table();
    run.results
        .explain_by_replay(&run.outcome.history, &table, &|intervention| {
            replay(Reduction {
                intervention: Some(intervention),
                ..reduction.clone()
            })?
            .into_checked_history()
        });
}

/// Returns an explanation of a run, whatever its verdict.
pub(super) fn explanation_of(run: &Run) -> Explanation {
    let table = run.message_table();
    let (results, history) = (run.results(), run.history());
    let anomaly = Explanation::of(results, history, Some(&table));
    anomaly.unwrap_or_else(|| {
        let claim = match run.failure() {
            Some(failure) => format!("the run was aborted: {failure:#}"),
            None => format!("the verdict is {}", run.verdict().name()),
        };
        Explanation::of_operations(results, history, Some(&table), claim)
    })
}

impl<'a> Recording<'a> {
    /// Creates the recording of a simulated run, with the states that its nodes reported.
    pub fn of(
        run: &'a Run,
        table: &'a MessageTable,
        explanation: Option<&Explanation>,
    ) -> Recording<'a> {
        Recording::of_results(
            run.workload(),
            run.results(),
            run.history(),
            table,
            explanation,
        )
        .with_states(&StateLog::of(run.states()))
    }
}
