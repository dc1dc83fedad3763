//! Converts a run to the format of the player, the web page that replays a run. The format consists of JSON columns of
//! numbers, plus the message bodies.
//!
//! Eddy's reports embed the recording in compressed form. The book, this project's interactive tutorial, computes the
//! recording in the browser.

mod columns;
mod pack;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Value as Json, json};

use crate::check::Finding;
use crate::explanation::{Event, Explanation};
use crate::history::{History, Operation};
use crate::text::floor_char_boundary;
use crate::trace::{
    FaultInterval, Log, LogLine, MessageRow, MessageTable, StateLog, StateReport, fault_intervals,
    role,
};
use crate::values::ValueFields;

use columns::{MessageColumns, fate_names};
pub use columns::{OperationColumns, operation_columns};
pub use pack::base64;

/// The maximum number of messages on the page. A browser opens a page of this size in about a second.
const MAX_MESSAGES: usize = 400_000;

/// The maximum size of all message bodies together, in bytes before compression.
const MAX_BODIES_BYTES: usize = 40 << 20;

/// The maximum size of one body, in bytes. The limit is lower in a run with very many messages.
const MAX_BODY_BYTES: usize = 4000;

/// The maximum number of log lines on the page. A Go solution that uses flooding logs about this many lines in an
/// official broadcast test.
const MAX_LOG_LINES: usize = 200_000;

/// The maximum total size of the log lines, in bytes before compression.
const MAX_LOG_BYTES: usize = 20 << 20;

/// The maximum number of message body bytes to search for the fields in which nodes send each other the values of a
/// set. The search must be fast, because the book repeats it after every command.
const MAX_SEARCHED_BYTES: usize = 512 << 10;

/// A recorded run. If the run has too many messages, only the messages around its first anomaly are kept.
pub struct Recording<'a> {
    /// Everything except the message bodies.
    pub columns: Columns<'a>,
    /// The body of each message, without line breaks and shortened if it is very long.
    pub bodies: Vec<Cow<'a, str>>,
}

/// A run's recording without the message bodies. Serialization is streamed, because a large run has millions of values.
#[derive(Serialize)]
pub struct Columns<'a> {
    workload: &'a str,
    endpoints: Vec<&'a str>,
    roles: Vec<u8>,
    kinds: &'a [String],
    fates: Vec<&'static str>,
    #[serde(rename = "m")]
    messages: MessageColumns<'a>,
    #[serde(rename = "ops")]
    operations: OperationColumns<'a>,
    #[serde(rename = "fs")]
    functions: Vec<&'a str>,
    faults: Vec<Json>,
    findings: Vec<Json>,
    /// The nodes whose log files are stored next to the page.
    logs: Vec<String>,
    /// The names of the fields in which nodes send each other the values of a set.
    #[serde(rename = "valueFields", skip_serializing_if = "BTreeSet::is_empty")]
    value_fields: BTreeSet<String>,
    /// The number of messages that were omitted from the page.
    hidden: usize,
    /// The end of the history, in microseconds.
    end: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    states: Option<Vec<Box<RawValue>>>,
    /// The log lines. Each has a time, the ID of the next message, a node and a text.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    lines: Vec<Json>,
    /// Whether some log lines were omitted from the page.
    #[serde(rename = "hasMoreLines", skip_serializing_if = "std::ops::Not::not")]
    has_more_lines: bool,
}

impl<'a> Recording<'a> {
    /// Builds the recording of a run. The explanation, if there is one, is listed as the first anomaly. `findings` are
    /// the other anomalies, with the most important first.
    pub fn new(
        workload: &'a str,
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
        let mut findings: Vec<Json> = anomalies
            .iter()
            .map(|finding| finding_json(finding))
            .collect();
        if let Some(explanation) = explanation {
            findings[0]["events"] = explanation.events.iter().map(event_json).collect();
        }
        let evidence_indices = anomalies
            .iter()
            .flat_map(|finding| &finding.operations)
            .copied()
            .collect();
        let time_us = |index: &usize| history.get(*index).map(|op| op.time.as_micros() as i64);
        let focus_us = anomalies
            .first()
            .and_then(|finding| finding.operations.iter().filter_map(time_us).max());
        let range = visible_rows(&table.rows, focus_us);
        let rows = &table.rows[range];
        let display_order = table.order();
        let mut positions = vec![0; display_order.len()];
        for (position, &endpoint) in display_order.iter().enumerate() {
            positions[endpoint] = position;
        }
        // The first message of an operation is sent by its client.
        let operation_and_sender =
            |row: &MessageRow| Some((row.operation?, positions[row.src] as i64));
        let clients: foldhash::HashMap<usize, i64> =
            rows.iter().rev().filter_map(operation_and_sender).collect();
        let client_position =
            |invocation: &Operation| *clients.get(&invocation.index).unwrap_or(&-1);
        let (operations, functions) =
            operation_columns(workload, history, evidence_indices, &client_position);
        let end = history.end();
        let columns = Columns {
            workload,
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
            findings,
            logs: Vec::new(),
            value_fields: value_fields(workload, table),
            hidden: table.rows.len() - rows.len(),
            end: end.as_micros() as i64,
            states: None,
            lines: Vec::new(),
            has_more_lines: false,
        };
        let bytes_per_body = MAX_BODIES_BYTES / rows.len().max(1);
        let bytes_max = bytes_per_body.clamp(80, MAX_BODY_BYTES);
        let shortened_body = |row| {
            let body = table.body(row);
            if body.len() <= bytes_max && !body.contains('\n') {
                return Cow::Borrowed(body);
            }
            let prefix = &body[..floor_char_boundary(body, bytes_max)];
            let ellipsis = if prefix.len() < body.len() { "…" } else { "" };
            Cow::Owned(prefix.replace('\n', " ") + ellipsis)
        };
        Recording {
            columns,
            bodies: rows.iter().map(shortened_body).collect(),
        }
    }

