//! Quotes the nodes' logs of a Maelstrom run. Their lines have no times, so they cannot be placed among the messages.

use std::collections::BTreeSet;

use crate::run::store::RunDirectory;
use crate::tools::text::{cut_off, log_line_kind};

const LINES_MAX: usize = 2;
const LINE_CHARS_MAX: usize = 160;

/// Quotes the first line of each kind that these nodes logged, and returns the last few quotations.
/// The early kinds are left out, because a node logs its start and its routine work first.
pub(super) fn newest_kinds_of_line(directory: &RunDirectory, nodes: &[String]) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let mut sentences = Vec::new();
    for node in nodes {
        let log = directory.start_of_node_log(node).unwrap_or_default();
        for line in log.lines() {
            if let Some(kind) = log_line_kind(line)
                && seen.insert(kind)
            {
                let line = cut_off(line, LINE_CHARS_MAX);
                sentences.push(format!("{node} logged, at an unknown time: {line}"));
            }
        }
    }
    sentences.split_off(sentences.len().saturating_sub(LINES_MAX))
}
