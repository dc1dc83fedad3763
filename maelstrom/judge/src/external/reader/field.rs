//! The meanings that the fields of an entry can have.

use super::Dialect;
use crate::edn::{Cells, look_up, plain};

/// What a field says.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Field {
    /// Whether the operation begins, or how it ended.
    Kind,
    Process,
    Function,
    /// The argument of an invocation, and the result of a completion.
    Value,
    /// The answer, beside the argument.
    Answer,
    /// The object that is meant.
    Key,
    /// A name that is probably that of the object.
    Label,
    Time,
    /// When the operation began and ended and how long it took, in an entry for all of it.
    Start,
    End,
    Duration,
    /// How an operation ended that has returned, as a word or a code.
    Status,
    /// The same as flags: it succeeded, it failed, it may have done either, it found a value.
    Success,
    Failure,
    Open,
    Found,
    /// A flag for success that only locks and compare-and-set have. Other operations may carry it, always false.
    Condition,
    /// What went wrong, if anything did.
    Error,
    /// What a compare-and-set expects and sets.
    Expected,
    Replacement,
    Index,
    /// The whole entry in EDN, which Eddy writes into its JSON.
    Edn,
    /// Something that makes no difference, which is kept under its name.
    Ignored,
    /// Something that is not known, which is kept as well.
    Other,
}

/// The number of meanings.
pub(super) const FIELDS: usize = Field::Other as usize + 1;

/// How certain the meaning of a name is. Of two fields that say the same, the more certain one counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rank {
    /// It often means something else.
    Possible,
    /// It holds arguments, and never answers.
    Argument,
    Common,
    /// It is Jepsen's name.
    Usual,
    /// The dialect gives it this meaning.
    Given,
}

/// A field by its name.
#[derive(Clone, Copy, Debug)]
pub(super) struct Named {
    pub field: Field,
    pub rank: Rank,
    /// Of two fields with the same meaning and rank, the one with the lower number counts.
    pub number: u32,
    /// Whether it holds arguments, and never answers.
    pub is_argument: bool,
    /// The unit of a time in nanoseconds, if the name tells it.
    pub unit: Option<i64>,
    /// The number of its name among the texts.
    pub name: u32,
}

impl Named {
    /// Returns the field whose name is the text of this number.
    pub fn of(name: u32, dialect: &Dialect, cells: &Cells) -> Named {
        let text = cells.named(name);
        let meaning = dialect.meaning(text);
        let field = meaning.map_or(Field::Other, |it| it.field);
        let is_time = matches!(
            field,
            Field::Time | Field::Start | Field::End | Field::Duration
        );
        Named {
            field,
            rank: meaning.map_or(Rank::Common, |it| it.rank),
            number: meaning.map_or(0, |it| it.number),
            is_argument: meaning.is_some_and(|it| it.is_argument),
            unit: is_time
                .then(|| look_up(&UNITS, words(text).last()?))
                .flatten(),
            name,
        }
    }
}

/// The units that the name of a time may end in, in nanoseconds.
pub(super) const UNITS: [(i64, &str); 4] = [
    (1, "nanoseconds nanos nano ns"),
    (1_000, "microseconds micros micro us µs"),
    (1_000_000, "milliseconds millis milli ms"),
    (1_000_000_000, "seconds secs sec unix s"),
];

/// The words of a name in lower case: those of `startTime_ms` are `start`, `time` and `ms`.
pub(super) fn words(name: &str) -> Vec<String> {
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

/// Whether a function is a compare-and-set, by its name.
pub(super) fn is_swap(function: &str) -> bool {
    let name = plain(function);
    name == "cas" || name.starts_with("compare")
}
