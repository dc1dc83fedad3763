//! Infers outcomes from the responses to one function, such as `cas`, or from the values of one
//! status field. The code and the command line call a response an *answer*.
//!
//! An unrecognized response makes the operation indeterminate, and is reported to the user. An
//! indeterminate operation may or may not have taken effect, so any violation that is still found
//! holds whatever the response means.

use foldhash::HashMap;

use crate::edn::{Cell, Value};
use crate::external::reader::answer::{
    AnswerKind, OutcomeSignal, classify_http_status, is_word, mentioned_outcome,
};
use crate::external::reader::cli_option::{CliOption, format_answer_option, option};
use crate::external::reader::{Field, Transcript};
use crate::history::Kind;

/// The maximum number of distinct status words. If a function returns more distinct words, they are
/// treated as data, such as tokens.
const MAX_STATUS_WORDS: usize = 4;

/// The data that the responses to a function may contain, besides success and failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Payload {
    /// No data, because the responses come from a status field.
    StatusOnly,
    /// The token of a lock.
    Token,
    /// The value that a compare-and-set found.
    CasValue,
    /// Anything, such as the version of a value or the length of a queue.
    Any,
}

/// The interpretation of one response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Interpretation {
    /// The user declared this meaning.
    Declared(AnswerKind),
    /// The response is a known word or code.
    Known(AnswerKind),
    /// The response is unrecognized, and looks like a status message.
    Message,
    /// The response is unrecognized, and contains no digits. It may be a status word or data.
    Word,
    /// The response is unrecognized, and looks like an identifier or a record.
    Data,
}

/// Collects and classifies all responses to one function, or all values of one status field.
#[derive(Clone, Debug)]
pub(crate) struct ResponseClassifier {
    /// The name of the function or the field.
    scope: String,
    payload: Payload,
    /// The interpretation of each response. A `nil` or a number that cannot be interpreted on its
    /// own is recorded in `has_nil` or `numeric_range` instead.
    interpretations: HashMap<Cell, Interpretation>,
    /// The keys of `interpretations`, in order of first appearance.
    distinct_responses: Vec<Cell>,
    /// The number of distinct unknown responses.
    unknown_count: usize,
    has_success_word: bool,
    /// Whether any response other than `nil` may mean success. `expect_confirmation` also sets
    /// this.
    may_have_explicit_success: bool,
    has_zero: bool,
    has_nil: bool,
    /// The smallest and the largest numeric response, and whether all numeric responses are HTTP
    /// status codes.
    numeric_range: Option<(i64, i64, bool)>,
}

impl ResponseClassifier {
    pub fn new(scope: &str, payload: Payload) -> ResponseClassifier {
        ResponseClassifier {
            scope: scope.to_owned(),
            payload,
            interpretations: HashMap::default(),
            distinct_responses: Vec::new(),
            unknown_count: 0,
            has_success_word: false,
            may_have_explicit_success: false,
            has_zero: false,
            has_nil: false,
            numeric_range: None,
        }
    }

    /// Records a response that echoes the argument, which is how Jepsen's clients report success.
    pub fn record_echo(&mut self) {
        self.may_have_explicit_success = true;
    }

    /// Returns whether any response is a word for success, such as `OK`.
    pub fn has_success_word(&self) -> bool {
        self.has_success_word
    }

    /// Records that other functions confirm success explicitly, for example with `OK`. This
    /// function would presumably do the same, so a `nil` response to it may be a rejection.
    pub fn expect_confirmation(&mut self) {
        self.may_have_explicit_success = true;
    }

    /// Records a response.
    pub fn record(&mut self, answer: Cell, transcript: &Transcript) {
        let answer = answer.or(Cell::NIL);
        if self.interpretations.contains_key(&answer) {
            return;
        }
        let value = transcript.cells.value(answer);
        let declared_kind = transcript.dialect.declared_answer_kind(&self.scope, &value);
        let known_interpretation = declared_kind.map(Interpretation::Declared).or_else(|| {
            transcript
                .answer_kind_in(&self.scope, &value)
                .map(Interpretation::Known)
        });
        let interpretation = match (known_interpretation, answer.as_int()) {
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
            (_, Some(number)) if self.payload == Payload::StatusOnly => {
                classify_http_status(number).map_or(Interpretation::Message, Interpretation::Known)
            }
            (_, Some(number)) => return self.record_number(number),
            _ if self.payload == Payload::StatusOnly => {
                let number = value.as_str().and_then(|text| text.parse().ok());
                number
                    .and_then(classify_http_status)
                    .map_or(Interpretation::Message, Interpretation::Known)
            }
            _ if self.unknown_false_flag(&value, transcript).is_some() => Interpretation::Message,
            _ => interpret_unknown(&value, transcript),
        };
        match interpretation {
            Interpretation::Declared(answer_kind) | Interpretation::Known(answer_kind) => {
                self.has_success_word |= answer_kind == AnswerKind::Success;
                self.may_have_explicit_success |= answer_kind <= AnswerKind::Success;
            }
            _ => {
                (self.may_have_explicit_success, self.unknown_count) =
                    (true, self.unknown_count + 1)
            }
        }
        self.interpretations.insert(answer, interpretation);
        self.distinct_responses.push(answer);
    }

