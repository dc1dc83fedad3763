//! Interprets responses that are not plain values.
//!
//! A read may return `{"value": 5}`, `"5"`, `"not found"` or `"timeout"`, and an update may return
//! `"OK"` or `"busy"`. Any of these could also be a stored value. A response is treated as a stored
//! value if some client wrote that same value.

use std::borrow::Cow;

use foldhash::{HashMap, HashSet};

use super::canonical::{OperationSplitter, cas_arguments};
use super::objects::Pairing;
use super::operations::{Function, Role, shortened};
use super::survey::Survey;
use super::wrapping::{field, inferred_names};
use super::{CasReturns, Options};
use crate::edn::{Cell, Value};
use crate::external::reader::{
    AnswerKind, Answers, Choice, Field, Payload, Transcript, mentions_outcome, option,
    scoped_answer, spelling,
};
use crate::history::Kind;

/// The meanings of the responses in a file.
#[derive(Debug)]
pub(super) struct Replies {
    /// The responses to each function that updates an object.
    pub answers: Vec<Answers>,
    /// Maps each query response that is not a plain value to the value that it represents. The
    /// entry is `None` if that value is unknown.
    results: HashMap<Cell, Option<Cell>>,
    /// Whether the file explicitly marks reads that found nothing. Otherwise `nil` may mean that
    /// the client did not record a result.
    pub marks_not_found: bool,
    /// The kind of data that a compare-and-set returns, if known.
    pub cas_returns: Option<CasReturns>,
    /// Whether a `nil` response to a compare-and-set means that the register was empty.
    pub cas_may_return_nil: bool,
    /// The command-line options that reproduce the inferred settings. The list is complete only
    /// under [`Options::strict`].
    pub choices: Vec<Choice>,
    /// A message that asks the user to define the first unrecognized response, and suggests options
    /// for doing so.
    pub unresolved: Option<String>,
}

/// The written values that could be mistaken for status messages.
#[derive(Debug, Default)]
struct WrittenValues {
    /// All written values except positive integers.
    values: HashSet<Cell>,
    has_texts: bool,
    has_lists: bool,
    has_maps: bool,
    /// Whether the user specified that reads return numbers as strings.
    numbers_as_text: bool,
}

/// The meaning of a response to a query.
enum Reply {
    /// A value that was returned in a different form than it was written in, such as `"5"` for `5`.
    Value(Value),
    /// There is no value.
    Nothing,
    /// An error, or an acknowledgment without the value.
    Unknown,
}

