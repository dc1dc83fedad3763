//! Finds an *abandoned* message: it was lost or never answered, and its sender sent the receiver no
//! further request.

use std::collections::BTreeMap;

use super::{Attribution, Cause, Draft, Wait};
use crate::analysis::explanation::Tone;
use crate::cluster::trace::MessageRow;

/// Detects an abandoned message on a link that would have brought values to a stalled node. Returns `None` if the
/// workload has keys, because the link may have carried everything about the claim's key before it fell silent.
pub(super) fn detect_silent_link<'a>(
    wait: &Wait<'_>,
    draft: &Draft<'a>,
) -> Option<Attribution<'a>> {
    if wait.records.workload.data_model()?.has_keys() {
        return None;
    }
    let last_on_link =
        BTreeMap::from_iter(wait.server_requests().map(|row| ([row.src, row.dest], row)));
    let could_bring_values = |row: &MessageRow| {
        wait.stalled.contains(&row.dest) || (wait.stalled.contains(&row.src) && is_pull(wait, row))
    };
    let message = last_on_link
        .into_values()
        .filter(|row| is_abandoned(wait, row) && could_bring_values(row))
        .max_by_key(|row| row.id)?;
    let [sender, receiver] = wait.table.ends(message);
    let kind = wait.records.kind(message);
    let clause = format!("{sender} sent {receiver} no request after a {kind} that failed");
    Some(with_events(wait, draft, message).blame(Cause::SilentLink, clause))
}

/// Detects that the last request of a silent node never got a reply.
pub(super) fn detect_blocked_sender<'a>(
    wait: &Wait<'_>,
    draft: &Draft<'a>,
    node: usize,
) -> Option<Attribution<'a>> {
    let message = wait
        .server_requests()
        .rfind(|row| row.src == node)
        .filter(|row| wait.answerable.contains(&row.kind) && is_abandoned(wait, row))?;
    let [sender, receiver] = wait.table.ends(message);
    let kind = wait.records.kind(message);
    let clause = format!("{sender}'s last request, {kind} to {receiver}, never got a reply");
    Some(with_events(wait, draft, message).blame(Cause::UnansweredRequest, clause))
}

/// Returns whether requests of this type fetch data, judging by their successful replies.
fn is_pull(wait: &Wait<'_>, request: &MessageRow) -> bool {
    wait.records.budget.spend(wait.requests.len())
        && wait
            .server_requests()
            .filter(|other| other.kind == request.kind && !wait.records.is_refused(other))
            .filter_map(|other| wait.records.answer(other))
            .any(|reply| !wait.table.data(reply).is_empty())
}

/// Returns whether a request from before the middle of the wait was lost or never answered.
fn is_abandoned(wait: &Wait<'_>, row: &MessageRow) -> bool {
    let is_unanswered = wait.answerable.contains(&row.kind)
        && row.received_us.is_some()
        && row.answer.is_none()
        && row.msg_id.is_some();
    row.sent_us < wait.middle_us && (is_unanswered || dropped_part(wait, row).is_some())
}

/// Returns the request or its reply, whichever the network dropped.
fn dropped_part<'a>(wait: &Wait<'a>, row: &'a MessageRow) -> Option<&'a MessageRow> {
    [row]
        .into_iter()
        .chain(wait.records.answer(row))
        .find(|part| part.is_dropped())
}

/// Returns a copy of `draft` with the abandoned message, and the fault that dropped it, if any.
fn with_events<'a>(wait: &Wait<'_>, draft: &Draft<'a>, message: &MessageRow) -> Draft<'a> {
    let mut draft = draft.clone();
    let [sender, receiver] = wait.table.ends(message);
    let dropped = dropped_part(wait, message);
    let fate = match dropped {
        Some(dropped) if dropped.id == message.id => wait.table.fate(message),
        Some(reply) => format!("{receiver} answered, but {}", wait.table.fate(reply)),
        None => format!("{receiver} received it, but never answered"),
    };
    let text = format!(
        "{sender} sent {} to {receiver}: {fate}. {sender} sent {receiver} no request after this one.",
        wait.records.quote(message)
    );
    let label = format!("last {}", wait.records.kind(message));
    let event = draft.add_message(message, Tone::Wrong, &label, text);
    // The sentence is about the sender, whose log is the one to quote.
    sender.clone_into(&mut draft.events[event].place);
    if let Some(dropped) = dropped {
        draft.add_fault_that_dropped(dropped);
    }
    draft
}
