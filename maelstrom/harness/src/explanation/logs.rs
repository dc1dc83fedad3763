//! Quotes the log lines that the nodes wrote near the events of a failure.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Record;
use crate::check::stats::NEVER_OK;
use crate::check::{Results, Verdict};
use crate::history::{History, Kind, Process};
use crate::text::{cut_off, is_message_echo};
use crate::trace::{Log, LogLine};

/// These limits keep the quoted lines and the explanation on one screen.
const LINES_MAX: usize = 4;
const LINES_PER_EVENT: usize = 2;

/// A line that is older than this when an event happens is unlikely to concern that event.
const LINE_AGE_MAX: Duration = Duration::from_millis(500);

/// A node may report a stall this long after its last message, when a timeout expires.
const STALL_REPORT_DELAY_MAX: Duration = Duration::from_secs(2);

/// The maximum number of characters per line that the console shows.
const LINE_CHARS_MAX: usize = 160;

impl Results {
    /// Sets `self.log_excerpt` to the lines that each event's node logged just before it. The last events have priority,
    /// because they show the failure. Call `explain` first.
    #[doc(hidden)]
    pub fn quote_log(&mut self, history: &History, log: &Log) {
        let end_of = |at: Duration| {
            log.lines
                .partition_point(|line| i128::from(line.at_us) <= at.as_micros() as i128)
        };
        let mut positions = BTreeSet::new();
        for (node, [from, to]) in self.periods(history).into_iter().rev() {
            let end = if self.is_stall_diagnosis {
                end_of(to + STALL_REPORT_DELAY_MAX)
            } else {
                end_of(to)
            };
            // If the log was truncated before the event, the relevant lines are missing.
            if end == log.lines.len() && log.is_truncated {
                continue;
            }
            let start = from.checked_sub(LINE_AGE_MAX).map_or(0, end_of);
            let lines = (start..end).rev().filter(|&position| {
                let line = &log.lines[position];
                line.node == node && is_statement(&line.text) && !is_message_echo(&line.text)
            });
            positions.extend(lines.take(LINES_PER_EVENT.min(LINES_MAX - positions.len())));
        }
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
            .map(|_| "Log lines near the failure:".to_owned());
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

    /// Returns the node, the start and the end of each event. A run that failed without an explanation has one event: its
    /// first operation with an unknown outcome. Healthy nodes return definite errors too.
    fn periods(&self, history: &History) -> Vec<(&str, [Duration; 2])> {
        if let Some(explanation) = &self.diagnosis {
            return explanation
                .events
                .iter()
                .filter_map(|event| {
                    let end = match event.record {
                        Record::Operation(index) => history.get(index)?.time,
                        Record::Message(_) => event.at,
                        Record::Fault(_) => return None,
                    };
                    Some((&*event.place, [event.at, end]))
                })
                .collect();
        }
        let has_failed = self.verdict() != Verdict::Valid && !self.is_interrupted();
        let failure = history
            .clients()
            .find(|op| has_failed && op.kind == Kind::Info && !NEVER_OK.contains(&&*op.f));
        Vec::from_iter(failure.and_then(|op| match op.process {
            Process::Client(process) => Some((
                self.settings().node_of(process)?,
                [history.invocation(op)?.time, op.time],
            )),
            Process::Nemesis => None,
        }))
    }
}

/// Returns whether a line says something by itself, unlike the indented lines and brackets of a value that spans lines.
fn is_statement(text: &str) -> bool {
    !text.starts_with([' ', '\t']) && text.contains(char::is_alphanumeric)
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
            (7, "n0", "    key: 7,"),
            (7, "n0", "}"),
            (7, "n2", "not involved"),
            (15, "n0", "after its part"),
            (25, "n1", "nothing to show"),
        ];
        assert_eq!(
            excerpt(LOST_VALUE_HISTORY, &lines, false),
            [
                "Log lines near the failure:",
                "   0.005 s  n0: stored 7",
                "   0.025 s  n1: nothing to show",
            ]
        );
    }

    #[test]
    fn line_long_before_an_event_is_not_quoted() {
        let history = "2 invoke read nil\n2 ok read []\n".repeat(50) + LOST_VALUE_HISTORY;
        let lines = [(100, "n1", "old"), (1006, "n1", "recent")];
        assert_eq!(
            excerpt(&history, &lines, false)[1..],
            ["   1.006 s  n1: recent"]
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
    fn without_an_anomaly_the_node_of_the_first_timeout_is_quoted() {
        let timeout = "1 invoke add 7\n1 info add 7 :error :net-timeout";
        let lines = [(1, "n0", "idle"), (2, "n1", "waiting for the lock")];
        assert_eq!(
            excerpt(timeout, &lines, false)[1..],
            ["   0.002 s  n1: waiting for the lock"]
        );
    }
}
