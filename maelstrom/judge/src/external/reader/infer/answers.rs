//! Infers outcomes from the responses to one function, such as `cas`, or from the values of one
//! status field.
//!
//! An unrecognized response makes the operation indeterminate, and is reported to the user. An
//! indeterminate operation may or may not have taken effect, so any violation that is still found
//! holds whatever the response means.

use foldhash::HashMap;

use crate::edn::{Cell, Value};
use crate::external::reader::answer::{AnswerKind, Signal, code, is_word, mentions_outcome};
use crate::external::reader::choice::{Choice, option, scoped_answer};
use crate::external::reader::{Field, Transcript};
use crate::history::Kind;

/// The maximum number of distinct status words. If a function returns more distinct words, they are
/// treated as data, such as tokens.
const WORDS_MAX: usize = 4;

/// The data that the responses to a function may contain, besides success and failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Payload {
    /// No data, because the responses come from a status field.
    Nothing,
    /// The token of a lock.
    Token,
    /// The value that a compare-and-set found.
    Found,
    /// Anything, such as the version of a value or the length of a queue.
    Anything,
}

/// The interpretation of one response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Interpretation {
    /// The user declared this meaning.
    Given(AnswerKind),
    /// The response is a known word or code.
    Known(AnswerKind),
    /// The response is unrecognized, and looks like a status message.
    Message,
    /// The response is unrecognized, and contains no digits.
    Word,
    /// The response is unrecognized, and looks like an identifier or a record.
    Data,
}

/// All responses to one function, or all values of one status field.
#[derive(Clone, Debug)]
pub(crate) struct Answers {
    /// The name of the function or the field.
    scope: String,
    payload: Payload,
    /// The interpretation of each response, except for `nil` and for numbers that may be data.
    interpretations: HashMap<Cell, Interpretation>,
    /// The keys of `interpretations`, in order of first appearance.
    order: Vec<Cell>,
    /// The number of distinct unknown responses.
    unknown: usize,
    has_yes: bool,
    /// Whether any response may mean success.
    has_success: bool,
    has_zero: bool,
    has_nil: bool,
    /// The smallest and the largest numeric response, and whether all numeric responses are status
    /// codes.
    numbers: Option<(i64, i64, bool)>,
}

impl Answers {
    pub fn new(scope: &str, payload: Payload) -> Answers {
        Answers {
            scope: scope.to_owned(),
            payload,
            interpretations: HashMap::default(),
            order: Vec::new(),
            unknown: 0,
            has_yes: false,
            has_success: false,
            has_zero: false,
            has_nil: false,
            numbers: None,
        }
    }

    /// Records a response that echoes the argument, which is how Jepsen's clients report success.
    pub fn add_echo(&mut self) {
        self.has_success = true;
    }

    /// Returns whether any response is a word for success, such as `OK`.
    pub fn has_yes(&self) -> bool {
        self.has_yes
    }

    /// Records that other functions confirm success explicitly. A `nil` response to this function
    /// may then be a rejection.
    pub fn expect_confirmation(&mut self) {
        self.has_success = true;
    }

    /// Records a response.
    pub fn add(&mut self, answer: Cell, transcript: &Transcript) {
        let answer = answer.or(Cell::NIL);
        if self.interpretations.contains_key(&answer) {
            return;
        }
        let value = transcript.cells.value(answer);
        let declared_kind = transcript.dialect.answer_in(&self.scope, &value);
        let known = declared_kind.map(Interpretation::Given).or_else(|| {
            transcript
                .answer_kind_in(&self.scope, &value)
                .map(Interpretation::Known)
        });
        let interpretation = match (known, answer.as_int()) {
            (Some(Interpretation::Known(_)), _)
                if unknown_word_in(&value, transcript).is_some() =>
            {
                Interpretation::Message
            }
            (Some(interpretation), _) => interpretation,
            _ if value.is_nil() => {
                self.has_nil = true;
                return;
            }
            (_, Some(number)) if self.payload == Payload::Nothing => {
                code(number).map_or(Interpretation::Message, Interpretation::Known)
            }
            (_, Some(number)) => return self.add_number(number),
            _ if self.payload == Payload::Nothing => {
                let number = value.as_str().and_then(|text| text.parse().ok());
                number
                    .and_then(code)
                    .map_or(Interpretation::Message, Interpretation::Known)
            }
            _ if self.unknown_flag(&value, transcript).is_some() => Interpretation::Message,
            _ => interpret_unknown(&value, transcript),
        };
        match interpretation {
            Interpretation::Given(answer_kind) | Interpretation::Known(answer_kind) => {
                self.has_yes |= answer_kind == AnswerKind::Yes;
                self.has_success |= answer_kind <= AnswerKind::Yes;
            }
            _ => (self.has_success, self.unknown) = (true, self.unknown + 1),
        }
        self.interpretations.insert(answer, interpretation);
        self.order.push(answer);
    }

