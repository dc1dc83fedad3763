//! Shrinks a failing run to the smallest run that fails in the same way.
//!
//! The search first tries a run with only the operations and faults that demonstrate the failure. It then replays the
//! failing run with fewer faults, nodes, clients, operations and message faults, and with a shorter time limit. Any run
//! that still fails is reduced further. Lists are reduced with [`delta_debug`]. The search is deterministic. It ends
//! when no smaller run fails, or when its budget is exhausted.
//!
//! The attack of the adversary (a nemesis that injects targeted faults in rounds) is reduced [by
//! sampling](super::smaller_attack) instead.
//!
//! A smaller run must show the same failure. It must also be a fair test that correct nodes can pass, so the recovery
//! period and the final phase are never shortened. Finally, the smaller run's failure must not depend on a fault kind
//! that played no part in the original failure.
//!
//! The search works with any [function that replays a run with a reduction](Replay). A reduction lists the parts of the
//! run to keep. If a test builds its run inside a closure, module [`closure`] provides the replay function.

mod search;

use anyhow::Result;

use super::explain::{explained_replay, explanation_of};
use super::reduction::Reduction;
use super::{Run, closure};
pub use search::{Shrunk, shrink_replays};

/// The default search budget, in multiples of the failing run's cost. The cost of a run is its number of messages and
/// operations. `EDDY_SHRINK` overrides it.
const DEFAULT_BUDGET: u64 = 60;

/// A function that executes a deterministic run with a reduction.
pub type Replay<'a> = &'a dyn Fn(&Reduction) -> Result<Run>;

/// Returns the search budget from `EDDY_SHRINK`, in multiples of the failing run's cost. A budget of 0 disables
/// shrinking.
///
/// # Errors
///
/// Returns an error if the variable is not a number.
pub fn shrink_budget() -> Result<u64, String> {
    Ok(super::seeds::try_number_from_env("EDDY_SHRINK")?.unwrap_or(DEFAULT_BUDGET))
}

/// Shrinks the failing run of a scenario (the body of a test), explains the result, and stores it under
/// `EDDY_REPORT_DIR` (default: `store`). `replay_command` replays the original run. Returns the lines of a report, or
/// `None` if the scenario failed for a reason other than the run's verdict, or if the budget is 0.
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
    let mut smallest_run = explained_replay(reduction, &replay)?;
    let explanation = explanation_of(&smallest_run);
    smallest_run
        .results
        .quote_log(&smallest_run.outcome.history, &smallest_run.outcome.log);
    let mut lines = vec![
        format!(
            "the smallest run that was found to fail in the same way ({trials} runs tried): {}",
            smallest_run.description()
        ),
        explanation.headline(),
    ];
    lines.extend(explanation.lines());
    lines.extend(explanation.replay_summary());
    lines.extend(smallest_run.results.log_lines());
    lines.push(format!("replay it: {command}"));
    lines.push(smallest_run.store_failure(&command));
    Some(lines)
}

/// Replays a failing run with more and more parts removed. Returns the smallest run that still fails in the same way,
/// with all its messages recorded. Returns `None` if the original run is valid, or if `budget` is 0.
///
/// The total cost of the replays, counted in messages and operations, is at most `budget` times the cost of the
/// original run. `simulate` must produce the same run on every call.
///
/// ```
/// # use eddy_bench::simulation::{Load, Run, Simulation, secs, shrink, story};
/// # use eddy_bench::workload::Echo;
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
/// assert_eq!(story(&smallest).len(), 1);
/// ```
pub fn shrink(budget: u64, simulate: impl Fn() -> Run) -> Option<Run> {
    let [smallest_run, _] = shrink_with_reference(budget, &simulate, &simulate)?;
    Some(smallest_run)
}

/// Shrinks a run as [`shrink`] does, and applies the same reduction to `simulate_other`, which runs a different node
/// implementation. Returns the smallest run of `simulate`, followed by the reduced run of `simulate_other`. Callers use
/// this function to check that correct nodes still pass the reduced test.
#[doc(hidden)]
pub fn shrink_with_reference(
    budget: u64,
    simulate: impl Fn() -> Run,
    simulate_other: impl Fn() -> Run,
) -> Option<[Run; 2]> {
    let replay = |reduction: &Reduction| closure::replay(&|| drop(simulate()), reduction);
    let reduction = shrink_replays(budget, Reduction::default(), &replay)?.reduction;
    let other_run = closure::replay(&|| drop(simulate_other()), &reduction).ok()?;
    Some([explained_replay(reduction, &replay)?, other_run])
}
