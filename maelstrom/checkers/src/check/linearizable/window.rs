//! Finds the shortest window that proves a linearizability violation. A *window* is a time span
//! within the history of a register. A *call* is one operation on the register.
//!
//! A window proves the violation by itself if its calls cannot be linearized even under two
//! generous assumptions. First, the register may hold any value when the window starts. Second,
//! calls that were already in progress may take effect anywhere inside the window.
//!
//! Even in a long history, a window of two or three calls is enough to prove most violations. An
//! example is a write, followed by a read that missed it.

use std::collections::BTreeSet;

use super::model::Symbol;
use super::problem::{Call, Problem};
use super::register::INITIAL_SYMBOL;
use super::search::{SearchVerdict, search};

/// A value that appears in no call. The search tries every initial value that some call in the
/// window expects. All other initial values behave alike, so this value stands in for them.
const UNUSED_VALUE: Symbol = Symbol::MAX;

/// The search budget per window, in configurations (search states). A proof that needs a larger
/// budget would be too hard for a person to follow.
const BUDGET: usize = 20_000;

/// The maximum length of a window, in calls.
const MAX_LENGTH: usize = 32;

/// A set of calls that cannot be linearized. Each call is identified by its index in the history's
/// list of calls.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Window {
    /// The calls that were invoked and answered inside the window, in invocation order. The
    /// violation becomes apparent when the last of these calls returns.
    pub calls: Vec<usize>,
    /// The calls that overlap the window only in part: they were invoked before its start, or were
    /// still unanswered at its end. They may take effect at any time, or never.
    pub indeterminate: Vec<usize>,
    /// Whether the window starts at the beginning of the history, where the register is nil.
    /// Otherwise, the register may hold any value when the window starts.
    pub from_start: bool,
}

/// Finds the shortest window that proves the violation. `stuck` is the index of the call that the
/// checker could not linearize. The window ends when that call returns. This function returns
/// `None` if no window of up to `MAX_LENGTH` calls proves the violation.
///
/// The result omits reads that the proof does not need. It also omits indeterminate calls whose
/// effect no other call could observe.
pub(super) fn shortest(calls: &[Call], stuck: usize) -> Option<Window> {
    let window = shortest_violating_suffix(calls, stuck)?;
    let mut window = without_needless_reads(window, calls, stuck);
    window.indeterminate = observable_indeterminate_calls(&window, calls);
    Some(window)
}

/// Tries longer and longer windows that end when `stuck` returns, and returns the first one that
/// proves the violation.
fn shortest_violating_suffix(calls: &[Call], stuck: usize) -> Option<Window> {
    let end = calls[stuck]
        .returned
        .expect("only a call that returned can be stuck");
    let invoked_calls: Vec<usize> = (0..calls.len())
        .filter(|&call| calls[call].invoked < end)
        .collect();
    let mut return_times: Vec<usize> = invoked_calls
        .iter()
        .filter_map(|&call| calls[call].returned)
        .filter(|&time| time <= end)
        .collect();
    return_times.sort();
    (1..=return_times.len().min(MAX_LENGTH)).find_map(|length| {
        // The window covers the last `length` return times. It starts just after the previous
        // return time, if there is one.
        let start = return_times
            .len()
            .checked_sub(length + 1)
            .map(|last| return_times[last] + 1);
        let window = Window::between(start, end, calls, &invoked_calls);
        window.is_violation(calls, None).then_some(window)
    })
}

/// Removes each read without which the window still proves the violation.
fn without_needless_reads(mut window: Window, calls: &[Call], stuck: usize) -> Window {
    for call in window.calls.clone() {
        if call != stuck && calls[call].op.written_value().is_none() {
            let mut smaller = window.clone();
            smaller.calls.retain(|&other| other != call);
            if smaller.is_violation(calls, None) {
                window = smaller;
            }
        }
    }
    window
}

/// Returns the indeterminate calls whose effect another call could observe, in invocation order.
fn observable_indeterminate_calls(window: &Window, calls: &[Call]) -> Vec<usize> {
    // `problem.optional` holds exactly those calls, grouped into classes of equal calls.
    let problem = window.to_problem(calls, None);
    let call_indices = [window.calls.as_slice(), &window.indeterminate].concat();
    let mut observable: Vec<usize> = problem
        .optional
        .iter()
        .flat_map(|class| &class.members)
        .map(|&(_, input_index)| call_indices[input_index])
        .collect();
    observable.sort_by_key(|&call| calls[call].invoked);
    observable
}

impl Window {
    /// Returns the window from `start` to `end`. If `start` is `None`, the window starts at the
    /// beginning of the history.
    fn between(
        start: Option<usize>,
        end: usize,
        calls: &[Call],
        invoked_calls: &[usize],
    ) -> Window {
        let from = start.unwrap_or(0);
        let (calls, indeterminate) = invoked_calls
            .iter()
            .filter(|&&call| calls[call].returned.is_none_or(|time| time >= from))
            .partition(|&&call| {
                let Call {
                    invoked, returned, ..
                } = calls[call];
                invoked >= from && returned.is_some_and(|time| time <= end)
            });
        Window {
            calls,
            indeterminate,
            from_start: start.is_none(),
        }
    }

    /// Returns whether the window could be linearized if `extra_call` were allowed to take effect.
    pub(super) fn is_linearizable_with(&self, calls: &[Call], extra_call: Call) -> bool {
        let window_calls = self.calls.iter().map(|&call| calls[call]);
        let start = window_calls.clone().map(|call| call.invoked).min();
        let end = window_calls.filter_map(|call| call.returned).max();
        // A call that ends before the window or starts after it cannot explain anything inside it.
        let ends_before_window = extra_call.returned.is_some_and(|time| Some(time) < start);
        if ends_before_window || Some(extra_call.invoked) > end {
            return false;
        }
        !self.is_violation(calls, Some(extra_call))
    }

    /// Returns the window as a separate search problem, in which the indeterminate calls and
    /// `extra_call` may or may not take effect.
    fn to_problem(&self, calls: &[Call], extra_call: Option<Call>) -> Problem {
        let inside = self.calls.iter().map(|&call| calls[call]);
        let indeterminate = self
            .indeterminate
            .iter()
            .map(|&call| calls[call])
            .chain(extra_call)
            .map(|call| Call {
                returned: None,
                ..call
            });
        let window_calls: Vec<_> = inside.chain(indeterminate).collect();
        Problem::new(&window_calls)
    }

    /// Returns whether the search proves that the window is not linearizable. The search may also
    /// let `extra_call` take effect.
    fn is_violation(&self, calls: &[Call], extra_call: Option<Call>) -> bool {
        let problem = self.to_problem(calls, extra_call);
        let mut initial_states = BTreeSet::from([INITIAL_SYMBOL]);
        if !self.from_start {
            let required = problem.required.iter().map(|call| call.op);
            let optional = problem.optional.iter().map(|class| class.op);
            initial_states.extend(
                required
                    .chain(optional)
                    .filter_map(|op| op.expected_value()),
            );
            initial_states.insert(UNUSED_VALUE);
        }
        matches!(
            search(&problem, initial_states, BUDGET),
            SearchVerdict::NotLinearizable(_)
        )
    }
}
