//! Tells what happened to a value in one key of a service: who stored it, what overwrote it, and which read missed it.
//! Logs, commits, counters, sets and transactions all use this module.

use serde_json::Value as Json;

use super::Tone;
use super::access::Access;
use super::attribution::{Attribution, Cause};
use super::draft::Draft;
use super::records::{Records, Row, to_history_time};

/// The headline and the picture quote a value only if it has at most this many characters.
const SHORT_VALUE_CHARS: usize = 16;

#[derive(Clone, Copy)]
pub(super) struct Story<'a> {
    /// All accesses to the key, in order.
    pub accesses: &'a [Access],
    pub stored: &'a Access,
    /// The next write, if it undid `stored`.
    pub overwrite: Option<&'a Access>,
    /// The read that should have returned the value.
    pub read: Option<&'a Access>,
}

impl<'a> Story<'a> {
    pub fn new(accesses: &'a [Access], stored: &'a Access) -> Story<'a> {
        Story {
            accesses,
            stored,
            overwrite: None,
            read: None,
        }
    }

    /// Returns a story for each two consecutive writes to any key, together with the second write.
    pub fn of_overwrites(
        records: &'a Records<'_>,
    ) -> impl Iterator<Item = (Story<'a>, &'a Access)> {
        records.accesses().iter().flat_map(|accesses| {
            let writes = accesses.iter().filter(|access| !access.is_read);
            writes.clone().zip(writes.skip(1)).map(|(stored, next)| {
                (
                    Story {
                        overwrite: Some(next),
                        ..Story::new(accesses, stored)
                    },
                    next,
                )
            })
        })
    }

    /// Returns the last access that a node completed before it sent `write`, if that access is a read.
    pub fn read_before(&self, records: &Records<'_>, write: &Access) -> Option<&'a Access> {
        let rows = &records.table.rows;
        let sent_us = rows[write.request].sent_us;
        let end = self
            .accesses
            .partition_point(|access| rows[access.request].received_us <= Some(sent_us));
        self.accesses[..end]
            .iter()
            .rfind(|access| {
                access.node == write.node
                    && access.reply < write.request
                    && rows[access.reply]
                        .received_us
                        .is_some_and(|at_us| at_us <= sent_us)
            })
            .filter(|previous| previous.is_read)
    }

    /// If the overwrite is a plain write that followed a read without the stored value, returns that read. Also returns
    /// the first writer's read, if it had the same result.
    pub fn race(&self, records: &Records<'_>) -> Option<(&'a Access, Option<&'a Access>)> {
        let write = self
            .overwrite
            .filter(|access| records.kind(&records.table.rows[access.request]) == "write")?;
        let read = self.read_before(records, write)?;
        let twin = self
            .read_before(records, self.stored)
            .filter(|other| other.value == read.value && other.request != read.request);
        let is_lost =
            self.stored.value != read.value && (self.stored.value != write.value || twin.is_some());
        is_lost.then_some((read, twin))
    }

    /// Like `race`, but returns `None` if the node made that read for another request than the overwrite. This is too slow
    /// for a search.
    fn linked_race(&self, records: &Records<'_>) -> Option<(&'a Access, Option<&'a Access>)> {
        let write = self.overwrite?;
        self.race(records)
            .filter(|(read, _)| !records.are_unrelated([read.request, write.request]))
    }

    /// Returns a copy of `draft` with the story's events.
    pub fn events<'d>(&self, draft: &Draft<'d>) -> Draft<'d> {
        let mut draft = draft.clone();
        let (base, twin) = self.linked_race(draft.records).unzip();
        for (access, tone) in [
            (twin.flatten(), Tone::Past),
            (base, Tone::Past),
            (Some(self.stored), Tone::Established),
            (self.overwrite, Tone::Wrong),
            (self.read, Tone::Wrong),
        ] {
            if let Some(access) = access
                && draft.has_room_for(1)
            {
                add_access(&mut draft, access, tone);
            }
        }
        draft
    }

    /// Adds the events, and blames the overwrite. Without one, blames the read, which must be stale.
    pub fn tell<'d>(&self, draft: &Draft<'d>) -> Attribution<'d> {
        let records = draft.records;
        let table = records.table;
        let mut draft = self.events(draft);
        let stored = &table.rows[self.stored.request];
        let [writer, service] = table.ends(stored);
        let Some(culprit) = self.overwrite.or(self.read) else {
            return draft.without_cause();
        };
        let node = &*table.endpoints[culprit.node];
        let request = &table.rows[culprit.request];
        if culprit.is_read {
            let remark = match records.kind(request) {
                "read" => String::new(),
                kind => format!("; a {kind} that changes nothing can be stale too"),
            };
            let old = value_or(culprit, "an old state");
            let new = value_or(self.stored, "a newer one");
            let clause = format!(
                "{service} answered {node} with {old}, although {writer} had written {new}{remark}"
            );
            return draft.blame(Cause::StaleServiceRead, clause);
        }
        if let Some((read, twin)) = self.linked_race(records) {
            let old = value_or(read, "the same state");
            let reads = match twin {
                _ if stored.received_us < table.rows[read.request].received_us => {
                    format!("{service} answered {node} with an old value")
                }
                Some(_) if writer == node => format!("{node} read {old} from {service} twice"),
                Some(_) => format!("{writer} and {node} both read {old} from {service}"),
                None => format!("{node} had read an older value from {service}"),
            };
            let writes = match short_value(self.stored).zip(short_value(culprit)) {
                _ if writer == node => "and its second write overwrote its first".to_owned(),
                Some((first, second)) => {
                    format!("{writer} wrote {first}, and {node} overwrote that with {second}")
                }
                None => format!("and {node} overwrote {writer}'s write"),
            };
            return draft.blame(Cause::LostUpdate, format!("{reads}, {writes}"));
        }
        let old = value_or(self.stored, "a value");
        let new = value_or(culprit, "another value");
        let clause = format!(
            "{writer} wrote {old} to key {} of {service}, and {node} overwrote that with {new}",
            self.stored.key
        );
        let [from, to] = [stored, request].map(|write| to_history_time(write.sent_us));
        match records.last_kill(node, from, to) {
            Some(kill) if draft.has_room_for(1) => {
                draft.add_fault(kill, Some([node; 2]));
                draft
                    .blame(Cause::OverwroteAfterRestart, clause + " after a restart")
                    .due_to_fault(kill)
            }
            _ => draft.blame(Cause::Overwritten, clause),
        }
    }
}

