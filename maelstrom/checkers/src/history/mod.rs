//! Histories: the invocation and completion of every operation, in order.
//!
//! A history is the only input of a checker. Eddy records one during a run, and can also read the
//! EDN or JSON history files of Jepsen and other tools.

mod keys;
mod latencies;
mod read;
mod value_cache;
mod well_formed;
mod write;

#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use crate::edn::Value;
use value_cache::ValueCache;

pub use crate::reader::{Dialect, MAX_ENTRY_BYTES, MAX_TEXT_BYTES, Order, Transcript, read_text};
pub(crate) use keys::describe_key;
pub use latencies::{Latencies, quantile};
pub use read::{read_bytes, read_edn, read_file};
pub use well_formed::NotWellFormed;

/// The process that performed an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Process {
    /// A logical client process. As in Jepsen, a client continues under a new process ID after an operation with an
    /// unknown outcome (`info`).
    Client(u64),
    /// The fault injector.
    Nemesis,
}

impl fmt::Display for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Process::Client(id) => write!(f, "{id}"),
            Process::Nemesis => f.write_str(":nemesis"),
        }
    }
}

/// The kind of a history entry, which Jepsen calls `:type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// The operation begins.
    Invoke,
    /// The operation took effect.
    Ok,
    /// The operation definitely did not take effect.
    Fail,
    /// The outcome is unknown. The operation may have taken effect, or may still do so.
    Info,
}

impl Kind {
    /// Returns the name that history files use for this kind.
    pub fn name(self) -> &'static str {
        match self {
            Kind::Invoke => "invoke",
            Kind::Ok => "ok",
            Kind::Fail => "fail",
            Kind::Info => "info",
        }
    }
}

/// One entry of a history: an invocation or a completion.
#[derive(Clone, Debug, PartialEq)]
pub struct Operation {
    /// The number by which reports refer to this entry. Indices are strictly increasing. When Eddy records a run, they
    /// start at 0. When it reads a history from a file, it keeps the file's indices, which may have gaps.
    pub index: usize,
    /// The time since the start of the run.
    pub time: Duration,
    /// `Invoke` for an invocation, or the operation's outcome for a completion.
    pub kind: Kind,
    /// The process that performed the operation.
    pub process: Process,
    /// The name of the operation, such as `read`. Jepsen calls this the *function*.
    pub f: Cow<'static, str>,
    /// The argument in an invocation, or the result in an `ok` completion.
    pub value: Value,
    /// The reason why the operation did not succeed. It is boxed because most operations have no error.
    pub error: Option<Box<Value>>,
    /// The exception that ended the operation, in Jepsen's format: `{:via [{:type CLASS …} …] …}`.
    pub exception: Option<Box<Value>>,
    /// Any additional fields, as pairs of name and value. For example, `:final? true` is stored under the name
    /// `final?`.
    pub extra: Vec<(Cow<'static, str>, Value)>,
}

impl Operation {
    /// Returns whether a client performed this operation.
    pub fn is_client(&self) -> bool {
        matches!(self.process, Process::Client(_))
    }

    /// Returns whether the operation is flagged `:final? true`.
    pub fn is_final(&self) -> bool {
        self.extra
            .iter()
            .any(|(k, v)| k == "final?" && *v == Value::Bool(true))
    }

    /// Returns the class name of the outermost exception, or `unknown` if that exception has no class. Returns `None`
    /// if there is no exception. Callers use the name to group exceptions.
    pub(crate) fn exception_class(&self) -> Option<String> {
        let exception = self.exception.as_ref()?;
        let class = exception
            .get("via")
            .and_then(|causes| causes.as_seq()?.first()?.get("type").cloned());
        Some(match class {
            Some(Value::Symbol(class) | Value::Str(class)) => class.to_string(),
            _ => "unknown".to_owned(),
        })
    }
}

/// Once a history has this many entries, it deduplicates equal values to save memory. In a shorter history, the
/// deduplication cache would cost more memory than the values themselves.
const DEDUPLICATION_THRESHOLD: usize = 1000;

/// The history of a run stores this many values, including nested ones, before it starts to deduplicate. At 24 bytes
/// each, they take little memory, and they cover Fly.io's challenges at 1,000 ops/s. Deduplicating them would take
/// about 4% of Eddy's CPU time.
const UNSHARED_VALUES_PER_RUN: usize = 1_000_000;

/// The invocations and completions of a run, in order. An *entry* is one invocation or one completion, and has the type
/// `Operation`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct History {
    /// The entries. An entry's *position* is its offset in this vector. The position can differ from the entry's
    /// `index` field.
    operations: Vec<Operation>,
    /// For each entry, the position of its counterpart: an invocation's completion, or a
    /// completion's invocation.
    counterparts: Vec<Option<u32>>,
    /// The positions of the invocations that have no completion yet.
    pending_invocations: BTreeMap<Process, usize>,
    /// Describes the first malformed entry, such as a completion without an invocation. In a well-formed history, each
    /// process alternates between invocations and matching completions.
    first_violation: Option<NotWellFormed>,
    /// Recently appended values, which are used to detect duplicates.
    value_cache: ValueCache,
    /// The time of the latest entry.
    end: Duration,
    /// The latencies of `ok` operations in nanoseconds, grouped by function. They are precomputed because every report
    /// needs them.
    latencies: BTreeMap<Cow<'static, str>, Vec<u64>>,
}

