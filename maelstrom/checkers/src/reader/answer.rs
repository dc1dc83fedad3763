//! Determines an operation's outcome from the server's response, as recorded in a history file.
//! Identifiers and command-line options use the word *answer* for a response.
//!
//! This module handles self-explanatory responses, such as `"OK"`, `"busy"` or
//! `{"acquired": false}`. The meaning of any other response must be inferred from the rest of the
//! file, which is the job of module [`answers`](super::infer::answers).
//!
//! A `Transcript` is a parsed history file, and an *entry* is one of the file's records. The enum
//! `Field` lists the meanings that an entry's fields can have, such as "status" or "error". The
//! user can *declare* the meaning of a field or a response with a command-line option. Such
//! declarations are stored in the transcript's `dialect`.

use super::Transcript;
use super::cli_option::{CliOption, format_answer_option};
use super::field::{Field, split_words};
use super::infer::names::classify_field_name;
use crate::edn::{Value, look_up};
use crate::history::Kind;

/// The outcome that a response indicates. The variants are in order of increasing priority. If the
/// fields of an operation indicate different outcomes, the highest priority wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AnswerKind {
    /// The response is an ordinary value, and indicates no outcome.
    Data,
    /// The operation took effect.
    Success,
    /// The operation found no value, for example because a key is missing or a queue is empty.
    Empty,
    /// The operation definitely did not take effect.
    Failure,
    /// The operation is indeterminate: it may have taken effect, or may still do so.
    Indeterminate,
}

impl AnswerKind {
    /// Returns the outcome of an operation with this kind of response.
    pub fn outcome(self) -> Kind {
        match self {
            AnswerKind::Data | AnswerKind::Success => Kind::Ok,
            AnswerKind::Empty | AnswerKind::Failure => Kind::Fail,
            AnswerKind::Indeterminate => Kind::Info,
        }
    }
}

/// The known responses for each outcome, as a space-separated list. The whole response must match
/// one word in the list, ignoring case, spaces and punctuation. For example, `Not Found` matches
/// `notfound`.
const KNOWN_RESPONSES: [(AnswerKind, &str); 4] = [
    (
        AnswerKind::Success,
        "ok yes true done success succeeded successful acquired granted released stored swapped created \
         applied accepted committed complete completed returned finished ack acked written saved inserted added \
         appended enqueued queued pushed updated 1 t",
    ),
    (
        AnswerKind::Failure,
        "no false fail failed failure notacquired notgranted notdone notok notstored unsuccessful held \
         taken wouldblock eagain ebusy errversion 0 f",
    ),
    (
        AnswerKind::Indeterminate,
        "info error err maybe errmaybe pending lost invoke invoked started running",
    ),
    (
        AnswerKind::Empty,
        "empty nil null none nothing missing absent notfound keynotfound nokey errnokey nosuchkey \
         keydoesnotexist queueempty stackempty",
    ),
];

/// Words that are typical of status messages. If a response consists of just one of these words,
/// that word determines the outcome. In a longer text, the word is only a hint, and does not
/// determine the outcome. For example, `conflict` means failure, but `no conflict` does not.
const OUTCOME_WORDS: [(AnswerKind, &str); 4] = [
    (AnswerKind::Indeterminate, INDETERMINATE_WORDS),
    (
        AnswerKind::Failure,
        "refused denied rejected reject busy conflict mismatch abort aborted full already precondition \
         insufficient failedprecondition preconditionfailed permissiondenied",
    ),
    (AnswerKind::Indeterminate, "error err exception"),
    (AnswerKind::Success, "ok"),
];

/// Words that indicate an indefinite error, after which the operation may or may not have taken effect.
const INDETERMINATE_WORDS: &str = "timeout timedout timed deadline unknown indeterminate unavailable reset broken eof crash \
                             crashed cancelled canceled deadlineexceeded";

/// The maximum length of a status message, in bytes. For a longer text, `classify_text` returns
/// `None`, and `mentions_any` searches only the beginning.
const MAX_MESSAGE_BYTES: usize = 300;

/// The HTTP status codes commonly returned by data stores.
const HTTP_STATUS_CODES: [(AnswerKind, &[i64]); 4] = [
    (AnswerKind::Success, &[200, 201, 204]),
    (AnswerKind::Empty, &[404]),
    (
        AnswerKind::Failure,
        &[400, 401, 403, 409, 412, 422, 423, 429],
    ),
    (AnswerKind::Indeterminate, &[202, 408, 500, 502, 503, 504]),
];

