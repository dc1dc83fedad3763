//! Explains in words why a key is not linearizable.
//!
//! An explanation shows the shortest window of operations that cannot be ordered. If every value
//! was written only once, it shows the operations on the conflicting values instead.

use std::collections::{BTreeMap, BTreeSet};

use super::drawing::{drawing, milliseconds};
use super::model::{RegisterOp, Symbol};
use super::once_written::{Precedes, Reason, Violation};
use super::overwritten::Overwritten;
use super::register::KeyHistory;
use super::window::{self, Window};
use crate::edn::Value;

/// The maximum number of indeterminate operations that are listed individually.
const MAX_LISTED: usize = 8;

/// The number of preceding operations that are drawn if no window proves the violation by itself.
const CONTEXT: usize = 6;

/// The maximum number of operations that are drawn for a conflict between values.
const MAX_DRAWN: usize = 24;

/// Why a key is not linearizable.
pub(super) struct Explanation {
    pub text: String,
    /// The calls that prove the violation.
    pub calls: Vec<usize>,
    /// The call that cannot be linearized.
    pub stuck: usize,
    /// The values that the register could have held instead of the value that `stuck` needs.
    pub states: BTreeSet<Symbol>,
}

/// Explains a violation on a register to which each value is written only once.
pub(super) fn violation(key: &KeyHistory<'_>, violation: Violation) -> Explanation {
    let stuck = violation.call;
    let returned = key.calls[stuck].returned;
    let earlier = key.calls.iter().filter(|call| call.returned.is_some());
    let earlier = earlier.filter(|call| call.returned < returned).count();
    let (calls, omitted) = calls_to_draw(&violation);
    let window = Window {
        calls,
        indeterminate: Vec::new(),
        from_start: true,
    };
    let mut text = format!(
        "{}.\n{}{}\nNo other operation sets these values, so these operations cannot be ordered:\n{}",
        headline(key, stuck),
        ordered_before(earlier),
        contradiction(key, &violation.conflict.reason),
        drawing(key, &window, stuck)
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

/// Explains that a call needs a value that had been overwritten when the call began.
pub(super) fn overwritten(key: &KeyHistory<'_>, found: Overwritten) -> Explanation {
    let Overwritten {
        call: stuck,
        setter,
        by,
    } = found;
    let origin_text = match setter {
        Some(setter) => last_to_set(key, setter),
        None => format!("The register held {} only initially.", needed(key, stuck)),
    };
    let window = Window {
        calls: setter.into_iter().chain([by, stuck]).collect(),
        indeterminate: Vec::new(),
        from_start: setter.is_none(),
    };
    let text = format!(
        "{}.\n{origin_text} Then {} overwrote it, and ended before this operation began.\nSo these operations cannot \
         be ordered:\n{}",
        headline(key, stuck),
        key.name(&key.calls[by]),
        drawing(key, &window, stuck),
    );
    Explanation {
        text,
        calls: window.calls,
        stuck,
        states: key.calls[by].op.sets().into_iter().collect(),
    }
}

fn headline(key: &KeyHistory<'_>, stuck: usize) -> String {
    let call = key.name(&key.calls[stuck]);
    format!(
        "key {} is not linearizable: {call} fits no order of the operations",
        key.key
    )
}

/// Returns the value that a call needs.
fn needed<'k>(key: &'k KeyHistory<'_>, call: usize) -> &'k Value {
    let needed = key.calls[call].op.needs();
    needed.map_or(&Value::Nil, |value| key.value(value))
}

fn last_to_set(key: &KeyHistory<'_>, setter: usize) -> String {
    let setter = &key.calls[setter];
    let value = setter.op.sets().map(|value| key.value(value));
    let value = value.unwrap_or(&Value::Nil);
    format!(
        "The last operation that set the value to {value} was {}.",
        key.name(setter)
    )
}

/// Returns the calls of a conflict that are drawn, and the number of omitted calls.
fn calls_to_draw(violation: &Violation) -> (Vec<usize>, usize) {
    let mut calls = violation.conflict.calls.clone();
    let total = calls.len();
    if total > MAX_DRAWN {
        let named = match violation.conflict.reason {
            Reason::NeverSet(call) => vec![call],
            Reason::ReplacedTwice(calls) => calls.to_vec(),
            Reason::Cycle => Vec::new(),
            Reason::TooEarly(Precedes(a, b)) => vec![a, b],
            Reason::Interleaved([Precedes(a, b), Precedes(c, d)]) => vec![a, b, c, d],
        };
        let mut free_slots = MAX_DRAWN - named.len() - 1;
        calls.retain(|call| {
            let is_named = named.contains(call) || *call == violation.call;
            let is_drawn = is_named || free_slots > 0;
            free_slots -= usize::from(is_drawn && !is_named);
            is_drawn
        });
    }
    let omitted = total - calls.len();
    (calls, omitted)
}

/// Describes the reason for a conflict.
fn contradiction(key: &KeyHistory<'_>, reason: &Reason) -> String {
    let name = |call: usize| key.describe(key.calls[call].op);
    match *reason {
        Reason::NeverSet(call) => {
            let (value, returned) = (key.calls[call].op.needs(), key.calls[call].returned);
            let mut failed = key.failed_calls();
            let failed =
                failed.find(|call| call.op.sets() == value && Some(call.invoked) < returned);
            match failed {
                Some(failed) => format!(
                    "Only a failed operation would have set the value: {}.",
                    key.name(&failed)
                ),
                None => "No operation that sets the value had begun yet.".to_owned(),
            }
        }
        Reason::ReplacedTwice([a, b]) => format!(
            "But both {} and {} replaced {}, which was set only once.",
            name(a),
            name(b),
            needed(key, a),
        ),
        Reason::Cycle => {
            "Each of these operations needs the value that another one sets.".to_owned()
        }
        Reason::TooEarly(Precedes(a, b)) => format!(
            "But {} had ended when {} began, although the values require the opposite order.",
            name(a),
            name(b),
        ),
        Reason::Interleaved([Precedes(a, b), Precedes(c, d)]) => format!(
            "But {} had ended when {} began, and {} when {} began: each value would have to come before the other.",
            name(a),
            name(b),
            name(c),
            name(d),
        ),
    }
}

/// Returns a sentence about how many earlier operations can be ordered, or an empty string if there
/// are none.
fn ordered_before(before: usize) -> String {
    let operations = match before {
        0 => return String::new(),
        1 => "operation".to_owned(),
        count => format!("{count} operations"),
    };
    format!("The {operations} on this key that ended earlier can be ordered.\n")
}

/// Explains that the call `stuck` cannot be linearized, because the register can only hold one of
/// `states`. `before` is the number of calls that returned earlier and can be ordered.
pub(super) fn stuck(
    key: &KeyHistory<'_>,
    stuck: usize,
    states: BTreeSet<Symbol>,
    before: usize,
) -> Explanation {
    let window = window::shortest(&key.calls, stuck);
    let mut text = headline(key, stuck) + &describe_possible_values(key, stuck, &states) + "\n";
    text += &ordered_before(before);
    if let Some(origin) = origin(key, stuck, window.as_ref()) {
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
    let window = window.unwrap_or_else(|| context(key, stuck));
    text += &format!("{title}\n{}", drawing(key, &window, stuck));
    if !window.indeterminate.is_empty() {
        text += &format!("  {indeterminate_title}\n{}", indeterminate(key, &window));
    }
    Explanation {
        text,
        calls: window.calls,
        stuck,
        states,
    }
}

/// Describes the values that the register could hold instead of the value that `stuck` needs.
fn describe_possible_values(
    key: &KeyHistory<'_>,
    stuck: usize,
    states: &BTreeSet<Symbol>,
) -> String {
    let call = &key.calls[stuck];
    let possible = reachable_states(key, states, call.returned);
    if call
        .op
        .needs()
        .is_some_and(|needed| possible.contains(&needed))
    {
        // An unanswered call could have set the needed value, but that unanswered call was already
        // needed to explain an earlier result.
        let values_text = alternatives(key, states);
        return format!(
            ". The register held {values_text}, and every unanswered operation that could have changed it in time was \
             needed earlier."
        );
    }
    let values_text = alternatives(key, &possible);
    format!(": the register could only hold {values_text}.")
}

/// Returns the states that are reachable from `states` if unanswered calls may take effect any
/// number of times.
fn reachable_states(
    key: &KeyHistory<'_>,
    states: &BTreeSet<Symbol>,
    before: Option<usize>,
) -> BTreeSet<Symbol> {
    let unanswered = key.calls.iter().filter(|call| call.returned.is_none());
    let unanswered = unanswered.filter(|call| Some(call.invoked) < before);
    let unanswered: BTreeSet<RegisterOp> = unanswered.map(|call| call.op).collect();
    let mut possible = states.clone();
    loop {
        let reached = possible
            .iter()
            .flat_map(|&state| unanswered.iter().filter_map(move |op| op.step(state)));
        let reached: BTreeSet<Symbol> = reached.filter(|s| !possible.contains(s)).collect();
        if reached.is_empty() {
            return possible;
        }
        possible.extend(reached);
    }
}

/// Formats states like `1, 2 or 4`.
fn alternatives(key: &KeyHistory<'_>, states: &BTreeSet<Symbol>) -> String {
    let names = states.iter().map(|&state| key.value(state));
    let mut names: Vec<String> = names.map(Value::to_string).collect();
    match names.pop() {
        Some(last) if names.is_empty() => last,
        Some(last) => format!("{} or {last}", names.join(", ")),
        None => "nothing".to_owned(),
    }
}

/// Describes the possible origin of the impossible value that `stuck` observed.
fn origin(key: &KeyHistory<'_>, stuck: usize, window: Option<&Window>) -> Option<String> {
    let call = &key.calls[stuck];
    let value = call.op.needs()?;
    let failed_setter = window.and_then(|window| {
        let mut failed = key.failed_calls().rev();
        failed.find(|call| {
            call.op.sets() == Some(value) && window.would_be_ordered_with(&key.calls, *call)
        })
    });
    if let Some(call) = failed_setter {
        return Some(format!(
            "It would fit if a failed operation had taken effect: {}.",
            key.name(&call)
        ));
    }
    let setters = (0..key.calls.len()).filter(|&n| key.calls[n].op.sets() == Some(value));
    let value = needed(key, stuck);
    let Some(first) = setters.clone().next().map(|first| &key.calls[first]) else {
        return Some(format!("No operation sets it to {value}."));
    };
    if Some(first.invoked) > call.returned {
        let invocation = key.history.get(first.invoked)?;
        return Some(format!(
            "It is set only later: at {}, process {} sets it to {value} with {}.",
            milliseconds(invocation.time),
            invocation.process,
            key.describe(first.op),
        ));
    }
    let ended = setters.filter_map(|n| Some((key.calls[n].returned?, n)));
    let last = ended.filter(|(returned, _)| *returned < call.invoked).max();
    last.map(|(_, setter)| last_to_set(key, setter))
}

/// Returns the fallback for when no window proves the violation by itself. It contains the last
/// operations that changed the register, the stuck call, and the operations concurrent with that
/// call.
fn context(key: &KeyHistory<'_>, stuck: usize) -> Window {
    let returned = key.calls[stuck].returned;
    let invoked = key.calls[stuck].invoked;
    let mut before: Vec<(usize, usize)> = Vec::new();
    let mut indeterminate = Vec::new();
    for (call, other) in key.calls.iter().enumerate() {
        let changes_state = other.op.sets().is_some();
        match other.returned {
            Some(at) if Some(at) < returned && (at > invoked || changes_state) => {
                before.push((at, call));
            }
            at if at != returned && changes_state && Some(other.invoked) < returned => {
                indeterminate.push(call)
            }
            _ => {}
        }
    }
    before.sort_unstable();
    let skipped = before.len().saturating_sub(CONTEXT);
    let mut calls: Vec<usize> = before[skipped..].iter().map(|&(_, call)| call).collect();
    calls.push(stuck);
    calls.sort_by_key(|&call| key.calls[call].invoked);
    Window {
        indeterminate,
        calls,
        from_start: false,
    }
}

/// Lists the operations that may or may not have taken effect, one per line. If there are many,
/// equal operations share a line.
fn indeterminate(key: &KeyHistory<'_>, window: &Window) -> String {
    let mut kinds: BTreeMap<RegisterOp, Vec<usize>> = BTreeMap::new();
    for &call in &window.indeterminate {
        kinds.entry(key.calls[call].op).or_default().push(call);
    }
    let mut text = String::new();
    let is_listed_individually = window.indeterminate.len() <= MAX_LISTED;
    for (op, calls) in kinds {
        let name = key.describe(op);
        if is_listed_individually {
            for call in calls {
                text += &format!("    {name}  {}\n", key.when(&key.calls[call]));
            }
        } else {
            text += &format!("    {name}, {} times\n", calls.len());
        }
    }
    text
}
