//! Explains why the history of one key is not linearizable. Each key is a register, and each
//! operation on the register is a *call*. A call is identified by its index in `KeyHistory::calls`.
//!
//! An explanation usually shows a *window*: the shortest time span in which the calls cannot be
//! ordered. If every value was written only once, the checker can instead identify the values that
//! conflict. The explanation then shows the calls that read or write those values.
//!
//! The *stuck* call is the first call that cannot be linearized. A *setter* of a value is a write
//! or a compare-and-set that stores the value. An *unanswered* call never returned. A window's
//! *indeterminate* calls may or may not have taken effect inside the window.

use std::collections::{BTreeMap, BTreeSet};

use super::drawing::draw_timeline;
use super::model::{RegisterOp, Symbol};
use super::overwritten::StaleReadProof;
use super::register::{KeyHistory, format_millis};
use super::unique_writes::{Precedes, Reason, Violation};
use super::window::{self, Window};
use crate::edn::Value;
use crate::history::describe_key;

/// The maximum number of indeterminate calls that are listed individually.
const MAX_LISTED: usize = 8;

/// The maximum number of calls that `fallback_window` includes before the stuck call.
const MAX_FALLBACK_CALLS: usize = 6;

/// The maximum number of calls to draw for a conflict between values.
const MAX_DRAWN: usize = 24;

/// An explanation of why a key is not linearizable.
pub(super) struct Explanation {
    pub text: String,
    /// The calls that prove the violation.
    pub calls: Vec<usize>,
    /// The call that cannot be linearized.
    pub stuck: usize,
    /// The values that the register could hold when the stuck call ran. That call needs a different
    /// value.
    pub states: BTreeSet<Symbol>,
}

/// Explains a violation on a register whose written values are all distinct.
pub(super) fn explain_unique_writes_violation(
    key: &KeyHistory<'_>,
    violation: Violation,
) -> Explanation {
    let stuck = violation.call;
    let returned = key.calls[stuck].returned;
    let answered = key.calls.iter().filter(|call| call.returned.is_some());
    let earlier_count = answered.filter(|call| call.returned < returned).count();
    let (calls, omitted) = calls_to_draw(&violation);
    let window = Window {
        calls,
        indeterminate: Vec::new(),
        from_start: true,
    };
    let mut text = format!(
        "{}.\n{}{}\nNo other operation sets these values, so these operations cannot be ordered:\n{}",
        headline(key, stuck),
        describe_ordered_prefix(earlier_count),
        describe_conflict(key, &violation.conflict.reason),
        draw_timeline(key, &window, stuck)
    );
    if omitted > 0 {
        text += &format!("  and {omitted} more operations that link these values\n");
    }
    Explanation {
        text,
        calls: window.calls,
        stuck,
        states: violation.states,
    }
}

/// Explains a stale read: the call observed a value that had been overwritten before the call
/// began.
pub(super) fn explain_stale_read(key: &KeyHistory<'_>, overwritten: StaleReadProof) -> Explanation {
    let StaleReadProof {
        call: stuck,
        setter,
        overwriter,
    } = overwritten;
    let origin_text = match setter {
        Some(setter) => describe_last_setter(key, setter),
        None => format!(
            "The register held {} only initially.",
            required_value(key, stuck)
        ),
    };
    let window = Window {
        calls: setter.into_iter().chain([overwriter, stuck]).collect(),
        indeterminate: Vec::new(),
        from_start: setter.is_none(),
    };
    let text = format!(
        "{}.\n{origin_text} Then {} overwrote it, and ended before this operation began.\nSo these operations cannot \
         be ordered:\n{}",
        headline(key, stuck),
        key.describe_call(&key.calls[overwriter]),
        draw_timeline(key, &window, stuck),
    );
    Explanation {
        text,
        calls: window.calls,
        stuck,
        states: key.calls[overwriter]
            .op
            .written_value()
            .into_iter()
            .collect(),
    }
}

fn headline(key: &KeyHistory<'_>, stuck: usize) -> String {
    let call = key.describe_call(&key.calls[stuck]);
    format!(
        "{} is not linearizable: {call} fits no order of the operations",
        describe_key(key.key)
    )
}

/// Returns the value that the register must hold for a call to be legal.
fn required_value<'k>(key: &'k KeyHistory<'_>, call: usize) -> &'k Value {
    let needed = key.calls[call].op.expected_value();
    needed.map_or(&Value::Nil, |value| key.value(value))
}

