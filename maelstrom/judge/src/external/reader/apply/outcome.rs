//! Determines the outcome and the result of each operation.
//!
//! Jepsen records the outcome in `type` and the result in `value`. Other tools give every
//! completion the same type, and put the outcome in separate fields such as `result`, `status`,
//! `ok`, `error` and `timeout`.

use std::collections::BTreeMap;

use foldhash::HashMap;

use crate::edn::Cell;
use crate::external::reader::answer::{AnswerKind, Signal};
use crate::external::reader::choice::option;
use crate::external::reader::field::Field;
use crate::external::reader::{Entry, ExtraField, Transcript};
use crate::history::Kind;

/// The meaning of each value of a status, flag or error field.
#[derive(Debug, Default)]
pub(in crate::external) struct Signals(HashMap<Occurrence, Option<Signal>>);

/// A combination of a function, a field name and a value.
#[derive(Debug, PartialEq, Eq, Hash)]
struct Occurrence {
    function: u32,
    name: u32,
    value: Cell,
}

impl Occurrence {
    fn of(entry: &Entry, field: &ExtraField) -> Occurrence {
        Occurrence {
            function: entry.function,
            name: field.name,
            value: field.value,
        }
    }
}

impl Signals {
    pub(in crate::external::reader) fn contains(&self, entry: &Entry, field: &ExtraField) -> bool {
        self.0.contains_key(&Occurrence::of(entry, field))
    }

    pub(in crate::external::reader) fn set(
        &mut self,
        entry: &Entry,
        field: &ExtraField,
        signal: Option<Signal>,
    ) {
        self.0.insert(Occurrence::of(entry, field), signal);
    }

    pub(in crate::external::reader) fn of(
        &self,
        entry: &Entry,
        field: &ExtraField,
    ) -> Option<Signal> {
        *self.0.get(&Occurrence::of(entry, field))?
    }

    pub fn has_unknown_words(&self) -> bool {
        self.0
            .values()
            .any(|it| matches!(it, Some(Signal::UnknownError | Signal::UnknownFlag)))
    }
}

/// Outcome statistics for the completed operations of one function.
#[derive(Clone, Copy, Debug, Default)]
struct Tally {
    returned: usize,
    has_ok: bool,
    /// The interned name of the function's success flag.
    flag: Option<u32>,
}

impl Transcript {
    /// Swaps the value and the answer field of each completion, so that the value is the response.
    /// If the dialect defines a function's answer field as a status, the field is relabeled instead
    /// of swapped.
    pub(in crate::external) fn apply_answers(&mut self, counterparts: &[u32]) {
        let mut are_statuses: HashMap<u32, bool> = HashMap::default();
        for (position, invocation) in counterparts.iter().enumerate() {
            let entry = self.entries[position];
            let Some(at) = self.position_of(&entry, Field::Answer) else {
                continue;
            };
            if entry.kind == Some(Kind::Invoke) {
                continue;
            }
            let is_status =
                || (self.dialect).has_status_in_answer(self.cells.interned(entry.function));
            if *are_statuses.entry(entry.function).or_insert_with(is_status) {
                self.extra[at].field = Field::Status;
                self.meanings[Field::Status as usize] = true;
                self.entries[position].value =
                    entry.value.or(self.entries[*invocation as usize].value);
            } else {
                self.entries[position].value = self.extra[at].value;
                self.extra[at].value = entry.value.or(Cell::NIL);
                self.entries[position].has_single_value = false;
                self.entries[*invocation as usize].has_single_value = false;
            }
        }
    }

    /// Sets the outcome of each operation that returned.
    pub(in crate::external) fn apply_signals(&mut self, signals: &Signals) {
        let mut tallies: BTreeMap<u32, Tally> = BTreeMap::new();
        for position in 0..self.entries.len() {
            let entry = self.entries[position];
            if !entry.has_returned() {
                continue;
            }
            let (mut is_missing, mut flag) = (false, None);
            let entry_signals = self.extra(&entry).filter_map(|field| {
                let signal = signals.of(&entry, field)?;
                is_missing |= field.field == Field::Found;
                flag = flag.or((field.field == Field::Success).then_some(field.name));
                Some(signal)
            });
            let answer_kind = Signal::combine(entry_signals);
            // An operation with `found: false` still succeeded, unlike one with a "not found" status.
            let found_nothing = answer_kind == Some(AnswerKind::Empty);
            let kind = answer_kind
                .filter(|_| !(found_nothing && is_missing))
                .map_or(Kind::Ok, AnswerKind::outcome);
            let tally = tallies.entry(entry.function).or_default();
            tally.returned += 1;
            tally.has_ok |= kind == Kind::Ok;
            tally.flag = tally.flag.or(flag);
            self.marks_not_found |= found_nothing;
            self.entries[position] = Entry {
                kind: Some(kind),
                found_nothing,
                ..entry
            };
        }
        for (function, tally) in tallies {
            if let Some(flag) = tally.flag.filter(|_| !tally.has_ok && tally.returned > 2) {
                let [function, flag] = [function, flag].map(|name| self.cells.interned(name));
                let ignore = option("field", "ignore", flag);
                self.notes.push(format!(
                    "according to the field {flag:?}, no {function} succeeded; if it is not a success flag, use \
                     {ignore}"
                ));
            }
        }
    }
}

impl Entry {
    /// Returns whether this is a client's completion that is not known to have failed or timed out.
    pub(in crate::external) fn has_returned(&self) -> bool {
        self.kind == Some(Kind::Ok) && self.client().is_some()
    }
}
