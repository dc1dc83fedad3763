//! The report about a node that exited on its own.

use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use signal_hook::low_level::signal_name;

use super::Output;
use super::traces::Traces;

/// The number of recent stdout lines that are shown. Showing more lines would push the stack trace off the screen.
const STDOUT_LINES: usize = 3;

/// Describes a node's exit. The first line gives the likely reason, because lists of runs show only that line.
pub(super) fn exit_report(output: &Output, status: ExitStatus, hint: Option<&str>) -> String {
    let Output { name, log, .. } = output;
    let mut report = format!(
        "Node {name} {} before the test was over.",
        describe_status(status)
    );
    report.extend(cause(&log.traces).map(|cause| format!(" {cause}")));
    report.extend(hint.map(|hint| format!("\n{hint}")));
    if log.last.is_empty() {
        report += if log.is_empty() {
            "\nIt wrote nothing to stderr."
        } else {
            "\nIt logged only messages and states."
        };
    } else {
        report += "\nIts last lines on stderr:";
        report.extend(log.last.iter().map(|line| format!("\n  {line}")));
    }
    let stdout = &output.last_stdout;
    if stdout.is_empty() {
        report += "\nIt wrote nothing to stdout.";
    } else {
        report += "\nIts last lines on stdout:";
        let last = stdout.range(stdout.len().saturating_sub(STDOUT_LINES)..);
        report.extend(last.map(|line| format!("\n  {line}")));
    }
    if let Some(path) = log.path() {
        report += &format!("\nIts log is {}.", path.display());
    }
    report
}

/// Returns a sentence with the likely cause of a crash, from what the node wrote to stderr.
pub(crate) fn cause_in_log(log: &str) -> Option<String> {
    let mut traces = Traces::default();
    log.lines().for_each(|line| traces.note(line));
    cause(&traces)
}

fn cause(traces: &Traces) -> Option<String> {
    match traces.latest() {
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
