//! The last of the three stages that read a history file:
//!
//! 1. The file is parsed into a table, with one row for each EDN map or JSON object.
//! 2. The `Dialect` is inferred. It gives the meaning of every field name and status word (such as
//!    `"OK"`).
//! 3. This module applies the dialect to the table, and builds a [`Transcript`] (a compact
//!    history).

mod arrange;
mod draft;
pub(super) mod order;
pub(super) mod outcome;
mod process;

use anyhow::Result;

use self::draft::DraftEntry;
use super::field::ResolvedField;
use super::parse::Table;
use super::parse::source::error_at_line;
use super::{Dialect, Transcript};

/// Converts the rows of a table to history entries, in file order.
///
/// # Errors
///
/// Returns an error with a line number if an entry does not fit the dialect.
pub(super) fn build_transcript(table: Table, dialect: Dialect) -> Result<Transcript> {
    let mut transcript = Transcript {
        cells: table.cells,
        is_json: table.is_json,
        dialect,
        ..Transcript::default()
    };
    // A shape is the list of field names in a row. Many rows have the same shape, so look up the
    // meanings of the names once per shape.
    let resolve_field =
        |name: &u32| ResolvedField::new(*name, &transcript.dialect, &transcript.cells);
    let shapes: Vec<Vec<ResolvedField>> = table
        .shapes
        .iter()
        .map(|names| names.iter().map(resolve_field).collect())
        .collect();
    let mut draft = DraftEntry::new(&transcript.dialect);
    for block in table.blocks {
        for row in block.rows(&table.shapes) {
            draft.reset(row.line);
            for (resolved_field, value) in shapes[row.shape].iter().zip(row.values) {
                draft.set(*resolved_field, *value);
            }
            draft
                .finish(&mut transcript)
                .map_err(|message| error_at_line(row.line, message))?;
        }
    }
    transcript.finalize()?;
    if table.skipped_line_count > 0 {
        transcript.notes.push(format!(
            "the first operation was found after line {}; the text before it was skipped",
            table.skipped_line_count
        ));
    }
    Ok(transcript)
}