    /// Returns the columns and the bodies, compressed and base64-encoded for embedding in a page.
    pub fn packed(&self) -> [String; 2] {
        [
            pack::pack_json(&self.columns),
            pack::pack_lines(&self.bodies),
        ]
    }

    /// Adds the log lines, starting at the first message on the page, up to the size limits. `nodes_with_files` names
    /// the nodes whose log files are stored next to the page.
    pub fn with_log(mut self, log: &Log, nodes_with_files: Vec<String>) -> Recording<'a> {
        self.columns.logs = nodes_with_files;
        let first_message_id = self.columns.messages.rows.first().map_or(0, |row| row.id);
        let mut bytes = 0;
        let is_within_limit = |line: &&LogLine| {
            bytes += line.text.len();
            bytes <= MAX_LOG_BYTES
        };
        self.columns.lines = (log.lines.iter())
            .filter(|line| line.next_message >= first_message_id)
            .take_while(is_within_limit)
            .take(MAX_LOG_LINES)
            .map(|line| json!([line.at_us, line.next_message, line.node, line.text]))
            .collect();
        self.columns.has_more_lines =
            log.is_truncated || self.columns.lines.len() < log.lines.len();
        self
    }

    /// Adds the states that the nodes reported about themselves, in the row format of `states.jsonl`, with the same
    /// total size limit as the bodies.
    pub fn with_states(mut self, states: &StateLog) -> Recording<'a> {
        let mut bytes = 0;
        let is_within_limit = |report: &&StateReport| {
            bytes += report.update.json().len();
            bytes <= MAX_BODIES_BYTES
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

/// Returns the names of the fields in which nodes send each other the values of a set.
fn value_fields(workload: &str, table: &MessageTable) -> BTreeSet<String> {
    if !["broadcast", "g-set"].contains(&workload) {
        return BTreeSet::new();
    }
    let mut bytes = 0;
    let is_within_limit = |row: &&MessageRow| {
        bytes += table.body(row).len();
        bytes <= MAX_SEARCHED_BYTES && !table.is_body_truncated(row)
    };
    let end = table.rows.iter().take_while(is_within_limit).count();
    ValueFields::for_set_workload(table, end).map_or_else(BTreeSet::new, |mut fields| {
        fields.retain_confirmed_fields(&fields.sightings(end));
        fields.field_names()
    })
}

/// Returns the range of rows to show. If there are too many rows, the range is centered on `focus_us`, or covers the
/// end of the run if `focus_us` is `None`.
fn visible_rows(rows: &[MessageRow], focus_us: Option<i64>) -> Range<usize> {
    if rows.len() <= MAX_MESSAGES {
        return 0..rows.len();
    }
    let middle = focus_us.map_or(rows.len(), |at_us| {
        rows.partition_point(|row| row.sent_us < at_us)
    });
    let start = middle.saturating_sub(MAX_MESSAGES / 2);
    let start = start.min(rows.len() - MAX_MESSAGES);
    start..start + MAX_MESSAGES
}

/// Returns a fault as JSON, with the fields that the report pages display.
pub fn fault_to_json(fault: &FaultInterval) -> Json {
    json!({
        "name": fault.name,
        "from": fault.from.as_micros() as i64,
        "to": fault.to.as_micros() as i64,
        "where": fault.place,
        "nodes": fault.nodes,
    })
}

/// Returns an anomaly as JSON for the page, without the events that led to it.
fn finding_json(finding: &Finding) -> Json {
    json!({ "anomaly": finding.anomaly, "text": finding.text, "operations": finding.operations, "events": [] })
}

/// Returns an explanation's event as JSON for the page.
fn event_json(event: &Event) -> Json {
    let (name, number) = event.record.kind_and_id();
    json!({ "time": event.at.as_micros() as i64, "text": event.text, (name): number })
}

/// Returns a fault as JSON for the page. For a partition, this includes the blocked senders of each receiver.
fn fault_json_with_blocked_links(fault: &FaultInterval) -> Json {
    let mut fields = fault_to_json(fault);
    if !fault.blocked.is_empty() {
        fields["blocked"] = json!(fault.blocked);
    }
    fields
}

/// The data for a run's timeline page, serialized with the field names that its scripts expect.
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
    /// The name of each outcome that an operation can have, indexed by the outcome code in `operations`.
    pub outcomes: [&'static str; 4],
    /// Whether the report includes a messages page.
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
