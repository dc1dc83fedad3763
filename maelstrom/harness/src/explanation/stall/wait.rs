//! The part of a run's record in which the finders of evidence search.

use serde_json::Value as Json;

use crate::explanation::draft::Draft;
use crate::explanation::records::{Records, to_history_time};
use crate::explanation::{Record, Shape, Tone};
use crate::text::shortened;
use crate::trace::{EndpointRole, MessageRow, MessageTable, Stall, Symptom, role};

const BODY_CHARS_MAX: usize = 200;

/// A long list or map is cut to this length, so that the fields after it stay visible.
const COLLECTION_CHARS_MAX: usize = 48;

/// The end of a record, during which something should have made progress.
pub(super) struct Wait<'a> {
    pub records: &'a Records<'a>,
    /// Whether the recovery check saw no progress at all. Otherwise the cluster may have served most of its clients.
    pub is_stall: bool,
    pub table: &'a MessageTable,
    /// The role of each endpoint.
    pub roles: Vec<EndpointRole>,
    pub symptom: Symptom,
    /// The endpoints that showed the symptom.
    pub stalled: Vec<usize>,
    /// The nodes that were down at the end.
    pub down: Vec<usize>,
    pub since_us: i64,
    pub until_us: i64,
    /// Whether each row is a reply.
    pub is_reply: Vec<bool>,
    /// Whether a message of each kind was ever answered.
    pub is_answerable: Vec<bool>,
    /// Whether clients send each kind. Between nodes, such a message is usually a forwarded request.
    pub is_client_kind: Vec<bool>,
}

impl<'a> Wait<'a> {
    pub fn of_stall(records: &'a Records<'a>, stall: &Stall) -> Wait<'a> {
        Wait {
            is_stall: true,
            ..Wait::new(records, stall.symptom, &stall.nodes, stall.since_us as i64)
        }
    }

    pub fn new(
        records: &'a Records<'a>,
        symptom: Symptom,
        nodes: &[String],
        since_us: i64,
    ) -> Wait<'a> {
        let table = records.table;
        let endpoints = |names: &[String]| -> Vec<usize> {
            let names = names.iter();
            names
                .filter_map(|name| records.endpoint_index(name))
                .collect()
        };
        let faults = records.faults.iter();
        let lasting_kills = faults.filter(|fault| fault.name == "kill" && fault.repair.is_none());
        let mut is_answerable = vec![false; table.kinds.len()];
        let mut is_client_kind = is_answerable.clone();
        let roles = Vec::from_iter(table.endpoints.iter().map(|name| role(name)));
        for row in &table.rows {
            is_answerable[row.kind] |= row.answer.is_some();
            is_client_kind[row.kind] |= roles[row.src] == EndpointRole::Client;
        }
        let is_reply = |row| crate::net::is_reply(table.body(row));
        Wait {
            records,
            is_stall: false,
            table,
            roles,
            symptom,
            stalled: endpoints(nodes),
            down: lasting_kills
                .flat_map(|kill| endpoints(&kill.nodes))
                .collect(),
            since_us,
            until_us: records.history.end().as_micros() as i64,
            is_reply: table.rows.iter().map(is_reply).collect(),
            is_answerable,
            is_client_kind,
        }
    }

    /// Returns the middle of the wait. What stopped before this time has stopped for good.
    pub fn middle_us(&self) -> i64 {
        self.since_us.midpoint(self.until_us)
    }

    /// Returns the messages that are not replies, except those to or from a node that is down.
    pub fn requests(&self) -> impl DoubleEndedIterator<Item = &'a MessageRow> {
        let rows = self.table.rows.iter().zip(&self.is_reply);
        rows.filter_map(|(row, is_reply)| (!is_reply).then_some(row))
            .filter(|row| !self.down.contains(&row.src) && !self.down.contains(&row.dest))
    }

    pub fn is_between_servers(&self, row: &MessageRow) -> bool {
        [row.src, row.dest].map(|end| self.roles[end] == EndpointRole::Client) == [false; 2]
    }

    pub fn involves_stalled_node(&self, row: &MessageRow) -> bool {
        self.stalled.contains(&row.src) || self.stalled.contains(&row.dest)
    }

    pub fn answer(&self, row: &MessageRow) -> Option<&'a MessageRow> {
        self.table.rows.get(row.answer?)
    }

    /// Returns a message's type, for use in a sentence.
    pub fn kind(&self, row: &MessageRow) -> &'a str {
        match &*self.table.kinds[row.kind] {
            "" => "message",
            kind => kind,
        }
    }

    /// Returns a message's body without its IDs.
    pub fn quote(&self, row: &MessageRow) -> String {
        let body = self.table.body(row);
        if self.table.is_body_truncated(row) {
            return format!(
                "{} of more than {} KiB",
                self.kind(row),
                (body.len() - 1) / 1024
            );
        }
        let Ok(Json::Object(fields)) = body.parse() else {
            return shortened(body, BODY_CHARS_MAX);
        };
        let mut fields = Vec::from_iter(fields);
        fields.retain(|(name, _)| name != "msg_id" && name != "in_reply_to");
        fields.sort_by_key(|(name, _)| name != "type");
        let fields = fields.into_iter().map(|(name, value)| {
            let max_chars = if value.is_string() {
                BODY_CHARS_MAX
            } else {
                COLLECTION_CHARS_MAX
            };
            format!("{name:?}:{}", shortened(&value.to_string(), max_chars))
        });
        shortened(
            &format!("{{{}}}", Vec::from_iter(fields).join(",")),
            BODY_CHARS_MAX,
        )
    }

    /// Adds the last client request that a stalled node received, with its outcome.
    pub fn add_last_request(&self, draft: &mut Draft<'_>) {
        let is_last_request = |row: &&MessageRow| {
            self.roles[row.src] == EndpointRole::Client && self.stalled.first() == Some(&row.dest)
        };
        if let Some(request) = self.requests().rfind(is_last_request) {
            self.add_client_request(draft, request);
        }
    }

    /// Adds a client's request, with its outcome.
    pub fn add_client_request(&self, draft: &mut Draft<'_>, request: &MessageRow) {
        let (node, quote) = (self.table.ends(request)[1], self.quote(request));
        let (row, text) = match self.answer(request) {
            Some(reply) => {
                let text = format!(
                    "{node} answered a client's {quote} with {}.",
                    self.quote(reply)
                );
                (reply, text)
            }
            None => (
                request,
                format!("{node} did not answer a client's {quote}."),
            ),
        };
        let at = to_history_time(row.sent_us);
        let event = draft.add_event(at, node, text, Record::Message(row.id));
        draft.add_mark_at_event(
            event,
            Shape::Operation,
            Tone::Wrong,
            self.kind(request),
            node,
        );
    }
}
