//! Linearizability: is there one order of all operations that explains what every client saw?
//!
//! Each operation must take effect at one instant between its invocation and its completion, and
//! the resulting sequence must be legal for a register. An operation whose outcome is unknown
//! (`info`) is called *unanswered*. It may take effect at any time after its invocation, or never.
//!
//! [`check`] splits a history by key (`register`) and searches for a legal order for each key
//! (`search`). Two cases need no search: every value was written only once (`once_written`), or an
//! operation observed a value that had already been overwritten (`overwritten`). If a key has no
//! legal order, `window` finds the shortest run of operations that cannot be ordered, and `explain`
//! describes the violation.

mod configuration;
mod drawing;
mod explain;
mod memory;
mod model;
mod once_written;
mod overwritten;
mod problem;
mod register;
mod report;
mod search;
mod sweep;
mod tally;
mod window;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use self::configuration::ReuseLimit;
use self::once_written::OnceWritten;
use self::problem::Problem;
use self::register::KeyHistory;
use self::search::{Frontier, Outcome, search};
use self::sweep::sweep;
use crate::check::{Analysis, Contradiction, Finding, OnKey, Verdict, cite};
use crate::edn::Value;
use crate::history::{History, Operation};

pub(crate) use self::model::{RegisterOp, Symbol};
pub(crate) use self::problem::Call;
pub(crate) use self::register::NIL;

/// The number of configurations that the final search may examine or compare for one key. After
/// that, the key's verdict is `unknown`. All earlier attempts together use at most the same number.
/// An ordinary history needs a few configurations per operation. A key with hundreds of unanswered
/// operations, nearly all of which must have taken effect, can exhaust the budget. That takes
/// several seconds and about 100 MB.
const BUDGET: usize = 10_000_000;

/// The search budget for a key to which every value was written only once. If the search exceeds
/// it, the order is derived from the reads instead. This budget is enough for a few hundred
/// operations. The search is tried first because it gives better explanations: they show operations
/// that cannot be ordered regardless of the earlier history.
const SHORT_BUDGET: usize = 2_000;

/// Whether a history of a key-value store with `read`, `write` and `cas` is linearizable.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct LinKvAnalysis {
    keys: BTreeMap<Value, KeyAnalysis>,
    /// The error message for the first operation that has no key, if there is such an operation.
    without_key: Option<String>,
}

/// The analysis of one key.
#[derive(Clone, Debug, PartialEq)]
struct KeyAnalysis {
    verdict: Verdict,
    /// The map under `:linearizable`.
    linearizable: Value,
    /// Why the verdict is not `valid`, with the operations that prove it.
    problem: Option<Contradiction>,
}

/// The semantics of the registers, and an optional progress callback.
#[derive(Default)]
#[non_exhaustive]
pub struct Options<'a> {
    /// Whether a read of `nil` means that the register was empty. Otherwise such a read matches
    /// every state, as in Maelstrom.
    pub nil_is_a_value: bool,
    /// The initial value of every register.
    pub initial: Value,
    /// A callback that receives the verdict for each key as soon as it is known.
    pub on_key: Option<OnKey<'a>>,
}

/// Checks that each key of a history behaves like a register whose initial value is `nil`.
///
/// Invocations have the value `[key nil]` for `read`, `[key v]` for `write` and `[key [from to]]`
/// for `cas`. A completed read has `[key v]`. A read of `nil` matches every state, as in Maelstrom.
/// If no operation has a key, the history is treated as a single register.
pub fn check(history: &History) -> LinKvAnalysis {
    check_with(history, &Options::default())
}

/// Like [`check`], but with options.
pub fn check_with(history: &History, options: &Options<'_>) -> LinKvAnalysis {
    let keyed = history.with_keys();
    check_store(keyed.as_ref().unwrap_or(history), options)
}

/// Like [`check_with`], for a history in which every operation has a key.
pub(crate) fn check_store(history: &History, options: &Options<'_>) -> LinKvAnalysis {
    check_within(history, BUDGET, options)
}

/// Like [`check_with`], but with a custom budget of configurations per key.
fn check_within(history: &History, budget: usize, options: &Options<'_>) -> LinKvAnalysis {
    let keys = register::by_key(history, options);
    let keys = keys.into_iter().map(|key| {
        let analysis = check_key(&key, budget);
        if let Some(on_key) = options.on_key {
            on_key(key.key, analysis.verdict);
        }
        (key.key.clone(), analysis)
    });
    LinKvAnalysis {
        keys: keys.collect(),
        without_key: register::without_key(history).map(cite_value).next(),
    }
}

/// Returns `true` if a quick check proves the calls on a register linearizable. `values` is the
/// number of distinct values. After `false`, call [`check_store`] for the verdict and its
/// explanation.
pub(crate) fn have_order(calls: &[Call], values: usize) -> bool {
    match OnceWritten::new(calls, values) {
        Some(once_written) => once_written.decide().is_ok(),
        None => {
            let problem = Problem::new(calls);
            matches!(search(&problem, [NIL], BUDGET / 50), Outcome::Ordered(_))
        }
    }
}

