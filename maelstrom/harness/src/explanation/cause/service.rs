//! Detects mistakes in how nodes use a key-value service, if the anomaly names operations but no lost value.

use super::{Cause, Draft, Finding};
use crate::edn::Value;
use crate::explanation::Tone;
use crate::explanation::access::{Access, key_text};
use crate::explanation::story::{Story, add_access, tell_refusal, value_or};
use crate::history::Operation;
use crate::trace::{EndpointRole, role};

/// Detects that two operations did not exclude each other: one overwrote the other's write, or ignored a refusal.
pub(super) fn detect_conflict<'a>(
    draft: &Draft<'a>,
    [a, b]: [&Operation; 2],
) -> Option<Finding<'a>> {
    let records = draft.records;
    detect_lost_update(draft, |story, overwrite| {
        let belong_to =
            |a, b| story.stored.belongs_to(records, a) && overwrite.belongs_to(records, b);
        belong_to(a, b) || belong_to(b, a)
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

/// Detects that a node executed a client's compare-and-set as an unconditional write, although the stored value was not
/// `from`. `arguments` is `[key, from, to]`.
pub(super) fn detect_unchecked_write<'a>(
    draft: &Draft<'a>,
    cas: &Operation,
    arguments: [&Value; 3],
) -> Option<Finding<'a>> {
    let (records, table) = (draft.records, draft.records.table);
    let [key, from, to] = arguments.map(Value::to_plain_json);
    let mut candidates = Story::of_overwrites(records).filter(|(_, write)| {
        write.value == to && write.key == key_text(&key) && write.belongs_to(records, cas)
    });
    let (Story { stored, .. }, write) = candidates.next()?;
    let request = &table.rows[write.request];
    if stored.value == from || candidates.next().is_some() || records.kind(request) != "write" {
        return None;
    }
    let mut draft = draft.clone();
    add_access(&mut draft, stored, None, Tone::Established);
    add_access(&mut draft, write, None, Tone::Wrong);
    let ([node, service], held) = (table.ends(request), value_or(stored, "another value"));
    let clause = format!(
        "{node} changed {from} to {to} with a plain write, when {service} already held {held} from {}",
        table.endpoints[stored.node]
    );
    Some(draft.blame(Cause::UncheckedWrite, clause))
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
    for row in table.rows[start..request.answer?]
        .iter()
        .filter(|row| row.src == request.dest)
    {
        match role(table.ends(row)[1]) {
            EndpointRole::Service if ["cas", "write"].contains(&records.kind(row)) => {
                attempt =
                    Some((records.is_refused(row) && row.answer < request.answer).then_some(row)?);
            }
            EndpointRole::Node if attempt.is_some() => return None,
            _ => {}
        }
    }
    let (attempt, mut draft) = (attempt?, draft.clone());
    draft.add_operation(operation, Tone::Plain);
    tell_refusal(draft, request, attempt)
}

/// Detects that a node's last access to some key during `operation` was a stale read.
pub(super) fn detect_stale_read<'a>(
    draft: &Draft<'a>,
    operation: &Operation,
) -> Option<Finding<'a>> {
    let result = draft
        .records
        .ok_completion(operation)?
        .value
        .to_plain_json();
    draft.records.accesses().iter().find_map(|accesses| {
        // The node may handle several requests at once. Prefer the access whose value it returned.
        let last = (0..accesses.len())
            .filter(|&it| accesses[it].belongs_to(draft.records, operation))
            .max_by_key(|&it| !accesses[it].is_read || accesses[it].value == result)?;
        let stored = accesses[..last].iter().rfind(|access| !access.is_read)?;
        let read = Some(&accesses[last]).filter(|it| it.is_read && it.value != stored.value);
        read.map(|_| {
            Story {
                read,
                ..Story::new(accesses, stored)
            }
            .tell(draft)
        })
    })
}
