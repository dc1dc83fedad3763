//! Checks objects, such as registers or queues, against consistency models that are weaker than
//! linearizability.
//!
//! Sequential consistency and serializability are defined for every object, and module
//! [`reorder`](super::reorder) searches for a valid order. The other consistency models are defined
//! in terms of reads and writes. They apply directly only to registers, whose operations are
//! checked as small transactions. For other objects, such a consistency model is reported to hold
//! if a stronger one holds, and is undecided otherwise.

use std::cell::OnceCell;

use super::canonical::cas_arguments;
use super::check_result::CheckResult;
use super::consistency::is_eventual;
use super::keyed::check_each_object;
use super::objects::Objects;
use super::operations::Role;
use super::reorder::Order;
use super::{MultiObjectChecker, NamedModel, ObjectChecker, Options, Settings, transactions};
use crate::check::{Analysis, Verdict};
use crate::edn::Value;
use crate::external::exact::Level;
use crate::history::{History, Kind, Operation};

/// The anomalies of queues, stacks and sets that no reordering of the operations can remove.
const ORDER_INDEPENDENT_ANOMALIES: [&str; 3] = [
    "unexpected-element",
    "duplicate-element",
    "incomparable-reads",
];

/// The state of a check in which all requested consistency models are weaker than linearizability.
pub(super) struct WeakerModelCheck<'a> {
    /// The data model, such as `register` or `queue`.
    pub model: &'a NamedModel,
    pub objects: &'a Objects<'a>,
    /// Checks one object for linearizability or eventual consistency.
    pub checker: ObjectChecker,
    /// Searches all objects together for an order that need not respect real time.
    pub search: MultiObjectChecker,
    pub options: &'a Options<'a>,
    pub lacks_invocations: bool,
    /// The result of the check for linearizability, once it has run.
    pub linearizability_result: OnceCell<Box<dyn Analysis>>,
}

