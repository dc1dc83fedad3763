//! The smallest run that fails in the same way.
//!
//! First, only the operations and faults that show the failure are tried. Then the failing run is replayed with parts
//! of it left out: faults, time, nodes, clients, operations and affected messages. What still fails is kept and reduced
//! further, lists by [`delta_debug`]. The search is deterministic. It ends when nothing smaller fails, or when its
//! budget is used up.
//!
//! A smaller run must be the same failure. So it asks of nodes only what correct ones can do: the recovery and the
//! final phase stay whole. And it must not fail because of a kind of fault that has no part in the original failure.
//!
//! The search takes any function that replays a run with a reduction. For a scenario in a test, that function is
//! in [`reduced_run`].

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Result;

use super::delta_debug::{Tested, delta_debug};
use super::excerpt::Witnesses;
use super::reduced_run::{self, Observed, probe, with_reduction};
use super::reduction::Reduction;
use super::{Run, is_same_failure};
use crate::decisions::{DecisionCounts, Kept};
use crate::host::Interrupted;

/// The cost of a search in multiples of the failing run's cost, unless `EDDY_SHRINK` says otherwise.
const DEFAULT_BUDGET: u64 = 60;

/// The most rounds of the search; a round may make room for another.
const ROUNDS_MAX: usize = 3;

/// The smallest run that was found to fail in the same way as another.
pub(super) struct Smallest {
    /// How many runs the search took.
    pub(super) trials: u64,
    /// The run in one line.
    pub(super) description: String,
    /// What went wrong in it, and what happened.
    pub(super) explanation: Vec<String>,
    /// The command that repeats it.
    pub(super) command: String,
    /// The path of its page, if one was written.
    pub(super) page: Option<String>,
}

/// Returns the number in `EDDY_SHRINK`, the budget of a search in multiples of the failing run's cost;
/// 0 for no search.
///
/// # Errors
///
/// The variable is not a number.
pub fn shrink_budget() -> Result<u64, String> {
    Ok(super::seeds::try_number_from_env("EDDY_SHRINK")?.unwrap_or(DEFAULT_BUDGET))
}

