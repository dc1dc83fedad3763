//! Classifies a server's response by the outcome that it indicates.
//!
//! Some responses are self-explanatory, such as `"OK"`, `"busy"` or `{"acquired": false}`. Other
//! responses are interpreted by module [`answers`](super::infer::answers).

use super::Transcript;
use super::choice::{Choice, scoped_answer};
use super::field::{Field, words};
use super::infer::names::classify;
use crate::edn::{Value, look_up};
use crate::history::Kind;

/// The outcome that a response indicates. If several fields of an operation indicate different
/// outcomes, the variant that is declared last wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum AnswerKind {
    /// The response is an ordinary value, and indicates no outcome.
    Data,
    /// The operation took effect.
    Yes,
    /// There is no value.
    Empty,
    /// The operation definitely did not take effect.
    No,
    /// The operation is indeterminate: it may have taken effect, or may still do so.
    Open,
}

impl AnswerKind {
    /// Returns the outcome of an operation with this kind of response.
    pub fn outcome(self) -> Kind {
        match self {
            AnswerKind::Data | AnswerKind::Yes => Kind::Ok,
            AnswerKind::Empty | AnswerKind::No => Kind::Fail,
            AnswerKind::Open => Kind::Info,
        }
    }
}

/// The known responses, in lowercase and without spaces. Each must match the whole response.
const ANSWERS: [(AnswerKind, &str); 4] = [
    (
        AnswerKind::Yes,
        "ok yes true done success succeeded successful acquired granted released stored swapped created \
         applied accepted committed complete completed returned finished ack acked written saved inserted added \
         appended enqueued queued pushed updated 1 t",
    ),
    (
        AnswerKind::No,
        "no false fail failed failure notacquired notgranted notdone notok notstored unsuccessful held \
         taken wouldblock eagain ebusy errversion 0 f",
    ),
    (
        AnswerKind::Open,
        "info error err maybe errmaybe pending lost invoke invoked started running",
    ),
    (
        AnswerKind::Empty,
        "empty nil null none nothing missing absent notfound keynotfound nokey errnokey nosuchkey \
         keydoesnotexist queueempty stackempty",
    ),
];

/// Words that determine the outcome only if they make up the entire response. Inside a longer text,
/// such a word merely suggests that the text is a status message: `no conflict` and
/// `already committed`, for example, are not rejections.
const WORDS: [(AnswerKind, &str); 4] = [
    (AnswerKind::Open, INDETERMINATE),
    (
        AnswerKind::No,
        "refused denied rejected reject busy conflict mismatch abort aborted full already precondition \
         insufficient failedprecondition preconditionfailed permissiondenied",
    ),
    (AnswerKind::Open, "error err exception"),
    (AnswerKind::Yes, "ok"),
];

/// Words that indicate an indefinite error, after which the operation may or may not have taken effect.
const INDETERMINATE: &str = "timeout timedout timed deadline unknown indeterminate unavailable reset broken eof crash \
                             crashed cancelled canceled deadlineexceeded";

/// The maximum length of a status message, in bytes.
const MESSAGE_MAX: usize = 300;

/// The HTTP status codes commonly returned by data stores.
const CODES: [(AnswerKind, &[i64]); 4] = [
    (AnswerKind::Yes, &[200, 201, 204]),
    (AnswerKind::Empty, &[404]),
    (AnswerKind::No, &[400, 401, 403, 409, 412, 422, 423, 429]),
    (AnswerKind::Open, &[202, 408, 500, 502, 503, 504]),
];

/// Evidence about an operation's outcome, taken from one field of an entry or of a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Signal {
    Status(AnswerKind),
    /// A flag, or a known error.
    Other(AnswerKind),
    UnknownError,
    /// A success flag or a status that contains an unknown word.
    UnknownFlag,
}

impl Signal {
    /// Returns the first unrecognized word on which the outcome depends. The word is either the
    /// value of a flag, or an error that looks like a rejection although no status confirms the
    /// rejection.
    pub fn unknown_word(signals: impl Iterator<Item = (Signal, Value)> + Clone) -> Option<Value> {
        let is_rejected = (signals.clone())
            .any(|(it, _)| matches!(it, Signal::Status(AnswerKind::No | AnswerKind::Empty)));
        let is_unknown = |(signal, value): &(Signal, Value)| match signal {
            Signal::UnknownFlag => true,
            Signal::UnknownError => {
                !is_rejected && value.as_name().and_then(mentions_outcome) == Some(AnswerKind::No)
            }
            _ => false,
        };
        signals.into_iter().find(is_unknown).map(|(_, value)| value)
    }

