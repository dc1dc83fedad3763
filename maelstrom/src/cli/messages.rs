//! `eddy messages`: prints and filters the messages and node log lines of a stored run.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{BufReader, Cursor};
use std::iter;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use clap::Args;
use eddy_harness::cluster::trace::{
    LogLine, MessageRow, MessageSelection, MessageTable, RecoveryRecord, StateLog,
};
use eddy_harness::run::store::{MESSAGES_FILE, RunDirectory};
use eddy_harness::tools::stderr::eprint_line;
use eddy_harness::tools::terminal::print_lines;
use eddy_harness::tools::text::shortened;

use super::console::stale_link_warning;
use super::run_argument::{self, DEFAULT_STORE};
use super::usage_error;
use crate::history::History;
use crate::net::Fate;
use crate::table::LINE_WIDTH;
use crate::views::messages::{Entry, delivery_status, micros_to_secs};
use eddy_harness::analysis::run::read_messages;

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
    let run = RunDirectory::open(directory);
    let log_path = if path.is_file() {
        path.to_owned()
    } else {
        run.file(MESSAGES_FILE)
    };
    // A run that aborted early has no history, and a `messages.jsonl` may have been copied without it.
    let history_of = |indices| run.history_of_operations(&indices).unwrap_or_default();
    // Maelstrom's journal can be read only as a whole, and only with the whole history.
    let whole_history = (!log_path.is_file()).then(|| run.history().unwrap_or_default());
    let options = &MessagesOptions {
        operation: options.operation.map(|index| match &whole_history {
            Some(history) => invocation_index(history, index),
            None => invocation_index(&history_of([index].into()), index),
        }),
        ..options.clone()
    };
    let recovery = run.recovery()?;
    let (table, fates) = match &whole_history {
        Some(history) => (read_journal(&run, history)?, BTreeSet::new()),
        None => options.read_selection(&log_path, &recovery)?,
    };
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
    let rows = Vec::from_iter(options.printed_rows(&table));
    let history = whole_history
        .unwrap_or_else(|| history_of(rows.iter().filter_map(|row| row.operation).collect()));
    // The output ends with the last message if there are as many as the limit allows.
    let is_limit_reached = options.limit == Some(rows.len());
    let last_id = is_limit_reached.then(|| rows.last().map_or(0, |row| row.id));
    let log = options.read_log_lines(&run, &recovery, last_id)?;
    let end_us = if is_limit_reached {
        let line_times = log.iter().map(|line| line.at_us);
        let times = rows.iter().map(|row| row.sent_us).chain(line_times);
        times.max().unwrap_or(i64::MIN)
    } else {
        i64::MAX
    };
    let states = options.read_states(&run, end_us)?;
    for warning in options.unmatched_filter_warnings(&table, fates) {
        eprint_line(format_args!("warning: {warning}"));
    }
    let entries = options.entries(&table, &log, &states);
    print_lines(entries.map(|entry| entry.to_line(&table, &recovery, &history, options.json)));
    Ok(0)
}

/// Reads the messages of a run that has no message log.
fn read_journal(run: &RunDirectory, history: &History) -> Result<MessageTable> {
    read_messages(run.path(), history)?.ok_or_else(|| {
        run_argument::deleted_file_error(run, MESSAGES_FILE).unwrap_or_else(|| {
            usage_error(format_args!(
                "there is no {}: expected the directory of a run, such as store/latest; `eddy list` shows the runs",
                run.file(MESSAGES_FILE).display()
            ))
        })
    })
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
    /// Reads the messages to print from a log and its continuation. Also returns the fates of the messages that the table
    /// lacks.
    fn read_selection(
        &self,
        log: &Path,
        recovery: &RecoveryRecord,
    ) -> Result<(MessageTable, BTreeSet<&'static str>)> {
        let mut fates = BTreeSet::new();
        let mut selection = MessageSelection {
            matches: |table: &MessageTable, row: &MessageRow| {
                fates.extend(matching_fates(row));
                self.matches_filters(table, row)
            },
            // The warning about filters that match nothing needs one message.
            limit: self.limit.unwrap_or(usize::MAX).max(1),
            operation: self.operation,
        };
        let table = File::open(log)
            .map_err(Into::into)
            .and_then(|file| {
                MessageTable::default()
                    .continued_with_selection(BufReader::new(file), &mut selection)
            })
            .with_context(|| log.display().to_string())?
            .continued_with_selection(Cursor::new(&recovery.messages), &mut selection)?;
        Ok((table, fates))
    }

    fn printed_rows<'a>(&'a self, table: &'a MessageTable) -> impl Iterator<Item = &'a MessageRow> {
        table
            .rows
            .iter()
            .filter(|row| self.matches_filters(table, row))
            .take(self.limit.unwrap_or(usize::MAX))
    }

    /// Returns the selected messages, log lines and states, merged in time order.
    fn entries<'a>(
        &'a self,
        table: &'a MessageTable,
        log: &'a [LogLine],
        states: &'a StateLog,
    ) -> impl Iterator<Item = Entry<'a>> {
        let mut rows = self.printed_rows(table).peekable();
        let mut log = log.iter().peekable();
        let mut states = states.states().peekable();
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
    /// `fates` has those of the messages that `table` lacks.
    fn unmatched_filter_warnings(
        &self,
        table: &MessageTable,
        mut fates: BTreeSet<&'static str>,
    ) -> Vec<String> {
        fates.extend(table.rows.iter().flat_map(matching_fates));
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
    /// `last_id` is the ID of the message with which the output ends, if it ends with a message.
    fn read_log_lines(
        &self,
        run: &RunDirectory,
        recovery: &RecoveryRecord,
        last_id: Option<u64>,
    ) -> Result<Vec<LogLine>> {
        // Omit log lines by default with `--json`, because scripts expect only messages. Also omit them when filtering
        // by type, fate or operation, because a log line has none of those.
        let wants_messages_only =
            self.json || !self.kind.is_empty() || !self.fate.is_empty() || self.operation.is_some();
        if self.no_logs || (wants_messages_only && !self.logs) {
            return Ok(Vec::new());
        }
        let text = self.text.as_deref().unwrap_or_default();
        let is_printed = |line: &LogLine| {
            last_id.is_none_or(|id| line.next_message <= id)
                && self.matches_node_and_time(&line.node, line.at_us)
                && line.text.contains(text)
        };
        let mut has_lines = false;
        let mut log = run.selected_log_lines(|line| {
            has_lines = true;
            is_printed(line)
        })?;
        if log.is_truncated {
            eprint_line(
                "warning: logs.jsonl is truncated, so later log lines are only in node-logs/",
            );
        } else if self.logs && !has_lines {
            eprint_line(
                "warning: this run has no log lines with times; node-logs/ has whatever its nodes wrote to stderr",
            );
        }
        if !self.json {
            log = recovery.mark_phases(log);
        }
        log.lines.retain(is_printed);
        Ok(log.lines)
    }

    /// Returns the states up to `end_us` that match the filters, or no states if `--states` is not set.
    fn read_states(&self, run: &RunDirectory, end_us: i64) -> Result<StateLog> {
        if self.states {
            run.selected_states(end_us, |node, at_us| {
                self.matches_node_and_time(node, at_us)
            })
        } else {
            Ok(StateLog::default())
        }
    }

    /// Returns whether a log line or state from `node` at time `at_us` matches the filters.
    fn matches_node_and_time(&self, node: &str, at_us: i64) -> bool {
        (self.node.is_empty() || self.node.iter().any(|name| name == node))
            && self.is_in_time_range(at_us)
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
            options.unmatched_filter_warnings(&table, BTreeSet::new()),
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
