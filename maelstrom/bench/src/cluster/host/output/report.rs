//! The report about a node that ended by itself.

use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use signal_hook::low_level::signal_name;

use super::Output;

/// Describes how a node ended. The first line has the likely reason, because lists of runs show only that line.
pub(super) fn exit_report(output: &Output, status: ExitStatus, hint: Option<&str>) -> String {
    let Output { name, log, .. } = output;
    let mut report = format!("Node {name} {} before the test was over.", how(status));
    if let Some(trace) = log.traces.latest() {
        report += &format!(" Its last error: {trace}");
    } else if let Some(line) = log.traces.last_unindented() {
        report += &format!(" It last logged: {line}");
    }
    report.extend(hint.map(|hint| format!("\n{hint}")));
    for (stream, lines) in [("stderr", &log.last), ("stdout", &output.last_stdout)] {
        if lines.is_empty() {
            report += &format!("\nIt wrote nothing to {stream}.");
        } else {
            report += &format!("\nIts last lines on {stream}:");
            report.extend(lines.iter().map(|line| format!("\n  {line}")));
        }
    }
    if let Some(path) = log.path() {
        report += &format!("\nIts log is {}.", path.display());
    }
    report
}

fn how(status: ExitStatus) -> String {
    match (status.code(), status.signal()) {
        (Some(code), _) => format!("exited with status {code}"),
        (None, Some(signal)) => match signal_name(signal) {
            Some(name) => format!("was ended by signal {signal} ({name})"),
            None => format!("was ended by signal {signal}"),
        },
        (None, None) => "ended".to_owned(),
    }
}
