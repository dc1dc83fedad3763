//! Collects the data for a picture that shows how one value propagates between a few nodes. A client sends the value to
//! one node, and the picture *traces* the value from there.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use eddy_harness::analysis::explanation::Spread;
use eddy_harness::analysis::values::{ValueFields, ValueKind, element, entry};
use eddy_harness::cluster::trace::{EndpointRole, MessageRow, MessageTable, role};
use eddy_harness::edn::Value;
use eddy_harness::simulation::Run;
use serde::Deserialize;

use super::fault::Fault;
use super::spec::{PropagationPicture, ValueSelector};

/// The path of the traced value through the nodes. All times are in microseconds since the value arrived from the
/// client.
pub(super) struct Scene {
    /// The traced value, as text.
    pub value: String,
    pub lanes: Vec<Lane>,
    pub messages: Vec<Message>,
    pub faults: Vec<Fault>,
    /// The time interval that the picture covers.
    pub span: RangeInclusive<i64>,
}

/// One node's timeline, which is drawn as a horizontal lane.
pub(super) struct Lane {
    pub name: String,
    /// A note that appears below the name.
    pub note: String,
    /// When the node received the value, or `None` if it never did.
    pub received_at: Option<i64>,
    /// When the node first forwarded the value, or `None` if it never did.
    pub forwarded_at: Option<i64>,
    /// Whether the node received the value directly from a client.
    pub is_origin: bool,
}

/// A message between two nodes. `from` and `to` are indexes into [`Scene::lanes`].
pub(super) struct Message {
    pub from: usize,
    pub to: usize,
    pub sent_at: i64,
    /// When the message arrived, or `None` if it never did.
    pub received_at: Option<i64>,
    pub role: Role,
}

/// How a message relates to the value that the picture traces.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    /// The message is unrelated to the value.
    Other,
    /// The message is a reply to a message that carried the value.
    Acknowledgement,
    /// The message carries the value.
    CarriesValue,
}

impl Scene {
    pub(super) fn from_run(run: &Run, picture: &PropagationPicture) -> Result<Scene, String> {
        let table = run.message_table();
        let (time_zero_us, value_kind, value) = find_traced_value(run, &table, &picture.follow)?;
        let values = std::slice::from_ref(&value);
        // Infer which message fields carry the values that clients sent. Those fields reveal how the traced value
        // spread from node to node.
        let fields = ValueFields::learn(run.decoder(), run.history(), &table, value_kind, values)
            .ok_or("a message is too long to be searched for the value")?;
        let spread = fields.spread(&value).ok_or("no client sent the value")?;
        let rows_with_value = fields.rows_with(&value);
        let start_us = -i64::from(picture.before_ms) * 1000;
        let mut scene = Scene {
            value,
            lanes: Vec::new(),
            messages: Vec::new(),
            faults: Vec::new(),
            span: start_us..=i64::from(picture.until_ms) * 1000,
        };
        // Maps each node's index in `table.endpoints` to the index of its lane.
        let mut lane_indexes = BTreeMap::new();
        for (index, text) in picture.lanes.iter().enumerate() {
            // `text` is a node's name, optionally followed by a note, as in `n0 the hub`.
            let (name, note) = text.split_once(' ').unwrap_or((text, ""));
            let endpoint = table
                .endpoints
                .iter()
                .position(|endpoint_name| endpoint_name == name)
                .ok_or_else(|| format!("there is no node {name}"))?;
            lane_indexes.insert(endpoint, index);
            let lane = build_lane(&table, &spread, &rows_with_value, endpoint, time_zero_us);
            scene.lanes.push(Lane {
                name: name.to_owned(),
                note: note.to_owned(),
                ..lane
            });
        }
        scene.add_messages(&table, &rows_with_value, &lane_indexes, time_zero_us);
        let names: Vec<&str> = scene.lanes.iter().map(|lane| &*lane.name).collect();
        scene.faults = Fault::overlapping(run, &names, time_zero_us, &scene.span);
        Ok(scene)
    }

