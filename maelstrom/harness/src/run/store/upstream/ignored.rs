//! Finds the nodes that Maelstrom ignored. After a line that it cannot parse or deliver, Maelstrom logs an error and
//! stops reading the node's stdout. The test goes on, and to the clients the node has merely stopped answering.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::iter::{self, Peekable};
use std::path::Path;
use std::time::Duration;

use super::failure::strip_class_name;
use super::read_record;
use crate::cluster::service;
use crate::cluster::trace::{EndpointRole, role};
use crate::run::warning::{Warning, WarningKind, format_seconds};
use crate::tools::text::cut_off;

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

/// How long Maelstrom's clients wait for a reply.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(5);

/// How far the latest kill or pause of a node has come.
enum Outage {
    /// The process is being killed or is dead, so it may have left half a line.
    Killed,
    /// The node is paused, or its next process is starting.
    Unavailable,
    /// The nemesis reported the repair in this line of the log.
    Over(String),
}

impl Outage {
    /// Returns the stage that a line of the log announces for `node`, if any.
    fn after(line: &str, node: &str, before: Option<&Outage>) -> Option<Outage> {
        let (_, event) = line
            .split_once("maelstrom.db: ")
            .or_else(|| line.split_once(":nemesis\t:info\t"))?;
        let is_step = |step: &str| event.strip_prefix(step) == Some(node);
        let has_result = |result: &str| event.contains(&format!("\"{node}\" {result}"));
        match before {
            _ if is_step("Killing ") => Some(Outage::Killed),
            _ if has_result(":paused") => Some(Outage::Unavailable),
            Some(Outage::Killed) if is_step("Setting up ") => Some(Outage::Unavailable),
            Some(Outage::Unavailable) if has_result(":started") || has_result(":resumed") => {
                Some(Outage::Over(line.to_owned()))
            }
            _ => None,
        }
    }

    /// Returns whether the outage has used up some of the time that a client waited until the time of `line`.
    fn delays_reply_at(&self, line: &str) -> bool {
        match self {
            Outage::Killed | Outage::Unavailable => true,
            Outage::Over(repair) => {
                time_between(repair, line).is_some_and(|time| time < CLIENT_TIMEOUT)
            }
        }
    }
}

/// A node whose output Maelstrom stopped reading.
pub(crate) struct IgnoredNode {
    /// What the node wrote.
    pub warning: Warning,
    /// The time of the error in the history, or `None` if the history had not begun.
    pub since: Option<Duration>,
}

/// Returns the ignored nodes in a log, earliest first.
pub(super) fn read(log: &Path) -> Vec<IgnoredNode> {
    let lines = File::open(log)
        .into_iter()
        .flat_map(|file| BufReader::new(file).split(b'\n').map_while(Result::ok));
    let nodes = read_record(log).unwrap_or_default().nodes;
    from_lines(lines.map(String::from_utf8_lossy_owned), &nodes)
}

/// Returns the destination that an error calls invalid, if it is one of `nodes` or a service. Maelstrom starts those
/// side by side, and registers each only as it starts.
fn unregistered_destination<'a>(error: &'a str, nodes: &[String]) -> Option<&'a str> {
    let (_, rest) = error.strip_prefix("Invalid dest")?.split_once(":dest \"")?;
    let (dest, _) = rest.split_once('"')?;
    (nodes.iter().any(|node| node == dest) || service::NAMES.contains(&dest)).then_some(dest)
}

