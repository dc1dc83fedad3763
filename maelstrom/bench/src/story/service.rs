//! What nodes read from and wrote to the key-value services: updates that were lost or refused there, and old answers.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::Tone;
use super::case::{Case, time};
use super::draft::Draft;
use super::fields::scalars;
use crate::edn::Value;
use crate::history::Operation;
use crate::sort::Sort;
use crate::trace::{EndpointRole, MessageRow, MessageTable, role};

/// Longer values are not spelled out, in characters.
const VALUE_CHARS_MAX: usize = 16;

/// The code of the error with which services answer a read of a key that does not exist.
const NO_KEY: i64 = 20;

/// Stands for a longer value.
const LONG: &str = "its state";

/// A request to a service that was answered.
pub(super) struct Access {
    pub node: usize,
    request: usize,
    answer: usize,
    /// The value that was read or written.
    pub value: Json,
    is_read: bool,
}

/// Returns the accesses to each key of each service, in the order in which they were served.
pub(super) fn accesses(table: &MessageTable) -> Vec<Vec<Access>> {
    let mut by_key: BTreeMap<(usize, String), Vec<Access>> = BTreeMap::new();
    for (request, row) in table.rows.iter().enumerate() {
        let is_service = role(table.ends(row)[1]) == EndpointRole::Service;
        let Some(answer) = row.answer.filter(|_| is_service) else {
            continue;
        };
        let body = |row| Json::Object(table.body(row).parse().unwrap_or_default());
        let (mut asked, mut answered) = (body(row), body(&table.rows[answer]));
        let is_read = table.kinds[row.kind] == "read";
        let value = match &*table.kinds[table.rows[answer].kind] {
            "read_ok" => answered["value"].take(),
            "write_ok" => asked["value"].take(),
            "cas_ok" => asked["to"].take(),
            "error" if is_read && answered["code"] == NO_KEY => Json::Null,
            _ => continue,
        };
        let key = (row.dest, asked["key"].to_string());
        by_key.entry(key).or_default().push(Access {
            node: row.src,
            request,
            answer,
            value,
            is_read,
        });
    }
    let mut accesses: Vec<Vec<Access>> = by_key.into_values().collect();
    for accesses in &mut accesses {
        accesses.order_by_key(|access| table.rows[access.request].received_us);
    }
    accesses
}

/// Returns the last access of a node that was answered when it sent a request, if that was a read.
fn read_before<'x>(
    table: &MessageTable,
    earlier: &'x [Access],
    access: &Access,
) -> Option<&'x Access> {
    let sent = table.rows[access.request].sent_us;
    let last = earlier.iter().rfind(|other| {
        let answered = table.rows[other.answer].received_us;
        other.node == access.node && answered.is_some_and(|at| at <= sent)
    });
    last.filter(|last| last.is_read)
}

/// A write that replaced another one, of which its node did not know.
pub(super) struct Overwrite<'a> {
    /// The read before the write that was lost, if there was one.
    pub base: Option<&'a Access>,
    pub lost: &'a Access,
    /// The read of an older value, and the write that was made of it.
    pub read: &'a Access,
    pub write: &'a Access,
}

impl Overwrite<'_> {
    /// Returns whether an element vanished that an operation had put into a collection.
    pub fn drops(&self, case: &Case<'_>, operation: &Operation, element: &Value) -> bool {
        let element = element.to_plain_json();
        let count = |access: &Access| scalars(&access.value).filter(|it| **it == element).count();
        let is_own = is_of(case, self.lost, operation) && self.lost.value != element;
        is_own && count(self.lost) > count(self.write)
    }
}

