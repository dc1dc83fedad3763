//! Converts between a `Transcript` and a `History`. A `Transcript` holds the parsed entries of a
//! history file in compact form. Its values live in an arena, `cells`, and a `Cell` is a handle to
//! one value.
//!
//! In this file, a *step* is a micro-operation, such as one read within a transaction.

use std::borrow::Cow;
use std::time::Duration;

use super::field::{Field, ResolvedField};
use super::{Dialect, Entry, Timestamp, Transcript};
use crate::edn::{Cell, Value};
use crate::history::{History, Kind, Operation, Process};

/// The most common function names. For these names, `Operation::f` borrows a static string, which
/// saves an allocation.
const COMMON_FUNCTION_NAMES: [&str; 16] = [
    "read",
    "write",
    "cas",
    "txn",
    "add",
    "enqueue",
    "dequeue",
    "push",
    "pop",
    "acquire",
    "release",
    "transfer",
    "send",
    "poll",
    "broadcast",
    "append",
];

impl Transcript {
    /// Converts the transcript to a history.
    ///
    /// A completion in the file may have both a value and a separate response field, such as
    /// `result`. The history normally keeps these two fields as they are. However, some files have
    /// *single-entry operations*, which combine an invocation and its completion in one entry. For
    /// such a file, the response becomes the completion's value.
    pub fn to_history(&self) -> History {
        self.build_history(self.has_single_entry_operations)
    }

    /// Converts the transcript to a history, and always uses a completion's response as its value.
    pub fn to_history_with_responses(&self) -> History {
        self.build_history(true)
    }

    fn build_history(&self, uses_responses_as_values: bool) -> History {
        let has_numeric_keys = self.is_json && self.has_numeric_log_keys();
        let mut history = History::default();
        for entry in &self.entries {
            let f = function_name(self.cells.interned_text(entry.function));
            // `Field::Answer` is the separate response field, if the file has one. An earlier pass,
            // `apply_answers`, swapped that field with `entry.value`. So `entry.value` now holds
            // the response, and the answer field holds the original value.
            let answer_field = self.field_value(entry, Field::Answer);
            let restores_original_value = !uses_responses_as_values
                && !answer_field.is_nil_or_absent()
                && entry.kind != Some(Kind::Invoke);
            let mut value = self.cells.value(if restores_original_value {
                answer_field
            } else {
                entry.value
            });
            if self.dialect.has_operation_mappings() {
                value = with_steps_renamed(value, &self.dialect);
            }
            if self.is_json || self.has_nonstandard_steps {
                value = with_edn_types_restored(&f, value, has_numeric_keys);
            }
            let mut operation = self.operation(entry, f, value);
            for field in self.extra_fields(entry) {
                let is_answer = field.field == Field::Answer;
                let omits_answer_field =
                    uses_responses_as_values || entry.kind != Some(Kind::Invoke);
                let cell = if is_answer && restores_original_value {
                    entry.value
                } else if is_answer && omits_answer_field {
                    continue;
                } else {
                    field.value
                };
                let value = self.cells.value(cell);
                match &**self.cells.interned_text(field.name) {
                    "error" => operation.error = Some(Box::new(value)),
                    "exception" => operation.exception = Some(Box::new(value)),
                    name => operation.extra.push((Cow::Owned(name.to_owned()), value)),
                }
            }
            history.push_numbered(operation);
        }
        history
    }

    /// Converts an entry to an operation. Leaves out optional fields such as `error`.
    pub fn operation(&self, entry: &Entry, f: Cow<'static, str>, value: Value) -> Operation {
        Operation {
            index: entry.index as usize,
            time: Duration::from_nanos(entry.timestamp.nanoseconds()),
            kind: entry.kind.expect("every entry has a kind"),
            process: entry.client().map_or(Process::Nemesis, Process::Client),
            f,
            value,
            error: None,
            exception: None,
            extra: Vec::new(),
        }
    }

