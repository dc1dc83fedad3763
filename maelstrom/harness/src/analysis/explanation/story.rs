//! Describes what happened to a value in one key of a service: who stored it, what overwrote it,
//! and which read missed it.
//!
//! Logs, commits, counters, sets and transactions all use this module.

use serde_json::Value as Json;

use super::Tone;
use super::access::Access;
use super::attribution::{Attribution, Cause};
use super::draft::Draft;
use super::records::{Records, Row, to_history_time};

/// The headline and the picture quote a value only if it has at most this many characters.
const SHORT_VALUE_CHARS: usize = 16;

/// A write to one key of a service, and the later accesses that lost or missed its value.
#[derive(Clone, Copy)]
pub(super) struct Story<'a> {
    /// All accesses to the key, in order.
    pub accesses: &'a [Access],
    /// The write that stored the value.
    pub stored: &'a Access,
    /// The next write, if it undid `stored`.
    pub overwrite: Option<&'a Access>,
    /// The read that should have returned the value.
    pub read: Option<&'a Access>,
}

/// The reads behind a lost update.
#[derive(Clone, Copy)]
pub(super) struct Race<'a> {
    /// The read on which the overwrite was based. It lacked the stored value.
    pub read: &'a Access,
    /// The first writer's read, if it had the same result.
    pub twin: Option<&'a Access>,
}

