//! `eddy messages`: prints and filters the messages and node log lines of a stored run.

use std::collections::BTreeSet;
use std::iter;
use std::path::{Path, PathBuf};

use anyhow::Result;
use clap::Args;
use eddy_harness::cluster::trace::{LogLine, MessageRow, MessageTable, RecoveryRecord, StateLog};
use eddy_harness::run::store::{MESSAGES_FILE, RunDirectory};
use eddy_harness::tools::stderr::eprint_line;
use eddy_harness::tools::terminal::print_lines;
use eddy_harness::tools::text::shortened;

use super::console::stale_link_warning;
use super::run_argument::{self, DEFAULT_STORE};
use super::usage_error;
use crate::history::History;
use crate::net::Fate;
use crate::stored::{read_message_log, read_messages};
use crate::table::LINE_WIDTH;
use crate::views::messages::{Entry, delivery_status, micros_to_secs};

#[derive(Args, Clone)]
pub(super) struct MessagesOptions {
    /// The directory of the run, its messages.jsonl, or a test such as 3d for its latest run
    #[arg(value_name = "RUN", default_value = "store/latest")]
    run: PathBuf,

    /// Only the messages and log lines of this node, service or client
    #[arg(short, long, value_name = "NAME")]
    node: Vec<String>,

    /// Only messages of this type, such as read_ok
    #[arg(short = 't', long = "type", value_name = "TYPE")]
    kind: Vec<String>,

    /// Only messages with this delivery outcome: received, partitioned, lost, duplicated, receiver-down, or unknown
    #[arg(short, long, value_name = "FATE")]
    fate: Vec<String>,

    /// Only the requests and replies of one operation. INDEX is the history index of its invocation or completion
    #[arg(short, long, value_name = "INDEX")]
    operation: Option<usize>,

    /// Only messages and log lines that contain this text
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

    /// Also print the nodes' log lines. This is the default unless --type, --fate, --operation or --json is given
    #[arg(long, conflicts_with = "no_logs")]
    logs: bool,

    /// Leave out the nodes' log lines
    #[arg(long)]
    no_logs: bool,

    /// Also print the states that nodes reported, in time order
    #[arg(long)]
    states: bool,

    /// Print each message as a line of JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn run(options: &MessagesOptions) -> Result<u8> {
    let path = &*run_argument::resolve(&options.run, DEFAULT_STORE.as_ref())?;
    let directory = if path.is_file() {
        path.parent().unwrap_or(Path::new(""))
    } else {
        path
    };
    // A run that aborted early has no history, and a `messages.jsonl` may have been copied without it.
    let history = RunDirectory::open(directory).history().unwrap_or_default();
    let table = read_table(path, &history)?;
    let recovery = RunDirectory::open(directory).recovery()?;
    let table = table.continued(&recovery.messages[..])?;
    // `store/latest` is normally a symbolic link. Warn if it is a real directory, which may hold an older run.
    if let Some(warning) = stale_link_warning(&options.run) {
        eprint_line(format_args!("warning: {warning}"));
    }
    let later_gap = || "the log of messages is truncated, so later messages are missing".to_owned();
    if let Some(gap) = table
        .gap()
        .or_else(|| recovery.is_truncated.then(later_gap))
    {
        eprint_line(format_args!("warning: {}: {gap}", path.display()));
    }
    let options = &MessagesOptions {
        operation: options
            .operation
            .map(|index| invocation_index(&history, index)),
        ..options.clone()
    };
    let log = options.read_log_lines(directory, &recovery)?;
    let states = options.read_states(directory)?;
    for warning in options.unmatched_filter_warnings(&table) {
        eprint_line(format_args!("warning: {warning}"));
    }
    let entries = options.entries(&table, &log, &states);
    print_lines(entries.map(|entry| entry.to_line(&table, &recovery, &history, options.json)));
    Ok(0)
}

/// Reads the messages at `path`, which is a message log or the directory of a run.
fn read_table(path: &Path, history: &History) -> Result<MessageTable> {
    if path.is_file() {
        return read_message_log(path);
    }
    let Some(table) = read_messages(path, history)? else {
        return Err(usage_error(format_args!(
            "there is no {}: expected the directory of a run, such as store/latest; `eddy list` shows the runs",
            path.join(MESSAGES_FILE).display()
        )));
    };
    Ok(table)
}

