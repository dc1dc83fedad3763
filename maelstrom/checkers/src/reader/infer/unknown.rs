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
                    copy.replace_key(entry, key);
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

    /// Stores `key` in every key field of `entry`.
    fn replace_key(&mut self, entry: &Entry, key: Cell) {
        let fields = self.extra[entry.extra_start as usize..]
            .iter_mut()
            .take_while(|field| field.entry_start == entry.extra_start);
        for field in fields.filter(|field| field.field == Field::Key) {
            field.value = key;
        }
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
        let first = self.entries.iter().find(|entry| entry.client().is_some())?;
        if let Some((start_field, end_field)) = self.find_start_and_end_fields(first) {
            let start_name = self.cells.interned_text(start_field);
            let end_name = self.cells.interned_text(end_field);
            let start = format_option("field", "start", start_name);
            let end = format_option("field", "end", end_name);
            return Some(format!(
                "{requirement}; if they are {start_name:?} and {end_name:?}, use {start} {end}"
            ));
        }
        let has_end =
            RawTime::parse(self.field_value(first, Field::End), None, &self.cells).is_some();
        has_end.then(|| format!("{requirement}: name the first one with --field start=NAME"))
    }

    /// Returns the names of two fields that look like start and end times. `first` is the file's
    /// first entry from a client.
    fn find_start_and_end_fields(&self, first: &Entry) -> Option<(u32, u32)> {
        let names: Vec<u32> = self
            .extra_fields(first)
            .filter(|field| field.field != Field::Ignored)
            .map(|field| field.name)
            .collect();
        for &start in &names {
            for &end in &names {
                if self.look_like_start_and_end(start, end, first) {
                    return Some((start, end));
                }
            }
        }
        None
    }

    /// Two fields look like start and end times if three conditions hold. First, no operation ends
    /// before it starts. Second, at least one operation has a nonzero duration. Third, at least one
    /// operation starts after the operation `first` has ended.
    fn look_like_start_and_end(&self, start_field: u32, end_field: u32, first: &Entry) -> bool {
        let first_end = self.parse_time_field(first, end_field);
        let mut has_duration = false;
        let mut has_later_start = false;
        for entry in self.entries.iter().filter(|entry| entry.client().is_some()) {
            let Some(start) = self.parse_time_field(entry, start_field) else {
                return false;
            };
            let end = self.parse_time_field(entry, end_field);
            let is_ordered = end.is_none_or(|end| start <= end);
            if !is_ordered {
                return false;
            }
            has_duration |= end.is_some_and(|end| start < end);
            has_later_start |= first_end.is_none_or(|first_end| start > first_end);
        }
        has_duration && has_later_start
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
        let client_count = entries
            .iter()
            .map(|entry| entry.process)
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
        let field = self
            .unknown_fields()
            .into_iter()
            .find(|name| self.looks_like_time(*name, &entries, &clients))?;
        let name = self.cells.interned_text(field);
        let [time, ignore] =
            ["time", "ignore"].map(|meaning| format_option("field", meaning, name));
        Some(format!(
            "the file lists its operations one after the other, and {name:?} may show that they overlapped. If it is \
             the time, use {time}; if not, use {ignore}"
        ))
    }

    /// Returns whether the field `name` looks like a time that contradicts the order of the file.
    /// `entries` is in file order, and `clients` holds the same entries, grouped by client.
    fn looks_like_time(&self, name: u32, entries: &[&Entry], clients: &[&[&Entry]]) -> bool {
        let time = |entry: &&Entry| self.parse_time_field(entry, name);
        let first_time = |entries: &[&Entry]| entries.first().and_then(time);
        let last_time = |entries: &[&Entry]| entries.last().and_then(time);
        let is_ascending = |entries: &[&Entry]| entries.iter().map(time).is_sorted();

        let ascends_per_client = clients
            .iter()
            .all(|client| first_time(client).is_some() && is_ascending(client));
        if !ascends_per_client {
            return false;
        }
        let advances = clients
            .iter()
            .any(|client| first_time(client) < last_time(client));
        // If every client starts at the same value, the field holds sequence numbers, not times.
        let have_different_starts = clients
            .iter()
            .any(|client| first_time(client) != first_time(entries));
        advances && have_different_starts && !is_ascending(entries)
    }
}
