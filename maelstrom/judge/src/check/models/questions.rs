//! Examines the unrecognized fields in a history file, and finds those that seem to hold keys,
//! outcomes or values. This is the last step in inferring the file's format.
//!
//! This module does not assume that its guess about a field is right. Instead, it creates a
//! `Question` about the field. Module [`ambiguity`](super::ambiguity) shows the question to the
//! user if the verdict depends on the field's meaning. This module itself runs no checker.
//!
//! A `Transcript` holds the parsed entries of the file, and a `Cell` is one parsed value. An
//! operation's *answer* is the response that its client received.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use foldhash::HashSet;

use super::objects::Objects;
use super::operations::{Role, find};
use super::{Checker, Keys, NamedModel, Options, key_evidence};
use eddy_checkers::edn::Cell;
use eddy_checkers::history::Kind;
use eddy_checkers::reader::{AnswerKind, Entry, Field, Transcript, format_option};

/// A *status* field gives each operation's outcome as a word, such as `ok` or `timeout`. A field
/// can be a status field only if it holds at most this many distinct words.
const MAX_STATUS_WORDS: usize = 8;

/// A history counts as *short* if it has at most this many operations. In a short history, it is
/// plausible that every operation uses a different key.
const MAX_SHORT_HISTORY_OPERATIONS: usize = 8;

/// A meaning that a field may have.
#[derive(Clone, Copy)]
pub(super) struct CandidateMeaning {
    pub field: Field,
    /// The name of this meaning in the command-line option `--field`.
    name: &'static str,
    /// A phrase such as "is a key". Messages to the user put it after the words "if the field x".
    pub description: &'static str,
}

const fn meaning(field: Field, name: &'static str, description: &'static str) -> CandidateMeaning {
    CandidateMeaning {
        field,
        name,
        description,
    }
}

const AS_SUCCESS_FLAG: CandidateMeaning = meaning(
    Field::Success,
    "success",
    "indicates whether an operation succeeded",
);
const AS_STATUS: CandidateMeaning = meaning(Field::Status, "status", "holds the outcomes");
const AS_VALUE: CandidateMeaning = meaning(Field::Value, "value", "holds the values");
const AS_ANSWER: CandidateMeaning = meaning(Field::Answer, "answer", "holds the answers");
const AS_KEY: CandidateMeaning = meaning(Field::Key, "key", "is a key");

/// The verdicts that could change if a field turns out to have the suspected meaning.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Impact {
    /// Both a valid and an invalid verdict could change.
    Any,
    /// Only an invalid verdict could change.
    Invalid,
    /// The question never changes the verdict. It is only shown as a remark after an invalid
    /// verdict.
    Remark,
}

/// An open question: whether an unknown field has a certain meaning.
pub(super) struct Question {
    /// The interned name of the field.
    pub name: u32,
    pub meaning: CandidateMeaning,
    pub impact: Impact,
    /// The command-line options with which the user can give the field this meaning.
    pub suggested_options: String,
    /// Where each operation's key is stored, assuming that the guessed `meaning` is right. If this
    /// is `None`, the location is inferred.
    pub keys: Option<Keys>,
    /// Whether giving the field this meaning is certain to make the history invalid.
    pub implies_invalid: bool,
}

/// Returns the questions about a transcript's unknown fields, at most one per field.
pub(super) fn find_questions(
    model: &NamedModel,
    transcript: &Transcript,
    options: &Options<'_>,
) -> Vec<Question> {
    // `Other` is a field with an unknown meaning. A `Label` is a field such as `name` or `topic`,
    // which may be a key.
    if !transcript.has_any_field(&[Field::Other, Field::Label])
        || transcript.fatal_problem.is_some()
    {
        return Vec::new();
    }
    let (counterparts, _) = transcript.pair_entries();
    let objects = OnceCell::new();
    let objects = || {
        objects
            .get_or_init(|| Objects::new(transcript, model, options).ok())
            .as_ref()
    };
    let question = |name| {
        let unknown_field = UnknownField {
            model,
            transcript,
            counterparts: &counterparts,
            name,
        };
        unknown_field.question(options, objects)
    };
    transcript
        .unknown_fields()
        .into_iter()
        .filter_map(question)
        .collect()
}

