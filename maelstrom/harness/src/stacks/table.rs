//! Formats a summary of stacks, for the console and for the report.

use std::collections::BTreeSet;
use std::path::Path;

use super::summary::{Group, LastException, NodeStacks};
use super::{Frame, Stacks};
use crate::text::{counted, list, shortened};

/// A source line is cut to this length, so that its callers fit beside it.
const SOURCE_CHARS_MAX: usize = 60;

/// An exception is cut to this length, so that its line fits 100 columns.
const EXCEPTION_CHARS_MAX: usize = 78;

/// Three callers lead from a node's own `rpc` function through a helper to the handler.
const CALLERS_MAX: usize = 3;

/// More similar nodes than this are counted instead of named.
const NAMED_NODES_MAX: usize = 4;

impl Stacks {
    /// Returns a heading and a table for each node of the summary. The result is empty if there is nothing to show.
    pub fn lines(&self) -> Vec<String> {
        self.nodes
            .iter()
            .flat_map(|node| node.lines(self.moment.as_deref()))
            .collect()
    }

    /// Returns the line that says why a stuck node has no table, and what to do instead.
    pub fn note(&self) -> Option<String> {
        self.note.clone()
    }
}

impl NodeStacks {
    fn lines(&self, moment: Option<&str>) -> Vec<String> {
        let groups = self.distinct_groups();
        let digits = |group: &Group| group.count.to_string().len();
        let most_digits = groups.iter().map(|(group, _)| digits(group)).max();
        let rows = Vec::from_iter(groups.iter().map(|(group, callers)| {
            let mut row = self.row(group, callers);
            row[0].insert_str(0, &" ".repeat(most_digits.unwrap_or(0) - digits(group)));
            row
        }));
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
        let input = match &self.exception {
            Some(exception) => exception.lines(),
            None if self.ignores_input && !self.has_lost_reader() => {
                vec!["  No thread is reading standard input.".to_owned()]
            }
            None => Vec::new(),
        };
        let omission = self.omission.iter().map(|text| format!("  note: {text}"));
        [self.heading(moment)]
            .into_iter()
            .chain(input)
            .chain(lines)
            .chain(omission)
            .collect()
    }

    /// Returns whether the thread that read the input seems to have ended, instead of waiting.
    fn has_lost_reader(&self) -> bool {
        self.ignores_input && (self.exception.is_some() || self.groups.is_empty())
    }

    fn heading(&self, moment: Option<&str>) -> String {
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
        let node = &self.node;
        let mut heading = match moment {
            _ if self.has_lost_reader() => {
                format!("No thread of {node} reads standard input any more")
            }
            Some(moment) => format!("Where {node} waits {moment}"),
            None => format!("Where {node} waits"),
        };
        if !remarks.is_empty() {
            heading += &format!(" ({})", remarks.join("; "));
        }
        let has_rows = self.exception.is_some() || !self.groups.is_empty();
        heading + if has_rows { ":" } else { "." }
    }

    /// Returns each group with the callers to show. Groups whose rows would read the same get the first caller in which they
    /// differ. If they differ in nothing that a row shows, they are merged.
    fn distinct_groups(&self) -> Vec<(Group, Vec<String>)> {
        let nearest_callers = |group: &Group| {
            // Python gives a comprehension a frame of its own, on the line of its caller.
            let own_line = group.stack.frames.first().map(Frame::location);
            let callers = group
                .stack
                .frames
                .iter()
                .skip_while(|frame| Some(frame.location()) == own_line)
                .filter(|frame| !self.is_dispatcher(frame));
            Vec::from_iter(callers.take(CALLERS_MAX).map(Frame::location))
        };
        // The first cell has the count.
        let text = |group: &Group, callers: &[String]| self.row(group, callers)[1..].to_vec();
        let locations =
            |group: &Group| Vec::from_iter(group.stack.frames.iter().map(Frame::location));
        let mut distinct: Vec<(Group, Vec<String>)> = Vec::new();
        for group in &self.groups {
            let mut callers = nearest_callers(group);
            let own = locations(group);
            let differences: BTreeSet<usize> = self
                .groups
                .iter()
                .filter(|other| text(other, &nearest_callers(other)) == text(group, &callers))
                .filter_map(|twin| {
                    let other = locations(twin);
                    (0..own.len()).find(|&index| other.get(index) != Some(&own[index]))
                })
                .collect();
            callers.extend(differences.into_iter().map(|index| own[index].clone()));
            let is_same = |(other, its_callers): &&mut (Group, Vec<String>)| {
                text(other, its_callers) == text(group, &callers)
            };
            match distinct.iter_mut().find(is_same) {
                Some((twin, _)) => twin.count += group.count,
                None => distinct.push((group.clone(), callers)),
            }
        }
        distinct
    }

    /// Returns the count, the call, the location, and the source line with further remarks.
    fn row(&self, group: &Group, callers: &[String]) -> [String; 4] {
        let stack = &group.stack;
        let frame = stack.frames.first();
        let source = frame.and_then(|frame| frame.source.as_ref());
        let mut details = Vec::from_iter(source.map(|source| shortened(source, SOURCE_CHARS_MAX)));
        if !callers.is_empty() {
            details.push(format!("called from {}", callers.join(", ")));
        }
        details.extend(stack.role.iter().map(|role| format!("({role})")));
        if group.count == 0 {
            details.push("(most other nodes have one)".to_owned());
        }
        [
            counted(group.count, stack.unit.as_ref().unwrap_or(&self.unit)),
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

impl LastException {
    fn lines(&self) -> Vec<String> {
        let summary = shortened(&self.summary, EXCEPTION_CHARS_MAX);
        let mut lines = vec![format!("  its last exception  {summary}")];
        if let Some(frame) = &self.frame {
            let source = shortened(
                frame.source.as_deref().unwrap_or_default(),
                SOURCE_CHARS_MAX,
            );
            let line = format!("  raised at           {}  {source}", frame.location());
            lines.push(line.trim_end().to_owned());
        }
        lines
    }
}

impl Frame {
    /// Returns the line number and a short name of the file, or else the function.
    pub(super) fn location(&self) -> String {
        if self.file.is_empty() {
            return self.function.clone();
        }
        let path = Path::new(&self.file);
        let name = if path.is_absolute() {
            path.file_name()
                .and_then(|name| name.to_str())
                .unwrap_or(&self.file)
        } else {
            &self.file
        };
        format!("{}:{}", name.trim_start_matches("./"), self.line)
    }
}
