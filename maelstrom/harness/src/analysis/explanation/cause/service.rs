//! Detects mistakes in how nodes use a key-value service, if the anomaly names operations but no lost value.

use super::{Attribution, Draft, Row};
use crate::analysis::explanation::Tone;
use crate::analysis::explanation::access::Access;
use crate::analysis::explanation::anomaly::MissedWrite;
use crate::analysis::explanation::records::Records;
use crate::analysis::explanation::story::{Race, Story, add_refusal, blame_refusal};
use crate::cluster::trace::{EndpointRole, role, scalars};
use crate::history::Operation;

/// Detects that two operations did not exclude each other: one overwrote the other's write, or ignored a refusal.
pub(super) fn detect_conflict<'a>(
    draft: &Draft<'a>,
    [a, b]: [&Operation; 2],
) -> Option<Attribution<'a>> {
    let records = draft.records;
    let request_a = records.request_row(a)?;
    let request_b = records.request_row(b)?;
    let updates = lost_updates(records, |story, overwrite| {
        let writes = [story.stored.request, overwrite.request];
        let were_open = |at_first_write: Row, at_overwrite: Row| {
            records.is_open(at_first_write, story.stored.request)
                && records.is_open(at_overwrite, overwrite.request)
        };
        let is_one_write_each = were_open(request_a, request_b) || were_open(request_b, request_a);
        is_one_write_each
            && writes
                .iter()
                .all(|&write| records.is_sent_for(write, &[request_a, request_b]))
    });
    updates
        .first()
        .map(|story| story.tell(draft))
        .or_else(|| detect_ignored_refusal(draft, a))
        .or_else(|| detect_ignored_refusal(draft, b))
}

/// Returns the lost updates among the overwrites that satisfy `is_relevant`, the clearest first.
pub(super) fn lost_updates<'a>(
    records: &'a Records<'a>,
    is_relevant: impl Fn(&Story<'_>, &Access) -> bool,
) -> Vec<Story<'a>> {
    let mut ranked: Vec<_> = Story::of_overwrites(records)
        .filter_map(|(story, write)| {
            let Race { read, twin } = story.race(records)?;
            // In the clearest example, two nodes read the same value in quick succession and then wrote different values.
            let has_confusing_values =
                read.value.is_null() || [&read.value, &story.stored.value].contains(&&write.value);
            let flaws = [
                twin.is_none(),
                story.stored.node == write.node,
                has_confusing_values,
            ];
            let distance = write.request.abs_diff(twin.unwrap_or(read).request);
            is_relevant(&story, write).then_some(((flaws, distance), story))
        })
        .collect();
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, story)| story).collect()
}

/// Detects that a node acknowledged a write that a service had refused. Returns `None` if the node did anything else
/// that could have stored the write.
pub(super) fn detect_ignored_refusal<'a>(
    draft: &Draft<'a>,
    operation: &Operation,
) -> Option<Attribution<'a>> {
    let records = draft.records;
    let table = records.table;
    if records.ok_completion(operation).is_none() || operation.f == "read" {
        return None;
    }
    let start = records.request_row(operation)?;
    let request = &table.rows[start];
    let mut attempt = None;
    for index in (start..request.answer?).filter(|&index| records.is_open(start, index)) {
        let row = &table.rows[index];
        let [_, receiver] = table.ends(row);
        match role(receiver) {
            EndpointRole::Service if ["cas", "write"].contains(&records.kind(row)) => {
                let is_refused_before_reply =
                    records.is_refused(row) && row.answer < request.answer;
                if !is_refused_before_reply {
                    return None;
                }
                attempt = Some(index);
            }
            EndpointRole::Node if attempt.is_some() => return None,
            _ => {}
        }
    }
    let attempt = attempt.filter(|&attempt| records.is_sent_for(attempt, &[start]))?;
    let mut draft = draft.clone();
    draft.add_operation(operation, Tone::Plain);
    add_refusal(&mut draft, attempt);
    Some(blame_refusal(draft, start, attempt))
}

/// Detects that an operation missed a write because a service returned an old state. If the newer state has nothing to do
/// with that write, the events appear without a cause.
pub(super) fn detect_stale_read<'a>(
    draft: &Draft<'a>,
    miss: MissedWrite<'_>,
) -> Option<Attribution<'a>> {
    let records = draft.records;
    let value = miss.expected_value.to_plain_json();
    let stories = stale_reads(records, miss.missed_by, &[]);
    let has_write = |story: &&Story<'_>| {
        scalars(&story.stored.value).any(|scalar| *scalar == value)
            || records
                .request_row(miss.write)
                .is_some_and(|request| records.is_open(request, story.stored.request))
    };
    match stories.iter().find(has_write) {
        Some(story) => Some(story.tell(draft)),
        None => Some(stories.first()?.events(draft).without_cause()),
    }
}

/// Returns a story for each key whose last access for `operation` was a stale read. `equivalents` ask for the same
/// result, so they may be open at the same time.
pub(super) fn stale_reads<'a>(
    records: &'a Records<'a>,
    operation: &Operation,
    equivalents: &[Operation],
) -> Vec<Story<'a>> {
    let Some(request) = records
        .ok_completion(operation)
        .and_then(|completion| records.request_row(completion))
    else {
        return Vec::new();
    };
    let mut requests = Vec::from_iter(
        equivalents
            .iter()
            .filter_map(|equivalent| records.request_row(equivalent)),
    );
    requests.push(request);
    let story = |accesses: &'a Vec<Access>| {
        // Prefer the last access that is a write or that returned the operation's result.
        let last = (0..accesses.len())
            .filter(|&index| records.is_open(request, accesses[index].request))
            .max_by_key(|&index| {
                !accesses[index].is_read || records.is_returned(&accesses[index], request)
            })?;
        let stored = accesses[..last].iter().rfind(|access| !access.is_read)?;
        let read = &accesses[last];
        let is_stale_read = read.is_read && read.value != stored.value;
        let is_linked = || {
            records.is_sent_for(read.request, &requests)
                || records.is_read_for(read, request, accesses)
        };
        if !is_stale_read || !is_linked() {
            return None;
        }
        Some(Story {
            read: Some(read),
            ..Story::new(accesses, stored)
        })
    };
    records.accesses().iter().filter_map(story).collect()
}
