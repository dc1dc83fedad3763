//! Reads histories in any supported format. Each function parses its input into an intermediate
//! form, a [`Transcript`], and then converts the transcript to a `History`.

use std::path::Path;

use anyhow::Result;

use crate::edn::Notation;
use crate::history::History;
use crate::reader::{Dialect, Transcript};

/// Reads a history from a file. See [`read_bytes`] for the accepted formats.
///
/// # Errors
///
/// Returns an error if the file cannot be read or parsed. The error gives the file name and line
/// number, and says what the parser expected.
pub fn read_file(path: &Path) -> Result<History> {
    Ok(Transcript::read_file(path)?.to_history())
}

/// Reads a history from the content of a file. The content is either JSON or EDN (Jepsen's format),
/// and it may be gzipped.
///
/// The entries may be separated by any whitespace, or they may be enclosed in one vector or array.
/// If an entry lacks `:process`, `:f` or `:value`, the parser infers the missing field where it can
/// do so unambiguously.
///
/// JSON cannot represent EDN keywords, so each entry in Eddy's `history.jsonl` has an `edn` field
/// that repeats the whole entry as EDN. If that field is present, it overrides all other fields.
///
/// # Errors
///
/// Returns an error if the content is not a history, or a line cannot be parsed. The error gives
/// the line number and says what the parser expected.
pub fn read_bytes(bytes: Vec<u8>) -> Result<History> {
    Ok(Transcript::read(&bytes[..])?.to_history())
}

/// Reads a history from EDN text. Each entry is a map or a Clojure record (a tagged map). The
/// entries may be enclosed in one vector.
///
/// # Errors
///
/// Returns an error if a line cannot be parsed. The error gives the line number and says what the
/// parser expected.
pub fn read_edn(text: &str) -> Result<History> {
    let transcript = Transcript::read_as(
        &Dialect::default(),
        Some(Notation::Edn),
        &mut text.as_bytes(),
    );
    Ok(transcript?.to_history())
}
