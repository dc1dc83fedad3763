//! Explains a committed offset of a Kafka-style log that a node did not list, and a listed offset that nobody
//! committed.

use super::Explanation;
use super::Tone;
use super::access::Access;
use super::attribution::Attribution;
use super::draft::Draft;
use super::loss::{Loss, Lost};
use super::records::Records;
use super::story::add_access;
use crate::cluster::trace::{MissingWrite, scalars};
use crate::edn::Value;
use crate::run::warning::{Warning, WarningKind};
use crate::run::workload::{MissedCommit, UncommittedListing};

/// Explains the first warning that a node lost a commit which it had acknowledged itself.
pub(super) fn explain_lost(records: &Records<'_>, warnings: &[Warning]) -> Option<Explanation> {
    let warning = warnings
        .iter()
        .find(|warning| warning.kind == WarningKind::CommittedOffsetLost)?;
    let node = records.endpoint_index(warning.node.as_ref()?)?;
    let commit = MissedCommit::lost_on(
        node,
        records.table,
        records.results.settings(),
        &records.faults,
    )?;
    Some(follow(&Draft::new(records), commit)?.explain_warning(warning))
}

/// Shows the first listed offset that nobody committed. If the node read that offset from a service, follows it back to the
/// write that stored it, and to the client's request for which that write was made.
pub(super) fn explain_uncommitted(
    records: &Records<'_>,
    warnings: &[Warning],
) -> Option<Explanation> {
    let warning = warnings
        .iter()
        .find(|warning| warning.kind == WarningKind::UncommittedOffset)?;
    let table = records.table;
    let node = records.endpoint_index(warning.node.as_ref()?)?;
    let listing = UncommittedListing::first_on(node, table, records.history, records.workload)?;
    let key: Value = listing.key.as_str().into();
    let mut draft = Draft::new(records);
    draft.subject.key = Some(key.clone());
    if let Some(commit) = listing.commit {
        draft.add_client_request(&table.rows[commit], Tone::Established);
    }
    draft.add_client_request(&table.rows[listing.request], Tone::Wrong);

    if let Some((write, read)) = find_source(records, &listing, &key) {
        if let Some(request) = records.request_behind(write.request, &key) {
            draft.add_client_request(&table.rows[request], Tone::Plain);
        }
        add_access(&mut draft, write, Tone::Past);
        add_access(&mut draft, read, Tone::Wrong);
    }
    Some(draft.without_cause().explain_warning(warning))
}

/// Returns the write that stored a listed offset in a service, and the read that fetched it.
fn find_source<'a>(
    records: &'a Records<'_>,
    listing: &UncommittedListing,
    key: &Value,
) -> Option<(&'a Access, &'a Access)> {
    let is_source = |access: &Access| {
        let holds_offset =
            |part| scalars(part).any(|scalar| scalar.as_i64() == Some(listing.offset));
        access.is_read
            && records.is_open(listing.request, access.request)
            && records
                .parts(&access.payload(), key)
                .iter()
                .any(holds_offset)
    };
    records.accesses().iter().find_map(|accesses| {
        let position = accesses.iter().position(is_source)?;
        let read = &accesses[position];
        let write = accesses[..position]
            .iter()
            .rfind(|earlier| !earlier.is_read && earlier.value == read.value)?;
        Some((write, read))
    })
}

/// Follows a commit of the recovery check that never reached the endpoint `reader`.
pub(super) fn follow_unreplicated<'a>(
    draft: &Draft<'a>,
    reader: usize,
    commit: &MissingWrite,
) -> Option<Attribution<'a>> {
    let key = commit.key.to_string();
    follow(
        draft,
        MissedCommit::unreplicated_to(reader, &key, draft.records.table)?,
    )
}

fn follow<'a>(draft: &Draft<'a>, commit: MissedCommit) -> Option<Attribution<'a>> {
    let key = commit.key.as_str().into();
    let offset = Lost::Offset(commit.offset);
    Loss::new(draft.records, commit.requests, Some(&key), offset)?.follow(draft)
}
