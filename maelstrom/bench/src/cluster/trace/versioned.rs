//! Files of JSON lines whose first line states the version of their format.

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

/// Passes each line after the header to `take`, which returns the size of its entry. Returns what is left of the quota.
/// An incomplete last line is ignored, and so are lines beyond the quota. `what` names the entries in errors.
///
/// # Errors
///
/// The file cannot be read, a line is malformed, or the file's version is above `latest`.
pub(super) fn read(
    mut file: impl BufRead,
    what: &str,
    latest: u64,
    mut quota: Quota,
    mut take: impl FnMut(&str) -> serde_json::Result<usize>,
) -> Result<Quota> {
    let mut line = String::new();
    let mut number = 0;
    while !quota.is_used_up()
        && read_record_line(&mut file, &mut line).with_context(|| format!("reading the {what}"))?
    {
        number += 1;
        let read = if number == 1 {
            match serde_json::from_str(&line) {
                Ok(Header { version }) if version > latest => {
                    bail!("this Eddy reads {what} of version {latest}: its version is {version}")
                }
                header => header.map(drop),
            }
        } else {
            take(&line).map(|bytes| {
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
