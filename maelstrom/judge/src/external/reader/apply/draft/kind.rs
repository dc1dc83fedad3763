//! Determines the type (`Kind`) of a history entry: `invoke`, `ok`, `fail` or `info`.

use super::{DraftEntry, Field, Transcript};
use crate::edn::Cell;
use crate::history::Kind;

impl DraftEntry {
    /// Removes the type field, and returns the type of the entry, or `None` if no field gives a
    /// type. Module [`outcome`](super::super::outcome) may later change `ok` to `fail` or `info`,
    /// according to the status fields.
    pub(super) fn take_kind(
        &mut self,
        transcript: &mut Transcript,
    ) -> Result<Option<Kind>, String> {
        let (resolved_field, cell) = (
            self.resolved_field(Field::Kind),
            self.take_field(Field::Kind),
        );
        let entry_kind = match transcript.lookup_kind(cell) {
            // `ok` may only mean that the operation returned. A second type field may then say
            // `fail` or `info`, which takes precedence.
            Some(Kind::Ok) => self
                .kind_from_other_type_fields(transcript)
                .max(Some(Kind::Ok)),
            Some(kind) => Some(kind),
            None => self
                .kind_from_other_type_fields(transcript)
                .or_else(|| self.kind_from_status(transcript)),
        };
        if entry_kind.is_none() && !cell.is_nil_or_absent() && self.is_operation() {
            return Err(format!(
                ":{} must be one of :invoke :ok :fail :info, not {}; define its meaning with --type, as in --type \
                 ok=WORD",
                transcript.cells.interned_text(resolved_field.name),
                transcript.cells.value(cell)
            ));
        }
        Ok(entry_kind)
    }

    /// Returns the type that the remaining type fields specify. An entry can have several, such as
    /// `event` and `state`.
    fn kind_from_other_type_fields(&self, transcript: &mut Transcript) -> Option<Kind> {
        let fields = self.fields.iter();
        let type_fields = fields.filter(|(resolved_field, cell)| {
            resolved_field.field == Field::Kind && !cell.is_absent()
        });
        type_fields
            .filter_map(|(_, cell)| transcript.lookup_kind(*cell))
            .max()
    }

    /// Derives the type from a status or a success flag. An entry with either field is a
    /// completion, unless the status means "invoked".
    fn kind_from_status(&self, transcript: &mut Transcript) -> Option<Kind> {
        let status = self.get(Field::Status);
        // Some files mark an invocation with 0. But if the entry has a start time, a status of 0 is
        // a status code.
        let is_code =
            transcript.cells.as_name(status).is_none() && !self.get(Field::Start).is_absent();
        match transcript.lookup_kind(status) {
            Some(Kind::Invoke) if !is_code => Some(Kind::Invoke),
            _ if status.is_nil_or_absent() && self.get(Field::Success).is_absent() => None,
            _ => Some(Kind::Ok),
        }
    }
}

impl Transcript {
    /// Returns the entry type that a field's value denotes. The results are cached.
    fn lookup_kind(&mut self, cell: Cell) -> Option<Kind> {
        if let Some((_, kind)) = self
            .kind_cache
            .iter()
            .find(|(cached_cell, _)| *cached_cell == cell)
        {
            return *kind;
        }
        let kind = self
            .dialect
            .entry_kind(&self.cells.value(cell))
            .filter(|_| !cell.is_nil_or_absent());
        if self.kind_cache.len() < 16 {
            self.kind_cache.push((cell, kind));
        }
        kind
    }
}
