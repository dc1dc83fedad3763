//! Converts a run to a *recording*, which a web page (the *player*) shows as an animation. A recording has two parts:
//! the message bodies, and a JSON object with everything else. That object stores the messages and operations in
//! columnar form, as arrays of numbers.
//!
//! Eddy's reports embed the recording in compressed form. This project's interactive book computes the recording in the
//! browser instead.

mod columns;
mod pack;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Value as Json, json};

use eddy_checkers::check::Finding;
use eddy_checkers::history::{History, Operation};
use eddy_harness::analysis::explanation::{Event, Explanation};
use eddy_harness::analysis::values::ValueFields;
use eddy_harness::cluster::trace::{
    FaultInterval, Log, LogLine, MessageRow, MessageTable, StateLog, StateReport, fault_intervals,
    role,
};
use eddy_harness::simulation::Run;
use eddy_harness::workload::{DataModel, Decoder};

use columns::{MessageColumns, fate_names};
pub use columns::{OperationColumns, operation_columns};
pub use pack::base64;

/// The maximum number of messages in a recording. A browser opens a recording of this size in about a second.
const MAX_MESSAGES: usize = 400_000;

/// The maximum size of all message bodies together, in bytes before compression.
const MAX_TOTAL_BODY_BYTES: usize = 40 << 20;

/// The maximum size of one body, in bytes. In a run with very many messages, bodies are cut shorter than this.
const MAX_BODY_BYTES: usize = 4000;

/// Bodies are never cut shorter than this many bytes, however many messages a run has.
const MIN_BODY_BYTES: usize = 80;

/// The maximum number of log lines in a recording. For comparison, a Go program that broadcasts by flooding writes
/// about this many lines in one of Fly.io's broadcast tests.
const MAX_LOG_LINES: usize = 200_000;

/// The maximum total size of the log lines, in bytes before compression.
const MAX_LOG_BYTES: usize = 20 << 20;

/// The function `value_fields` examines at most this many bytes of message bodies. The function must be fast, because
/// the interactive book calls it after every user command.
const MAX_SEARCHED_BYTES: usize = 512 << 10;

/// A recorded run. If the run has too many messages, only the messages around its first anomaly are kept.
pub struct Recording<'a> {
    /// Everything except the message bodies.
    pub columns: Columns<'a>,
    /// The body of each message. Line breaks are replaced with spaces, and very long bodies are truncated.
    pub bodies: Vec<Cow<'a, str>>,
}

/// A run's recording without the message bodies. A large run has millions of values, so this struct is serialized
/// directly, without building a JSON tree first.
#[derive(Serialize)]
pub struct Columns<'a> {
    workload: &'a str,
    endpoints: Vec<&'a str>,
    /// Whether each endpoint is a node, a service or a client, as a numeric code.
    roles: Vec<u8>,
    /// The names of the message types.
    kinds: &'a [String],
    /// The names of the outcomes that a message can have, such as delivered or dropped.
    fates: Vec<&'static str>,
    #[serde(rename = "m")]
    messages: MessageColumns<'a>,
    #[serde(rename = "ops")]
    operations: OperationColumns<'a>,
    #[serde(rename = "fs")]
    functions: Vec<&'a str>,
    faults: Vec<Json>,
    findings: Vec<Json>,
    /// The nodes whose log files are stored in the report, next to the player.
    logs: Vec<String>,
    /// Whether the nodes replicate a set.
    #[serde(rename = "isSet", skip_serializing_if = "std::ops::Not::not")]
    is_set: bool,
    /// If the nodes replicate a set, these are the names of the message fields that carry its elements.
    #[serde(rename = "valueFields", skip_serializing_if = "BTreeSet::is_empty")]
    value_fields: BTreeSet<String>,
    /// The number of messages that were omitted from the recording.
    hidden: usize,
    /// The time at which the history ends, in microseconds.
    end: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    states: Option<Vec<Box<RawValue>>>,
    /// The nodes' log lines. Each entry is an array `[time, next_message, node, text]`. `next_message` is the ID of the
    /// first message that was sent after the line was logged.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    lines: Vec<Json>,
    /// Whether some log lines were omitted from the recording.
    #[serde(rename = "hasMoreLines", skip_serializing_if = "std::ops::Not::not")]
    has_more_lines: bool,
}

