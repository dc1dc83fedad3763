//! `eddy messages`: the messages of a past run, filtered.

use std::iter;
use std::path::{Path, PathBuf};

use anyhow::Result;
use clap::Args;
use serde_json::json;

use eddy_bench::stderr::say;
use eddy_bench::terminal::print_lines;
use eddy_bench::trace::NodeState;

use super::console::stale_link;
use super::usage;
use crate::net::Fate;
use crate::report::{MESSAGES_FILE, MessageRow, MessageTable, read_states, read_table};

#[derive(Args)]
pub(super) struct MessagesOptions {
    /// The directory of the run, or its messages.jsonl
    #[arg(value_name = "DIR", default_value = "store/latest")]
    run: PathBuf,

    /// Only messages from or to this node, service or client
    #[arg(short, long, value_name = "NAME")]
    node: Vec<String>,

    /// Only messages of this type, such as read_ok
    #[arg(short = 't', long = "type", value_name = "TYPE")]
    kind: Vec<String>,

    /// Only messages with this fate: received, partitioned, lost, duplicated, receiver-down, or
    /// unknown
    #[arg(short, long, value_name = "FATE")]
    fate: Vec<String>,

    /// Only the requests and replies of the operation with this history index
    #[arg(short, long, value_name = "INDEX")]
    operation: Option<usize>,

    /// Only messages whose body contains this text
    #[arg(long, value_name = "TEXT")]
    text: Option<String>,

    /// Only messages that were sent at this time or later, in seconds
    #[arg(long, value_name = "SECONDS")]
    from: Option<f64>,

    /// Only messages that were sent before this time, in seconds
    #[arg(long, value_name = "SECONDS")]
    to: Option<f64>,

    /// Print at most this many messages
    #[arg(long, value_name = "N")]
    limit: Option<usize>,

    /// Also print the states that nodes reported, in time order
    #[arg(long)]
    states: bool,

    /// Print each message as a line of JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn run(options: &MessagesOptions) -> Result<u8> {
    let path = match options.run.is_dir() {
        true => options.run.join(MESSAGES_FILE),
        false => options.run.clone(),
    };
    if !path.is_file() {
        return Err(usage(format_args!(
            "there is no {}: expected the directory of a run of Eddy, such as store/latest; `eddy list` \
             shows the runs",
            path.display()
        )));
    }
    if let Some(warning) = stale_link(&options.run) {
        say(format_args!("warning: {warning}"));
    }
    let table = read_table(&path)?;
    if table.is_truncated() {
        let path = path.display();
        say(format_args!(
            "warning: {path} is truncated, so later messages are missing"
        ));
    }
    let mut rows = (table.rows.iter())
        .filter(|row| options.accepts(&table, row))
        .take(options.limit.unwrap_or(usize::MAX))
        .peekable();
    let mut states = options.read_states(&path)?.into_iter().peekable();
    print_lines(iter::from_fn(|| {
        let is_due = |state: &NodeState| match rows.peek() {
            Some(row) => state.at_us <= row.sent_us,
            None => options.limit.is_none(),
        };
        if let Some(state) = states.next_if(is_due) {
            return Some(state_line(&state, options.json));
        }
        let line = if options.json { json_line } else { text_line };
        rows.next().map(|row| line(&table, row))
    }));
    Ok(0)
}

impl MessagesOptions {
    /// Returns what the chosen nodes said in the chosen time, if it is to be printed.
    fn read_states(&self, messages: &Path) -> Result<Vec<NodeState>> {
        let mut states = match messages.parent() {
            Some(directory) if self.states => read_states(directory)?,
            _ => Vec::new(),
        };
        states.retain(|state| {
            let is_chosen = self.node.is_empty() || self.node.contains(&state.node);
            is_chosen && self.is_in_time(state.at_us)
        });
        Ok(states)
    }

    fn accepts(&self, table: &MessageTable, row: &MessageRow) -> bool {
        let any = |wanted: &[String], found: &[&str]| {
            wanted.is_empty() || wanted.iter().any(|name| found.contains(&name.as_str()))
        };
        let ends = table.ends(row);
        let mut fates = vec![fate(row)];
        if row.is_duplicated {
            fates.push(Fate::Duplicated.name());
        }
        let text = self.text.as_deref().unwrap_or_default();
        any(&self.node, &ends)
            && any(&self.kind, &[&table.kinds[row.kind]])
            && any(&self.fate, &fates)
            && (self.operation.is_none() || self.operation == row.operation)
            && self.is_in_time(row.sent_us)
            && table.body(row).contains(text)
    }

