//! Reads the log of a Maelstrom run, and extracts the run's options, its warnings and the reason for any failure.
//!
//! Maelstrom stores the options in a binary file, but also prints them at the start of `jepsen.log`. In the log, the
//! line `Running test:` is followed by a map of the options. Each entry of the map starts on a new line. This module
//! skips entries whose values are not valid EDN.

mod failure;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader, Read, Seek, SeekFrom};
use std::iter;
use std::path::Path;
use std::time::Duration;

use self::failure::strip_class_name;
use super::{MAELSTROM_LOG_FILE, RunDirectory, RunRecord};
use crate::edn::{self, Value};
use crate::service;
use crate::text::{counted, cut_off};
use crate::warning::{Warning, WarningKind};

pub use failure::MaelstromFailure;
pub(super) use failure::exceptions;

/// When Eddy launches Maelstrom, Maelstrom saves its runs here. The path is relative to Eddy's *store*, the directory
/// that holds Eddy's own runs. Both directories have the same layout.
pub const MAELSTROM_STORE: &str = "upstream/store";

/// The number of bytes to search at each end of a log. The options are at the start, and any failure is at the end. The
/// middle of the log only lists operations.
const EXCERPT_BYTES: u64 = 256 * 1024;

/// A Maelstrom run is assumed to be in progress until its log has been idle for this long. (Eddy holds a file lock
/// while a run is in progress, but Maelstrom does not.) The limit is generous, because even a healthy run has silent
/// periods. For example, Maelstrom waits 10 s before the final reads, and is silent while it checks the history.
const MAX_LOG_IDLE_TIME: Duration = Duration::from_secs(60);

/// An error from the log is truncated to this many characters when it is quoted in a warning. Errors can be long,
/// because they include the node's whole invalid message.
const MAX_ERROR_CHARS: usize = 160;

/// The beginnings of the log lines that follow a quotation of a node's output.
const QUOTE_ENDS: [&str; 3] = [
    "Did you mean to encode",
    "This is malformed because",
    "\tat ",
];

/// Maelstrom logs this before it kills a node and removes it from the network.
const TEARDOWN_LINE: &str = "maelstrom.db: Tearing down";

/// Jepsen logs this once every node has answered `init`.
const STARTED_LINE: &str = "Relative time begins now";

/// The most lines that are read from a quotation of a node's output. Maelstrom prints a message with one line per field.
const MAX_QUOTED_LINES: usize = 20;

/// The names of the workload-specific options.
const WORKLOAD_OPTIONS: [&str; 4] = [
    "topology",
    "key-count",
    "max-txn-length",
    "max-writes-per-key",
];

/// Reconstructs a `RunRecord` (the parameters of a run) from the run's log. Returns `None` if the file cannot be read
/// or is not a Maelstrom log.
pub(super) fn read_record(log: &Path) -> Option<RunRecord> {
    let text = read_excerpt(log, SeekFrom::Start(0))?;
    let (_, test_options) = text.split_once("Running test:\n")?;
    let test_options = Options::read(test_options);
    let workload = test_options
        .text("workload")
        .or_else(|| test_options.text("name"))?;
    let string_list = |name: &str| {
        Some(
            test_options
                .0
                .get(name)?
                .as_seq()?
                .iter()
                .map(to_argument)
                .collect(),
        )
    };
    let arguments: Vec<String> = string_list("args").unwrap_or_default();
    let nodes: Vec<String> = string_list("nodes").unwrap_or_default();
    let latency = test_options.0.get("latency");
    let latency_dist = latency.and_then(|latency| Some(to_argument(latency.get("dist")?)));
    let latency_ms = latency.and_then(|latency| latency.get("mean")?.as_number());
    let faults = parse_faults(&string_list("argv").unwrap_or_default());
    let interval = test_options.number("nemesis-interval");
    let models: Option<Vec<String>> = string_list("consistency-models");
    let workload_options = WORKLOAD_OPTIONS
        .into_iter()
        .filter_map(|name| Some((name.to_owned(), test_options.text(name)?)));
    let models = models.map(|models| ("consistency-models".to_owned(), models.join(" , ")));
    let mut record = RunRecord {
        started: test_options.text("start-time").unwrap_or_default(),
        command: parse_command(&text),
        program: test_options
            .text("bin")
            .into_iter()
            .chain(arguments)
            .collect(),
        concurrency: test_options
            .number("concurrency")
            .unwrap_or(nodes.len() as f64) as usize,
        nodes,
        rate: test_options.number("rate").unwrap_or_default(),
        time_limit_s: test_options.number("time-limit").unwrap_or_default(),
        latency_ms: latency_ms.unwrap_or_default(),
        latency_dist,
        fault_interval_s: interval.filter(|_| !faults.is_empty()),
        faults,
        availability: test_options.text("availability"),
        options: workload_options.chain(models).collect(),
        workload,
        ..RunRecord::default()
    };
    record.description = describe(&record);
    Some(record)
}

