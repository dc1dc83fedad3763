//! Quotes the last log lines of the nodes that are involved in a failure.
//!
//! The quoted lines accompany the failure's *explanation* (`Results::diagnosis`). An explanation consists of a headline
//! and a list of the events that led to the failure.

use std::time::Duration;

use super::Record;
use crate::check::references::{Part, parts};
use crate::check::stats::NEVER_OK;
use crate::check::{Results, Verdict};
use crate::history::{History, Kind, Operation, Process};
use crate::text::{cut_off, is_message_echo};
use crate::trace::{Log, LogLine};

/// The maximum number of nodes whose logs are quoted. This limit and [`LINES_PER_NODE`] are low enough that the quoted
/// lines and the explanation of the failure fit on one screen.
const NODES_MAX: usize = 3;

const LINES_PER_NODE: usize = 3;

/// The maximum number of characters per line that the console shows.
const LINE_CHARS_MAX: usize = 160;

impl Results {
    /// Sets `self.log_excerpt`. The excerpt holds a few lines from each node that is involved in the failure. These
    /// lines immediately precede the node's last event in the explanation. Call `explain` first, because the
    /// explanation determines which nodes are involved.
    #[doc(hidden)]
    pub fn quote_log(&mut self, history: &History, log: &Log) {
        let mut positions: Vec<usize> = Vec::new();
        for (node, last_event_time) in self.involved_nodes(history) {
            let end = log
                .lines
                .partition_point(|line| line.at_us <= last_event_time.as_micros() as i64);
            // If the log was truncated before the event, the relevant lines are missing.
            if end == log.lines.len() && log.is_truncated {
                continue;
            }
            // Skip blank lines, and lines that merely print a sent or received message.
            let node_lines = (0..end).rev().filter(|&position| {
                let line = &log.lines[position];
                line.node == node && !line.text.trim().is_empty() && !is_message_echo(&line.text)
            });
            positions.extend(node_lines.take(LINES_PER_NODE));
        }
        positions.sort();
        self.log_excerpt = positions
            .into_iter()
            .map(|position| log.lines[position].clone())
            .collect();
    }

    /// Formats the [excerpt](Results::log_excerpt) for the console, with a heading. The lines use the same column
    /// layout as the explanation's events. Returns an empty list if the excerpt is empty.
    #[doc(hidden)]
    pub fn log_lines(&self) -> Vec<String> {
        let heading = self
            .log_excerpt
            .first()
            .map(|_| "Last log lines of the nodes involved:".to_owned());
        let lines = self.log_excerpt.iter().map(
            |LogLine {
                 at_us, node, text, ..
             }| {
                format!(
                    "{:>8.3} s  {node}: {}",
                    *at_us as f64 / 1e6,
                    cut_off(text, LINE_CHARS_MAX)
                )
            },
        );
        heading.into_iter().chain(lines).collect()
    }

    /// Returns the nodes that are involved in the failure, each with the time of its last event. The explanation's
    /// events are visited in reverse, so the node that gave the final, wrong reply comes first.
    fn involved_nodes(&self, history: &History) -> Vec<(String, Duration)> {
        let nodes = &self.settings().nodes;
        let completion_time =
            |operation: &Operation| history.completion(operation).unwrap_or(operation).time;
        let node_and_completion_time = |operation: &Operation| match operation.process {
            Process::Client(process) => Some((
                self.settings().node_of(process)?,
                completion_time(operation),
            )),
            Process::Nemesis => None,
        };
        let node_events: Vec<(&str, Duration)> = if let Some(explanation) = &self.diagnosis {
            // The headline names the nodes that matter. Other nodes appear in the events only for comparison.
            let headline = explanation.headline();
            let named_nodes: Vec<&String> = nodes
                .iter()
                .filter(|node| parts(&headline).contains(&Part::Word(node)))
                .collect();
            // An event's `place` is the name of a node, a client or a fault.
            let is_relevant = |place: &String| {
                if named_nodes.is_empty() {
                    nodes.contains(place)
                } else {
                    named_nodes.contains(&place)
                }
            };
            let events = explanation
                .events
                .iter()
                .filter(|event| is_relevant(&event.place));
            events
                .filter_map(|event| match event.record {
                    Record::Operation(index) => {
                        Some((&*event.place, completion_time(history.get(index)?)))
                    }
                    Record::Message(_) => Some((&*event.place, event.at)),
                    Record::Fault(_) => None,
                })
                .collect()
        } else if self.verdict() == Verdict::Valid || self.is_interrupted() {
            Vec::new()
        } else {
            // The run is not valid, but there is no explanation. Use the node that received the first unsuccessful
            // operation. Skip the operation types in `NEVER_OK`, which are not meant to succeed.
            let first_failure = history.clients().find(|op| {
                matches!(op.kind, Kind::Fail | Kind::Info) && !NEVER_OK.contains(&&*op.f)
            });
            first_failure
                .and_then(node_and_completion_time)
                .into_iter()
                .collect()
        };
        let mut involved_nodes: Vec<(String, Duration)> = Vec::new();
        for (node, at) in node_events.into_iter().rev() {
            if involved_nodes.len() < NODES_MAX
                && involved_nodes
                    .iter()
                    .all(|(listed_node, _)| listed_node != node)
            {
                involved_nodes.push((node.to_owned(), at));
            }
        }
        involved_nodes
    }
}

