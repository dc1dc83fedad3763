//! The fields of an entry, under the names that tools and people give them.

use crate::edn::{Cells, look_up};

/// What a field says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Field {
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
    Time,
    /// When the operation began and ended, in an entry for both.
    Start,
    End,
    /// Whether it succeeded, beside the kind.
    Success,
    /// What a compare-and-set expects and sets.
    Expected,
    Replacement,
    Index,
    /// The whole entry in EDN, which Eddy writes into its JSON.
    Edn,
    /// Something else, which is kept under its name.
    Other,
}

/// The number of meanings.
pub(super) const FIELDS: usize = Field::Other as usize + 1;

/// A field by its name.
#[derive(Clone, Copy, Debug)]
pub(super) struct Named {
    pub field: Field,
    /// Whether it has the name that Jepsen gives it. Of two fields that say the same, that one counts.
    pub is_usual: bool,
    /// The unit of a time in nanoseconds, if the name tells it.
    pub unit: Option<i64>,
    /// The number of its name among the texts.
    pub name: u32,
}

impl Named {
    /// The field of this name.
    pub fn of(name: &str, cells: &mut Cells) -> Named {
        let (field, is_usual, unit) = classify(name);
        Named {
            field,
            is_usual,
            unit,
            name: cells.text(name),
        }
    }
}

/// The names of Jepsen.
const USUAL: [(&str, Field); 7] = [
    ("type", Field::Kind),
    ("process", Field::Process),
    ("f", Field::Function),
    ("value", Field::Value),
    ("key", Field::Key),
    ("time", Field::Time),
    ("index", Field::Index),
];

/// Other names, in lower case and without `_` and the like.
const OTHERS: [(Field, &str); 11] = [
    (
        Field::Kind,
        "kind event eventtype phase status state outcome",
    ),
    (
        Field::Process,
        "proc processid pid client clientid thread threadid worker workerid session sessionid \
         actor",
    ),
    (
        Field::Function,
        "fn func function op operation optype opname method action command cmd",
    ),
    (
        Field::Value,
        "val v arg args argument arguments input in params element item amount delta",
    ),
    (
        Field::Answer,
        "answer result res output out ret returned returnvalue response resp reply",
    ),
    (
        Field::Key,
        "k object obj objectid register lock lockname mutex queue stack counter set resource",
    ),
    (
        Field::Start,
        "call called start started begin began invoke invoked requested sent",
    ),
    (
        Field::End,
        "return end ended finish finished complete completed received stop stopped",
    ),
    (Field::Success, "ok success succeeded successful"),
    (Field::Expected, "from expected expect old oldvalue compare"),
    (
        Field::Replacement,
        "to new newvalue replacement update swap desired",
    ),
];

/// Words that only say that a field is a time, alone or beside one for the start or the end: `wall_ts`, `t_start`.
const TIME_WORDS: &str =
    "timestamp timeofday datetime time ts at t when date clock wall relative monotonic";

/// The units that the name of a time may end in, in nanoseconds.
const UNITS: [(i64, &str); 4] = [
    (1, "nanoseconds nanos ns"),
    (1_000, "microseconds micros us"),
    (1_000_000, "milliseconds millis ms"),
    (1_000_000_000, "seconds secs sec unix s"),
];

/// What a field of this name says, whether the name is the usual one, and its unit if it is a time.
fn classify(name: &str) -> (Field, bool, Option<i64>) {
    if name == "edn" {
        return (Field::Edn, true, None);
    }
    let mut usual = USUAL.iter();
    if let Some((_, field)) = usual.find(|(usual, _)| name.eq_ignore_ascii_case(usual)) {
        return (*field, true, None);
    }
    if let Some(field) = look_up(&OTHERS, name) {
        return (field, false, None);
    }
    // A unit is a word of its own: `end_ms`, `tsMs`, `time (ms)`.
    let mut words = words(name);
    let unit = words.last().and_then(|last| look_up(&UNITS, last));
    words.truncate(words.len() - usize::from(unit.is_some()));
    words.retain(|word| TIME_WORDS.split(' ').all(|time| time != word));
    let rest = words.concat();
    // Some write the words as one: `starttime`.
    let stems = TIME_WORDS
        .split(' ')
        .filter_map(|time| rest.strip_suffix(time));
    let field = stems.chain([&*rest]).find_map(|stem| match stem {
        "" | "wall" | "relative" if !name.is_empty() => Some(Field::Time),
        "returned" => Some(Field::End),
        _ => look_up(&OTHERS, stem).filter(|field| matches!(field, Field::Start | Field::End)),
    });
    (field.unwrap_or(Field::Other), false, field.and(unit))
}

/// The words of a name in lower case: those of `startTime_ms` are `start`, `time` and `ms`.
fn words(name: &str) -> Vec<String> {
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
