//! Infers outcomes from the answer, status, flag and error fields.

use std::collections::{BTreeMap, BTreeSet};

use foldhash::HashMap;

use super::answers::{Answers, Payload, ask_for_meaning, error_note};
use crate::edn::{Cell, Value, plain};
use crate::external::reader::answer::{AnswerKind, Signal, mentions_outcome};
use crate::external::reader::apply::outcome::Signals;
use crate::external::reader::field::{Field, is_swap};
use crate::external::reader::{ExtraField, Transcript};
use crate::history::Kind;

/// A summary of the `value` field and the answer field in one function's completions.
#[derive(Clone, Copy, Debug, Default)]
struct Columns {
    /// Whether `value` ever differs from the invocation's value, and so holds a result.
    has_values: bool,
    /// Whether the answer field may hold anything other than a status word.
    has_answers: bool,
    /// The interned name of the answer field.
    name: Option<u32>,
}

/// The values of one status field.
#[derive(Clone, Debug)]
struct Statuses {
    answers: Answers,
    /// The functions that set this field at least once. For any other function, a `nil` status is
    /// ignored.
    functions: BTreeSet<u32>,
}

impl Transcript {
    /// Marks the answer field as a status for each function whose result is already in `value`.
    pub(in crate::external) fn infer_statuses_in_answers(&mut self, counterparts: &[u32]) {
        let mut columns: BTreeMap<u32, Columns> = BTreeMap::new();
        let mut are_words: HashMap<Cell, bool> = HashMap::default();
        for (entry, invocation) in self.entries.iter().zip(counterparts) {
            if !entry.has_returned() {
                continue;
            }
            let invocation = &self.entries[*invocation as usize];
            let field = self
                .position_of(entry, Field::Answer)
                .map(|at| self.extra[at]);
            let answer = field.map_or(Cell::ABSENT, |field| field.value);
            let columns = columns.entry(entry.function).or_default();
            columns.name = columns.name.or(field.map(|field| field.name));
            let is_single_entry = entry.has_single_value || invocation.kind != Some(Kind::Invoke);
            let may_be_result = if is_single_entry {
                !self.has_arguments
            } else {
                !self.cells.are_equal(entry.value, invocation.value)
            };
            columns.has_values |= may_be_result && !entry.value.is_nothing();
            if is_single_entry && !columns.has_answers && !answer.is_nothing() {
                columns.has_answers = !*are_words.entry(answer).or_insert_with(|| {
                    let word = self.cells.as_name(answer).filter(|word| word.len() > 1);
                    let scope = self.cells.interned(columns.name.unwrap_or_default());
                    word.is_some_and(|word| {
                        self.answer_kind_in(scope, &word.into()).is_some()
                            || mentions_outcome(word).is_some()
                    })
                });
            }
        }
        for (function, columns) in columns {
            if let Some(name) = columns
                .name
                .filter(|_| columns.has_values && !columns.has_answers)
            {
                let [function, name] = [function, name].map(|it| self.cells.interned(it));
                self.dialect.infer_status_in_answer(function, name);
            }
        }
    }