/// An unrecognized field, and the history that contains it.
struct UnknownField<'t> {
    model: &'t NamedModel,
    transcript: &'t Transcript,
    /// Maps the position of each invocation to the position of its completion, and vice versa.
    counterparts: &'t [u32],
    /// The interned name of the field.
    name: u32,
}

impl<'t> UnknownField<'t> {
    /// Returns the field's possible meaning, and the verdicts that this meaning could change.
    fn possible_meaning(&self, options: &Options<'_>) -> Option<(CandidateMeaning, Impact)> {
        let name = self.transcript.cells.interned_text(self.name);
        if self.transcript.dialect.field(name) == Some(Field::Label) {
            return self.possible_key_meaning(options);
        }
        if self.holds_booleans() {
            let impact = self.impact_as_success_flag()?;
            return Some((AS_SUCCESS_FLAG, self.outcome_impact(impact)));
        }
        if self.holds_outcomes() {
            Some((AS_STATUS, self.outcome_impact(Impact::Any)))
        } else if self.lacks_all_values() {
            Some((AS_VALUE, Impact::Any))
        } else if self.may_hold_answers() {
            Some((AS_ANSWER, Impact::Any))
        } else if self.is_in_every_invocation() {
            self.possible_key_meaning(options)
        } else if self.may_hold_arguments() {
            Some((AS_VALUE, Impact::Invalid))
        } else {
            None
        }
    }

    fn possible_key_meaning(&self, options: &Options<'_>) -> Option<(CandidateMeaning, Impact)> {
        if options.keys == Some(Keys::None) || !self.is_in_every_invocation() {
            return None;
        }
        Some((AS_KEY, self.impact_as_key()?))
    }

    /// A Jepsen history already records each outcome in `:type`. If another field also looks like
    /// an outcome, the question about it is only a remark.
    fn outcome_impact(&self, impact: Impact) -> Impact {
        if self.transcript.is_jepsen_format() {
            Impact::Remark
        } else {
            impact
        }
    }

    fn is_in_every_invocation(&self) -> bool {
        self.operations()
            .all(|(invocation, _)| self.is_set_in(invocation))
    }

    /// Returns whether some `ok` completion has the field, and its value is always a boolean.
    fn holds_booleans(&self) -> bool {
        self.ok_values()
            .all(|value| matches!(value, Cell::TRUE | Cell::FALSE | Cell::ABSENT))
            && self.ok_values().any(|value| !value.is_absent())
    }

    /// Returns whether some invocation has the field, and no such invocation has a value.
    fn may_hold_arguments(&self) -> bool {
        let mut invocations = self
            .operations()
            .map(|(invocation, _)| invocation)
            .filter(|invocation| self.is_set_in(invocation))
            .peekable();
        invocations.peek().is_some()
            && invocations.all(|invocation| invocation.value.is_nil_or_absent())
    }

    /// Returns the verdicts that could change if the field is a success flag, or `None` if it
    /// cannot be one.
    fn impact_as_success_flag(&self) -> Option<Impact> {
        if !self.may_be_success_flag() {
            return None;
        }
        let is_ever_true = self.ok_values().any(|value| value == Cell::TRUE);
        Some(if is_ever_true {
            Impact::Any
        } else {
            Impact::Invalid
        })
    }

    /// Returns the question about this field, if there is one. The closure `objects` returns the
    /// history's operations, grouped by *object* (such as a register or a queue). The grouping uses
    /// only the keys that are already known.
    fn question(
        &self,
        options: &Options<'_>,
        objects: impl Fn() -> Option<&'t Objects<'t>>,
    ) -> Option<Question> {
        let (meaning, impact) = self.possible_meaning(options)?;
        let name = self.transcript.cells.interned_text(self.name);
        let mut question = Question {
            name: self.name,
            meaning,
            impact,
            suggested_options: format_option("field", meaning.name, name),
            keys: options.keys,
            implies_invalid: false,
        };
        if meaning.field != Field::Key {
            return Some(question);
        }
        // Assume that the field is part of the key, and look for a *cross-key read*. Such a read
        // returns a value that was never written to its key, which is always invalid.
        if let Checker::Transactions(write_op_name, _) = self.model.checker {
            question.implies_invalid = key_evidence::has_cross_key_read_in_transactions(
                self.transcript,
                self.operations(),
                write_op_name,
                self.name,
                &options.initial,
            )?;
            return Some(question);
        }
        // If the operations already have a key, the field would form a composite key with it. The
        // suggested options must then declare the existing key too.
        let objects = objects()?;
        match (objects.keys, self.key_field()) {
            (Keys::Field, Some(key)) if key == &**name => return None,
            (Keys::Field, Some(key)) if !self.transcript.dialect.is_declared_key(key) => {
                question.suggested_options += &format!(" {}", format_option("field", "key", key));
            }
            (Keys::Value, _) if options.keys.is_none() => {
                question.suggested_options += " --keys value"
            }
            _ => {}
        }
        question.keys = (objects.keys == Keys::Value).then_some(Keys::Value);
        question.implies_invalid = (0..objects.len()).any(|object| {
            key_evidence::has_cross_key_read_in_object(
                &objects.get(object),
                self.model.name,
                self.name,
                &options.initial,
            ) == Some(true)
        });
        Some(question)
    }