impl WeakerModelCheck<'_> {
    /// Checks every consistency model that the options name, and returns the worst result.
    pub fn check(self) -> Box<dyn Analysis> {
        let names = self.options.consistency.iter();
        names
            .filter_map(|name| self.check_consistency_model(name))
            .max_by_key(|analysis| (analysis.verdict(), analysis.remarks().len()))
            .or_else(|| self.linearizability_result.into_inner())
            .expect("some model was checked")
    }

    /// Checks one consistency model. Returns `None` if the objects are linearizable, which implies
    /// that the consistency model holds.
    fn check_consistency_model(&self, name: &str) -> Option<Box<dyn Analysis>> {
        if is_eventual(self.model, name) {
            let settings = Settings {
                is_eventual: true,
                ..Settings::new(self.options)
            };
            // `on_key` reports each key's verdict early, and the caller relies on these reports
            // after a timeout. They would not cover other consistency models, so make them only if
            // this is the only one requested.
            let on_key = self
                .options
                .on_key
                .filter(|_| self.options.consistency.len() == 1);
            return Some(check_each_object(
                self.objects,
                self.checker,
                &settings,
                on_key,
            ));
        }
        if self.lacks_invocations {
            return Some(Box::new(CheckResult::unknown(
                "--consistency needs the invocations of these operations, and the history has completions only",
            )));
        }
        (self.check_linearizability().verdict() != Verdict::Valid)
            .then(|| self.check_nonlinearizable_objects(name))
    }

    fn check_linearizability(&self) -> &dyn Analysis {
        let check = || {
            check_each_object(
                self.objects,
                self.checker,
                &Settings::new(self.options),
                None,
            )
        };
        &**self.linearizability_result.get_or_init(check)
    }

    /// Checks one consistency model for objects that were not found to be linearizable.
    fn check_nonlinearizable_objects(&self, name: &str) -> Box<dyn Analysis> {
        let Some(level) =
            Level::from_name(name).filter(|_| self.objects.first_keyless_operation.is_none())
        else {
            return self.undecided_result(name, "this model has no checker for it");
        };
        let mut reason = "it is defined only for registers and transactions".to_owned();
        // Only registers have a compare-and-set function.
        if self
            .objects
            .functions
            .iter()
            .any(|function| function.role == Role::Cas)
        {
            let options = Options {
                consistency: vec![name.to_owned()],
                on_search: (self.options.on_search).filter(|_| self.options.consistency.len() == 1),
                ..self.options.clone()
            };
            match as_transactions(self.objects, &options) {
                Ok(history) => {
                    let analysis = transactions::rw_register(&history, &options);
                    if analysis.verdict() != Verdict::Unknown {
                        return analysis;
                    }
                    reason = analysis.explanation().unwrap_or_default();
                }
                Err(message) => reason = message.to_owned(),
            }
        }
        if level.respects_real_time() || self.check_linearizability().verdict() != Verdict::Invalid
        {
            return self.undecided_result(name, &reason);
        }
        let result = self.search_without_real_time(if level.respects_session_order() {
            Order::Sessions
        } else {
            Order::Any
        });
        if level.is_serial() || result.verdict == Verdict::Valid {
            Box::new(result)
        } else {
            self.undecided_result(name, &reason)
        }
    }

    fn search_without_real_time(&self, order: Order) -> CheckResult {
        let mut findings = self.check_linearizability().findings();
        findings.retain(|finding| ORDER_INDEPENDENT_ANOMALIES.contains(&&*finding.anomaly));
        if findings.is_empty() {
            return (self.search)(self.objects, &Settings::new(self.options), order);
        }
        CheckResult {
            verdict: Verdict::Invalid,
            findings,
            ..CheckResult::default()
        }
    }

    fn undecided_result(&self, name: &str, reason: &str) -> Box<dyn Analysis> {
        Box::new(CheckResult::unknown(
            match self.check_linearizability().verdict() {
                Verdict::Invalid => format!(
                    "the history is not linearizable, and --consistency {name} could not be decided: {reason}"
                ),
                _ => self
                    .check_linearizability()
                    .explanation()
                    .unwrap_or_default(),
            },
        ))
    }
}

/// Returns the operations on registers as transactions of one micro-operation each, or two for a
/// compare-and-set.
fn as_transactions(objects: &Objects<'_>, options: &Options<'_>) -> Result<History, &'static str> {
    let transcript = &objects.transcript;
    let is_nil_a_value = options.strict_nil || objects.has_explicit_not_found;
    let mut entries = Vec::new();
    for object in (0..objects.len()).map(|index| objects.get(index)) {
        let key = object.key().unwrap_or_else(|| Value::keyword("register"));
        let step =
            |f, value: &Value| Value::vector([Value::keyword(f), key.clone(), value.clone()]);
        for call in object.calls {
            let [argument, result] =
                [call.argument, call.result].map(|cell| transcript.cells.value(cell));
            let steps = match object.role(call) {
                Role::Query if result.is_nil() && !is_nil_a_value => Vec::new(),
                Role::Query => vec![step("r", &result)],
                Role::Cas => match (call.outcome, cas_arguments(argument).as_seq()) {
                    (Kind::Ok | Kind::Fail, Some([from, to])) => {
                        vec![step("r", from), step("w", to)]
                    }
                    _ => return Err("a cas has no known outcome, or is not [from to]"),
                },
                _ => vec![step("w", &argument)],
            };
            let [invoked, completed] = call.positions;
            let steps = Value::vector(steps);
            entries.push((invoked, Kind::Invoke, steps.clone()));
            entries.extend((completed != invoked).then_some((completed, call.outcome, steps)));
        }
    }
    entries.sort_unstable_by_key(|(position, ..)| *position);
    let mut history = History::default();
    for (position, kind, steps) in entries {
        let entry = &transcript.entries[position as usize];
        history.push_numbered(Operation {
            kind,
            ..transcript.operation(entry, "txn".into(), steps)
        });
    }
    Ok(history)
}
