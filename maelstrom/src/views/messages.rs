//! Formats the output of the command `eddy messages`, which lists a run's messages, log lines and node states.

use eddy_harness::cluster::trace::{
    LogLine, MessageRow, MessageTable, NodeState, Phase, RecoveryRecord,
};
use serde_json::json;

use crate::history::History;
use crate::net::Fate;

/// One line of the output.
pub(crate) enum Entry<'a> {
    Message(&'a MessageRow),
    Log(&'a LogLine),
    State(NodeState),
}

impl Entry<'_> {
    /// Formats the entry as one line of text or JSON.
    pub(crate) fn to_line(
        &self,
        table: &MessageTable,
        recovery: &RecoveryRecord,
        history: &History,
        is_json: bool,
    ) -> String {
        match self {
            Entry::Message(row) if is_json => json_line(table, row, recovery.phase_of(row.id)),
            Entry::Message(row) => text_line(table, row, history),
            Entry::Log(line) => log_line(line, is_json),
            Entry::State(state) => state_line(state, is_json),
        }
    }
}

/// Returns a word that says what happened to a message (its *fate*). For example, `partitioned` means that a partition
/// dropped the message.
pub(crate) fn delivery_status(row: &MessageRow) -> &'static str {
    row.fate.map_or("unknown", Fate::name)
}

/// Converts a recorded time from microseconds to seconds.
pub(crate) fn micros_to_secs(micros: i64) -> f64 {
    micros as f64 / 1e6
}

/// Returns the number by which explanations and checkers cite an operation, which is the history index of its completion.
/// An operation without a known completion keeps the index of its invocation.
fn operation_number(history: &History, invocation: usize) -> usize {
    history
        .get(invocation)
        .and_then(|entry| history.completion(entry))
        .map_or(invocation, |completion| completion.index)
}

fn text_line(table: &MessageTable, row: &MessageRow, history: &History) -> String {
    let [src, dest] = table.ends(row);
    let alias = if row.is_relayed() {
        format!(" as {}", table.endpoints[row.named_src])
    } else {
        String::new()
    };
    let delay_or_fate = match row.received_us {
        Some(at) => format!("{:>9.3} ms", (at - row.sent_us) as f64 / 1000.0),
        None => format!("{:>12}", delivery_status(row)),
    };
    let duplicate_note = if row.is_duplicated { " twice" } else { "" };
    let operation = row
        .operation
        .map(|invocation| operation_number(history, invocation))
        .map_or(String::new(), |index| format!(" (operation {index})"));
    format!(
        "{:>7} {:>11.6} s {delay_or_fate}  {src}{alias} → {dest}{duplicate_note}  {}{operation}",
        row.id,
        micros_to_secs(row.sent_us),
        table.body(row)
    )
}

fn log_line(line: &LogLine, is_json: bool) -> String {
    let LogLine {
        at_us, node, text, ..
    } = line;
    if is_json {
        json!({ "node": node, "at_us": at_us, "log": text }).to_string()
    } else {
        format!(
            "{:>7} {:>11.6} s {:>12}  {node}: {text}",
            "",
            micros_to_secs(*at_us),
            "log"
        )
    }
}

fn state_line(state: &NodeState, is_json: bool) -> String {
    let NodeState { at_us, node, state } = state;
    if is_json {
        // The state is already serialized as a JSON object.
        format!(
            "{{\"node\":{},\"at_us\":{at_us},\"state\":{state}}}",
            json!(node)
        )
    } else {
        format!(
            "{:>7} {:>11.6} s {:>12}  {node} says {state}",
            "",
            micros_to_secs(*at_us),
            ""
        )
    }
}

fn json_line(table: &MessageTable, row: &MessageRow, phase: Option<&Phase>) -> String {
    let body = table.body(row);
    let mut line = json!({
        "id": row.id,
        "src": table.endpoints[row.named_src],
        "dest": table.endpoints[row.dest],
        "type": table.kinds[row.kind],
        "sent_us": row.sent_us,
        "received_us": row.received_us,
        "fate": delivery_status(row),
        "duplicated": row.is_duplicated,
        "operation": row.operation,
        // A very long body is truncated when it is recorded. A truncated body is not valid JSON, so it is included as a
        // string.
        "body": serde_json::from_str(body).unwrap_or_else(|_| json!(body)),
    });
    if row.is_relayed() {
        line["writer"] = json!(table.endpoints[row.src]);
    }
    if let Some(phase) = phase {
        line["phase"] = json!(phase.name);
    }
    line.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A recording of two messages. The first line is a header. Each later line is an event, and starts with a time in
    /// microseconds and a message ID. Message 1 is sent and received. Message 2 is sent, and a partition drops it.
    const LOG: &str = r#"{"origin":0}
[1204,1,"c3","n1",12,{"type":"read","msg_id":1}]
[1311,1]
[2000000,2,"n1","n10",null,{"type":"gossip","value":7}]
[2000000,2,"partitioned"]
"#;

    #[test]
    fn line_shows_times_endpoints_body_and_operation() {
        let table = MessageTable::read(LOG.as_bytes()).unwrap();
        assert_eq!(
            text_line(&table, &table.rows[0], &History::default()),
            "      1    0.001204 s     0.107 ms  c3 → n1  {\"type\":\"read\",\"msg_id\":1} (operation 12)"
        );
        let line = text_line(&table, &table.rows[1], &History::default());
        assert!(line.contains(" partitioned  n1 → n10  "), "{line}");
        let json = json_line(&table, &table.rows[1], None);
        assert!(
            json.contains("\"body\":{\"type\":\"gossip\",\"value\":7}"),
            "{json}"
        );
    }
}