/// Returns the history index of an operation's invocation. `index` may be the index of either the invocation or the
/// completion. The message log identifies an operation by its invocation, but a user may copy a completion's index from
/// an anomaly report.
fn invocation_index(history: &History, index: usize) -> usize {
    let invocation = history
        .get(index)
        .and_then(|entry| history.invocation(entry));
    invocation.map_or(index, |invocation| invocation.index)
}

impl MessagesOptions {
    /// Returns the selected messages, log lines and states, merged in time order.
    fn entries<'a>(
        &'a self,
        table: &'a MessageTable,
        log: &'a [LogLine],
        states: &'a StateLog,
    ) -> impl Iterator<Item = Entry<'a>> {
        let mut rows = table
            .rows
            .iter()
            .filter(|row| self.matches_filters(table, row))
            .peekable();
        let mut log = log.iter().peekable();
        let mut states = states
            .states()
            .filter(|state| self.matches_node_and_time(&state.node, state.at_us))
            .peekable();
        let mut messages_left = self.limit.unwrap_or(usize::MAX);
        iter::from_fn(move || {
            if messages_left == 0 {
                return None;
            }
            let row = rows.peek();
            // `next_message` is the ID of the first message that was sent after the line was logged. Print the line
            // before that message.
            let line = log
                .peek()
                .filter(|line| row.is_none_or(|row| line.next_message <= row.id));
            let next_us = line.map(|line| line.at_us).or(row.map(|row| row.sent_us));
            if let Some(state) = states.next_if(|state| next_us.is_none_or(|at| state.at_us <= at))
            {
                Some(Entry::State(state))
            } else if line.is_some() {
                log.next().map(Entry::Log)
            } else {
                messages_left -= 1;
                rows.next().map(Entry::Message)
            }
        })
    }

    /// Returns warnings about filters that match nothing. Each `--node`, `--type` or `--fate` value that matches no
    /// message gets its own warning, since it is probably a typo. If the filters match messages separately but not in
    /// combination, the result is a single warning.
    fn unmatched_filter_warnings(&self, table: &MessageTable) -> Vec<String> {
        let fates: BTreeSet<&str> = table.rows.iter().flat_map(matching_fates).collect();
        let filters = [
            (
                "--node",
                &self.node,
                table.endpoints.iter().map(String::as_str).collect(),
            ),
            (
                "--type",
                &self.kind,
                table.kinds.iter().map(String::as_str).collect(),
            ),
            ("--fate", &self.fate, fates),
        ];
        let mut warnings = Vec::new();
        for (option, filter_values, known_values) in filters {
            let known_list = shortened(
                &Vec::from_iter(known_values.iter().copied()).join(", "),
                LINE_WIDTH,
            );
            let unmatched_values = filter_values
                .iter()
                .filter(|name| !known_values.contains(name.as_str()));
            warnings.extend(unmatched_values.map(|name| {
                format!("no message matches {option} {name}; this run has {known_list}")
            }));
        }
        let is_selected = |row| self.matches_filters(table, row);
        if warnings.is_empty() && !table.rows.iter().any(is_selected) {
            warnings.push("no message matches these options".to_owned());
        }
        warnings
    }

    /// Returns the log lines that match the filters. In text, a line from Eddy marks the start of each later phase.
    fn read_log_lines(&self, directory: &Path, recovery: &RecoveryRecord) -> Result<Vec<LogLine>> {
        // Omit log lines by default with `--json`, because scripts expect only messages. Also omit them when filtering
        // by type, fate or operation, because a log line has none of those.
        let wants_messages_only =
            self.json || !self.kind.is_empty() || !self.fate.is_empty() || self.operation.is_some();
        if self.no_logs || (wants_messages_only && !self.logs) {
            return Ok(Vec::new());
        }
        let mut log = RunDirectory::open(directory).node_log()?;
        if log.is_truncated {
            eprint_line(
                "warning: logs.jsonl is truncated, so later log lines are only in node-logs/",
            );
        } else if self.logs && log.lines.is_empty() {
            eprint_line(
                "warning: this run has no log lines with times; node-logs/ has whatever its nodes wrote to stderr",
            );
        }
        if !self.json {
            log = recovery.mark_phases(log);
        }
        let text = self.text.as_deref().unwrap_or_default();
        log.lines.retain(|line| {
            self.matches_node_and_time(&line.node, line.at_us) && line.text.contains(text)
        });
        Ok(log.lines)
    }

    /// Returns the states that the nodes reported, or no states if `--states` is not set.
    fn read_states(&self, directory: &Path) -> Result<StateLog> {
        if self.states {
            RunDirectory::open(directory).states()
        } else {
            Ok(StateLog::default())
        }
    }

    /// Returns whether a log line or state from `node` at time `at_us` matches the filters.
    fn matches_node_and_time(&self, node: &String, at_us: i64) -> bool {
        (self.node.is_empty() || self.node.contains(node)) && self.is_in_time_range(at_us)
    }

    fn matches_filters(&self, table: &MessageTable, row: &MessageRow) -> bool {
        let matches_any = |filter_values: &[String], message_values: &[&str]| {
            filter_values.is_empty()
                || filter_values
                    .iter()
                    .any(|name| message_values.contains(&name.as_str()))
        };
        let endpoints = table.ends(row);
        let text = self.text.as_deref().unwrap_or_default();
        matches_any(&self.node, &endpoints)
            && matches_any(&self.kind, &[&table.kinds[row.kind]])
            && matches_any(&self.fate, &matching_fates(row))
            && (self.operation.is_none() || self.operation == row.operation)
            && self.is_in_time_range(row.sent_us)
            && table.body(row).contains(text)
    }

    /// Returns whether a time is in the range given by `--from` and `--to`.
    fn is_in_time_range(&self, at_us: i64) -> bool {
        let time_secs = micros_to_secs(at_us);
        self.from.is_none_or(|from| time_secs >= from) && self.to.is_none_or(|to| time_secs < to)
    }
}

