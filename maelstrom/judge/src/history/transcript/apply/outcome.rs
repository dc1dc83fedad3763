//! How operations ended, and what they returned.
//!
//! Jepsen says the first in `type` and the second in `value`. Others return in any case, and say the rest in fields of their
//! own: `result`, `status`, `ok`, `error`, `timeout`.

use std::collections::{BTreeMap, BTreeSet};

use foldhash::HashMap;

use super::draft::is_swap;
use crate::edn::{Cell, plain};
use crate::history::Kind;
use crate::history::transcript::answer::{Said, mentions_outcome};
use crate::history::transcript::dialect::option;
use crate::history::transcript::field::Field;
use crate::history::transcript::infer::answers::{Answers, Besides};
use crate::history::transcript::{Entry, Further, Transcript};

/// What the completions of one function have in `value` and in a field for the answer.
#[derive(Clone, Copy, Debug, Default)]
struct Columns {
    /// Whether `value` says more than the invocation did.
    has_values: bool,
    /// Whether the other field may hold more than a word for the outcome.
    has_answers: bool,
}

/// What one field for the status holds.
#[derive(Clone, Debug)]
struct Statuses {
    answers: Answers,
    /// The functions that ever have a status in it. For the others, `nil` there says nothing.
    functions: BTreeSet<u32>,
}

/// How the operations of one function ended that have returned.
#[derive(Clone, Copy, Debug, Default)]
struct Tally {
    returned: usize,
    has_ok: bool,
    /// The number of the name of their flag for success.
    flag: Option<u32>,
}

impl Transcript {
    /// Makes the answer of each completion its value, and keeps in the field for the answer what the value was. If `value` holds
    /// the answers already, the other field is a status.
    pub(super) fn answers(&mut self, counterparts: &[u32]) {
        if !self.has(&[Field::Answer]) {
            return;
        }
        let mut columns: HashMap<u32, Columns> = HashMap::default();
        let mut are_words: HashMap<Cell, bool> = HashMap::default();
        for (entry, begun) in self.entries.iter().zip(counterparts) {
            if !entry.has_returned() {
                continue;
            }
            let (begun, answer) = (
                &self.entries[*begun as usize],
                self.field(entry, Field::Answer),
            );
            let columns = columns.entry(entry.function).or_default();
            let is_alone = entry.is_whole || begun.kind != Some(Kind::Invoke);
            let is_new = match is_alone {
                true => !self.has_arguments,
                false => !self.cells.are_equal(entry.value, begun.value),
            };
            columns.has_values |= is_new && !entry.value.is_nothing();
            if is_alone && !columns.has_answers && !answer.is_nothing() {
                columns.has_answers = !*are_words.entry(answer).or_insert_with(|| {
                    let word = self.cells.as_name(answer).filter(|word| word.len() > 1);
                    word.is_some_and(|word| {
                        self.said(&word.into()).is_some() || mentions_outcome(word).is_some()
                    })
                });
            }
        }
        for (place, begun) in counterparts.iter().enumerate() {
            let entry = self.entries[place];
            let Some(at) = self.place_of(&entry, Field::Answer) else {
                continue;
            };
            if entry.kind == Some(Kind::Invoke) {
                continue;
            }
            let columns = columns.get(&entry.function).copied().unwrap_or_default();
            if columns.has_values && !columns.has_answers {
                self.further[at].field = Field::Status;
                self.meanings[Field::Status as usize] = true;
                self.entries[place].value = entry.value.or(self.entries[*begun as usize].value);
            } else {
                self.entries[place].value = self.further[at].value;
                self.further[at].value = entry.value.or(Cell::NIL);
                self.entries[place].is_whole = false;
                self.entries[*begun as usize].is_whole = false;
            }
        }
    }

