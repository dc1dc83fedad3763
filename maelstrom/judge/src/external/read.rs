//! Reads histories in any supported format. These functions are wrappers around [`Transcript`].

use std::path::Path;

use anyhow::Result;

use super::reader::{Dialect, Transcript};
use crate::edn::Notation;
use crate::history::History;

/// Reads a history from a file; see [`read_bytes`].
///
/// # Errors
///
/// Returns an error if the file cannot be read or parsed. The error names the file, the line and
/// the expected input.
pub fn read_file(path: &Path) -> Result<History> {
    Ok(Transcript::read_file(path)?.to_history())
}

/// Reads a history from the content of a file: EDN as Jepsen writes it, or JSON, plain or gzipped.
///
/// The entries can be separated by any whitespace, or be enclosed in one vector or array. A missing
/// `:process`, `:f` or `:value` is filled in if it is unambiguous.
///
/// # Errors
///
/// Returns an error if the content is not a history, or a line cannot be parsed. The error names
/// the line and the expected input.
pub fn read_bytes(bytes: Vec<u8>) -> Result<History> {
    Ok(Transcript::read(&bytes[..])?.to_history())
}

/// Reads operations from EDN: a sequence of maps or records, or one vector of them.
///
/// # Errors
///
/// Returns an error if a line cannot be parsed. The error names the line and the expected input.
pub fn read_edn(text: &str) -> Result<History> {
    read_as(Notation::Edn, text)
}

/// Reads operations from JSON: a sequence of objects, such as one per line, or one array of them.
///
/// JSON has no keywords, so Eddy's `history.jsonl` also stores each operation as EDN in the field
/// `edn`. That field overrides all others.
///
/// # Errors
///
/// Returns an error if a line cannot be parsed. The error names the line and the expected input.
pub fn read_jsonl(text: &str) -> Result<History> {
    read_as(Notation::Json, text)
}

fn read_as(notation: Notation, text: &str) -> Result<History> {
    let transcript = Transcript::read_as(&Dialect::default(), Some(notation), &mut text.as_bytes());
    Ok(transcript?.to_history())
}
