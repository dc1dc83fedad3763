//! Detects stack traces on a node's stderr. A trace may be the only sign of an error, because a node can keep running
//! after an exception.

use std::io::BufRead;

use crate::tools::stacks::{Exception, Place};
use crate::tools::text::{first_chars, is_message_echo};

/// The maximum number of characters kept from a line.
const MAX_LINE_CHARS: usize = 200;

/// The prefixes that start a stack trace, by language.
const TRACE_PREFIXES: &[&str] = &[
    PYTHON_TRACEBACK,
    "Exception in thread \"", // JVM (Python's similar line has no quotation mark)
    "Unhandled exception",    // C#, Crystal, Dart
    "panic: ",                // Go
    "fatal error: ",          // Go
    "terminate called ",      // C++ with libstdc++
    "libc++abi: terminating ", // C++ on macOS
    "Fatal error: ",          // OCaml, PHP
    "PHP Fatal error: ",      // PHP
    "** (",                   // Elixir
    "Uncaught ",              // JavaScript
];

const PYTHON_TRACEBACK: &str = "Traceback (most recent call last)";

/// Starts the traceback of a Python `ExceptionGroup`, such as the one that `asyncio.TaskGroup` raises.
const PYTHON_GROUP_TRACEBACK: &str = "Exception Group Traceback (most recent call last)";

/// The lines with which Python joins the tracebacks of a chained exception.
const PYTHON_CHAIN_PREFIXES: &[&str] = &[
    "During handling of the above exception",
    "The above exception was the direct cause",
];

/// The prefixes of unindented lines that follow an error message and say nothing themselves, by language.
const FILLER_PREFIXES: &[&str] = &[
    "stack backtrace:",             // Rust
    "Stack backtrace:",             // Rust's anyhow
    "stack traceback:",             // Lua
    "CallStack (from ",             // Haskell
    "HasCallStack backtrace:",      // Haskell
    "(Use `node --trace-uncaught ", // Node.js
    "Node.js v",                    // Node.js
];

/// The words by which the parsers of command lines report a mistake.
const COMPLAINTS: [&str; 9] = [
    "error",
    "illegal",
    "invalid",
    "missing",
    "needs",
    "not defined",
    "require",
    "unknown",
    "unrecognized",
];

/// Returns the number of stack traces in a whole log, and a summary of the first.
pub(crate) fn stack_traces_in_log(log: impl BufRead) -> Option<(u64, String)> {
    let mut detector = TraceDetector::default();
    for line in log.split(b'\n').map_while(Result::ok) {
        detector.scan_line(&String::from_utf8_lossy(&line));
    }
    detector.totals()
}

/// Counts and summarizes the stack traces in a log.
#[derive(Debug, Default)]
pub(super) struct TraceDetector {
    /// The number of traces so far.
    count: u64,
    /// A one-line summary of the first trace, or `None` if no trace has been found.
    first_summary: Option<String>,
    /// The line that raised the first exception.
    first_place: Option<Place>,
    /// The line that raised the latest exception.
    latest_place: Option<Place>,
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
    /// Whether the last line belonged to the traceback of a Python exception group.
    is_in_exception_group: bool,
    /// Whether the next traceback continues the latest trace, because Python has chained the two.
    is_chained: bool,
    /// Whether the program is printing its usage after a complaint about its command line.
    is_in_usage: bool,
}

impl TraceDetector {
    /// Processes the next line of the log.
    pub(super) fn scan_line(&mut self, line: &str) {
        self.scan_classified_line(line, is_message_echo(line));
    }

