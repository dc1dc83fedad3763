//! Follows a lost value from the request that wrote it to the request that missed it.
//!
//! Eddy does not know how the nodes lay out their data. It recognizes a client's key in the name of a service's key, as
//! in `log/7`, or inside a value. The events quote the messages, so they are true even if the match is a coincidence.

use serde_json::Value as Json;

use super::Tone;
use super::access::{Access, key_text};
use super::draft::Draft;
use super::finding::Finding;
use super::records::{Records, Row};
use super::story::{Story, add_access, tell_refusal};
use crate::edn::Value;
use crate::trace::{EndpointRole, MessageRow, role, scalars};

/// Following a value adds at most the two requests and five accesses.
const ADDED_EVENTS_MAX: usize = 7;

#[derive(Clone, Copy)]
pub(super) enum Lost<'a> {
    /// A message of a log, an element of a list or a set, or the value of a register.
    Element(&'a Value),
    /// A committed offset, which a higher one may replace.
    Offset(i64),
}

/// An acknowledged write, and a read that lacks its value.
pub(super) struct Loss<'a> {
    records: &'a Records<'a>,
    /// The client's request and the node's reply.
    write: [Row; 2],
    read: [Row; 2],
    key: Option<String>,
    value: Lost<'a>,
}

impl<'a> Loss<'a> {
    /// Returns `None` unless both requests succeeded, and the read ended after the write began.
    pub fn new(
        records: &'a Records<'a>,
        requests: [Row; 2],
        key: Option<&Value>,
        value: Lost<'a>,
    ) -> Option<Loss<'a>> {
        let [write, read] = requests.map(|row| {
            let request = &records.table.rows[row];
            Some([
                row,
                request.answer.filter(|_| !records.is_refused(request))?,
            ])
        });
        let (write, read, key) = (write?, read?, key.map(|key| key_text(&key.to_plain_json())));
        (write[0] < read[1]).then_some(Loss {
            records,
            write,
            read,
            key,
            value,
        })
    }

    /// Adds the two requests to a copy of `draft`, and what happened to the value in between.
    pub fn follow<'d>(&self, draft: &Draft<'d>) -> Option<Finding<'d>> {
        let (records, rows) = (self.records, &self.records.table.rows);
        let mut draft = if draft.has_room_for(ADDED_EVENTS_MAX) {
            draft.clone()
        } else {
            Draft::new(draft.records)
        };
        draft.add_client_request(&rows[self.write[0]], Tone::Established);
        draft.add_client_request(&rows[self.read[0]], Tone::Wrong);

        // A write of another request can hold the same number, so prefer a key that the reader asked for.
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
        if let Some(story) = story.filter(|story| self.is_explained_by(story)) {
            return Some(story.tell(&draft));
        }
        if story.is_none_or(|story| story.read.is_none())
            && let Some(read) = self.other_read()
        {
            let source = records.accesses().iter().flatten().rfind(|it| {
                !it.is_read
                    && it.reply < read.reply
                    && (&it.key, &it.value) == (&read.key, &read.value)
            });
            if let Some(write) = source {
                add_access(&mut draft, write, self.key.as_deref(), Tone::Past);
            }
            add_access(&mut draft, read, self.key.as_deref(), Tone::Wrong);
        }
        if let Some(story) = story {
            return Some(story.events(&draft).without_cause());
        }
        if let Some(attempt) = self.refused_attempt() {
            return tell_refusal(draft, &rows[self.write[0]], attempt);
        }
        if let Some(message) = self.forwarding() {
            draft.add_quoted_message(message, Tone::Plain);
        }
        Some(draft.without_cause())
    }

    /// Returns the story of a service's key, if the value was stored there.
    fn story(&self, accesses: &'a [Access]) -> Option<Story<'_>> {
        let read = accesses
            .iter()
            .filter(|it| self.is_during_read(it))
            .max_by_key(|it| self.is_by_reader(it));
        let end = read.map_or(self.read[1], |read| read.reply);
        let writes: Vec<&Access> = accesses
            .iter()
            .filter(|it| !it.is_read && it.reply < end)
            .collect();
        let start = writes.iter().position(|it| it.request > self.write[0]);
        let first = (start.unwrap_or(writes.len())..writes.len())
            .find(|&index| {
                let before = index
                    .checked_sub(1)
                    .map_or(0, |it| self.copies_in(writes[it]));
                self.copies_in(writes[index]) > before
            })
            .or_else(|| match self.value {
                // An earlier commit may have stored the offset already.
                Lost::Offset(_) => writes
                    .iter()
                    .rposition(|it| read.is_some() && self.copies_in(it) > 0),
                Lost::Element(_) => None,
            })?;
        let last = writes
            .iter()
            .rposition(|it| self.copies_in(it) >= self.copies_in(writes[first]))?;
        // A register or a counter of offsets is meant to be replaced, but an entry such as `log/7/12` is not.
        let overwrite = writes.get(last + 1).copied().filter(|it| {
            matches!(self.value, Lost::Offset(_))
                || self.numbers_in(&it.key).count() > 1
                || !self.parts(&it.key, &it.value).iter().any(Json::is_number)
        });
        let stored = writes[if overwrite.is_some() { last } else { first }];
        let is_replaced = overwrite.is_none() && last + 1 < writes.len();
        (!is_replaced).then_some(Story {
            accesses,
            stored,
            overwrite,
            read,
            entry: self.key.as_deref(),
        })
    }

    fn is_explained_by(&self, story: &Story<'_>) -> bool {
        match story.read {
            Some(read) => self.copies_in(read) < self.copies_in(story.stored),
            None => story.race(self.records).is_some(),
        }
    }

    /// Returns whether `access` is a read by the reader, or by a node that it asked, while it handled the client's request.
    fn is_during_read(&self, access: &Access) -> bool {
        let rows = &self.records.table.rows;
        let is_forward =
            |row: &MessageRow| [row.src, row.dest] == [rows[self.read[0]].dest, access.node];
        access.is_read
            && self.read[0] < access.request
            && access.reply < self.read[1]
            && (self.is_by_reader(access)
                || rows[self.read[0]..access.request].iter().any(is_forward))
    }

    fn is_by_reader(&self, access: &Access) -> bool {
        access.node == self.records.table.rows[self.read[0]].dest
    }

    /// Returns the reader's last read of any key of a service that concerns the client's key.
    fn other_read(&self) -> Option<&'a Access> {
        self.records
            .accesses()
            .iter()
            .flatten()
            .filter(|it| {
                self.is_during_read(it)
                    && self.is_by_reader(it)
                    && !self.parts(&it.key, &it.value).is_empty()
            })
            .max_by_key(|it| it.reply)
    }

    /// Returns the writer's last attempt to store the value before its reply, if a service refused it.
    fn refused_attempt(&self) -> Option<&'a MessageRow> {
        let (records, table) = (self.records, self.records.table);
        self.sent_by_writer(self.write[1], EndpointRole::Service)
            .rfind(|row| {
                let body = Json::Object(table.data(row));
                self.copies(&key_text(&body["key"]), &body["to"]) > 0
            })
            .filter(|attempt| records.is_refused(attempt))
    }

    /// Returns the writer's first message with the key and the value. Prefers one to the reader that arrived.
    fn forwarding(&self) -> Option<&'a MessageRow> {
        let table = self.records.table;
        // Without a key, any equal number would match.
        self.key.as_ref()?;
        self.sent_by_writer(self.read[1], EndpointRole::Node)
            .filter(|row| self.copies("", &Json::Object(table.data(row))) > 0)
            .min_by_key(|row| {
                (
                    crate::values::is_reply(table, row),
                    row.dest != table.rows[self.read[0]].dest,
                    row.received_us.is_none(),
                )
            })
    }

    fn sent_by_writer(
        &self,
        end: Row,
        receiver: EndpointRole,
    ) -> impl DoubleEndedIterator<Item = &'a MessageRow> {
        let table = self.records.table;
        let writer = table.rows[self.write[0]].dest;
        table.rows[self.write[0]..end]
            .iter()
            .filter(move |row| row.src == writer && role(table.ends(row)[1]) == receiver)
    }

    fn copies_in(&self, access: &Access) -> usize {
        self.copies(&access.key, &access.value)
    }

    /// Counts the lost value in `data`, which is stored under `name`. One occurrence is not always enough, because a log
    /// may hold an offset that equals the message.
    fn copies(&self, name: &str, data: &Json) -> usize {
        let parts = self.parts(name, data);
        match self.value {
            Lost::Element(element) => {
                let element = element.to_plain_json();
                parts
                    .iter()
                    .flat_map(scalars)
                    .filter(|it| **it == element)
                    .count()
            }
            Lost::Offset(offset) => usize::from(parts.iter().any(|part| match part {
                Json::Object(fields) => fields.values().any(|it| it.as_i64() == Some(offset)),
                number => number.as_i64() >= Some(offset),
            })),
        }
    }

    /// Returns the numbers in a name such as `n1/log/7/12`, without those of nodes. The first is the client's key.
    fn numbers_in<'n>(&self, name: &'n str) -> impl Iterator<Item = &'n str> {
        name.split(|c: char| !c.is_alphanumeric())
            .filter(|word| self.records.endpoint_index(word).is_none())
            .map(|word| word.trim_matches(char::is_alphabetic))
            .filter(|number| !number.is_empty())
    }

    /// Returns the parts of `data` that belong to the client's key.
    fn parts(&self, name: &str, data: &Json) -> Vec<Json> {
        // Some nodes store JSON as a string.
        let decoded: Option<Json> = data.as_str().and_then(|text| text.parse().ok());
        let data = decoded.as_ref().unwrap_or(data);
        match &self.key {
            Some(key) if self.numbers_in(name).next() != Some(key) => entries(data, key),
            _ => vec![data.clone()],
        }
    }
}

/// Returns what `data` holds for `key` at any depth: in a map, in a record with a field `key`, in a pair of the key and
/// a list, or in a write such as `["w", 7, 1]`.
fn entries(data: &Json, key: &str) -> Vec<Json> {
    match data {
        Json::Object(fields) => {
            let is_key = |name: &str| name.eq_ignore_ascii_case("key");
            let is_record = fields
                .iter()
                .any(|(name, value)| is_key(name) && key_text(value) == key);
            fields
                .iter()
                .flat_map(|(name, value)| {
                    if name == key || is_record && !is_key(name) {
                        vec![value.clone()]
                    } else {
                        entries(value, key)
                    }
                })
                .collect()
        }
        Json::Array(items) => match &items[..] {
            [name, list @ Json::Array(_)] if key_text(name) == key => vec![list.clone()],
            [Json::String(verb), name, value] if verb != "r" && key_text(name) == key => {
                vec![value.clone()]
            }
            _ => items.iter().flat_map(|item| entries(item, key)).collect(),
        },
        _ => Vec::new(),
    }
}