fn from_lines(lines: impl Iterator<Item = String>, nodes: &[String]) -> Vec<IgnoredNode> {
    let mut start_line = None;
    let mut ignored: Vec<IgnoredNode> = Vec::new();
    let mut previous_line = String::new();
    let mut outages: BTreeMap<&str, Outage> = BTreeMap::new();
    // The teardown itself causes errors: a killed node leaves half a line, and its peers still send it messages.
    let mut lines = lines
        .take_while(|line| !line.contains(TEARDOWN_LINE))
        .peekable();
    while let Some(line) = lines.next() {
        if line.contains(STARTED_LINE) {
            start_line = Some(line.clone());
        }
        // Most lines are about operations.
        if line.contains("maelstrom.db: ") || line.contains(":nemesis") {
            for node in nodes {
                let stage = Outage::after(&line, node, outages.get(node.as_str()));
                outages.extend(stage.map(|stage| (node.as_str(), stage)));
            }
        }
        if let Some(node) = node_in_error_header(&previous_line)
            && !matches!(outages.get(node), Some(Outage::Killed))
            && ignored
                .iter()
                .all(|earlier| earlier.warning.node.as_deref() != Some(node))
        {
            let error = strip_class_name(&line).trim_start_matches("Assert failed: ");
            let late_endpoint = if start_line.is_none() {
                unregistered_destination(error, nodes)
            } else {
                None
            };
            let since = start_line
                .as_ref()
                .and_then(|start| time_between(start, &previous_line));
            let (kind, mut first) = match late_endpoint {
                Some(dest) => (WarningKind::LostStartRace, describe_start_race(node, dest)),
                None => {
                    // A node that forwards a request also waits for the outage of another node.
                    let was_delayed = outages
                        .values()
                        .any(|outage| outage.delays_reply_at(&previous_line));
                    let kind = match kind_of_error(error) {
                        WarningKind::ReplyToGoneClient if was_delayed => WarningKind::MutedNode,
                        kind => kind,
                    };
                    (kind, describe_error(node, since, kind, error))
                }
            };
            // After a colon, the next lines quote the node's output.
            if error.ends_with(':') {
                first += &format!(" `{}`", read_quote(&mut lines));
            }
            let warning = Warning::of_node(kind, node, 1, first);
            ignored.push(IgnoredNode { warning, since });
        }
        previous_line = line;
    }
    ignored
}

/// Returns the node that a line such as `[n1 stdout] maelstrom.process: Error!` names. Maelstrom
/// logs an error on two lines: this header, and then the exception.
fn node_in_error_header(line: &str) -> Option<&str> {
    let (before, after) = line.split_once(" stdout]")?;
    let (_, node) = before.rsplit_once('[')?;
    after.contains("Error!").then_some(node)
}

fn describe_start_race(node: &str, dest: &str) -> String {
    format!(
        "{node} wrote to {dest} before Maelstrom had started it, so Maelstrom ignored {node} from \
         then on. A node is safe once it has received a request after init."
    )
}

/// Says from when on and why Maelstrom ignored `node`. `kind` is the classification of `error`.
fn describe_error(node: &str, since: Option<Duration>, kind: WarningKind, error: &str) -> String {
    let period = match since {
        Some(since) => format!(" from {} on", format_seconds(since)),
        None => String::new(),
    };
    let reason = if kind == WarningKind::ReplyToGoneClient
        && let Some(client) = client_in(error)
    {
        format!("because {node} replied to {client} after that client had timed out or closed")
    } else if kind == WarningKind::MutedNode {
        format!(
            "because {node} answered a request whose client had timed out during a kill or pause. A correct node does \
             that too. Test these faults on Eddy instead"
        )
    } else if kind == WarningKind::RepeatedInitOk {
        format!("because {node} sent a second or a late init_ok")
    } else {
        format!("after this error: {}", cut_off(error, MAX_ERROR_CHARS))
    };
    format!("Maelstrom ignored all output of {node}{period}, {reason}")
}

/// Consumes a quotation of a node's output, up to Maelstrom's advice or the stack trace. Returns
/// the start of the quotation as one line.
fn read_quote(lines: &mut Peekable<impl Iterator<Item = String>>) -> String {
    let is_quoted = |line: &String| QUOTE_ENDS.iter().all(|end| !line.starts_with(end));
    let quoted_lines: Vec<String> = iter::from_fn(|| lines.next_if(is_quoted))
        .take(MAX_QUOTED_LINES)
        .map(|line| line.trim().to_owned())
        .collect();
    cut_off(quoted_lines.join(" ").trim(), MAX_ERROR_CHARS)
}

/// Classifies an error that Maelstrom logged about a line of a node's output.
fn kind_of_error(error: &str) -> WarningKind {
    if error.starts_with("Invalid source") {
        WarningKind::UnknownSource
    } else if error.starts_with("No such node in network") {
        // The destination passed Maelstrom's validation, and then disappeared. Only a client can do
        // that.
        WarningKind::ReplyToGoneClient
    } else if !error.starts_with("Invalid dest") {
        WarningKind::MalformedLine
    } else if error.contains("\"init_ok\"") {
        WarningKind::RepeatedInitOk
    } else if error.contains(":dest \"c") {
        WarningKind::ReplyToGoneClient
    } else {
        WarningKind::UnknownDestination
    }
}