/// Tells the clearest of the overwrites that `is_about` chooses. Returns it in half a sentence.
pub(super) fn tell_lost_update(
    draft: &mut Draft<'_>,
    is_about: impl Fn(&Overwrite<'_>) -> bool,
) -> Option<String> {
    let table = draft.case.table;
    let overwrites = draft.case.accesses().iter().flat_map(|accesses| {
        (0..accesses.len()).filter_map(|at| {
            let (earlier, write) = (&accesses[..at], &accesses[at]);
            let is_blind = table.kinds[table.rows[write.request].kind] == "write";
            let lost = is_blind.then(|| earlier.iter().rfind(|access| !access.is_read))??;
            let read = read_before(table, earlier, write)?;
            let base = read_before(table, earlier, lost);
            let same = base.filter(|base| base.value == read.value && base.request != read.request);
            let is_lost = lost.value != read.value && (lost.value != write.value || same.is_some());
            let found = Overwrite {
                base,
                lost,
                read,
                write,
            };
            (is_lost && is_about(&found)).then_some((same, lost, read, write))
        })
    });
    // It is clearest if two nodes read the same value, one soon after the other, and wrote different ones.
    let (same, lost, read, write) = overwrites.min_by_key(|(same, lost, read, write)| {
        let first = same.unwrap_or(read);
        let is_dull = read.value.is_null() || [&read.value, &lost.value].contains(&&write.value);
        let distance = write.request.abs_diff(first.request);
        (same.is_none(), lost.node == write.node, is_dull, distance)
    })?;
    for access in same.into_iter().chain([read]) {
        tell_access(draft, access, Tone::Past);
    }
    let [a, _] = tell_access(draft, lost, Tone::Holds);
    let [b, service] = tell_access(draft, write, Tone::Wrong);
    let [old, first, second] = [read, lost, write].map(|access| text(&access.value));
    let is_old = table.rows[lost.request].received_us < table.rows[read.request].received_us;
    let old = if old == LONG { "the same state" } else { &old };
    let begin = match (is_old, same) {
        (true, _) => format!("{service} answered {b} with an old value"),
        (_, Some(_)) if a == b => format!("{b} read {old} from {service} twice"),
        (_, Some(_)) => format!("{a} and {b} both read {old} from {service}"),
        _ => format!("{b} had read an older value from {service}"),
    };
    Some(match (first == LONG || second == LONG, a == b) {
        (_, true) => format!("{begin}, and its second write replaced its first"),
        (true, _) => format!("{begin}, and {b} wrote its own state over that of {a}"),
        _ => format!("{begin}, and {b} wrote {second} over the {first} of {a}"),
    })
}

/// Tells that a node made a plain write of a client's compare-and-set, when the service held another value than the one that
/// was expected. Returns it in half a sentence.
pub(super) fn tell_unchecked_write(
    draft: &mut Draft<'_>,
    cas: &Operation,
    parts: [&Value; 3],
) -> Option<String> {
    let (case, table) = (draft.case, draft.case.table);
    let [key, from, to] = parts.map(Value::to_plain_json);
    let key_of = |access: &Access| table.data(&table.rows[access.request]).get("key").map(text);
    let mut by_key = case.accesses().iter();
    let accesses = by_key.find(|all| key_of(&all[0]) == Some(text(&key)))?;
    let writes = accesses.iter().filter(|access| !access.is_read);
    let pairs = writes.clone().zip(writes.skip(1));
    let mut own = pairs.filter(|(_, write)| write.value == to && is_of(case, write, cas));
    let (held, write) = own.next().filter(|(held, _)| held.value != from)?;
    if own.next().is_some() || table.kinds[table.rows[write.request].kind] != "write" {
        return None;
    }
    let [other, _] = tell_access(draft, held, Tone::Holds);
    let [node, service] = tell_access(draft, write, Tone::Wrong);
    let held = text(&held.value);
    Some(format!(
        "{node} changed {from} to {to} with a plain write, when {service} already held the {held} of {other}"
    ))
}

/// Tells that a node acknowledged an operation, although it had stored nothing since the request, and a service had refused
/// its compare-and-set. Returns it in half a sentence.
pub(super) fn tell_refusal(draft: &mut Draft<'_>, operation: &Operation) -> Option<String> {
    let (case, table) = (draft.case, draft.case.table);
    let request = case.answer(operation).and(case.request(operation))?;
    let (node, end) = (table.rows[request].dest, table.rows[request].answer?);
    let is = |row: &MessageRow, kinds: &[&str]| kinds.contains(&&*table.kinds[row.kind]);
    let mut refusal = None;
    for row in &table.rows[request..end] {
        let is_stored = row.src == node && role(table.ends(row)[1]) == EndpointRole::Service;
        if is_stored && is(row, &["cas", "write"]) {
            let answer = &table.rows[row.answer.filter(|answer| *answer < end)?];
            refusal = Some(is(answer, &["error"]).then_some(answer)?);
        }
    }
    let [service, node] = table.ends(refusal?);
    let text = format!("{service} refused a compare-and-set of {node}");
    draft.message(refusal?, Tone::Wrong, "cas refused", format!("{text}."));
    Some(format!(
        "{text}, which acknowledged the {} all the same",
        operation.f
    ))
}

/// Returns whether an access belongs to an operation: its node sent it while it handled the operation.
pub(super) fn is_of(case: &Case<'_>, access: &Access, operation: &Operation) -> bool {
    let (invocation, Some(done)) = case.whole(operation) else {
        return false;
    };
    let request = &case.table.rows[access.request];
    let is_then = (invocation.time..=done.time).contains(&time(request.sent_us));
    is_then && case.table.ends(request)[0] == case.node(operation)
}

/// Tells what a node read from a service or wrote to it. Returns the names of both.
fn tell_access<'a>(draft: &mut Draft<'a>, access: &Access, tone: Tone) -> [&'a str; 2] {
    let table = draft.case.table;
    let ([node, service], value) = (table.ends(&table.rows[access.request]), text(&access.value));
    let text = match access.is_read {
        true => format!("{service} answered {node} with {value}."),
        false => format!("{node} wrote {value} to {service}."),
    };
    let row = [access.request, access.answer][usize::from(access.is_read)];
    let kind = &table.kinds[table.rows[access.request].kind];
    let label = if value == LONG { kind } else { &value };
    // The first node gets its lane before the service, so that the arrows of two nodes do not cross.
    draft.lane(node);
    draft.message(&table.rows[row], tone, label, text);
    [node, service]
}

