//! Shrinks a failing run to the smallest run that fails in the same way.
//!
//! The search first tries only the operations and faults that show the failure. It then replays the failing run with
//! fewer faults, nodes, clients, operations and affected messages, and with less time. Any run that still fails is
//! reduced further. Lists are reduced with [`delta_debug`]. The search is deterministic. It ends when nothing smaller
//! fails, or when its budget is used up.
//!
//! The attack of an adversary is reduced [by sampling](super::smaller_attack) instead.
//!
//! A smaller run must show the same failure. It must also be a fair test that correct nodes can pass, so the recovery
//! period and the final phase are never shortened. Finally, it must not fail because of a kind of fault that played no
//! part in the original failure.
//!
//! The search takes any function that replays a run with a reduction. For a scenario in a test, that function is
//! in [`reduced_run`].

mod search;

use anyhow::Result;

use super::Run;
use super::reduced_run::{self, TrialSummary, probe, with_reduction};
use super::reduction::Reduction;
use crate::host::Interrupted;
use search::search;

/// The default search budget, in multiples of the failing run's cost. `EDDY_SHRINK` overrides it.
const DEFAULT_BUDGET: u64 = 60;

/// The smallest run that was found to fail in the same way as another.
pub(super) struct SmallestRun {
    /// How many runs the search took.
    pub(super) trials: u64,
    /// A one-line description of the run.
    pub(super) description: String,
    /// The anomaly and the events that led to it.
    pub(super) explanation: Vec<String>,
    /// The command that replays the run.
    pub(super) command: String,
    /// The path of its page, if one was written.
    pub(super) page: Option<String>,
}

/// Returns the search budget from `EDDY_SHRINK`, in multiples of the failing run's cost. 0 disables shrinking.
///
/// # Errors
///
/// Returns an error if the variable is not a number.
pub fn shrink_budget() -> Result<u64, String> {
    Ok(super::seeds::try_number_from_env("EDDY_SHRINK")?.unwrap_or(DEFAULT_BUDGET))
}

/// Shrinks the failing run of a scenario, explains it, and writes it to the store that `EDDY_REPORT_DIR` names, by
/// default `store`. `replay` is the command that replays the full run. Returns `None` if the scenario failed for a
/// reason other than the run's verdict, or if the budget is 0.
pub(super) fn smallest(
    run: u64,
    budget: u64,
    replay: &str,
    scenario: &dyn Fn(),
) -> Option<SmallestRun> {
    let Shrunk { reduction, trials } = search_scenario(run, budget, scenario)?;
    let command = format!("EDDY_SHRUNK='{reduction}' {replay}");
    let mut smallest = reduced_run::explained(&reduction, scenario)?;
    let explanation = super::explain::explanation_of(&smallest);
    smallest
        .results
        .quote_log(&smallest.outcome.history, &smallest.outcome.log);
    Some(SmallestRun {
        trials,
        description: smallest.description().to_owned(),
        explanation: [explanation.headline()]
            .into_iter()
            .chain(explanation.lines())
            .chain(explanation.replay_summary())
            .chain(smallest.results.log_lines())
            .collect(),
        page: Some(reduced_run::write_page(&smallest, &command)),
        command,
    })
}

/// Replays a failing run with more and more parts removed. Returns the smallest run found that fails in the same way,
/// with all its messages recorded, or `None` if the run is valid.
///
/// The runs together cost at most `budget` times as many messages and operations as the first. `perform` must produce
/// the same run on every call.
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
/// let perform = || -> Run {
///     let load = Load::of(Echo).rate(50.0).time_limit(secs(5));
///     Simulation::new(1).nodes(3, |_: &glomers::Context| Wrong).run(load)
/// };
/// let smallest = shrink(60, perform).expect("the run is not valid");
/// assert_eq!(story(&smallest).len(), 1);
/// ```
pub fn shrink(budget: u64, perform: impl Fn() -> Run) -> Option<Run> {
    let [smallest, _] = shrink_beside(budget, &perform, &perform)?;
    Some(smallest)
}

/// Shrinks a run as [`shrink`] does, and applies the same reduction to `other`, a run with different nodes. Callers use
/// this to check that correct nodes can still pass the reduced test.
#[doc(hidden)]
pub fn shrink_beside(
    budget: u64,
    perform: impl Fn() -> Run,
    other: impl Fn() -> Run,
) -> Option<[Run; 2]> {
    let scenario = || drop(perform());
    let reduction = search_scenario(0, budget, &scenario)?.reduction;
    let mut smallest = with_reduction(reduction.clone(), &perform);
    super::explain::test_cause(&mut smallest, &reduction, |modified_reduction| {
        Some(with_reduction(modified_reduction, &perform))
    });
    Some([smallest, with_reduction(reduction, other)])
}

/// The result of a search.
#[derive(Debug)]
pub struct Shrunk {
    /// The reduction that produces the smallest run.
    pub reduction: Reduction,
    /// How many smaller runs were tried.
    pub trials: u64,
}

/// Shrinks a failing run on any deterministic host. `replay` performs the run with a reduction, and the search begins
/// with `start`. Commands of a schedule are left out only if `start` lists them. The budget is as for [`shrink`].
///
/// If `replay` returns an error, that reduction is rejected. The error [`Interrupted`] ends the search with the
/// smallest run so far. Returns `None` if the run has no failure that can be shrunk.
pub fn shrink_replays(
    budget: u64,
    start: Reduction,
    replay: &dyn Fn(&Reduction) -> Result<Run>,
) -> Option<Shrunk> {
    search(start, budget, &|reduction| match replay(reduction) {
        Ok(run) => Ok(Some(TrialSummary::of(&run, false))),
        Err(error) if error.is::<Interrupted>() => Err(Interrupted),
        Err(_) => Ok(None),
    })
}

/// Shrinks the scenario's run with index `run`.
fn search_scenario(run: u64, budget: u64, scenario: &dyn Fn()) -> Option<Shrunk> {
    let unreduced = Reduction {
        run,
        ..Reduction::default()
    };
    search(unreduced, budget, &|reduction| {
        Ok(probe(reduction.clone(), scenario))
    })
}
