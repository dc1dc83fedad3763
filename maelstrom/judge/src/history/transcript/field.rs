//! The fields of an entry, under the names that tools and people give them.

use super::Dialect;
use crate::edn::{Cells, look_up};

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
pub(super) enum Rank {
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
    /// The unit of a time in nanoseconds, if the name tells it.
    pub unit: Option<i64>,
    /// The number of its name among the texts.
    pub name: u32,
}

impl Named {
    /// The field of this name.
    pub fn of(name: &str, dialect: &Dialect, cells: &mut Cells) -> Named {
        let (field, rank) = match dialect.field(name) {
            Some(field) => (field, Rank::Given),
            None => classify(name),
        };
        let is_time = matches!(
            field,
            Field::Time | Field::Start | Field::End | Field::Duration
        );
        Named {
            field,
            rank,
            unit: is_time
                .then(|| look_up(&UNITS, words(name).last()?))
                .flatten(),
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
const COMMON: [(Field, &str); 18] = [
    (Field::Kind, "kind event eventtype phase state"),
    (
        Field::Process,
        "proc processid client clientid thread threadid tid worker workerid session sessionid actor \
         goroutine",
    ),
    (
        Field::Function,
        "fn func function op operation optype opname method action command cmd",
    ),
    (
        Field::Value,
        "val v element item amount delta txn transaction mops steps",
    ),
    (
        Field::Answer,
        "answer result results res output out ret retval returned returns returnvalue readvalue \
         response resp reply observed got",
    ),
    (
        Field::Key,
        "k key object obj register lock mutex queue stack counter set resource",
    ),
    (
        Field::Label,
        "name topic channel path file var variable table row bucket account doc document entity reg cell",
    ),
    (
        Field::Start,
        "call called start started begin began invoke invoked invocation requested sent",
    ),
    (
        Field::End,
        "return end ended finish finished complete completed completion received stop stopped",
    ),
    (Field::Duration, "duration dur latency took"),
    (Field::Status, "status outcome code statuscode httpstatus"),
    (
        Field::Success,
        "ok success succeeded successful applied committed done",
    ),
    (Field::Condition, "acquired granted locked swapped"),
    (Field::Failure, "failed aborted rejected refused"),
    (
        Field::Open,
        "timeout timedout unknown indeterminate crashed",
    ),
    (Field::Found, "found exists"),
    (
        Field::Error,
        "error err errors errmsg errormessage errorcode errno exception",
    ),
    (
        Field::Ignored,
        "node host server replica peer leader region zone site dc endpoint port url conn connection \
         term attempt run test trace debug final",
    ),
];

/// Names of arguments.
const ARGUMENTS: [(Field, &str); 3] = [
    (Field::Value, "arg args argument arguments input in params"),
    (
        Field::Expected,
        "from expected expect old oldvalue compare prev",
    ),
    (
        Field::Replacement,
        "to new newvalue replacement update swap desired",
    ),
];

/// Names that count if an entry has no better one.
const POSSIBLE: [(Field, &str); 2] = [
    (Field::Process, "pid opid operationid requestid reqid"),
    (Field::Value, "data payload body ops operations"),
];

/// Words that name the start or the end only beside one for a time or a unit: `req_time`, `ret_ns`.
const MOMENTS: [(Field, &str); 3] = [
    (Field::Start, "request req send inv submit issue issued"),
    (
        Field::End,
        "returned ret response resp reply recv receive done ack commit",
    ),
    (Field::Time, "created logged event"),
];

/// Words that only say that a field is a time, alone or beside one for the start or the end: `wall_ts`, `t_start`.
const TIME_WORDS: &str =
    "timestamp timeofday datetime time ts at t when date clock wall relative monotonic";

/// The units that the name of a time may end in, in nanoseconds.
pub(super) const UNITS: [(i64, &str); 4] = [
    (1, "nanoseconds nanos nano ns"),
    (1_000, "microseconds micros micro us µs"),
    (1_000_000, "milliseconds millis milli ms"),
    (1_000_000_000, "seconds secs sec unix s"),
];

/// What a field of this name says, and how certainly.
pub(super) fn classify(name: &str) -> (Field, Rank) {
    if name == "edn" {
        return (Field::Edn, Rank::Usual);
    }
    let mut usual = USUAL.iter();
    if let Some((_, field)) = usual.find(|(usual, _)| name.eq_ignore_ascii_case(usual)) {
        return (*field, Rank::Usual);
    }
    let tables: [(&[_], Rank); 3] = [
        (&COMMON, Rank::Common),
        (&ARGUMENTS, Rank::Argument),
        (&POSSIBLE, Rank::Possible),
    ];
    let mut tables = tables.into_iter();
    let listed = tables.find_map(|(table, rank)| Some((look_up(table, name)?, rank)));
    listed.unwrap_or_else(|| {
        let words = words(name);
        let field = identifier(&words).or_else(|| time(words));
        (field.unwrap_or(Field::Other), Rank::Common)
    })
}

/// The meaning of a name such as `lock_id` or `queueName`: that of the thing that it identifies.
fn identifier(words: &[String]) -> Option<Field> {
    let name = words.concat();
    let mut things = ["id", "name", "key"].into_iter();
    let thing = things.find_map(|last| name.strip_suffix(last))?;
    match look_up(&COMMON, thing)? {
        field @ (Field::Key | Field::Label | Field::Process | Field::Ignored) => Some(field),
        _ => None,
    }
}

/// The meaning of a name for a time. A unit is a word of its own: `end_ms`, `tsMs`, `time (ms)`.
fn time(mut words: Vec<String>) -> Option<Field> {
    let whole = words.concat();
    let has_unit = look_up(&UNITS, words.last()?).is_some();
    words.truncate(words.len() - usize::from(has_unit));
    words.retain(|word| word != "unix" && TIME_WORDS.split(' ').all(|time| time != word));
    let rest = words.concat();
    // Some write the words as one: `starttime`.
    let stems = TIME_WORDS
        .split(' ')
        .filter_map(|time| rest.strip_suffix(time));
    stems.chain([&*rest]).find_map(|stem| match stem {
        "" | "wall" | "relative" => Some(Field::Time),
        _ => look_up(&COMMON, stem)
            .filter(|field| matches!(field, Field::Start | Field::End | Field::Duration))
            .or_else(|| look_up(&MOMENTS, stem).filter(|_| stem != whole)),
    })
}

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
