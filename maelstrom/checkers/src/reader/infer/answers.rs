//! Infers the outcomes of operations (success, failure or indeterminate) from their responses. The
//! code and the command line also call a response an *answer*.
//!
//! Each `ResponseClassifier` examines one set of responses. The set may be all responses to one
//! *function* (a kind of operation, such as `cas`). It may also be all values of one *status field*
//! (a field that reports the operation's outcome).
//!
//! An unrecognized response makes the operation indeterminate, and is reported to the user. This is
//! safe, because the checker considers both cases: the operation took effect, or it did not. If the
//! checker still finds a violation, that violation is real, whatever the response means.

use foldhash::HashMap;

use crate::edn::{Cell, Value};
use crate::history::Kind;
use crate::reader::answer::{
    AnswerKind, OutcomeSignal, classify_http_status, is_word, mentioned_outcome,
};
use crate::reader::cli_option::{CliOption, format_answer_option, format_option};
use crate::reader::{Field, Transcript};

/// The maximum number of distinct unrecognized words that can plausibly be statuses. If a function
/// returns more distinct words, they are treated as data (for example, as lock tokens).
const MAX_STATUS_WORDS: usize = 4;

/// The kind of data that a response may carry, in addition to signaling success or failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Payload {
    /// No data, because the responses come from a status field.
    StatusOnly,
    /// The token of a lock.
    Token,
    /// The value that a compare-and-set found in the register.
    CasValue,
    /// Anything, such as the version of a value or the length of a queue.
    Any,
}

/// What one response appears to mean when it is examined on its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Interpretation {
    /// The user declared the response's meaning with `--answer`.
    Declared(AnswerKind),
    /// The response is a known word or code.
    Known(AnswerKind),
    /// The response is unrecognized, and looks like a status message.
    StatusMessage,
    /// The response is an unrecognized *word*, meaning text without digits. It may be a status or
    /// data.
    Word,
    /// The response is unrecognized, and looks like an identifier or a record.
    Data,
}

/// Collects and classifies all responses to one function, or all values of one status field.
#[derive(Clone, Debug)]
pub struct ResponseClassifier {
    /// The name of the function or the field.
    scope: String,
    payload: Payload,
    /// The interpretation of each response. A `Cell` is a compact handle to a value. The meaning of
    /// `nil` or of a number usually depends on the other responses. In that case, the response is
    /// not in this map, and is recorded in `has_nil` or `numeric_range` instead.
    interpretations: HashMap<Cell, Interpretation>,
    /// The keys of `interpretations`, in order of first appearance.
    distinct_responses: Vec<Cell>,
    /// The number of unrecognized responses in `interpretations`.
    unknown_count: usize,
    has_success_word: bool,
    /// Whether success may be reported explicitly, that is, with a response other than `nil`. This
    /// flag is set by any response that could mean success, and by `expect_explicit_success`.
    may_have_explicit_success: bool,
    has_zero: bool,
    has_nil: bool,
    /// A summary of the numeric responses, as `(min, max, are_http_codes)`. `are_http_codes` is
    /// true if every number is an HTTP status code.
    numeric_range: Option<(i64, i64, bool)>,
}

impl ResponseClassifier {
    /// Creates a classifier that has seen no response yet.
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

    /// Records that a response echoed the operation's argument. Jepsen's clients report success in
    /// this way.
    pub fn record_echo(&mut self) {
        self.may_have_explicit_success = true;
    }

    /// Returns whether any response is a word for success, such as `OK`.
    pub fn has_success_word(&self) -> bool {
        self.has_success_word
    }

    /// Records that other functions confirm success explicitly, for example with `OK`. The function
    /// being classified presumably does too. A `nil` response may therefore mean a rejection.
    pub fn expect_explicit_success(&mut self) {
        self.may_have_explicit_success = true;
    }