    fn add_number(&mut self, number: i64) {
        let (least, greatest, are_codes) = self.numbers.unwrap_or((number, number, true));
        let are_codes = are_codes && code(number).is_some();
        self.numbers = Some((least.min(number), greatest.max(number), are_codes));
        self.has_zero |= number == 0;
        self.has_success = true;
    }

    /// Returns the outcome of an operation with this response, or `None` if the response is data.
    pub fn outcome(&self, answer: Cell) -> Option<Kind> {
        match self.meaning(answer.or(Cell::NIL)) {
            Some(AnswerKind::Data) => None,
            Some(answer_kind) => Some(answer_kind.outcome()),
            None => Some(Kind::Info),
        }
    }

    /// Returns the meaning of a response, or `None` if it cannot be inferred.
    pub(super) fn meaning(&self, answer: Cell) -> Option<AnswerKind> {
        let is_flag = matches!(self.payload, Payload::Token | Payload::Found);
        let Some(interpretation) = self.interpretations.get(&answer) else {
            return match (answer.as_int(), self.numbers) {
                // Do not treat `nil` as success if other operations got an explicit confirmation,
                // because `nil` may then be a rejection.
                _ if answer.is_nothing() => (self.payload == Payload::Anything
                    || !self.has_success)
                    .then_some(AnswerKind::Yes),
                (Some(number), Some((.., true))) => code(number).or(Some(AnswerKind::Data)),
                (Some(number), Some((least, greatest, _))) if is_flag => {
                    self.flag(number, least, greatest)
                }
                _ => Some(AnswerKind::Data),
            };
        };
        match *interpretation {
            Interpretation::Given(answer_kind) | Interpretation::Known(answer_kind) => {
                Some(answer_kind)
            }
            _ if self.has_yes => None,
            // If every other status is accounted for, 0 is the usual code for success.
            Interpretation::Message => {
                (answer.as_int() == Some(0) && self.unknown == 1).then_some(AnswerKind::Yes)
            }
            Interpretation::Word => (self.unknown > WORDS_MAX).then_some(AnswerKind::Data),
            Interpretation::Data => Some(AnswerKind::Data),
        }
    }

    /// Interprets a numeric response to a lock or a compare-and-set, given the range of all such
    /// responses.
    fn flag(&self, number: i64, least: i64, greatest: i64) -> Option<AnswerKind> {
        match (number, least, greatest) {
            (0, 0, 1) | (-1, -1, 0) => Some(AnswerKind::No),
            (1, 0.., 1) | (0, ..0, 0) => Some(AnswerKind::Yes),
            (1.., ..) => Some(AnswerKind::Data),
            _ if self.payload == Payload::Found => (greatest > 1).then_some(AnswerKind::Data),
            _ => (number == 0 && least < 0).then_some(AnswerKind::Data),
        }
    }

    /// Returns the distinct responses, except for numbers that can only be data.
    fn distinct(&self) -> impl Iterator<Item = Cell> {
        let (least, greatest) = self
            .numbers
            .map(|(least, greatest, _)| (least, greatest))
            .unzip();
        let numbers = [
            least,
            greatest.filter(|_| greatest != least),
            self.has_zero.then_some(0),
        ];
        let numbers = numbers.into_iter().flatten().filter_map(Cell::int);
        self.order
            .iter()
            .copied()
            .chain(numbers)
            .chain(self.has_nil.then_some(Cell::NIL))
    }

    /// Returns the command-line options that reproduce the inferred meanings of the responses.
    pub fn choices(&self, transcript: &Transcript) -> Vec<Choice> {
        let choices = |answer: Cell| {
            let value = transcript.cells.value(answer);
            // A map or a list is interpreted part by part.
            if value.as_map().is_some() || value.as_seq().is_some() {
                return transcript.inferred_in(&self.scope, &value);
            }
            let is_given = matches!(
                self.interpretations.get(&answer),
                Some(Interpretation::Given(_))
            );
            let answer_kind = self.meaning(answer).filter(|answer_kind| {
                *answer_kind != AnswerKind::Data && !is_given && !value.is_nil()
            });
            Vec::from_iter(answer_kind.map(|answer_kind| {
                Choice::inferred(scoped_answer(&self.scope, answer_kind, &value))
            }))
        };
        self.distinct().flat_map(choices).collect()
    }

