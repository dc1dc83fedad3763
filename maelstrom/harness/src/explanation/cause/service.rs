//! Detects mistakes in how nodes use a key-value service, if the anomaly names operations but no lost value.

use super::{Draft, Finding, Row};
use crate::explanation::Tone;
use crate::explanation::access::Access;
use crate::explanation::story::{Story, add_refusal, blame_refusal};
use crate::history::Operation;
use crate::trace::{EndpointRole, role};

/// Detects that two operations did not exclude each other: one overwrote the other's write, or ignored a refusal.
pub(super) fn detect_conflict<'a>(
    draft: &Draft<'a>,
    [a, b]: [&Operation; 2],
) -> Option<Finding<'a>> {
    let records = draft.records;
    let requests = [records.request_row(a)?, records.request_row(b)?];
    detect_lost_update(draft, |story, overwrite| {
        let writes = [story.stored.request, overwrite.request];
        let is_one_each =
            |[a, b]: [Row; 2]| records.is_open(a, writes[0]) && records.is_open(b, writes[1]);
        (is_one_each(requests) || is_one_each([requests[1], requests[0]]))
            && writes
                .iter()
                .all(|&write| records.is_sent_for(write, &requests))
    })
    .or_else(|| detect_ignored_refusal(draft, a))
    .or_else(|| detect_ignored_refusal(draft, b))
}

/// Detects the clearest lost update among the overwrites that satisfy `is_relevant`.
pub(super) fn detect_lost_update<'a>(
    draft: &Draft<'a>,
    is_relevant: impl Fn(&Story<'_>, &Access) -> bool,
) -> Option<Finding<'a>> {
    let (_, story) = Story::of_overwrites(draft.records)
        .filter_map(|(story, write)| {
            let (read, twin) = story.race(draft.records)?;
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
        .min_by_key(|(rank, _)| *rank)?;
    Some(story.tell(draft))
}

/// Detects that a node acknowledged a write that a service had refused. Returns `None` if the node did anything else
/// that could have stored the write.
pub(super) fn detect_ignored_refusal<'a>(
    draft: &Draft<'a>,
    operation: &Operation,
) -> Option<Finding<'a>> {
    let (records, table) = (draft.records, draft.records.table);
    records.ok_completion(operation)?;
    let start = records
        .request_row(operation)
        .filter(|_| operation.f != "read")?;
    let request = &table.rows[start];
    let mut attempt = None;
    for index in (start..request.answer?).filter(|&index| records.is_open(start, index)) {
        let row = &table.rows[index];
        match role(table.ends(row)[1]) {
            EndpointRole::Service if ["cas", "write"].contains(&records.kind(row)) => {
                attempt = Some(
                    (records.is_refused(row) && row.answer < request.answer).then_some(index)?,
                );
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

/// Detects that a node's last access to some key for `operation` was a stale read. `equivalents` ask for the same
/// result, so they may be open at the same time.
pub(super) fn detect_stale_read<'a>(
    draft: &Draft<'a>,
    operation: &Operation,
    equivalents: &[Operation],
) -> Option<Finding<'a>> {
    let records = draft.records;
    let result = records.ok_completion(operation)?.value.to_plain_json();
    let request = records.request_row(operation)?;
    let mut requests = Vec::from_iter(equivalents.iter().filter_map(|it| records.request_row(it)));
    requests.push(request);
    records.accesses().iter().find_map(|accesses| {
        let last = (0..accesses.len())
            .filter(|&it| records.is_open(request, accesses[it].request))
            .max_by_key(|&it| !accesses[it].is_read || accesses[it].value == result)?;
        let stored = accesses[..last].iter().rfind(|access| !access.is_read)?;
        let read = &accesses[last];
        (read.is_read && read.value != stored.value && records.is_sent_for(read.request, &requests))
            .then(|| {
                Story {
                    read: Some(read),
                    ..Story::new(accesses, stored)
                }
                .tell(draft)
            })
    })
}
