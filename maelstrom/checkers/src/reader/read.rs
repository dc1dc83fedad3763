//! Reads a history file into a `Transcript`, which holds the file's entries in compact form.
//!
//! Reading has three stages. The first stage parses the text. The second infers the file's
//! *dialect*, which defines what its field names and status values mean. The third uses the dialect
//! to interpret the entries.

use std::io::Read;
use std::path::Path;

use anyhow::{Context, Result};

use super::parse::{Table, encoding, source};
use super::{Dialect, Field, Transcript, apply, infer};
use crate::edn::Notation;

impl Transcript {
    /// Reads a history file. See [`Transcript::read`] for the formats.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be read or parsed. The error message gives the file
    /// name, the line number and the expected input.
    pub fn read_file(path: &Path) -> Result<Transcript> {
        Transcript::read_file_in(&Dialect::default(), path)
    }

    /// Reads a history file that is written in the given dialect.
    ///
    /// # Errors
    ///
    /// Fails in the same cases as [`Transcript::read_file`]. Also fails if the dialect declares a
    /// field that does not occur in the file.
    pub fn read_file_in(dialect: &Dialect, path: &Path) -> Result<Transcript> {
        let read_transcript = || Transcript::from_table(dialect, source::parse_file(path)?);
        read_transcript().with_context(|| format!("history {}", path.display()))
    }

    /// Reads a history in Jepsen's EDN format or in JSON. The input may be gzipped, and common
    /// alternatives to Jepsen's field names are recognized. The entries can be separated by any
    /// whitespace, or be enclosed in a list. The documentation of `eddy check` lists the formats.
    ///
    /// # Errors
    ///
    /// Returns an error if the content is not a history, or a line cannot be parsed. The error
    /// message gives the line number and the expected input.
    pub fn read(input: impl Read) -> Result<Transcript> {
        Transcript::read_in(&Dialect::default(), input)
    }

    /// Reads a history that is written in the given dialect.
    ///
    /// # Errors
    ///
    /// Fails in the same cases as [`Transcript::read`]. Also fails if the dialect declares a field
    /// that does not occur in the input.
    pub fn read_in(dialect: &Dialect, input: impl Read) -> Result<Transcript> {
        Transcript::read_as(dialect, None, &mut *encoding::decoding_reader(input)?)
    }

    /// Reads a history from text. Detects the notation (EDN or JSON) if `notation` is `None`.
    pub(crate) fn read_as(
        dialect: &Dialect,
        notation: Option<Notation>,
        input: &mut dyn Read,
    ) -> Result<Transcript> {
        Transcript::from_table(dialect, source::parse(notation, input)?)
    }

    /// Builds a transcript from the parsed text. Inference and interpretation alternate: each part
    /// of the dialect is applied as soon as it is inferred, because later inferences depend on it.
    pub(super) fn from_table(user_dialect: &Dialect, table: Table) -> Result<Transcript> {
        let dialect = infer::infer_dialect(&table, user_dialect);
        let mut transcript = apply::build_transcript(table, dialect)?;

        transcript.infer_order_by_index();
        transcript.apply_order_by_index()?;
        transcript.assign_processes()?;

        transcript.infer_order_by_time();
        transcript.apply_order_by_time()?;
        transcript.fill_in_fields_and_drop_ignored()?;

        // Some files keep an operation's response in an *answer field*, which is separate from the
        // value field.
        if transcript.has_any_field(&[Field::Answer]) {
            // For each completion, `counterparts` gives the position of its invocation.
            let (counterparts, _) = transcript.pair_entries();
            transcript.infer_statuses_in_answers(&counterparts);
            transcript.apply_answers(&counterparts);
        }
        transcript.resolve_outcomes();
        transcript.assign_indices();
        Ok(transcript)
    }

    /// Sets the outcome of each operation (`ok`, `fail` or `info`). The outcome is inferred from
    /// status fields, error fields, and boolean fields such as `success`.
    pub(super) fn resolve_outcomes(&mut self) {
        use Field::{Condition, Error, Failure, Found, Indeterminate, Status, Success};
        // In Jepsen's format, the `type` field gives the outcome, and an error field only adds
        // detail.
        let errors_only_add_detail = self.is_jepsen_format();
        if self.has_any_field(&[Status, Success, Condition, Failure, Indeterminate, Found])
            || (self.has_any_field(&[Error]) && !errors_only_add_detail)
        {
            // `signals` maps each value of these fields to the outcome that the value indicates.
            let signals = self.infer_signals();
            self.apply_signals(&signals);
        }
    }
}
