//! Finds a request that a node retries until the end, and that gets the same refusal every time.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;

use super::{Attribution, Cause, Draft, Wait};
use crate::analysis::explanation::Tone;
use crate::analysis::explanation::access::Access;
use crate::analysis::explanation::layout::key_text;
use crate::analysis::explanation::records::{Records, to_history_time};
use crate::analysis::explanation::story::add_access;
use crate::cluster::trace::MessageRow;
use crate::tools::limits::Limit;

/// Equal requests may be forwarded copies of different clients' requests. They count as retries
/// only if this many in a row each follow the previous reply, with no client request in between.
const RETRIES_MIN: usize = 4;

/// A request from one server to another, with its reply.
#[derive(Clone, Copy)]
pub(super) struct Call<'a> {
    pub request: &'a MessageRow,
    pub reply: &'a MessageRow,
}

/// The first reply to each type of request, not counting errors. A protocol may refuse a request
/// without an error, so later replies are compared with these.
struct FirstReplies<'a> {
    records: &'a Records<'a>,
    by_kind: BTreeMap<usize, &'a MessageRow>,
}

impl<'a> FirstReplies<'a> {
    fn of(wait: &Wait<'a>) -> FirstReplies<'a> {
        let records = wait.records;
        let mut by_kind = BTreeMap::new();
        for request in wait.server_requests() {
            if !records.is_refused(request)
                && let Some(reply) = records.answer(request)
            {
                by_kind.entry(request.kind).or_insert(reply);
            }
        }
        FirstReplies { records, by_kind }
    }

    /// Returns whether the reply is an error, or has flags that are all false.
    fn is_refusal(&self, call: Call<'_>) -> bool {
        if self.records.is_refused(call.request) {
            return true;
        }
        let has_only_false_flags = |reply: &MessageRow| {
            let data = self.records.table.data(reply);
            data.values().filter_map(Json::as_bool).max() == Some(false)
        };
        // A flag that was false from the start, as in `"reject":false`, may mean success.
        has_only_false_flags(call.reply) && !has_only_false_flags(self.by_kind[&call.request.kind])
    }

    /// Returns whether the reply has a field that the first reply lacked.
    fn has_new_field(&self, call: Call<'_>) -> bool {
        let table = self.records.table;
        let first = table.data(self.by_kind[&call.request.kind]);
        table
            .data(call.reply)
            .keys()
            .any(|name| !first.contains_key(name))
    }
}

/// Detects the earliest endlessly retried request to or from a stalled node.
pub(super) fn detect<'a>(wait: &Wait<'_>, draft: &Draft<'a>) -> Option<Attribution<'a>> {
    let records = wait.records;
    let table = wait.table;
    let first_replies = FirstReplies::of(wait);
    let is_unusual = |call| first_replies.is_refusal(call) || first_replies.has_new_field(call);
    // Prefer a refusal to a reply that merely has a new field.
    let copies = last_series(wait, |request| comparable_data(wait, request))
        .filter(|copies| copies.len() > RETRIES_MIN && spans_middle_of_wait(wait, copies))
        .filter(|copies| is_unusual(copies[0]) && are_retries(wait, copies))
        .min_by_key(|copies| (!first_replies.is_refusal(copies[0]), copies[0].request.id))?;

    let mut draft = draft.clone();
    let Call { request, reply } = copies[0];
    let [sender, receiver] = table.ends(request);
    let kind = records.kind(request);
    let count = Limit::Count(copies.len() as u64);
    let outcome = outcome(wait, reply);
    let text = format!(
        "{receiver} received {} from {sender}, and answered {count} such requests from then on.",
        records.quote(request)
    );
    draft.add_message(request, Tone::Wrong, &format!("{kind} × {count}"), text);
    let text = format!("{receiver} answered {}.", records.quote(reply));
    draft.add_message(reply, Tone::Wrong, records.kind(reply), text);
    if !first_replies.is_refusal(copies[0]) {
        return Some(draft.without_cause());
    }
    if let Some(write) = last_write_before(wait, request)
        && draft.has_room_for(1)
    {
        add_access(&mut draft, write, Tone::Established);
    }
    let since = draft.state_time(to_history_time(request.received_us?));
    let clause = format!(
        "{sender} sent the same {kind} to {receiver} {count} times from {since} on, and {receiver} kept answering {outcome}"
    );
    Some(draft.blame(Cause::RepeatsWithoutProgress, clause))
}

/// Returns the data by which copies of a request are recognized, or `None` to ignore the request.
fn comparable_data(wait: &Wait<'_>, request: &MessageRow) -> Option<Json> {
    let is_involved = wait.stalled.contains(&request.src) || wait.stalled.contains(&request.dest);
    // A service answers the read of a missing key with an error, which is not a refusal.
    let is_service_read =
        wait.records.is_to_service(request) && wait.records.kind(request) == "read";
    if !is_involved || is_service_read || wait.table.is_body_truncated(request) {
        return None;
    }
    Some(wait.table.data(request).into())
}

/// Returns whether a request was sent in the first half of the wait, and the last one after that.
fn spans_middle_of_wait(wait: &Wait<'_>, calls: &[Call<'_>]) -> bool {
    let first_half = wait.since_us..wait.middle_us;
    calls
        .iter()
        .any(|call| first_half.contains(&call.request.sent_us))
        && calls
            .last()
            .is_some_and(|call| call.request.sent_us >= wait.middle_us)
}

