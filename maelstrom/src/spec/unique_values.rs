//! The values that may be written only once in a run, because the checker identifies a write by its value.
//!
//! A user's request and the generated load can both pick the same value, which would make the checker blame a correct
//! node. [`UsedValues`] finds the request that comes second, and [`avoid_used_values`] keeps the load from doing so.

use std::collections::BTreeSet;
use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use eddy_harness::tools::text::shortened;
use serde_json::Value as Json;

use crate::edn::{Float, Value, json_text};
use crate::generator::{Generator, Invocation, Next, Turn};
use crate::history::{History, Kind, Operation, Process};
use crate::workload::{AnyWorkload, DataModel, Effect, RequestSpec};

/// A message quotes this many characters of a key or a value.
const QUOTED_CHARS_MAX: usize = 40;

/// A value that only one operation may have.
enum UniqueValue<'a> {
    /// A value that is written to a set, or to a key.
    Write { key: &'a Value, value: &'a Value },
    /// The ID in a field of a request, such as that of an order.
    Id { field: String, value: &'a Value },
}

impl UniqueValue<'_> {
    fn fingerprint(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        match self {
            UniqueValue::Write { key, value } => {
                (with_integers(key), with_integers(value)).hash(&mut hasher);
            }
            UniqueValue::Id { field, value } => (field, with_integers(value)).hash(&mut hasher),
        }
        hasher.finish()
    }
}

/// Replaces each whole float in `value` with an integer, because a node in Python or JavaScript treats 5.0 and 5 as equal.
fn with_integers(value: &Value) -> Value {
    match value {
        Value::Float(Float(float)) if *float == (*float as i128) as f64 => {
            Value::from(*float as i128)
        }
        Value::Vector(items) => Value::Vector(items.iter().map(with_integers).collect()),
        Value::Map(entries) => Value::Map(
            entries
                .into_iter()
                .map(|(key, value)| (key.clone(), with_integers(value)))
                .collect(),
        ),
        other => other.clone(),
    }
}

impl fmt::Display for UniqueValue<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let quote = |value: &Value| shortened(&json_text(&value.to_json()), QUOTED_CHARS_MAX);
        match self {
            UniqueValue::Write { key, value } if *key == Effect::NO_KEY => {
                write!(f, "the value {}", quote(value))
            }
            UniqueValue::Write { key, value } => {
                write!(f, "the value {} for key {}", quote(value), quote(key))
            }
            UniqueValue::Id { field, value } => write!(f, "the {field} {}", quote(value)),
        }
    }
}

/// The unique values of the operations so far.
pub(crate) struct UsedValues {
    workload: AnyWorkload,
    requests: Vec<RequestSpec>,
    /// A hash of each value, which takes a small fraction of the memory of the value's entry in the history.
    fingerprints: BTreeSet<u64>,
}

impl UsedValues {
    pub(crate) fn new(workload: &AnyWorkload) -> UsedValues {
        UsedValues {
            workload: workload.clone(),
            requests: workload.requests(),
            fingerprints: BTreeSet::new(),
        }
    }

    /// Adds the values of an entry of the history.
    pub(crate) fn record(&mut self, entry: &Operation) {
        let values = self.values_of(entry);
        self.fingerprints
            .extend(values.iter().map(UniqueValue::fingerprint));
    }

    /// Returns the invocation that the history would record for a request to `node`, if the request is an operation.
    pub(crate) fn entry_for(&self, node: &str, body: &Json) -> Option<Operation> {
        let invocation = self.workload.operation(node, body)?;
        Some(to_entry(&invocation))
    }

    /// Checks that the values of an invocation are new.
    ///
    /// # Errors
    ///
    /// Returns a message that names a value that has been used, or that the invocation has twice.
    pub(crate) fn require_new(&self, entry: &Operation) -> Result<(), String> {
        let mut own = BTreeSet::new();
        for value in self.values_of(entry) {
            let fingerprint = value.fingerprint();
            if self.fingerprints.contains(&fingerprint) {
                return Err(format!(
                    "the run already uses {value}, and each request needs a new value"
                ));
            }
            if !own.insert(fingerprint) {
                return Err(format!(
                    "it has {value} twice, and each write needs a new value"
                ));
            }
        }
        Ok(())
    }

    fn values_of<'a>(&self, entry: &'a Operation) -> Vec<UniqueValue<'a>> {
        if entry.kind != Kind::Invoke {
            return Vec::new();
        }
        if let Some(DataModel::Set | DataModel::Logs | DataModel::Lists | DataModel::TxnRegisters) =
            self.workload.data_model()
        {
            let effects = self.workload.effects(entry).into_iter();
            return effects
                .filter(Effect::is_write)
                .map(|Effect { key, value, .. }| UniqueValue::Write { key, value })
                .collect();
        }
        self.requests
            .iter()
            .filter(|spec| spec.request["type"] == *entry.f)
            .flat_map(|spec| &spec.fields)
            .filter(|field| field.is_new)
            .map(|field| UniqueValue::Id {
                field: field.name.clone(),
                value: entry.value.get(&field.name).unwrap_or(&entry.value),
            })
            .collect()
    }
}

fn to_entry(invocation: &Invocation) -> Operation {
    Operation {
        index: 0,
        time: Duration::ZERO,
        kind: Kind::Invoke,
        process: Process::Client(0),
        f: invocation.f.clone(),
        value: invocation.value.clone(),
        error: None,
        exception: None,
        extra: Vec::new(),
    }
}

/// Makes `generator` skip every operation with a value that is in `history`, or that a command has used. It may still
/// retry its own operations.
pub(super) fn avoid_used_values(
    generator: Box<dyn Generator>,
    workload: &AnyWorkload,
    history: &History,
) -> Box<dyn Generator> {
    let mut taken = UsedValues::new(workload);
    for entry in history.clients() {
        taken.record(entry);
    }
    Box::new(Avoiding {
        generator,
        taken,
        latest: None,
    })
}

struct Avoiding {
    generator: Box<dyn Generator>,
    /// The values of the operations that are not the generator's.
    taken: UsedValues,
    /// The generator's latest operation, until it appears in the history.
    latest: Option<Operation>,
}

impl Generator for Avoiding {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        loop {
            let next = self.generator.next(turn);
            let Next::Invoke { invocation, .. } = &next else {
                return next;
            };
            let entry = to_entry(invocation);
            if self.taken.fingerprints.is_empty() || self.taken.require_new(&entry).is_ok() {
                self.latest = Some(entry);
                return next;
            }
        }
    }

    fn observe(&mut self, entry: &Operation) {
        let is_same = |own: &mut Operation| own.f == entry.f && own.value == entry.value;
        if entry.kind == Kind::Invoke && self.latest.take_if(is_same).is_none() {
            self.taken.record(entry);
        }
        self.generator.observe(entry);
    }
}