    fn add_messages(
        &mut self,
        table: &MessageTable,
        rows_with_value: &[usize],
        lane_indexes: &BTreeMap<usize, usize>,
        time_zero_us: i64,
    ) {
        // Collect the sender, receiver and ID of each message that carries the value. The loop below uses them to
        // recognize replies.
        let messages_with_value = rows_with_value.iter().map(|&row| {
            let row = &table.rows[row];
            (row.src, row.dest, MessageIds::parse(table, row).msg_id)
        });
        let messages_with_value: Vec<_> = messages_with_value
            .filter(|(_, _, id)| id.is_some())
            .collect();
        for (row_index, row) in table.rows.iter().enumerate() {
            let (Some(&from), Some(&to)) =
                (lane_indexes.get(&row.src), lane_indexes.get(&row.dest))
            else {
                continue;
            };
            let sent_at = row.sent_us - time_zero_us;
            let received_at = row.received_us.map(|time_us| time_us - time_zero_us);
            if sent_at > *self.span.end() || received_at.unwrap_or(sent_at) < *self.span.start() {
                continue;
            }
            let answered_message =
                || (row.dest, row.src, MessageIds::parse(table, row).in_reply_to);
            let role = if rows_with_value.binary_search(&row_index).is_ok() {
                Role::CarriesValue
            } else if messages_with_value.contains(&answered_message()) {
                Role::Acknowledgement
            } else {
                Role::Other
            };
            self.messages.push(Message {
                from,
                to,
                sent_at,
                received_at,
                role,
            });
        }
        // Draw the most relevant messages last, so that they are on top.
        self.messages.sort_by_key(|message| message.role);
    }
}

/// Finds the value to trace, which is the first value that a client sends to `selector.node`. Requests before
/// `selector.from` (a time in seconds) are ignored.
///
/// Returns the arrival time of the client's request, the kind of the value, and the value as text.
fn find_traced_value(
    run: &Run,
    table: &MessageTable,
    selector: &ValueSelector,
) -> Result<(i64, ValueKind, String), String> {
    let earliest_us = (selector.from * 1e6) as i64;
    let requests = table.rows.iter().filter(|row| {
        row.sent_us >= earliest_us
            && table.endpoints[row.dest] == selector.node
            && role(&table.endpoints[row.src]) == EndpointRole::Client
    });
    let mut requests = requests.filter_map(|row| {
        let operation = run.history().get(row.operation?)?;
        let (value_kind, value) = classify_value(&operation.value)?;
        Some((row.received_us?, value_kind, value))
    });
    requests
        .next()
        .ok_or_else(|| format!("no client sends {} a value", selector.node))
}

/// Classifies `value` as a key-value entry if it is a pair, and as a set element otherwise. Returns that kind, and
/// `value` as text. Returns `None` if the element, or either half of the pair, is not a number or string.
fn classify_value(value: &Value) -> Option<(ValueKind, String)> {
    match value.as_seq() {
        Some([key, value]) => Some((ValueKind::Entries, entry(key, value)?)),
        _ => Some((ValueKind::Elements, element(value)?)),
    }
}

/// Builds the lane of one node, but leaves the name and note empty. `spread` records when each node received the value.
/// `rows_with_value` lists the rows of `table` whose messages carry the value.
fn build_lane(
    table: &MessageTable,
    spread: &Spread<'_>,
    rows_with_value: &[usize],
    endpoint: usize,
    time_zero_us: i64,
) -> Lane {
    let receipt = spread.received.get(&endpoint);
    let rows = rows_with_value.iter().map(|&row| &table.rows[row]);
    let send_times = rows
        .filter(|row| row.src == endpoint)
        .map(|row| row.sent_us - time_zero_us);
    Lane {
        name: String::new(),
        note: String::new(),
        received_at: receipt.map(|receipt| receipt.at_us - time_zero_us),
        forwarded_at: send_times.min(),
        // `receipt.row` is the message from another node that brought the value. It is `None` if a client sent the
        // value.
        is_origin: receipt.is_some_and(|receipt| receipt.row.is_none()),
    }
}

/// The IDs that link a reply to its request.
#[derive(Default, Deserialize)]
struct MessageIds {
    msg_id: Option<u64>,
    in_reply_to: Option<u64>,
}

impl MessageIds {
    fn parse(table: &MessageTable, row: &MessageRow) -> MessageIds {
        serde_json::from_str(table.body(row)).unwrap_or_default()
    }
}