    fn record_number(&mut self, number: i64) {
        let (min, max, are_codes) = self.numeric_range.unwrap_or((number, number, true));
        let are_codes = are_codes && classify_http_status(number).is_some();
        self.numeric_range = Some((min.min(number), max.max(number), are_codes));
        self.has_zero |= number == 0;
        self.may_have_explicit_success = true;
    }

    /// Returns the outcome of an operation with this response, or `None` if the response is data
    /// and so indicates no outcome.
    pub fn outcome(&self, answer: Cell) -> Option<Kind> {
        match self.meaning(answer.or(Cell::NIL)) {
            Some(AnswerKind::Data) => None,
            Some(answer_kind) => Some(answer_kind.outcome()),
            None => Some(Kind::Info),
        }
    }

    /// Returns the meaning of a response, or `None` if it cannot be inferred.
    pub(super) fn meaning(&self, answer: Cell) -> Option<AnswerKind> {
        let may_be_flag = matches!(self.payload, Payload::Token | Payload::CasValue);
        let Some(interpretation) = self.interpretations.get(&answer) else {
            return match (answer.as_int(), self.numeric_range) {
                // Do not treat `nil` as success if other operations got an explicit confirmation,
                // because `nil` may then be a rejection.
                _ if answer.is_nil_or_absent() => (self.payload == Payload::Any
                    || !self.may_have_explicit_success)
                    .then_some(AnswerKind::Success),
                (Some(number), Some((.., true))) => {
                    classify_http_status(number).or(Some(AnswerKind::Data))
                }
                (Some(number), Some((min, max, _))) if may_be_flag => {
                    self.interpret_numeric_flag(number, min, max)
                }
                _ => Some(AnswerKind::Data),
            };
        };
        match *interpretation {
            Interpretation::Declared(answer_kind) | Interpretation::Known(answer_kind) => {
                Some(answer_kind)
            }
            _ if self.has_success_word => None,
            // If every other status is accounted for, 0 is the usual code for success.
            Interpretation::Message => (answer.as_int() == Some(0) && self.unknown_count == 1)
                .then_some(AnswerKind::Success),
            Interpretation::Word => {
                (self.unknown_count > MAX_STATUS_WORDS).then_some(AnswerKind::Data)
            }
            Interpretation::Data => Some(AnswerKind::Data),
        }
    }

    /// Interprets a numeric response to a lock or a compare-and-set, given the range of all such
    /// responses. The ranges 0 to 1 and -1 to 0 suggest a success flag, and larger numbers are
    /// data. Returns `None` if the number is ambiguous.
    fn interpret_numeric_flag(&self, number: i64, min: i64, max: i64) -> Option<AnswerKind> {
        match (number, min, max) {
            (0, 0, 1) | (-1, -1, 0) => Some(AnswerKind::Failure),
            (1, 0.., 1) | (0, ..0, 0) => Some(AnswerKind::Success),
            (1.., ..) => Some(AnswerKind::Data),
            _ if self.payload == Payload::CasValue => (max > 1).then_some(AnswerKind::Data),
            _ => (number == 0 && min < 0).then_some(AnswerKind::Data),
        }
    }

    /// Returns the distinct responses that may need an option or a hint. Of the numbers in
    /// `numeric_range`, this includes only the smallest, the largest and 0.
    fn responses_to_explain(&self) -> impl Iterator<Item = Cell> {
        let (min, max) = self.numeric_range.map(|(min, max, _)| (min, max)).unzip();
        let numbers = [min, max.filter(|_| max != min), self.has_zero.then_some(0)];
        let numbers = numbers.into_iter().flatten().filter_map(Cell::int);
        self.distinct_responses
            .iter()
            .copied()
            .chain(numbers)
            .chain(self.has_nil.then_some(Cell::NIL))
    }

    /// Returns the command-line options that reproduce the inferred meanings of the responses.
    pub fn cli_options(&self, transcript: &Transcript) -> Vec<CliOption> {
        let options_for_response = |answer: Cell| {
            let value = transcript.cells.value(answer);
            // A map or a list is interpreted part by part.
            if value.as_map().is_some() || value.as_seq().is_some() {
                return transcript.inferred_options_for_response(&self.scope, &value);
            }
            let is_declared = matches!(
                self.interpretations.get(&answer),
                Some(Interpretation::Declared(_))
            );
            let answer_kind = self.meaning(answer).filter(|answer_kind| {
                *answer_kind != AnswerKind::Data && !is_declared && !value.is_nil()
            });
            Vec::from_iter(answer_kind.map(|answer_kind| {
                CliOption::inferred(format_answer_option(&self.scope, answer_kind, &value))
            }))
        };
        self.responses_to_explain()
            .flat_map(options_for_response)
            .collect()
    }

