//! Decides whether the calls (operations) on an object are linearizable. The result is either a
//! linearization or a minimized counterexample.

use super::call_index::{OpEquality, sort_by_time};
use super::search::{SearchResult, search};
use super::{Call, Model};

/// A counterexample is minimized only if it has at most this many calls.
const MAX_CALLS_TO_MINIMIZE: usize = 300;

/// The maximum total number of configurations (search states) to visit while minimizing a
/// counterexample.
const MINIMIZATION_BUDGET: usize = 200_000;

/// The part of `MINIMIZATION_BUDGET` that the check of one subset of the calls may use.
const SUBSET_BUDGET: usize = MINIMIZATION_BUDGET / 40;

/// The result of a linearizability check. Calls are linearizable if some sequential order explains
/// all of their results, with each call taking effect between its invocation and its return.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer<S> {
    /// The calls are linearizable. Contains the indices of the calls that took effect, in
    /// linearization order.
    Order(Vec<usize>),
    /// The calls are not linearizable.
    Contradiction {
        /// A counterexample, as call indices in invocation order. These calls cannot be linearized,
        /// no matter which of the other calls take effect. The list is not always minimal:
        /// minimization has a limited budget, and is not attempted on long lists.
        calls: Vec<usize>,
        /// The index of the call at which the search got stuck. In order of return time, this is
        /// the first call that cannot be linearized. `calls` includes this index.
        stuck: usize,
        /// The states that the object could have been in just before the `stuck` call.
        states: Vec<S>,
    },
    /// The search was stopped before it reached a verdict.
    Stopped {
        /// How far the search got: it had linearized this many calls, counted in order of return
        /// time.
        placed: usize,
    },
}

/// Searches for a linearization of `calls`.
///
/// The search repeatedly invokes `should_continue` with the number of configurations (search
/// states) visited so far. If the callback returns `false`, the search stops. Limiting the number
/// of configurations bounds time and memory, and gives the same result on every machine. To set a
/// time limit instead, check a clock in the callback:
///
/// ```
/// # use eddy_checkers as eddy_judge;
/// # use std::time::{Duration, Instant};
/// # use eddy_judge::check::object::{Answer, Call, Model, judge};
/// # struct Counter;
/// # impl Model for Counter {
/// #     type State = i64;
/// #     type Op = (i64, i64);
/// #     fn initial(&self) -> i64 { 0 }
/// #     fn step(&self, state: &i64, (delta, sum): &(i64, i64)) -> Vec<i64> {
/// #         (state + delta == *sum).then_some(*sum).into_iter().collect()
/// #     }
/// # }
/// // Each call adds to a counter: ((delta, new total), invocation time, return time).
/// let calls = [((1, 3), 0, 2), ((2, 2), 1, 3)].map(|(op, invoked, returned)| Call {
///     op,
///     invoked,
///     returned: Some(returned),
/// });
/// let start = Instant::now();
/// let answer = judge(&Counter, &calls, &mut |_| start.elapsed() < Duration::from_secs(5));
/// assert_eq!(answer, Answer::Order(vec![1, 0]));
/// ```
pub fn judge<M: Model<Op: PartialEq>>(
    model: &M,
    calls: &[Call<M::Op>],
    should_continue: &mut dyn FnMut(usize) -> bool,
) -> Answer<M::State> {
    let calls: Vec<Call<&M::Op>> = calls.iter().map(Call::as_ref).collect();
    let are_equal: OpEquality<'_, M::Op> = &|a, b| a == b;
    match search(model, &calls, are_equal, should_continue) {
        SearchResult::Order(order) => Answer::Order(order),
        SearchResult::Stuck { call, states } => Answer::Contradiction {
            calls: minimized_counterexample(model, &calls, call, are_equal),
            stuck: call,
            states,
        },
        SearchResult::Stopped { layer } => Answer::Stopped { placed: layer },
    }
}

