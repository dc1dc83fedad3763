//! Splits a history by key, and treats each key as a register. Converts the operations on each key
//! into *calls*, which are the input of the linearizability search.

use std::time::Duration;

use super::Options;
use super::model::{RegisterOp, Symbol};
use super::problem::Call;
use crate::check::interner::Interner;
use crate::edn::Value;
use crate::history::{History, Kind, Operation};

/// The search represents each value by a small integer, its *symbol*. This is the symbol of the
/// register's initial value, which is `nil` by default but can be set in `Options::initial`.
#[doc(hidden)]
pub const INITIAL_SYMBOL: Symbol = 0;

/// The history of one key.
#[derive(Debug)]
pub(super) struct KeyHistory<'a> {
    pub history: &'a History,
    pub key: &'a Value,
    /// All operations on the key, in invocation order. Each is an invocation and its completion, if
    /// any.
    pub operations: Vec<(&'a Operation, Option<&'a Operation>)>,
    /// The operations that constrain the register, as calls. A call uses history indices as its
    /// invocation and return times.
    pub calls: Vec<Call>,
    /// The mapping between values and their symbols.
    pub symbols: Interner<'a>,
    /// Whether a read that returns `nil` proves that the register was empty. If false, such a read
    /// is valid in any state.
    pub nil_is_a_value: bool,
    /// The first operation that is not a well-formed `read`, `write` or `cas`, if any.
    pub unsupported: Option<&'a Operation>,
}

/// Splits a history by key. The whole history is linearizable if and only if each key's history is
/// (the locality property of Herlihy and Wing, 1990). Operations whose value is not a
/// `[key argument]` pair are ignored.
pub(super) fn by_key<'a>(history: &'a History, options: &'a Options<'_>) -> Vec<KeyHistory<'a>> {
    let mut key_indices = Interner::default();
    let mut key_histories: Vec<KeyHistory<'_>> = Vec::new();
    for (invocation, completion) in history.pairs() {
        if let Some((key, _)) = key_and_argument(&invocation.value) {
            let index = key_indices.intern(key);
            if index == key_histories.len() {
                key_histories.push(KeyHistory::new(history, key, options));
            }
            key_histories[index].add(invocation, completion);
        }
    }
    key_histories.sort_by_key(|key_history| key_history.key);
    key_histories
}

/// Returns the invocations of `read`, `write` and `cas` whose value is not a `[key argument]` pair.
pub(super) fn operations_without_key(history: &History) -> impl Iterator<Item = &Operation> {
    let invocations = history.clients().filter(|op| op.kind == Kind::Invoke);
    invocations.filter(|op| {
        matches!(&*op.f, "read" | "write" | "cas") && key_and_argument(&op.value).is_none()
    })
}

/// Splits an operation's value into its key and its argument.
pub(super) fn key_and_argument(value: &Value) -> Option<(&Value, &Value)> {
    match value.as_seq()? {
        [key, argument] => Some((key, argument)),
        _ => None,
    }
}