impl<'a> Recording<'a> {
    /// Creates a recording of a simulated run, including the states that its nodes reported.
    pub fn of(
        run: &'a Run,
        table: &'a MessageTable,
        explanation: Option<&Explanation>,
    ) -> Recording<'a> {
        let findings = run.results().findings();
        Recording::new(run.decoder(), run.history(), table, explanation, &findings)
            .with_states(&StateLog::of(run.states()))
    }

    /// Builds the recording of a run. `explanation` describes one anomaly in detail, and the recording lists that
    /// anomaly first. `findings` holds the other anomalies, starting with the most important.
    pub fn new(
        workload: Decoder<'a>,
        history: &'a History,
        table: &'a MessageTable,
        explanation: Option<&Explanation>,
        findings: &[Finding],
    ) -> Recording<'a> {
        let explained_anomaly = explanation.map(|explanation| {
            Finding::new(
                &explanation.anomaly,
                explanation.headline(),
                explanation.operations(),
            )
        });
        let anomalies: Vec<&Finding> = explained_anomaly.iter().chain(findings).collect();
        let anomalous_operations = anomalies
            .iter()
            .flat_map(|finding| &finding.operations)
            .copied()
            .collect();
        let range = visible_rows(&table.rows, focus_time_us(history, &anomalies));
        let rows = &table.rows[range];

        let display_order = table.order();
        let positions = endpoint_positions(&display_order);
        let clients = client_positions(rows, &positions);
        let client_position =
            |invocation: &Operation| *clients.get(&invocation.index).unwrap_or(&-1);
        let (operations, functions) =
            operation_columns(workload, history, anomalous_operations, &client_position);

        let columns = Columns {
            workload: workload.name(),
            is_set: workload.data_model() == Some(DataModel::Set),
            endpoints: display_order
                .iter()
                .map(|&i| &*table.endpoints[i])
                .collect(),
            roles: display_order
                .iter()
                .map(|&i| role(&table.endpoints[i]) as u8)
                .collect(),
            kinds: &table.kinds,
            fates: fate_names(),
            messages: MessageColumns {
                rows,
                positions,
                invocations: history.pairs().map(|(op, _)| op.index).collect(),
            },
            operations,
            functions,
            faults: fault_intervals(history)
                .iter()
                .map(fault_json_with_blocked_links)
                .collect(),
            findings: findings_json(&anomalies, explanation),
            logs: Vec::new(),
            value_fields: value_fields(workload, table),
            hidden: table.rows.len() - rows.len(),
            end: history.end().as_micros() as i64,
            states: None,
            lines: Vec::new(),
            has_more_lines: false,
        };
        Recording {
            columns,
            bodies: shortened_bodies(table, rows),
        }
    }

    /// Returns the columns and the bodies, compressed and base64-encoded for embedding in a page.
    pub fn packed(&self) -> [String; 2] {
        [
            pack::pack_json(&self.columns),
            pack::pack_lines(&self.bodies),
        ]
    }

    /// Adds the nodes' log lines. Skips the lines that precede the recording's first message, and stops at the size
    /// limits. `nodes_with_files` names the nodes whose log files are stored in the report, next to the player.
    pub fn with_log(mut self, log: &Log, nodes_with_files: Vec<String>) -> Recording<'a> {
        self.columns.logs = nodes_with_files;
        let first_message_id = self.columns.messages.rows.first().map_or(0, |row| row.id);
        let mut bytes = 0;
        let is_within_limit = |line: &&LogLine| {
            bytes += line.text.len();
            bytes <= MAX_LOG_BYTES
        };
        self.columns.lines = log
            .lines
            .iter()
            .filter(|line| line.next_message >= first_message_id)
            .take_while(is_within_limit)
            .take(MAX_LOG_LINES)
            .map(|line| json!([line.at_us, line.next_message, line.node, line.text]))
            .collect();
        self.columns.has_more_lines =
            log.is_truncated || self.columns.lines.len() < log.lines.len();
        self
    }

    /// Adds the nodes' reports of their own state. Each report has the format of a line in `states.jsonl`. Stops when
    /// the total size of the reports reaches `MAX_TOTAL_BODY_BYTES`.
    pub fn with_states(mut self, states: &StateLog) -> Recording<'a> {
        let mut bytes = 0;
        let is_within_limit = |report: &&StateReport| {
            bytes += report.update.json().len();
            bytes <= MAX_TOTAL_BODY_BYTES
        };
        let column = states
            .reports
            .iter()
            .take_while(is_within_limit)
            .filter_map(|report| {
                let mut line = String::new();
                report.write_line(&mut line);
                // Parse and reserialize the line to sort its fields, so that the player shows the fields of every state
                // in the same order.
                let row: Json = line.parse().ok()?;
                RawValue::from_string(row.to_string()).ok()
            });
        self.columns.states = Some(column.collect());
        self
    }
}

