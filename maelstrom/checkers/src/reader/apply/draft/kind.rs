//! Determines the type of a history entry in an imported file: `invoke`, `ok`, `fail` or `info`.
//! The code calls this type the entry's `Kind`.

use super::{DraftEntry, Field, Transcript};
use crate::edn::Cell;
use crate::history::Kind;

/// The maximum length of `Transcript::kind_cache`, which is searched linearly.
const MAX_CACHED_KINDS: usize = 16;

impl DraftEntry {
    /// Removes the entry's type field and returns the entry's type. Returns `None` if no field
    /// indicates a type. Module [`outcome`](super::super::outcome) may later change `ok` to `fail`
    /// or `info`, depending on the entry's status.
    pub(super) fn take_kind(
        &mut self,
        transcript: &mut Transcript,
    ) -> Result<Option<Kind>, String> {
        let resolved_field = self.resolved_field(Field::Kind);
        let cell = self.take_field(Field::Kind);
        let entry_kind = match transcript.lookup_kind(cell) {
            // In some files, `ok` means merely that the operation returned. A second type field may
            // then say `fail` or `info`. That field must take precedence. `max` selects it, because
            // `Fail` and `Info` sort after `Ok`.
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

    /// Returns the type that the remaining type fields specify. An entry can have several type
    /// fields, for example one named `event` and one named `state`.
    fn kind_from_other_type_fields(&self, transcript: &mut Transcript) -> Option<Kind> {
        let type_fields = self.fields.iter().filter(|(resolved_field, cell)| {
            resolved_field.field == Field::Kind && !cell.is_absent()
        });
        type_fields
            .filter_map(|(_, cell)| transcript.lookup_kind(*cell))
            .max()
    }

    /// Derives the type from the entry's status field or success flag. If the status means
    /// "invoked", the entry is an invocation. Otherwise, an entry that has a status or a success
    /// flag is a completion, and provisionally gets the type `ok`.
    fn kind_from_status(&self, transcript: &mut Transcript) -> Option<Kind> {
        let status = self.get(Field::Status);
        // Some files use the status 0 to mark an invocation. But an entry with a start time
        // describes a whole operation, so a numeric status in such an entry is a result code.
        let is_result_code =
            transcript.cells.as_name(status).is_none() && !self.get(Field::Start).is_absent();
        if transcript.lookup_kind(status) == Some(Kind::Invoke) && !is_result_code {
            return Some(Kind::Invoke);
        }
        let has_outcome = !status.is_nil_or_absent() || !self.get(Field::Success).is_absent();
        has_outcome.then_some(Kind::Ok)
    }
}

impl Transcript {
    /// Returns the entry type that a field's value denotes. `cell` is a handle to that value. The
    /// results are cached.
    fn lookup_kind(&mut self, cell: Cell) -> Option<Kind> {
        if let Some((_, kind)) = self
            .kind_cache
            .iter()
            .find(|(cached_cell, _)| *cached_cell == cell)
        {
            return *kind;
        }
        let kind = if cell.is_nil_or_absent() {
            None
        } else {
            self.dialect.entry_kind(&self.cells.value(cell))
        };
        if self.kind_cache.len() < MAX_CACHED_KINDS {
            self.kind_cache.push((cell, kind));
        }
        kind
    }
}
