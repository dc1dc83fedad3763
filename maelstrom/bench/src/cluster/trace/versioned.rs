//! JSON Lines files whose first line gives their format version.

use std::io::BufRead;

use anyhow::{Context, Result, bail};
use serde::Deserialize;

use crate::limits::{Quota, read_record_line};

#[derive(Deserialize)]
struct Header {
    version: u64,
}

/// Returns the first line of a file.
pub(super) fn header(version: u64) -> String {
    format!("{{\"version\":{version}}}")
}

/// Passes each line after the header to `parse_entry`, which returns the size of its entry. Returns the remaining
/// quota. Ignores an incomplete last line and lines beyond the quota. `entry_name` names the entries in errors.
///
/// # Errors
///
/// Returns an error if the file cannot be read, has a malformed line, or has a version above `latest`.
pub(super) fn read(
    mut file: impl BufRead,
    entry_name: &str,
    latest: u64,
    mut quota: Quota,
    mut parse_entry: impl FnMut(&str) -> serde_json::Result<usize>,
) -> Result<Quota> {
    let mut line = String::new();
    let mut number = 0;
    while !quota.is_used_up()
        && read_record_line(&mut file, &mut line)
            .with_context(|| format!("reading the {entry_name}"))?
    {
        number += 1;
        let read = if number == 1 {
            match serde_json::from_str(&line) {
                Ok(Header { version }) if version > latest => {
                    bail!(
                        "this Eddy reads {entry_name} up to version {latest}, but the file's version is {version}"
                    )
                }
                header => header.map(drop),
            }
        } else {
            parse_entry(&line).map(|bytes| {
                quota.admit(bytes);
            })
        };
        if read.is_err() && !line.ends_with('\n') {
            break;
        }
        read.with_context(|| format!("line {number}"))?;
    }
    Ok(quota)
}