impl Replies {
    /// Interprets all responses of a file.
    pub fn of(
        transcript: &mut Cow<'_, Transcript>,
        pairing: &Pairing,
        survey: &Survey,
        options: &Options<'_>,
        notes: &mut Vec<String>,
    ) -> Replies {
        let answers = pairing.functions.iter().map(|function| {
            let payload = match function.role {
                Role::Lock => Payload::Token,
                Role::Cas => Payload::Found,
                _ => Payload::Anything,
            };
            Answers::new(function.name, payload)
        });
        let mut replies = Replies {
            answers: answers.collect(),
            cas_returns: options.cas_returns,
            cas_may_return_nil: false,
            choices: Vec::from_iter(options.cas_returns.map(|it| Choice::standard(it.option()))),
            unresolved: None,
            results: HashMap::default(),
            marks_not_found: transcript.marks_not_found,
        };
        if survey.is_plain && !transcript.dialect.has_answers() {
            return replies;
        }
        let splitter = OperationSplitter { transcript, survey };
        let written = WrittenValues {
            numbers_as_text: options.numbers_as_text,
            ..WrittenValues::of(&splitter, pairing, &options.initial)
        };
        let is_declared = |answer| {
            let answer = transcript.cells.value(answer);
            transcript.dialect.answer_in("cas", &answer).is_some()
        };
        // The distinct query responses that need interpretation, each with its function.
        let (mut queries, mut seen) = (Vec::new(), HashSet::default());
        for pair in pairing
            .pairs(transcript)
            .filter(|pair| pair.completion.kind == Some(Kind::Ok))
        {
            let answer = splitter.answer(&pair, splitter.key(&pair).unwrap_or(Cell::ABSENT));
            let answers = &mut replies.answers[pair.function];
            let is_number = answer.as_int().is_some();
            match pair.role {
                Role::Query if answer.is_nothing() => {}
                Role::Query => {
                    let is_unusual =
                        answer.as_int().is_none_or(|n| n <= 0) || transcript.dialect.has_answers();
                    if is_unusual && !written.values.contains(&answer) && seen.insert(answer) {
                        queries.push((answer, pairing.functions[pair.function]));
                    }
                }
                _ if splitter.is_echo(&pair, answer) => answers.add_echo(),
                Role::Increment if is_number => {}
                // 0 and 1 are not flags if the user specified what a compare-and-set returns.
                Role::Cas if is_number && options.cas_returns.is_some() && !is_declared(answer) => {
                    answers.add_echo()
                }
                _ if is_number || answer.is_nothing() || !written.values.contains(&answer) => {
                    answers.add(answer, transcript)
                }
                _ => {}
            }
        }
        if replies.answers.iter().any(Answers::has_yes) {
            let functions = pairing.functions.iter().zip(&mut replies.answers);
            for (_, answers) in functions.filter(|(function, _)| function.role == Role::Cas) {
                answers.expect_confirmation();
            }
        }
        notes.extend(replies.unchecked_data_note(&splitter, pairing));
        replies.infer_cas(&splitter, pairing, options);
        replies.cas_may_return_nil = !is_declared(Cell::NIL)
            && matches!(
                replies.cas_returns,
                Some(CasReturns::Found | CasReturns::Left)
            );
        for (function, answers) in pairing.functions.iter().zip(&replies.answers) {
            let may_find_nil = function.role == Role::Cas && replies.cas_may_return_nil;
            replies.unresolved = replies
                .unresolved
                .take()
                .or_else(|| answers.unresolved(transcript, may_find_nil));
            if options.strict {
                replies.choices.extend(answers.choices(transcript));
            }
            notes.extend(answers.note().filter(|_| !may_find_nil));
            notes.extend(
                answers
                    .error_note(transcript)
                    .filter(|note| !notes.contains(note)),
            );
        }
        replies.read(transcript, &queries, &written, notes);
        // A map is interpreted field by field, so each of its fields needs its own option.
        for (cell, function) in queries.iter().filter(|_| options.strict) {
            let answer = transcript.cells.value(*cell);
            if answer.as_map().is_some() && replies.results.contains_key(cell) {
                replies
                    .choices
                    .extend(transcript.inferred_in(function.name, &answer));
                replies.choices.extend(inferred_names(
                    &answer,
                    &[Field::Value, Field::Answer],
                    transcript,
                ));
            }
        }
        replies
    }

    /// Returns a note if the response to some update contains data, such as the value before an
    /// append. No model checks such data.
    fn unchecked_data_note(
        &self,
        splitter: &OperationSplitter<'_>,
        pairing: &Pairing,
    ) -> Option<String> {
        let transcript = splitter.transcript;
        let mut updates = pairing
            .pairs(transcript)
            .filter(|pair| pair.role == Role::Update && pair.completion.kind == Some(Kind::Ok));
        updates.find_map(|pair| {
            let answer = splitter.answer(&pair, splitter.key(&pair).unwrap_or(Cell::ABSENT));
            if answer.is_nothing()
                || splitter.is_echo(&pair, answer)
                || splitter.argument(&pair).is_nothing()
            {
                return None;
            }
            let value = transcript.cells.value(answer);
            let data = field(&value, Field::Value, transcript).unwrap_or(&value);
            let is_data = data != &value || self.answers[pair.function].outcome(answer).is_none();
            let is_blank = data.is_nil() || data.as_str() == Some("");
            let function = pairing.functions[pair.function].name;
            (is_data && !is_blank).then(|| {
                format!(
                    "the values that {function} returned, such as {}, were not checked",
                    shortened(data.to_json().to_string())
                )
            })
        })
    }

