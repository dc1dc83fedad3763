//! What a file says about operations, entry by entry.
//!
//! Jepsen writes two entries for each operation: its invocation and its completion. Other tools use one entry with both
//! times, other names, or other units. The reader has three stages:
//!
//! 1. [`parse`] turns text into a table of names and values.
//! 2. [`infer`] completes the user's [`Dialect`], which says what the names and words mean.
//! 3. [`apply`] reads the table in that dialect.
//!
//! The result has the form of a Jepsen history, in a quarter of the memory that a [`History`] takes.

mod answer;
mod apply;
mod choice;
mod dialect;
mod field;
mod history;
mod infer;
mod pairs;
mod parse;
mod read;
mod time;

#[cfg(test)]
mod tests;

use crate::edn::{Cell, Cells};
use crate::history::{History, Kind};
use field::Named;

pub use dialect::{Dialect, Order};
pub use parse::encoding::{MAX_TEXT_BYTES, read_text};
pub use parse::source::MAX_ENTRY_BYTES;
pub(crate) use {
    answer::{AnswerKind, mentions_outcome},
    choice::{Choice, option, scoped_answer, spelling},
    field::Field,
    infer::answers::{Answers, Besides},
    time::Moment,
};

/// The index of an entry that has none.
const NO_INDEX: u32 = u32::MAX;

/// What a file says, in the order in which it happened.
#[derive(Clone, Debug, Default)]
pub struct Transcript {
    pub(crate) cells: Cells,
    pub(crate) entries: Vec<Entry>,
    /// The fields that not every entry has, those of each entry together.
    further: Vec<Further>,
    /// What was taken for granted, in whole sentences without a full stop.
    notes: Vec<String>,
    /// What stands in the way of a verdict.
    pub(crate) obstacle: Option<String>,
    /// An outcome that is not known, with the options that decide it. Such operations are indeterminate.
    pub(crate) doubt: Option<String>,
    /// The line of the first operation that began when others ended, so that the file does not tell what came first.
    pub(crate) guess: Option<u32>,
    /// Whether the file has completions only: then nothing is known about the times.
    pub(crate) lacks_invocations: bool,
    /// Whether entries speak of whole operations.
    has_spans: bool,
    /// Whether one of these says when it ended.
    has_ends: bool,
    /// Whether values stand under a name for arguments, so that they are no answers.
    has_arguments: bool,
    /// Whether a field says of some operation that it found no value.
    pub(crate) tells_nothing: bool,
    /// The number of the name of the time among the texts.
    time_name: u32,
    /// For each meaning, whether a further field has it.
    meanings: [bool; field::FIELDS],
    pub(crate) dialect: Dialect,
    pub(crate) is_json: bool,
    /// Whether steps of transactions may have other names than in Jepsen's histories.
    has_odd_steps: bool,
    times: time::Times,
    /// The lines of the maps that are no operations.
    foreign: Vec<u32>,
    /// Where a list of operations stands deep inside the first such map, as `jq` names it.
    nested: Option<String>,
    /// What is known by now of values in the fields for kinds and functions.
    kinds: Vec<(Cell, Option<Kind>)>,
    functions: Vec<(Cell, u32)>,
}

/// The invocation or the completion of an operation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Entry {
    /// A number for a client, once all are known; anything else injects faults.
    pub process: Cell,
    pub value: Cell,
    pub moment: Moment,
    /// The number of the function's name among the texts.
    pub function: u32,
    pub index: u32,
    line: u32,
    /// Where its further fields begin.
    further: u32,
    /// A number that it shares with the other entry of a whole operation.
    number: u32,
    pub kind: Option<Kind>,
    /// Whether the file has one value for the whole operation, which may be the argument or the answer.
    pub is_whole: bool,
    /// Whether a field says that there was no value, whatever the value is.
    pub found_nothing: bool,
}

/// Entries are many: every byte counts two million times in a history of a million operations.
const _: () = assert!(size_of::<Entry>() <= 48);

/// A field that not every entry has.
#[derive(Clone, Copy, Debug)]
struct Further {
    /// The place of the first one of the same entry.
    first: u32,
    field: Field,
    /// The number of its name among the texts.
    name: u32,
    value: Cell,
}

impl Entry {
    /// The number of the client; `None` for what injects faults.
    pub fn client(&self) -> Option<u64> {
        self.process.as_int().map(|client| client as u64)
    }
}

impl Transcript {
    /// Returns what was taken for granted where the file leaves something open, and how to say otherwise: whole
    /// sentences without a full stop.
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    /// Returns the number of entries.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns the number of operations that clients began.
    pub fn operations(&self) -> usize {
        let begins = |entry: &&Entry| entry.kind == Some(Kind::Invoke) || self.lacks_invocations;
        let of_clients = self.entries.iter().filter(|entry| entry.client().is_some());
        of_clients.filter(begins).count()
    }

    /// Returns whether there are no entries.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Whether the file is as Jepsen writes it, so that further fields are remarks.
    pub(crate) fn is_of_jepsen(&self) -> bool {
        !self.is_json && !self.has_spans
    }

    /// Whether any entry has a further field with one of these meanings.
    pub(crate) fn has(&self, meanings: &[Field]) -> bool {
        meanings.iter().any(|field| self.meanings[*field as usize])
    }

    /// The value of a further field.
    pub(crate) fn field(&self, entry: &Entry, field: Field) -> Cell {
        let place = self.place_of(entry, field);
        place.map_or(Cell::ABSENT, |place| self.further[place].value)
    }

    /// The name of a further field.
    pub(crate) fn name_of(&self, entry: &Entry, field: Field) -> Option<&str> {
        Some(
            self.cells
                .named(self.further[self.place_of(entry, field)?].name),
        )
    }

    fn place_of(&self, entry: &Entry, field: Field) -> Option<usize> {
        let found = self.further(entry).position(|it| it.field == field);
        Some(found? + entry.further as usize)
    }

    /// The further fields of an entry.
    fn further(&self, entry: &Entry) -> impl Iterator<Item = &Further> + Clone {
        let first = entry.further;
        let fields = self.further.get(first as usize..).unwrap_or_default();
        fields.iter().take_while(move |field| field.first == first)
    }

    /// Adds the fields that only some entries have, and returns where they begin.
    fn add_further(&mut self, fields: impl Iterator<Item = (Named, Cell)>) -> u32 {
        let first = self.further.len() as u32;
        for (Named { field, name, .. }, value) in fields {
            self.meanings[field as usize] = true;
            self.further.push(Further {
                first,
                field,
                name,
                value,
            });
        }
        match self.further.len() > first as usize {
            true => first,
            false => u32::MAX,
        }
    }
}

impl From<&History> for Transcript {
    /// Takes a history as it is.
    fn from(history: &History) -> Transcript {
        let mut transcript = Transcript::default();
        history
            .iter()
            .for_each(|operation| transcript.add(operation));
        transcript.lacks_invocations = history.iter().all(|op| op.kind != Kind::Invoke);
        transcript
    }
}
