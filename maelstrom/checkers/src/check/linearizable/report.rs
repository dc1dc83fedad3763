//! Reports the result of checking one key, which holds a register. The report is an EDN map with
//! the same fields as a report from Knossos, Jepsen's linearizability checker.
//!
//! In Knossos, a *configuration* is a state of the register together with the operations that are
//! still pending. A *path* is a sequence of operations that ends in an illegal operation.
//!
//! A *call* is one operation on the register. Its fields `invoked` and `returned` are indices into
//! the history.

use std::collections::BTreeSet;

use super::KeyAnalysis;
use super::explain::Explanation;
use super::model::Symbol;
use super::register::{INITIAL_SYMBOL, KeyHistory, key_and_argument};
use crate::check::{Analysis, CheckerError, Contradiction, Flaw, Verdict};
use crate::edn::Value;
use crate::history::{Operation, describe_key};

/// A report lists at most this many configurations, and at most this many paths.
const MAX_EXAMPLES: usize = 10;

/// Returns the report for a key whose history is linearizable. `order` is the linearization, as
/// indices into `key.calls`, or `None` if the linearization is unknown.
pub(super) fn linearizable(key: &KeyHistory<'_>, order: Option<&[usize]>) -> KeyAnalysis {
    let configs = order.map(|order| final_configuration(key, order));
    let report = Value::map([
        ("valid?", Value::Bool(true)),
        ("configs", Value::list(configs)),
        ("final-paths", Value::List([].into())),
    ]);
    KeyAnalysis {
        verdict: Verdict::Valid,
        linearizable: report,
        failure: None,
    }
}

/// Returns the configuration at the end of a linearization. The configuration holds the register's
/// state and the last completed operation in the linearization. An operation counts as pending if
/// it never returned and is not in the linearization.
fn final_configuration(key: &KeyHistory<'_>, order: &[usize]) -> Value {
    let state = order.iter().fold(INITIAL_SYMBOL, |state, &call| {
        let next = key.calls[call].op.step(state);
        next.expect("the search found a legal order")
    });
    let mut is_linearized = vec![false; key.calls.len()];
    for &call in order {
        is_linearized[call] = true;
    }
    let pending = key
        .calls
        .iter()
        .zip(is_linearized)
        .filter(|(call, is_linearized)| call.returned.is_none() && !is_linearized)
        .filter_map(|(call, _)| operation_edn(key, call.invoked))
        .collect();
    let last = order
        .iter()
        .rev()
        .filter_map(|&call| key.calls[call].returned)
        .find_map(|returned| operation_edn(key, returned));
    configuration_edn(key, state, last, pending)
}

/// Returns a configuration in Knossos's format.
fn configuration_edn(
    key: &KeyHistory<'_>,
    state: Symbol,
    last: Option<Value>,
    pending: Vec<Value>,
) -> Value {
    Value::map([
        ("model", register_edn(key, state)),
        ("last-op", last.into()),
        ("pending", Value::vector(pending)),
    ])
}

/// Returns the report for a key whose history is not linearizable.
pub(super) fn not_linearizable(key: &KeyHistory<'_>, explanation: Explanation) -> KeyAnalysis {
    let report = violation_edn(key, explanation.stuck, &explanation.states);
    // The stuck call goes last, because it is the one that contradicts the others.
    let evidence: Vec<usize> = explanation
        .calls
        .into_iter()
        .filter(|&call| call != explanation.stuck)
        .chain([explanation.stuck])
        .map(|call| key.calls[call])
        .map(|call| call.returned.unwrap_or(call.invoked))
        .collect();
    let failure = Contradiction::new("not-linearizable", explanation.text, evidence);
    KeyAnalysis {
        verdict: Verdict::Invalid,
        linearizable: report,
        failure: Some(failure.about(Flaw::Stale, Some(key.key.clone()), Vec::new())),
    }
}

