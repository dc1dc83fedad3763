//! The meanings that the fields of a history entry can have. An entry is one EDN map or JSON object
//! in a history file.

use super::Dialect;
use crate::edn::{Cells, look_up, normalize_name};

/// The meaning of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Field {
    /// The type of the entry: an invocation, or the outcome of a completion.
    Kind,
    Process,
    Function,
    /// The argument in an invocation, or the result in a completion.
    Value,
    /// The response, if the file does not put it in the `Value` field.
    Answer,
    /// The key that identifies the object, such as a register or a queue, on which the operation
    /// acts.
    Key,
    /// A field such as `name` or `topic`, which probably identifies the object. It is used as the
    /// key only if the file has no other key, or if the user declares it.
    Label,
    Time,
    /// `Start`, `End` and `Duration` give the timing of an entry that holds both an invocation and
    /// its completion.
    Start,
    End,
    Duration,
    /// The outcome of an operation that returned, as a word or a code.
    Status,
    /// This variant and the next three are boolean flags: the operation succeeded, failed, is
    /// indeterminate, or found a value.
    Success,
    Failure,
    Indeterminate,
    Found,
    /// A success flag that applies only to locks and compare-and-set. Some tools also write this
    /// field for other operations, where it is always false and means nothing.
    Condition,
    /// The error, if any.
    Error,
    /// `Expected` and `Replacement` are the old and the new value of a compare-and-set.
    Expected,
    Replacement,
    Index,
    /// An EDN copy of the entry, which Eddy includes in its JSON output.
    Edn,
    /// A field that is known not to affect the verdict. The entry keeps the field's name and value.
    Ignored,
    /// A field whose meaning is unknown. The entry keeps the field's name and value.
    Other,
}

/// The number of meanings.
pub(super) const FIELD_COUNT: usize = Field::Other as usize + 1;

/// The confidence in the meaning of a field name. If two fields have the same meaning, the higher
/// rank wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rank {
    /// The name often means something else.
    Fallback,
    /// The name, such as `args`, is used only for arguments, never for responses.
    Argument,
    /// The name is a common alternative to Jepsen's.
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
    /// The order in which the `Dialect` (the file's mapping from names to meanings) defined this
    /// field. Of two fields with the same meaning and rank, the earlier one wins.
    pub definition_order: u32,
    /// Whether the field holds only arguments, never responses.
    pub is_argument: bool,
    /// The length of the time unit in nanoseconds, if the name includes a unit, as `start_ms` does.
    pub unit_nanos: Option<i64>,
    /// The interned name.
    pub name: u32,
}

impl ResolvedField {
    /// Looks up an interned field name in the dialect.
    pub fn new(name: u32, dialect: &Dialect, cells: &Cells) -> ResolvedField {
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

/// The unit suffixes of time fields, with their lengths in nanoseconds.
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