    /// Appends an operation that comes from a `History`. The operation is already in the standard
    /// format, so the meanings of its fields need not be inferred.
    pub(super) fn push_operation(&mut self, operation: &Operation) {
        let cells = &mut self.cells;
        let client = match operation.process {
            Process::Client(client) => i64::try_from(client).ok().and_then(Cell::int),
            Process::Nemesis => None,
        };
        let extra = operation.extra.iter().map(|(name, value)| {
            let resolved_field = ResolvedField {
                field: if name == "key" {
                    Field::Key
                } else {
                    Field::Ignored
                },
                ..ResolvedField::new(cells.intern_text(name), &Dialect::default(), cells)
            };
            (resolved_field, cells.store_value(value))
        });
        let extra: Vec<_> = extra.collect();
        let entry = Entry {
            process: client.unwrap_or(Cell::NIL),
            value: cells.store_value(&operation.value),
            timestamp: Timestamp::from_nanos(operation.time.as_nanos() as u64),
            function: cells.intern_text(&operation.f),
            index: operation.index as u32,
            line: 0,
            extra_start: self.push_extra_fields(extra.into_iter()),
            operation_id: 0,
            kind: Some(operation.kind),
            has_single_value: false,
            found_nothing: false,
        };
        self.entries.push(entry);
    }

    /// Returns whether the `send` operations of a Kafka-style history use numeric keys. The `poll`
    /// operations are no help here: their results are JSON objects, in which every key is a string.
    fn has_numeric_log_keys(&self) -> bool {
        let is_send_with_numeric_key = |step: &Cell| match self.cells.as_seq(*step) {
            Some([name, key, ..]) => {
                self.cells.as_name(*name) == Some("send") && key.as_int().is_some()
            }
            _ => false,
        };
        let mut step_lists = self
            .entries
            .iter()
            .filter_map(|entry| self.cells.as_seq(entry.value));
        step_lists.any(|steps| steps.iter().any(is_send_with_numeric_key))
    }
}

fn function_name(name: &str) -> Cow<'static, str> {
    match COMMON_FUNCTION_NAMES
        .into_iter()
        .find(|common_name| *common_name == name)
    {
        Some(common_name) => Cow::Borrowed(common_name),
        None => Cow::Owned(name.to_owned()),
    }
}

/// Renames the steps of a transaction. `dialect` holds the user's `--operation` options, which map
/// the file's operation names to standard names.
fn with_steps_renamed(value: Value, dialect: &Dialect) -> Value {
    let Some(steps) = value.as_seq() else {
        return value;
    };
    Value::vector(
        steps
            .iter()
            .map(|step| renamed_step(step, dialect).unwrap_or_else(|| step.clone())),
    )
}

/// Returns the step with its standard name, or `None` if the dialect does not rename it. A step
/// that is a map becomes a vector.
fn renamed_step(step: &Value, dialect: &Dialect) -> Option<Value> {
    let rename = |name: &Value| {
        let name = name.as_name()?.trim_start_matches(':');
        let new_name = dialect.map_operation(name);
        (new_name != name).then(|| Value::keyword(new_name))
    };
    if let Some([name, rest @ ..]) = step.as_seq() {
        return Some(Value::vector([rename(name)?].iter().chain(rest).cloned()));
    }
    let field = |names| step.field_values(names).next();
    let name = rename(field("f op type action")?)?;
    let key = field("key k")?.clone();
    let value = field("value v val result").cloned().unwrap_or_default();
    Some(Value::vector([name, key, value]))
}

/// Restores the EDN types that JSON lacks. This applies to `txn`, `send` and `poll` operations,
/// whose `value` is a list of steps. The name of each step becomes a lowercase keyword. If
/// `has_numeric_keys` is true, the keys of maps become numbers.
fn with_edn_types_restored(f: &str, value: Value, has_numeric_keys: bool) -> Value {
    let has_steps = ["txn", "send", "poll"]
        .iter()
        .any(|name| name.eq_ignore_ascii_case(f));
    if !has_steps {
        return value;
    }
    let Some(steps) = value.as_seq() else {
        return value;
    };
    Value::vector(steps.iter().map(|step| match step.as_seq() {
        Some([Value::Str(name) | Value::Keyword(name), rest @ ..]) => {
            let name = name.trim().trim_start_matches(':').to_lowercase();
            let rest = rest.iter().map(|part| match part {
                Value::Map(_) if has_numeric_keys => with_numeric_keys(part),
                _ => part.clone(),
            });
            Value::vector([Value::keyword(name)].into_iter().chain(rest))
        }
        _ => step.clone(),
    }))
}

/// Converts the keys in a poll's result from strings to numbers, so that they match the keys of the
/// `send` operations.
fn with_numeric_keys(poll_result: &Value) -> Value {
    let parse_number = |key: &Value| key.as_str().and_then(Value::integer);
    let entries = poll_result.as_map().into_iter().flatten();
    Value::Map(
        entries
            .map(|(key, messages)| {
                (
                    parse_number(key).unwrap_or_else(|| key.clone()),
                    messages.clone(),
                )
            })
            .collect(),
    )
}
