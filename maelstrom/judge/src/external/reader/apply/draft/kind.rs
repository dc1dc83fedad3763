//! Determines the type of an entry: invocation or completion.

use super::{Draft, Field, Transcript};
use crate::edn::Cell;
use crate::history::Kind;

impl Draft {
    /// Returns the type of the entry. [`outcome`](super::super::outcome) later refines it with the
    /// status fields.
    pub(super) fn kind(&mut self, to: &mut Transcript) -> Result<Option<Kind>, String> {
        let (named, cell) = (self.named(Field::Kind), self.take(Field::Kind));
        let found = match to.kind(cell) {
            // A second type field may give the outcome of an operation that returned.
            Some(Kind::Ok) => self.second_kind(to).max(Some(Kind::Ok)),
            Some(kind) => Some(kind),
            None => self.second_kind(to).or_else(|| self.kind_by_status(to)),
        };
        if found.is_none() && !cell.is_nothing() && self.is_operation() {
            return Err(format!(
                ":{} must be one of :invoke :ok :fail :info, not {}; define its meaning with --type, as in --type \
                 ok=WORD",
                to.cells.named(named.name),
                to.cells.value(cell)
            ));
        }
        Ok(found)
    }

    /// Returns the type that any additional type fields specify.
    fn second_kind(&self, to: &mut Transcript) -> Option<Kind> {
        let fields = self.fields.iter();
        let others = fields.filter(|(named, cell)| named.field == Field::Kind && !cell.is_absent());
        others.filter_map(|(_, cell)| to.kind(*cell)).max()
    }

    /// Derives the type from a status or a success flag. Either marks a completion, unless the
    /// status means "invoked".
    fn kind_by_status(&self, to: &mut Transcript) -> Option<Kind> {
        let status = self.at(Field::Status);
        // In an entry for a whole operation, 0 is a status code and not an invocation.
        let is_code = to.cells.as_name(status).is_none() && !self.at(Field::Start).is_absent();
        match to.kind(status) {
            Some(Kind::Invoke) if !is_code => Some(Kind::Invoke),
            _ if status.is_nothing() && self.at(Field::Success).is_absent() => None,
            _ => Some(Kind::Ok),
        }
    }
}

impl Transcript {
    /// Looks up the entry type that a cell spells, with a cache.
    fn kind(&mut self, cell: Cell) -> Option<Kind> {
        if let Some((_, kind)) = self.kinds.iter().find(|(known, _)| *known == cell) {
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