/// Returns a violation in Knossos's format. `stuck` is the call that cannot be linearized, and
/// `states` are the values that the register could have held before that call.
fn violation_edn(key: &KeyHistory<'_>, stuck: usize, states: &BTreeSet<Symbol>) -> Value {
    let call = key.calls[stuck];
    let returned = call
        .returned
        .expect("only a call that returned can be stuck");
    let completion = operation_edn(key, returned);
    let previous_ok = key
        .previous_ok(returned)
        .and_then(|op| operation_edn(key, op.index));
    let pending = key.calls.iter().filter(|other| {
        other.invoked < returned && other.returned.is_none_or(|index| index >= returned)
    });
    let pending: Vec<Value> = pending
        .filter_map(|call| operation_edn(key, call.invoked))
        .collect();
    let examples = || states.iter().take(MAX_EXAMPLES);
    let configs = examples()
        .map(|&state| configuration_edn(key, state, previous_ok.clone(), pending.clone()));
    let step = |op: Value, model: Value| Value::map([("op", op), ("model", model)]);
    let paths = examples().map(|&state| {
        let current_value = key.value(state);
        let description = key.describe_op(call.op);
        let message = format!("can't {description} when the register is {current_value}");
        let previous_step = previous_ok
            .clone()
            .map(|op| step(op, register_edn(key, state)));
        let inconsistent_model = knossos_record("Inconsistent", "msg", message.into());
        let illegal_step = step(completion.clone().into(), inconsistent_model);
        Value::vector(previous_step.into_iter().chain([illegal_step]))
    });
    Value::map([
        ("valid?", Value::Bool(false)),
        ("op", completion.clone().into()),
        ("previous-ok", previous_ok.clone().into()),
        ("last-op", previous_ok.clone().into()),
        ("configs", Value::list(configs)),
        ("final-paths", Value::list(paths)),
    ])
}

/// Returns the report for a key that has no verdict, because the search stopped at its limit of
/// `budget` configurations.
pub(super) fn undecided(key: &KeyHistory<'_>, budget: usize) -> KeyAnalysis {
    let unanswered = key
        .calls
        .iter()
        .filter(|call| call.returned.is_none())
        .count();
    unknown_verdict(format!(
        "{} is undecided: the search for an order of its {} operations, of which {unanswered} were \
         never answered, stopped at its bound of {budget} configurations",
        describe_key(key.key),
        key.calls.len(),
    ))
}

/// Returns the report for a key that cannot be checked, because `operation` is not a register
/// operation.
pub(super) fn not_a_register(key: &KeyHistory<'_>, operation: &Operation) -> KeyAnalysis {
    unknown_verdict(format!(
        "{} is undecided: a register has no operation {}",
        describe_key(key.key),
        operation.edn_line()
    ))
}

fn unknown_verdict(reason: String) -> KeyAnalysis {
    KeyAnalysis {
        verdict: Verdict::Unknown,
        linearizable: CheckerError::new(&*reason).to_edn(),
        failure: Some(Contradiction::new("undecided", reason, [])),
    }
}

fn register_edn(key: &KeyHistory<'_>, state: Symbol) -> Value {
    knossos_record("CASRegister", "value", key.value(state).clone())
}

fn knossos_record(name: &str, field: &str, value: Value) -> Value {
    let fields = Value::map([(field, value)]);
    Value::Tagged(Box::new((format!("knossos.model.{name}"), fields)))
}

/// Returns the operation at history index `index` as EDN. The operation's value is a pair
/// `[key argument]`, and only the argument is kept.
fn operation_edn(key: &KeyHistory<'_>, index: usize) -> Option<Value> {
    let op = key.history.get(index)?;
    let argument = key_and_argument(&op.value).map(|(_, argument)| argument.clone());
    Some(Value::map([
        ("process", op.process.to_edn()),
        ("type", Value::keyword(op.kind.name())),
        ("f", Value::keyword(&*op.f)),
        ("value", argument.into()),
        ("index", op.index.into()),
        ("time", Value::from(op.time.as_nanos() as i128)),
    ]))
}