    /// Returns whether the field could be a success flag. Such a flag must be false for at least
    /// one update, and must never be false for a read. The checker ignores failed reads, so a flag
    /// that marks reads as failed could make nearly any history look valid.
    fn may_be_success_flag(&self) -> bool {
        let operations_marked_false = || {
            self.ok_operations()
                .filter(|(_, completion)| self.value_in(completion) == Cell::FALSE)
        };
        operations_marked_false().next().is_some()
            && operations_marked_false()
                .all(|(_, completion)| self.role(completion) != Some(Role::Query))
    }

    /// Returns true if no operation has a value. Always returns false for a lock model, because
    /// lock operations need no values.
    fn lacks_all_values(&self) -> bool {
        let mut functions = self.model.functions.iter();
        let mut entries = self
            .operations()
            .flat_map(|(invocation, completion)| [invocation, completion]);
        functions.all(|function| function.role != Role::Lock)
            && entries.all(|entry| entry.value.is_nil_or_absent())
    }

    /// Returns whether the field may hold the operations' answers. At least one read must have the
    /// field. In addition, no completion may have both this field and an answer in another field.
    fn may_hold_answers(&self) -> bool {
        let cells = &self.transcript.cells;
        let length = |cell| cells.as_seq(cell).map(<[Cell]>::len);
        let lacks_answer = |(invocation, completion): (&Entry, &Entry)| {
            // `has_single_value` means that the file has one entry and one value for the whole
            // operation. That value could be either the argument or the answer.
            if !completion.has_single_value {
                !self.is_set_in(invocation)
                    && (completion.value.is_nil_or_absent()
                        || cells.are_equal(completion.value, invocation.value))
            } else if length(completion.value).is_some() {
                // The value lists the micro-operations of a transaction. If the field is a list of
                // the same length, it may hold their results.
                length(completion.value) == length(self.value_in(completion))
            } else {
                completion.value.is_nil_or_absent()
            }
        };
        let operations_with_field = || {
            self.ok_operations()
                .filter(|(_, completion)| self.is_set_in(completion))
        };
        operations_with_field().all(lacks_answer)
            && operations_with_field()
                .any(|(_, completion)| self.role(completion).is_none_or(|role| role == Role::Query))
    }

    /// Returns whether the field looks like a status field. It must hold only a few distinct words,
    /// and at least one of them must be a known word for a failure or a timeout.
    fn holds_outcomes(&self) -> bool {
        let cells = &self.transcript.cells;
        let mut words = BTreeSet::new();
        for value in self.ok_values().filter(|value| !value.is_nil_or_absent()) {
            let Some(word) = cells.as_name(value) else {
                return false;
            };
            words.insert(word);
            if word.len() <= 1 || words.len() > MAX_STATUS_WORDS {
                return false;
            }
        }
        words.into_iter().any(|word| {
            matches!(
                self.transcript.answer_kind(&word.into()),
                Some(AnswerKind::Failure | AnswerKind::Indeterminate)
            )
        })
    }

    /// Returns the name of the field that holds the keys, if any.
    fn key_field(&self) -> Option<&str> {
        let (first, _) = self.operations().next()?;
        [Field::Key, Field::Label]
            .into_iter()
            .find_map(|field| self.transcript.field_name_for(first, field))
    }

