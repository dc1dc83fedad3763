//! Guesses the meaning of *unknown fields*: fields in a history file whose names the parser does
//! not recognize.
//!
//! Most unknown fields are irrelevant. But a field that holds the times, the keys or the responses
//! can change the verdict, so it must not be silently ignored.
//!
//! A `Transcript` is the parsed file, and an `Entry` is one of its records. A `Cell` is a parsed
//! value. The enum `Field` lists the meanings that a field can have. For example, a `Field::Answer`
//! holds an operation's response. Field names are interned as `u32` IDs.
//!
//! A field can be a key if every invocation has it, and its values vary and repeat. Fields such as `node` and `host`
//! are not keys, because the replicas of an object must agree. Sequence numbers, and the fields of transactions, are
//! suspected only if the history is invalid.

use std::collections::BTreeSet;

use foldhash::HashSet;

use crate::edn::Cell;
use crate::history::Kind;
use crate::reader::cli_option::format_option;
use crate::reader::time::RawTime;
use crate::reader::{Entry, Field, Transcript};

impl Transcript {
    /// Returns the names of the unknown fields, in order of first appearance.
    pub fn unknown_fields(&self) -> Vec<u32> {
        let mut seen = BTreeSet::new();
        let fields = self
            .extra
            .iter()
            .filter(|field| matches!(field.field, Field::Other | Field::Label));
        let names = fields.map(|field| field.name);
        names.filter(|name| seen.insert(*name)).collect()
    }

    /// Returns the value of the field `name` in `entry`, or `Cell::ABSENT` if there is no such
    /// field. This searches only the *extra* fields, which are stored outside the `Entry` struct.
    pub fn field_value_by_name(&self, entry: &Entry, name: u32) -> Cell {
        let found = self.extra_fields(entry).find(|field| field.name == name);
        found.map_or(Cell::ABSENT, |field| field.value)
    }

    /// Returns a copy of the transcript that interprets the unknown field `name` as `meaning`.
    pub fn with_field_meaning(&self, name: u32, meaning: Field) -> Transcript {
        let mut copy = self.clone();
        copy.has_extra_field[meaning as usize] = true;
        for field in copy.extra.iter_mut().filter(|field| field.name == name) {
            field.field = meaning;
        }
        if meaning == Field::Key {
            // If an entry already has a key, combine the old and new keys into a composite key.
            for entry in &self.entries {
                if let Some(position) = self.field_position(entry, Field::Key) {
                    let parts = [
                        self.field_value_by_name(entry, name),
                        self.extra[position].value,
                    ];
                    let key = copy.cells.store_sequence(&parts, true);
                    let fields = copy.extra[entry.extra_start as usize..].iter_mut();
                    for field in fields.take_while(|field| field.entry_start == entry.extra_start) {
                        if field.field == Field::Key {
                            field.value = key;
                        }
                    }
                }
            }
            copy.dialect.set_key(self.cells.interned_text(name));
        }
        for (entry, original) in copy.entries.iter_mut().zip(&self.entries) {
            let holds_value = meaning == Field::Value
                || (meaning == Field::Answer && entry.kind != Some(Kind::Invoke));
            if holds_value {
                entry.value = self.field_value_by_name(original, name).or(entry.value);
            }
            // `has_single_value` means that the argument and the response share one field.
            entry.has_single_value &= meaning != Field::Answer;
        }
        if matches!(meaning, Field::Success | Field::Status) {
            copy.resolve_outcomes();
        }
        copy
    }

    /// Parses the value of the field `name` as a time.
    fn parse_time_field(&self, entry: &Entry, name: u32) -> Option<f64> {
        RawTime::parse(self.field_value_by_name(entry, name), None, &self.cells)
            .map(RawTime::as_float)
    }

