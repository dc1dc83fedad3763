//! What servers answer: whether something was done.
//!
//! Some answers say it by themselves, such as `"OK"` or `{"acquired": false}`. Others say it only beside the rest: 0 is a
//! refusal among ones and a success among negative numbers, and a word that is not known cannot be a success if others are
//! told `"OK"`.

use foldhash::HashMap;

use super::Transcript;
use super::dialect::option;
use super::field::{Field, classify, words};
use crate::edn::{Cell, Value, look_up};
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

/// Words that decide what a longer text says, such as `ERR lock already held`. The first kind that it has counts.
const WORDS: [(Said, &str); 4] = [
    (
        Said::Open,
        "timeout timedout timed deadline unknown indeterminate unavailable reset broken eof crash crashed \
         cancelled canceled",
    ),
    (
        Said::No,
        "refused denied rejected reject busy conflict mismatch abort aborted full already precondition \
         insufficient",
    ),
    (Said::Open, "error err exception"),
    (Said::Yes, "ok"),
];

/// The longest text that may be a message, in bytes.
const MESSAGE_MAX: usize = 300;

/// The status codes of HTTP that stores answer with.
const CODES: [(Said, &[i64]); 3] = [
    (Said::Yes, &[200, 201, 204]),
    (Said::No, &[400, 401, 403, 404, 409, 412, 422, 423, 429]),
    (Said::Open, &[202, 408, 500, 502, 503, 504]),
];

/// More different answers than these are data, such as tokens, and no words for yes and no.
const WORDS_MAX: usize = 4;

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
    let whole = look_up(&ANSWERS, text).filter(|_| !is_negative);
    whole.or_else(|| {
        let words = words(text);
        let has = |known: &str| {
            known
                .split(' ')
                .any(|known| words.iter().any(|word| word == known))
        };
        let found = WORDS.iter().find(|(_, known)| has(known));
        found.map(|(said, _)| *said)
    })
}

fn code(number: i64) -> Option<Said> {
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

/// What the answers to a function may be, besides yes and no.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Besides {
    /// Nothing: they are a field for the status.
    Nothing,
    /// The token of a lock.
    Token,
    /// The value that a compare-and-set found.
    Found,
    /// Anything, such as the version of a value or the length of a queue.
    Anything,
}

/// All answers to one function, or in one field.
#[derive(Clone, Debug)]
pub(crate) struct Answers {
    besides: Besides,
    /// What each answer says by itself, except for numbers that may be data.
    said: HashMap<Cell, Option<Said>>,
    /// The first answers that say nothing by themselves.
    unknown: Vec<Cell>,
    has_yes: bool,
    /// Whether any answer may mean success.
    has_success: bool,
    has_zero: bool,
    /// The least and the greatest number, and whether all are status codes.
    numbers: Option<(i64, i64, bool)>,
}

impl Answers {
    pub fn new(besides: Besides) -> Answers {
        Answers {
            besides,
            said: HashMap::default(),
            unknown: Vec::new(),
            has_yes: false,
            has_success: false,
            has_zero: false,
            numbers: None,
        }
    }

    /// Notes that an operation was answered with its own argument, as Jepsen's clients do when it was done.
    pub fn add_echo(&mut self) {
        self.has_success = true;
    }

    /// Notes an answer that is not `nil`.
    pub fn add(&mut self, answer: Cell, transcript: &Transcript) {
        if self.said.contains_key(&answer) {
            return;
        }
        let value = transcript.cells.value(answer);
        let mut said = transcript.said(&value);
        match answer.as_int().filter(|_| said.is_none()) {
            Some(number) if self.besides == Besides::Nothing => said = code(number),
            Some(number) => {
                let (least, greatest, are_codes) = self.numbers.unwrap_or((number, number, true));
                let are_codes = are_codes && code(number).is_some();
                self.numbers = Some((least.min(number), greatest.max(number), are_codes));
                self.has_zero |= number == 0;
                self.has_success = true;
                return;
            }
            None => {}
        }
        self.has_yes |= said == Some(Said::Yes);
        self.has_success |= said <= Some(Said::Yes);
        if said.is_none() && self.unknown.len() <= WORDS_MAX && value.as_seq().is_none() {
            self.unknown.push(answer);
        }
        self.said.insert(answer, said);
    }

    /// How an operation ended that got this answer; `None` if the answer is data.
    pub fn outcome(&self, answer: Cell) -> Option<Kind> {
        let is_flag = matches!(self.besides, Besides::Token | Besides::Found);
        if answer.is_nothing() {
            return Some(
                match self.besides != Besides::Anything && self.has_success {
                    true => Kind::Info,
                    false => Kind::Ok,
                },
            );
        }
        match (self.said.get(&answer), answer.as_int()) {
            (Some(None), _) => self.has_yes.then_some(Kind::Info),
            (Some(Some(Said::Data)), _) | (None, None) => None,
            (Some(Some(said)), _) => Some(said.outcome()),
            (None, Some(number)) => match (self.numbers?, number) {
                ((.., true), _) => code(number).map(Said::outcome),
                ((0 | 1, 1, _), 0) if is_flag => Some(Kind::Fail),
                ((0 | 1, 1, _), _) | ((..0, 0, _), 0) if is_flag => Some(Kind::Ok),
                _ => self.is_unclear(number).then_some(Kind::Info),
            },
        }
    }

    /// Whether a number may mean both yes and no.
    fn is_unclear(&self, number: i64) -> bool {
        let (least, greatest, _) = self.numbers.unwrap_or_default();
        match (self.besides, number) {
            (Besides::Nothing | Besides::Anything, _) | (_, 1..) => false,
            (Besides::Found, _) => greatest <= 1,
            (Besides::Token, _) => number < 0 || least == 0,
        }
    }

    /// Whether several answers occur, of which it is not known which mean success.
    pub fn is_undecided(&self) -> bool {
        !self.has_yes && self.unknown.len() > 1
    }

    /// What was taken for granted about these answers, and how to say otherwise.
    pub fn note(&self, of: &str, transcript: &Transcript) -> Option<String> {
        let shown = |answer: Cell| transcript.cells.value(answer);
        let (least, greatest, _) = self.numbers.unwrap_or((1, 1, false));
        let numbers = [Some(least), self.has_zero.then_some(0)];
        let numbers = numbers.into_iter().flatten().filter_map(Cell::int);
        let mut answers = self.unknown.iter().copied().chain(numbers);
        if let Some(open) = answers.find(|answer| self.outcome(*answer) == Some(Kind::Info)) {
            let (open, word) = (shown(open), shown(open).words());
            let [ok, fail] = ["ok", "fail"].map(|meaning| option("answer", meaning, &word));
            return Some(format!(
                "{of} {open} was taken to leave open whether the operation took effect; if it tells, say {ok} or {fail}"
            ));
        }
        let [first, second] = match self.unknown[..] {
            _ if self.besides == Besides::Found => return None,
            [] if self.besides == Besides::Anything && (least, greatest) == (0, 1) => {
                [Value::from(1), Value::from(0)]
            }
            [first, second, ..]
                if self.unknown.len() <= WORDS_MAX || self.besides == Besides::Nothing =>
            {
                [first, second].map(shown)
            }
            _ => return None,
        };
        let fail = option("answer", "fail", &second.words());
        Some(format!(
            "{of} {first} and {second} were both taken for success; if one is a refusal, say so, as in {fail}"
        ))
    }
}