    /// Returns the first unrecognized error that leaves its operation indeterminate. Errors that
    /// mention a timeout or a similar word are skipped, because they are indefinite in any case.
    pub fn unknown_error(signals: impl Iterator<Item = (Signal, Value)> + Clone) -> Option<Value> {
        let is_rejected = signals
            .clone()
            .any(|(signal, _)| signal == Signal::Status(AnswerKind::No));
        let is_indeterminate = |text: &str| mentions_any(text, INDETERMINATE);
        signals
            .into_iter()
            .filter(|(signal, _)| *signal == Signal::UnknownError && !is_rejected)
            .map(|(_, error)| error)
            .find(|error| {
                *error != Value::Bool(true) && !error.as_name().is_some_and(is_indeterminate)
            })
    }

    /// Combines the signals of several fields into one outcome.
    pub fn combine(signals: impl Iterator<Item = Signal>) -> Option<AnswerKind> {
        let (mut strongest, mut is_rejected, mut has_error) = (None, false, false);
        for signal in signals {
            is_rejected |= signal == Signal::Status(AnswerKind::No);
            match signal {
                Signal::Status(answer_kind) | Signal::Other(answer_kind) => {
                    strongest = strongest.max(Some(answer_kind))
                }
                Signal::UnknownError => has_error = true,
                Signal::UnknownFlag => strongest = Some(AnswerKind::Open),
            }
        }
        // An unknown error makes the operation indeterminate, because the error may have occurred
        // after the operation took effect.
        strongest.max((has_error && !is_rejected).then_some(AnswerKind::Open))
    }
}

impl Transcript {
    /// Classifies a response without regard to its operation. Returns `None` for other data, such
    /// as a version number.
    pub(crate) fn answer_kind(&self, answer: &Value) -> Option<AnswerKind> {
        self.answer_kind_in("", answer)
    }

    /// Classifies a response within `scope`, which is the name of an operation or a field.
    pub(crate) fn answer_kind_in(&self, scope: &str, answer: &Value) -> Option<AnswerKind> {
        self.dialect
            .answer_in(scope, answer)
            .or_else(|| match answer {
                Value::Bool(true) => Some(AnswerKind::Yes),
                Value::Bool(false) => Some(AnswerKind::No),
                Value::Str(text) | Value::Keyword(text) | Value::Symbol(text) => {
                    kind_of_words(text)
                }
                Value::Vector(parts) | Value::List(parts) => {
                    self.answer_kind_in(scope, deciding_part(parts)?)
                }
                _ => Signal::combine(answer.as_map()?.iter().filter_map(|(name, value)| {
                    let name = name.as_name()?;
                    self.signal(name, self.meaning(name), value)
                })),
            })
    }

    /// Returns the outcome that `value` indicates in a field with this name and meaning.
    pub(super) fn signal(&self, name: &str, field: Field, value: &Value) -> Option<Signal> {
        let answer_kind = || self.answer_kind_in(name, value);
        let flag = || match value.as_int() {
            Some(number) => matches!(number, 0 | 1).then_some(number == 1),
            None if value.as_name().is_none() && !matches!(value, Value::Bool(_)) => None,
            None => answer_kind().and_then(|answer_kind| {
                matches!(answer_kind, AnswerKind::Yes | AnswerKind::No)
                    .then_some(answer_kind == AnswerKind::Yes)
            }),
        };
        Some(match field {
            Field::Success | Field::Condition if value.is_nil() => Signal::Other(AnswerKind::Open),
            Field::Success | Field::Condition if value.as_name().is_some_and(is_word) => {
                answer_kind().map_or(Signal::UnknownFlag, Signal::Other)
            }
            Field::Success | Field::Condition => Signal::Other(if flag()? {
                AnswerKind::Yes
            } else {
                AnswerKind::No
            }),
            Field::Failure if flag()? => Signal::Other(AnswerKind::No),
            Field::Open if flag()? => Signal::Other(AnswerKind::Open),
            Field::Found if !flag()? => Signal::Other(AnswerKind::Empty),
            Field::Status | Field::Kind | Field::Answer => {
                Signal::Status(answer_kind().or_else(|| code(value.as_int()?))?)
            }
            Field::Error if *value == Value::Bool(true) => Signal::UnknownError,
            Field::Error if !is_blank(value) => {
                answer_kind().map_or(Signal::UnknownError, Signal::Other)
            }
            _ => return None,
        })
    }