/// Makes the failing run of a scenario smaller, tells it, and writes its page to the store that
/// `EDDY_REPORT_DIR` names, by default `store`. `replay` is the command that repeats the whole run. Returns `None` if the run's verdict is not what failed,
/// or without a budget.
pub(super) fn smallest(
    run: u64,
    budget: u64,
    replay: &str,
    scenario: &dyn Fn(),
) -> Option<Smallest> {
    let Shrunk { reduction, trials } = search_scenario(run, budget, scenario)?;
    let command = format!("EDDY_SHRUNK='{reduction}' {replay}");
    let mut smallest = reduced_run::explained(&reduction, scenario)?;
    let explanation = super::explain::tell(&smallest);
    smallest
        .results
        .quote_log(&smallest.outcome.history, &smallest.outcome.log);
    Some(Smallest {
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

/// Repeats a failing run with ever more left out, and returns the smallest run that was found to fail
/// in the same way, with all its messages recorded. `None` if the run is valid.
///
/// The runs together cost at most `budget` times as many messages and operations as the first.
/// `perform` must perform the same run whenever it is called.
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

/// Shrinks a run as [`shrink`] does, and leaves the same out of the run of other nodes. Correct nodes must pass it:
/// otherwise the smallest run asks of nodes what none can do.
#[doc(hidden)]
pub fn shrink_beside(
    budget: u64,
    perform: impl Fn() -> Run,
    other: impl Fn() -> Run,
) -> Option<[Run; 2]> {
    let scenario = || drop(perform());
    let reduction = search_scenario(0, budget, &scenario)?.reduction;
    let mut smallest = with_reduction(reduction.clone(), &perform);
    super::explain::test_cause(&mut smallest, &reduction, |changed| {
        Some(with_reduction(changed, &perform))
    });
    Some([smallest, with_reduction(reduction, other)])
}

/// The result of a search.
#[derive(Debug)]
pub struct Shrunk {
    /// What is left of the run.
    pub reduction: Reduction,
    /// How many smaller runs were tried.
    pub trials: u64,
}

/// Shrinks a failing run on any deterministic host. `replay` performs the run with a reduction, and the search begins
/// with `start`. Commands of a schedule are left out only if `start` lists them. The budget is as for [`shrink`].
///
/// An error of `replay` rejects that reduction, and [`Interrupted`] ends the search with the smallest run so far.
/// Returns `None` if the run has no failure that can be shrunk.
pub fn shrink_replays(
    budget: u64,
    start: Reduction,
    replay: &dyn Fn(&Reduction) -> Result<Run>,
) -> Option<Shrunk> {
    search(start, budget, &|reduction| match replay(reduction) {
        Ok(run) => Ok(Some(Observed::of(&run, false))),
        Err(error) if error.is::<Interrupted>() => Err(Interrupted),
        Err(_) => Ok(None),
    })
}

/// Performs a reduced run. Returns `None` if the workload cannot run with that reduction.
type Probe<'a> = &'a dyn Fn(&Reduction) -> Result<Option<Observed>, Interrupted>;

/// Shrinks the scenario's run of this number.
fn search_scenario(run: u64, budget: u64, scenario: &dyn Fn()) -> Option<Shrunk> {
    let whole = Reduction {
        run,
        ..Reduction::default()
    };
    search(whole, budget, &|reduction| {
        Ok(probe(reduction.clone(), scenario))
    })
}

/// Returns the smallest reduction with which a run fails as it does with `start`.
fn search(start: Reduction, budget: u64, probe: Probe<'_>) -> Option<Shrunk> {
    if budget == 0 {
        return None;
    }
    let observed = probe(&start).ok()??;
    if observed.failures.is_empty() {
        return None;
    }
    let mut search = Search {
        probe,
        failures: observed.failures.clone(),
        faults: observed.faults.clone(),
        left: observed.cost.saturating_mul(budget),
        trials: 0,
        tried_witnesses: None,
        best: start,
        observed,
    };
    for _ in 0..ROUNDS_MAX {
        let before = search.best.clone();
        search.round();
        if search.best == before {
            break;
        }
    }
    Some(Shrunk {
        reduction: search.best,
        trials: search.trials,
    })
}

/// A search for a smaller run.
struct Search<'a> {
    probe: Probe<'a>,
    /// How the original run failed.
    failures: BTreeSet<String>,
    /// The kinds of fault in the explanation of that failure, if it names any.
    faults: BTreeSet<String>,
    /// The cost that may still be spent.
    left: u64,
    trials: u64,
    tried_witnesses: Option<Witnesses>,
    best: Reduction,
    /// What was observed of the best run.
    observed: Observed,
}

impl Search<'_> {
    fn round(&mut self) {
        while self.reduce_to_excerpt() {}
        self.reduce_list(|reduction| &mut reduction.faults, |it| it.faults);
        self.reduce_list(|reduction| &mut reduction.commands, |_| 0);
        self.reduce_time();
        self.reduce_nodes();
        self.reduce_clients();
        // The run may fail in another place by now.
        while self.reduce_to_excerpt() {}
        self.reduce_list(|reduction| &mut reduction.operations, |it| it.operations);
        self.unpin_skipped();
        self.reduce_list(|reduction| &mut reduction.messages, |it| it.messages);
    }

    /// Tries a smaller run, and keeps it if it [fails in the same way](is_same_failure).
    fn try_out(&mut self, candidate: Reduction) -> bool {
        if self.left == 0 || candidate == self.best {
            return false;
        }
        self.trials += 1;
        let observed = match (self.probe)(&candidate) {
            Ok(Some(observed)) => observed,
            Ok(None) => {
                self.left -= 1;
                return false;
            }
            Err(Interrupted) => {
                self.left = 0;
                return false;
            }
        };
        self.left = self.left.saturating_sub(observed.cost.max(1));
        let is_same = !observed.failures.is_empty()
            && is_same_failure(
                [&observed.failures, &self.failures],
                [&observed.faults, &self.faults],
            );
        if is_same {
            (self.best, self.observed) = (candidate, observed);
        }
        is_same
    }

    /// Tries the [excerpts](super::excerpt) of the run until one of them fails, unless they have been tried.
    /// Returns whether one failed.
    fn reduce_to_excerpt(&mut self) -> bool {
        if self
            .tried_witnesses
            .replace(self.observed.witnesses.clone())
            .as_ref()
            == Some(&self.observed.witnesses)
        {
            return false;
        }
        let performed = |kept: &Kept, count: u64| -> Vec<u64> {
            (0..count).filter(|index| kept.contains(*index)).collect()
        };
        let decisions = self.observed.decisions;
        let operations = performed(&self.best.operations, decisions.operations);
        let faults = performed(&self.best.faults, decisions.faults);
        for excerpt in self.observed.witnesses.excerpts(operations.len()) {
            let kept_faults = excerpt.faults.iter().filter_map(|at| faults.get(*at));
            let candidate = Reduction {
                pinned: excerpt.operations,
                operations: Kept::All,
                faults: Kept::Only(kept_faults.copied().collect()),
                variation: if excerpt.is_retry {
                    self.trials
                } else {
                    self.best.variation
                },
                ..self.best.clone()
            };
            if self.try_out(candidate) {
                return true;
            }
        }
        false
    }

    /// Shortens the token by the pinned operations that are left out.
    fn unpin_skipped(&mut self) {
        let mut candidate = self.best.clone();
        let mut indices = 0..;
        candidate.pinned.retain(|_| {
            indices
                .next()
                .is_some_and(|index| self.best.operations.contains(index))
        });
        if !candidate.pinned.is_empty() {
            candidate.operations = Kept::All;
            self.try_out(candidate);
        }
    }

    fn reduce_time(&mut self) {
        let limit = self.observed.time_limit;
        for part in [0.03, 0.06, 0.12, 0.25, 0.5, 0.75] {
            // Whole milliseconds, as the token has them.
            let shorter = Duration::from_millis(limit.mul_f64(part).as_millis() as u64);
            let candidate = Reduction {
                time_limit: Some(shorter),
                ..self.best.clone()
            };
            if self.try_out(candidate) {
                return;
            }
        }
    }

    fn reduce_nodes(&mut self) {
        let least = match &self.observed {
            // A script names nodes by their number.
            it if it.has_scripts => usize::MAX,
            // After a kill, a correct node may need another one to learn again what it knew.
            it if it.has_kills => 2,
            _ => 1,
        };
        for count in least..self.observed.nodes {
            let candidate = Reduction {
                nodes: Some(count),
                ..self.best.clone()
            };
            if self.try_out(candidate) {
                return;
            }
        }
    }

    fn reduce_clients(&mut self) {
        for count in 1..self.observed.clients.min(12) {
            let candidate = Reduction {
                clients: Some(count),
                ..self.best.clone()
            };
            if self.try_out(candidate) {
                return;
            }
        }
    }

    /// Reduces one list of decisions. The empty list is tried first.
    fn reduce_list(
        &mut self,
        list: fn(&mut Reduction) -> &mut Kept,
        count: fn(DecisionCounts) -> u64,
    ) {
        let items: Vec<u64> = match list(&mut self.best) {
            Kept::All => (0..count(self.observed.decisions)).collect(),
            Kept::Only(indices) => indices.iter().copied().collect(),
        };
        let mut test = |items: Vec<u64>| {
            if self.left == 0 {
                return Tested::OutOfBudget;
            }
            let mut candidate = self.best.clone();
            *list(&mut candidate) = Kept::Only(items.iter().copied().collect());
            if self.try_out(candidate) {
                Tested::Fails(items)
            } else {
                Tested::Passes
            }
        };
        if !items.is_empty() && matches!(test(Vec::new()), Tested::Passes) {
            delta_debug(items, test);
        }
    }
}
