//! Explains a committed offset of a Kafka-style log that a node did not list.

use super::Explanation;
use super::draft::Draft;
use super::finding::Finding;
use super::loss::{Loss, Lost};
use super::records::Records;
use crate::trace::Stall;
use crate::warning::{Warning, WarningKind};
use crate::workload::MissedCommit;

/// Explains the first warning that a node lost a commit which it had acknowledged itself.
pub(super) fn explain_lost(records: &Records<'_>, warnings: &[Warning]) -> Option<Explanation> {
    let warning = warnings
        .iter()
        .find(|it| it.kind == WarningKind::CommittedOffsetLost)?;
    let node = records.endpoint_index(warning.node.as_ref()?)?;
    let commit = MissedCommit::lost_on(
        node,
        records.table,
        records.results.settings(),
        &records.faults,
    )?;
    Some(follow(&Draft::new(records), commit)?.explain(warning.kind.name(), &warning.first))
}

/// Follows the commit for which the recovery check waited in vain.
pub(super) fn follow_unreplicated<'a>(
    draft: &Draft<'a>,
    stall: &Stall,
    warnings: &[Warning],
) -> Option<Finding<'a>> {
    warnings
        .iter()
        .find(|it| it.kind == WarningKind::UnreplicatedOffset)?;
    let node = draft.records.endpoint_index(stall.nodes.first()?)?;
    follow(
        draft,
        MissedCommit::unreplicated_to(node, draft.records.table)?,
    )
}

fn follow<'a>(draft: &Draft<'a>, commit: MissedCommit) -> Option<Finding<'a>> {
    let key = commit.key.as_str().into();
    Loss::new(
        draft.records,
        commit.requests,
        Some(&key),
        Lost::Offset(commit.offset),
    )?
    .follow(draft)
}
