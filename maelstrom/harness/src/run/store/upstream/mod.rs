//! Reads the log of a Maelstrom run, and extracts the run's options, its warnings and the reason for any failure.
//!
//! Maelstrom stores the options in a binary file, but also prints them at the start of `jepsen.log`. In the log, the
//! line `Running test:` is followed by a map of the options. Each entry of the map starts on a new line. This module
//! skips entries whose values are not valid EDN.

mod failure;
pub(super) mod history;
mod ignored;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufReader, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::{EDDY_LOG_FILE, MAELSTROM_LOG_FILE, NET_JOURNAL, RunDirectory, RunRecord};
use crate::edn::{self, Value};
use crate::run::warning::{Warning, WarningKind};
use crate::tools::text::counted;

pub use failure::MaelstromFailure;
pub(super) use failure::exceptions;
pub(crate) use ignored::IgnoredNode;

/// The reason why a Maelstrom run counts as aborted if the user has interrupted it.
pub const INTERRUPTED_REASON: &str = "The run was interrupted.";

/// The thread that logs this line runs if Maelstrom gets SIGINT or SIGTERM during a test.
const SHUTDOWN_LINE: &str = "[Jepsen shutdown hook]";

/// When Eddy launches Maelstrom, Maelstrom saves its runs here. The path is relative to Eddy's *store*, the directory
/// that holds Eddy's own runs. Both directories have the same layout.
pub const MAELSTROM_STORE: &str = "upstream/store";

/// The number of bytes to search at each end of a log. The options are at the start, and any failure is at the end. The
/// middle of the log only lists operations.
const EXCERPT_BYTES: u64 = 256 * 1024;

/// A Maelstrom run is assumed to be in progress until its log has been idle for this long. (Eddy holds a file lock
/// while a run is in progress, but Maelstrom does not.) The limit is generous, because even a healthy run has silent
/// periods. For example, Maelstrom waits 10 s before the final reads, and is silent while it checks the history.
const MAX_LOG_IDLE_TIME: Duration = Duration::from_mins(1);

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
    let (_, options_text) = text.split_once("Running test:\n")?;
    // If the log ends among the options, the missing ones would be taken for their defaults.
    let ends_among_options = (text.len() as u64) < EXCERPT_BYTES
        && options_text.lines().all(is_map_line)
        && !options_text.trim_end().ends_with('}');
    if ends_among_options {
        return None;
    }
    let test_options = Options::read(options_text);
    let workload = test_options
        .text("workload")
        .or_else(|| test_options.text("name"))?;
    let arguments = test_options.list("args").unwrap_or_default();
    let nodes = test_options.list("nodes").unwrap_or_default();
    let latency = test_options.get("latency");
    let latency_dist = latency.and_then(|latency| Some(to_argument(latency.get("dist")?)));
    let latency_ms = latency.and_then(|latency| latency.get("mean")?.as_number());
    let faults = parse_faults(&test_options.list("argv").unwrap_or_default());
    let interval = test_options.number("nemesis-interval");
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
        fault_interval_s: if faults.is_empty() { None } else { interval },
        faults,
        availability: test_options.text("availability"),
        options: test_options.workload_options(),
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
        let log = read_tail(&self.file(MAELSTROM_LOG_FILE))?;
        let (_, trace) = log.rsplit_once("jepsen.core: Test crashed!")?;
        let ignored_nodes = self.ignored_nodes();
        let mut warnings = ignored_nodes.iter().map(|node| &node.warning);
        // A node that Maelstrom ignores cannot answer the setup.
        let bad_line = warnings.find(|warning| !warning.kind.blames_harness());
        MaelstromFailure::of_crashed_test(trace, bad_line, |node| {
            read_tail(&self.node_log_file(node))
        })
    }

    /// Returns whether the directory has files that only Maelstrom writes. Unlike
    /// [`is_maelstrom_run`](RunDirectory::is_maelstrom_run), this is false for a directory with just a history.
    pub fn has_maelstrom_files(&self) -> bool {
        let has = |name| self.file(name).exists();
        // Eddy writes its results in both formats.
        let has_own_results = has("results.edn") && !has("results.json");
        self.is_maelstrom_run()
            && !has(EDDY_LOG_FILE)
            && (has(MAELSTROM_LOG_FILE) || has(NET_JOURNAL) || has_own_results)
    }

    /// Returns whether Maelstrom's log says that a signal ended the test.
    pub(super) fn was_maelstrom_interrupted(&self) -> bool {
        self.has_maelstrom_files()
            && read_tail(&self.file(MAELSTROM_LOG_FILE))
                .is_some_and(|log| log.contains(SHUTDOWN_LINE))
    }

    /// Returns the nodes whose output Maelstrom stopped reading, earliest first.
    pub(crate) fn ignored_nodes(&self) -> Vec<IgnoredNode> {
        ignored::read(&self.file(MAELSTROM_LOG_FILE))
    }

    /// Returns a warning for each of `nodes` that has a stack trace in its log.
    pub(crate) fn stack_trace_warnings(&self, nodes: &[String]) -> Vec<Warning> {
        let warning = |node: &String| {
            let log = BufReader::new(File::open(self.node_log_file(node)).ok()?);
            let (count, first_trace) = stack_traces_in_log(log)?;
            let first = format!("{first_trace} (more in the log of {node})");
            Some(Warning::of_node(
                WarningKind::StackTrace,
                node,
                count,
                first,
            ))
        };
        nodes.iter().filter_map(warning).collect()
    }

    /// Returns the first part of what a node wrote to stderr.
    pub(crate) fn start_of_node_log(&self, node: &str) -> Option<String> {
        read_excerpt(&self.node_log_file(node), SeekFrom::Start(0))
    }

    fn node_log_file(&self, node: &str) -> PathBuf {
        self.file(&format!("node-logs/{node}.log"))
    }
}

