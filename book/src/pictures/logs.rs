//! Draws the replicated logs of several nodes at selected times. Each entry is a box. The box is filled if the node
//! knows that the entry is committed, and has a dashed outline otherwise.
//!
//! Some node implementations have no log, and report their stored values instead. Those values are drawn like committed
//! entries.

use eddy_harness::cluster::trace::fault_intervals;
use eddy_harness::simulation::Run;
use eddy_harness::tools::svg::{Svg, px};
use serde::Deserialize;

use super::fault::Fault;
use super::state::{Entry, State};

const STYLE: &str = concat!(
    include_str!("picture.css"),
    ".entry { fill: var(--card); stroke: var(--link); stroke-width: 2; stroke-dasharray: 4 3; }\n",
    ".safe { fill: var(--link); stroke: var(--link); stroke-width: 2; } .safe-text { fill: var(--card); font-weight: 650; }\n",
    ".leads { font-weight: 700; fill: var(--fg); }\n",
);

/// The CSS class of a committed entry's box.
const COMMITTED_CLASS: &str = "safe";
/// The CSS classes of a committed entry's text.
const COMMITTED_TEXT_CLASSES: &str = "safe-text middle";
/// The CSS class of an uncommitted entry's box.
const UNCOMMITTED_CLASS: &str = "entry";
/// The CSS class of the label "dead", which marks a node that is down.
const DEAD_LABEL_CLASS: &str = "never-text";

const WIDTH: f64 = 960.0;
/// The width of the column of node names.
const NAME_COLUMN_WIDTH: f64 = 74.0;
/// The space above the first node's row. A two-line caption fits into this space.
const TOP_MARGIN: f64 = 70.0;
/// The height of a line of text.
const LINE_HEIGHT: f64 = 21.0;
/// The vertical distance between the rows of two nodes.
const ROW_SPACING: f64 = 74.0;
/// The space below the last node, for the legend.
const BOTTOM_MARGIN: f64 = 44.0;
/// The minimum width and height of an entry's box.
const MIN_ENTRY_SIZE: (f64, f64) = (56.0, 32.0);
const ENTRY_GAP: f64 = 6.0;
/// The width of an entry's box per character of text. This includes some padding.
const ENTRY_WIDTH_PER_CHAR: f64 = 12.0;

/// The picture's specification in `lesson.toml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Logs {
    pub file: String,
    /// The picture's alt text.
    pub title: String,
    /// The names of the nodes to draw, one per row, from top to bottom.
    pub lanes: Vec<String>,
    /// The moments to draw, one per column. Each is a pair of a time (in seconds since the history began) and a
    /// caption.
    pub moments: Vec<(f64, String)>,
    /// The log index at which drawing starts. Setting it also labels each entry with its term. With `None`, the picture
    /// shows the last entries of each log, without terms.
    pub from_index: Option<usize>,
}

impl Logs {
    /// Returns the picture as a standalone SVG document.
    pub(super) fn draw(&self, run: &Run) -> Result<String, String> {
        let caption_line_counts = self.moments.iter().map(|(_, text)| text.lines().count());
        let top = TOP_MARGIN
            + LINE_HEIGHT * caption_line_counts.max().unwrap_or(0).saturating_sub(2) as f64;
        // If `from_index` is set, each row needs an extra line for the terms.
        let row_spacing = ROW_SPACING + self.from_index.map_or(0.0, |_| LINE_HEIGHT);
        let height = top + row_spacing * self.lanes.len() as f64 + BOTTOM_MARGIN;
        let attributes = [
            ("role", "img".to_owned()),
            ("aria-label", self.title.clone()),
        ];
        let mut svg = Svg::new(WIDTH, height, &attributes, STYLE);
        draw_rect(&mut svg, "card", (0.5, 0.5), (WIDTH - 1.0, height - 1.0));
        let column_width = (WIDTH - NAME_COLUMN_WIDTH) / self.moments.len() as f64;
        let mut has_logs = false;
        for (row, node) in self.lanes.iter().enumerate() {
            let y = top + row_spacing * row as f64;
            svg.text("name", (16.0, y + 36.0), node);
            for (column, (time_secs, _)) in self.moments.iter().enumerate() {
                let x = NAME_COLUMN_WIDTH + column_width * column as f64;
                match state_at(run, node, *time_secs)? {
                    Some(state) => {
                        // `committed` is the commit index, which only a node with a log reports.
                        has_logs |= state.committed.is_some();
                        self.draw_state(&mut svg, &state, (x, y), column_width - 16.0);
                    }
                    None => svg.text(DEAD_LABEL_CLASS, (x, y + 36.0), "dead"),
                }
            }
        }
        let lanes: Vec<&str> = self.lanes.iter().map(String::as_str).collect();
        for (column, (time_secs, text)) in self.moments.iter().enumerate() {
            let x = NAME_COLUMN_WIDTH + column_width * column as f64;
            let time_us = (time_secs * 1e6).round() as i64;
            // Look a microsecond later, to leave out a partition that ends at this very moment.
            let faults = Fault::overlapping(run, &lanes, time_us, &(1..=1));
            for (row, label) in faults.into_iter().flat_map(|fault| fault.partition_lines) {
                let y = top + row_spacing * (row + 1) as f64 - 13.0;
                let right = x + column_width - 28.0;
                svg.line("wall", (x, y), (right, y));
                svg.text("fault-text end halo", (right, y + 5.0), label);
            }
            if column > 0 {
                svg.line("tick", (x - 14.0, 14.0), (x - 14.0, height - BOTTOM_MARGIN));
            }
            for (line_index, text) in text.lines().enumerate() {
                svg.text("", (x, 30.0 + LINE_HEIGHT * line_index as f64), text);
            }
        }
        if has_logs {
            draw_legend(&mut svg, height - 18.0);
        }
        Ok(svg.finish())
    }

