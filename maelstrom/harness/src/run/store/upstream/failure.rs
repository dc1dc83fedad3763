//! Determines why a Maelstrom run has no verdict, and whether a node or Maelstrom is at fault.

use std::fmt;

use crate::cluster::host::long_line::{LIMIT_OF_GO_LIBRARY, SCANNER_ERROR};
use crate::edn::Value;
use crate::run::check::Verdict;
use crate::run::warning::Warning;
use crate::tools::text::cut_off;

/// The maximum number of characters to quote from an exception's message. Such a message can contain an entire history.
const MAX_MESSAGE_CHARS: usize = 300;

/// The number of trailing output lines to show if Maelstrom's output contains no exception.
const OUTPUT_TAIL_LINES: usize = 5;

/// The Jepsen checkers that only draw plots. If one of them fails, the nodes are not to blame.
const PLOT_CHECKERS: [&str; 2] = ["perf", "timeline"];

/// The reason why a Maelstrom run has no verdict. Each variant holds a description whose first line names the cause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MaelstromFailure {
    /// A node crashed, did not start, or did not answer a setup request.
    Node(String),
    /// The test harness is at fault: Maelstrom itself failed, or a program that it needs is not installed.
    Harness(String),
}

impl MaelstromFailure {
    /// Determines the cause from `trace`, the stack trace that follows `Test crashed!` in `jepsen.log`. Returns `None`
    /// if `trace` is empty. The callback `node_log` takes a node's name and returns that node's stderr. `bad_line` is
    /// the warning about a node's line that Maelstrom rejected, which comes before any failure but a crash.
    pub(super) fn of_crashed_test(
        trace: &str,
        bad_line: Option<&Warning>,
        node_log: impl FnOnce(&str) -> Option<String>,
    ) -> Option<MaelstromFailure> {
        let exception = trace.trim_start().lines().next()?;
        if let Some(crash) = NodeCrash::parse(strip_class_name(trace.trim_start())) {
            let log = node_log(crash.node);
            return Some(MaelstromFailure::Node(crash.describe(log.as_deref())));
        }
        // Three kinds of exception are blamed on a node:
        // * An `ExceptionInfo`, which Maelstrom throws when a node violates the protocol.
        // * An exception that mentions a working directory. Maelstrom specifies a working directory only when it starts
        //   a node's process.
        // * A bare message that does not start with a Java class name.
        let is_node_at_fault = exception.starts_with("clojure.lang.ExceptionInfo")
            || exception.contains("(in directory ")
            || strip_class_name(exception) == exception;
        if !is_node_at_fault {
            return Some(MaelstromFailure::of_exception(exception));
        }
        let lines: Vec<&str> = strip_class_name(trace.trim_start())
            .lines()
            .take_while(|line| !line.starts_with("\tat "))
            .collect();
        let cause = bad_line.map_or_default(|warning| format!("{}. ", warning.first));
        Some(MaelstromFailure::Node(cause + lines.join("\n").trim_end()))
    }

    /// Determines the cause from Maelstrom's results map. If a checker throws an exception, the map contains that
    /// exception, and the verdict is unknown. Returns `None` if the verdict is known, if no checker threw an exception,
    /// or if a node may have caused the exception.
    pub(super) fn of_results(results: &Value) -> Option<MaelstromFailure> {
        if Verdict::of_results(results) != Verdict::Unknown {
            return None;
        }
        let failed_checkers: Vec<&str> = results
            .as_map()?
            .iter()
            .filter(|(_, section)| Verdict::of_results(section) != Verdict::Valid)
            .filter_map(|(name, _)| name.as_keyword())
            .collect();
        let exceptions = exceptions(results);
        // The last exception of a chain is its root cause.
        let is_out_of_memory = |exception: &&String| exception.contains("OutOfMemoryError");
        if let Some(exception) = exceptions.iter().rfind(is_out_of_memory) {
            return Some(MaelstromFailure::Harness(format!(
                "Maelstrom's checker ran out of memory ({})",
                cut_off(exception, MAX_MESSAGE_CHARS)
            )));
        }
        // If the whole analysis throws, no checker has a section.
        let only_plots_failed = !failed_checkers.is_empty()
            && failed_checkers
                .iter()
                .all(|name| PLOT_CHECKERS.contains(name));
        let exception = exceptions
            .iter()
            .find(|exception| missing_program(exception).is_some())
            .or(exceptions.first().filter(|_| only_plots_failed))?;
        Some(MaelstromFailure::of_exception(exception))
    }

