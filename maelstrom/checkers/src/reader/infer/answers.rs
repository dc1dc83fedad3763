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

impl Payload {
    /// Returns whether a number or a boolean in the response may be a success flag.
    fn may_be_flag(self) -> bool {
        matches!(self, Payload::Token | Payload::CasValue)
    }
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

/// A summary of the numeric responses.
#[derive(Clone, Copy, Debug)]
struct NumericRange {
    min: i64,
    max: i64,
    /// Whether every number is an HTTP status code.
    are_http_codes: bool,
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
    numeric_range: Option<NumericRange>,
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
        let interpretation = if let Some(interpretation) = self.recognize(&value, transcript) {
            interpretation
        } else if value.is_nil() {
            self.has_nil = true;
            return;
        } else if self.payload == Payload::StatusOnly {
            let code = answer.as_int().or_else(|| value.as_str()?.parse().ok());
            code.and_then(classify_http_status)
                .map_or(Interpretation::StatusMessage, Interpretation::Known)
        } else if let Some(number) = answer.as_int() {
            self.record_number(number);
            return;
        } else if self.unrecognized_false_field(&value, transcript).is_some() {
            Interpretation::StatusMessage
        } else {
            interpret_unrecognized(&value, transcript)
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

    /// Interprets a response that the user declared, or that consists of known words. Returns
    /// `None` for any other response.
    fn recognize(&self, answer: &Value, transcript: &Transcript) -> Option<Interpretation> {
        if let Some(answer_kind) = transcript.dialect.declared_answer_kind(&self.scope, answer) {
            return Some(Interpretation::Declared(answer_kind));
        }
        let answer_kind = transcript.answer_kind_in(&self.scope, answer)?;
        if unknown_word_in(answer, transcript).is_some() {
            Some(Interpretation::StatusMessage)
        } else {
            Some(Interpretation::Known(answer_kind))
        }
    }

    fn record_number(&mut self, number: i64) {
        let range = self.numeric_range.get_or_insert(NumericRange {
            min: number,
            max: number,
            are_http_codes: true,
        });
        range.min = range.min.min(number);
        range.max = range.max.max(number);
        range.are_http_codes &= classify_http_status(number).is_some();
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
        let Some(interpretation) = self.interpretations.get(&answer) else {
            return if answer.is_nil_or_absent() {
                self.meaning_of_nil()
            } else if let Some(number) = answer.as_int() {
                self.meaning_of_number(number)
            } else {
                Some(AnswerKind::Data)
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

    /// `nil` means success in two cases: the response may carry any data, or the function never
    /// confirms success explicitly. Otherwise `nil` may be a rejection, and this returns `None`.
    fn meaning_of_nil(&self) -> Option<AnswerKind> {
        let is_success = self.payload == Payload::Any || !self.may_have_explicit_success;
        is_success.then_some(AnswerKind::Success)
    }

    /// Interprets a number in light of the other numeric responses. Returns `None` if the number is
    /// ambiguous.
    fn meaning_of_number(&self, number: i64) -> Option<AnswerKind> {
        let Some(range) = self.numeric_range else {
            return Some(AnswerKind::Data);
        };
        if range.are_http_codes {
            Some(classify_http_status(number).unwrap_or(AnswerKind::Data))
        } else if self.payload.may_be_flag() {
            self.interpret_numeric_flag(number, range)
        } else {
            Some(AnswerKind::Data)
        }
    }

    /// Interprets a numeric response to a lock operation or a compare-and-set.
    ///
    /// If the only numbers are 0 and 1, or -1 and 0, the response is probably a success flag. The
    /// larger number then means success. Other positive numbers are data. Returns `None` if the
    /// number is ambiguous.
    fn interpret_numeric_flag(&self, number: i64, range: NumericRange) -> Option<AnswerKind> {
        let NumericRange { min, max, .. } = range;
        let looks_like_boolean = min >= 0 && max == 1;
        let looks_like_return_code = min < 0 && max == 0;
        if looks_like_boolean || looks_like_return_code {
            if number == max {
                return Some(AnswerKind::Success);
            }
            let has_two_values = min == max - 1;
            if has_two_values && number == min {
                return Some(AnswerKind::Failure);
            }
        }
        if number > 0 {
            return Some(AnswerKind::Data);
        }
        let is_data = if self.payload == Payload::CasValue {
            max > 1
        } else {
            number == 0 && min < 0
        };
        is_data.then_some(AnswerKind::Data)
    }

    /// Returns the distinct responses that `cli_options` and `unknown_response_hint` examine.
    /// `numeric_range` contributes at most three numbers: its minimum, its maximum, and 0 if 0 was
    /// among the responses.
    fn responses_to_explain(&self) -> Vec<Cell> {
        let mut responses = self.distinct_responses.clone();
        if let Some(NumericRange { min, max, .. }) = self.numeric_range {
            let mut numbers = vec![min];
            if max != min {
                numbers.push(max);
            }
            if self.has_zero {
                numbers.push(0);
            }
            responses.extend(numbers.into_iter().filter_map(Cell::int));
        }
        if self.has_nil {
            responses.push(Cell::NIL);
        }
        responses
    }

    /// Returns the command-line options that would declare the inferred meanings explicitly.
    pub fn cli_options(&self, transcript: &Transcript) -> Vec<CliOption> {
        let mut options = Vec::new();
        for answer in self.responses_to_explain() {
            let value = transcript.cells.value(answer);
            // The options for a map or a list describe the words and field names inside it.
            if value.as_map().is_some() || value.as_seq().is_some() {
                options.extend(transcript.inferred_options_for_response(&self.scope, &value));
                continue;
            }
            let is_declared = matches!(
                self.interpretations.get(&answer),
                Some(Interpretation::Declared(_))
            );
            if is_declared || value.is_nil() {
                continue;
            }
            if let Some(answer_kind) = self.meaning(answer)
                && answer_kind != AnswerKind::Data
            {
                let option = format_answer_option(&self.scope, answer_kind, &value);
                options.push(CliOption::inferred(option));
            }
        }
        options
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
            .into_iter()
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
        let scope = if applies_to_all_functions {
            ""
        } else {
            &self.scope
        };
        Some(unknown_response_message(scope, &value, &location))
    }

    /// Returns the name of an unrecognized field whose value is `false`. Such a field may be a
    /// success flag. Always returns `None` for functions other than lock operations and
    /// compare-and-set.
    fn unrecognized_false_field<'v>(
        &self,
        answer: &'v Value,
        transcript: &Transcript,
    ) -> Option<&'v str> {
        if !self.payload.may_be_flag() {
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
        let is_always_nil =
            self.has_nil && !self.may_have_explicit_success && self.distinct_responses.is_empty();
        let has_zero_and_one = matches!(
            self.numeric_range,
            Some(NumericRange { min: 0, max: 1, .. })
        );
        let answer = match self.payload {
            Payload::CasValue if is_always_nil => "null",
            Payload::Any if has_zero_and_one && self.unknown_count == 0 => "0",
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
        let is_status_word = field == Field::Status && value.as_name().is_some();
        let signal = match transcript.signal_from_field(name, field, value) {
            Some(signal) => signal,
            None if is_status_word => OutcomeSignal::UnknownFlagOrStatus,
            None => return None,
        };
        Some((signal, value.clone()))
    });
    Some(signals)
}

fn interpret_unrecognized(answer: &Value, transcript: &Transcript) -> Interpretation {
    let mut fields = answer.as_map().into_iter().flatten();
    let is_status = |name: &str| transcript.meaning_of_field(name) == Field::Status;
    let has_status = fields.any(|(name, _)| name.as_name().is_some_and(is_status));
    if has_status {
        return Interpretation::StatusMessage;
    }
    match answer.as_name() {
        Some(text) if mentioned_outcome(text).is_some() => Interpretation::StatusMessage,
        Some(text) if is_word(text) => Interpretation::Word,
        _ => Interpretation::Data,
    }
}
