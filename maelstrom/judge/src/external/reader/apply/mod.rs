//! The reader's third stage: builds a [`Transcript`] from the parsed table. The table has one row
//! for each map in the history file. This stage infers nothing: it looks up the meaning of every
//! field name and status word in the `Dialect`.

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

/// Converts the rows of a table to entries, in file order.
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
    let resolve_field =
        |name: &u32| ResolvedField::new(*name, &transcript.dialect, &transcript.cells);
    let shapes: Vec<Vec<ResolvedField>> = (table.shapes.iter())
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
    if table.title_lines > 0 {
        transcript.notes.push(format!(
            "the first operation was found after line {}; the text before it was skipped",
            table.title_lines
        ));
    }
    Ok(transcript)
}
