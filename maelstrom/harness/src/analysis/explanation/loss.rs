//! Follows a lost value from the request that wrote it to the request that missed it.

use super::Tone;
use super::access::Access;
use super::attribution::Attribution;
use super::draft::Draft;
use super::layout::Payload;
use super::phrases::Subject;
use super::records::{Records, Row};
use super::story::{Story, add_refusal, blame_refusal};
use crate::cluster::trace::{MessageRow, scalars};
use crate::edn::Value;
use crate::run::workload::Effect;

/// Following a value adds at most the two requests and five accesses.
const ADDED_EVENTS_MAX: usize = 7;

#[derive(Clone, Copy)]
pub(super) enum Lost<'a> {
    /// A message of a log, an element of a list or a set, or the value of a register.
    Element(&'a Value),
    /// A committed offset, which a higher one may replace.
    Offset(i64),
}

/// A client's request, and the node's reply.
#[derive(Clone, Copy)]
struct ClientCall {
    request: Row,
    reply: Row,
}

impl ClientCall {
    /// Returns `None` unless the request succeeded.
    fn successful(records: &Records<'_>, request: Row) -> Option<ClientCall> {
        let message = &records.table.rows[request];
        let reply = message.answer?;
        (!records.is_refused(message)).then_some(ClientCall { request, reply })
    }
}

/// An acknowledged write, and a read that lacks its value.
pub(super) struct Loss<'a> {
    records: &'a Records<'a>,
    write: ClientCall,
    read: ClientCall,
    key: &'a Value,
    value: Lost<'a>,
}