impl RunDirectory {
    /// If Maelstrom aborted this run or could not check it, returns the reason. Always returns `None` for an Eddy run.
    pub fn maelstrom_failure(&self) -> Option<MaelstromFailure> {
        if !self.is_maelstrom_run() {
            return None;
        }
        if let Some(results) = self.results_edn() {
            return MaelstromFailure::of_results(&results);
        }
        let read_tail = |file: &Path| read_excerpt(file, SeekFrom::End(-(EXCERPT_BYTES as i64)));
        let log = read_tail(&self.file(MAELSTROM_LOG_FILE))?;
        let (_, trace) = log.rsplit_once("jepsen.core: Test crashed!")?;
        MaelstromFailure::of_crashed_test(trace, |node| {
            read_tail(&self.file(&format!("node-logs/{node}.log")))
        })
    }
}

/// Returns a warning for each node that printed an invalid line. Maelstrom stops reading a node's stdout after such a
/// line, and so ignores all of the node's later messages.
pub(super) fn warnings(log: &Path) -> Vec<Warning> {
    let lines = File::open(log)
        .into_iter()
        .flat_map(|file| BufReader::new(file).split(b'\n').map_while(Result::ok));
    let nodes = read_record(log).unwrap_or_default().nodes;
    warnings_from_lines(
        lines.map(|line| String::from_utf8_lossy(&line).into_owned()),
        &nodes,
    )
}

/// Returns the destination that an error calls invalid, if it is one of `nodes` or a service. Maelstrom starts those
/// side by side, and registers each only as it starts.
fn unregistered_destination<'a>(error: &'a str, nodes: &[String]) -> Option<&'a str> {
    let (_, rest) = error.strip_prefix("Invalid dest")?.split_once(":dest \"")?;
    let (dest, _) = rest.split_once('"')?;
    (nodes.iter().any(|node| node == dest) || service::NAMES.contains(&dest)).then_some(dest)
}

fn warnings_from_lines(lines: impl Iterator<Item = String>, nodes: &[String]) -> Vec<Warning> {
    let mut is_starting = true;
    let mut warnings: Vec<Warning> = Vec::new();
    let mut previous_line = String::new();
    // The teardown itself causes errors: a killed node leaves half a line, and its peers still send it messages.
    let mut lines = lines
        .take_while(|line| !line.contains(TEARDOWN_LINE))
        .peekable();
    while let Some(line) = lines.next() {
        is_starting &= !line.contains(STARTED_LINE);
        // Maelstrom logs an error on two lines. The first line is like `[n1 stdout] maelstrom.process: Error!`, and the
        // second line holds the exception.
        let error_header = previous_line
            .split_once(" stdout]")
            .filter(|(_, rest)| rest.contains("Error!"));
        let node = error_header.and_then(|(before, _)| Some(before.rsplit_once('[')?.1));
        if let Some(node) = node
            && warnings
                .iter()
                .all(|warning| warning.node.as_deref() != Some(node))
        {
            let error = strip_class_name(&line).trim_start_matches("Assert failed: ");
            let late_endpoint = unregistered_destination(error, nodes).filter(|_| is_starting);
            let kind = match error {
                _ if late_endpoint.is_some() => WarningKind::LostStartRace,
                _ if error.starts_with("Invalid source") => WarningKind::UnknownSource,
                // The destination passed Maelstrom's validation, and then disappeared. Only a client can do that.
                _ if error.starts_with("No such node in network") => WarningKind::ReplyToGoneClient,
                _ if !error.starts_with("Invalid dest") => WarningKind::MalformedLine,
                _ if error.contains("\"init_ok\"") => WarningKind::RepeatedInitOk,
                _ if error.contains(":dest \"c") => WarningKind::ReplyToGoneClient,
                _ => WarningKind::UnknownDestination,
            };
            let mut first = match late_endpoint {
                Some(dest) => format!(
                    "{node} wrote to {dest} before Maelstrom had started it, so Maelstrom ignored {node} from then on. \
                     A node is safe once it has received a request after init."
                ),
                None => format!(
                    "Maelstrom ignored all output of {node} after this error: {}",
                    cut_off(error, MAX_ERROR_CHARS)
                ),
            };
            // After a colon, the next lines quote the node's output, up to Maelstrom's advice or the stack trace.
            if error.ends_with(':') {
                let is_quoted = |line: &String| QUOTE_ENDS.iter().all(|end| !line.starts_with(end));
                let quoted_lines: Vec<String> = iter::from_fn(|| lines.next_if(is_quoted))
                    .take(MAX_QUOTED_LINES)
                    .map(|line| line.trim().to_owned())
                    .collect();
                let quote = cut_off(quoted_lines.join(" ").trim(), MAX_ERROR_CHARS);
                first += &format!(" `{quote}`");
            }
            warnings.push(Warning {
                kind,
                node: Some(node.to_owned()),
                count: 1,
                first,
            });
        }
        previous_line = line;
    }
    warnings
}

