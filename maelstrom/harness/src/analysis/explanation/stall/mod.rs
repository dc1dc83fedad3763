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
mod timeouts;
mod wait;

use super::Explanation;
use super::attribution::{Attribution, Cause, FAILED_REQUESTS, MISSING_VALUES};
use super::draft::Draft;
use super::onset::{DELAY_MAX, Service};
use super::records::{Records, to_history_time};
use super::{Event, Support, Tone, commit};
use crate::cluster::trace::{MessageRow, Stall, Symptom};
use crate::history::Kind;
use crate::run::warning::{Warning, WarningKind};
use silence::Unanswered;
pub(super) use timeouts::explain_timeouts;
use wait::Wait;

/// Explains a wait of the recovery check that failed.
pub(super) fn explain_stall(
    records: &Records<'_>,
    stall: &Stall,
    warnings: &[Warning],
) -> Explanation {
    let wait = Wait::new(records, &stall.nodes, stall.since_us as i64);
    let (anomaly, mut attribution) = match stall.symptom {
        Symptom::FailedRequests => (
            FAILED_REQUESTS,
            explain_failed_requests(&wait, stall, warnings),
        ),
        Symptom::MissingValues => (
            MISSING_VALUES,
            explain_missing_values(&wait, stall, warnings),
        ),
    };
    attribution.evidence.get_or_insert(Support::NoCause);
    let subject = &mut attribution.draft.subject;
    subject.nodes.extend_from_slice(&stall.nodes);
    if let Some(warning) = warnings.iter().find(|warning| warning.first == stall.claim) {
        subject.include(&warning.subject);
    }
    attribution.explain(anomaly, &stall.claim)
}

fn explain_failed_requests<'a>(
    wait: &Wait<'a>,
    stall: &Stall,
    warnings: &[Warning],
) -> Attribution<'a> {
    let records = wait.records;
    let mut draft = Draft::new(records);
    let failure = wait
        .client_requests()
        .filter(|row| wait.stalled.contains(&row.dest) && row.sent_us >= wait.since_us)
        .map(|row| (row, records.service(row)))
        .filter(|(_, service)| *service != Service::Served)
        .min_by_key(|(row, service)| {
            // Prefer the type of request that the claim names, and then a real failure.
            let is_named = stall.request_type.as_deref() == Some(records.kind(row));
            (!is_named, *service == Service::Declined)
        });
    if let Some((request, _)) = failure {
        draft.add_client_request(records.start_of_series(request, &wait.stalled), Tone::Wrong);
    }
    let silence = Unanswered::find(records, warnings).detect_silence(wait, &draft);
    best([silence, repetition::detect(wait, &draft)]).unwrap_or_else(|| draft.without_cause())
}

fn explain_missing_values<'a>(
    wait: &Wait<'a>,
    stall: &Stall,
    warnings: &[Warning],
) -> Attribution<'a> {
    let records = wait.records;
    let mut draft = Draft::new(records);
    let attribution = follow_missing_write(wait, &draft, stall, warnings).unwrap_or_else(|| {
        if let Some(read) = last_keyless_read(wait) {
            draft.add_client_request(read, Tone::Wrong);
        }
        draft.without_cause()
    });
    if attribution.cause.is_some() {
        return attribution;
    }
    best([
        repetition::detect(wait, &attribution.draft),
        abandoned::detect_silent_link(wait, &attribution.draft),
    ])
    .unwrap_or(attribution)
}

/// Follows the write that the stall's claim names.
fn follow_missing_write<'a>(
    wait: &Wait<'a>,
    draft: &Draft<'a>,
    stall: &Stall,
    warnings: &[Warning],
) -> Option<Attribution<'a>> {
    let write = stall.missing.as_ref()?;
    let reader = *wait.stalled.first()?;
    if warnings
        .iter()
        .any(|warning| warning.kind == WarningKind::UnreplicatedOffset)
    {
        commit::follow_unreplicated(draft, reader, write)
    } else {
        divergence::detect(draft, reader, write)
    }
}