impl History {
    /// Creates a history from these entries, and numbers them from 0.
    pub fn new(operations: impl IntoIterator<Item = Operation>) -> History {
        let mut history = History::default();
        for operation in operations {
            history.push(operation);
        }
        history
    }

    /// Creates an empty history that does not deduplicate values. Use this for a history that is discarded soon.
    #[doc(hidden)]
    pub fn short_lived() -> History {
        let mut history = History::default();
        history.value_cache.is_disabled = true;
        history
    }

    /// Creates an empty history for a run in progress. It deduplicates values only once it is large.
    #[doc(hidden)]
    pub fn for_run() -> History {
        let mut history = History::default();
        history.value_cache.values_to_skip = UNSHARED_VALUES_PER_RUN;
        history
    }

    /// Appends an entry, and assigns it the next index. If the entry is a completion, it is paired with its invocation.
    pub fn push(&mut self, mut operation: Operation) -> &Operation {
        operation.index = self.next_index();
        self.append(operation)
    }

    /// Like [`push`](History::push), but keeps the entry's own index. If that index is not greater than all earlier
    /// indices, the entry gets the next free index instead.
    #[doc(hidden)]
    pub fn push_numbered(&mut self, mut operation: Operation) -> &Operation {
        operation.index = operation.index.max(self.next_index());
        self.append(operation)
    }

    fn next_index(&self) -> usize {
        self.operations.last().map_or(0, |last| last.index + 1)
    }

    fn append(&mut self, mut operation: Operation) -> &Operation {
        let position = self.operations.len();
        if position >= DEDUPLICATION_THRESHOLD {
            self.value_cache.deduplicate(&mut operation.value);
        }
        let invocation = self.update_pending_invocations(&operation, position);
        if let Some(invocation) = invocation {
            self.counterparts[invocation] = Some(position as u32);
            if operation.kind == Kind::Ok {
                let Operation { time, f, .. } = &self.operations[invocation];
                let latency = operation.time.saturating_sub(*time).as_nanos() as u64;
                self.latencies.entry(f.clone()).or_default().push(latency);
            }
        }
        self.end = self.end.max(operation.time);
        self.counterparts
            .push(invocation.map(|position| position as u32));
        self.operations.push(operation);
        &self.operations[position]
    }

    /// Opens or closes the pending invocation of the entry's process, and records the first
    /// violation. If the entry is a completion, returns the position of its invocation.
    fn update_pending_invocations(&mut self, entry: &Operation, position: usize) -> Option<usize> {
        // Do not pair nemesis entries. Jepsen gives all of them the kind `info`, so their
        // invocations cannot be told apart from their completions.
        if !entry.is_client() {
            return None;
        }
        let is_invocation = entry.kind == Kind::Invoke;
        let pending_position = if is_invocation {
            self.pending_invocations.insert(entry.process, position)
        } else {
            self.pending_invocations.remove(&entry.process)
        };
        if self.first_violation.is_none() {
            let pending = pending_position.map(|position| &self.operations[position]);
            self.first_violation = NotWellFormed::check_entry(pending, entry);
        }
        if is_invocation {
            None
        } else {
            pending_position
        }
    }

    /// Returns every entry, in order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Operation> + Clone {
        self.operations.iter()
    }

    /// Returns the entries of all clients, in order. Nemesis entries are skipped.
    pub fn clients(&self) -> impl DoubleEndedIterator<Item = &Operation> + Clone {
        self.operations.iter().filter(|op| op.is_client())
    }

    /// Returns the client invocations in order, each with its completion if it has one.
    pub fn pairs(&self) -> impl Iterator<Item = (&Operation, Option<&Operation>)> {
        let entries = self.operations.iter().zip(&self.counterparts);
        let invocations = entries.filter(|(op, _)| op.is_client() && op.kind == Kind::Invoke);
        invocations.map(|(op, position)| {
            (
                op,
                position.map(|position| &self.operations[position as usize]),
            )
        })
    }

    /// Returns the completion of an invocation, if there is one.
    pub fn completion(&self, invocation: &Operation) -> Option<&Operation> {
        let counterpart = self.counterpart(invocation)?;
        (counterpart.index > invocation.index).then_some(counterpart)
    }

    /// Returns the invocation of a completion, if there is one.
    pub fn invocation(&self, completion: &Operation) -> Option<&Operation> {
        let counterpart = self.counterpart(completion)?;
        (counterpart.index < completion.index).then_some(counterpart)
    }

    fn counterpart(&self, operation: &Operation) -> Option<&Operation> {
        let counterpart = self.counterparts[self.position(operation.index)?]?;
        Some(&self.operations[counterpart as usize])
    }

    /// Returns the entry with the given index.
    pub fn get(&self, index: usize) -> Option<&Operation> {
        Some(&self.operations[self.position(index)?])
    }

    /// Returns the position of the entry with the given index. Position and index are equal unless
    /// the indices have gaps.
    fn position(&self, index: usize) -> Option<usize> {
        let has_index = |operation: &Operation| operation.index == index;
        if self.operations.get(index).is_some_and(has_index) {
            return Some(index);
        }
        self.operations
            .binary_search_by_key(&index, |op| op.index)
            .ok()
    }

    /// Returns the time of the latest entry, or zero if the history is empty.
    pub fn end(&self) -> Duration {
        self.end
    }

    /// Returns the number of entries.
    pub fn len(&self) -> usize {
        self.operations.len()
    }

    /// Returns whether there are no entries.
    pub fn is_empty(&self) -> bool {
        self.operations.is_empty()
    }
}