/// Returns the client that an error names as the destination.
fn client_in(error: &str) -> Option<&str> {
    let (_, rest) = error
        .split_once(":dest \"")
        .or_else(|| error.split_once("in network: \""))?;
    let (dest, _) = rest.split_once('"')?;
    (role(dest) == EndpointRole::Client).then_some(dest)
}

/// Returns the time from one line of the log to a later one, which must be less than a day.
fn time_between(earlier_line: &str, later_line: &str) -> Option<Duration> {
    const DAY_MS: i64 = 86_400_000;
    // A line begins like `2026-01-31 20:56:28,116`.
    let time_of_day_ms = |line: &str| {
        let parts = line.get(11..23)?.split([':', ',']);
        parts
            .zip([3_600_000, 60_000, 1000, 1])
            .map(|(part, unit_ms)| Some(i64::from(part.parse::<u16>().ok()?) * unit_ms))
            .sum::<Option<i64>>()
    };
    let difference_ms = time_of_day_ms(later_line)? - time_of_day_ms(earlier_line)?;
    Some(Duration::from_millis(
        difference_ms.rem_euclid(DAY_MS) as u64
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warnings_from_lines(lines: impl Iterator<Item = String>, nodes: &[String]) -> Vec<Warning> {
        from_lines(lines, nodes)
            .into_iter()
            .map(|ignored| ignored.warning)
            .collect()
    }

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
    fn late_reply_is_maelstroms_fault_only_just_after_an_outage() {
        use WarningKind::{MalformedLine, MutedNode, ReplyToGoneClient};
        let late_reply =
            "java.lang.AssertionError: Assert failed: Invalid dest for message {:dest \"c9\"}";
        let half_line = "clojure.lang.ExceptionInfo: Node n1 printed a line to STDOUT which was not well-formed JSON";
        let paused = ":nemesis\t:info\t:pause\t{\"n1\" :paused}";
        let other_paused = ":nemesis\t:info\t:pause\t{\"n10\" :paused}";
        let resumed = ":nemesis\t:info\t:resume\t{\"n1\" :resumed, \"n10\" :resumed}";
        let killed = "maelstrom.db: Killing n1";
        let starting = "maelstrom.db: Setting up n1";
        for (events, error_s, error, expected) in [
            (&[paused, resumed][..], 14, late_reply, Some(MutedNode)),
            (&[paused, resumed], 16, late_reply, Some(ReplyToGoneClient)),
            (&[other_paused, resumed], 11, late_reply, Some(MutedNode)),
            (&[killed, starting], 11, late_reply, Some(MutedNode)),
            (&[starting], 11, late_reply, Some(ReplyToGoneClient)),
            (&[killed], 11, half_line, None),
            (&[killed, starting], 11, half_line, Some(MalformedLine)),
        ] {
            let at = |second: u32, text: &str| format!("2026-01-01 10:00:{second},000\t{text}");
            let mut lines = Vec::from_iter(events.iter().map(|event| at(10, event)));
            lines.push(at(error_s, "[n1 stdout] maelstrom.process: Error!"));
            lines.push(error.to_owned());
            let nodes = ["n1", "n10"].map(str::to_owned);
            let warnings = warnings_from_lines(lines.into_iter(), &nodes);
            let kind = warnings.first().map(|warning| warning.kind);
            assert_eq!(kind, expected, "{events:?} {error_s}");
        }
    }

    #[test]
    fn stdout_errors_yield_one_warning_per_node() {
        let error = "2026-01-01 10:00:00,000{GMT}\tWARN\t[n1 stdout] maelstrom.process: Error!\n\
                     java.lang.AssertionError: Assert failed: Invalid dest for message {:src \"n1\", :dest \"c9\"}\n";
        let start = format!("2026-01-01 09:59:52,500{{GMT}}\tINFO\t{STARTED_LINE}");
        let log =
            format!("{start}\nINFO\t[n0 stderr] maelstrom.process: Error!\nfine\n{error}{error}");
        let warnings = warnings_from_lines(log.lines().map(str::to_owned), &[]);
        let [warning] = &warnings[..] else {
            panic!("{warnings:?}");
        };
        assert_eq!(
            warning.to_string(),
            "n1: 1 message to a client that is gone: Maelstrom ignored all output of n1 from 7.500 s on, because n1 \
             replied to c9 after that client had timed out or closed"
        );
    }
}