/// Returns whether Maelstrom has recently written to this log.
pub(super) fn is_being_written(log: &Path) -> bool {
    let modified = log.metadata().and_then(|log| log.modified());
    // A modification time in the future comes from another machine's clock. Treat it as recent.
    modified.is_ok_and(|at| at.elapsed().unwrap_or_default() < MAX_LOG_IDLE_TIME)
}

/// Reads up to `EXCERPT_BYTES` of a log, starting at the position `start`. If the log is too short to have that
/// position, reads from the beginning.
fn read_excerpt(log: &Path, start: SeekFrom) -> Option<String> {
    let mut file = File::open(log).ok()?;
    if file.seek(start).is_err() {
        file.rewind().ok()?;
    }
    let mut bytes = Vec::new();
    file.take(EXCERPT_BYTES).read_to_end(&mut bytes).ok()?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}

/// The options that could be parsed from the log, by name.
struct Options(BTreeMap<String, Value>);

impl Options {
    fn read(text: &str) -> Options {
        let is_map_line = |line: &&str| line.starts_with(['{', ' ']);
        let lines: Vec<&str> = text.lines().take_while(is_map_line).collect();
        let text = lines.join("\n");
        let text = text.strip_prefix('{').unwrap_or(&text);
        let text = text.strip_suffix('}').unwrap_or(text);
        // Each entry is indented by one space. If an entry spans several lines, the later lines are indented further.
        let entries = text.split("\n :").filter_map(|entry| {
            let entry = entry.trim_start_matches([' ', ':']);
            let (name, value) = entry.split_once([' ', '\n'])?;
            Some((name.to_owned(), edn::parse(value).ok()?))
        });
        Options(entries.collect())
    }

    fn number(&self, name: &str) -> Option<f64> {
        self.0.get(name)?.as_number()
    }

    /// Returns an option's value as text. If the value is a Java object, such as a timestamp, Clojure prints it as a
    /// tagged vector. The vector's last element is the object's string form, so only that element is returned.
    fn text(&self, name: &str) -> Option<String> {
        match self.0.get(name)? {
            Value::Nil => None,
            Value::Tagged(object) => object.1.as_seq()?.last().map(to_argument),
            value => Some(to_argument(value)),
        }
    }
}

/// Formats a value as it would appear on a command line.
fn to_argument(value: &Value) -> String {
    let name = value.as_str().or_else(|| value.as_keyword());
    name.map_or_else(|| value.to_string(), str::to_owned)
}

/// Extracts the fault names from a `--nemesis partition` or `--nemesis=partition` argument.
fn parse_faults(arguments: &[String]) -> Vec<String> {
    let mut words = arguments.iter().enumerate();
    let names = words.find_map(|(index, word)| match word.as_str() {
        "--nemesis" => arguments.get(index + 1).map(String::as_str),
        word => word.strip_prefix("--nemesis="),
    });
    let names = names.unwrap_or_default().split(',').map(str::trim);
    let names = names.filter(|fault| !fault.is_empty());
    names.map(str::to_owned).collect()
}