fn describe_last_setter(key: &KeyHistory<'_>, setter: usize) -> String {
    let setter = &key.calls[setter];
    let value = setter
        .op
        .written_value()
        .map(|value| key.value(value))
        .unwrap_or(&Value::Nil);
    format!(
        "Of the operations that ended before it began, the last to set {value} was {}.",
        key.describe_call(setter)
    )
}

/// Returns the conflicting calls to draw, and the number of conflicting calls that are left out.
fn calls_to_draw(violation: &Violation) -> (Vec<usize>, usize) {
    let mut calls = violation.conflict.calls.clone();
    let total = calls.len();
    if total > MAX_DRAWN {
        let essential_calls = match violation.conflict.reason {
            Reason::NeverSet(call) => vec![call],
            Reason::ReplacedTwice(calls) => calls.to_vec(),
            Reason::Cycle => Vec::new(),
            Reason::OrderInverted(Precedes(a, b)) => vec![a, b],
            Reason::Interleaved([Precedes(a, b), Precedes(c, d)]) => vec![a, b, c, d],
        };
        // One slot is reserved for the stuck call.
        let mut free_slots = MAX_DRAWN - essential_calls.len() - 1;
        calls.retain(|call| {
            if essential_calls.contains(call) || *call == violation.call {
                return true;
            }
            if free_slots == 0 {
                return false;
            }
            free_slots -= 1;
            true
        });
    }
    let omitted = total - calls.len();
    (calls, omitted)
}

fn describe_conflict(key: &KeyHistory<'_>, reason: &Reason) -> String {
    let describe = |call: usize| key.describe_op(key.calls[call].op);
    match *reason {
        Reason::NeverSet(call) => {
            let value = key.calls[call].op.expected_value();
            let returned = key.calls[call].returned;
            let failed = key
                .failed_calls()
                .find(|call| call.op.written_value() == value && Some(call.invoked) < returned);
            match failed {
                Some(failed) => format!(
                    "Only a failed operation would have set the value: {}.",
                    key.describe_call(&failed)
                ),
                None => "No operation that sets the value had begun yet.".to_owned(),
            }
        }
        Reason::ReplacedTwice([a, b]) => format!(
            "But both {} and {} replaced {}, which was set only once.",
            describe(a),
            describe(b),
            required_value(key, a),
        ),
        Reason::Cycle => {
            "Each of these operations needs the value that another one sets.".to_owned()
        }
        Reason::OrderInverted(Precedes(a, b)) => format!(
            "But {} had ended when {} began, although the values require the opposite order.",
            describe(a),
            describe(b),
        ),
        Reason::Interleaved([Precedes(a, b), Precedes(c, d)]) => format!(
            "But {} had ended when {} began, and {} when {} began: each value would have to come before the other.",
            describe(a),
            describe(b),
            describe(c),
            describe(d),
        ),
    }
}

/// Returns a sentence saying that the calls before the stuck call can be ordered. `earlier_count`
/// is the number of those calls. If it is zero, returns an empty string.
fn describe_ordered_prefix(earlier_count: usize) -> String {
    let operations = match earlier_count {
        0 => return String::new(),
        1 => "operation".to_owned(),
        count => format!("{count} operations"),
    };
    format!("The {operations} on this key that ended earlier can be ordered.\n")
}

/// Explains why the call `stuck` cannot be linearized. `earlier_count` is the number of calls that
/// returned before `stuck`. Those calls can be ordered. `states` contains the values that the
/// register can hold after them.
pub(super) fn explain_stuck(
    key: &KeyHistory<'_>,
    stuck: usize,
    states: BTreeSet<Symbol>,
    earlier_count: usize,
) -> Explanation {
    let window = window::shortest(&key.calls, stuck);
    let mut text = headline(key, stuck) + ".\n";
    text += &describe_ordered_prefix(earlier_count);
    if let Some(origin) = describe_origin(key, stuck, window.as_ref()) {
        text += &(origin + "\n");
    }
    let indeterminate_title = match window {
        Some(_) => "even if these took effect at any time, or not at all:",
        None => "in progress, or never answered:",
    };
    let title = match &window {
        Some(window) if window.from_start => {
            "These operations, the first on the key, cannot be ordered:"
        }
        Some(_) => "Whatever the register held before, these operations cannot be ordered:",
        None => "The preceding operations:",
    };
    let window = window.unwrap_or_else(|| fallback_window(key, stuck));
    text += &format!("{title}\n{}", draw_timeline(key, &window, stuck));
    if !window.indeterminate.is_empty() {
        text += &format!(
            "  {indeterminate_title}\n{}",
            list_indeterminate(key, &window)
        );
    }
    Explanation {
        text,
        calls: window.calls,
        stuck,
        states,
    }
}

