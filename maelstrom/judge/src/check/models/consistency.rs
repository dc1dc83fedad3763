//! Applies `--consistency` and the other options to a model. An option is honoured, or the verdict is unknown.

use super::canonical::expectation;
use super::judged::Judged;
use super::objects::Objects;
use super::operations::Role;
use super::{Judge, NamedModel, Options, transactions};
use crate::check::txn::exact::Level;
use crate::check::{Analysis, Verdict};
use crate::edn::Value;
use crate::history::{History, Kind, Operation};

/// Returns why a model cannot honour these options, if it cannot.
pub(super) fn unsupported(model: &NamedModel, options: &Options<'_>) -> Option<String> {
    let is = |names: &[&str]| names.contains(&model.name);
    let has_initial = is(&["register", "cas-register", "counter", "string-kv"])
        || matches!(model.judge, Judge::Transactions(..));
    let has_keys = matches!(model.judge, Judge::Objects(_));
    let has_consistency = !is(&["bank", "log"]);
    let has_sums = options.increments_return_sums.is_some();
    let (option, ..) = [
        ("--initial", !options.initial.is_nil(), has_initial),
        (
            "--consistency",
            !options.consistency.is_empty(),
            has_consistency,
        ),
        ("--keys", options.keys.is_some(), has_keys),
        // The other models always take `nil` for the absence of a value.
        ("--strict-nil", options.strict_nil, !is(&["counter"])),
        ("--increments-return", has_sums, is(&["counter"])),
        ("--total", options.total.is_some(), is(&["bank"])),
        ("--overdrafts", options.overdrafts, is(&["bank"])),
    ]
    .into_iter()
    .find(|(_, is_given, applies)| *is_given && !applies)?;
    Some(format!(
        "{option} does not apply to the model {}, so the history was not checked",
        model.name
    ))
}

/// Returns whether the options ask a set or a counter for eventual consistency and nothing else.
pub(super) fn is_eventual(model: &NamedModel, options: &Options<'_>) -> bool {
    matches!(model.name, "set" | "counter")
        && !options.consistency.is_empty()
        && options.consistency.iter().all(|name| name == "eventual")
}

/// Returns whether any model that the options ask for depends on the order of different clients' operations in time.
pub(super) fn needs_real_time(options: &Options<'_>) -> bool {
    let needs = |name: &String| Level::named(name).is_none_or(Level::has_real_time);
    options.consistency.is_empty() || options.consistency.iter().any(needs)
}

/// Returns whether the options ask only for models that are weaker than linearizability, and have no checker of their own.
pub(super) fn is_weaker(model: &NamedModel, options: &Options<'_>) -> bool {
    let is_linearizable = |name: &String| Level::named(name).is_some_and(Level::is_linearizable);
    !options.consistency.is_empty()
        && !options.consistency.iter().any(is_linearizable)
        && !is_eventual(model, options)
}

/// Checks objects that were not found to be linearizable against a weaker model. `linearizable` is that result.
pub(super) fn check_weaker(
    objects: &Objects<'_>,
    options: &Options<'_>,
    linearizable: &dyn Analysis,
) -> Box<dyn Analysis> {
    let names = options.consistency.join(",");
    let is_register = objects.functions.iter().any(|it| it.role == Role::Swap);
    let reason = if is_register && objects.without_key.is_none() {
        match as_transactions(objects, options) {
            Ok(history) => return transactions::rw_register(&history, options),
            Err(reason) => reason,
        }
    } else if linearizable.verdict() == Verdict::Invalid {
        "this model has no checker for it"
    } else {
        return Box::new(Judged::unknown(
            linearizable.explanation().unwrap_or_default(),
        ));
    };
    Box::new(Judged::unknown(format!(
        "the history was not found to be linearizable, and --consistency {names} could not be decided: {reason}"
    )))
}

/// Returns the operations on registers as transactions of one step each, or two for a compare-and-set.
fn as_transactions(objects: &Objects<'_>, options: &Options<'_>) -> Result<History, &'static str> {
    let transcript = &objects.transcript;
    let is_nil_a_value = options.strict_nil || objects.tell_nothing;
    let mut entries = Vec::new();
    for object in (0..objects.len()).map(|number| objects.get(number)) {
        let key = object.key().unwrap_or_else(|| Value::keyword("register"));
        let step =
            |f, value: &Value| Value::vector([Value::keyword(f), key.clone(), value.clone()]);
        for call in object
            .calls
            .iter()
            .filter(|call| call.outcome != Kind::Fail)
        {
            let [argument, result] =
                [call.argument, call.result].map(|it| transcript.cells.value(it));
            let steps = match object.role(call) {
                Role::Ask if result.is_nil() && !is_nil_a_value => Vec::new(),
                Role::Ask => vec![step("r", &result)],
                Role::Swap => match (call.outcome, expectation(argument).as_seq()) {
                    (Kind::Ok, Some([from, to])) => vec![step("r", from), step("w", to)],
                    _ => return Err("a cas has no known outcome, or is not [from to]"),
                },
                _ => vec![step("w", &argument)],
            };
            let [invoked, completed] = call.places;
            let steps = Value::vector(steps);
            entries.push((invoked, Kind::Invoke, steps.clone()));
            entries.extend((completed != invoked).then_some((completed, call.outcome, steps)));
        }
    }
    entries.sort_unstable_by_key(|(place, ..)| *place);
    let mut history = History::default();
    for (place, kind, steps) in entries {
        let entry = &transcript.entries[place as usize];
        history.push_numbered(Operation {
            kind,
            ..transcript.operation(entry, "txn".into(), steps)
        });
    }
    Ok(history)
}