/// Evidence about an operation's outcome, taken from one field of an entry or of a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OutcomeSignal {
    /// A status, type or answer field has a recognized value.
    Status(AnswerKind),
    /// A flag (a boolean field such as `success`) or an error field has a recognized value.
    FlagOrError(AnswerKind),
    /// An error field has an unrecognized value.
    UnknownError,
    /// A success flag or a status field holds an unrecognized word.
    UnknownFlagOrStatus,
}

impl OutcomeSignal {
    /// Returns the first unrecognized value that could change an operation's outcome. The user must
    /// declare what this value means. Two kinds of value qualify:
    ///
    /// - any unrecognized word in a flag or a status field
    /// - an unrecognized error that contains a failure word such as "denied", unless a status field
    ///   already says that the operation failed
    pub(super) fn first_word_needing_user_input(
        signals: impl Iterator<Item = (OutcomeSignal, Value)> + Clone,
    ) -> Option<Value> {
        let is_rejected = signals.clone().any(|(signal, _)| {
            matches!(
                signal,
                OutcomeSignal::Status(AnswerKind::Failure | AnswerKind::Empty)
            )
        });
        let needs_declaration = |(signal, value): &(OutcomeSignal, Value)| match signal {
            OutcomeSignal::UnknownFlagOrStatus => true,
            OutcomeSignal::UnknownError => {
                !is_rejected
                    && value.as_name().and_then(mentioned_outcome) == Some(AnswerKind::Failure)
            }
            _ => false,
        };
        signals
            .into_iter()
            .find(needs_declaration)
            .map(|(_, value)| value)
    }

    /// Returns the first unrecognized error that makes its operation indeterminate. Skips errors
    /// that contain a word such as "timeout", because such an error really is indeterminate.
    pub(super) fn first_unrecognized_error(
        signals: impl Iterator<Item = (OutcomeSignal, Value)> + Clone,
    ) -> Option<Value> {
        let is_rejected = signals
            .clone()
            .any(|(signal, _)| signal == OutcomeSignal::Status(AnswerKind::Failure));
        if is_rejected {
            return None;
        }
        let is_indeterminate = |text: &str| mentions_any(text, INDETERMINATE_WORDS);
        signals
            .filter(|(signal, _)| *signal == OutcomeSignal::UnknownError)
            .map(|(_, error)| error)
            .find(|error| {
                *error != Value::Bool(true) && !error.as_name().is_some_and(is_indeterminate)
            })
    }

    /// Combines the signals of several fields into one outcome. Returns `None` if there are no
    /// signals.
    pub(super) fn combine(signals: impl Iterator<Item = OutcomeSignal>) -> Option<AnswerKind> {
        let mut highest_priority_kind = None;
        let mut is_rejected = false;
        let mut has_error = false;
        for signal in signals {
            is_rejected |= signal == OutcomeSignal::Status(AnswerKind::Failure);
            match signal {
                OutcomeSignal::Status(answer_kind) | OutcomeSignal::FlagOrError(answer_kind) => {
                    highest_priority_kind = highest_priority_kind.max(Some(answer_kind))
                }
                OutcomeSignal::UnknownError => has_error = true,
                OutcomeSignal::UnknownFlagOrStatus => {
                    highest_priority_kind = Some(AnswerKind::Indeterminate)
                }
            }
        }
        // An unrecognized error may have occurred after the operation took effect. It therefore
        // makes the operation indeterminate, unless a status field says that the operation failed.
        if has_error && !is_rejected {
            return Some(AnswerKind::Indeterminate);
        }
        highest_priority_kind
    }
}

impl Transcript {
    /// Classifies a response without knowing its operation. Returns `None` if the response is not
    /// recognized, for example if it is a version number.
    pub fn answer_kind(&self, answer: &Value) -> Option<AnswerKind> {
        self.answer_kind_in("", answer)
    }

    /// Like `answer_kind`, but also applies the meanings that the user declared specifically for
    /// `scope`, which is the name of an operation or a field.
    pub(crate) fn answer_kind_in(&self, scope: &str, answer: &Value) -> Option<AnswerKind> {
        if let Some(declared_kind) = self.dialect.declared_answer_kind(scope, answer) {
            return Some(declared_kind);
        }
        match answer {
            Value::Bool(true) => Some(AnswerKind::Success),
            Value::Bool(false) => Some(AnswerKind::Failure),
            Value::Str(text) | Value::Keyword(text) | Value::Symbol(text) => classify_text(text),
            Value::Vector(parts) | Value::List(parts) => {
                self.answer_kind_in(scope, status_part(parts)?)
            }
            _ => {
                let signals = answer.as_map()?.iter().filter_map(|(name, value)| {
                    let name = name.as_name()?;
                    self.signal_from_field(name, self.meaning_of_field(name), value)
                });
                OutcomeSignal::combine(signals)
            }
        }
    }