    /// Returns a message that asks the user to define the first unrecognized response, and suggests
    /// options for doing so.
    pub fn unresolved(&self, transcript: &Transcript, ignores_nil: bool) -> Option<String> {
        let is_unknown =
            |it: &Cell| self.meaning(*it).is_none() && !(ignores_nil && it.is_nothing());
        // If 0 is one of several unknown codes, ask about the other codes first.
        let answer = self
            .distinct()
            .filter(is_unknown)
            .min_by_key(|it| it.as_int() == Some(0))?;
        let value = transcript.cells.value(answer);
        if let Some(name) = self.unknown_flag(&value, transcript) {
            let [success, ignore] = ["success", "ignore"].map(|it| option("field", it, name));
            return Some(format!(
                "if {name:?} in the answer to {} indicates success, use {success}. If not, use {ignore}",
                self.scope
            ));
        }
        let value = unknown_word_in(&value, transcript).unwrap_or(value);
        let location = match self.payload {
            Payload::Nothing => format!("in the field {:?}", self.scope),
            _ => format!("as the answer to {}", self.scope),
        };
        // The meaning of `null` or a number can differ between functions, so in those cases limit
        // the suggested options to this function.
        let is_general = value.as_name().is_some() || self.payload == Payload::Nothing;
        Some(ask_for_meaning(
            if is_general { "" } else { &self.scope },
            &value,
            &location,
        ))
    }

    /// If the response to a lock or a compare-and-set has an unrecognized field set to `false`,
    /// returns the field's name.
    fn unknown_flag<'v>(&self, answer: &'v Value, transcript: &Transcript) -> Option<&'v str> {
        let map = answer
            .as_map()
            .filter(|_| matches!(self.payload, Payload::Token | Payload::Found))?;
        let flags = map
            .iter()
            .filter(|(_, value)| **value == Value::Bool(false));
        let mut names = flags.filter_map(|(name, _)| name.as_name());
        names.find(|name| transcript.meaning(name) == Field::Other)
    }

    /// Returns a note about the first unrecognized error in a response. Such an error makes the
    /// operation indeterminate.
    pub fn error_note(&self, transcript: &Transcript) -> Option<String> {
        self.order.iter().find_map(|answer| {
            let answer = transcript.cells.value(*answer);
            let error = Signal::unknown_error(signals_in(&answer, transcript)?)?;
            Some(error_note(&error))
        })
    }

    /// Returns a note if ambiguous responses were interpreted as success.
    pub fn note(&self) -> Option<String> {
        let answer = match (self.payload, self.numbers) {
            (Payload::Found, _) if self.has_nil && !self.has_success && self.order.is_empty() => {
                "null"
            }
            (Payload::Anything, Some((0, 1, _))) if self.unknown == 0 => "0",
            _ => return None,
        };
        Some(format!(
            "the answer {answer} to {} was read as a success; if it is a refusal, use --answer fail={answer}",
            self.scope
        ))
    }
}

/// Returns a message that asks what a response means. `location` describes where the response appears,
/// and `scope` limits the suggested options.
pub(super) fn ask_for_meaning(scope: &str, answer: &Value, location: &str) -> String {
    let [ok, fail, info] = [AnswerKind::Yes, AnswerKind::No, AnswerKind::Open]
        .map(|answer_kind| scoped_answer(scope, answer_kind, answer));
    format!(
        "it is not known what {} means {location}: use {ok} if the operation took effect, {fail} if it did not, or \
         {info} if it may have",
        answer.to_json()
    )
}

/// Returns a note that explains how an unknown error was interpreted, and how to declare it a
/// rejection.
pub(super) fn error_note(error: &Value) -> String {
    format!(
        "the error {} is not known, so its operation may have taken effect; if it is a refusal, use {}",
        error.to_json(),
        scoped_answer("", AnswerKind::No, error)
    )
}

/// If the response is a map, returns an unrecognized status, flag or error on which the outcome
/// depends.
fn unknown_word_in(answer: &Value, transcript: &Transcript) -> Option<Value> {
    Signal::unknown_word(signals_in(answer, transcript)?)
}

/// Returns the signal and the value of each outcome-related field in a map.
fn signals_in(
    answer: &Value,
    transcript: &Transcript,
) -> Option<impl Iterator<Item = (Signal, Value)> + Clone> {
    let signals = answer.as_map()?.iter().filter_map(|(name, value)| {
        let name = name.as_name()?;
        let field = transcript.meaning(name);
        let unknown =
            (field == Field::Status && value.as_name().is_some()).then_some(Signal::UnknownFlag);
        Some((
            transcript.signal(name, field, value).or(unknown)?,
            value.clone(),
        ))
    });
    Some(signals)
}

fn interpret_unknown(answer: &Value, transcript: &Transcript) -> Interpretation {
    let mut fields = answer.as_map().into_iter().flatten();
    let is_status = |name: &str| transcript.meaning(name) == Field::Status;
    let has_status = fields.any(|(name, _)| name.as_name().is_some_and(is_status));
    match answer.as_name() {
        _ if has_status => Interpretation::Message,
        Some(text) if mentions_outcome(text).is_some() => Interpretation::Message,
        Some(text) if is_word(text) => Interpretation::Word,
        _ => Interpretation::Data,
    }
}
