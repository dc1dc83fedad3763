//! What the fields, types, operations and answers of a file mean.

use std::collections::BTreeMap;

use anyhow::{Result, anyhow, ensure};

use super::answer::AnswerKind;
use super::choice::{Choice, option, spelling};
use super::field::{Field, Rank};
use crate::edn::Value;
use crate::history::Kind;

/// The meanings that a field can be given.
pub(super) const FIELDS: [(&str, Field); 22] = [
    ("type", Field::Kind),
    ("process", Field::Process),
    ("f", Field::Function),
    ("value", Field::Value),
    (ARGUMENT, Field::Value),
    ("answer", Field::Answer),
    ("key", Field::Key),
    ("from", Field::Expected),
    ("to", Field::Replacement),
    ("status", Field::Status),
    ("success", Field::Success),
    ("failure", Field::Failure),
    ("indeterminate", Field::Open),
    ("found", Field::Found),
    ("condition", Field::Condition),
    ("error", Field::Error),
    ("index", Field::Index),
    ("time", Field::Time),
    ("start", Field::Start),
    ("end", Field::End),
    ("duration", Field::Duration),
    ("ignore", Field::Ignored),
];

/// The meaning of a field that holds arguments and never answers.
pub(super) const ARGUMENT: &str = "argument";

/// The meanings that an answer can be given.
pub(super) const ANSWERS: [(&str, AnswerKind); 5] = [
    ("ok", AnswerKind::Yes),
    ("fail", AnswerKind::No),
    ("info", AnswerKind::Open),
    ("empty", AnswerKind::Empty),
    ("value", AnswerKind::Data),
];

const TYPES: [(&str, Kind); 4] = [
    ("invoke", Kind::Invoke),
    ("ok", Kind::Ok),
    ("fail", Kind::Fail),
    ("info", Kind::Info),
];

/// The meanings of the names and words in one file. Those that are set take precedence over those that the reader infers.
///
/// ```
/// use eddy_judge::history::{Dialect, Transcript};
///
/// let mut dialect = Dialect::default();
/// dialect.set_field("process", "who")?;
/// dialect.set_answer("fail", "nope")?;
/// let text = r#"{"who": 7, "op": "lock", "result": "nope", "start": 1, "end": 2}"#;
/// assert_eq!(Transcript::read_in(&dialect, text.as_bytes())?.operations(), 1);
/// # Ok::<(), anyhow::Error>(())
/// ```
#[derive(Clone, Debug, Default)]
pub struct Dialect {
    fields: BTreeMap<String, FieldMeaning>,
    types: BTreeMap<String, Kind>,
    operations: BTreeMap<String, String>,
    answers: Vec<AnswerMeaning>,
    /// The operations for which the field for the answer is known to be a status, or an answer.
    answer_fields: Vec<(String, Field)>,
    order: Option<Order>,
    is_order_given: bool,
    /// The options that select this dialect, in the order in which they were set or inferred.
    choices: Vec<Choice>,
}

/// What gives the order in which the entries of a file happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Order {
    /// Their order in the file.
    File,
    /// Their indices.
    Index,
    /// Their times.
    Time,
}

