//! Checks registers. If a history is invalid, but would be valid if the register had started with
//! some value, the result suggests the `--initial` option.

use foldhash::{HashMap, HashSet};

use super::Settings;
use super::canonical::cas_arguments;
use super::check_result::{CheckResult, WithRemarks};
use super::objects::{Object, Objects};
use super::operations::{Attempt, Role};
use super::reorder::{self, Order};
use super::sequential::Register;
use crate::check::linearizable::{self, Call, LinKvAnalysis, NIL, RegisterOp, Symbol};
use crate::check::{Analysis, Verdict};
use crate::edn::{Cell, Value};
use crate::history::{History, Kind};

/// Checks the history of one register.
pub(super) fn check(object: &Object<'_>, settings: &Settings) -> Box<dyn Analysis + Send> {
    let strict_nil = settings.strict_nil || object.objects.has_explicit_not_found;
    if settings.verdicts_only
        && settings.initial.is_nil()
        && is_certainly_linearizable(object, strict_nil)
    {
        return Box::new(CheckResult::default());
    }
    let has_both_values = |cas: &Attempt| {
        cas_arguments(cas.argument.clone())
            .as_seq()
            .is_some_and(|parts| parts.len() == 2)
    };
    let mut cas_attempts = object
        .attempts()
        .into_iter()
        .filter(|attempt| attempt.role == Role::Cas);
    if let Some(cas) = cas_attempts.find(|cas| !has_both_values(cas)) {
        return Box::new(CheckResult::unknown(format!(
            "a cas needs an expected and a new value, as [from to] or in the fields named by --field from=NAME and \
             --field to=NAME: {}",
            cas.describe()
        )));
    }
    // The checker expects a key-value store, so add the register's key to each value.
    let key = object.key().unwrap_or_else(|| Value::keyword("register"));
    let history = object.history_with_mapped_values(|value| Value::vector([key.clone(), value]));
    let analysis = check_with_initial(&history, strict_nil, settings.initial.clone());
    let unwritten_value = match analysis.verdict() {
        Verdict::Invalid if settings.initial.is_nil() => first_unwritten_value(&history),
        _ => None,
    };
    let explains_history = |initial: &Value| {
        check_with_initial(&history, strict_nil, initial.clone()).verdict() == Verdict::Valid
    };
    let Some(initial) = unwritten_value.filter(explains_history) else {
        return Box::new(analysis);
    };
    let note = format!(
        "registers were assumed to be empty at first; if they hold {initial}, use --initial {initial}"
    );
    Box::new(WithRemarks(vec![note], Box::new(analysis)))
}

/// Searches for a valid order of the operations on all registers. The order need not respect real
/// time.
pub(super) fn check_without_real_time(
    objects: &Objects<'_>,
    settings: &Settings,
    order: Order,
) -> CheckResult {
    let register = Register {
        initial: settings.initial.clone(),
        strict_nil: settings.strict_nil || objects.has_explicit_not_found,
    };
    reorder::check(&register, objects, order)
}

fn check_with_initial(history: &History, strict_nil: bool, initial: Value) -> LinKvAnalysis {
    let options = linearizable::Options {
        nil_is_a_value: strict_nil,
        initial,
        on_key: None,
    };
    linearizable::check_keyed_history(history, &options)
}

/// Returns the first value that was observed before any operation had begun to write it.
fn first_unwritten_value(history: &History) -> Option<Value> {
    let mut written_values = HashSet::default();
    for operation in history.iter() {
        let [_, value] = operation.value.as_seq()? else {
            return None;
        };
        match (&*operation.f, operation.kind, value.as_seq()) {
            ("write", Kind::Invoke, _) => _ = written_values.insert(value),
            ("cas", Kind::Invoke, Some([_, to])) => _ = written_values.insert(to),
            ("read", Kind::Ok, _) if !value.is_nil() && !written_values.contains(&value) => {
                return Some(value.clone());
            }
            ("cas", Kind::Ok, Some([from, _])) if !written_values.contains(&from) => {
                return Some(from.clone());
            }
            _ => {}
        }
    }
    None
}

/// Returns `true` if the register is certainly linearizable, and `false` if the full check is
/// needed. This fast path works directly on the transcript's compact values (cells), without
/// building a `History`. Most registers in a long history need no other check.
fn is_certainly_linearizable(object: &Object<'_>, strict_nil: bool) -> bool {
    let cells = &object.objects.transcript.cells;
    let mut symbols = HashMap::from_iter([(Cell::NIL, NIL)]);
    let mut symbol = |value: Cell| {
        let next = symbols.len() as Symbol;
        let is_scalar = cells.as_seq(value).is_none();
        is_scalar.then(|| *symbols.entry(value.or(Cell::NIL)).or_insert(next))
    };
    let mut calls = Vec::with_capacity(object.calls.len());
    for call in object.calls {
        let is_answered = call.outcome == Kind::Ok;
        let is_unconstrained = !is_answered || (call.result.is_nil_or_absent() && !strict_nil);
        let op = match (object.role(call), cells.as_seq(call.argument)) {
            _ if call.outcome == Kind::Fail => continue,
            (Role::Query, _) if is_unconstrained => continue,
            (Role::Query, _) => symbol(call.result).map(RegisterOp::Read),
            (Role::Cas, Some(&[from, to])) => symbol(from)
                .zip(symbol(to))
                .map(|(from, to)| RegisterOp::Cas(from, to)),
            (Role::Cas, _) => None,
            _ => symbol(call.argument).map(RegisterOp::Write),
        };
        let Some(op) = op else {
            return false;
        };
        let [invoked, returned] = call.positions.map(|position| position as usize);
        calls.push(Call {
            op,
            invoked,
            returned: is_answered.then_some(returned),
        });
    }
    linearizable::is_provably_linearizable(&calls, symbols.len())
}
