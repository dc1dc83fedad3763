//! The meanings that the fields of a history entry can have. An entry is one EDN map or JSON object
//! in a history file.

use super::Dialect;
use crate::edn::{Cells, look_up, normalize_name};

/// The meaning of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Field {
    /// The type of the entry, such as `invoke`, `ok`, `fail` or `info`.
    Kind,
    /// The client that performed the operation.
    Process,
    /// The name of the operation, such as `read`.
    Function,
    /// The argument in an invocation, or the result in a completion.
    Value,
    /// The operation's response, in files that keep the response separate from the `Value` field.
    Answer,
    /// The key of the object that the operation acts on. The object could be a register or a queue,
    /// for example.
    Key,
    /// A field that probably identifies the object, such as `name` or `topic`. It serves as the key
    /// if the file has no other key field, or if the user declares it to be the key.
    Label,
    /// The time of the entry.
    Time,
    /// The time of the invocation. `Start`, `End` and `Duration` occur in files that record an
    /// invocation and its completion in a single entry.
    Start,
    /// The time of the completion.
    End,
    /// The time from the invocation to the completion.
    Duration,
    /// The outcome of a completed operation, given as a word or a numeric code.
    Status,
    /// A flag that is true if the operation succeeded.
    Success,
    /// A flag that is true if the operation failed.
    Failure,
    /// A flag that is true if the operation's outcome is unknown.
    Indeterminate,
    /// A flag that is true if the operation found a value.
    Found,
    /// A flag, such as `acquired` or `swapped`, that is true if a lock operation or a
    /// compare-and-set succeeded. Some files include the flag in every entry. For other operations,
    /// the flag is then always false and means nothing.
    Condition,
    /// The error, if any.
    Error,
    /// The value that a compare-and-set expects to find.
    Expected,
    /// The value that a compare-and-set writes.
    Replacement,
    /// The entry's position in the history.
    Index,
    /// A copy of the entry in EDN. Eddy, this project's test harness, adds such a copy when it
    /// writes a history as JSON.
    Edn,
    /// A field that is known to be irrelevant to the verdict. Its name and value are preserved.
    Ignored,
    /// A field whose meaning is unknown. Its name and value are preserved.
    Other,
}

/// The number of variants of `Field`.
pub(super) const FIELD_COUNT: usize = Field::Other as usize + 1;

/// How reliably a field's name indicates its meaning. The variants go from least to most reliable.
/// If two fields of an entry have the same meaning, the field with the higher rank is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rank {
    /// The name often means something else.
    Fallback,
    /// The name, such as `args`, only partly matches the meaning `Field::Value`. It can refer to an
    /// operation's arguments, but not to its response.
    Argument,
    /// The name is a common synonym for the name that Jepsen uses.
    Common,
    /// The name is the one that Jepsen uses.
    Jepsen,
    /// The user declared the meaning.
    Declared,
}

/// A field name and its meaning.
#[derive(Clone, Copy, Debug)]
pub(super) struct ResolvedField {
    pub field: Field,
    pub rank: Rank,
    /// The position of this name in the `Dialect`, which lists the known field names. If two fields
    /// have the same meaning and rank, the field with the lower position is used.
    pub definition_order: u32,
    /// Whether the field holds only arguments, never responses.
    pub is_argument: bool,
    /// The time unit at the end of the field's name, expressed in nanoseconds. For example, this is
    /// `Some(1_000_000)` for `start_ms`, and `None` for `start`.
    pub unit_nanos: Option<i64>,
    /// The ID of the interned field name.
    pub name: u32,
}

impl ResolvedField {
    /// Looks up a field name in the dialect. `name` is the ID of a string that is interned in `cells`.
    pub(super) fn new(name: u32, dialect: &Dialect, cells: &Cells) -> ResolvedField {
        let text = cells.interned_text(name);
        let meaning = dialect.field_meaning(text);
        let field = meaning.map_or(Field::Other, |meaning| meaning.field);
        let is_time = matches!(
            field,
            Field::Time | Field::Start | Field::End | Field::Duration
        );
        ResolvedField {
            field,
            rank: meaning.map_or(Rank::Common, |meaning| meaning.rank),
            definition_order: meaning.map_or(0, |meaning| meaning.definition_order),
            is_argument: meaning.is_some_and(|meaning| meaning.is_argument),
            unit_nanos: is_time
                .then(|| look_up(&TIME_UNITS, split_words(text).last()?))
                .flatten(),
            name,
        }
    }
}

/// The time units that can end a field name. Each unit has its length in nanoseconds and a
/// space-separated list of spellings.
pub(super) const TIME_UNITS: [(i64, &str); 4] = [
    (1, "nanoseconds nanos nano ns"),
    (1_000, "microseconds micros micro us µs"),
    (1_000_000, "milliseconds millis milli ms"),
    (1_000_000_000, "seconds secs sec unix s"),
];

/// Splits a name into lowercase words: `startTime_ms` becomes `start`, `time` and `ms`.
pub(super) fn split_words(name: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    let mut was_lower = false;
    for c in name.chars() {
        if !c.is_alphanumeric() || (c.is_uppercase() && was_lower) {
            words.push(String::new());
        }
        was_lower = c.is_lowercase() || c.is_numeric();
        let letters = c.to_lowercase().filter(|c| c.is_alphanumeric());
        words.last_mut().expect("there is a word").extend(letters);
    }
    words.retain(|word| !word.is_empty());
    words
}

/// Returns whether a function name denotes a compare-and-set.
pub(super) fn is_cas(function: &str) -> bool {
    let name = normalize_name(function);
    name == "cas" || name.starts_with("compare")
}
