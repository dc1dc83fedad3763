//! Chooses the log lines that accompany the explanation of a stall.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::limits::Limit;
use crate::text::{cut_off, is_message_echo};
use crate::trace::{Log, LogLine};

/// The maximum number of nodes whose logs are quoted.
const NODES_MAX: usize = 3;

/// How many different lines are quoted from the end of a node's log.
const LAST_LINES: usize = 2;

/// A line is cut to this length, so that its count fits on the console too.
const LINE_CHARS_MAX: usize = 130;

/// Returns each node's last lines and the line that it repeated most after `since`, in chronological order. `suspects`
/// are quoted before other nodes.
pub(super) fn quote<'a>(
    log: &'a Log,
    suspects: impl Iterator<Item = &'a String>,
    since: Duration,
) -> Vec<LogLine> {
    let since_us = since.as_micros() as i64;
    // For each node, the last line of each pattern, and how often the pattern occurred during the wait.
    let mut by_node: BTreeMap<&String, BTreeMap<String, (usize, u64)>> = BTreeMap::new();
    for (position, line) in log.lines.iter().enumerate() {
        if !line.text.trim().is_empty() && !is_message_echo(&line.text) {
            let patterns = by_node.entry(&line.node).or_default();
            let (last, count) = patterns.entry(pattern(&line.text)).or_default();
            (*last, *count) = (position, *count + u64::from(line.at_us >= since_us));
        }
    }
    let other_nodes = Vec::from_iter(by_node.keys().copied());
    let logs = suspects
        .chain(other_nodes)
        .filter_map(|node| by_node.remove(node));
    let mut quoted: BTreeMap<usize, u64> = BTreeMap::new();
    for patterns in logs.take(NODES_MAX) {
        let mut lines = Vec::from_iter(patterns.into_values());
        lines.sort_unstable();
        quoted.extend(lines.iter().rev().take(LAST_LINES).copied());
        quoted.extend(lines.iter().max_by_key(|(_, count)| *count).copied());
    }
    let with_count = |(position, count): (usize, u64)| {
        let mut line = log.lines[position].clone();
        if count > 1 {
            let text = cut_off(&line.text, LINE_CHARS_MAX);
            line.text = format!("{text} ({} such lines)", Limit::Count(count));
        }
        line
    };
    quoted.into_iter().map(with_count).collect()
}

/// Removes the digits from a line, so that lines which differ only in times, terms or node numbers are equal.
fn pattern(text: &str) -> String {
    text.replace(|c: char| c.is_ascii_digit(), "")
}