/// Returns the time of the last operation in the first anomaly, in microseconds.
fn focus_time_us(history: &History, anomalies: &[&Finding]) -> Option<i64> {
    anomalies
        .first()?
        .operations
        .iter()
        .filter_map(|&index| history.get(index))
        .map(|operation| operation.time.as_micros() as i64)
        .max()
}

/// Returns the position of each endpoint in `display_order`.
fn endpoint_positions(display_order: &[usize]) -> Vec<usize> {
    let mut positions = vec![0; display_order.len()];
    for (position, &endpoint) in display_order.iter().enumerate() {
        positions[endpoint] = position;
    }
    positions
}

/// Maps each operation to the position of its client, which is the sender of its first message.
fn client_positions(rows: &[MessageRow], positions: &[usize]) -> foldhash::HashMap<usize, i64> {
    // Iterate in reverse, so that the first message overwrites the later ones in the map.
    rows.iter()
        .rev()
        .filter_map(|row| Some((row.operation?, positions[row.src] as i64)))
        .collect()
}

/// Returns the bodies of `rows`, each on one line and cut to its share of the total size limit.
fn shortened_bodies<'a>(table: &'a MessageTable, rows: &[MessageRow]) -> Vec<Cow<'a, str>> {
    let bytes_per_body = MAX_TOTAL_BODY_BYTES / rows.len().max(1);
    let max_bytes = bytes_per_body.clamp(MIN_BODY_BYTES, MAX_BODY_BYTES);
    rows.iter()
        .map(|row| shortened_body(table.body(row), max_bytes))
        .collect()
}

fn shortened_body(body: &str, max_bytes: usize) -> Cow<'_, str> {
    if body.len() <= max_bytes && !body.contains('\n') {
        return Cow::Borrowed(body);
    }
    let prefix = &body[..body.floor_char_boundary(max_bytes)];
    let ellipsis = if prefix.len() < body.len() { "…" } else { "" };
    Cow::Owned(prefix.replace('\n', " ") + ellipsis)
}

/// Returns the names of the message fields in which nodes send each other elements of the replicated set.
fn value_fields(workload: Decoder<'_>, table: &MessageTable) -> BTreeSet<String> {
    if workload.data_model() != Some(DataModel::Set) {
        return BTreeSet::new();
    }
    let mut bytes = 0;
    let is_within_limit = |row: &&MessageRow| {
        bytes += table.body(row).len();
        bytes <= MAX_SEARCHED_BYTES && !table.is_body_truncated(row)
    };
    let row_count = table.rows.iter().take_while(is_within_limit).count();
    let Some(mut fields) = ValueFields::for_set_workload(workload, table, row_count) else {
        return BTreeSet::new();
    };
    // A *sighting* occurs when an element is added on one node and then read on another. Some
    // message must have carried the element there. Keep only the fields that explain the sightings.
    fields.retain_confirmed_fields(&fields.sightings(workload, row_count));
    fields.field_names()
}