impl<'a> Loss<'a> {
    /// Returns `None` unless both requests succeeded, and the read ended after the write began.
    pub(super) fn new(
        records: &'a Records<'a>,
        [write, read]: [Row; 2],
        key: Option<&'a Value>,
        value: Lost<'a>,
    ) -> Option<Loss<'a>> {
        let write = ClientCall::successful(records, write)?;
        let read = ClientCall::successful(records, read)?;
        (write.request < read.reply).then_some(Loss {
            records,
            write,
            read,
            key: key.unwrap_or(Effect::NO_KEY),
            value,
        })
    }

    /// Adds the two requests to a copy of `draft`, and what happened to the value in between.
    pub(super) fn follow<'d>(&self, draft: &Draft<'d>) -> Option<Attribution<'d>> {
        let records = self.records;
        let rows = &records.table.rows;
        let mut draft = if draft.has_room_for(ADDED_EVENTS_MAX) {
            draft.clone()
        } else {
            Draft::new(draft.records)
        };
        draft.subject = Subject {
            key: (self.key != Effect::NO_KEY).then(|| self.key.clone()),
            member: match self.value {
                Lost::Element(element) => Some(element.clone()),
                Lost::Offset(_) => None,
            },
            ..Subject::default()
        };
        draft.add_client_request(&rows[self.write.request], Tone::Established);
        draft.add_client_request(&rows[self.read.request], Tone::Wrong);

        // The value may be stored under several keys, so prefer one that the reader asked for.
        let story = records
            .accesses()
            .iter()
            .filter_map(|accesses| self.story(accesses))
            .max_by_key(|story| {
                (
                    story.read.is_some(),
                    self.is_explained_by(story),
                    story.stored.request,
                )
            });
        if let Some(story) = story {
            let attribution = if self.is_explained_by(&story) {
                story.tell(&draft)
            } else {
                story.events(&draft).without_cause()
            };
            return Some(attribution);
        }
        if let Some(attempt) = self.refused_attempt() {
            add_refusal(&mut draft, attempt);
            if self.is_linked(attempt) && self.is_last_attempt(attempt) {
                return Some(blame_refusal(draft, self.write.request, attempt));
            }
        }
        Some(draft.without_cause())
    }

    /// Returns whether `message`, which holds the value, got it from the client's write.
    fn is_linked(&self, message: Row) -> bool {
        let records = self.records;
        let request = self.write.request;
        match self.value {
            Lost::Element(element) => records.is_linked(message, request, [self.key, element]),
            // Sends and other commits have the same number.
            Lost::Offset(_) => records.is_sent_for_key(message, request, self.key),
        }
    }

    /// Returns the story of a service's key, if the client's write was stored there.
    fn story(&self, accesses: &'a [Access]) -> Option<Story<'a>> {
        // Prefer the last read whose result the client got, because others may have served other clients.
        let read = accesses
            .iter()
            .filter(|access| self.is_during_read(access))
            .max_by_key(|access| self.records.is_returned(access, self.read.request));
        let end = read.map_or(self.read.reply, |read| read.reply);
        let writes = Vec::from_iter(
            accesses
                .iter()
                .filter(|access| !access.is_read && access.reply < end),
        );
        // A log of pairs may already hold an offset that equals the message, so look for a write
        // that has more copies of the value than the previous write.
        let adds_copy = |index: usize| {
            let copies = |index: usize| self.copies(&writes[index].payload());
            copies(index) > index.checked_sub(1).map_or(0, copies)
        };
        let first = (0..writes.len()).find(|&index| {
            let request = writes[index].request;
            request > self.write.request && adds_copy(index) && self.is_linked(request)
        })?;
        let last = writes
            .iter()
            .rposition(|write| self.keeps(write, writes[first]))?;
        let overwrite = writes.get(last + 1).copied();
        let stored = writes[if overwrite.is_some() { last } else { first }];
        // A register is meant to be replaced.
        if overwrite.is_some() && self.records.has_registers() {
            return None;
        }
        Some(Story {
            accesses,
            stored,
            overwrite,
            read,
        })
    }

    /// Returns whether the story shows why the value was lost.
    fn is_explained_by(&self, story: &Story<'_>) -> bool {
        let Some(read) = story.read else {
            return story.race(self.records).is_some();
        };
        // After an overwrite, every read lacks the value. A stale read may have served another request.
        !self.keeps(read, story.stored)
            && (story.overwrite.is_some()
                || self
                    .records
                    .is_read_for(read, self.read.request, story.accesses))
    }

    /// Returns whether `access` is a read that the reader began and ended while it had the client's request open.
    fn is_during_read(&self, access: &Access) -> bool {
        access.is_read
            && self.records.is_open(self.read.request, access.request)
            && access.reply < self.read.reply
    }

    /// Returns the writer's last refused attempt to store the value before its reply. Prefers a linked one.
    fn refused_attempt(&self) -> Option<Row> {
        let records = self.records;
        let table = records.table;
        (self.write.request..self.write.reply)
            .filter(|&row| {
                let message = &table.rows[row];
                message.src == table.rows[self.write.request].dest
                    && records.is_to_service(message)
                    && records.is_refused(message)
                    && self.copies(&records.payload(message)) > 0
            })
            .max_by_key(|&row| self.is_linked(row))
    }

    /// Returns whether the writer replied without reading that key of the service again, or writing the client's key.
    fn is_last_attempt(&self, attempt: Row) -> bool {
        let records = self.records;
        let rows = &records.table.rows;
        let target = |row: &MessageRow| (row.src, row.dest, records.payload(row).name);
        rows[attempt + 1..self.write.reply]
            .iter()
            .filter(|row| target(row) == target(&rows[attempt]))
            .all(|row| {
                records.kind(row) != "read"
                    && records.parts(&records.payload(row), self.key).is_empty()
            })
    }

    /// Counts the occurrences of the lost value in a payload.
    fn copies(&self, payload: &Payload) -> usize {
        match self.value {
            Lost::Element(element) => self.records.copies(payload, [self.key, element]),
            Lost::Offset(offset) => self
                .numbers(payload)
                .filter(|&number| number == offset)
                .count(),
        }
    }

    /// Returns whether `later` may still hold the value that `stored` held.
    fn keeps(&self, later: &Access, stored: &Access) -> bool {
        match self.value {
            Lost::Element(_) => self.copies(&later.payload()) >= self.copies(&stored.payload()),
            Lost::Offset(offset) => self
                .numbers(&later.payload())
                .any(|number| number >= offset),
        }
    }

    /// Returns the integers that a payload holds for the client's key.
    fn numbers(&self, payload: &Payload) -> impl Iterator<Item = i64> {
        self.records
            .parts(payload, self.key)
            .into_iter()
            .flat_map(|part| Vec::from_iter(scalars(&part).filter_map(|scalar| scalar.as_i64())))
    }
}