impl Order {
    fn option(self) -> String {
        format!("--order {self:?}").to_lowercase()
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct FieldMeaning {
    pub field: Field,
    pub rank: Rank,
    pub is_argument: bool,
    /// Of two fields with the same meaning and rank, the one with the lower number counts.
    pub number: u32,
}

#[derive(Clone, Debug)]
struct AnswerMeaning {
    /// The operation or the status field to which it applies; `None` for all.
    scope: Option<String>,
    word: String,
    answer_kind: AnswerKind,
}

impl Dialect {
    /// Gives the field of this name a meaning: `type`, `process`, `f`, `value`, `argument`, `answer`, `key`, `from`, `to`,
    /// `status`, `success`, `failure`, `indeterminate`, `found`, `condition`, `error`, `index`, `time`, `start`, `end`,
    /// `duration`, or `ignore` for none. Several fields can form the key together. With an operation as a prefix, as
    /// in `read:status`, `status` and `answer` say what the field for the answer holds for that operation.
    ///
    /// # Errors
    ///
    /// There is no such meaning, or the field has one already.
    pub fn set_field(&mut self, meaning: &str, name: &str) -> Result<()> {
        let name = without_colon(name);
        if let Some((operation, role)) = meaning.rsplit_once(':') {
            let role = parse(
                &[("status", Field::Status), ("answer", Field::Answer)],
                role,
            )?;
            ensure!(
                self.answer_field_of(operation).is_none(),
                "{name:?} has two meanings"
            );
            self.answer_fields.push((operation.to_owned(), role));
            self.given(option("field", meaning, name));
            return Ok(());
        }
        let field = parse(&FIELDS, meaning)?;
        ensure!(!self.fields.contains_key(name), "{name:?} has two meanings");
        self.insert_field(name, field, Rank::Given, meaning == ARGUMENT);
        self.given(option("field", meaning, name));
        Ok(())
    }

    /// Gives an answer a meaning: `ok` (done), `fail` (certainly not done), `info` (unknown), `empty` (a read found
    /// nothing), or `value` (a value like any other). Texts are given without quotes, and a final `*` matches any ending.
    /// A prefix limits the meaning to one operation or status field, as in `cas:fail`.
    ///
    /// # Errors
    ///
    /// There is no such meaning, or the answer has one already.
    pub fn set_answer(&mut self, meaning: &str, answer: &str) -> Result<()> {
        let (scope, name) = meaning.rsplit_once(':').unzip();
        let answer_kind = parse(&ANSWERS, name.unwrap_or(meaning))?;
        let (scope, word) = (scope.map(str::to_owned), without_colon(answer).to_owned());
        let is_set = self
            .answers
            .iter()
            .any(|it| it.scope == scope && it.word == word);
        ensure!(!is_set, "{word:?} has two meanings");
        self.given(option("answer", meaning, &word));
        self.answers.push(AnswerMeaning {
            scope,
            word,
            answer_kind,
        });
        Ok(())
    }

    /// Gives a value of the field `type` a meaning: `invoke`, `ok`, `fail` or `info`.
    ///
    /// # Errors
    ///
    /// There is no such meaning, or the word has one already.
    pub fn set_type(&mut self, meaning: &str, word: &str) -> Result<()> {
        let (kind, word) = (parse(&TYPES, meaning)?, without_colon(word));
        ensure!(
            self.types.insert(word.to_owned(), kind).is_none(),
            "{word:?} has two meanings"
        );
        self.given(option("type", meaning, word));
        Ok(())
    }

    /// Says that the operation or transaction step `name` is the one that the model calls `meaning`, such as `add` or `r`.
    /// Operations with the meaning `ignore` are left out.
    ///
    /// # Errors
    ///
    /// The name has a meaning already.
    pub fn set_operation(&mut self, meaning: &str, name: &str) -> Result<()> {
        let name = without_colon(name);
        let earlier = self.operations.insert(name.to_owned(), meaning.to_owned());
        ensure!(earlier.is_none(), "{name:?} has two meanings");
        self.given(option("operation", meaning, name));
        Ok(())
    }

    /// Says what gives the order of the entries.
    pub fn set_order(&mut self, order: Order) {
        (self.order, self.is_order_given) = (Some(order), true);
        self.given(order.option());
    }

    fn given(&mut self, option: String) {
        self.choices.push(Choice {
            option,
            is_inferred: false,
            rank: Rank::Given,
        });
    }

    fn insert_field(&mut self, name: &str, field: Field, rank: Rank, is_argument: bool) {
        let number = self.fields.len() as u32;
        self.fields.insert(
            name.to_owned(),
            FieldMeaning {
                field,
                rank,
                is_argument,
                number,
            },
        );
    }

    /// Gives a field a meaning, unless it has one.
    pub(super) fn infer_field(&mut self, name: &str, field: Field, rank: Rank) {
        if self.fields.contains_key(name) {
            return;
        }
        let is_argument = field == Field::Value && rank == Rank::Argument;
        // A second key field is not part of the key unless the user says so.
        let is_second_key = field == Field::Key
            && self
                .fields
                .values()
                .any(|it| it.field == field && it.rank == Rank::Given);
        if is_second_key {
            return;
        }
        self.insert_field(name, field, rank, is_argument);
        self.choices.extend(Choice::of_field(name, field, rank));
    }

    /// Replaces the meaning that was inferred from the name of a field.
    pub(super) fn revise_field(&mut self, name: &str, field: Field) {
        let meaning = self.fields.get_mut(name).expect("the field has a meaning");
        let earlier = Choice::of_field(name, meaning.field, meaning.rank).map(|it| it.option);
        self.choices
            .retain(|choice| Some(&choice.option) != earlier.as_ref());
        self.choices
            .extend(Choice::of_field(name, field, meaning.rank));
        meaning.field = field;
    }

    /// Sets the order, unless there is one. `is_unusual` says whether Jepsen's format implies another.
    pub(super) fn infer_order(&mut self, order: Order, is_unusual: bool) {
        if self.order.is_none() {
            self.order = Some(order);
            self.choices
                .extend(is_unusual.then(|| Choice::inferred(order.option())));
        }
    }

    /// Makes the field for the answer a status for one operation, unless the user said what it is.
    pub(super) fn infer_status_in_answer(&mut self, operation: &str, name: &str) {
        if self.answer_field_of(operation).is_none() {
            self.answer_fields
                .push((operation.to_owned(), Field::Status));
            self.add(Choice::inferred(option(
                "field",
                &format!("{operation}:status"),
                name,
            )));
        }
    }

    /// Gives a type a meaning, unless it has one.
    pub(super) fn infer_type(&mut self, word: &Value, kind: Kind) {
        if self.kind(word).is_none() {
            let word = spelling(word);
            if word != kind.name() {
                self.add(Choice::inferred(option("type", kind.name(), &word)));
            }
            self.types.insert(word, kind);
        }
    }

    /// Makes a field part of the key, whatever it meant before.
    pub(super) fn set_key(&mut self, name: &str) {
        self.insert_field(name, Field::Key, Rank::Given, false);
    }

    pub(super) fn add(&mut self, choice: Choice) {
        self.choices.push(choice);
    }

    pub(crate) fn choices(&self) -> Vec<Choice> {
        let mut choices = self.choices.clone();
        choices.sort_by_key(|choice| std::cmp::Reverse(choice.rank));
        choices
    }

    pub(super) fn meaning(&self, name: &str) -> Option<FieldMeaning> {
        self.fields.get(name).copied()
    }

    pub(crate) fn field(&self, name: &str) -> Option<Field> {
        Some(self.meaning(name)?.field)
    }

    /// The names of the fields that the user gave a meaning.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        let given = self.fields.iter().filter(|(_, it)| it.rank == Rank::Given);
        given.map(|(name, _)| &**name)
    }

    /// Returns whether the user said that the field of this name holds keys.
    pub(crate) fn is_given_key(&self, name: &str) -> bool {
        self.meaning(name)
            .is_some_and(|it| (it.field, it.rank) == (Field::Key, Rank::Given))
    }

    pub(super) fn order(&self) -> Option<Order> {
        self.order
    }

    pub(super) fn is_order_given(&self) -> bool {
        self.is_order_given
    }

    /// Returns whether some type means that an operation begins.
    pub(super) fn has_invocations(&self) -> bool {
        self.types.values().any(|kind| *kind == Kind::Invoke)
    }

    /// Returns whether the field for the answer is a status for this operation.
    pub(super) fn has_status_in_answer(&self, operation: &str) -> bool {
        self.answer_field_of(operation) == Some(Field::Status)
    }

    fn answer_field_of(&self, operation: &str) -> Option<Field> {
        let mut fields = self.answer_fields.iter();
        let found = fields.find(|(name, _)| self.operation(name).eq_ignore_ascii_case(operation));
        found.map(|(_, field)| *field)
    }

    pub(super) fn kind(&self, word: &Value) -> Option<Kind> {
        let answer = || {
            word.as_name()
                .and(self.answer(word))
                .map(AnswerKind::outcome)
        };
        self.types.get(&spelling(word)).copied().or_else(answer)
    }

    /// Returns the name that the model has for an operation or a step, in any letter case.
    pub(crate) fn operation<'a>(&'a self, name: &'a str) -> &'a str {
        let mut operations = self.operations.iter();
        let alike = || {
            Some(
                operations
                    .find(|(other, _)| other.eq_ignore_ascii_case(name))?
                    .1,
            )
        };
        self.operations
            .get(name)
            .or_else(alike)
            .map_or(name, |meaning| meaning)
    }

    pub(crate) fn has_operations(&self) -> bool {
        !self.operations.is_empty()
    }

    pub(crate) fn answer(&self, answer: &Value) -> Option<AnswerKind> {
        self.answer_in("", answer)
    }

    /// Returns the meaning that was set for an answer to one operation, or in one status field.
    pub(crate) fn answer_in(&self, scope: &str, answer: &Value) -> Option<AnswerKind> {
        if self.answers.is_empty() {
            return None;
        }
        let word = spelling(answer);
        let matches = |pattern: &str| {
            pattern == word
                || (pattern == "nil" && answer.is_nil())
                || pattern
                    .strip_suffix('*')
                    .is_some_and(|start| word.starts_with(start))
        };
        self.answers
            .iter()
            .filter(|it| it.scope.as_deref().is_none_or(|it| it == scope) && matches(&it.word))
            .max_by_key(|it| (it.scope.is_some(), it.word == word, it.word.len()))
            .map(|it| it.answer_kind)
    }

    pub(crate) fn has_answers(&self) -> bool {
        !self.answers.is_empty()
    }
}

fn parse<T: Copy>(meanings: &[(&str, T)], meaning: &str) -> Result<T> {
    let found = meanings.iter().find(|(name, _)| *name == meaning);
    found.map(|(_, meaning)| *meaning).ok_or_else(|| {
        let names: Vec<&str> = meanings.iter().map(|(name, _)| *name).collect();
        anyhow!("{meaning:?} is none of {}", names.join(", "))
    })
}

pub(super) fn without_colon(word: &str) -> &str {
    word.strip_prefix(':').unwrap_or(word)
}
