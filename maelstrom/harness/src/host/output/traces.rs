//! Detects stack traces on a node's stderr. A trace may be the only sign of an error, because a node can keep running
//! after an exception.

use crate::text::{first_chars, is_message_echo};

/// The maximum number of characters kept from a line.
const MAX_LINE_CHARS: usize = 200;

/// The prefixes that start a stack trace, by language.
const TRACE_PREFIXES: [&str; 9] = [
    "Traceback (most recent call last)", // Python
    "Exception in thread \"",            // JVM (Python's similar line has no quotation mark)
    "Unhandled exception",               // C#, Dart
    "panic: ",                           // Go
    "fatal error: ",                     // Go
    "terminate called after throwing",   // C++
    "Fatal error: exception ",           // OCaml
    "** (",                              // Elixir
    "Uncaught ",                         // JavaScript
];

/// Counts and summarizes the stack traces in a log.
#[derive(Debug, Default)]
pub(super) struct TraceDetector {
    /// The number of traces, and a one-line summary of the first trace. This is `None` if no trace has been found.
    pub(super) count_and_first_summary: Option<(u64, String)>,
    /// The first line of the latest trace, followed by the error message if that message is on a later line.
    latest_summary: Option<String>,
    /// Whether the latest trace's error message is still expected on a later line.
    awaits_message: bool,
    /// The most recent line that could be an error message. If a stack frame comes next, this line starts a trace.
    /// Indented and empty lines do not qualify. Neither does a state report (`state {…}`), or a line that merely logs a
    /// sent or received network message.
    last_unindented_line: String,
    /// Whether the last line belonged to a trace. If so, a stack frame continues that trace instead of starting
    /// another.
    is_in_trace: bool,
}

impl TraceDetector {
    /// Processes the next line of the log.
    pub(super) fn scan_line(&mut self, line: &str) {
        let is_indented = line.starts_with([' ', '\t']);
        // JVM languages, C# and JavaScript print a stack frame as "   at function (file:line)".
        let is_stack_frame =
            is_indented && line.trim_start().starts_with("at ") && line.contains(['(', ':']);
        let is_rust_panic = line.starts_with("thread '") && line.contains("panicked at");
        let starts_trace =
            is_rust_panic || TRACE_PREFIXES.iter().any(|prefix| line.starts_with(prefix));
        if self.awaits_message && !is_indented && !line.trim().is_empty() {
            self.awaits_message = false;
            // This line is the latest trace's error message, so append it to that trace's summary. If the latest trace
            // is also the first trace, update `count_and_first_summary` too.
            let first_summary = self
                .count_and_first_summary
                .as_mut()
                .filter(|(count, _)| *count == 1);
            let first_summary = first_summary.map(|(_, first_summary)| first_summary);
            for summary in first_summary.into_iter().chain(&mut self.latest_summary) {
                *summary += " ";
                *summary += &truncate_line(line);
            }
        } else if starts_trace {
            self.begin_trace(line);
            self.awaits_message = is_rust_panic || line.starts_with("Traceback");
            // The frames that follow belong to this trace.
            self.is_in_trace = true;
        } else if is_stack_frame && !self.is_in_trace {
            let message = std::mem::take(&mut self.last_unindented_line);
            self.begin_trace(&message);
            self.is_in_trace = true;
        } else if !is_indented {
            self.is_in_trace = false;
        }
        let is_state_report = line.starts_with("state {") || line.starts_with("state += {");
        if !is_indented && !line.is_empty() && !is_state_report && !is_message_echo(line) {
            self.last_unindented_line = truncate_line(line);
        }
    }

    /// Returns a one-line summary of the latest trace.
    pub(super) fn latest_summary(&self) -> Option<&str> {
        self.latest_summary.as_deref()
    }

    /// Returns the most recent line that could be an error message. See the field `last_unindented_line`.
    pub(super) fn last_unindented(&self) -> Option<&str> {
        Some(self.last_unindented_line.as_str()).filter(|line| !line.is_empty())
    }

    /// Resets the detector, but keeps the trace count and the summary of the first trace. Called when the node
    /// restarts.
    pub(super) fn reset_latest(&mut self) {
        *self = TraceDetector {
            count_and_first_summary: self.count_and_first_summary.take(),
            ..TraceDetector::default()
        };
    }

    fn begin_trace(&mut self, line: &str) {
        let (count, _) = self
            .count_and_first_summary
            .get_or_insert_with(|| (0, truncate_line(line)));
        *count += 1;
        self.latest_summary = Some(truncate_line(line));
    }
}

fn truncate_line(line: &str) -> String {
    first_chars(line.trim_end(), MAX_LINE_CHARS).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn detect_traces(log: &str) -> Option<(u64, String)> {
        let mut detector = TraceDetector::default();
        log.lines().for_each(|line| detector.scan_line(line));
        detector.count_and_first_summary
    }

    #[test]
    fn traces_are_counted_and_summarized_in_each_language() {
        let python = "Exception in thread Thread-1:\nTraceback (most recent call last):\n  File \"n.py\", line 3, in f\n    x[1]\n\
                      KeyError: 'message'\n";
        let rust =
            "thread 'main' (7) panicked at src/main.rs:3:5:\nalready borrowed\nnote: run with\n";
        let java = "WARNING: failed\njava.lang.IllegalStateException: no\n\tat Node.main(Node.java:3)\n\
                    \tat java.base/Thread.run(Thread.java:1)\n";
        let javascript =
            "TypeError: x is undefined\n    at read (/n.js:1:2)\n    at main (/n.js:9:2)\n";
        let go =
            "panic: runtime error: index out of range\n\ngoroutine 1 [running]:\nmain.main()\n";
        for (log, first_summary) in [
            (
                python,
                "Traceback (most recent call last): KeyError: 'message'",
            ),
            (
                rust,
                "thread 'main' (7) panicked at src/main.rs:3:5: already borrowed",
            ),
            (java, "java.lang.IllegalStateException: no"),
            (javascript, "TypeError: x is undefined"),
            (go, "panic: runtime error: index out of range"),
        ] {
            assert_eq!(detect_traces(log), Some((1, first_summary.to_owned())));
            assert_eq!(
                detect_traces(&log.repeat(3)),
                Some((3, first_summary.to_owned()))
            );
        }
    }

    #[test]
    fn ordinary_log_has_no_traces() {
        let log = "ready\nat 3 s: read\n  at peace\nreceived {\"type\":\"read\"}\n";
        assert_eq!(detect_traces(log), None);
    }
}
