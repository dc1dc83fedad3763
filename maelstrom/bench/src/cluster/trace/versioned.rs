//! JSON Lines files whose first line gives their format version.

use std::io::BufRead;

use anyhow::{Context, Result, bail};
use serde::Deserialize;

use crate::limits::{Quota, read_record_line};

#[derive(Deserialize)]
struct Header {
    version: u64,
}

/// Returns the header line for a format version.
pub(super) fn header(version: u64) -> String {
    format!("{{\"version\":{version}}}")
}

/// Passes each line after the header to `parse_entry`, which returns the entry's size in bytes. Returns the remaining
/// quota. Ignores an incomplete last line and lines beyond the quota. `entry_name` is the word for the entries in error
/// messages, such as "states".
///
/// # Errors
///
/// Returns an error if the file cannot be read, has a malformed line, or has a version above `latest_version`.
pub(super) fn read(
    mut file: impl BufRead,
    entry_name: &str,
    latest_version: u64,
    mut quota: Quota,
    mut parse_entry: impl FnMut(&str) -> serde_json::Result<usize>,
) -> Result<Quota> {
    let mut line = String::new();
    let mut line_number = 0;
    while !quota.is_exhausted()
        && read_record_line(&mut file, &mut line)
            .with_context(|| format!("reading the {entry_name}"))?
    {
        line_number += 1;
        let result = if line_number == 1 {
            match serde_json::from_str(&line) {
                Ok(Header { version }) if version > latest_version => {
                    bail!(
                        "this Eddy reads {entry_name} up to version {latest_version}, but the file's version is \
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
        result.with_context(|| format!("line {line_number}"))?;
    }
    Ok(quota)
}
