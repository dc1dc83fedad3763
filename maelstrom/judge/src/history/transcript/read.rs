//! Reads a transcript: parse, infer, apply.

use std::io::Read;
use std::path::Path;

use anyhow::{Context, Result};

use super::parse::{Table, encoding, source};
use super::{Dialect, Transcript, apply, infer};
use crate::edn::Notation;

impl Transcript {
    /// Reads a file; see [`Transcript::read`].
    ///
    /// # Errors
    ///
    /// The error names the file and the line that cannot be read, and says what was expected there.
    pub fn read_file(path: &Path) -> Result<Transcript> {
        Transcript::read_file_in(&Dialect::default(), path)
    }

    /// Reads a file whose fields and answers have the meanings of a dialect.
    ///
    /// # Errors
    ///
    /// As for [`Transcript::read_file`]; or the dialect names a field that no entry has.
    pub fn read_file_in(dialect: &Dialect, path: &Path) -> Result<Transcript> {
        let read = || Transcript::of_table(dialect, source::parse_file(path)?);
        read().with_context(|| format!("history {}", path.display()))
    }

    /// Reads operations from EDN as Jepsen writes it or from JSON, plain or gzipped, under any of the usual names
    /// and in any layout. The guide to `eddy check` lists the forms.
    ///
    /// # Errors
    ///
    /// The error names the line that cannot be read and says what was expected there, or says that this is no
    /// history.
    pub fn read(from: impl Read) -> Result<Transcript> {
        Transcript::read_in(&Dialect::default(), from)
    }

    /// Reads operations whose fields and answers have the meanings of a dialect.
    ///
    /// # Errors
    ///
    /// As for [`Transcript::read`]; or the dialect names a field that no entry has.
    pub fn read_in(dialect: &Dialect, from: impl Read) -> Result<Transcript> {
        Transcript::read_as(dialect, None, &mut *encoding::stream(from)?)
    }

    /// Reads operations from text, in a notation that may be known.
    pub(in crate::history) fn read_as(
        dialect: &Dialect,
        notation: Option<Notation>,
        from: &mut dyn Read,
    ) -> Result<Transcript> {
        Transcript::of_table(dialect, source::parse(notation, from)?)
    }

    pub(super) fn of_table(given: &Dialect, table: Table) -> Result<Transcript> {
        let dialect = infer::infer(&table, given);
        apply::apply(table, dialect)
    }
}