    /// Returns the meaning of every value of a status, flag or error field. Also adds the inferred
    /// meanings to the dialect's command-line options, and records the first unrecognized word.
    pub(in crate::external) fn infer_signals(&mut self) -> Signals {
        let (statuses, conditional) = (self.statuses(), self.conditional_functions());
        let (mut signals, mut choices) = (Signals::default(), Vec::new());
        // In Jepsen's histories, an `ok` operation may carry an error that is only informational.
        let has_errors = !self.is_jepsen_format();
        for entry in self.entries.iter().filter(|entry| entry.has_returned()) {
            for field in self.extra(entry) {
                let is_relevant = match field.field {
                    Field::Status
                    | Field::Success
                    | Field::Failure
                    | Field::Open
                    | Field::Found => true,
                    Field::Condition => conditional.contains(&entry.function),
                    Field::Error => has_errors,
                    _ => false,
                };
                if !is_relevant || signals.contains(entry, field) {
                    continue;
                }
                let (name, value) = (
                    self.cells.interned(field.name),
                    self.cells.value(field.value),
                );
                let signal = if field.field == Field::Status {
                    let status = statuses.get(&field.name);
                    let status = status.filter(|it| it.functions.contains(&entry.function));
                    status.map(|it| {
                        Signal::Status(it.answers.meaning(field.value).unwrap_or(AnswerKind::Open))
                    })
                } else {
                    choices.extend(self.inferred_in_field(name, field.field, &value));
                    self.signal(name, field.field, &value)
                };
                signals.set(entry, field, signal);
            }
        }
        let word = self.find_in_signals(&signals, |found| {
            Signal::unknown_word(found.iter().cloned())
        });
        let error = self.find_in_signals(&signals, |found| {
            Signal::unknown_error(found.iter().cloned())
        });
        self.notes
            .extend(error.filter(|_| word.is_none()).as_ref().map(error_note));
        let unresolved_word = word.map(|word| ask_for_meaning("", &word, "in a flag or an error"));
        let mut first_unresolved = self.unresolved.take().or(unresolved_word);
        for Statuses { answers, .. } in statuses.values() {
            first_unresolved = first_unresolved.or_else(|| answers.unresolved(self, false));
            choices.extend(answers.choices(self));
        }
        self.unresolved = first_unresolved;
        choices
            .into_iter()
            .for_each(|choice| self.dialect.add(choice));
        signals
    }

    /// Returns the first value that `find` selects from the flags and errors of a completion.
    /// Returns `None` immediately if all words are known.
    fn find_in_signals(
        &self,
        signals: &Signals,
        find: impl Fn(&[(Signal, Value)]) -> Option<Value>,
    ) -> Option<Value> {
        if !signals.has_unknown_words() {
            return None;
        }
        let mut returned = self.entries.iter().filter(|entry| entry.has_returned());
        returned.find_map(|entry| {
            let signal = |field: &ExtraField| {
                Some((signals.of(entry, field)?, self.cells.value(field.value)))
            };
            find(&Vec::from_iter(self.extra(entry).filter_map(signal)))
        })
    }

    /// Returns the status fields by interned name.
    fn statuses(&self) -> BTreeMap<u32, Statuses> {
        let (mut statuses, mut blank) = (BTreeMap::new(), BTreeSet::new());
        for entry in self.entries.iter().filter(|entry| entry.has_returned()) {
            let fields = self.extra(entry);
            for field in fields.filter(|it| it.field == Field::Status) {
                if field.value.is_nothing() {
                    blank.insert((field.name, entry.function));
                    continue;
                }
                let status = statuses.entry(field.name).or_insert_with(|| Statuses {
                    answers: Answers::new(self.cells.interned(field.name), Payload::Nothing),
                    functions: BTreeSet::new(),
                });
                status.answers.add(field.value, self);
                status.functions.insert(entry.function);
            }
        }
        for (name, function) in blank {
            // Always record a `nil` status for a compare-and-set. A compare-and-set can be
            // rejected, so `nil` does not prove success if other operations have a status.
            let may_be_refused = is_swap(self.cells.interned(function));
            if let Some(status) = statuses
                .get_mut(&name)
                .filter(|it| may_be_refused || it.functions.contains(&function))
            {
                status.functions.insert(function);
                status.answers.add(Cell::NIL, self);
            }
        }
        statuses
    }

    /// Returns the functions to which a flag such as `swapped` applies. A function qualifies if its
    /// name suggests a lock acquisition or a compare-and-set, or if the flag is ever true for it.
    fn conditional_functions(&self) -> BTreeSet<u32> {
        let (mut seen, mut conditional) = (BTreeSet::new(), BTreeSet::new());
        let has_conditional_name = |function| {
            let name = plain(self.cells.interned(function));
            let has = |words: &[&str]| words.iter().any(|word| name.contains(word));
            is_swap(&name) || has(&["acquire", "lock"]) && !has(&["unlock", "release"])
        };
        for entry in self
            .entries
            .iter()
            .filter(|_| self.has(&[Field::Condition]))
        {
            let is_true = self.field(entry, Field::Condition) == Cell::TRUE;
            if is_true || seen.insert(entry.function) && has_conditional_name(entry.function) {
                conditional.insert(entry.function);
            }
        }
        conditional
    }
}
