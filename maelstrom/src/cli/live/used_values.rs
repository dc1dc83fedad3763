//! Refuses a request to a simulated cluster if the run already uses its value.

use anyhow::{Context, Error, Result};
use serde_json::Value as Json;

use crate::history::{History, Kind, Operation};
use crate::spec::UsedValues;
use crate::workload::AnyWorkload;

/// A request's node and body.
pub(super) type Request = (String, Json);

/// Checks that each of the `requests` was the first in the `history` to use its values.
///
/// # Errors
///
/// Returns an error that names the value.
pub(super) fn require_first_use(
    workload: &AnyWorkload,
    requests: &[Request],
    history: &History,
) -> Result<()> {
    let mut used = UsedValues::new(workload);
    let requested = entries_for(&used, requests);
    for entry in history.clients().filter(|entry| entry.kind == Kind::Invoke) {
        let is_same = |request: &Operation| request.f == entry.f && request.value == entry.value;
        if requested.iter().any(is_same) {
            used.require_new(entry).map_err(Error::msg)?;
        }
        used.record(entry);
    }
    Ok(())
}

/// Checks that no message of a recorded run has a value of the `requests`. `recording` is a response of `glomers-book`,
/// whose load does not avoid the user's values, so the later messages count too.
///
/// # Errors
///
/// Returns an error that names the value.
pub(super) fn require_unused(
    workload: &AnyWorkload,
    requests: &[Request],
    recording: &str,
) -> Result<()> {
    let mut used = UsedValues::new(workload);
    let requested = entries_for(&used, requests);
    if requested.is_empty() {
        return Ok(());
    }
    let recording: Json = serde_json::from_str(recording).context("the previous run")?;
    for text in recording["bodies"].as_array().into_iter().flatten() {
        // A body that was cut off does not parse.
        if let Some(body) = text.as_str().and_then(|text| text.parse().ok())
            && let Some(entry) = used.entry_for("", &body)
        {
            used.record(&entry);
        }
    }
    requested
        .iter()
        .try_for_each(|entry| used.require_new(entry).map_err(Error::msg))
}

fn entries_for(used: &UsedValues, requests: &[Request]) -> Vec<Operation> {
    requests
        .iter()
        .filter_map(|(node, body)| used.entry_for(node, body))
        .collect()
}

/// Returns the requests that the schedule `text` has more often than the schedule `earlier`, at whatever time.
pub(super) fn added_requests(text: &str, earlier: &str) -> Vec<Request> {
    let mut added = requests_in(text);
    for request in requests_in(earlier) {
        if let Some(position) = added.iter().position(|other| *other == request) {
            added.remove(position);
        }
    }
    added
}

fn requests_in(schedule: &str) -> Vec<Request> {
    schedule
        .lines()
        .filter_map(|line| line.parse::<Json>().ok())
        .filter(|command| command["do"] == "request")
        .filter_map(|command| Some((command["node"].as_str()?.into(), command["body"].clone())))
        .collect()
}