/// Tells the answer of a service on which the answer to an operation is based, if the service held a newer value. Returns
/// it in half a sentence.
pub(super) fn tell_old_answer(draft: &mut Draft<'_>, operation: &Operation) -> Option<String> {
    let case = draft.case;
    let member = draft.subject.member.map(Value::to_plain_json);
    let matters = |newer: &&Access| {
        member
            .iter()
            .all(|it| scalars(&newer.value).any(|x| x == it))
    };
    let (read, newer) = case.accesses().iter().find_map(|accesses| {
        let own = accesses.iter().enumerate();
        let mut own = own.filter(|(_, access)| access.is_read && is_of(case, access, operation));
        own.find_map(|(at, read)| {
            let newer = accesses[..at].iter().rfind(|access| !access.is_read);
            let newer = newer.filter(|newer| newer.value != read.value);
            Some((read, newer.filter(matters)?))
        })
    })?;
    let [writer, _] = tell_access(draft, newer, Tone::Holds);
    let [reader, service] = tell_access(draft, read, Tone::Wrong);
    let [old, new] = [read, newer].map(|access| text(&access.value));
    let old = match &*old {
        LONG => "an old state".to_owned(),
        _ if read.value.is_null() => old,
        _ => format!("the old {old}"),
    };
    Some(format!(
        "{service} answered {reader} with {old}, although {writer} had written {new}"
    ))
}

fn text(value: &Json) -> String {
    let text = match value {
        Json::Null => "nothing".to_owned(),
        Json::String(text) => text.clone(),
        other => other.to_string(),
    };
    match text.chars().count() <= VALUE_CHARS_MAX {
        true => text,
        false => LONG.to_owned(),
    }
}