    /// Returns a message that asks the user to define the first unrecognized response, and suggests
    /// options for doing so.
    pub fn unknown_response_hint(
        &self,
        transcript: &Transcript,
        ignores_nil: bool,
    ) -> Option<String> {
        let is_unknown = |answer: &Cell| {
            self.meaning(*answer).is_none() && !(ignores_nil && answer.is_nil_or_absent())
        };
        // If 0 is one of several unknown codes, ask about the other codes first. Once those are
        // defined, 0 is inferred to mean success.
        let answer = self
            .responses_to_explain()
            .filter(is_unknown)
            .min_by_key(|answer| answer.as_int() == Some(0))?;
        let value = transcript.cells.value(answer);
        if let Some(name) = self.unknown_false_flag(&value, transcript) {
            let [success, ignore] =
                ["success", "ignore"].map(|meaning| option("field", meaning, name));
            return Some(format!(
                "if {name:?} in the answer to {} indicates success, use {success}. If not, use {ignore}",
                self.scope
            ));
        }
        let value = unknown_word_in(&value, transcript).unwrap_or(value);
        let location = match self.payload {
            Payload::StatusOnly => format!("in the field {:?}", self.scope),
            _ => format!("as the answer to {}", self.scope),
        };
        // The meaning of `null` or a number can differ between functions, so in those cases limit
        // the suggested options to this function.
        let applies_to_all_functions =
            value.as_name().is_some() || self.payload == Payload::StatusOnly;
        Some(unknown_response_message(
            if applies_to_all_functions {
                ""
            } else {
                &self.scope
            },
            &value,
            &location,
        ))
    }

    /// If the response to a lock or a compare-and-set has an unrecognized field set to `false`,
    /// returns the field's name.
    fn unknown_false_flag<'v>(
        &self,
        answer: &'v Value,
        transcript: &Transcript,
    ) -> Option<&'v str> {
        let map = answer
            .as_map()
            .filter(|_| matches!(self.payload, Payload::Token | Payload::CasValue))?;
        let flags = map
            .iter()
            .filter(|(_, value)| **value == Value::Bool(false));
        let mut names = flags.filter_map(|(name, _)| name.as_name());
        names.find(|name| transcript.meaning_of_field(name) == Field::Other)
    }

    /// Returns a note about the first unrecognized error in a response. Such an error makes the
    /// operation indeterminate.
    pub fn error_note(&self, transcript: &Transcript) -> Option<String> {
        self.distinct_responses.iter().find_map(|answer| {
            let answer = transcript.cells.value(*answer);
            let error = OutcomeSignal::unknown_error(signals_in(&answer, transcript)?)?;
            Some(error_note(&error))
        })
    }

    /// Returns a note for the user if `nil` or 0 was interpreted as success, although it may mean a
    /// rejection.
    pub fn assumed_success_note(&self) -> Option<String> {
        let answer = match (self.payload, self.numeric_range) {
            (Payload::CasValue, _)
                if self.has_nil
                    && !self.may_have_explicit_success
                    && self.distinct_responses.is_empty() =>
            {
                "null"
            }
            (Payload::Any, Some((0, 1, _))) if self.unknown_count == 0 => "0",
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
pub(super) fn unknown_response_message(scope: &str, answer: &Value, location: &str) -> String {
    let [ok, fail, info] = [
        AnswerKind::Success,
        AnswerKind::Failure,
        AnswerKind::Indeterminate,
    ]
    .map(|answer_kind| format_answer_option(scope, answer_kind, answer));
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
        format_answer_option("", AnswerKind::Failure, error)
    )
}

/// If the response is a map, returns an unrecognized status, flag or error on which the outcome
/// depends.
fn unknown_word_in(answer: &Value, transcript: &Transcript) -> Option<Value> {
    OutcomeSignal::unknown_word(signals_in(answer, transcript)?)
}

/// Returns each field of a map that is evidence about the outcome, as a pair of that evidence and
/// the field's value. Returns `None` if the response is not a map.
fn signals_in(
    answer: &Value,
    transcript: &Transcript,
) -> Option<impl Iterator<Item = (OutcomeSignal, Value)> + Clone> {
    let signals = answer.as_map()?.iter().filter_map(|(name, value)| {
        let name = name.as_name()?;
        let field = transcript.meaning_of_field(name);
        let unknown = (field == Field::Status && value.as_name().is_some())
            .then_some(OutcomeSignal::UnknownFlag);
        Some((
            transcript.signal(name, field, value).or(unknown)?,
            value.clone(),
        ))
    });
    Some(signals)
}

fn interpret_unknown(answer: &Value, transcript: &Transcript) -> Interpretation {
    let mut fields = answer.as_map().into_iter().flatten();
    let is_status = |name: &str| transcript.meaning_of_field(name) == Field::Status;
    let has_status = fields.any(|(name, _)| name.as_name().is_some_and(is_status));
    match answer.as_name() {
        _ if has_status => Interpretation::Message,
        Some(text) if mentioned_outcome(text).is_some() => Interpretation::Message,
        Some(text) if is_word(text) => Interpretation::Word,
        _ => Interpretation::Data,
    }
}
