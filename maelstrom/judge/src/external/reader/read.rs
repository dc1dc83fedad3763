//! Reads a transcript: parse, infer, apply.

use std::io::Read;
use std::path::Path;

use anyhow::{Context, Result};

use super::parse::{Table, encoding, source};
use super::{Dialect, Field, Transcript, apply, infer};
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
    pub(in crate::external) fn read_as(
        dialect: &Dialect,
        notation: Option<Notation>,
        from: &mut dyn Read,
    ) -> Result<Transcript> {
        Transcript::of_table(dialect, source::parse(notation, from)?)
    }

    /// Infers the dialect and applies it. Each round of inference looks at the entries as the rounds before it left them.
    pub(super) fn of_table(given: &Dialect, table: Table) -> Result<Transcript> {
        let dialect = infer::fields(&table, given);
        let mut transcript = apply::entries(table, dialect)?;

        transcript.infer_order_by_index();
        transcript.apply_order_by_index()?;
        transcript.processes()?;

        transcript.infer_order_by_time();
        transcript.apply_order_by_time()?;
        transcript.complete()?;

        if transcript.has(&[Field::Answer]) {
            let (counterparts, _) = transcript.pairs();
            transcript.infer_statuses_in_answers(&counterparts);
            transcript.apply_answers(&counterparts);
        }
        transcript.resolve_outcomes();
        transcript.number();
        Ok(transcript)
    }

    /// Infers and applies what statuses, flags and errors say.
    pub(super) fn resolve_outcomes(&mut self) {
        use Field::{Condition, Error, Failure, Found, Open, Status, Success};
        let is_remark = self.is_of_jepsen();
        if self.has(&[Status, Success, Condition, Failure, Open, Found])
            || (self.has(&[Error]) && !is_remark)
        {
            let signals = self.infer_signals();
            self.apply_signals(&signals);
        }
    }
}