#[cfg(unix)]
use crate::cluster::host::stack_traces_in_log;

/// A stub for WebAssembly builds, which do not store runs and therefore have no logs to read.
#[cfg(not(unix))]
fn stack_traces_in_log(_: BufReader<File>) -> Option<(u64, String)> {
    None
}

fn read_tail(log: &Path) -> Option<String> {
    read_excerpt(log, SeekFrom::End(-(EXCERPT_BYTES as i64)))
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
    Some(String::from_utf8_lossy_owned(bytes))
}

fn is_map_line(line: &str) -> bool {
    line.starts_with(['{', ' '])
}

/// The options that could be parsed from the log, by name.
struct Options(BTreeMap<String, Value>);

impl Options {
    fn read(text: &str) -> Options {
        let lines: Vec<&str> = text.lines().take_while(|line| is_map_line(line)).collect();
        let joined = lines.join("\n");
        let text = joined.trim_prefix('{');
        let text = text.trim_suffix('}');
        // Each entry is indented by one space. If an entry spans several lines, the later lines are indented further.
        let entries = text.split("\n :").filter_map(|entry| {
            let entry = entry.trim_start_matches([' ', ':']);
            let (name, value) = entry.split_once([' ', '\n'])?;
            Some((name.to_owned(), edn::parse(value).ok()?))
        });
        Options(entries.collect())
    }

    /// Returns the workload-specific options as text, by name.
    fn workload_options(&self) -> BTreeMap<String, String> {
        let mut options = BTreeMap::new();
        for name in WORKLOAD_OPTIONS {
            if let Some(value) = self.text(name) {
                options.insert(name.to_owned(), value);
            }
        }
        if let Some(models) = self.list("consistency-models") {
            options.insert("consistency-models".to_owned(), models.join(" , "));
        }
        options
    }

    fn get(&self, name: &str) -> Option<&Value> {
        self.0.get(name)
    }

    fn list(&self, name: &str) -> Option<Vec<String>> {
        let items = self.get(name)?.as_seq()?;
        Some(items.iter().map(to_argument).collect())
    }

    fn number(&self, name: &str) -> Option<f64> {
        self.get(name)?.as_number()
    }

    /// Returns an option's value as text. If the value is a Java object, such as a timestamp, Clojure prints it as a
    /// tagged vector. The vector's last element is the object's string form, so only that element is returned.
    fn text(&self, name: &str) -> Option<String> {
        match self.get(name)? {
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
    names
        .unwrap_or_default()
        .split(',')
        .map(str::trim)
        .filter(|fault| !fault.is_empty())
        .map(str::to_owned)
        .collect()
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
