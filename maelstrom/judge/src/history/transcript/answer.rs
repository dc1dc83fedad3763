//! What servers answer: whether something was done.
//!
//! Some answers say it by themselves, such as `"OK"`, `"busy"` or `{"acquired": false}`. For the others, see
//! [`answers`](super::infer::answers).

use super::Transcript;
use super::field::{Field, words};
use super::infer::names::classify;
use crate::edn::{Value, look_up};
use crate::history::Kind;

/// What an answer says. Of several that one operation has, the last in this order counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Said {
    /// Nothing: it is a value like any other.
    Data,
    /// It was done.
    Yes,
    /// There is no value.
    Empty,
    /// It was certainly not done.
    No,
    /// It may have been done, or may still be.
    Open,
}

impl Said {
    /// How an operation ended that was told this.
    pub fn outcome(self) -> Kind {
        match self {
            Said::Data | Said::Yes => Kind::Ok,
            Said::Empty | Said::No => Kind::Fail,
            Said::Open => Kind::Info,
        }
    }
}

/// Whole answers, in lower case and without spaces.
const ANSWERS: [(Said, &str); 4] = [
    (
        Said::Yes,
        "ok yes true done success succeeded successful acquired granted released stored swapped created \
         applied accepted committed complete completed returned finished ack acked written saved inserted added \
         appended enqueued queued pushed updated 1 t",
    ),
    (
        Said::No,
        "no false fail failed failure notacquired notgranted notdone notok notstored unsuccessful held \
         taken wouldblock eagain ebusy 0 f",
    ),
    (
        Said::Open,
        "info error err maybe pending lost invoke invoked started running",
    ),
    (
        Said::Empty,
        "empty nil null none nothing missing absent notfound keynotfound nokey errnokey nosuchkey \
         keydoesnotexist queueempty stackempty",
    ),
];

/// Words that are an answer on their own. Inside a longer text they decide nothing, because `no conflict` and `already
/// committed` are not refusals. There they only show that the text may be a message.
const WORDS: [(Said, &str); 4] = [
    (
        Said::Open,
        "timeout timedout timed deadline unknown indeterminate unavailable reset broken eof crash crashed \
         cancelled canceled deadlineexceeded",
    ),
    (
        Said::No,
        "refused denied rejected reject busy conflict mismatch abort aborted full already precondition \
         insufficient failedprecondition preconditionfailed permissiondenied",
    ),
    (Said::Open, "error err exception"),
    (Said::Yes, "ok"),
];

/// The longest text that may be a message, in bytes.
const MESSAGE_MAX: usize = 300;

/// The status codes of HTTP that stores answer with.
const CODES: [(Said, &[i64]); 4] = [
    (Said::Yes, &[200, 201, 204]),
    (Said::Empty, &[404]),
    (Said::No, &[400, 401, 403, 409, 412, 422, 423, 429]),
    (Said::Open, &[202, 408, 500, 502, 503, 504]),
];

impl Transcript {
    /// What an answer says by itself; `None` if it is something else, such as the number of a version.
    pub(crate) fn said(&self, answer: &Value) -> Option<Said> {
        self.dialect.answer(answer).or_else(|| match answer {
            Value::Bool(true) => Some(Said::Yes),
            Value::Bool(false) => Some(Said::No),
            Value::Str(text) | Value::Keyword(text) | Value::Symbol(text) => said_in_words(text),
            // Whether it was done, with the value that was found or an explanation.
            Value::Vector(parts) | Value::List(parts) => match &parts[..] {
                [flag @ Value::Bool(_), _] | [_, flag @ Value::Bool(_)] => self.said(flag),
                [word @ Value::Keyword(_), ..] => self.said(word),
                _ => None,
            },
            _ => {
                let fields = answer.as_map()?.iter();
                self.said_by(fields.filter_map(|(name, value)| {
                    Some((self.meaning(name.as_name()?), value.clone()))
                }))
            }
        })
    }

    /// What the fields of an entry or of an answer say together.
    pub(super) fn said_by(&self, fields: impl Iterator<Item = (Field, Value)>) -> Option<Said> {
        let (mut most, mut is_refused, mut has_error) = (None, false, false);
        for (field, value) in fields {
            let flag = match value {
                Value::Bool(flag) => Some(flag),
                _ => value
                    .as_int()
                    .filter(|n| matches!(n, 0 | 1))
                    .map(|n| n == 1),
            };
            let field = if field == Field::Condition {
                Field::Success
            } else {
                field
            };
            let said = match (field, flag) {
                (Field::Success, Some(true)) => Some(Said::Yes),
                (Field::Success, Some(false)) | (Field::Failure, Some(true)) => Some(Said::No),
                (Field::Success, None) if value.is_nil() => Some(Said::Open),
                (Field::Open, Some(true)) => Some(Said::Open),
                (Field::Found, Some(false)) => Some(Said::Empty),
                (Field::Status | Field::Kind | Field::Answer, _) => {
                    let said = self.said(&value).or_else(|| code(value.as_int()?));
                    is_refused |= said == Some(Said::No);
                    said
                }
                (Field::Error, _) if flag != Some(false) && !is_blank(&value) => {
                    let said = self.said(&value).filter(|_| flag.is_none());
                    has_error = said.is_none();
                    said
                }
                _ => None,
            };
            most = most.max(said);
        }
        // An error that is not known may have come after the effect.
        most.max((has_error && !is_refused).then_some(Said::Open))
    }

    /// What a field of this name says.
    pub(crate) fn meaning(&self, name: &str) -> Field {
        self.dialect.field(name).unwrap_or_else(|| classify(name).0)
    }
}

fn said_in_words(text: &str) -> Option<Said> {
    if text.len() > MESSAGE_MAX {
        return None;
    }
    // A sign belongs to its number, and to nothing else that Redis begins with one.
    let is_negative = text.parse::<i64>().is_ok_and(i64::is_negative);
    // Maelstrom's replies have types such as `write_ok`.
    let is_reply = text.strip_suffix("_ok").is_some_and(|request| {
        request != "not" && request.bytes().all(|byte| byte.is_ascii_lowercase())
    });
    let known = look_up(&ANSWERS, text).filter(|_| !is_negative);
    known
        .or_else(|| look_up(&WORDS, text))
        .or(is_reply.then_some(Said::Yes))
}

/// Returns what a word inside a text suggests. That is a reason to ask the user, and never decides an outcome.
pub(crate) fn mentions_outcome(text: &str) -> Option<Said> {
    let words = words(text.get(..MESSAGE_MAX).unwrap_or(text));
    let is_mentioned = |known: &str| words.iter().any(|word| word == known);
    let found = WORDS
        .iter()
        .find(|(_, known)| known.split(' ').any(is_mentioned));
    found.map(|(said, _)| *said)
}

/// What a number says if it is a status code.
pub(super) fn code(number: i64) -> Option<Said> {
    let found = CODES.iter().find(|(_, codes)| codes.contains(&number));
    found.map(|(said, _)| *said)
}

/// Whether a value is what languages write for no error.
fn is_blank(value: &Value) -> bool {
    value.is_nil()
        || value
            .as_str()
            .is_some_and(|text| matches!(text, "" | "<nil>"))
        || value.as_seq().is_some_and(<[Value]>::is_empty)
        || value.as_map().is_some_and(|map| map.is_empty())
}