    /// Processes the next line of the log. `is_echo` says whether the line merely logs a network message.
    pub(super) fn scan_classified_line(&mut self, line: &str, is_echo: bool) {
        if self.scan_exception_group_line(line) || is_filler(line) {
            return;
        }
        if PYTHON_CHAIN_PREFIXES
            .iter()
            .any(|prefix| line.starts_with(prefix))
        {
            self.is_chained = self.latest_summary.is_some();
            return;
        }
        // Go follows a line such as "SIGSEGV: segmentation violation" with the program counter, and ends with the
        // registers. The process then dies, so the dump is only the cause of a crash, and is not counted.
        if line.starts_with("PC=0x") && self.last_unindented_line.starts_with("SIG") {
            self.latest_summary = Some(self.last_unindented_line.clone());
        }
        let is_indented = line.starts_with([' ', '\t']);
        self.track_trace(line, is_indented);
        if !is_indented && !is_echo {
            self.record_unindented_line(line);
        }
    }

    /// Begins, continues or ends a trace, depending on `line`.
    fn track_trace(&mut self, line: &str, is_indented: bool) {
        // JVM languages, C# and JavaScript print a stack frame as "   at function (file:line)".
        let is_stack_frame =
            is_indented && line.trim_start().starts_with("at ") && line.contains(['(', ':']);
        if self.awaits_message && !is_indented && !line.trim().is_empty() {
            self.add_message(line);
        } else if self.is_in_trace
            && let Some(message) = line.strip_prefix("  what():")
        {
            // This is the message of a C++ exception.
            self.add_message(message.trim_start());
        } else if starts_trace(line) {
            self.begin_trace(line);
            self.awaits_message = line.trim_end().ends_with(':');
            // The frames that follow belong to this trace.
            self.is_in_trace = true;
        } else if is_stack_frame && !self.is_in_trace {
            let message = std::mem::take(&mut self.last_unindented_line);
            self.begin_trace(&message);
            self.is_in_trace = true;
        } else if !is_indented {
            // The JVM prints the frames of a cause as part of the same trace.
            self.is_in_trace &= line.starts_with("Caused by: ");
        }
        if self.is_in_trace {
            Place::update(&mut self.latest_place, line);
            if self.count == 1 {
                self.first_place.clone_from(&self.latest_place);
            }
        }
    }

    /// Stores `line` in `last_unindented_line`, unless it is empty, a state report or usage text.
    fn record_unindented_line(&mut self, line: &str) {
        let is_state_report = line.starts_with("state {") || line.starts_with("state += {");
        if line.is_empty() || is_state_report {
            return;
        }
        self.is_in_usage |= starts_usage(line) && is_complaint(&self.last_unindented_line);
        let is_usage_text = self.is_in_usage && (starts_usage(line) || !is_complaint(line));
        if !is_usage_text {
            self.last_unindented_line = truncate_line(line);
        }
    }

    /// Returns the number of traces, and a summary of the first with the line that raised it.
    pub(super) fn totals(&self) -> Option<(u64, String)> {
        let mut summary = self.first_summary.clone()?;
        if let Some(location) = self.first_place.as_ref().map(Place::location)
            && !summary.contains(&location)
        {
            summary += &format!(", at {location}");
        }
        Some((self.count, summary))
    }

    /// Returns the exception of the latest trace.
    pub(super) fn latest_exception(&self) -> Option<Exception> {
        Some(Exception {
            summary: without_preamble(self.latest_summary.as_deref()?).to_owned(),
            place: self.latest_place.clone(),
        })
    }

    /// Returns a one-line summary of the latest trace.
    pub(super) fn latest_summary(&self) -> Option<&str> {
        self.latest_summary.as_deref()
    }

    /// Returns the most recent line that could be an error message. See the field `last_unindented_line`.
    pub(super) fn last_unindented(&self) -> Option<&str> {
        let line = self.last_unindented_line.as_str();
        (!line.is_empty()).then_some(line)
    }

    /// Resets the detector, but keeps the trace count and the summary of the first trace. Called when the node
    /// restarts.
    pub(super) fn reset_latest(&mut self) {
        *self = TraceDetector {
            count: self.count,
            first_summary: self.first_summary.take(),
            first_place: self.first_place.take(),
            ..TraceDetector::default()
        };
    }