    /// Records a response. `transcript` is the parsed history file.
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
                Interpretation::StatusMessage
            }
            (Some(interpretation), _) => interpretation,
            _ if value.is_nil() => {
                self.has_nil = true;
                return;
            }
            (_, Some(number)) if self.payload == Payload::StatusOnly => {
                classify_http_status(number)
                    .map_or(Interpretation::StatusMessage, Interpretation::Known)
            }
            (_, Some(number)) => return self.record_number(number),
            _ if self.payload == Payload::StatusOnly => {
                let number = value.as_str().and_then(|text| text.parse().ok());
                number
                    .and_then(classify_http_status)
                    .map_or(Interpretation::StatusMessage, Interpretation::Known)
            }
            _ if self.unrecognized_false_field(&value, transcript).is_some() => {
                Interpretation::StatusMessage
            }
            _ => interpret_unrecognized(&value, transcript),
        };
        match interpretation {
            Interpretation::Declared(answer_kind) | Interpretation::Known(answer_kind) => {
                self.has_success_word |= answer_kind == AnswerKind::Success;
                // `<= Success` selects the two kinds that can mean success: `Data` and `Success`.
                self.may_have_explicit_success |= answer_kind <= AnswerKind::Success;
            }
            _ => {
                self.may_have_explicit_success = true;
                self.unknown_count += 1;
            }
        }
        self.interpretations.insert(answer, interpretation);
        self.distinct_responses.push(answer);
    }

    fn record_number(&mut self, number: i64) {
        let (min, max, are_http_codes) = self.numeric_range.unwrap_or((number, number, true));
        let are_http_codes = are_http_codes && classify_http_status(number).is_some();
        self.numeric_range = Some((min.min(number), max.max(number), are_http_codes));
        self.has_zero |= number == 0;
        self.may_have_explicit_success = true;
    }

    /// Returns the outcome that a response indicates. Returns `None` if the response is plain data,
    /// which indicates no outcome.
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
                // `nil` means success in two cases: the response may carry any data, or the
                // function never confirms success explicitly. Otherwise `nil` may be a rejection.
                _ if answer.is_nil_or_absent() => (self.payload == Payload::Any
                    || !self.may_have_explicit_success)
                    .then_some(AnswerKind::Success),
                // All numeric responses are HTTP status codes.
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
            // Success is reported with a known word, so this unrecognized response may be a
            // rejection.
            _ if self.has_success_word => None,
            // 0 is the usual code for success. Assume that meaning if 0 is the only unrecognized
            // status.
            Interpretation::StatusMessage => (answer.as_int() == Some(0)
                && self.unknown_count == 1)
                .then_some(AnswerKind::Success),
            Interpretation::Word => {
                (self.unknown_count > MAX_STATUS_WORDS).then_some(AnswerKind::Data)
            }
            Interpretation::Data => Some(AnswerKind::Data),
        }
    }

    /// Interprets a numeric response to a lock operation or a compare-and-set. `min` and `max` are
    /// the smallest and the largest of all numeric responses.
    ///
    /// If the only numbers are 0 and 1, or -1 and 0, the response is probably a success flag. The
    /// larger number then means success. Other positive numbers are data. Returns `None` if the
    /// number is ambiguous.
    fn interpret_numeric_flag(&self, number: i64, min: i64, max: i64) -> Option<AnswerKind> {
        match (number, min, max) {
            (0, 0, 1) | (-1, -1, 0) => Some(AnswerKind::Failure),
            (1, 0.., 1) | (0, ..0, 0) => Some(AnswerKind::Success),
            (1.., ..) => Some(AnswerKind::Data),
            _ if self.payload == Payload::CasValue => (max > 1).then_some(AnswerKind::Data),
            _ => (number == 0 && min < 0).then_some(AnswerKind::Data),
        }
    }

    /// Returns the distinct responses that `cli_options` and `unknown_response_hint` examine.
    /// `numeric_range` contributes at most three numbers: its minimum, its maximum, and 0 if 0 was
    /// among the responses.
    fn responses_to_explain(&self) -> impl Iterator<Item = Cell> {
        let (min, max) = self.numeric_range.map(|(min, max, _)| (min, max)).unzip();
        let distinct_max = if max == min { None } else { max };
        let numbers = [min, distinct_max, self.has_zero.then_some(0)]
            .into_iter()
            .flatten()
            .filter_map(Cell::int);
        self.distinct_responses
            .iter()
            .copied()
            .chain(numbers)
            .chain(self.has_nil.then_some(Cell::NIL))
    }

    /// Returns the command-line options that would declare the inferred meanings explicitly.
    pub fn cli_options(&self, transcript: &Transcript) -> Vec<CliOption> {
        let options_for_response = |answer: Cell| {
            let value = transcript.cells.value(answer);
            // The options for a map or a list describe the words and field names inside it.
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

    /// Returns a message that asks the user what the first unrecognized response means. The message
    /// suggests options that declare the meaning. If `nil_is_known` is true, the message never asks
    /// about `nil`.
    pub fn unknown_response_hint(
        &self,
        transcript: &Transcript,
        nil_is_known: bool,
    ) -> Option<String> {
        let is_unknown = |answer: &Cell| {
            self.meaning(*answer).is_none() && !(nil_is_known && answer.is_nil_or_absent())
        };
        // If 0 is one of several unknown codes, ask about the other codes first. Once the user has
        // declared what they mean, 0 is inferred to mean success.
        let answer = self
            .responses_to_explain()
            .filter(is_unknown)
            .min_by_key(|answer| answer.as_int() == Some(0))?;
        let value = transcript.cells.value(answer);
        if let Some(name) = self.unrecognized_false_field(&value, transcript) {
            let [success, ignore] =
                ["success", "ignore"].map(|meaning| format_option("field", meaning, name));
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
        // The meaning of `null` or a number can differ between functions, so the suggested options
        // for such a response apply only to this classifier's function.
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

    /// Returns the name of an unrecognized field whose value is `false`. Such a field may be a
    /// success flag. Always returns `None` for functions other than lock operations and
    /// compare-and-set.
    fn unrecognized_false_field<'v>(
        &self,
        answer: &'v Value,
        transcript: &Transcript,
    ) -> Option<&'v str> {
        if !matches!(self.payload, Payload::Token | Payload::CasValue) {
            return None;
        }
        answer
            .as_map()?
            .iter()
            .filter(|(_, value)| **value == Value::Bool(false))
            .filter_map(|(name, _)| name.as_name())
            .find(|name| transcript.meaning_of_field(name) == Field::Other)
    }

    /// Returns a note about the first unrecognized error in a response. Such an error makes the
    /// operation indeterminate.
    pub fn error_note(&self, transcript: &Transcript) -> Option<String> {
        self.distinct_responses.iter().find_map(|answer| {
            let answer = transcript.cells.value(*answer);
            let error = OutcomeSignal::first_unrecognized_error(signals_in(&answer, transcript)?)?;
            Some(error_note(&error))
        })
    }

    /// Returns a note for the user if `nil` or 0 was assumed to mean success. The note explains
    /// that the response could also be a rejection.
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

/// Returns a message that asks what a response means. `location` describes where the response
/// appears. The suggested options apply only to the function `scope`, or to all functions if
/// `scope` is empty.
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

/// Returns a note for the user about an unrecognized error. The note explains that the operation is
/// indeterminate, and names the option that marks the error as a rejection.
pub(super) fn error_note(error: &Value) -> String {
    format!(
        "the error {} is not known, so its operation may have taken effect; if it is a refusal, use {}",
        error.to_json(),
        format_answer_option("", AnswerKind::Failure, error)
    )
}

/// Returns the first unrecognized word on which the outcome depends. The word is the value of a
/// status, flag or error field. Returns `None` if there is no such word, or if the response is not
/// a map.
fn unknown_word_in(answer: &Value, transcript: &Transcript) -> Option<Value> {
    OutcomeSignal::first_word_needing_user_input(signals_in(answer, transcript)?)
}

/// Finds the response's fields that say something about the outcome. Returns what each field
/// signals, together with its value. Returns `None` if the response is not a map.
fn signals_in(
    answer: &Value,
    transcript: &Transcript,
) -> Option<impl Iterator<Item = (OutcomeSignal, Value)> + Clone> {
    let signals = answer.as_map()?.iter().filter_map(|(name, value)| {
        let name = name.as_name()?;
        let field = transcript.meaning_of_field(name);
        let unknown = (field == Field::Status && value.as_name().is_some())
            .then_some(OutcomeSignal::UnknownFlagOrStatus);
        Some((
            transcript
                .signal_from_field(name, field, value)
                .or(unknown)?,
            value.clone(),
        ))
    });
    Some(signals)
}

fn interpret_unrecognized(answer: &Value, transcript: &Transcript) -> Interpretation {
    let mut fields = answer.as_map().into_iter().flatten();
    let is_status = |name: &str| transcript.meaning_of_field(name) == Field::Status;
    let has_status = fields.any(|(name, _)| name.as_name().is_some_and(is_status));
    match answer.as_name() {
        _ if has_status => Interpretation::StatusMessage,
        Some(text) if mentioned_outcome(text).is_some() => Interpretation::StatusMessage,
        Some(text) if is_word(text) => Interpretation::Word,
        _ => Interpretation::Data,
    }
}
