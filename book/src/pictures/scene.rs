//! Extracts from a run the data for a picture of how one value propagates between a few nodes.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use eddy_bench::edn::Value;
use eddy_bench::explanation::{Spread, ValueFields, ValueKind, element, entry};
use eddy_bench::simulation::Run;
use eddy_bench::trace::{EndpointRole, MessageRow, MessageTable, role};
use serde::Deserialize;

use super::fault::Fault;
use super::spec::{Follow, Picture};

/// The path of a value through the nodes. All times are in microseconds since the client's request arrived.
pub(super) struct Scene {
    /// The value.
    pub value: String,
    pub lanes: Vec<Lane>,
    pub messages: Vec<Message>,
    pub faults: Vec<Fault>,
    /// The time that the picture covers.
    pub span: RangeInclusive<i64>,
}

/// One node's lane.
pub(super) struct Lane {
    pub name: String,
    /// A note that appears below the name.
    pub note: String,
    /// When the node received the value, or `None` if it never did.
    pub received_at: Option<i64>,
    /// When the node first forwarded the value.
    pub forwarded_at: Option<i64>,
    /// Whether the node received the value directly from a client.
    pub is_origin: bool,
}

/// A message between two lanes.
pub(super) struct Message {
    pub from: usize,
    pub to: usize,
    pub sent: i64,
    /// When the message arrived, or `None` if it never did.
    pub received: Option<i64>,
    pub role: Role,
}

/// How a message relates to the value that the picture traces.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    /// The message is unrelated to the value.
    Other,
    /// The message acknowledges a message that carried the value.
    Acknowledges,
    /// The message carries the value.
    Carries,
}

impl Scene {
    pub fn of(run: &Run, picture: &Picture) -> Result<Scene, String> {
        let table = run.message_table();
        let (start, value_kind, value) = find_traced_value(run, &table, &picture.follow)?;
        let values = std::slice::from_ref(&value);
        let fields = ValueFields::learn(run.history(), &table, value_kind, values);
        let fields = fields.ok_or("a message is too long to be searched for the value")?;
        let spread = fields.spread(&value);
        let spread = spread.ok_or("no client sent the value")?;
        let rows_with_value = fields.rows_with(&value);
        let before = -i64::from(picture.before_ms) * 1000;
        let mut scene = Scene {
            value,
            lanes: Vec::new(),
            messages: Vec::new(),
            faults: Vec::new(),
            span: before..=i64::from(picture.until_ms) * 1000,
        };
        let mut lane_indexes = BTreeMap::new();
        for (index, text) in picture.lanes.iter().enumerate() {
            let (name, note) = text.split_once(' ').unwrap_or((text, ""));
            let endpoint = table
                .endpoints
                .iter()
                .position(|endpoint_name| endpoint_name == name);
            let endpoint = endpoint.ok_or_else(|| format!("there is no node {name}"))?;
            lane_indexes.insert(endpoint, index);
            let lane = lane(&table, &spread, &rows_with_value, endpoint, start);
            scene.lanes.push(Lane {
                name: name.to_owned(),
                note: note.to_owned(),
                ..lane
            });
        }
        scene.add_messages(&table, &rows_with_value, &lane_indexes, start);
        let names: Vec<&str> = scene.lanes.iter().map(|lane| &*lane.name).collect();
        scene.faults = Fault::all(run, &names, start, &scene.span);
        Ok(scene)
    }

    fn add_messages(
        &mut self,
        table: &MessageTable,
        rows_with_value: &[usize],
        lane_indexes: &BTreeMap<usize, usize>,
        start: i64,
    ) {
        let ids = rows_with_value.iter().map(|&row| {
            let row = &table.rows[row];
            (row.src, row.dest, MessageIds::of(table, row).msg_id)
        });
        let ids: Vec<_> = ids.filter(|(_, _, id)| id.is_some()).collect();
        for (number, row) in table.rows.iter().enumerate() {
            let (Some(&from), Some(&to)) =
                (lane_indexes.get(&row.src), lane_indexes.get(&row.dest))
            else {
                continue;
            };
            let sent = row.sent_us - start;
            let received = row.received_us.map(|at| at - start);
            if sent > *self.span.end() || received.unwrap_or(sent) < *self.span.start() {
                continue;
            }
            let request_key = || (row.dest, row.src, MessageIds::of(table, row).in_reply_to);
            let role = if rows_with_value.binary_search(&number).is_ok() {
                Role::Carries
            } else if ids.contains(&request_key()) {
                Role::Acknowledges
            } else {
                Role::Other
            };
            self.messages.push(Message {
                from,
                to,
                sent,
                received,
                role,
            });
        }
        // Draw the most relevant messages last, so that they are on top.
        self.messages.sort_by_key(|message| message.role);
    }
}

/// Finds the value to trace. Returns the time at which the value reached its first node, its kind, and its text.
fn find_traced_value(
    run: &Run,
    table: &MessageTable,
    follow: &Follow,
) -> Result<(i64, ValueKind, String), String> {
    let from = (follow.from * 1e6) as i64;
    let requests = table.rows.iter().filter(|row| {
        row.sent_us >= from
            && table.endpoints[row.dest] == follow.node
            && role(&table.endpoints[row.src]) == EndpointRole::Client
    });
    let mut requests = requests.filter_map(|row| {
        let operation = run.history().get(row.operation?)?;
        let (value_kind, value) = value_of(&operation.value)?;
        Some((row.received_us?, value_kind, value))
    });
    requests
        .next()
        .ok_or_else(|| format!("no client sends {} a value", follow.node))
}

/// Interprets an operation's value as a key-value pair or as a set element.
fn value_of(value: &Value) -> Option<(ValueKind, String)> {
    match value.as_seq() {
        Some([key, value]) => Some((ValueKind::Entries, entry(key, value)?)),
        _ => Some((ValueKind::Elements, element(value)?)),
    }
}

fn lane(
    table: &MessageTable,
    spread: &Spread<'_>,
    rows_with_value: &[usize],
    endpoint: usize,
    start: i64,
) -> Lane {
    let receipt = spread.received.get(&endpoint);
    let rows = rows_with_value.iter().map(|&row| &table.rows[row]);
    let sent = rows
        .filter(|row| row.src == endpoint)
        .map(|row| row.sent_us - start);
    Lane {
        name: String::new(),
        note: String::new(),
        received_at: receipt.map(|receipt| receipt.at_us - start),
        forwarded_at: sent.min(),
        is_origin: receipt.is_some_and(|receipt| receipt.row.is_none()),
    }
}

/// The fields that match a reply to its request.
#[derive(Default, Deserialize)]
struct MessageIds {
    msg_id: Option<u64>,
    in_reply_to: Option<u64>,
}

impl MessageIds {
    fn of(table: &MessageTable, row: &MessageRow) -> MessageIds {
        serde_json::from_str(table.body(row)).unwrap_or_default()
    }
}
