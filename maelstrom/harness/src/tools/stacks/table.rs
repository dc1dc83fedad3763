//! Formats a summary of stacks, for the console and for the report.

use std::collections::BTreeSet;
use std::path::Path;

use super::summary::{Group, LastException, NodeStacks};
use super::{Frame, Stacks};
use crate::tools::text::{counted, list, shortened};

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
        let mut lines = vec![self.heading(moment)];
        if let Some(exception) = &self.exception {
            lines.extend(exception.lines());
        } else if self.ignores_input && !self.has_lost_reader() {
            lines.push("  No thread is reading standard input.".to_owned());
        }
        lines.extend(self.table());
        if let Some(omission) = &self.omission {
            lines.push(format!("  note: {omission}"));
        }
        lines
    }

    /// Returns one line per distinct group, with aligned columns.
    fn table(&self) -> Vec<String> {
        let groups = self.distinct_groups();
        let digits = |group: &Group| group.count.to_string().len();
        let most_digits = groups
            .iter()
            .map(|(group, _)| digits(group))
            .max()
            .unwrap_or(0);
        let mut rows = Vec::new();
        for (group, callers) in &groups {
            let mut row = self.row(group, callers);
            // Align the numbers to the right.
            row.count
                .insert_str(0, &" ".repeat(most_digits - digits(group)));
            rows.push(row);
        }
        let mut widths = [0; 3];
        for row in &rows {
            for (width, cell) in widths.iter_mut().zip(row.aligned_cells()) {
                *width = cell.chars().count().max(*width);
            }
        }
        let mut lines = Vec::new();
        for (row, (group, _)) in rows.iter().zip(&groups) {
            lines.push(row.format(widths));
            if group.omitted > 0 {
                lines.push(format!(
                    "  … {}, in stacks/",
                    counted(group.omitted, "more row")
                ));
            }
        }
        lines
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
        let mut heading = if self.has_lost_reader() {
            format!("No thread of {node} reads standard input any more")
        } else if let Some(moment) = moment {
            format!("Where {node} waits {moment}")
        } else {
            format!("Where {node} waits")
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
        let mut distinct: Vec<(Group, Vec<String>)> = Vec::new();
        for group in &self.groups {
            let callers = self.distinguishing_callers(group);
            let row = self.row(group, &callers);
            let twin = distinct
                .iter_mut()
                .find(|(other, other_callers)| self.row(other, other_callers).has_same_text(&row));
            match twin {
                Some((twin, _)) => {
                    twin.count += group.count;
                    twin.omitted += group.omitted;
                }
                None => distinct.push((group.clone(), callers)),
            }
        }
        distinct
    }

    /// Returns the nearest callers of `group`. For each group whose row would read the same, also
    /// returns the first location in which the two stacks differ.
    fn distinguishing_callers(&self, group: &Group) -> Vec<String> {
        let locations =
            |group: &Group| Vec::from_iter(group.stack.frames.iter().map(Frame::location));
        let mut callers = self.nearest_callers(group);
        let row = self.row(group, &callers);
        let own = locations(group);
        let differences: BTreeSet<usize> = self
            .groups
            .iter()
            .filter(|other| {
                self.row(other, &self.nearest_callers(other))
                    .has_same_text(&row)
            })
            .filter_map(|twin| {
                let other = locations(twin);
                (0..own.len()).find(|&index| other.get(index) != Some(&own[index]))
            })
            .collect();
        callers.extend(differences.into_iter().map(|index| own[index].clone()));
        callers
    }

    /// Returns the locations of the innermost callers, without dispatchers.
    fn nearest_callers(&self, group: &Group) -> Vec<String> {
        let frames = &group.stack.frames;
        // Python gives a comprehension a frame of its own, on the line of its caller.
        let own_line = frames.first().map(Frame::location);
        frames
            .iter()
            .skip_while(|frame| Some(frame.location()) == own_line)
            .filter(|frame| !self.is_dispatcher(frame))
            .take(CALLERS_MAX)
            .map(Frame::location)
            .collect()
    }

    fn row(&self, group: &Group, callers: &[String]) -> Row {
        let stack = &group.stack;
        let frame = stack.frames.first();
        let mut details = Vec::new();
        if let Some(source) = frame.and_then(|frame| frame.source.as_ref()) {
            details.push(shortened(source, SOURCE_CHARS_MAX));
        }
        if !callers.is_empty() {
            details.push(format!("called from {}", callers.join(", ")));
        }
        if let Some(role) = &stack.role {
            details.push(format!("({role})"));
        }
        if group.count == 0 {
            details.push("(most other nodes have one)".to_owned());
        }
        Row {
            count: counted(group.count, stack.unit.as_ref().unwrap_or(&self.unit)),
            call: stack.call.clone(),
            location: frame.map_or_default(Frame::location),
            details: details.join("   "),
        }
    }

    /// Returns whether a line calls different functions, as a wrapper of all handlers does.
    fn is_dispatcher(&self, caller: &Frame) -> bool {
        let callees: BTreeSet<&String> = self
            .groups
            .iter()
            .flat_map(|group| group.stack.frames.array_windows())
            .filter(|[_, outer]| outer == caller)
            .map(|[callee, _]| &callee.function)
            .collect();
        callees.len() > 1
    }
}

/// The cells of one line of a table.
struct Row {
    /// The number of stacks with their unit, such as `3 threads`.
    count: String,
    call: String,
    location: String,
    /// The source line, the callers and further remarks.
    details: String,
}

impl Row {
    fn aligned_cells(&self) -> [&str; 3] {
        [&self.count, &self.call, &self.location]
    }

    /// Returns whether the rows are equal apart from their counts.
    fn has_same_text(&self, other: &Row) -> bool {
        self.call == other.call && self.location == other.location && self.details == other.details
    }

    /// Pads the aligned cells to `widths`. Leaves out a column that is empty in all rows.
    fn format(&self, widths: [usize; 3]) -> String {
        let mut line = String::new();
        for (cell, width) in self.aligned_cells().into_iter().zip(widths) {
            if width > 0 {
                line += &format!("  {cell:width$}");
            }
        }
        format!("{line}  {}", self.details).trim_end().to_owned()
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