    /// Returns a hint for the user if each entry seems to describe a whole operation, but the
    /// parser did not find both a start time and an end time.
    ///
    /// Without both times, all operations would overlap, and nearly every history would be valid.
    pub(in crate::reader) fn missing_start_or_end_hint(&self) -> Option<String> {
        let requirement = "entries for whole operations need both times";
        if self.has_single_entry_operations && !self.has_end_times {
            return Some(format!(
                "{requirement}: name the second one with --field end=NAME"
            ));
        }
        if !self.lacks_invocations {
            return None;
        }
        let entries = || self.entries.iter().filter(|entry| entry.client().is_some());
        let first = entries().next()?;
        let fields = || {
            self.extra_fields(first)
                .filter(|field| field.field != Field::Ignored)
        };
        let names = || fields().map(|field| field.name);
        let times = |start, end| {
            entries().map(move |entry| [start, end].map(|name| self.parse_time_field(entry, name)))
        };
        // Two fields look like start and end times if three conditions hold. First, no operation
        // ends before it starts. Second, at least one operation has a nonzero duration. Third, at
        // least one operation starts after the file's first operation has ended.
        let are_start_and_end = |&[start, end]: &[u32; 2]| {
            times(start, end).all(|[start, end]| start.is_some() && (start <= end || end.is_none()))
                && times(start, end).any(|[start, end]| start < end)
                && times(start, end).any(|[start, _]| start > self.parse_time_field(first, end))
        };
        let mut pairs = names().flat_map(|start| names().map(move |end| [start, end]));
        if let Some(field_pair) = pairs.find(are_start_and_end) {
            let [start_name, end_name] = field_pair.map(|name| self.cells.interned_text(name));
            let [start, end] = [
                format_option("field", "start", start_name),
                format_option("field", "end", end_name),
            ];
            return Some(format!(
                "{requirement}; if they are {start_name:?} and {end_name:?}, use {start} {end}"
            ));
        }
        let has_end =
            RawTime::parse(self.field_value(first, Field::End), None, &self.cells).is_some();
        has_end.then(|| format!("{requirement}: name the first one with --field start=NAME"))
    }

    /// Returns a hint for the user if the parser found no timestamps, but an unknown field may hold
    /// them.
    ///
    /// The hint is given only if the order of the entries shows no concurrency: either the entries
    /// are grouped by client, or each operation completes before the next one is invoked. The field
    /// must hold numbers or dates that increase within each client's entries.
    pub(in crate::reader) fn time_field_hint(&self) -> Option<String> {
        if !self.has_any_field(&[Field::Other])
            || self.entries.iter().any(|entry| !entry.timestamp.is_none())
        {
            return None;
        }
        let entries: Vec<&Entry> = self
            .entries
            .iter()
            .filter(|entry| entry.client().is_some())
            .collect();
        let is_same_client = |a: &&Entry, b: &&Entry| a.process == b.process;
        let client_count = (entries.iter().map(|entry| entry.process))
            .collect::<HashSet<Cell>>()
            .len();
        let are_overlapping =
            |pair: &[&Entry]| pair.iter().all(|entry| entry.kind == Some(Kind::Invoke));
        let looks_sequential = entries.chunk_by(is_same_client).count() == client_count
            || !entries.windows(2).any(are_overlapping);
        if client_count < 2 || client_count == entries.len() || !looks_sequential {
            return None;
        }
        let mut by_client = entries.clone();
        by_client.sort_by_key(|entry| entry.client());
        let clients: Vec<&[&Entry]> = by_client.chunk_by(is_same_client).collect();
        let is_time = |name: &u32| {
            let time = |entry: &&Entry| self.parse_time_field(entry, *name);
            let is_ascending = |client_entries: &&[&Entry]| {
                time(&client_entries[0]).is_some() && client_entries.iter().map(time).is_sorted()
            };
            let does_time_advance = |client_entries: &&[&Entry]| {
                time(&client_entries[0]) < client_entries.last().and_then(time)
            };
            // If every client starts at the same value, the field holds sequence numbers, not
            // times.
            let have_different_starts = clients
                .iter()
                .any(|client_entries| time(&client_entries[0]) != time(&entries[0]));
            clients.iter().all(is_ascending)
                && clients.iter().any(does_time_advance)
                && have_different_starts
                && !entries.iter().map(time).is_sorted()
        };
        let name = self
            .cells
            .interned_text(self.unknown_fields().into_iter().find(is_time)?);
        let [time, ignore] =
            ["time", "ignore"].map(|meaning| format_option("field", meaning, name));
        Some(format!(
            "the file lists its operations one after the other, and {name:?} may show that they overlapped. If it is \
             the time, use {time}; if not, use {ignore}"
        ))
    }
}
