//! Decides whether calls are linearizable, and returns a linearization or a minimized
//! counterexample.

use super::layout::Equal;
use super::search::{Found, search};
use super::{Call, Model};

/// Counterexamples with more calls than this are not minimized.
const MAX_MINIMIZED: usize = 300;

/// The total number of configurations that the minimization of a counterexample may visit.
const MINIMIZATION_BUDGET: usize = 200_000;

/// Whether calls can be ordered so that each has its recorded result and takes effect between its
/// invocation and its return.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer<S> {
    /// The calls are linearizable. Contains the indices of the calls that took effect, in
    /// linearization order.
    Order(Vec<usize>),
    /// The calls are not linearizable.
    Contradiction {
        /// The indices of calls that contradict each other regardless of the other calls, in
        /// invocation order. In a history with thousands of calls, this list may not be minimized.
        calls: Vec<usize>,
        /// The earliest-returning call that no order explains. It is one of `calls`.
        stuck: usize,
        /// The possible states of the object just before that call.
        states: Vec<S>,
    },
    /// The search was stopped before it reached a verdict.
    Stopped {
        /// The number of calls, counted in return order, that the search had linearized.
        placed: usize,
    },
}

/// Searches for a linearization of `calls`. The search passes the number of visited configurations
/// to `should_continue`, and stops when it returns `false`. A limit on that number bounds time and
/// memory identically on every machine. For a time limit, check a clock instead:
///
/// ```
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
/// // Additions, each with the sum that it returned.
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
    let equal: Equal<'_, M::Op> = &|a, b| a == b;
    match search(model, &calls, equal, should_continue) {
        Found::Order(order) => Answer::Order(order),
        Found::Stuck { call, states } => Answer::Contradiction {
            calls: minimal_counterexample(model, &calls, call, equal),
            stuck: call,
            states,
        },
        Found::Stopped { layer } => Answer::Stopped { placed: layer },
    }
}

/// Returns a small set of calls that proves that the history up to the return of `stuck` is not
/// linearizable, in invocation order.
fn minimal_counterexample<M: Model>(
    model: &M,
    calls: &[Call<&M::Op>],
    stuck: usize,
    equal: Equal<'_, M::Op>,
) -> Vec<usize> {
    let end = calls[stuck].returned;
    let invoked_calls: Vec<usize> = (0..calls.len())
        .filter(|&call| Some(calls[call].invoked) < end)
        .collect();
    let is_answered = |call: &usize| calls[*call].returned.is_some_and(|at| Some(at) <= end);
    let mut needed: Vec<usize> = invoked_calls.iter().copied().filter(is_answered).collect();
    let mut visited = 0;
    // Checks whether `kept` is still not linearizable if all other calls may take effect at any
    // time, or never. Also returns whether any budget remains.
    let mut is_contradictory = |kept: &[usize]| {
        let mut is_kept = vec![false; calls.len()];
        kept.iter().for_each(|&call| is_kept[call] = true);
        let relaxed: Vec<_> = invoked_calls
            .iter()
            .map(|&call| Call {
                returned: calls[call].returned.filter(|_| is_kept[call]),
                ..calls[call].clone()
            })
            .collect();
        let mut attempt_visits = 0;
        let found = search(model, &relaxed, equal, &mut |visits| {
            attempt_visits = visits;
            visits < MINIMIZATION_BUDGET / 40
        });
        visited += attempt_visits;
        (
            matches!(found, Found::Stuck { .. }),
            visited < MINIMIZATION_BUDGET,
        )
    };
    // Most contradictions involve only the calls shortly before the stuck call.
    needed.sort_by_key(|&call| calls[call].returned);
    let windows = (0..)
        .map(|power| 1 << power)
        .take_while(|&length| length <= MAX_MINIMIZED);
    for length in windows {
        let window = &needed[needed.len().saturating_sub(length)..];
        let (is_contradictory, should_continue) = is_contradictory(window);
        if is_contradictory {
            needed = window.to_vec();
        }
        if is_contradictory || !should_continue {
            break;
        }
    }
    needed.sort_by_key(|&call| calls[call].invoked);
    if needed.len() > MAX_MINIMIZED {
        return needed;
    }
    let mut is_out_of_budget = false;
    let is_needed = |&call: &usize| call == stuck;
    minimize(needed, is_needed, |kept| {
        let (is_contradictory, should_continue) =
            (!is_out_of_budget).then(|| is_contradictory(&kept))?;
        is_out_of_budget = !is_contradictory && !should_continue;
        is_contradictory.then_some(kept)
    })
}

/// Minimizes `items` by removing chunks, starting with half of the items. Items for which
/// `is_needed` is true are never removed. `try_subset` returns `None` to reject a smaller list, and
/// accepts it by returning that list or a subset of it.
pub(crate) fn minimize<T: Clone>(
    mut items: Vec<T>,
    is_needed: impl Fn(&T) -> bool,
    mut try_subset: impl FnMut(Vec<T>) -> Option<Vec<T>>,
) -> Vec<T> {
    let mut size = items.len() / 2;
    while size > 0 {
        let mut start = 0;
        while start < items.len() {
            let stop = (start + size).min(items.len());
            let needed = items[start..stop].iter().filter(|item| is_needed(item));
            let needed: Vec<T> = needed.cloned().collect();
            let kept = [&items[..start], &needed, &items[stop..]].concat();
            let is_shorter = kept.len() < items.len();
            match is_shorter.then(|| try_subset(kept)).flatten() {
                Some(subset) => items = subset,
                None => start = stop,
            }
        }
        size /= 2;
    }
    items
}