    /// Returns the command-line options that reproduce the meanings inferred for the words and
    /// field names in a response.
    pub(crate) fn inferred_in(&self, scope: &str, answer: &Value) -> Vec<Choice> {
        if self.dialect.answer_in(scope, answer).is_some() {
            return Vec::new();
        }
        if let Some(parts) = answer.as_seq() {
            return deciding_part(parts).map_or(Vec::new(), |part| self.inferred_in(scope, part));
        }
        let answer_kind = answer.as_name().and_then(kind_of_words);
        let mut choices = Vec::from_iter(
            answer_kind
                .map(|answer_kind| Choice::inferred(scoped_answer(scope, answer_kind, answer))),
        );
        for (name, value) in answer.as_map().into_iter().flatten() {
            let Some(name) = name.as_name() else { continue };
            let field = self.meaning(name);
            if self.signal(name, field, value).is_some() {
                choices.extend(self.inferred_name(name));
                choices.extend(self.inferred_in_field(name, field, value));
            }
        }
        choices
    }

    /// Returns the command-line options that reproduce the meaning inferred for a field's value.
    /// The value may be a status code.
    pub(super) fn inferred_in_field(&self, name: &str, field: Field, value: &Value) -> Vec<Choice> {
        match (self.signal(name, field, value), value.as_int()) {
            (Some(Signal::Status(answer_kind)), Some(_))
                if self.dialect.answer_in(name, value).is_none() =>
            {
                vec![Choice::inferred(scoped_answer(name, answer_kind, value))]
            }
            _ if field == Field::Error && is_blank(value) => Vec::new(),
            _ => self.inferred_in(name, value),
        }
    }

    /// Returns the command-line option that reproduces the meaning inferred for a nested field, or
    /// `None` if the dialect already defines the field.
    pub(crate) fn inferred_name(&self, name: &str) -> Option<Choice> {
        let (field, rank) = classify(name);
        Choice::of_field(name, field, rank)
            .filter(|it| it.is_inferred && self.dialect.field(name).is_none())
    }

    /// Returns the meaning of the field with this name.
    pub(crate) fn meaning(&self, name: &str) -> Field {
        self.dialect.field(name).unwrap_or_else(|| classify(name).0)
    }
}

/// Returns the status in a list that also contains a value or an explanation.
fn deciding_part(parts: &[Value]) -> Option<&Value> {
    match parts {
        [flag @ Value::Bool(_), _] | [_, flag @ Value::Bool(_)] => Some(flag),
        [word @ Value::Keyword(_), ..] => Some(word),
        _ => None,
    }
}

/// Returns whether a text is a word rather than an identifier or a date.
pub(super) fn is_word(text: &str) -> bool {
    !text.is_empty() && !text.contains(|c: char| c.is_ascii_digit())
}

fn kind_of_words(text: &str) -> Option<AnswerKind> {
    if text.len() > MESSAGE_MAX {
        return None;
    }
    // The lookup ignores punctuation such as the `+` of Redis's `+OK`, but -1 must not match 1.
    let is_negative = text.parse::<i64>().is_ok_and(i64::is_negative);
    // Maelstrom's replies have types such as `write_ok`.
    let is_reply = text.strip_suffix("_ok").is_some_and(|request| {
        request != "not" && request.bytes().all(|byte| byte.is_ascii_lowercase())
    });
    let known_kind = look_up(&ANSWERS, text).filter(|_| !is_negative);
    known_kind
        .or_else(|| look_up(&WORDS, text))
        .or(is_reply.then_some(AnswerKind::Yes))
}

/// Returns the outcome that a word inside a text suggests. The result is used only to decide
/// whether to ask the user, and never determines an outcome.
pub(crate) fn mentions_outcome(text: &str) -> Option<AnswerKind> {
    WORDS
        .iter()
        .find(|(_, known_words)| mentions_any(text, known_words))
        .map(|(answer_kind, _)| *answer_kind)
}

/// Returns whether a text contains one of the space-separated words in `known_words`.
fn mentions_any(text: &str, known_words: &str) -> bool {
    let words = words(text.get(..MESSAGE_MAX).unwrap_or(text));
    known_words
        .split(' ')
        .any(|known_word| words.iter().any(|word| word == known_word))
}

/// Classifies a number as an HTTP status code.
pub(super) fn code(number: i64) -> Option<AnswerKind> {
    let found = CODES.iter().find(|(_, codes)| codes.contains(&number));
    found.map(|(answer_kind, _)| *answer_kind)
}

/// Returns whether a value is a common representation of "no error".
fn is_blank(value: &Value) -> bool {
    value.is_nil()
        || *value == Value::Bool(false)
        || value.as_int() == Some(0)
        || value
            .as_str()
            .is_some_and(|text| matches!(text, "" | "<nil>"))
        || value.as_seq().is_some_and(<[Value]>::is_empty)
        || value.as_map().is_some_and(|map| map.is_empty())
}
