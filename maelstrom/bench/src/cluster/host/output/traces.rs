//! Detects stack traces on stderr. A node may keep running after an unhandled or logged exception.

use crate::text::{first_chars, repeats_message};

/// The maximum number of characters kept from a line.
const CHARS_MAX: usize = 200;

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

/// The stack traces found in a log.
#[derive(Debug, Default)]
pub(super) struct Traces {
    /// The number of traces and a one-line summary of the first trace, or `None` if there are none.
    pub(super) found: Option<(u64, String)>,
    /// The first line of the latest trace with its message.
    latest: Option<String>,
    /// Whether the latest trace's error message is still expected on a later line.
    awaits_message: bool,
    /// The last unindented, nonempty line that is not a state report. If a stack frame follows, this line is the error
    /// message.
    last: String,
    is_in_stack: bool,
}

impl Traces {
    /// Processes the next line.
    pub(super) fn note(&mut self, line: &str) {
        let is_indented = line.starts_with([' ', '\t']);
        // JVM languages, C# and JavaScript print a stack frame as "   at function (file:line)".
        let is_stack_frame =
            is_indented && line.trim_start().starts_with("at ") && line.contains(['(', ':']);
        let is_rust_panic = line.starts_with("thread '") && line.contains("panicked at");
        let starts_trace =
            is_rust_panic || TRACE_PREFIXES.iter().any(|prefix| line.starts_with(prefix));
        if self.awaits_message && !is_indented && !line.trim().is_empty() {
            self.awaits_message = false;
            let first = self.found.as_mut().filter(|(count, _)| *count == 1);
            let first = first.map(|(_, first)| first);
            for trace in first.into_iter().chain(&mut self.latest) {
                *trace += " ";
                *trace += &shortened(line);
            }
        } else if starts_trace {
            self.begin(line);
            self.awaits_message = is_rust_panic || line.starts_with("Traceback");
            // The frames that follow belong to this trace.
            self.is_in_stack = true;
        } else if is_stack_frame && !self.is_in_stack {
            let message = std::mem::take(&mut self.last);
            self.begin(&message);
            self.is_in_stack = true;
        } else if !is_indented {
            self.is_in_stack = false;
        }
        let is_state = line.starts_with("state {") || line.starts_with("state += {");
        if !is_indented && !line.is_empty() && !is_state && !repeats_message(line) {
            self.last = shortened(line);
        }
    }

    /// Returns a one-line summary of the latest trace.
    pub(super) fn latest(&self) -> Option<&str> {
        self.latest.as_deref()
    }

    /// Returns the last unindented, nonempty line that is not a state report.
    pub(super) fn last_unindented(&self) -> Option<&str> {
        Some(self.last.as_str()).filter(|line| !line.is_empty())
    }

    /// Resets everything but the count and the first trace. Called when the node restarts.
    pub(super) fn forget_latest(&mut self) {
        *self = Traces {
            found: self.found.take(),
            ..Traces::default()
        };
    }

    fn begin(&mut self, line: &str) {
        let (count, _) = self.found.get_or_insert_with(|| (0, shortened(line)));
        *count += 1;
        self.latest = Some(shortened(line));
    }
}

fn shortened(line: &str) -> String {
    first_chars(line.trim_end(), CHARS_MAX).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn summary(log: &str) -> Option<(u64, String)> {
        let mut traces = Traces::default();
        log.lines().for_each(|line| traces.note(line));
        traces.found
    }

    #[test]
    fn trace_of_any_language_is_counted_once_and_shown_with_its_message() {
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
        for (log, first) in [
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
            assert_eq!(summary(log), Some((1, first.to_owned())));
            assert_eq!(summary(&log.repeat(3)), Some((3, first.to_owned())));
        }
    }

    #[test]
    fn ordinary_log_has_no_traces() {
        let log = "ready\nat 3 s: read\n  at peace\nreceived {\"type\":\"read\"}\n";
        assert_eq!(summary(log), None);
    }
}
