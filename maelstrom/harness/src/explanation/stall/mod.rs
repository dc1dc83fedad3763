//! Finds what stopped making progress, from the messages of any protocol. Each submodule looks for one kind of evidence
//! that a healthy cluster would not produce.
//!
//! Messages are paired only by `msg_id` and `in_reply_to`. The same search runs if values are missing from the final
//! reads, or if a request was never answered.

mod abandoned;
mod divergence;
mod facts;
mod repetition;
mod silence;
mod wait;

use super::draft::Draft;
use super::finding::{Cause, Finding};
use super::records::{Records, to_history_time};
use super::{Evidence, Explanation, Tone, commit};
use crate::history::Kind;
use crate::trace::{Stall, Symptom};
use crate::warning::Warning;
use silence::Unanswered;
use wait::Wait;

/// The anomalies that a checker reports when values are missing from the final reads, possibly because they have not
/// arrived yet. Set workloads report `lost`, counter workloads report `wrong-sum`, and the `kafka` workload reports
/// `unseen`.
pub const MISSING_VALUE_ANOMALIES: [&str; 3] = ["lost", "wrong-sum", "unseen"];

/// Explains a wait of the recovery check that failed.
pub(super) fn explain_stall(
    records: &Records<'_>,
    stall: &Stall,
    warnings: &[Warning],
) -> Explanation {
    let wait = Wait::new(records, &stall.nodes, stall.since_us as i64);
    let (anomaly, mut finding) = match stall.symptom {
        Symptom::FailedRequests => (
            "failed-requests",
            explain_failed_requests(&wait, stall, warnings),
        ),
        Symptom::MissingValues => (
            "missing-values",
            explain_missing_values(&wait, stall, warnings),
        ),
    };
    finding.evidence.get_or_insert(Evidence::NoCause);
    finding.explain(anomaly, &stall.claim)
}

fn explain_failed_requests<'a>(
    wait: &Wait<'a>,
    stall: &Stall,
    warnings: &[Warning],
) -> Finding<'a> {
    let (records, mut draft) = (wait.records, Draft::new(wait.records));
    let has_failed = |row| {
        records.is_refused(row)
            || records
                .answer(row)
                .is_none_or(|it| it.received_us.is_none())
    };
    let last_failure = wait
        .client_requests()
        .filter(|row| wait.stalled.contains(&row.dest) && has_failed(row))
        .max_by_key(|row| stall.claim.contains(records.kind(row)));

    if let Some(request) = last_failure {
        draft.add_client_request(request, Tone::Wrong);
    }
    let silence = Unanswered::find(records, warnings).detect_silence(wait, &draft);
    best([silence, repetition::detect(wait, &draft)]).unwrap_or_else(|| draft.without_cause())
}

fn explain_missing_values<'a>(wait: &Wait<'a>, stall: &Stall, warnings: &[Warning]) -> Finding<'a> {
    let (records, mut draft) = (wait.records, Draft::new(wait.records));
    let finding = commit::follow_unreplicated(&draft, stall, warnings)
        .or_else(|| divergence::detect(wait, &draft, &stall.claim))
        .unwrap_or_else(|| {
            // With keys, the last read may be about another one than the claim.
            let has_keys = records.workload.data_model().is_none_or(|it| it.has_keys());
            let last_read = wait.client_requests().rfind(|row| {
                wait.stalled.contains(&row.dest) && row.answer.is_some() && !records.is_refused(row)
            });
            if let Some(read) = last_read.filter(|_| !has_keys) {
                draft.add_client_request(read, Tone::Wrong);
            }
            draft.without_cause()
        });
    if finding.cause.is_some() {
        return finding;
    }
    best([
        repetition::detect(wait, &finding.draft),
        abandoned::detect_silent_link(wait, &finding.draft),
    ])
    .unwrap_or(finding)
}

/// Explains the first request that no node answered, if the messages show a cause.
pub(super) fn explain_hang(records: &Records<'_>, warnings: &[Warning]) -> Option<Explanation> {
    let unanswered = Unanswered::find(records, warnings);
    // A fault may excuse a request, so prefer one without.
    let request = unanswered
        .requests
        .values()
        .filter(|row| row.operation.is_some())
        .min_by_key(|row| {
            let at = to_history_time(row.sent_us);
            records.faults.iter().any(|fault| fault.overlaps(at, at))
        })?;
    let node = records.table.ends(request)[1];
    let wait = Wait::new(records, &[node.to_owned()], request.received_us?);
    let mut draft = Draft::new(records);
    draft.add_client_request(request, Tone::Wrong);
    let finding = best([
        unanswered.detect_silence(&wait, &draft),
        repetition::detect(&wait, &draft),
    ])
    .filter(|finding| finding.cause.is_some())?;
    let claim = format!("{node} never answered a client's {}", records.kind(request));
    Some(finding.explain("failed-requests", &claim))
}

/// Detects why values stopped reaching `node`, which had the time from the last write on to catch up.
pub(super) fn detect_stopped_replication<'a>(
    draft: &Draft<'a>,
    node: String,
) -> Option<Finding<'a>> {
    let records = draft.records;
    let write = records
        .history
        .clients()
        .rfind(|op| op.kind == Kind::Invoke && records.workload.writes(op).next().is_some())
        .filter(|_| records.has_linked_messages() && draft.has_room_for(2))?;
    let wait = Wait::new(records, &[node], write.time.as_micros() as i64);
    best([
        repetition::detect(&wait, draft),
        abandoned::detect_silent_link(&wait, draft),
    ])
    .filter(|finding| finding.cause.is_some())
}

/// Returns the first finding with a cause, or else the first finding.
fn best<'a>(findings: impl IntoIterator<Item = Option<Finding<'a>>>) -> Option<Finding<'a>> {
    findings
        .into_iter()
        .flatten()
        .min_by_key(|finding| finding.cause.is_none())
}