/// Describes which call could have set the value that `stuck` observed. Returns `None` if there is
/// nothing useful to say.
fn describe_origin(key: &KeyHistory<'_>, stuck: usize, window: Option<&Window>) -> Option<String> {
    let call = &key.calls[stuck];
    let symbol = call.op.expected_value()?;
    let failed_setter = window.and_then(|window| {
        key.failed_calls().rev().find(|failed| {
            failed.op.written_value() == Some(symbol)
                && window.is_linearizable_with(&key.calls, *failed)
        })
    });
    if let Some(failed) = failed_setter {
        return Some(format!(
            "It would fit if a failed operation had taken effect: {}.",
            key.describe_call(&failed)
        ));
    }
    let setters = (0..key.calls.len()).filter(|&n| key.calls[n].op.written_value() == Some(symbol));
    let value = required_value(key, stuck);
    let Some(first) = setters.clone().next().map(|first| &key.calls[first]) else {
        return Some(format!("No operation sets it to {value}."));
    };
    if Some(first.invoked) > call.returned {
        let invocation = key.history.get(first.invoked)?;
        return Some(format!(
            "It is set only later: at {}, process {} sets it to {value} with {}.",
            format_millis(invocation.time),
            invocation.process,
            key.describe_op(first.op),
        ));
    }
    let completed_setters = setters.filter_map(|n| Some((key.calls[n].returned?, n)));
    let last = completed_setters
        .filter(|(returned, _)| *returned < call.invoked)
        .max();
    last.map(|(_, setter)| describe_last_setter(key, setter))
}

/// Returns the window to show if the checker cannot find a short window that proves the violation.
///
/// The result contains the stuck call and the last few relevant calls that returned before it. A
/// call is relevant if it is a setter or overlaps the stuck call. Setters that were still in
/// progress when the stuck call returned are listed as indeterminate.
fn fallback_window(key: &KeyHistory<'_>, stuck: usize) -> Window {
    let returned = key.calls[stuck].returned;
    let invoked = key.calls[stuck].invoked;
    let mut preceding: Vec<(usize, usize)> = Vec::new();
    let mut indeterminate = Vec::new();
    for (call, other) in key.calls.iter().enumerate() {
        let changes_state = other.op.written_value().is_some();
        if let Some(time) = other.returned
            && Some(time) < returned
        {
            let overlaps_stuck = time > invoked;
            if overlaps_stuck || changes_state {
                preceding.push((time, call));
            }
            continue;
        }
        let is_in_progress = other.returned != returned && Some(other.invoked) < returned;
        if is_in_progress && changes_state {
            indeterminate.push(call);
        }
    }
    preceding.sort_unstable();
    let skipped = preceding.len().saturating_sub(MAX_FALLBACK_CALLS);
    let mut calls: Vec<usize> = preceding[skipped..].iter().map(|&(_, call)| call).collect();
    calls.push(stuck);
    calls.sort_by_key(|&call| key.calls[call].invoked);
    Window {
        indeterminate,
        calls,
        from_start: false,
    }
}

/// Lists the window's indeterminate calls, one per line. If there are more than `MAX_LISTED`, calls
/// with the same operation and arguments share a line.
fn list_indeterminate(key: &KeyHistory<'_>, window: &Window) -> String {
    let mut calls_by_op: BTreeMap<RegisterOp, Vec<usize>> = BTreeMap::new();
    for &call in &window.indeterminate {
        calls_by_op
            .entry(key.calls[call].op)
            .or_default()
            .push(call);
    }
    let mut text = String::new();
    let is_listed_individually = window.indeterminate.len() <= MAX_LISTED;
    for (op, calls) in calls_by_op {
        let name = key.describe_op(op);
        if is_listed_individually {
            for call in calls {
                text += &format!(
                    "    {name}  {}\n",
                    key.format_process_and_time(&key.calls[call])
                );
            }
        } else {
            text += &format!("    {name}, {} times\n", calls.len());
        }
    }
    text
}
