//! Shrinks a failing run to the smallest run that fails in the same way.
//!
//! The search replays the run with various *reductions*. A reduction lists the parts of the run to keep. The first
//! reduction keeps only the operations and faults that demonstrate the failure. Later reductions remove faults, nodes,
//! clients or operations. They can also shorten the time limit, or exempt individual messages from a fault.
//!
//! Any run that still fails is reduced further. Lists, such as the list of operations, are reduced with
//! [`delta_debug`]. The search is deterministic. It ends when no smaller run fails, or when its budget is exhausted.
//!
//! A run may also include the *adversary*, a nemesis that injects targeted faults. To shrink the adversary's attack,
//! the search tries [randomly chosen smaller attacks](super::smaller_attack) instead of using delta debugging.
//!
//! A smaller run is accepted only if it meets three conditions. First, it must show the same failure. Second, its
//! failure must not depend on a kind of fault that played no part in the original failure. Third, correct nodes must be
//! able to pass it. The search therefore never shortens the recovery period after the faults, or the final reads.
//!
//! The search executes each reduction through a [replay function](Replay). If a test builds its run inside a closure,
//! the [`closure`] module provides the replay function.

mod search;

use anyhow::Result;

use super::closure::Replay;
use super::explain::{explanation_of, replay_and_explain};
use super::reduction::Reduction;
use super::{Run, closure};
pub use search::{Shrunk, shrink_replays};

/// The default search budget, in multiples of the failing run's cost. The cost of a run is its number of messages plus
/// its number of operations. The environment variable `EDDY_SHRINK` overrides this default.
const DEFAULT_BUDGET: u64 = 60;

/// Returns the search budget from `EDDY_SHRINK`, in multiples of the failing run's cost. A budget of 0 disables
/// shrinking.
///
/// # Errors
///
/// Returns an error if the variable is not a number.
#[doc(hidden)]
pub fn shrink_budget() -> Result<u64, String> {
    Ok(super::env::try_number_from_env("EDDY_SHRINK")?.unwrap_or(DEFAULT_BUDGET))
}

/// Shrinks a failing run, and stores the smallest run under `EDDY_REPORT_DIR` (default: `store`). Returns the lines of
/// a report that explains the smallest run.
///
/// `scenario` is the body of a test. It may execute several runs, and `run_index` identifies the run that failed.
/// `replay_command` is the shell command that replays the original run.
///
/// Returns `None` if the budget is 0, or if the run is valid and the test failed for some other reason.
pub(super) fn shrink_and_report(
    run_index: u64,
    budget: u64,
    replay_command: &str,
    scenario: &dyn Fn(),
) -> Option<Vec<String>> {
    let replay = |reduction: &Reduction| closure::replay(scenario, reduction);
    let Shrunk { reduction, trials } =
        shrink_replays(budget, Reduction::of_run(run_index), &replay)?;
    let command = format!("EDDY_SHRUNK='{reduction}' {replay_command}");
    let smallest_run = replay_and_explain(reduction, &replay)?;
    let diagnosis = smallest_run.results.diagnosis().cloned();
    let explanation = diagnosis.unwrap_or_else(|| explanation_of(&smallest_run));
    let mut lines = vec![
        format!(
            "the smallest run that was found to fail in the same way ({trials} runs tried): {}",
            smallest_run.description()
        ),
        explanation.headline(),
    ];
    lines.extend(explanation.lines());
    lines.extend(explanation.replay_summary());
    lines.extend_from_slice(smallest_run.results.facts());
    lines.extend(smallest_run.results.exchange().lines());
    lines.push(format!("replay it: {command}"));
    lines.push(smallest_run.store_failed_run(&command));
    Some(lines)
}

/// Replays a failing run with more and more parts removed. Returns the smallest run that still fails in the same way.
/// All messages of that run are recorded. Returns `None` if the original run is valid, or if `budget` is 0.
///
/// The total cost of the replays, counted in messages and operations, is at most `budget` times the cost of the
/// original run. An aborted run counts as at least 1,000. `simulate` must produce the same run on every call.
///
/// ```
/// # use eddy_harness::simulation::{Load, Run, Simulation, secs, shrink, story};
/// # use eddy_harness::workload::Echo;
/// # use serde_json::{Value, json};
/// # #[derive(Clone)]
/// # struct Wrong;
/// # impl glomers::Node for Wrong {
/// #     type Request = Value;
/// #     type Reply = Value;
/// #     async fn handle(&self, _: Value, _: &glomers::Context) -> glomers::Result<Value> {
/// #         Ok(json!({"type": "echo_ok", "echo": "something else"}))
/// #     }
/// # }
/// let simulate = || -> Run {
///     let load = Load::of(Echo).rate(50.0).time_limit(secs(5));
///     Simulation::new(1).nodes(3, |_: &glomers::Context| Wrong).run(load)
/// };
/// let smallest = shrink(60, simulate).expect("the run is not valid");
/// // `story` lists the events that led to the failure.
/// assert_eq!(story(&smallest).len(), 1);
/// ```
pub fn shrink(budget: u64, simulate: impl Fn() -> Run) -> Option<Run> {
    let [smallest_run, _] = shrink_with_reference(budget, &simulate, &simulate)?;
    Some(smallest_run)
}

/// Shrinks a run as [`shrink`] does, and then applies the same reduction to `simulate_reference`, which runs a correct
/// node implementation. Returns the smallest run of `simulate`, followed by the reduced run of `simulate_reference`.
/// Callers use the second run to check that correct nodes still pass the reduced test.
#[doc(hidden)]
pub fn shrink_with_reference(
    budget: u64,
    simulate: impl Fn() -> Run,
    simulate_reference: impl Fn() -> Run,
) -> Option<[Run; 2]> {
    let replay = |reduction: &Reduction| closure::replay(&|| drop(simulate()), reduction);
    let reduction = shrink_replays(budget, Reduction::default(), &replay)?.reduction;
    let reference_run = closure::replay(&|| drop(simulate_reference()), &reduction).ok()?;
    Some([replay_and_explain(reduction, &replay)?, reference_run])
}