    /// Finds out how the operations ended that have returned.
    pub(in crate::history) fn outcomes(&mut self) {
        use Field::{Condition, Error, Failure, Found, Open, Status, Success};
        if !self.has(&[Status, Success, Condition, Failure, Open, Found, Error]) {
            return;
        }
        let (statuses, conditional) = (self.statuses(), self.conditional_functions());
        // In Jepsen's histories, an operation that ended ok may have an error as a remark.
        let has_errors = !self.is_of_jepsen();
        // Few combinations of flags and errors occur.
        let mut known: HashMap<Vec<(Field, Cell)>, Option<Said>> = HashMap::default();
        let mut tallies: BTreeMap<u32, Tally> = BTreeMap::new();
        for place in 0..self.entries.len() {
            let entry = self.entries[place];
            if !entry.has_returned() {
                continue;
            }
            let tells = |field: &&Further| match field.field {
                Status | Success | Failure | Open | Found => true,
                Condition => conditional.contains(&entry.function),
                Error => has_errors,
                _ => false,
            };
            let fields = || self.further(&entry).filter(tells);
            let status = |field: &Further| {
                let status = statuses.get(&field.name)?;
                let is_told = status.functions.contains(&entry.function);
                status.answers.outcome(field.value).filter(|_| is_told)
            };
            let status = fields().filter_map(status).max().unwrap_or(Kind::Ok);
            let doubt = fields()
                .filter(|it| it.field == Error && status != Kind::Fail)
                .find_map(|it| self.error_doubt(it.value));
            // A status with a meaning of its own in this field is not read again.
            let is_unscoped = |it: &&Further| {
                let given = || {
                    self.dialect
                        .answer_in(self.cells.named(it.name), &self.cells.value(it.value))
                };
                it.field != Status || !self.dialect.has_answers() || given().is_none()
            };
            let mut flags: Vec<_> = fields()
                .filter(is_unscoped)
                .map(|it| (it.field, it.value))
                .collect();
            let given = fields().filter(|it| !is_unscoped(it)).filter_map(|it| {
                self.dialect
                    .answer_in(self.cells.named(it.name), &self.cells.value(it.value))
            });
            let given = given.max();
            flags.retain(|(field, _)| *field != Error || given != Some(Said::No));
            let said = *known.entry(flags).or_insert_with_key(|flags| {
                let values = flags
                    .iter()
                    .map(|(field, cell)| (*field, self.cells.value(*cell)));
                self.said_by(values)
            });
            let said = said.max(given);
            // A write that finds no value is done all the same, unless its status is that.
            let found_nothing = said == Some(Said::Empty);
            let is_flag = found_nothing && self.field(&entry, Found) == Cell::FALSE;
            let said = said.filter(|_| !is_flag).map(Said::outcome);
            let kind = Some(status).max(said);
            let tally = tallies.entry(entry.function).or_default();
            tally.returned += 1;
            tally.has_ok |= kind == Some(Kind::Ok);
            tally.flag = tally
                .flag
                .or(fields().find(|it| it.field == Success).map(|it| it.name));
            self.doubt = self.doubt.take().or(doubt);
            self.tells_nothing |= found_nothing;
            self.entries[place] = Entry {
                kind,
                found_nothing,
                ..entry
            };
        }
        self.note_outcomes(&statuses, &tallies);
    }

    /// An error that is not known leaves the outcome indeterminate. That is in doubt if it reads like a refusal.
    fn error_doubt(&self, error: Cell) -> Option<String> {
        let text = self.cells.as_name(error).filter(|_| self.doubt.is_none())?;
        let is_refusal =
            mentions_outcome(text) == Some(Said::No) && self.said(&text.into()).is_none();
        let [fail, info] =
            is_refusal.then(|| ["fail", "info"].map(|it| option("answer", it, text)))?;
        Some(format!(
            "it is not known what the error {text:?} means: say {fail} if the operation did not take effect, or {info} if \
             it may have"
        ))
    }

    /// The fields for statuses, by the numbers of their names.
    fn statuses(&self) -> BTreeMap<u32, Statuses> {
        let (mut statuses, mut blank) = (BTreeMap::new(), BTreeSet::new());
        for entry in self.entries.iter().filter(|entry| entry.has_returned()) {
            let fields = self.further(entry);
            for field in fields.filter(|it| it.field == Field::Status) {
                if field.value.is_nothing() {
                    blank.insert((field.name, entry.function));
                    continue;
                }
                let status = statuses.entry(field.name).or_insert_with(|| Statuses {
                    answers: Answers::new(self.cells.named(field.name), Besides::Nothing),
                    functions: BTreeSet::new(),
                });
                status.answers.add(field.value, self);
                status.functions.insert(entry.function);
            }
        }
        for (name, function) in blank {
            if let Some(status) = statuses
                .get_mut(&name)
                .filter(|it| it.functions.contains(&function))
            {
                status.answers.add(Cell::NIL, self);
            }
        }
        statuses
    }

    /// The functions for which a flag such as `swapped` counts: those that are called so, and those for which it is ever true.
    fn conditional_functions(&self) -> BTreeSet<u32> {
        let (mut seen, mut conditional) = (BTreeSet::new(), BTreeSet::new());
        let is_called_so = |function| {
            let name = plain(self.cells.named(function));
            let has = |words: &[&str]| words.iter().any(|word| name.contains(word));
            is_swap(&name) || has(&["acquire", "lock"]) && !has(&["unlock", "release"])
        };
        for entry in self
            .entries
            .iter()
            .filter(|_| self.has(&[Field::Condition]))
        {
            let is_true = self.field(entry, Field::Condition) == Cell::TRUE;
            if is_true || seen.insert(entry.function) && is_called_so(entry.function) {
                conditional.insert(entry.function);
            }
        }
        conditional
    }

    fn note_outcomes(
        &mut self,
        statuses: &BTreeMap<u32, Statuses>,
        tallies: &BTreeMap<u32, Tally>,
    ) {
        for Statuses { answers, .. } in statuses.values() {
            self.doubt = self.doubt.take().or_else(|| answers.doubt(self, false));
            for choice in answers.choices(self) {
                self.dialect.add(choice);
            }
        }
        for (function, tally) in tallies {
            if let Some(flag) = tally.flag.filter(|_| !tally.has_ok && tally.returned > 2) {
                let [function, flag] = [*function, flag].map(|name| self.cells.named(name));
                let ignore = option("field", "ignore", flag);
                self.notes.push(format!(
                    "by the field {flag:?}, no {function} succeeded; if it says something else, say {ignore}"
                ));
            }
        }
    }
}

impl Entry {
    /// Whether it is the completion of a client's operation that is not known to have gone wrong.
    fn has_returned(&self) -> bool {
        self.kind == Some(Kind::Ok) && self.client().is_some()
    }
}