    /// Draws a node's role, and as many entries as fit in the available width.
    fn draw_state(&self, svg: &mut Svg, state: &State, (x, y): (f64, f64), available_width: f64) {
        let is_leader = ["leader", "primary"].contains(&&*state.role);
        let class = if is_leader { "small leads" } else { "small" };
        svg.text(class, (x, y + 10.0), &state.role_and_term());
        // Skip entries without text. These are the no-ops that leaders append at the start of a term.
        let entries: Vec<(usize, &Entry)> = state
            .entries_from(self.from_index.unwrap_or(1))
            .filter(|(_, entry)| !entry.text().is_empty())
            .collect();
        let max_text_len = entries.iter().map(|(_, entry)| entry.text().len()).max();
        let width = MIN_ENTRY_SIZE
            .0
            .max(ENTRY_WIDTH_PER_CHAR * max_text_len.unwrap_or(0) as f64);
        let max_visible = (available_width / (width + ENTRY_GAP)) as usize;
        let skipped_count = match self.from_index {
            Some(_) => 0,
            None => entries.len().saturating_sub(max_visible),
        };
        for (position, (index, entry)) in entries[skipped_count..]
            .iter()
            .take(max_visible)
            .enumerate()
        {
            // A node without a log reports no commit index. All its values are drawn as committed.
            let is_committed = state.committed.is_none() || state.is_committed(*index);
            let (box_class, text_class) = if is_committed {
                (COMMITTED_CLASS, COMMITTED_TEXT_CLASSES)
            } else {
                (UNCOMMITTED_CLASS, "middle")
            };
            let left = x + (width + ENTRY_GAP) * position as f64;
            let center_x = left + width / 2.0;
            draw_rect(svg, box_class, (left, y + 18.0), (width, MIN_ENTRY_SIZE.1));
            svg.text(text_class, (center_x, y + 40.0), &entry.text());
            if let Some(term) = self.from_index.and(entry.term()) {
                svg.text(
                    "small middle",
                    (center_x, y + 67.0),
                    &format!("term {term}"),
                );
            }
        }
    }
}

/// Draws the legend for committed and uncommitted entries.
fn draw_legend(svg: &mut Svg, y: f64) {
    let legend_items = [
        (UNCOMMITTED_CLASS, NAME_COLUMN_WIDTH, "log entry"),
        (
            COMMITTED_CLASS,
            NAME_COLUMN_WIDTH + 180.0,
            "the node knows that it is committed",
        ),
    ];
    for (class, x, text) in legend_items {
        draw_rect(svg, class, (x, y - 12.0), (26.0, 14.0));
        svg.text("small", (x + 34.0, y), text);
    }
}

/// Returns the node's most recently reported state as of `time_secs`, or `None` if the node is down at that time.
fn state_at(run: &Run, node: &str, time_secs: f64) -> Result<Option<State>, String> {
    let time_us = (time_secs * 1e6).round() as i64;
    let is_dead = fault_intervals(run.history()).iter().any(|fault| {
        let [from, to] = [fault.from, fault.to].map(|time| time.as_micros() as i64);
        fault.name == "kill"
            && (from..to).contains(&time_us)
            && fault.nodes.iter().any(|target| target == node)
    });
    if is_dead {
        return Ok(None);
    }
    State::latest(run, node, time_us).map(Some)
}

pub(super) fn draw_rect(svg: &mut Svg, class: &str, position: (f64, f64), size: (f64, f64)) {
    let rect = svg.element("rect").with("class", class);
    rect.with("x", px(position.0))
        .with("y", px(position.1))
        .with("width", px(size.0))
        .with("height", px(size.1))
        .with("rx", px(4.0))
        .empty();
}