    /// Returns what the value of one field indicates about the outcome, or `None` if it indicates
    /// nothing. `name` is the field's name in the file, and `field` is its meaning.
    pub(super) fn signal_from_field(
        &self,
        name: &str,
        field: Field,
        value: &Value,
    ) -> Option<OutcomeSignal> {
        let signal_if_flag_is = |expected: bool, answer_kind| {
            let is_match = self.as_flag(name, value) == Some(expected);
            is_match.then_some(OutcomeSignal::FlagOrError(answer_kind))
        };
        match field {
            Field::Success | Field::Condition => self.signal_from_success_flag(name, value),
            Field::Failure => signal_if_flag_is(true, AnswerKind::Failure),
            Field::Indeterminate => signal_if_flag_is(true, AnswerKind::Indeterminate),
            Field::Found => signal_if_flag_is(false, AnswerKind::Empty),
            Field::Status | Field::Kind | Field::Answer => self
                .answer_kind_in(name, value)
                .or_else(|| classify_http_status(value.as_int()?))
                .map(OutcomeSignal::Status),
            Field::Error => self.signal_from_error(name, value),
            _ => None,
        }
    }

    fn signal_from_success_flag(&self, name: &str, value: &Value) -> Option<OutcomeSignal> {
        let answer_kind = if value.is_nil() {
            AnswerKind::Indeterminate
        } else if value.as_name().is_some_and(is_word) {
            match self.answer_kind_in(name, value) {
                Some(answer_kind) => answer_kind,
                None => return Some(OutcomeSignal::UnknownFlagOrStatus),
            }
        } else if self.as_flag(name, value)? {
            AnswerKind::Success
        } else {
            AnswerKind::Failure
        };
        Some(OutcomeSignal::FlagOrError(answer_kind))
    }

    fn signal_from_error(&self, name: &str, error: &Value) -> Option<OutcomeSignal> {
        if means_no_error(error) {
            return None;
        }
        if *error == Value::Bool(true) {
            return Some(OutcomeSignal::UnknownError);
        }
        let answer_kind = self.answer_kind_in(name, error);
        Some(answer_kind.map_or(OutcomeSignal::UnknownError, OutcomeSignal::FlagOrError))
    }

    /// Reads the value of the field `name` as a boolean. Also accepts 0 and 1, and words for
    /// success or failure.
    fn as_flag(&self, name: &str, value: &Value) -> Option<bool> {
        if let Some(number) = value.as_int() {
            return match number {
                0 => Some(false),
                1 => Some(true),
                _ => None,
            };
        }
        if value.as_name().is_none() && !matches!(value, Value::Bool(_)) {
            return None;
        }
        match self.answer_kind_in(name, value)? {
            AnswerKind::Success => Some(true),
            AnswerKind::Failure => Some(false),
            _ => None,
        }
    }

    /// Returns the command-line options that express what was inferred about a response's words and
    /// field names. The user can pass these options to declare the same meanings explicitly.
    pub fn inferred_options_for_response(&self, scope: &str, answer: &Value) -> Vec<CliOption> {
        if self.dialect.declared_answer_kind(scope, answer).is_some() {
            return Vec::new();
        }
        if let Some(parts) = answer.as_seq() {
            return status_part(parts).map_or(Vec::new(), |part| {
                self.inferred_options_for_response(scope, part)
            });
        }
        let mut cli_options = Vec::new();
        if let Some(answer_kind) = answer.as_name().and_then(classify_text) {
            let option = format_answer_option(scope, answer_kind, answer);
            cli_options.push(CliOption::inferred(option));
        }
        for (name, value) in answer.as_map().into_iter().flatten() {
            let Some(name) = name.as_name() else { continue };
            let field = self.meaning_of_field(name);
            if self.signal_from_field(name, field, value).is_some() {
                cli_options.extend(self.inferred_option_for_name(name));
                cli_options.extend(self.inferred_options_for_field(name, field, value));
            }
        }
        cli_options
    }