fn check_key(key: &KeyHistory<'_>, budget: usize) -> KeyAnalysis {
    if let Some(operation) = key.unsupported {
        return report::not_a_register(key, operation);
    }
    let decide_from_reads = |once_written: &OnceWritten<'_>| match once_written.decide() {
        Ok(order) => report::ordered(key, Some(&order)),
        Err(violation) => report::unordered(key, explain::violation(key, violation)),
    };
    let once_written = OnceWritten::new(&key.calls, key.symbols.values.len());
    let first_budget = match &once_written {
        Some(once_written) if key.calls.len() > SHORT_BUDGET => {
            return decide_from_reads(once_written);
        }
        Some(_) => SHORT_BUDGET.min(budget),
        None => budget / 50,
    };
    let problem = Problem::new(&key.calls);
    let mut outcome = search(&problem, [NIL], first_budget);
    if outcome == Outcome::Undecided {
        if let Some(once_written) = &once_written {
            return decide_from_reads(once_written);
        }
        if let Some(overwritten) = overwritten::find(&key.calls) {
            return report::unordered(key, explain::overwritten(key, overwritten));
        }
        outcome = decide(&problem, budget);
    }
    match outcome {
        Outcome::Ordered(steps) => {
            let order = steps.map(|steps| problem.calls_of(&steps));
            report::ordered(key, order.as_deref())
        }
        Outcome::Stuck(Frontier { layer, states }) => {
            let stuck = problem.required[layer as usize].call;
            report::unordered(key, explain::stuck(key, stuck, states, layer as usize))
        }
        Outcome::Undecided => report::undecided(key, budget),
    }
}

/// Decides a history that the short search left undecided. Tries the following methods, cheapest
/// first, each with a share of the budget:
///
/// 1. A sweep that lets unanswered operations take effect any number of times. Most
///    non-linearizable histories fail even this relaxed check.
/// 2. A sweep that lets each unanswered operation take effect at most once. It either ends quickly
///    or has too many choices.
/// 3. One sweep per state, which limits only the operations that set that state. It detects that a
///    state was set more often than there are operations that set it.
/// 4. A long search that memoizes its dead ends.
fn decide(problem: &Problem, budget: usize) -> Outcome {
    let states = problem.optional_states();
    let share = budget / 4 / states.len().max(1);
    let reuse_limits = [
        (ReuseLimit::Unlimited, budget / 2),
        (ReuseLimit::Once, budget / 10),
    ];
    let reuse_limits = reuse_limits.into_iter();
    for (reuse_limit, budget) in
        reuse_limits.chain(states.map(|state| (ReuseLimit::SharedFor(state), share)))
    {
        match sweep(problem, reuse_limit, budget) {
            Outcome::Undecided => {}
            // This result is inconclusive, because a relaxed sweep may use a call more than once.
            Outcome::Ordered(_) if reuse_limit != ReuseLimit::Once => {}
            decided => return decided,
        }
    }
    search(problem, [NIL], budget)
}

fn cite_value(operation: &Operation) -> String {
    format!(
        "the value of an operation must be [key value], not {}: {} was not checked",
        operation.value,
        cite(operation)
    )
}

impl LinKvAnalysis {
    /// Returns each key with its verdict, sorted by key.
    pub fn keys(&self) -> impl Iterator<Item = (&Value, Verdict)> {
        self.keys
            .iter()
            .map(|(key, analysis)| (key, analysis.verdict))
    }
}

impl Analysis for LinKvAnalysis {
    fn verdict(&self) -> Verdict {
        let keys = self.keys.values().map(|key| key.verdict);
        let without_key = self.without_key.iter().map(|_| Verdict::Unknown);
        keys.chain(without_key).max().unwrap_or_default()
    }

    fn proves_anomaly(&self) -> bool {
        self.verdict() == Verdict::Invalid
    }

    fn to_edn(&self) -> Value {
        let invalid = self
            .keys()
            .filter(|(_, verdict)| *verdict == Verdict::Invalid);
        let failures = Value::vector(invalid.map(|(key, _)| key.clone()));
        let results = self
            .keys
            .iter()
            .map(|(key, analysis)| (key.clone(), analysis.to_edn()));
        Value::map([
            ("valid?", self.verdict().to_edn()),
            ("results", Value::Map(results.collect())),
            ("failures", failures),
        ])
    }

    fn findings(&self) -> Vec<Finding> {
        let keys = self.contradictions().into_iter();
        keys.map(Finding::from).collect()
    }

    fn contradictions(&self) -> Vec<Contradiction> {
        let keys = self.keys.values();
        let invalid = keys.filter(|key| key.verdict == Verdict::Invalid);
        invalid.filter_map(|key| key.problem.clone()).collect()
    }

    fn explanation(&self) -> Option<String> {
        let keys = self.keys.values();
        let texts: Vec<&str> = keys
            .filter_map(|key| Some(&*key.problem.as_ref()?.text))
            .chain(self.without_key.as_deref())
            .collect();
        (!texts.is_empty()).then(|| texts.join("\n"))
    }
}

impl KeyAnalysis {
    fn to_edn(&self) -> Value {
        Value::map([
            ("linearizable", self.linearizable.clone()),
            ("timeline", Value::map([("valid?", Value::Bool(true))])),
            ("valid?", self.verdict.to_edn()),
        ])
    }
}