    /// Returns whether something happened in the chosen time.
    fn is_in_time(&self, at_us: i64) -> bool {
        let at = seconds(at_us);
        self.from.is_none_or(|from| at >= from) && self.to.is_none_or(|to| at < to)
    }
}

fn fate(row: &MessageRow) -> &'static str {
    row.fate.map_or("unknown", Fate::name)
}

fn seconds(micros: i64) -> f64 {
    micros as f64 / 1e6
}

fn text_line(table: &MessageTable, row: &MessageRow) -> String {
    let [src, dest] = table.ends(row);
    let took = match row.received_us {
        Some(at) => format!("{:>9.3} ms", (at - row.sent_us) as f64 / 1000.0),
        None => format!("{:>12}", fate(row)),
    };
    let copies = if row.is_duplicated { " twice" } else { "" };
    let operation = row
        .operation
        .map_or(String::new(), |index| format!(" (operation {index})"));
    format!(
        "{:>7} {:>11.6} s {took}  {src} → {dest}{copies}  {}{operation}",
        row.id,
        seconds(row.sent_us),
        table.body(row)
    )
}

fn state_line(state: &NodeState, is_json: bool) -> String {
    let NodeState { at_us, node, state } = state;
    match is_json {
        // What a node says is a JSON object.
        true => format!(
            "{{\"node\":{},\"at_us\":{at_us},\"state\":{state}}}",
            json!(node)
        ),
        false => format!(
            "{:>7} {:>11.6} s {:>12}  {node} says {state}",
            "",
            seconds(*at_us),
            ""
        ),
    }
}

fn json_line(table: &MessageTable, row: &MessageRow) -> String {
    let body = table.body(row);
    let line = json!({
        "id": row.id,
        "src": table.endpoints[row.src],
        "dest": table.endpoints[row.dest],
        "type": table.kinds[row.kind],
        "sent_us": row.sent_us,
        "received_us": row.received_us,
        "fate": fate(row),
        "duplicated": row.is_duplicated,
        "operation": row.operation,
        // A body that was shortened is no longer JSON.
    "body": serde_json::from_str(body).unwrap_or_else(|_| json!(body)),
    });
    line.to_string()
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    const LOG: &str = r#"{"origin":0}
[1204,1,"c3","n1",12,{"type":"read","msg_id":1}]
[1311,1]
[2000000,2,"n1","n10",null,{"type":"gossip","value":7}]
[2000000,2,"partitioned"]
"#;

    #[derive(Parser)]
    struct CommandLine {
        #[command(flatten)]
        options: MessagesOptions,
    }

    fn ids(arguments: &str) -> Vec<u64> {
        let arguments = format!("messages run {arguments}");
        let options = CommandLine::parse_from(arguments.split_whitespace()).options;
        let table = MessageTable::read(LOG.as_bytes()).unwrap();
        let matching = table.rows.iter().filter(|row| options.accepts(&table, row));
        matching.map(|row| row.id).collect()
    }

    #[test]
    fn messages_that_match_all_filters_are_printed() {
        assert_eq!(ids(""), [1, 2]);
        assert_eq!(ids("--node n10 --node c3"), [1, 2]);
        assert_eq!(ids("--node n10 --type read"), [0; 0]);
        assert_eq!(ids("--fate partitioned"), [2]);
        assert_eq!(ids("--operation 12"), [1]);
        assert_eq!(ids("--text value\":7"), [2]);
        assert_eq!(ids("--from 0.5 --to 2"), [0; 0]);
        assert_eq!(ids("--from 0.5 --to 2.1"), [2]);
    }

    #[test]
    fn line_shows_times_ends_body_and_operation() {
        let table = MessageTable::read(LOG.as_bytes()).unwrap();
        assert_eq!(
            text_line(&table, &table.rows[0]),
            "      1    0.001204 s     0.107 ms  c3 → n1  {\"type\":\"read\",\"msg_id\":1} (operation 12)"
        );
        let line = text_line(&table, &table.rows[1]);
        assert!(line.contains(" partitioned  n1 → n10  "), "{line}");
        let json = json_line(&table, &table.rows[1]);
        assert!(
            json.contains("\"body\":{\"type\":\"gossip\",\"value\":7}"),
            "{json}"
        );
    }
}
