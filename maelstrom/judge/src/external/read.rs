//! Reading histories, as people have them; see [`Transcript`].

use std::path::Path;

use anyhow::Result;

use super::reader::{Dialect, Transcript};
use crate::edn::Notation;
use crate::history::History;

/// Reads a history from a file; see [`read_bytes`].
///
/// # Errors
///
/// The error names the file and the line that cannot be read, and says what was expected there.
pub fn read_file(path: &Path) -> Result<History> {
    Ok(Transcript::read_file(path)?.to_history())
}

/// Reads a history from the content of a file: EDN as Jepsen writes it, or JSON, plain or gzipped.
///
/// Entries stand one after the other, in any layout, or in one vector or array. A `:process`, an `:f` or a
/// `:value` that is missing is filled in where only one will do.
///
/// # Errors
///
/// The error names the line that cannot be read and says what was expected there, or says that this is no
/// history.
pub fn read_bytes(bytes: Vec<u8>) -> Result<History> {
    Ok(Transcript::read(&bytes[..])?.to_history())
}

/// Reads operations from EDN: maps or records one after the other, or in one vector.
///
/// # Errors
///
/// The error names the line that cannot be read, and says what was expected there.
pub fn read_edn(text: &str) -> Result<History> {
    read_as(Notation::Edn, text)
}

/// Reads operations from JSON: objects one after the other, such as one a line, or in one array.
///
/// JSON has no keywords. So the `history.jsonl` of Eddy also holds each operation as EDN, in a field `edn`
/// that counts instead of the others.
///
/// # Errors
///
/// The error names the line that cannot be read, and says what was expected there.
pub fn read_jsonl(text: &str) -> Result<History> {
    read_as(Notation::Json, text)
}

fn read_as(notation: Notation, text: &str) -> Result<History> {
    let transcript = Transcript::read_as(&Dialect::default(), Some(notation), &mut text.as_bytes());
    Ok(transcript?.to_history())
}
