//! Formats the report for a node that exited unexpectedly.

use std::collections::VecDeque;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use signal_hook::low_level::signal_name;

use super::NodeOutput;
use super::log::NodeLog;
use super::traces::TraceDetector;

/// The maximum number of stdout lines to show once a node has sent messages. They are printed after the stderr lines, so
/// a higher limit could push a stack trace on stderr off the screen.
const MAX_STDOUT_LINES: usize = 3;

/// Describes a node's exit. `hint` is optional advice for the user. The likely cause goes on the first line, because
/// Eddy shows only that line when it lists runs.
pub(super) fn exit_report(output: &NodeOutput, status: ExitStatus, hint: Option<&str>) -> String {
    let NodeOutput { name, log, .. } = output;
    let mut report = format!(
        "Node {name} {} before the test was over.",
        describe_status(status)
    );
    if let Some(cause) = likely_cause(&log.trace_detector) {
        report += &format!(" {cause}");
    }
    if let Some(hint) = hint {
        report += &format!("\n{hint}");
    }
    report += &describe_stderr(log);
    report += &describe_stdout(&output.recent_stdout);
    if let Some(path) = log.path() {
        report += &format!("\nIts log is {}.", path.display());
    }
    report
}

fn describe_stderr(log: &NodeLog) -> String {
    if log.recent_lines.is_empty() {
        // The log may still have content, because `recent_lines` omits state reports and copies of
        // protocol messages.
        return if log.is_empty() {
            "\nIt wrote nothing to stderr.".to_owned()
        } else {
            "\nIt logged only messages and states.".to_owned()
        };
    }
    let mut text = "\nIts last lines on stderr, apart from messages and states:".to_owned();
    for line in &log.recent_lines {
        text += &format!("\n  {line}");
    }
    text
}

fn describe_stdout(lines: &VecDeque<String>) -> String {
    if lines.is_empty() {
        return "\nIt wrote nothing to stdout.".to_owned();
    }
    // Show all lines if none is a message. Maven and tsc print a compiler's errors on stdout, and
    // follow them with a summary.
    let has_message = lines.iter().any(|line| line.starts_with('{'));
    let skipped_count = if has_message {
        lines.len().saturating_sub(MAX_STDOUT_LINES)
    } else {
        0
    };
    let mut text = "\nIts last lines on stdout:".to_owned();
    for line in lines.iter().skip(skipped_count) {
        text += &format!("\n  {line}");
    }
    text
}

/// Infers the likely cause of a crash from a node's stderr, and returns it as a sentence.
pub(crate) fn crash_cause_from_log(log: &str) -> Option<String> {
    let mut traces = TraceDetector::default();
    for line in log.lines() {
        traces.scan_line(line);
    }
    likely_cause(&traces)
}

/// Returns a sentence that summarizes the latest stack trace in the log. If there is no stack trace, the sentence
/// quotes the last unindented line.
fn likely_cause(traces: &TraceDetector) -> Option<String> {
    match traces.latest_summary() {
        Some(trace) => Some(format!("Its last error: {trace}")),
        None => Some(format!("It last logged: {}", traces.last_unindented()?)),
    }
}

fn describe_status(status: ExitStatus) -> String {
    match (status.code(), status.signal()) {
        (Some(code), _) => format!("exited with status {code}"),
        (None, Some(signal)) => match signal_name(signal) {
            Some(name) => format!("was ended by signal {signal} ({name})"),
            None => format!("was ended by signal {signal}"),
        },
        (None, None) => "ended".to_owned(),
    }
}