/// Returns the last request that a stalled node served. Returns `None` if the workload has keys,
/// because that request may then be about another key than the claim.
fn last_keyless_read<'a>(wait: &Wait<'a>) -> Option<&'a MessageRow> {
    let records = wait.records;
    if records.workload.data_model()?.has_keys() {
        return None;
    }
    wait.client_requests().rfind(|row| {
        wait.stalled.contains(&row.dest) && row.answer.is_some() && !records.is_refused(row)
    })
}

/// Explains the first request that failed, if the messages show a cause.
pub(super) fn explain_hang(records: &Records<'_>, warnings: &[Warning]) -> Option<Explanation> {
    let unanswered = Unanswered::find(records, warnings);
    // Prefer a request that no fault excuses.
    let ignored = unanswered
        .requests
        .values()
        .copied()
        .filter(|row| row.operation.is_some())
        .min_by_key(|row| records.is_near_fault(row));
    // The first failure may have had no consequences. The explanation then starts there, but is
    // about the ignored request.
    [records.first_failure(), ignored]
        .into_iter()
        .flatten()
        .find_map(|request| {
            let is_ignored = ignored.is_some_and(|row| row.id == request.id);
            explain_one_failure(records, &unanswered, request, is_ignored)
        })
}

/// Explains why one request failed, if the messages show a cause that is related to it.
fn explain_one_failure(
    records: &Records<'_>,
    unanswered: &Unanswered<'_>,
    request: &MessageRow,
    is_ignored: bool,
) -> Option<Explanation> {
    let [_, node] = records.table.ends(request);
    let wait = Wait::new(records, &[node.to_owned()], request.received_us?);
    let mut draft = Draft::new(records);
    draft.add_client_request(request, Tone::Wrong);
    let attribution = best([
        unanswered.detect_silence(&wait, &draft),
        repetition::detect(&wait, &draft),
    ])
    .filter(|attribution| attribution.cause.is_some())?;

    // What happened long after a request had failed, or only on other nodes, does not explain that
    // request. Only a node that never answers may show why at any later time.
    let deadline = to_history_time(request.sent_us) + DELAY_MAX;
    let is_unrelated = |event: &Event| {
        let is_too_late = event.at > deadline && !is_ignored;
        let involves_node = records
            .message_row(event.record)
            .is_some_and(|row| records.table.ends(&records.table.rows[row]).contains(&node));
        is_too_late || !involves_node
    };
    // The first event is the request itself.
    let cause_events = &attribution.draft.events[1..];
    if !cause_events.is_empty() && cause_events.iter().all(is_unrelated) {
        return None;
    }

    let kind = records.kind(request);
    let claim = if records.timely_answer(request).is_some() {
        format!("a client's {kind} failed on {node}")
    } else if unanswered.requests.contains_key(&request.id) {
        format!("{node} never answered a client's {kind}")
    } else {
        format!("{node} gave a client's {kind} no usable reply in time")
    };
    Some(attribution.explain(FAILED_REQUESTS, &claim))
}

/// Detects why values stopped reaching `node`, which had the time from the last write on to catch up.
pub(super) fn detect_stopped_replication<'a>(
    draft: &Draft<'a>,
    node: String,
) -> Option<Attribution<'a>> {
    let records = draft.records;
    let write = records
        .history
        .clients()
        .rfind(|op| op.kind == Kind::Invoke && records.workload.writes(op).next().is_some())?;
    if !records.has_linked_messages() || !draft.has_room_for(2) {
        return None;
    }
    let wait = Wait::new(records, &[node], write.time.as_micros() as i64);
    best([
        repetition::detect(&wait, draft),
        abandoned::detect_silent_link(&wait, draft),
    ])
    .filter(|attribution| attribution.cause.is_some())
}

/// Returns the first attribution with a cause, or else the first attribution.
fn best<'a>(
    attributions: impl IntoIterator<Item = Option<Attribution<'a>>>,
) -> Option<Attribution<'a>> {
    attributions
        .into_iter()
        .flatten()
        .min_by_key(|attribution| attribution.cause.is_none())
}