    /// Determines the cause from Maelstrom's console output. Use this if Maelstrom exited before it started the test,
    /// or before it finished writing `jepsen.log`.
    pub fn of_output(output: &str) -> MaelstromFailure {
        let is_exception = |line: &&str| {
            line.starts_with("Caused by: ")
                || line.starts_with("Exception in thread ")
                || line.starts_with("java.")
        };
        // Normally use the root cause, which is the last exception in the chain. However, if a program is missing, the
        // root cause omits the program's name. In that case, use the exception that includes the name.
        let exceptions: Vec<&str> = output.lines().filter(is_exception).collect();
        let exception = exceptions
            .iter()
            .find(|exception| missing_program(exception).is_some())
            .or(exceptions.last());
        if let Some(exception) = exception {
            return MaelstromFailure::of_exception(exception.trim_start_matches("Caused by: "));
        }
        let lines: Vec<&str> = output
            .lines()
            .map(str::trim)
            .filter(|line| !line.is_empty())
            .collect();
        let last_lines = &lines[lines.len().saturating_sub(OUTPUT_TAIL_LINES)..];
        MaelstromFailure::Harness(match last_lines {
            [] => "Maelstrom failed without any output".to_owned(),
            _ => format!("Maelstrom failed: {}", last_lines.join("\n  ")),
        })
    }

    fn of_exception(exception: &str) -> MaelstromFailure {
        MaelstromFailure::Harness(match missing_program(exception) {
            Some(program) => format!("Maelstrom cannot run {program}: install it and try again"),
            None => format!(
                "Maelstrom failed: {}",
                cut_off(exception.trim_end_matches([':', ' ']), MAX_MESSAGE_CHARS)
            ),
        })
    }
}

impl fmt::Display for MaelstromFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (MaelstromFailure::Node(text) | MaelstromFailure::Harness(text)) = self;
        f.write_str(text)
    }
}

/// Maelstrom's report of a node that exited.
struct NodeCrash<'a> {
    node: &'a str,
    status: &'a str,
    /// The last 32 lines of the node's stderr. The beginning of a long stack trace may be cut off.
    stderr: &'a str,
    log_path: &'a str,
}

impl<'a> NodeCrash<'a> {
    fn parse(text: &'a str) -> Option<NodeCrash<'a>> {
        let (node, rest) = text
            .strip_prefix("Node ")?
            .split_once(" crashed with exit status ")?;
        let (status, rest) = rest.split_once(". Before crashing")?;
        let (_, rest) = rest.split_once("And to STDERR:")?;
        let (stderr, rest) = rest.split_once("Full STDERR logs are available in ")?;
        Some(NodeCrash {
            node,
            status,
            stderr: stderr.trim_matches('\n'),
            log_path: rest.lines().next()?,
        })
    }

    /// Describes the crash. `log` is the node's complete stderr, if it is available.
    fn describe(&self, log: Option<&str>) -> String {
        let mut text = format!(
            "Node {} crashed with exit status {}.",
            self.node, self.status
        );
        if self.stderr.contains(SCANNER_ERROR) {
            text += &format!(" It logged `{SCANNER_ERROR}`. {LIMIT_OF_GO_LIBRARY}");
        } else if let Some(cause) = crash_cause_from_log(log.unwrap_or(self.stderr)) {
            text += &format!(" {cause}");
        }
        if self.stderr.is_empty() {
            text += "\nIt wrote nothing to stderr.";
        } else {
            text += "\nIts last lines on stderr:";
            text.extend(self.stderr.lines().map(|line| format!("\n  {line}")));
        }
        format!("{text}\nIts log is {}.", self.log_path)
    }
}

#[cfg(unix)]
use crate::cluster::host::crash_cause_from_log;

/// A stub for WebAssembly builds, which do not store runs and therefore have no logs to read.
#[cfg(not(unix))]
fn crash_cause_from_log(_: &str) -> Option<String> {
    None
}

/// Returns the exceptions that checkers threw, each formatted as `class: message`. `section` is the results map or one
/// checker's part of it, and may contain nested sections.
pub(crate) fn exceptions(section: &Value) -> Vec<String> {
    // A checker that passed may list the clients' errors, which are not exceptions of its own.
    if section.get("valid?") == Some(&Value::Bool(true)) {
        return Vec::new();
    }
    let Some(error) = section.get("error") else {
        let parts = section.as_map().into_iter().flatten();
        return parts.flat_map(|(_, part)| exceptions(part)).collect();
    };
    // In older versions of Jepsen, the error is the text of a stack trace.
    if let Some(trace) = error.as_str() {
        let messages = trace
            .lines()
            .filter(|line| !line.trim_start().starts_with("at "));
        return messages.map(str::to_owned).collect();
    }
    // In newer versions, the error is a map, and its `via` field holds the chain of exceptions.
    let chain = error
        .get("via")
        .and_then(Value::as_seq)
        .into_iter()
        .flatten();
    chain
        .filter_map(|exception| {
            let message = exception.get("message").and_then(Value::as_str);
            let lines: Vec<&str> = message.unwrap_or_default().lines().map(str::trim).collect();
            Some(format!("{}: {}", exception.get("type")?, lines.join(" ")))
        })
        .collect()
}

/// If the exception says that Java could not start a program, returns that program's name.
fn missing_program(exception: &str) -> Option<&str> {
    let (_, rest) = exception.split_once("Cannot run program \"")?;
    let (program, _) = rest.split_once('"')?;
    Some(program)
}

/// Returns the text of a Java exception without the leading class name.
pub(super) fn strip_class_name(exception: &str) -> &str {
    match exception.split_once(": ") {
        Some((class, text)) if class.contains('.') && !class.contains(char::is_whitespace) => text,
        _ => exception,
    }
}

/// The test inputs are excerpts of logs from Maelstrom 0.2.4.
#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;
    use crate::edn;