#[cfg(test)]
mod tests {
    use eddy_checkers::notation::history;

    use super::*;
    use crate::check::check;
    use crate::workload::{Decoder, GSet, Settings};

    /// Returns the log excerpt for a three-node run. The entries in `operations` are 10 ms apart. Each item of `lines`
    /// holds a time in milliseconds, a node name and the logged text.
    fn excerpt(operations: &str, lines: &[(i64, &str, &str)], is_truncated: bool) -> Vec<String> {
        let history = history(operations);
        let settings = Settings::new(&GSet, ["n0", "n1", "n2"].map(str::to_owned).to_vec());
        let mut results = check(&history, &GSet, &settings, None);
        results.explain(Decoder::of(&GSet), &history, None);
        let lines = lines.iter().map(|&(at_ms, node, text)| LogLine {
            at_us: 1000 * at_ms,
            next_message: 0,
            node: node.to_owned(),
            text: text.to_owned(),
        });
        let log = Log {
            lines: lines.collect(),
            is_truncated,
        };
        results.quote_log(&history, &log);
        results.log_lines()
    }

    const LOST_VALUE_HISTORY: &str = "0 invoke add 7\n0 ok add 7\n1 invoke read nil\n1 ok read []";

    #[test]
    fn each_involved_node_is_quoted_up_to_its_last_event() {
        let lines = [
            (5, "n0", "stored 7"),
            (6, "n0", r#"Sent {"src":"n0","dest":"c1","body":{}}"#),
            (
                6,
                "n0",
                r#"2026/01/02 15:04:05 Received {c1 n0 {"type":"add"}}"#,
            ),
            (7, "n2", "not involved"),
            (15, "n0", "after its part"),
            (25, "n1", "nothing to show"),
        ];
        assert_eq!(
            excerpt(LOST_VALUE_HISTORY, &lines, false),
            [
                "Last log lines of the nodes involved:",
                "   0.005 s  n0: stored 7",
                "   0.025 s  n1: nothing to show",
            ]
        );
    }

    #[test]
    fn nothing_is_quoted_for_a_valid_run_or_a_truncated_log() {
        let lines = [(5, "n0", "stored 7")];
        assert_eq!(
            excerpt(&LOST_VALUE_HISTORY.replace("[]", "[7]"), &lines, false),
            [""; 0]
        );
        assert_eq!(excerpt(LOST_VALUE_HISTORY, &lines, true), [""; 0]);
    }

    #[test]
    fn without_an_anomaly_the_node_of_the_first_unsuccessful_operation_is_quoted() {
        let timeout = "1 invoke add 7\n1 info add 7 :error :net-timeout";
        let lines = [(1, "n0", "idle"), (2, "n1", "waiting for the lock")];
        assert_eq!(
            excerpt(timeout, &lines, false)[1..],
            ["   0.002 s  n1: waiting for the lock"]
        );
    }
}