/// Adds the error with which a server answered `attempt` as an event.
pub(super) fn add_refusal(draft: &mut Draft<'_>, attempt: Row) {
    let records = draft.records;
    let attempt = &records.table.rows[attempt];
    let [node, service] = records.table.ends(attempt);
    if let Some(refusal) = records.answer(attempt) {
        let [request, reply] = [attempt, refusal].map(|row| draft.quote(row));
        let text = format!("{service} answered {node}'s {request} with {reply}.");
        let label = format!("{} refused", records.kind(attempt));
        draft.add_message(refusal, Tone::Wrong, &label, text);
    }
}

/// Blames a node for acknowledging a client's `request`, although a service had refused its write `attempt`.
pub(super) fn blame_refusal(draft: Draft<'_>, request: Row, attempt: Row) -> Attribution<'_> {
    let records = draft.records;
    let rows = &records.table.rows;
    let [node, service] = records.table.ends(&rows[attempt]);
    let clause = format!(
        "{service} refused a compare-and-set of {node}, which still acknowledged the {}",
        records.kind(&rows[request])
    );
    draft.blame(Cause::IgnoredRefusal, clause)
}

/// Adds one access as an event.
pub(super) fn add_access(draft: &mut Draft<'_>, access: &Access, tone: Tone) {
    let records = draft.records;
    let table = records.table;
    let request = &table.rows[access.request];
    let [node, service] = table.ends(request);
    let kind = records.kind(request);
    let key = &access.key;
    let value = draft.subject.quote(&access.value);
    let text = match (access.is_read, kind) {
        (true, "read") if access.value.is_null() => {
            format!("{node} found key {key} of {service} empty.")
        }
        (true, "read") => format!("{node} read {value} from key {key} of {service}."),
        (true, _) => format!(
            "{service} accepted {node}'s {kind} of {value} to key {key}, which changed nothing."
        ),
        (false, "cas") => {
            format!("By compare-and-set, {node} wrote {value} to key {key} of {service}.")
        }
        (false, _) => format!("{node} wrote {value} to key {key} of {service}."),
    };
    let row = if access.is_read {
        &table.rows[access.reply]
    } else {
        request
    };
    // With the node's lane first, the service lies between two nodes, and their arrows do not cross.
    draft.ensure_lane(node);
    let event = draft.add_message(row, tone, &value_or(access, kind), text);
    node.clone_into(&mut draft.events[event].place);
    // Reads and writes alike happen when the service handles them.
    if access.is_read {
        draft.events[event].at = to_history_time(row.sent_us);
    }
}

fn short_value(access: &Access) -> Option<String> {
    match &access.value {
        Json::Null if access.is_read => Some("an empty key".to_owned()),
        value => Some(value.to_string()).filter(|text| text.chars().count() <= SHORT_VALUE_CHARS),
    }
}

/// Returns the value of an access, or `fallback` if it is too long for a headline.
fn value_or(access: &Access, fallback: &str) -> String {
    short_value(access).unwrap_or_else(|| fallback.to_owned())
}