    fn parse_crash(log: &str, node_log: Option<&str>) -> MaelstromFailure {
        let (_, trace) = log.split_once("Test crashed!").unwrap();
        MaelstromFailure::of_crashed_test(trace, None, |_| node_log.map(str::to_owned)).unwrap()
    }

    fn harness_failure(text: &str) -> MaelstromFailure {
        MaelstromFailure::Harness(text.to_owned())
    }

    #[test]
    fn node_crash_report_includes_error_and_stderr() {
        let MaelstromFailure::Node(text) = parse_crash(include_str!("logs/crash.txt"), None) else {
            panic!("the node is at fault");
        };
        expect![[r#"
            Node n0 crashed with exit status 1. Its last error: Traceback (most recent call last): KeyError: 'mesage'
            Its last lines on stderr:
              got init
              got echo
              got echo
              Traceback (most recent call last):
                File "/home/ann/node.py", line 11, in <module>
                  if mode=='crash' and n==3: b['mesage']
                                             ~^^^^^^^^^^
              KeyError: 'mesage'
            Its log is /home/ann/store/echo/20261227T004312.838Z/node-logs/n0.log."#]]
        .assert_eq(&text);
    }

    /// Maelstrom quotes only the last 32 lines of stderr. Here, the panic message comes before those lines.
    #[test]
    fn cause_is_read_from_node_log_if_quoted_stderr_lacks_it() {
        let log = format!(
            "panic: nil map\n\n{}",
            "main.handle()\n\t/n.go:9\n".repeat(40)
        );
        let text = parse_crash(include_str!("logs/crash.txt"), Some(&log)).to_string();
        let first_line = text.lines().next().unwrap();
        assert!(first_line.ends_with("panic: nil map"), "{text}");
    }

    #[test]
    fn init_timeout_and_spawn_error_are_node_failures() {
        for (log, cause) in [
            (
                include_str!("logs/silent.txt"),
                "Expected node n0 to respond to an init",
            ),
            (
                include_str!("logs/no-interpreter.txt"),
                "Cannot run program \"/home/ann/noint.py\"",
            ),
        ] {
            let failure = parse_crash(log, None);
            assert!(
                matches!(&failure, MaelstromFailure::Node(text) if text.starts_with(cause)),
                "{failure:?}"
            );
        }
    }

    #[test]
    fn missing_git_is_harness_failure() {
        let log = include_str!("logs/no-git.txt");
        let expected = harness_failure("Maelstrom cannot run git: install it and try again");
        assert_eq!(parse_crash(log, None), expected);
        assert_eq!(MaelstromFailure::of_output(log), expected);
    }

    #[test]
    fn missing_gnuplot_is_reported_only_for_unknown_verdict() {
        let results = include_str!("logs/no-gnuplot.edn");
        let failure = |text: &str| MaelstromFailure::of_results(&edn::parse(text).unwrap());
        let expected = harness_failure("Maelstrom cannot run gnuplot: install it and try again");
        assert_eq!(failure(results), Some(expected));
        let invalid = results.replace("\n :valid? :unknown}", "\n :valid? false}");
        assert_eq!(failure(&invalid), None);
    }

    #[test]
    fn workload_checker_error_is_harness_failure_only_if_out_of_memory() {
        let results = r#"{:perf {:valid? true}, :valid? :unknown,
            :workload {:valid? :unknown, :error {:via [{:type java.lang.ClassCastException, :message "no order"}]}}}"#;
        let failure = |text: &str| MaelstromFailure::of_results(&edn::parse(text).unwrap());
        assert_eq!(failure(results), None);
        assert!(failure(&results.replace("ClassCastException", "OutOfMemoryError")).is_some());
    }

    #[test]
    fn exception_of_the_whole_analysis_is_reported() {
        let results = |class: &str| {
            let text = format!(
                r#"{{:valid? :unknown, :error {{:via [{{:type java.lang.{class}, :message "why"}}]}}}}"#
            );
            edn::parse(&text).unwrap()
        };
        assert_eq!(
            MaelstromFailure::of_results(&results("OutOfMemoryError")),
            Some(harness_failure(
                "Maelstrom's checker ran out of memory (java.lang.OutOfMemoryError: why)"
            ))
        );
        // A node can cause any other exception.
        let other = results("AssertionError");
        assert_eq!(MaelstromFailure::of_results(&other), None);
        assert_eq!(
            crate::run::store::failed_checkers(&other).unwrap(),
            "analysis: the checker threw java.lang.AssertionError: why"
        );
    }

    #[test]
    fn output_is_summarized_by_root_cause_or_last_lines() {
        for (output, expected) in [
            (
                include_str!("logs/no-display.txt"),
                "Maelstrom failed: java.awt.HeadlessException",
            ),
            ("Can't be negative\n", "Maelstrom failed: Can't be negative"),
            ("", "Maelstrom failed without any output"),
        ] {
            assert_eq!(
                MaelstromFailure::of_output(output),
                harness_failure(expected)
            );
        }
    }
}
