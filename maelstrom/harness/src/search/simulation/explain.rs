//! Explains a simulated run by listing its important events.

use super::closure::Replay;
use super::{Reduction, Run, closure};
use crate::analysis::explanation::{Explanation, Replayer};

/// Returns one line for each event that led to the run's anomaly, in chronological order. If there is no anomaly, the
/// lines list the run's faults and its first few operations. If the run was aborted, they list the last few.
///
/// The simulation must have recorded all of the run's messages.
pub fn story(run: &Run) -> Vec<String> {
    explanation_of(run).lines()
}

/// Explains a failing run, and verifies the suspected cause by replaying the run. `simulate` must produce the same run
/// on every call. Returns `None` if the run cannot be replayed, or if there is no anomaly to explain.
#[doc(hidden)]
pub fn explain(simulate: impl Fn() -> Run) -> Option<Explanation> {
    // A `Reduction` selects which operations and faults to keep. The default keeps all of them. `closure::replay` calls
    // `simulate` and intercepts the resulting run, so the return value of `simulate` is not needed.
    let replay = |reduction: &Reduction| closure::replay(&|| drop(simulate()), reduction);
    let run = replay_and_explain(Reduction::default(), &replay)?;
    if run.failure().is_some() || run.results.has_workload_anomaly() {
        run.results.diagnosis
    } else {
        None
    }
}

/// Replays a run, keeping only the operations and faults that `reduction` selects. If the replayed run shows an
/// anomaly, this function adds an explanation to its results, and verifies the suspected cause with more replays.
/// Returns `None` if the replay cannot be performed.
pub(super) fn replay_and_explain(mut reduction: Reduction, replay: Replay<'_>) -> Option<Run> {
    // Record the nodes' states, so that a report can show them.
    reduction.watches_states = true;
    let mut run = replay(&reduction).ok()?;
    if run.failure().is_some() {
        run.results.diagnosis = Some(explanation_of(&run));
        run.with_parts(|run, trace, results| {
            results.find_exchange(run, trace.messages.as_ref(), &trace.log_without_startup());
            results.is_explained = true;
        });
        return Some(run);
    }
    // An intervention suppresses some faults in a replay, to test whether those faults cause the anomaly.
    let intervene = |intervention| {
        let modified_reduction = Reduction {
            intervention: Some(intervention),
            ..reduction.clone()
        };
        replay(&modified_reduction).ok()?.into_checked_history()
    };
    run.diagnose(Some(Replayer::Whole(&intervene)));
    // A protocol error takes the place of a diagnosis, but the caller has asked about the anomaly itself.
    if run.results.is_explained_by_breach() && run.results.has_workload_anomaly() {
        run.results.diagnosis = Some(explanation_of(&run));
    }
    Some(run)
}

/// Explains a run without replaying it. If there is no anomaly, the explanation lists the run's faults and its first
/// few operations.
pub(super) fn explanation_of(run: &Run) -> Explanation {
    let table = run.message_table();
    let results = run.results();
    let history = run.history();
    // The history of an aborted run lacks the final reads, so the checker may report losses that never happened.
    if let Some(failure) = run.failure() {
        return Explanation::of_abort(run.decoder(), results, history, &table, failure);
    }
    let anomaly_explanation = Explanation::of(run.decoder(), results, history, Some(&table));
    anomaly_explanation.unwrap_or_else(|| {
        let headline = format!("the verdict is {}", run.verdict().name());
        Explanation::of_operations(run.decoder(), results, history, Some(&table), headline)
    })
}