    /// Processes a line if it belongs to a Python exception group, and returns whether it does. Python draws a box of
    /// `|` and `+` around the group's traceback and those of its members. The first member that is not itself a group
    /// supplies the message.
    fn scan_exception_group_line(&mut self, line: &str) -> bool {
        let boxed_line = line.trim_start();
        let header = boxed_line.strip_prefix("+ ");
        if let Some(header) = header.filter(|text| text.starts_with(PYTHON_GROUP_TRACEBACK)) {
            self.begin_trace(header);
            self.awaits_message = true;
            self.is_in_exception_group = true;
            return true;
        }
        self.is_in_exception_group &= boxed_line.starts_with(['|', '+']);
        if self.is_in_exception_group
            && self.awaits_message
            && let Some(text) = boxed_line.strip_prefix("| ")
            && text.starts_with(|c: char| !c.is_whitespace())
            && !text.starts_with(PYTHON_TRACEBACK)
            && !text.starts_with(PYTHON_GROUP_TRACEBACK)
            && !text.contains(" sub-exception")
        {
            self.add_message(text);
        }
        self.is_in_exception_group
    }

    /// Appends the error message to the summary of the latest trace, which may also be the first trace.
    fn add_message(&mut self, message: &str) {
        self.awaits_message = false;
        let suffix = format!(" {}", truncate_line(message));
        if self.count == 1
            && let Some(summary) = &mut self.first_summary
        {
            *summary += &suffix;
        }
        if let Some(summary) = &mut self.latest_summary {
            *summary += &suffix;
        }
    }

    fn begin_trace(&mut self, line: &str) {
        if std::mem::take(&mut self.is_chained) {
            self.add_message("then");
            return;
        }
        self.count += 1;
        self.first_summary
            .get_or_insert_with(|| truncate_line(line));
        self.latest_place = None;
        self.latest_summary = Some(truncate_line(line));
    }
}

/// Returns a trace's summary from the error on, without the words that announce the trace.
fn without_preamble(summary: &str) -> &str {
    let parts = if summary.starts_with("Exception in thread \"") {
        summary.split_once("\" ")
    } else if summary.starts_with(PYTHON_TRACEBACK) || summary.starts_with("thread ") {
        summary.split_once(": ")
    } else {
        None
    };
    parts.map_or(summary, |(_, error)| error)
}

fn starts_trace(line: &str) -> bool {
    // Rust prints "thread 'main' panicked at", and Zig "thread 7 panic:".
    let is_panic =
        line.starts_with("thread ") && (line.contains(" panicked at") || line.contains(" panic: "));
    is_panic
        || is_ruby_exception(line)
        || TRACE_PREFIXES.iter().any(|prefix| line.starts_with(prefix))
}

/// Returns whether a line has the form `node.rb:3:in 'read': message (KeyError)`. The message may span several lines.
fn is_ruby_exception(line: &str) -> bool {
    line.split_once(' ').is_some_and(|(location, rest)| {
        location.ends_with(":in") && rest.starts_with(['`', '\'']) && rest.contains("': ")
    })
}

fn starts_usage(line: &str) -> bool {
    ["Usage", "usage", "USAGE", "Try '", "For more information"]
        .iter()
        .any(|prefix| line.starts_with(prefix))
}

fn is_complaint(line: &str) -> bool {
    let line = line.to_lowercase();
    COMPLAINTS.iter().any(|word| line.contains(word))
}

fn is_filler(line: &str) -> bool {
    // Rust's anyhow prints the causes on the following lines. The JVM prints a cause on the same line.
    line == "Caused by:"
        || FILLER_PREFIXES
            .iter()
            .any(|prefix| line.starts_with(prefix))
}