    /// Like `inferred_options_for_response`, but for the value of one field, which may also be a
    /// numeric status code. `name` is the field's name in the file, and `field` is its meaning.
    pub(super) fn inferred_options_for_field(
        &self,
        name: &str,
        field: Field,
        value: &Value,
    ) -> Vec<CliOption> {
        if let Some(OutcomeSignal::Status(answer_kind)) = self.signal_from_field(name, field, value)
            && value.as_int().is_some()
            && self.dialect.declared_answer_kind(name, value).is_none()
        {
            let option = format_answer_option(name, answer_kind, value);
            return vec![CliOption::inferred(option)];
        }
        if field == Field::Error && means_no_error(value) {
            return Vec::new();
        }
        self.inferred_options_for_response(name, value)
    }

    /// Returns the `--field` option that states the inferred meaning of `name`, a field of a
    /// response. Returns `None` if no inference was needed, for example because the user declared
    /// the field's meaning.
    pub fn inferred_option_for_name(&self, name: &str) -> Option<CliOption> {
        let (field, rank) = classify_field_name(name);
        CliOption::for_field(name, field, rank)
            .filter(|cli_option| cli_option.is_inferred && self.dialect.field(name).is_none())
    }

    /// Returns the meaning of the field with this name.
    pub fn meaning_of_field(&self, name: &str) -> Field {
        self.dialect
            .field(name)
            .unwrap_or_else(|| classify_field_name(name).0)
    }
}

/// Returns the status element of a list response, such as `true` in `[5 true]` or `:timeout` in
/// `[:timeout "no leader"]`.
fn status_part(parts: &[Value]) -> Option<&Value> {
    match parts {
        [flag @ Value::Bool(_), _] | [_, flag @ Value::Bool(_)] => Some(flag),
        [word @ Value::Keyword(_), ..] => Some(word),
        _ => None,
    }
}

/// Returns whether a text is a word, which here means that it is not empty and has no digits. This
/// rule excludes IDs and dates.
pub(super) fn is_word(text: &str) -> bool {
    !text.is_empty() && !text.contains(|c: char| c.is_ascii_digit())
}

fn classify_text(text: &str) -> Option<AnswerKind> {
    if text.len() > MAX_MESSAGE_BYTES {
        return None;
    }
    // `look_up` ignores punctuation, so that Redis's `+OK` matches `ok`. For the same reason, `-1`
    // would match `1`, which means success. Negative numbers must therefore be excluded.
    let is_negative = text.parse::<i64>().is_ok_and(i64::is_negative);
    // In Maelstrom's protocol, a successful reply has a type such as `write_ok`.
    let is_ok_reply_type = text.strip_suffix("_ok").is_some_and(|request| {
        request != "not" && request.bytes().all(|byte| byte.is_ascii_lowercase())
    });
    if !is_negative && let Some(kind) = look_up(&KNOWN_RESPONSES, text) {
        return Some(kind);
    }
    look_up(&OUTCOME_WORDS, text).or(is_ok_reply_type.then_some(AnswerKind::Success))
}

/// Searches `text` for one of the `OUTCOME_WORDS`, and returns the outcome that the word suggests.
/// The result never determines an operation's outcome. Callers use it only to decide whether to ask
/// the user what the text means.
pub fn mentioned_outcome(text: &str) -> Option<AnswerKind> {
    OUTCOME_WORDS
        .iter()
        .find(|(_, known_words)| mentions_any(text, known_words))
        .map(|(answer_kind, _)| *answer_kind)
}

/// Returns whether a text contains one of the space-separated words in `known_words`.
fn mentions_any(text: &str, known_words: &str) -> bool {
    let words = split_words(text.get(..MAX_MESSAGE_BYTES).unwrap_or(text));
    known_words
        .split(' ')
        .any(|known_word| words.iter().any(|word| word == known_word))
}

/// Classifies a number as an HTTP status code.
pub(super) fn classify_http_status(number: i64) -> Option<AnswerKind> {
    let matching_entry = HTTP_STATUS_CODES
        .iter()
        .find(|(_, codes)| codes.contains(&number));
    matching_entry.map(|(answer_kind, _)| *answer_kind)
}

/// Returns whether a value is a common representation of "no error".
fn means_no_error(value: &Value) -> bool {
    value.is_nil()
        || *value == Value::Bool(false)
        || value.as_int() == Some(0)
        || value
            .as_str()
            .is_some_and(|text| matches!(text, "" | "<nil>"))
        || value.as_seq().is_some_and(<[Value]>::is_empty)
        || value.as_map().is_some_and(|map| map.is_empty())
}