    /// Infers whether a compare-and-set returns the previous or the resulting value.
    ///
    /// The inference applies only if every returned value was written by some client. If some
    /// response equals its operation's expected value, the store is assumed to return the previous
    /// value. Otherwise, if some response equals the new value, the store is assumed to return the
    /// resulting value.
    fn infer_cas(
        &mut self,
        splitter: &OperationSplitter<'_>,
        pairing: &Pairing,
        options: &Options<'_>,
    ) {
        let (transcript, mut returned_values, mut inferred) =
            (splitter.transcript, Vec::new(), None);
        let value = |cell| transcript.cells.value(cell);
        for pair in pairing
            .pairs(transcript)
            .filter(|pair| pair.role == Role::Cas)
        {
            let answer = splitter.answer(&pair, splitter.key(&pair).unwrap_or(Cell::ABSENT));
            let is_data = pair.completion.kind == Some(Kind::Ok)
                && !splitter.is_echo(&pair, answer)
                && self.answers[pair.function].outcome(answer).is_none();
            if is_data {
                let (answer, argument) = (
                    value(answer),
                    cas_arguments(value(splitter.argument(&pair))),
                );
                match argument.as_seq() {
                    Some([from, _]) if *from == answer => inferred = Some(CasReturns::Found),
                    Some([_, to]) if *to == answer => _ = inferred.get_or_insert(CasReturns::Left),
                    _ => {}
                }
                returned_values.push(answer);
            }
        }
        let Some(first) = returned_values.first() else {
            return;
        };
        if self.cas_returns.is_some() {
            return;
        }
        let mut written: HashSet<Value> = HashSet::from_iter([options.initial.clone()]);
        for pair in pairing.pairs(transcript) {
            let argument = value(splitter.argument(&pair));
            match (pair.role, cas_arguments(argument.clone()).as_seq()) {
                (Role::Cas, Some(values)) => written.extend(values.iter().cloned()),
                _ => _ = written.insert(argument),
            }
        }
        self.cas_returns =
            inferred.filter(|_| returned_values.iter().all(|it| written.contains(it)));
        if let Some(inferred) = self.cas_returns {
            self.choices.push(Choice::inferred(inferred.option()));
        } else {
            self.unresolved = Some(format!(
                "it is not known what {first} means as the answer to cas: use --cas-returns found if it is the value \
                 that the cas found, or --cas-returns version if it shows that the cas succeeded"
            ));
        }
    }

    /// Interprets the responses to queries.
    fn read(
        &mut self,
        transcript: &mut Cow<'_, Transcript>,
        queries: &[(Cell, Function)],
        written: &WrittenValues,
        notes: &mut Vec<String>,
    ) {
        let mut noted_meanings: Vec<&str> = Vec::new();
        for &(cell, function) in queries {
            let answer = transcript.cells.value(cell);
            let declared_kind = transcript.dialect.answer_in(function.name, &answer);
            let Some(reply) =
                written.reply(&answer, declared_kind, function.is_removal(), transcript)
            else {
                // Exempt `get`, because a string store returns concatenations that no single client wrote.
                let may_be_message = declared_kind.is_none() && function.name != "get";
                if may_be_message && answer.as_name().and_then(mentions_outcome).is_some() {
                    self.results.insert(cell, None);
                    self.unresolved.get_or_insert_with(|| {
                        let [info, empty, value] = ["info", "empty", "value"].map(|it| option("answer", it, &spelling(&answer)));
                        format!(
                            "no client wrote {answer}, which a {} returned: use {info} if it is an error, {empty} if \
                             it means that there is no value, or {value} if it is a value",
                            function.name
                        )
                    });
                }
                continue;
            };
            let choice = match reply {
                _ if declared_kind.is_some() || answer.as_map().is_some() => None,
                Reply::Value(_) => Some("--numbers-as-text".to_owned()),
                Reply::Nothing => Some(scoped_answer(function.name, AnswerKind::Empty, &answer)),
                Reply::Unknown => Some(scoped_answer(function.name, AnswerKind::Open, &answer)),
            };
            if let Some(option) =
                choice.filter(|it| self.choices.last().is_none_or(|last| last.option != *it))
            {
                let is_declared = written.numbers_as_text && matches!(reply, Reply::Value(_));
                self.choices.push(if is_declared {
                    Choice::standard(option)
                } else {
                    Choice::inferred(option)
                });
            }
            let is_not_found = matches!(reply, Reply::Nothing)
                && transcript.answer_kind(&answer) == Some(AnswerKind::Empty);
            let (result, meaning) = match reply {
                Reply::Value(value) => {
                    let number = value.as_int().and_then(Cell::int);
                    let cell = number.unwrap_or_else(|| transcript.to_mut().cells.cell(&value));
                    (Some(cell), "the number that it shows")
                }
                Reply::Nothing => (Some(Cell::NIL), "no value"),
                Reply::Unknown => (None, "a message without a value"),
            };
            self.results.insert(cell, result);
            self.marks_not_found |=
                is_not_found || (result == Some(Cell::NIL) && answer.as_map().is_none());
            let is_certain =
                (answer.as_map().is_some() && result.is_some()) || declared_kind.is_some();
            if !is_certain && !noted_meanings.contains(&meaning) {
                noted_meanings.push(meaning);
                let option = option("answer", "value", &answer.words());
                notes.push(format!(
                    "the answer {answer}, which no client wrote, was read as {meaning}; if it is a value, use {option}"
                ));
            }
        }
    }