    /// Returns whether the field's value increases from each of a client's operations to the next,
    /// like a sequence number or a clock. At least two increases are required, because a single
    /// increase can happen by chance.
    fn is_sequence_number(&self) -> bool {
        let mut latest_by_client = BTreeMap::new();
        let mut increase_count = 0;
        for (invocation, _) in self.operations() {
            let Some(number) = self.value_in(invocation).as_int() else {
                return false;
            };
            match latest_by_client.insert(invocation.client(), number) {
                Some(previous) if previous >= number => return false,
                Some(_) => increase_count += 1,
                None => {}
            }
        }
        increase_count > 1
    }

    /// Returns the verdicts that could change if the field is a key, or `None` if the field does
    /// not look like a key.
    ///
    /// A field looks like a key if it has several distinct values and some value occurs more than
    /// once. If a field holds a different string in every operation, the strings are probably
    /// request IDs rather than keys. The result is then `Impact::Remark` for a short history, and
    /// `None` for a longer one.
    fn impact_as_key(&self) -> Option<Impact> {
        let values = || {
            self.operations()
                .map(|(invocation, _)| self.value_in(invocation))
        };
        let is_same_in_completion = |(invocation, completion): (&Entry, &Entry)| {
            !self.is_set_in(completion)
                || self
                    .transcript
                    .cells
                    .are_equal(self.value_in(invocation), self.value_in(completion))
        };
        let holds_string = |(invocation, _)| {
            self.transcript
                .cells
                .as_name(self.value_in(invocation))
                .is_some()
        };
        let is_short_history_of_strings = || {
            self.operations().count() <= MAX_SHORT_HISTORY_OPERATIONS
                && self.operations().all(holds_string)
        };
        let has_varying_values = !matches!(self.model.checker, Checker::EntireHistory(_))
            && !values().is_sorted_by(|a, b| a == b)
            && self.operations().all(is_same_in_completion);
        if !has_varying_values {
            return None;
        }
        if !self.has_repeated_values() {
            return is_short_history_of_strings().then_some(Impact::Remark);
        }
        // The field is unlikely to be a key in two cases. Either the operations are transactions,
        // whose micro-operations already have keys, or the field looks like a sequence number. In
        // both cases, ask about the field only if the history is invalid.
        let is_unlikely_key =
            matches!(self.model.checker, Checker::Transactions(..)) || self.is_sequence_number();
        Some(if is_unlikely_key {
            Impact::Invalid
        } else {
            Impact::Any
        })
    }

    /// Returns the role of an entry's function, such as `Query` for a read. Returns `None` if the
    /// model does not list the function. For example, this happens with the models for transactions
    /// and logs.
    fn role(&self, entry: &Entry) -> Option<Role> {
        let name = self.transcript.cells.interned_text(entry.function);
        let index = find(self.model.functions, name)?;
        Some(self.model.functions[index].role)
    }

    fn is_set_in(&self, entry: &Entry) -> bool {
        !self.value_in(entry).is_nil_or_absent()
    }

    fn ok_operations(&self) -> impl Iterator<Item = (&Entry, &Entry)> {
        self.operations()
            .filter(|(_, completion)| completion.kind == Some(Kind::Ok))
    }

    /// Returns the field's value in each `ok` completion.
    fn ok_values(&self) -> impl Iterator<Item = Cell> {
        self.ok_operations()
            .map(|(_, completion)| self.value_in(completion))
    }

    fn value_in(&self, entry: &Entry) -> Cell {
        self.transcript.field_value_by_name(entry, self.name)
    }

    /// Returns an `(invocation, completion)` pair for each client operation. If an operation has
    /// only one entry, that entry serves as both.
    fn operations(&self) -> impl Iterator<Item = (&Entry, &Entry)> {
        let entries = &self.transcript.entries;
        entries
            .iter()
            .zip(self.counterparts)
            .enumerate()
            .filter(|(position, (invocation, completion))| {
                invocation.client().is_some() && **completion as usize >= *position
            })
            .map(|(_, (invocation, completion))| (invocation, &entries[*completion as usize]))
    }

    /// Returns whether two operations have the same value in the field.
    fn has_repeated_values(&self) -> bool {
        let mut seen = HashSet::default();
        self.operations()
            .any(|(invocation, _)| !seen.insert(self.value_in(invocation).bits()))
    }
}
