//! Looks for possible meanings of unrecognized fields.
//!
//! Most such fields are irrelevant. But a field that holds the times, the keys or the responses
//! determines the verdict, so it must not be silently ignored.

use std::collections::BTreeSet;

use foldhash::HashSet;

use crate::edn::Cell;
use crate::external::reader::choice::option;
use crate::external::reader::time::Stamp;
use crate::external::reader::{Entry, Field, Transcript};
use crate::history::Kind;

impl Transcript {
    /// Returns the interned names of the unknown fields, in order of first appearance.
    pub(crate) fn unknown_fields(&self) -> Vec<u32> {
        let mut seen = BTreeSet::new();
        let fields = self
            .extra
            .iter()
            .filter(|it| matches!(it.field, Field::Other | Field::Label));
        let names = fields.map(|field| field.name);
        names.filter(|name| seen.insert(*name)).collect()
    }

    /// Returns the value of the additional field with this name.
    pub(crate) fn named_field(&self, entry: &Entry, name: u32) -> Cell {
        let found = self.extra(entry).find(|field| field.name == name);
        found.map_or(Cell::ABSENT, |field| field.value)
    }

    /// Returns a copy of the transcript in which the unknown field `name` has this meaning.
    pub(crate) fn with_field(&self, name: u32, meaning: Field) -> Transcript {
        let mut copy = self.clone();
        copy.meanings[meaning as usize] = true;
        for field in copy.extra.iter_mut().filter(|field| field.name == name) {
            field.field = meaning;
        }
        // A second key field is combined with the first.
        for entry in self.entries.iter().filter(|_| meaning == Field::Key) {
            if let Some(position) = self.position_of(entry, Field::Key) {
                let parts = [self.named_field(entry, name), self.extra[position].value];
                let key = copy.cells.sequence(&parts, true);
                let fields = copy.extra[entry.extra as usize..].iter_mut();
                for field in fields.take_while(|it| it.first == entry.extra) {
                    if field.field == Field::Key {
                        field.value = key;
                    }
                }
            }
        }
        if meaning == Field::Key {
            copy.dialect.set_key(self.cells.interned(name));
        }
        for (entry, original) in copy.entries.iter_mut().zip(&self.entries) {
            let holds_value = meaning == Field::Value
                || (meaning == Field::Answer && entry.kind != Some(Kind::Invoke));
            if holds_value {
                entry.value = self.named_field(original, name).or(entry.value);
            }
            entry.has_single_value &= meaning != Field::Answer;
        }
        if matches!(meaning, Field::Success | Field::Status) {
            copy.resolve_outcomes();
        }
        copy
    }

    /// Parses an additional field as a time.
    fn time_in(&self, entry: &Entry, name: u32) -> Option<f64> {
        Stamp::of(self.named_field(entry, name), None, &self.cells).map(Stamp::as_float)
    }

    /// Returns a message if each entry seems to hold both an invocation and its completion, but the start or end
    /// field is unknown. Without both times, all operations would overlap, and nearly every history
    /// would be valid.
    pub(in crate::external) fn missing_start_or_end_hint(&self) -> Option<String> {
        let advice = "entries for whole operations need both times";
        if self.has_spans && !self.has_ends {
            return Some(format!(
                "{advice}: name the second one with --field end=NAME"
            ));
        }
        if !self.lacks_invocations {
            return None;
        }
        let entries = || self.entries.iter().filter(|entry| entry.client().is_some());
        let first = entries().next()?;
        let fields = || self.extra(first).filter(|it| it.field != Field::Ignored);
        let names = || fields().map(|field| field.name);
        let times = |a, b| entries().map(move |entry| [a, b].map(|it| self.time_in(entry, it)));
        // Two fields look like a start and an end if no operation ends before it begins, and some
        // operation begins after the first one has ended.
        let are_start_and_end = |&[a, b]: &[u32; 2]| {
            times(a, b).all(|[a, b]| a.is_some() && (a <= b || b.is_none()))
                && times(a, b).any(|[a, b]| a < b)
                && times(a, b).any(|[a, _]| a > self.time_in(first, b))
        };
        let mut pairs = names().flat_map(|a| names().map(move |b| [a, b]));
        if let Some(ends) = pairs.find(are_start_and_end) {
            let [a, b] = ends.map(|name| self.cells.interned(name));
            let [start, end] = [option("field", "start", a), option("field", "end", b)];
            return Some(format!(
                "{advice}; if they are {a:?} and {b:?}, use {start} {end}"
            ));
        }
        let has_end = Stamp::of(self.field(first, Field::End), None, &self.cells).is_some();
        has_end.then(|| format!("{advice}: name the first one with --field start=NAME"))
    }

    /// Returns a message if an unrecognized field may hold the time. A field is a candidate if it
    /// holds numbers or dates that increase for each client, and the file is grouped by client or
    /// by operation.
    pub(in crate::external) fn time_field_hint(&self) -> Option<String> {
        if !self.has(&[Field::Other]) || self.entries.iter().any(|it| !it.moment.is_none()) {
            return None;
        }
        let entries = self.entries.iter().filter(|entry| entry.client().is_some());
        let entries: Vec<&Entry> = entries.collect();
        let is_same_client = |a: &&Entry, b: &&Entry| a.process == b.process;
        let count = (entries.iter().map(|entry| entry.process))
            .collect::<HashSet<Cell>>()
            .len();
        let are_overlapping =
            |pair: &[&Entry]| pair.iter().all(|entry| entry.kind == Some(Kind::Invoke));
        let is_grouped = entries.chunk_by(is_same_client).count() == count
            || !entries.windows(2).any(are_overlapping);
        if count < 2 || count == entries.len() || !is_grouped {
            return None;
        }
        let mut by_client = entries.clone();
        by_client.sort_by_key(|entry| entry.client());
        let clients: Vec<&[&Entry]> = by_client.chunk_by(is_same_client).collect();
        let is_time = |name: &u32| {
            let time = |entry: &&Entry| self.time_in(entry, *name);
            let is_ascending = |client_entries: &&[&Entry]| {
                time(&client_entries[0]).is_some() && client_entries.iter().map(time).is_sorted()
            };
            let advances = |client_entries: &&[&Entry]| {
                time(&client_entries[0]) < client_entries.last().and_then(time)
            };
            // Numbers that restart for each client are sequence numbers, not times.
            let have_different_starts = clients
                .iter()
                .any(|client_entries| time(&client_entries[0]) != time(&entries[0]));
            clients.iter().all(is_ascending)
                && clients.iter().any(advances)
                && have_different_starts
                && !entries.iter().map(time).is_sorted()
        };
        let name = self
            .cells
            .interned(self.unknown_fields().into_iter().find(is_time)?);
        let [time, ignore] = ["time", "ignore"].map(|meaning| option("field", meaning, name));
        Some(format!(
            "the file lists its operations one after the other, and {name:?} may show that they overlapped. If it is \
             the time, use {time}; if not, use {ignore}"
        ))
    }
}
