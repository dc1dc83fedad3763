//! Finds a request that a node retries until the end, and that gets the same refusal every time.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;

use super::{Attribution, Cause, Draft, Wait};
use crate::explanation::Tone;
use crate::explanation::access::{Access, key_text};
use crate::explanation::records::to_history_time;
use crate::explanation::story::add_access;
use crate::limits::Limit;
use crate::trace::{EndpointRole, MessageRow, role};

/// Equal requests may be the forwards of different clients' requests. They are retries only if this many in a row each
/// follow the reply to the previous one, while no client's request reaches the node.
const RETRIES_MIN: usize = 4;

/// Detects the earliest such request to or from a stalled node.
pub(super) fn detect<'a>(wait: &Wait<'_>, draft: &Draft<'a>) -> Option<Attribution<'a>> {
    let records = wait.records;
    let table = wait.table;
    let mut first_replies: BTreeMap<usize, &MessageRow> = BTreeMap::new();
    for row in wait
        .server_requests()
        .filter(|row| !records.is_refused(row))
    {
        if let Some(reply) = records.answer(row) {
            first_replies.entry(row.kind).or_insert(reply);
        }
    }
    let data = |row: &MessageRow| {
        let is_involved = wait.stalled.contains(&row.src) || wait.stalled.contains(&row.dest);
        // A service answers the read of a missing key with an error, which is not a refusal.
        let is_service_read =
            role(table.ends(row)[1]) == EndpointRole::Service && records.kind(row) == "read";
        (is_involved && !is_service_read && !table.is_body_truncated(row))
            .then(|| table.data(row).into())
    };
    let says_no = |reply: &MessageRow| {
        table.data(reply).values().filter_map(Json::as_bool).max() == Some(false)
    };
    // A flag that was false from the start, as in `"reject":false`, may mean success.
    let is_refusal = |[row, reply]: [&MessageRow; 2]| {
        records.is_refused(row) || says_no(reply) && !says_no(first_replies[&row.kind])
    };
    let has_new_field = |[row, reply]: [&MessageRow; 2]| {
        let first = table.data(first_replies[&row.kind]);
        table
            .data(reply)
            .keys()
            .any(|name| !first.contains_key(name))
    };
    let copies = last_series(wait, data)
        .filter(|copies| {
            copies.len() > RETRIES_MIN
                && copies
                    .iter()
                    .any(|[request, _]| (wait.since_us..wait.middle_us).contains(&request.sent_us))
                && copies[copies.len() - 1][0].sent_us >= wait.middle_us
        })
        .filter(|copies| {
            (is_refusal(copies[0]) || has_new_field(copies[0])) && are_retries(wait, copies)
        })
        .min_by_key(|copies| (!is_refusal(copies[0]), copies[0][0].id))?;

    let mut draft = draft.clone();
    let [request, reply] = copies[0];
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
    if !is_refusal(copies[0]) {
        return Some(draft.without_cause());
    }
    if let Some(write) = last_write_before(wait, request)
        && draft.has_room_for(1)
    {
        add_access(&mut draft, write, Tone::Established);
    }
    let since = to_history_time(request.received_us?).as_secs_f64();
    let clause = format!(
        "{sender} sent the same {kind} to {receiver} {count} times from {since:.3} s on, and {receiver} kept answering {outcome}"
    );
    Some(draft.blame(Cause::RepeatsWithoutProgress, clause))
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

/// Groups the answered requests of the whole run by link, type and `subject`, and omits those without a subject. Returns the
/// last requests of each group that had one outcome, each with its reply.
pub(super) fn last_series<'a>(
    wait: &Wait<'a>,
    subject: impl Fn(&MessageRow) -> Option<Json>,
) -> impl Iterator<Item = Vec<[&'a MessageRow; 2]>> {
    let mut groups: BTreeMap<([usize; 3], String), Vec<[&MessageRow; 2]>> = BTreeMap::new();
    for row in wait.server_requests() {
        if let Some(reply) = wait.records.answer(row)
            && let Some(subject) = subject(row)
        {
            let group = ([row.src, row.dest, row.kind], subject.to_string());
            let series = groups.entry(group).or_default();
            if series
                .last()
                .is_some_and(|[_, last]| outcome(wait, last) != outcome(wait, reply))
            {
                series.clear();
            }
            series.push([row, reply]);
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

pub(super) fn are_retries(wait: &Wait<'_>, copies: &[[&MessageRow; 2]]) -> bool {
    // A client's request may also arrive through another node.
    let client_kinds = BTreeSet::from_iter(wait.client_requests().map(|row| row.kind));
    let arrivals: BTreeSet<i64> = wait
        .requests
        .iter()
        .filter(|row| row.dest == copies[0][0].src && client_kinds.contains(&row.kind))
        .filter_map(|row| row.received_us)
        .collect();
    copies
        .chunk_by(|[previous, reply], [next, _]| {
            reply.id < next.id
                && arrivals
                    .range(previous.sent_us..=next.sent_us)
                    .next()
                    .is_none()
        })
        .any(|retries| retries.len() > RETRIES_MIN)
}
