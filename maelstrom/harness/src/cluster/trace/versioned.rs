//! Support for JSON Lines files that start with a header line. The header gives the file's format version.

use std::io::BufRead;

use anyhow::{Context, Result, bail};
use serde::Deserialize;

use crate::tools::json_error;
use crate::tools::limits::{Quota, read_recorded_line};

#[derive(Deserialize)]
struct Header {
    version: u64,
}

/// Returns the header line for a format version.
pub(super) fn header(version: u64) -> String {
    format!("{{\"version\":{version}}}")
}

/// Reads a file, and calls `parse_entry` on every line except the header. `parse_entry` returns the size of the parsed
/// entry in bytes.
///
/// `quota` limits the number and the total size of the entries, and reading stops early if the quota runs out. `read`
/// returns the unused part of the quota. An incomplete last line is ignored.
///
/// Error messages refer to the entries by `plural_noun`, such as "states".
///
/// # Errors
///
/// Returns an error if the file cannot be read, has a malformed line, or has a version above `latest_version`.
pub(super) fn read(
    mut file: impl BufRead,
    plural_noun: &str,
    latest_version: u64,
    mut quota: Quota,
    mut parse_entry: impl FnMut(&str) -> serde_json::Result<usize>,
) -> Result<Quota> {
    let mut line = String::new();
    let mut line_number = 0;
    while !quota.is_exhausted()
        && read_recorded_line(&mut file, &mut line)
            .with_context(|| format!("reading the {plural_noun}"))?
    {
        line_number += 1;
        let result = if line_number == 1 {
            match serde_json::from_str(&line) {
                Ok(Header { version }) if version > latest_version => {
                    bail!(
                        "this Eddy reads {plural_noun} up to version {latest_version}, but the file's version is \
                         {version}"
                    )
                }
                header => header.map(drop),
            }
        } else {
            parse_entry(&line).map(|bytes| {
                quota.try_charge(bytes);
            })
        };
        if result.is_err() && !line.ends_with('\n') {
            break;
        }
        result.map_err(|error| json_error::in_line(&error, line_number, plural_noun))?;
    }
    Ok(quota)
}