impl<'a> Story<'a> {
    pub(super) fn new(accesses: &'a [Access], stored: &'a Access) -> Story<'a> {
        Story {
            accesses,
            stored,
            overwrite: None,
            read: None,
        }
    }

    /// Returns a story for each two consecutive writes to any key, together with the second write.
    pub(super) fn of_overwrites(
        records: &'a Records<'_>,
    ) -> impl Iterator<Item = (Story<'a>, &'a Access)> {
        records.accesses().iter().flat_map(|accesses| {
            let writes = accesses.iter().filter(|access| !access.is_read);
            writes.clone().zip(writes.skip(1)).map(|(stored, next)| {
                let story = Story {
                    overwrite: Some(next),
                    ..Story::new(accesses, stored)
                };
                (story, next)
            })
        })
    }

    /// Returns the last access that a node completed before it sent `write`, if that access is a read.
    pub(super) fn read_before(&self, records: &Records<'_>, write: &Access) -> Option<&'a Access> {
        let rows = &records.table.rows;
        let sent_us = rows[write.request].sent_us;
        let end = self
            .accesses
            .partition_point(|access| rows[access.request].received_us <= Some(sent_us));
        self.accesses[..end]
            .iter()
            .rev()
            .take_while(|_| records.budget.spend(1))
            .find(|access| {
                access.node == write.node
                    && access.reply < write.request
                    && rows[access.reply]
                        .received_us
                        .is_some_and(|at_us| at_us <= sent_us)
            })
            .filter(|previous| previous.is_read)
    }

    /// Returns the race if the overwrite is a plain write that followed a read without the stored
    /// value.
    pub(super) fn race(&self, records: &Records<'_>) -> Option<Race<'a>> {
        let write = self
            .overwrite
            .filter(|access| records.kind(&records.table.rows[access.request]) == "write")?;
        let read = self.read_before(records, write)?;
        let twin = self
            .read_before(records, self.stored)
            .filter(|other| other.value == read.value && other.request != read.request);
        let is_lost =
            self.stored.value != read.value && (self.stored.value != write.value || twin.is_some());
        is_lost.then_some(Race { read, twin })
    }

    /// Like `race`, but returns `None` if the node made that read for another request than the overwrite. This is too slow
    /// for a search.
    fn linked_race(&self, records: &Records<'_>) -> Option<Race<'a>> {
        let write = self.overwrite?;
        self.race(records)
            .filter(|race| !records.are_unrelated([race.read.request, write.request]))
    }

    /// Returns a copy of `draft` with the story's events.
    pub(super) fn events<'d>(&self, draft: &Draft<'d>) -> Draft<'d> {
        let mut draft = draft.clone();
        let race = self.linked_race(draft.records);
        for (access, tone) in [
            (race.and_then(|race| race.twin), Tone::Past),
            (race.map(|race| race.read), Tone::Past),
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
    pub(super) fn tell<'d>(&self, draft: &Draft<'d>) -> Attribution<'d> {
        let records = draft.records;
        let draft = self.events(draft);
        let Some(culprit) = self.overwrite.or(self.read) else {
            return draft.without_cause();
        };
        if culprit.is_read {
            draft.blame(
                Cause::StaleServiceRead,
                self.describe_stale_read(records, culprit),
            )
        } else if let Some(race) = self.linked_race(records) {
            draft.blame(
                Cause::LostUpdate,
                self.describe_lost_update(records, race, culprit),
            )
        } else {
            self.blame_overwrite(draft, culprit)
        }
    }

    fn describe_stale_read(&self, records: &Records<'_>, read: &Access) -> String {
        let table = records.table;
        let [writer, service] = table.ends(&table.rows[self.stored.request]);
        let node = &*table.endpoints[read.node];
        let remark = match records.kind(&table.rows[read.request]) {
            "read" => String::new(),
            kind => format!("; a {kind} that changes nothing can be stale too"),
        };
        let old = value_or(read, "an old state");
        let new = value_or(self.stored, "a newer one");
        format!("{service} answered {node} with {old}, although {writer} had written {new}{remark}")
    }

    fn describe_lost_update(
        &self,
        records: &Records<'_>,
        race: Race<'_>,
        overwrite: &Access,
    ) -> String {
        let table = records.table;
        let stored = &table.rows[self.stored.request];
        let [writer, service] = table.ends(stored);
        let node = &*table.endpoints[overwrite.node];
        let old = value_or(race.read, "the same state");
        let is_read_stale = stored.received_us < table.rows[race.read.request].received_us;
        let reads = if is_read_stale {
            format!("{service} answered {node} with an old value")
        } else if race.twin.is_none() {
            format!("{node} had read an older value from {service}")
        } else if writer == node {
            format!("{node} read {old} from {service} twice")
        } else {
            format!("{writer} and {node} both read {old} from {service}")
        };
        let writes = if writer == node {
            "and its second write overwrote its first".to_owned()
        } else if let Some((first, second)) = short_value(self.stored).zip(short_value(overwrite)) {
            format!("{writer} wrote {first}, and {node} overwrote that with {second}")
        } else {
            format!("and {node} overwrote {writer}'s write")
        };
        format!("{reads}, {writes}")
    }

    /// Blames an overwrite that no race explains, and the kill of its node in between, if any.
    fn blame_overwrite<'d>(&self, mut draft: Draft<'d>, overwrite: &Access) -> Attribution<'d> {
        let records = draft.records;
        let table = records.table;
        let stored = &table.rows[self.stored.request];
        let request = &table.rows[overwrite.request];
        let [writer, service] = table.ends(stored);
        let node = &*table.endpoints[overwrite.node];
        let old = value_or(self.stored, "a value");
        let new = value_or(overwrite, "another value");
        let clause = format!(
            "{writer} wrote {old} to key {} of {service}, and {node} overwrote that with {new}",
            self.stored.key
        );
        let [from, to] = [stored, request].map(|write| to_history_time(write.sent_us));
        match records.first_kill(node, from, to) {
            Some(kill) if draft.has_room_for(1) => {
                draft.add_fault(kill, Some(node));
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
        value => {
            let text = value.to_string();
            (text.chars().count() <= SHORT_VALUE_CHARS).then_some(text)
        }
    }
}

/// Returns the value of an access, or `fallback` if it is too long for a headline.
fn value_or(access: &Access, fallback: &str) -> String {
    short_value(access).unwrap_or_else(|| fallback.to_owned())
}
