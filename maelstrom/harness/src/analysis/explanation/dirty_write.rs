//! Shows the transactions of a dirty write, and the reads that returned the final values of their keys.

use super::draft::Draft;
use super::key_requests::KeyRequests;
use super::records::Records;
use super::{Explanation, Tone};
use crate::edn::Value;
use crate::run::warning::{Warning, WarningKind};

/// Explains the `dirty-write` warning, if there is one. It is about `keys`.
pub(super) fn explain(
    records: &Records<'_>,
    warnings: &[Warning],
    keys: &[i64],
) -> Option<Explanation> {
    let warning = warnings
        .iter()
        .find(|warning| warning.kind == WarningKind::DirtyWrite)?;
    let rows = &records.table.rows;
    let mut draft = Draft::new(records);
    let mut names = keys.iter().copied().map(Value::from);
    draft.subject.key = names.next();
    draft.subject.other_keys = names.collect();
    for transaction in records.operations(&warning.subject.operations) {
        draft.add_client_request(&rows[records.request_row(transaction)?], Tone::Established);
    }
    for key in KeyRequests::of_keys(records, keys) {
        for &(_, read) in key.reads.values() {
            if draft.has_room_for(1) {
                draft.add_client_request(&rows[read], Tone::Wrong);
            }
        }
    }
    Some(draft.without_cause().explain_warning(warning))
}