/// Returns the range of message rows to show. If there are too many rows, the range is centered on the time `focus_us`.
/// Without a focus, it covers the end of the run.
fn visible_rows(rows: &[MessageRow], focus_us: Option<i64>) -> Range<usize> {
    if rows.len() <= MAX_MESSAGES {
        return 0..rows.len();
    }
    let middle = focus_us.map_or(rows.len(), |at_us| {
        rows.partition_point(|row| row.sent_us < at_us)
    });
    let start = middle
        .saturating_sub(MAX_MESSAGES / 2)
        .min(rows.len() - MAX_MESSAGES);
    start..start + MAX_MESSAGES
}

/// Returns a fault as JSON, with the fields that the report pages display.
pub fn fault_to_json(fault: &FaultInterval) -> Json {
    json!({
        "name": fault.label(),
        "from": fault.from.as_micros() as i64,
        "to": fault.to.as_micros() as i64,
        "where": fault.place,
        "nodes": fault.nodes,
    })
}

/// Returns the anomalies as JSON for the player. `explanation` must describe the first of them.
fn findings_json(anomalies: &[&Finding], explanation: Option<&Explanation>) -> Vec<Json> {
    let mut findings: Vec<Json> = anomalies.iter().copied().map(finding_json).collect();
    if let Some(explanation) = explanation {
        findings[0]["events"] = explanation.events.iter().map(event_json).collect();
    }
    findings
}

/// Returns an anomaly as JSON for the player. The caller may fill in `events`, the events that led to the anomaly.
fn finding_json(finding: &Finding) -> Json {
    json!({ "anomaly": finding.anomaly, "text": finding.text, "operations": finding.operations, "events": [] })
}

/// Returns one of the events that led to an anomaly, as JSON for the player.
fn event_json(event: &Event) -> Json {
    let (name, number) = event.record.kind_and_id();
    json!({ "time": event.at.as_micros() as i64, "text": event.text, (name): number })
}

/// Returns a fault as JSON for the player. For a partition, the JSON also says which links are blocked, as a map from
/// receiver to senders.
fn fault_json_with_blocked_links(fault: &FaultInterval) -> Json {
    let mut fields = fault_to_json(fault);
    if !fault.blocked.is_empty() {
        fields["blocked"] = json!(fault.blocked);
    }
    fields
}

/// The data for a run's timeline page. The serialized field names are the ones that the page's scripts expect.
#[derive(Serialize)]
pub struct Timeline<'a> {
    /// The operations.
    #[serde(rename = "ops")]
    pub operations: OperationColumns<'a>,
    /// The names of the operations' functions, such as `read`.
    #[serde(rename = "fs")]
    pub functions: Vec<&'a str>,
    /// The faults, in the format of [`fault_to_json`].
    pub faults: Vec<Json>,
    /// The history indices of the operations that are involved in anomalies.
    pub anomalies: &'a [usize],
    /// The names of the possible outcomes of an operation. The outcome codes in `operations` are indices into this
    /// array.
    pub outcomes: [&'static str; 4],
    /// Whether the report also has a page that shows the messages.
    pub messages: bool,
    /// The node to which each process sent its requests.
    pub nodes: &'a BTreeMap<u64, &'a str>,
    /// The name of each process's client.
    pub clients: &'a BTreeMap<u64, &'a str>,
}

impl Timeline<'_> {
    /// Returns the data, compressed and base64-encoded for embedding in a page.
    pub fn packed(&self) -> String {
        pack::pack_json(self)
    }
}