/// Returns the write that left the key of a service in the state in which `request` found it.
fn last_write_before<'a>(wait: &Wait<'a>, request: &MessageRow) -> Option<&'a Access> {
    let rows = &wait.table.rows;
    let key = wait.table.data(request).remove("key")?;
    let key = key_text(&key);
    wait.records
        .accesses()
        .iter()
        .flatten()
        .filter(|access| {
            !access.is_read && access.key == key && rows[access.request].dest == request.dest
        })
        .rfind(|access| Some(access.reply) < request.answer)
}

/// Groups the calls of the whole run by link, type and `subject`, and omits those without a
/// subject. Returns the last *series* of each group: its final calls that all had the same outcome.
pub(super) fn last_series<'a>(
    wait: &Wait<'a>,
    subject: impl Fn(&MessageRow) -> Option<Json>,
) -> impl Iterator<Item = Vec<Call<'a>>> {
    let mut groups: BTreeMap<([usize; 3], String), Vec<Call<'a>>> = BTreeMap::new();
    for row in wait.server_requests() {
        if let Some(reply) = wait.records.answer(row)
            && let Some(subject) = subject(row)
        {
            let group = ([row.src, row.dest, row.kind], subject.to_string());
            let series = groups.entry(group).or_default();
            if series
                .last()
                .is_some_and(|last| outcome(wait, last.reply) != outcome(wait, reply))
            {
                series.clear();
            }
            series.push(Call {
                request: row,
                reply,
            });
        }
    }
    groups.into_values()
}

/// Returns what a reply says. The text of an error often varies, so only its code counts.
pub(super) fn outcome(wait: &Wait<'_>, reply: &MessageRow) -> String {
    match wait.table.body(reply).parse::<Json>() {
        Ok(body) if body["type"] == "error" => format!("error {}", body["code"]),
        _ => wait.records.quote(reply),
    }
}

/// Returns whether `copies` contains at least [`RETRIES_MIN`] retries in a row.
pub(super) fn are_retries(wait: &Wait<'_>, copies: &[Call<'_>]) -> bool {
    if !wait.records.budget.spend(wait.requests.len()) {
        return false;
    }
    // A client's request may also arrive through another node.
    let client_kinds = BTreeSet::from_iter(wait.client_requests().map(|row| row.kind));
    let arrivals: BTreeSet<i64> = wait
        .requests
        .iter()
        .filter(|row| row.dest == copies[0].request.src && client_kinds.contains(&row.kind))
        .filter_map(|row| row.received_us)
        .collect();
    let is_retry = |previous: &Call<'_>, next: &Call<'_>| {
        let follows_reply = previous.reply.id < next.request.id;
        let interval = previous.request.sent_us..=next.request.sent_us;
        follows_reply && arrivals.range(interval).next().is_none()
    };
    copies
        .chunk_by(is_retry)
        .any(|retries| retries.len() > RETRIES_MIN)
}