    /// Returns the value that a query response represents, or `None` if the response carries no
    /// value.
    pub fn result(&self, answer: Cell) -> Option<Cell> {
        match self.results.is_empty() {
            true => Some(answer),
            false => self.results.get(&answer).copied().unwrap_or(Some(answer)),
        }
    }
}

impl CasReturns {
    fn option(self) -> String {
        let name = match self {
            CasReturns::Found => "found",
            CasReturns::Left => "left",
            CasReturns::Version => "version",
        };
        format!("--cas-returns {name}")
    }
}

impl WrittenValues {
    fn of(splitter: &OperationSplitter<'_>, pairing: &Pairing, initial: &Value) -> WrittenValues {
        let (mut written, cells) = (WrittenValues::default(), &splitter.transcript.cells);
        written.values.extend(cells.find(initial));
        for pair in pairing.pairs(splitter.transcript) {
            let argument = splitter.argument(&pair);
            let values = match (pair.role, cells.as_seq(argument)) {
                (Role::Cas, Some(values)) => values,
                (Role::Update, _) => std::slice::from_ref(&argument),
                _ => continue,
            };
            for value in values
                .iter()
                .filter(|it| it.as_int().is_none_or(|n| n <= 0))
            {
                written.has_texts |= cells.as_name(*value).is_some();
                written.has_maps |= cells
                    .as_other(*value)
                    .is_some_and(|it| it.as_map().is_some());
                written.has_lists |= cells.as_seq(*value).is_some();
                written.values.insert(*value);
            }
        }
        written
    }

    /// Interprets a response that matches no written value. Returns `None` if the response should
    /// still be treated as a plain value.
    fn reply(
        &self,
        answer: &Value,
        declared_kind: Option<AnswerKind>,
        is_removal: bool,
        transcript: &Transcript,
    ) -> Option<Reply> {
        let answer_kind = declared_kind.or_else(|| match answer {
            // Treat `false`, 0, -1, `""` and `[]` as "empty" only for removals from a collection.
            // For a register, any of them can be the initial value.
            Value::Bool(false) => is_removal.then_some(AnswerKind::Empty),
            Value::Int(n) => (is_removal && matches!(n.get(), -1 | 0)).then_some(AnswerKind::Empty),
            Value::Str(text) if text.is_empty() => is_removal.then_some(AnswerKind::Empty),
            Value::Vector(items) if items.is_empty() => {
                (is_removal && !self.has_lists).then_some(AnswerKind::Empty)
            }
            Value::Str(text) | Value::Keyword(text) if text.len() > 1 => {
                transcript.answer_kind(answer)
            }
            Value::Map(_) if !self.has_maps => transcript.answer_kind(answer),
            _ => None,
        });
        let inner = [Field::Value, Field::Answer].map(|it| field(answer, it, transcript));
        match (
            answer_kind,
            inner[0].or(inner[1]).filter(|_| !self.has_maps),
        ) {
            (Some(AnswerKind::Data), _) => None,
            (Some(AnswerKind::Empty), _) => Some(Reply::Nothing),
            (Some(AnswerKind::No | AnswerKind::Open), _) => Some(Reply::Unknown),
            // Wrappers can be nested, as in `{"result": {"value": 5, "err": ""}}`.
            (_, Some(inner)) if field(inner, Field::Value, transcript).is_some() => {
                self.reply(inner, None, is_removal, transcript)
            }
            (_, Some(inner)) => Some(Reply::Value(
                self.parse_numeric_strings(inner, transcript)
                    .unwrap_or(inner.clone()),
            )),
            _ if answer.as_map().is_some_and(|map| map.is_empty()) && !self.has_maps => {
                Some(Reply::Nothing)
            }
            (Some(AnswerKind::Yes), None) => Some(Reply::Unknown),
            _ => self
                .parse_numeric_strings(answer, transcript)
                .map(Reply::Value),
        }
    }

    /// Parses strings as numbers if no client wrote a string. Data stores such as Redis return
    /// everything as a string.
    fn parse_numeric_strings(&self, answer: &Value, transcript: &Transcript) -> Option<Value> {
        let number = |text: &Value| Value::integer(text.as_str()?);
        match answer.as_seq() {
            _ if !self.numbers_as_text
                && (self.has_texts || self.has_lists || !transcript.is_json) =>
            {
                None
            }
            Some([]) => None,
            Some(texts) => texts
                .iter()
                .map(number)
                .collect::<Option<Vec<_>>>()
                .map(Value::vector),
            None => number(answer),
        }
    }
}
