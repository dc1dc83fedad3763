//! Infers the meaning of each field in a history file from the field's name. The `Field` enum lists
//! the possible meanings, and a `Rank` is the confidence in an inferred meaning. If a name is not
//! recognized, the user must declare its meaning with `--field`.

use crate::edn::look_up;
use crate::reader::field::{Field, Rank, TIME_UNITS, split_words};

/// Jepsen's field names.
const JEPSEN_NAMES: [(&str, Field); 7] = [
    ("type", Field::Kind),
    ("process", Field::Process),
    ("f", Field::Function),
    ("value", Field::Value),
    ("key", Field::Key),
    ("time", Field::Time),
    ("index", Field::Index),
];

/// Other common names for each meaning. The names are separated by spaces, and are written in
/// lowercase without punctuation such as `_`.
const COMMON_NAMES: [(Field, &str); 18] = [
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
        Field::Indeterminate,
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

/// Names of fields that hold only an operation's arguments, never its response.
const ARGUMENT_NAMES: [(Field, &str); 3] = [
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

/// Ambiguous names. A field with one of these names gets the listed meaning only if no other field
/// in the same history entry has that meaning.
const FALLBACK_NAMES: [(Field, &str); 2] = [
    (Field::Process, "pid opid operationid requestid reqid"),
    (Field::Value, "data payload body ops operations"),
];

/// Words that can begin the name of a time field, but do not denote a time on their own. They must
/// be combined with one of `TIME_WORDS` or with a unit, as in `req_time` and `ret_ns`.
const TIME_QUALIFIERS: [(Field, &str); 3] = [
    (Field::Start, "request req send inv submit issue issued"),
    (
        Field::End,
        "returned ret response resp reply recv receive done ack commit",
    ),
    (Field::Time, "created logged event"),
];

/// Words that mark a field as a time. Some names consist entirely of these words, such as
/// `wall_ts`. Other names add a word that says which time is meant, such as `t_start`.
const TIME_WORDS: &str =
    "timestamp timeofday datetime time ts at t when date clock wall relative monotonic";

/// Returns the meaning of a field name, and how certain that meaning is.
pub(in crate::reader) fn classify_field_name(name: &str) -> (Field, Rank) {
    // In this project's own JSON histories, the field `edn` holds a copy of the entry in EDN.
    if name == "edn" {
        return (Field::Edn, Rank::Jepsen);
    }
    for (jepsen_name, field) in JEPSEN_NAMES {
        if name.eq_ignore_ascii_case(jepsen_name) {
            return (field, Rank::Jepsen);
        }
    }
    let tables: [(&[_], Rank); 3] = [
        (&COMMON_NAMES, Rank::Common),
        (&ARGUMENT_NAMES, Rank::Argument),
        (&FALLBACK_NAMES, Rank::Fallback),
    ];
    for (table, rank) in tables {
        if let Some(field) = look_up(table, name) {
            return (field, rank);
        }
    }
    let words = split_words(name);
    let field = classify_suffixed_name(&words).or_else(|| classify_time(words));
    (field.unwrap_or(Field::Other), Rank::Common)
}

/// Strips the suffix `id`, `name` or `key` from a name, and classifies the rest. For example,
/// `lock_id` is classified like `lock`, and `queueName` like `queue`.
fn classify_suffixed_name(words: &[String]) -> Option<Field> {
    let name = words.concat();
    let stem = ["id", "name", "key"]
        .into_iter()
        .find_map(|suffix| name.strip_suffix(suffix))?;
    match look_up(&COMMON_NAMES, stem)? {
        field @ (Field::Key | Field::Label | Field::Process | Field::Ignored) => Some(field),
        _ => None,
    }
}

/// Decides which kind of time a field name denotes. `words` holds the words of the name. Returns
/// `None` if the name does not denote a time. A unit is recognized only if it is a separate word at
/// the end, as in `end_ms`, `tsMs` and `time (ms)`.
fn classify_time(mut words: Vec<String>) -> Option<Field> {
    let full_name = words.concat();
    let has_unit = look_up(&TIME_UNITS, words.last()?).is_some();
    if has_unit {
        words.pop();
    }
    words.retain(|word| word != "unix" && TIME_WORDS.split(' ').all(|time_word| time_word != word));
    let remaining_text = words.concat();
    // A time word may also be attached without a separator, as in `starttime`, so try removing each
    // time word as a suffix.
    let stems = TIME_WORDS
        .split(' ')
        .filter_map(|time_word| remaining_text.strip_suffix(time_word));
    for stem in stems.chain([remaining_text.as_str()]) {
        if matches!(stem, "" | "wall" | "relative") {
            return Some(Field::Time);
        }
        if let Some(field) = look_up(&COMMON_NAMES, stem)
            && matches!(field, Field::Start | Field::End | Field::Duration)
        {
            return Some(field);
        }
        // A qualifier on its own, such as `req`, does not denote a time.
        if stem != full_name
            && let Some(field) = look_up(&TIME_QUALIFIERS, stem)
        {
            return Some(field);
        }
    }
    None
}