/// Extracts the command line from the text of a log, in a form that the user can run again.
fn parse_command(text: &str) -> Option<String> {
    let (_, command) = text.split_once("Command line:\n")?;
    let command = command.lines().next()?.trim();
    Some(command.replacen("lein run", "maelstrom", 1))
}

/// Returns a one-line description of the run.
fn describe(record: &RunRecord) -> String {
    format!(
        "Maelstrom: {}, {}, {}, {} op/s for {} s, latency {} ms {}, {}",
        record.workload,
        counted(record.nodes.len(), "node"),
        counted(record.concurrency, "client"),
        record.rate,
        record.time_limit_s,
        record.latency_ms,
        record.latency_dist.as_deref().unwrap_or("constant"),
        record.describe_faults().unwrap_or("no faults".to_owned()),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stray_line_is_quoted() {
        let log = "WARN\t[n0 stdout] maelstrom.process: Error!\n\
                   clojure.lang.ExceptionInfo: Node n0 printed a line to STDOUT which was not well-formed JSON:\n\
                   got a request\nDid you mean to encode this line as JSON?\n\tat slingshot.support\n";
        let warnings = warnings_from_lines(log.lines().map(str::to_owned), &[]);
        assert!(
            warnings[0].first.ends_with("JSON: `got a request`"),
            "{warnings:?}"
        );
    }

    #[test]
    fn races_within_maelstrom_prove_no_bug() {
        let teardown = "INFO\t[jepsen node n0] maelstrom.db: Tearing down n0\n";
        let proves_bug = |earlier_lines: &str, error: &str| {
            let log =
                format!("{earlier_lines}WARN\t[n1 stdout] maelstrom.process: Error!\n{error}\n");
            warnings_from_lines(log.lines().map(str::to_owned), &[])
                .iter()
                .any(|warning| warning.kind.proves_bug())
        };
        for error in [
            "java.lang.AssertionError: Assert failed: Invalid dest for message {:src \"n1\", :dest \"n0\"}",
            "clojure.lang.ExceptionInfo: Node n1 printed a line to STDOUT which was not well-formed JSON:\n{\"sr",
        ] {
            assert!(proves_bug("", error), "{error}");
            assert!(!proves_bug(teardown, error), "{error}");
        }
        let removed =
            |name| format!("clojure.lang.ExceptionInfo: No such node in network: \"{name}\"");
        assert!(!proves_bug(teardown, &removed("n0")));
        assert!(!proves_bug("", &removed("c7")));
    }

    #[test]
    fn message_to_an_endpoint_that_is_still_starting_is_a_lost_race() {
        for (earlier_line, dest, expected) in [
            ("", "n0", WarningKind::LostStartRace),
            ("", "seq-kv", WarningKind::LostStartRace),
            ("", "n7", WarningKind::UnknownDestination),
            (STARTED_LINE, "n0", WarningKind::UnknownDestination),
        ] {
            let error = format!(
                "java.lang.AssertionError: Assert failed: Invalid dest for message {{:dest \"{dest}\"}}"
            );
            let lines = [
                earlier_line,
                "WARN\t[n1 stdout] maelstrom.process: Error!",
                &error,
            ];
            let nodes = ["n0", "n1"].map(str::to_owned);
            let warnings = warnings_from_lines(lines.into_iter().map(str::to_owned), &nodes);
            assert_eq!(warnings[0].kind, expected, "{dest}");
        }
    }

    #[test]
    fn stdout_errors_yield_one_warning_per_node() {
        let error = "2026-01-01 10:00:00,000{GMT}\tWARN\t[n1 stdout] maelstrom.process: Error!\n\
                     java.lang.AssertionError: Assert failed: Invalid dest for message {:src \"n1\", :dest \"c9\"}\n";
        let log = format!("INFO\t[n0 stderr] maelstrom.process: Error!\nfine\n{error}{error}");
        let warnings = warnings_from_lines(log.lines().map(str::to_owned), &[]);
        let [warning] = &warnings[..] else {
            panic!("{warnings:?}");
        };
        assert_eq!(
            warning.to_string(),
            "n1: 1 message to a client that is gone: Maelstrom ignored all output of n1 after this error: Invalid \
             dest for message {:src \"n1\", :dest \"c9\"}"
        );
    }
}