/// Returns the `--fate` values that match a message. A message's fate is its delivery outcome, such as `received` or
/// `lost`.
fn matching_fates(row: &MessageRow) -> Vec<&'static str> {
    let mut fates = vec![delivery_status(row)];
    if row.is_duplicated {
        fates.push(Fate::Duplicated.name());
    }
    fates
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    /// A `messages.jsonl` file with two messages. Message 1 is a `read` that belongs to operation 12 and is received.
    /// Message 2 is a `gossip` that is sent at 2 s and dropped by a partition.
    const MESSAGES_JSONL: &str = r#"{"origin":0}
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

    fn matching_ids(arguments: &str) -> Vec<u64> {
        let arguments = format!("messages run {arguments}");
        let options = CommandLine::parse_from(arguments.split_whitespace()).options;
        let table = MessageTable::read(MESSAGES_JSONL.as_bytes()).unwrap();
        let matching_rows = table
            .rows
            .iter()
            .filter(|row| options.matches_filters(&table, row));
        matching_rows.map(|row| row.id).collect()
    }

    #[test]
    fn message_must_match_all_filters() {
        assert_eq!(matching_ids(""), [1, 2]);
        assert_eq!(matching_ids("--node n10 --node c3"), [1, 2]);
        assert_eq!(matching_ids("--node n10 --type read"), [0; 0]);
        assert_eq!(matching_ids("--fate partitioned"), [2]);
        assert_eq!(matching_ids("--operation 12"), [1]);
        assert_eq!(matching_ids("--text value\":7"), [2]);
        assert_eq!(matching_ids("--from 0.5 --to 2"), [0; 0]);
        assert_eq!(matching_ids("--from 0.5 --to 2.1"), [2]);
    }

    #[test]
    fn unmatched_filter_is_reported_with_the_known_values() {
        let arguments = "messages --node n1 --type gosip --fate partitioned";
        let options = CommandLine::parse_from(arguments.split(' ')).options;
        let table = MessageTable::read(MESSAGES_JSONL.as_bytes()).unwrap();
        assert_eq!(
            options.unmatched_filter_warnings(&table),
            ["no message matches --type gosip; this run has gossip, read"]
        );
    }

    #[test]
    fn log_line_is_printed_before_the_next_message() {
        let table = MessageTable::read(MESSAGES_JSONL.as_bytes()).unwrap();
        let log =
            [(1204, 2, "reading"), (2_000_000, 3, "sent")].map(|(at_us, next_message, text)| {
                LogLine {
                    at_us,
                    next_message,
                    node: "n1".to_owned(),
                    text: text.to_owned(),
                }
            });
        let printed_entries = |arguments: &str| -> Vec<String> {
            let options = CommandLine::parse_from(arguments.split(' ')).options;
            let states = StateLog::default();
            let entries = options
                .entries(&table, &log, &states)
                .map(|entry| match entry {
                    Entry::Message(row) => row.id.to_string(),
                    Entry::Log(line) => line.text.clone(),
                    Entry::State(state) => state.state.clone(),
                });
            entries.collect()
        };
        assert_eq!(printed_entries("messages"), ["1", "reading", "2", "sent"]);
        assert_eq!(printed_entries("messages --limit 1"), ["1"]);
    }
}