fn truncate_line(line: &str) -> String {
    first_chars(line.trim_end(), MAX_LINE_CHARS).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn detect_traces(log: &str) -> Option<(u64, String)> {
        let mut detector = TraceDetector::default();
        for line in log.lines() {
            detector.scan_line(line);
        }
        Some((detector.count, detector.first_summary?))
    }

    #[test]
    fn first_and_latest_exception_keep_their_own_lines() {
        let log = "Traceback (most recent call last):\n  File \"n.py\", line 3, in f\nKeyError: 1\n\
                   Traceback (most recent call last):\n  File \"n.py\", line 7, in g\nOSError: 2\n";
        let mut detector = TraceDetector::default();
        for line in log.lines() {
            detector.scan_line(line);
        }
        let (_, first) = detector.totals().unwrap();
        assert!(first.ends_with("KeyError: 1, at n.py:3"), "{first}");
        let latest = detector.latest_exception().unwrap();
        assert_eq!(latest.summary, "OSError: 2");
        assert_eq!(latest.place.unwrap().location(), "n.py:7");
    }

    /// Asserts that `log` has one trace with this summary, and that each repetition is counted.
    #[track_caller]
    fn assert_summary(log: &str, first_summary: &str) {
        assert_eq!(detect_traces(log), Some((1, first_summary.to_owned())));
        assert_eq!(
            detect_traces(&log.repeat(3)),
            Some((3, first_summary.to_owned()))
        );
    }

    #[test]
    fn python_traceback_is_summarized_by_its_exceptions() {
        let python = "Exception in thread Thread-1:\nTraceback (most recent call last):\n  File \"n.py\", line 3, in f\n    x[1]\n\
                      KeyError: 'message'\n";
        assert_summary(
            python,
            "Traceback (most recent call last): KeyError: 'message'",
        );
        assert_summary(
            &format!(
                "{python}\nDuring handling of the above exception, another exception occurred:\n\n\
                     Traceback (most recent call last):\n  File \"n.py\", line 5, in f\nValueError: 2\n"
            ),
            "Traceback (most recent call last): KeyError: 'message' then ValueError: 2",
        );
    }

    #[test]
    fn python_exception_group_is_summarized_by_its_first_leaf() {
        let python_group = concat!(
            "ready\n",
            "  + Exception Group Traceback (most recent call last):\n",
            "  |   File \"n.py\", line 7, in <module>\n",
            "  | ExceptionGroup: unhandled errors in a TaskGroup (1 sub-exception)\n",
            "  +-+---------------- 1 ----------------\n",
            "    | Exception Group Traceback (most recent call last):\n",
            "    |   File \"n.py\", line 4, in g\n",
            "    | ExceptionGroup: unhandled errors in a TaskGroup (2 sub-exceptions)\n",
            "    +-+---------------- 1 ----------------\n",
            "      | Traceback (most recent call last):\n",
            "      |   File \"n.py\", line 2, in f\n",
            "      | KeyError: 1\n",
            "      +---------------- 2 ----------------\n",
            "      | ValueError: 2\n",
            "      +------------------------------------\n",
        );
        assert_summary(
            python_group,
            "Exception Group Traceback (most recent call last): KeyError: 1",
        );
    }

    #[test]
    fn rust_panic_is_summarized_by_its_location_and_message() {
        let rust =
            "thread 'main' (7) panicked at src/main.rs:3:5:\nalready borrowed\nnote: run with\n";
        assert_summary(
            rust,
            "thread 'main' (7) panicked at src/main.rs:3:5: already borrowed",
        );
        assert_summary(
            "thread 'main' panicked at a.rs:3:5:\nno\nstack backtrace:\n   0: main\n      at ./a.rs:3:5\n",
            "thread 'main' panicked at a.rs:3:5: no",
        );
    }

    #[test]
    fn java_trace_is_summarized_by_its_outermost_exception() {
        let java = "WARNING: failed\njava.lang.IllegalStateException: no\n\tat Node.main(Node.java:3)\n\
                    \tat java.base/Thread.run(Thread.java:1)\n";
        assert_summary(java, "java.lang.IllegalStateException: no");
        assert_summary(
            &format!(
                "{java}Caused by: java.io.IOException: closed\n\tat Node.read(Node.java:9)\n\t... 2 more\n"
            ),
            "java.lang.IllegalStateException: no",
        );
    }

    #[test]
    fn cpp_termination_is_summarized_with_its_message() {
        assert_summary(
            "terminate called after throwing an instance of 'std::out_of_range'\n  what():  map::at\n",
            "terminate called after throwing an instance of 'std::out_of_range' map::at",
        );
        assert_summary(
            "libc++abi: terminating due to uncaught exception of type E: no\n",
            "libc++abi: terminating due to uncaught exception of type E: no",
        );
    }

    #[test]
    fn traces_of_other_languages_are_summarized_by_their_errors() {
        let javascript =
            "TypeError: x is undefined\n    at read (/n.js:1:2)\n    at main (/n.js:9:2)\n";
        let go =
            "panic: runtime error: index out of range\n\ngoroutine 1 [running]:\nmain.main()\n";
        let ruby = "n.rb:1:in `f': no (KeyError)\n\tfrom n.rb:2:in `<main>'\n";
        let dart = "Unhandled exception:\nBad state: no\n#0 main\n";
        assert_summary(javascript, "TypeError: x is undefined");
        assert_summary(go, "panic: runtime error: index out of range");
        assert_summary(ruby, "n.rb:1:in `f': no (KeyError)");
        assert_summary(dart, "Unhandled exception: Bad state: no");
    }

    #[test]
    fn go_crash_by_signal_is_summarized_by_the_signal() {
        let log = "SIGABRT: abort\nPC=0x462a21 m=0 sigcode=0\n\ngoroutine 0 [idle]:\nruntime.futex()\nfs     0x0\ngs     0x0";
        let mut detector = TraceDetector::default();
        for line in log.lines() {
            detector.scan_line(line);
        }
        assert_eq!(detector.latest_summary(), Some("SIGABRT: abort"));
    }

    #[test]
    fn ordinary_log_has_no_traces() {
        let log =
            "ready\nat 3 s: read\n  at peace\nreceived {\"type\":\"read\"}\n  +--+\n  | a table\n";
        assert_eq!(detect_traces(log), None);
    }

    #[test]
    fn bad_flag_is_quoted_instead_of_the_usage() {
        for [before, error, after] in [
            [
                "",
                "error: unexpected argument '-x' found",
                "\nUsage: node\n\nFor more information, try '--help'.",
            ],
            [
                "",
                "flag provided but not defined: -x",
                "Usage of ./node:\n  -v\tverbose",
            ],
            [
                "",
                "Error: unknown flag: -x",
                "Usage:\n  node [flags]\n\nFlags:\n  -h, --help",
            ],
            [
                "",
                "node: invalid option -- 'x'",
                "Try 'node --help' for more information.",
            ],
            [
                "usage: node [-h]\n",
                "node: error: unrecognized arguments: -x",
                "",
            ],
            ["starting\n", "usage: node FILE", ""],
        ] {
            let mut detector = TraceDetector::default();
            let log = format!("{before}{error}\n{after}");
            for line in log.lines() {
                detector.scan_line(line);
            }
            assert_eq!(detector.last_unindented(), Some(error));
        }
    }

    #[test]
    fn filler_after_an_error_does_not_replace_it() {
        for filler in [
            "\nCaused by:\n    no file",
            "stack traceback:\n\t[C]: in ?",
            "(Use `node --trace-uncaught ...` to show where)\n\nNode.js v20.20.2",
        ] {
            let mut detector = TraceDetector::default();
            detector.scan_line("Error: no log");
            for line in filler.lines() {
                detector.scan_line(line);
            }
            assert_eq!(
                detector.last_unindented(),
                Some("Error: no log"),
                "{filler}"
            );
        }
    }
}
