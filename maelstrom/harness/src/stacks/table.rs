//! Formats a summary of stacks, for the console and for the report.

use std::collections::BTreeSet;
use std::path::Path;

use super::summary::{Group, NodeStacks};
use super::{Frame, Stacks};
use crate::text::{counted, list, shortened};

/// A source line is cut to this length, so that its callers fit beside it.
const SOURCE_CHARS_MAX: usize = 60;

/// Three callers lead from a node's own `rpc` function through a helper to the handler.
const CALLERS_MAX: usize = 3;

/// More similar nodes than this are counted instead of named.
const NAMED_NODES_MAX: usize = 4;

impl Stacks {
    /// Returns a heading and a table for each node of the summary. The result is empty if there is nothing to show.
    pub fn lines(&self) -> Vec<String> {
        self.nodes.iter().flat_map(NodeStacks::lines).collect()
    }

    /// Returns the line that says why a stuck node has no table, and what to do instead.
    pub fn note(&self) -> Option<String> {
        self.note.clone()
    }
}

impl NodeStacks {
    fn lines(&self) -> Vec<String> {
        let rows: Vec<[String; 4]> = self.groups.iter().map(|group| self.row(group)).collect();
        let widths = [0, 1, 2].map(|column| {
            let cells = rows.iter().map(|row| row[column].chars().count());
            cells.max().unwrap_or(0)
        });
        let lines = rows.iter().map(|row| {
            let mut line = String::new();
            for (cell, width) in row.iter().zip(widths).filter(|(_, width)| *width > 0) {
                line += &format!("  {cell:width$}");
            }
            format!("{line}  {}", row[3]).trim_end().to_owned()
        });
        let input = self
            .ignores_input
            .then(|| "  No thread is reading standard input.".to_owned());
        let omission = self.omission.iter().map(|text| format!("  note: {text}"));
        [self.heading()]
            .into_iter()
            .chain(input)
            .chain(lines)
            .chain(omission)
            .collect()
    }

    fn heading(&self) -> String {
        let mut remarks = Vec::new();
        match self.similar_nodes.len() {
            0 => {}
            1..=NAMED_NODES_MAX => {
                remarks.push(format!("likewise {}", list(self.similar_nodes.clone())));
            }
            count => remarks.push(format!("likewise {count} other nodes")),
        }
        if self.is_truncated {
            remarks.push("its dump is incomplete".to_owned());
        }
        if remarks.is_empty() {
            format!("Where {} waits:", self.node)
        } else {
            format!("Where {} waits ({}):", self.node, remarks.join("; "))
        }
    }

    /// Returns the count, the call, the location, and the source line with further remarks.
    fn row(&self, group: &Group) -> [String; 4] {
        let stack = &group.stack;
        let digits = |count: usize| count.to_string().len();
        let largest_count = self.groups.iter().map(|group| group.count).max();
        let indent = " ".repeat(digits(largest_count.unwrap_or(0)) - digits(group.count));
        let frame = stack.frames.first();
        let source = frame.and_then(|frame| frame.source.as_ref());
        let mut details = Vec::from_iter(source.map(|source| shortened(source, SOURCE_CHARS_MAX)));
        let callers: Vec<String> = stack
            .frames
            .iter()
            .skip(1)
            .filter(|frame| !self.is_dispatcher(frame))
            .take(CALLERS_MAX)
            .map(Frame::location)
            .collect();
        if !callers.is_empty() {
            details.push(format!("called from {}", callers.join(", ")));
        }
        details.extend(stack.role.iter().map(|role| format!("({role})")));
        if group.count == 0 {
            details.push("(most other nodes have one)".to_owned());
        }
        [
            indent + &counted(group.count, stack.unit.as_ref().unwrap_or(&self.unit)),
            stack.call.clone(),
            frame.map(Frame::location).unwrap_or_default(),
            details.join("   "),
        ]
    }

    /// Returns whether a line calls different functions, as a wrapper of all handlers does.
    fn is_dispatcher(&self, caller: &Frame) -> bool {
        let callees: BTreeSet<&String> = self
            .groups
            .iter()
            .flat_map(|group| group.stack.frames.windows(2))
            .filter(|pair| pair[1] == *caller)
            .map(|pair| &pair[0].function)
            .collect();
        callees.len() > 1
    }
}

impl Frame {
    /// Returns the line number and a short name of the file, or else the function.
    pub(super) fn location(&self) -> String {
        if self.file.is_empty() {
            return self.function.clone();
        }
        let path = Path::new(&self.file);
        let name = path.file_name().filter(|_| path.is_absolute());
        let name = name.and_then(|name| name.to_str()).unwrap_or(&self.file);
        format!("{}:{}", name.trim_start_matches("./"), self.line)
    }
}
