//! Determines the type of an entry: invocation or completion.

use super::{Draft, Field, Transcript};
use crate::edn::Cell;
use crate::history::Kind;

impl Draft {
    /// Returns the type of the entry. Module [`outcome`](super::super::outcome) later refines the
    /// type from the status fields.
    pub(super) fn kind(&mut self, transcript: &mut Transcript) -> Result<Option<Kind>, String> {
        let (resolved, cell) = (self.resolved_field(Field::Kind), self.take(Field::Kind));
        let found = match transcript.kind(cell) {
            // A second type field may give the outcome of an operation that returned.
            Some(Kind::Ok) => self.second_kind(transcript).max(Some(Kind::Ok)),
            Some(kind) => Some(kind),
            None => self
                .second_kind(transcript)
                .or_else(|| self.kind_by_status(transcript)),
        };
        if found.is_none() && !cell.is_nothing() && self.is_operation() {
            return Err(format!(
                ":{} must be one of :invoke :ok :fail :info, not {}; define its meaning with --type, as in --type \
                 ok=WORD",
                transcript.cells.interned(resolved.name),
                transcript.cells.value(cell)
            ));
        }
        Ok(found)
    }

    /// Returns the type that any additional type fields specify.
    fn second_kind(&self, transcript: &mut Transcript) -> Option<Kind> {
        let fields = self.fields.iter();
        let type_fields =
            fields.filter(|(resolved, cell)| resolved.field == Field::Kind && !cell.is_absent());
        type_fields
            .filter_map(|(_, cell)| transcript.kind(*cell))
            .max()
    }

    /// Derives the type from a status or a success flag. An entry with either field is a
    /// completion, unless the status means "invoked".
    fn kind_by_status(&self, transcript: &mut Transcript) -> Option<Kind> {
        let status = self.at(Field::Status);
        // If the entry has a start time, a status of 0 is a status code, and does not mark an
        // invocation.
        let is_code =
            transcript.cells.as_name(status).is_none() && !self.at(Field::Start).is_absent();
        match transcript.kind(status) {
            Some(Kind::Invoke) if !is_code => Some(Kind::Invoke),
            _ if status.is_nothing() && self.at(Field::Success).is_absent() => None,
            _ => Some(Kind::Ok),
        }
    }
}

impl Transcript {
    /// Returns the entry type that a cell denotes. The results are cached.
    fn kind(&mut self, cell: Cell) -> Option<Kind> {
        if let Some((_, kind)) = self.kinds.iter().find(|(cached, _)| *cached == cell) {
            return *kind;
        }
        let kind = self
            .dialect
            .kind(&self.cells.value(cell))
            .filter(|_| !cell.is_nothing());
        if self.kinds.len() < 16 {
            self.kinds.push((cell, kind));
        }
        kind
    }
}
