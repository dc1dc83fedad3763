//! Reads a history file into a transcript by running the reader's three stages: parsing the text,
//! inferring the dialect (the meanings of field names and status words), and applying the dialect.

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
    /// Returns an error if the file cannot be read or parsed. The error names the file, the line
    /// and the expected input.
    pub fn read_file(path: &Path) -> Result<Transcript> {
        Transcript::read_file_in(&Dialect::default(), path)
    }

    /// Reads a file, interpreting its fields and responses according to a dialect.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Transcript::read_file`], or an error if the dialect names a field
    /// that no entry has.
    pub fn read_file_in(dialect: &Dialect, path: &Path) -> Result<Transcript> {
        let read_transcript = || Transcript::from_table(dialect, source::parse_file(path)?);
        read_transcript().with_context(|| format!("history {}", path.display()))
    }

    /// Reads operations from Jepsen's EDN or from JSON, plain or gzipped, with any of the usual
    /// field names. The entries can be separated by any whitespace, or be enclosed in a list. The
    /// guide to `eddy check` lists the formats.
    ///
    /// # Errors
    ///
    /// Returns an error if the content is not a history, or a line cannot be parsed. The error
    /// names the line and the expected input.
    pub fn read(input: impl Read) -> Result<Transcript> {
        Transcript::read_in(&Dialect::default(), input)
    }

    /// Reads operations, interpreting their fields and responses according to a dialect.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Transcript::read`], or an error if the dialect names a field that no
    /// entry has.
    pub fn read_in(dialect: &Dialect, input: impl Read) -> Result<Transcript> {
        Transcript::read_as(dialect, None, &mut *encoding::decoding_reader(input)?)
    }

    /// Reads operations from text. Detects the notation (EDN or JSON) if `notation` is `None`.
    pub(in crate::external) fn read_as(
        dialect: &Dialect,
        notation: Option<Notation>,
        input: &mut dyn Read,
    ) -> Result<Transcript> {
        Transcript::from_table(dialect, source::parse(notation, input)?)
    }

    /// Infers the dialect and applies it. Inferring and applying alternate, because later
    /// inferences need the results of earlier ones.
    pub(super) fn from_table(user_dialect: &Dialect, table: Table) -> Result<Transcript> {
        let dialect = infer::infer_dialect(&table, user_dialect);
        let mut transcript = apply::build_transcript(table, dialect)?;

        transcript.infer_order_by_index();
        transcript.apply_order_by_index()?;
        transcript.assign_processes()?;

        transcript.infer_order_by_time();
        transcript.apply_order_by_time()?;
        transcript.fill_in_and_filter()?;

        if transcript.has_any_field(&[Field::Answer]) {
            let (counterparts, _) = transcript.pairs();
            transcript.infer_statuses_in_answers(&counterparts);
            transcript.apply_answers(&counterparts);
        }
        transcript.resolve_outcomes();
        transcript.assign_indices();
        Ok(transcript)
    }

    /// Infers the meanings of statuses, flags and errors, and sets the outcome of each operation
    /// (`ok`, `fail` or `info`) accordingly.
    pub(super) fn resolve_outcomes(&mut self) {
        use Field::{Condition, Error, Failure, Found, Indeterminate, Status, Success};
        let are_errors_informational = self.is_jepsen_format();
        if self.has_any_field(&[Status, Success, Condition, Failure, Indeterminate, Found])
            || (self.has_any_field(&[Error]) && !are_errors_informational)
        {
            let signals = self.infer_signals();
            self.apply_signals(&signals);
        }
    }
}