/// Returns a small counterexample, as call indices in invocation order. The counterexample covers
/// only the part of the history up to the return of the `stuck` call.
fn minimized_counterexample<M: Model>(
    model: &M,
    calls: &[Call<&M::Op>],
    stuck: usize,
    are_equal: OpEquality<'_, M::Op>,
) -> Vec<usize> {
    let cutoff = calls[stuck].returned;
    let relevant_calls: Vec<usize> = (0..calls.len())
        .filter(|&call| Some(calls[call].invoked) < cutoff)
        .collect();
    let has_returned_by_cutoff = |call: &usize| {
        calls[*call]
            .returned
            .is_some_and(|time| Some(time) <= cutoff)
    };
    let mut counterexample: Vec<usize> = relevant_calls
        .iter()
        .copied()
        .filter(has_returned_by_cutoff)
        .collect();
    let mut checker = SubsetChecker {
        model,
        calls,
        relevant_calls: &relevant_calls,
        are_equal,
        total_visits: 0,
    };

    // Most counterexamples involve only calls that returned shortly before the stuck call. So sort
    // the calls by return time, and try the last call, then the last 2, the last 4, and so on.
    sort_by_time(&mut counterexample, &|call| calls[call].returned);
    let window_lengths = (0..)
        .map(|power| 1 << power)
        .take_while(|&length| length <= MAX_CALLS_TO_MINIMIZE);
    for length in window_lengths {
        let window = &counterexample[counterexample.len().saturating_sub(length)..];
        if checker.is_counterexample(window) {
            counterexample = window.to_vec();
            break;
        }
        if !checker.has_budget() {
            break;
        }
    }

    sort_by_time(&mut counterexample, &|call| Some(calls[call].invoked));
    if counterexample.len() > MAX_CALLS_TO_MINIMIZE {
        return counterexample;
    }
    let mut is_out_of_budget = false;
    let is_needed = |&call: &usize| call == stuck;
    minimize(counterexample, is_needed, |subset| {
        if is_out_of_budget {
            return None;
        }
        if checker.is_counterexample(&subset) {
            return Some(subset);
        }
        is_out_of_budget = !checker.has_budget();
        None
    })
}

/// Checks subsets of the calls during minimization, and tracks the total cost of these checks.
struct SubsetChecker<'a, M: Model> {
    model: &'a M,
    calls: &'a [Call<&'a M::Op>],
    /// The calls that were invoked before the stuck call returned.
    relevant_calls: &'a [usize],
    are_equal: OpEquality<'a, M::Op>,
    /// The number of configurations that all checks together have visited.
    total_visits: usize,
}

impl<M: Model> SubsetChecker<'_, M> {
    /// Returns whether the search proves that `subset` is not linearizable. All other calls count
    /// as unanswered, which means that they may or may not have taken effect.
    fn is_counterexample(&mut self, subset: &[usize]) -> bool {
        let mut is_in_subset = vec![false; self.calls.len()];
        for &call in subset {
            is_in_subset[call] = true;
        }
        let mut relaxed_calls = Vec::with_capacity(self.relevant_calls.len());
        for &call in self.relevant_calls {
            let mut relaxed = self.calls[call].clone();
            if !is_in_subset[call] {
                relaxed.returned = None;
            }
            relaxed_calls.push(relaxed);
        }

        let mut subset_visits = 0;
        let result = search(self.model, &relaxed_calls, self.are_equal, &mut |visits| {
            subset_visits = visits;
            visits < SUBSET_BUDGET
        });
        self.total_visits += subset_visits;
        matches!(result, SearchResult::Stuck { .. })
    }

    fn has_budget(&self) -> bool {
        self.total_visits < MINIMIZATION_BUDGET
    }
}

/// Minimizes `items` by trying to remove chunks of the list. The chunk size starts at half the
/// list's length, and is halved after each pass. An item is never removed if `is_needed` returns
/// true for it.
///
/// `try_subset` decides whether a shortened list is acceptable. It returns `None` to reject the
/// list. To accept the list, it returns either that list or an even shorter one, and minimization
/// continues from there.
pub fn minimize<T: Clone>(
    mut items: Vec<T>,
    is_needed: impl Fn(&T) -> bool,
    mut try_subset: impl FnMut(Vec<T>) -> Option<Vec<T>>,
) -> Vec<T> {
    let mut chunk_size = items.len() / 2;
    while chunk_size > 0 {
        let mut start = 0;
        while start < items.len() {
            let end = (start + chunk_size).min(items.len());
            let needed_items: Vec<T> = items[start..end]
                .iter()
                .filter(|item| is_needed(item))
                .cloned()
                .collect();
            let candidate = [&items[..start], &needed_items, &items[end..]].concat();
            if candidate.len() < items.len()
                && let Some(subset) = try_subset(candidate)
            {
                items = subset;
            } else {
                start = end;
            }
        }
        chunk_size /= 2;
    }
    items
}