impl<'a> KeyHistory<'a> {
    fn new(history: &'a History, key: &'a Value, options: &'a Options<'_>) -> KeyHistory<'a> {
        let mut symbols = Interner::default();
        symbols.intern(&options.initial);
        KeyHistory {
            history,
            key,
            operations: Vec::new(),
            calls: Vec::new(),
            symbols,
            nil_is_a_value: options.nil_is_a_value,
            unsupported: None,
        }
    }

    fn add(&mut self, invocation: &'a Operation, completion: Option<&'a Operation>) {
        self.operations.push((invocation, completion));
        // Unanswered reads and failed operations do not constrain the register, so they do not
        // become calls. If `nil_is_a_value` is false, the same goes for reads of `nil`.
        let response = match completion.map(|op| op.kind) {
            Some(Kind::Fail) => return,
            Some(Kind::Ok) => completion,
            _ => None,
        };
        let value = &response.unwrap_or(invocation).value;
        let argument = key_and_argument(value).map(|(_, argument)| argument);
        let op = match (&*invocation.f, argument) {
            ("read", Some(_)) if response.is_none() => return,
            ("read", Some(Value::Nil)) if !self.nil_is_a_value => return,
            ("read", Some(value)) => Some(RegisterOp::Read(self.intern_symbol(value))),
            ("write", Some(value)) => Some(RegisterOp::Write(self.intern_symbol(value))),
            // `[from to]` has the same shape as `[key argument]`, so the same function splits it.
            ("cas", Some(pair)) => key_and_argument(pair).map(|(from, to)| {
                RegisterOp::Cas(self.intern_symbol(from), self.intern_symbol(to))
            }),
            _ => None,
        };
        match op {
            Some(op) => self.calls.push(Call {
                op,
                invoked: invocation.index,
                returned: response.map(|op| op.index),
            }),
            None => {
                self.unsupported.get_or_insert(invocation);
            }
        }
    }

    fn intern_symbol(&mut self, value: &'a Value) -> Symbol {
        self.symbols.intern(value) as Symbol
    }

    /// Returns the value that a symbol stands for.
    pub(super) fn value(&self, symbol: Symbol) -> &'a Value {
        self.symbols.values[symbol as usize]
    }

    /// Converts the failed `write` and `cas` operations into calls, as if they had succeeded. Skips
    /// any operation that mentions a value without a symbol, because no call in `self.calls` uses
    /// such a value.
    pub(super) fn failed_calls(&self) -> impl DoubleEndedIterator<Item = Call> {
        let symbol = |value: &Value| Some(self.symbols.get(value)? as Symbol);
        self.operations
            .iter()
            .filter_map(move |(invocation, completion)| {
                let completion = completion.filter(|op| op.kind == Kind::Fail)?;
                let (_, argument) = key_and_argument(&invocation.value)?;
                let op = match (&*invocation.f, key_and_argument(argument)) {
                    ("write", _) => RegisterOp::Write(symbol(argument)?),
                    ("cas", Some((from, to))) => RegisterOp::Cas(symbol(from)?, symbol(to)?),
                    _ => return None,
                };
                Some(Call {
                    op,
                    invoked: invocation.index,
                    returned: Some(completion.index),
                })
            })
    }

    /// Returns the last `ok` completion before the history index `end_index`.
    pub(super) fn previous_ok(&self, end_index: usize) -> Option<&Operation> {
        let completions = self
            .operations
            .iter()
            .filter_map(|(_, completion)| *completion);
        completions
            .filter(|op| op.kind == Kind::Ok && op.index < end_index)
            .max_by_key(|op| op.index)
    }

    /// Formats an operation, such as `cas 1 to 2`.
    pub(super) fn describe_op(&self, op: RegisterOp) -> String {
        match op {
            RegisterOp::Read(v) => format!("read {}", self.value(v)),
            RegisterOp::Write(v) => format!("write {}", self.value(v)),
            RegisterOp::Cas(from, to) => format!("cas {} to {}", self.value(from), self.value(to)),
        }
    }

    /// Formats a call's process and time interval, such as `process 3, 12.100–12.900 ms`.
    pub(super) fn format_process_and_time(&self, call: &Call) -> String {
        let operation = |index| self.history.get(index);
        let invocation = operation(call.invoked).expect("a call's times are history indices");
        let process = invocation.process;
        let invoked_at = invocation.time;
        match call.returned.and_then(operation) {
            Some(completion) if self.lacks_real_timestamps() => {
                format!("process {process}, operation {}", completion.index)
            }
            Some(completion) => format!(
                "process {process}, {:.3}–{}",
                invoked_at.as_secs_f64() * 1e3,
                format_millis(completion.time)
            ),
            None => format!(
                "process {process}, {}, unanswered",
                format_millis(invoked_at)
            ),
        }
    }

    /// Returns whether the whole history lasts less than 10 µs. Its timestamps are then missing, or
    /// are logical counters.
    fn lacks_real_timestamps(&self) -> bool {
        let last_operation = self.history.iter().next_back();
        last_operation.is_some_and(|last| last.time.as_micros() < 10)
    }

    /// Formats a call's operation, followed by its process and time interval.
    pub(super) fn describe_call(&self, call: &Call) -> String {
        format!(
            "{} ({})",
            self.describe_op(call.op),
            self.format_process_and_time(call)
        )
    }
}

/// Formats a duration as a number of milliseconds, such as `12.900 ms`.
pub(super) fn format_millis(time: Duration) -> String {
    format!("{:.3} ms", time.as_secs_f64() * 1e3)
}
