//! Finds the requests to a simulated cluster whose values the run already uses.

use anyhow::{Context, Error, Result};
use serde_json::Value as Json;

use crate::history::{History, Kind};
use crate::live::OmittedRequest;
use crate::spec::UsedValues;
use crate::workload::AnyWorkload;

/// A request's node and body.
pub(super) type Request = (String, Json);

/// Checks that no two of the `requests` have the same value.
///
/// # Errors
///
/// Returns an error that names the value.
pub(super) fn require_distinct(workload: &AnyWorkload, requests: &[Request]) -> Result<()> {
    let mut used = UsedValues::new(workload);
    for (node, body) in requests {
        if let Some(entry) = used.entry_for(node, body) {
            used.require_new(&entry).map_err(Error::msg)?;
            used.record(&entry);
        }
    }
    Ok(())
}

/// Returns the earliest of the `requests` that was not the first in the `history` to use its values.
pub(super) fn find_reuse(
    workload: &AnyWorkload,
    requests: &[Request],
    history: &History,
) -> Option<OmittedRequest> {
    let mut used = UsedValues::new(workload);
    let requested: Vec<_> = requests
        .iter()
        .filter_map(|request @ (node, body)| Some((request, used.entry_for(node, body)?)))
        .collect();
    for entry in history.clients().filter(|entry| entry.kind == Kind::Invoke) {
        let same = requested
            .iter()
            .rfind(|(_, own)| own.f == entry.f && own.value == entry.value);
        if let Some(((node, body), _)) = same
            && let Err(reason) = used.require_new(entry)
        {
            return Some(OmittedRequest {
                node: node.clone(),
                body: body.clone(),
                reason,
            });
        }
        used.record(entry);
    }
    None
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
    let requested: Vec<_> = requests
        .iter()
        .filter_map(|(node, body)| used.entry_for(node, body))
        .collect();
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

/// Returns the `schedule` without the last occurrence of `request`.
pub(super) fn without_request(schedule: &str, request: &Request) -> String {
    let mut lines: Vec<&str> = schedule.lines().collect();
    if let Some(position) = lines
        .iter()
        .rposition(|line| parse_request(line).as_ref() == Some(request))
    {
        lines.remove(position);
    }
    lines.join("\n")
}

fn requests_in(schedule: &str) -> Vec<Request> {
    schedule.lines().filter_map(parse_request).collect()
}

fn parse_request(line: &str) -> Option<Request> {
    let command = line
        .parse::<Json>()
        .ok()
        .filter(|command| command["do"] == "request")?;
    Some((command["node"].as_str()?.into(), command["body"].clone()))
}
