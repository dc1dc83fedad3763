//! Draws the logs or values of several nodes at selected times. A log entry is drawn as an outline until its node has
//! marked it committed.

use eddy_bench::simulation::Run;
use eddy_bench::svg::{Svg, px};
use eddy_bench::trace::fault_intervals;
use serde::Deserialize;

use super::state::{Entry, State};

const STYLE: &str = concat!(
    include_str!("picture.css"),
    ".entry { fill: var(--card); stroke: var(--link); stroke-width: 2; stroke-dasharray: 4 3; }\n",
    ".safe { fill: var(--link); stroke: var(--link); stroke-width: 2; } .safe-text { fill: var(--card); font-weight: 650; }\n",
    ".leads { font-weight: 700; fill: var(--fg); }\n",
);

const WIDTH: f64 = 960.0;
/// The width of the column of node names.
const LEFT: f64 = 74.0;
/// The space above the first node, which fits a two-line caption for each moment.
const TOP: f64 = 70.0;
/// The height of a line of text.
const LINE: f64 = 21.0;
/// The vertical distance between two nodes.
const PITCH: f64 = 74.0;
/// The space below the last node, for the legend.
const BOTTOM: f64 = 44.0;
/// The size of an entry with a short text.
const ENTRY: (f64, f64) = (56.0, 32.0);
const GAP: f64 = 6.0;
/// The width of one character, including its share of the padding.
const CHAR_WIDTH: f64 = 12.0;

/// The picture's specification in `lesson.toml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Logs {
    pub file: String,
    /// The picture's alt text.
    pub title: String,
    /// The nodes from top to bottom.
    pub lanes: Vec<String>,
    /// The moments to show, each as a time in seconds since the history began and a caption.
    pub moments: Vec<(f64, String)>,
    /// If set, each log is drawn starting at this index, with the term of each entry. Otherwise its tail is drawn.
    pub from_index: Option<usize>,
}

impl Logs {
    /// Returns the picture as a standalone SVG document.
    pub fn draw(&self, run: &Run) -> Result<String, String> {
        let lines = self.moments.iter().map(|(_, text)| text.lines().count());
        let top = TOP + LINE * lines.max().unwrap_or(0).saturating_sub(2) as f64;
        let pitch = PITCH + self.from_index.map_or(0.0, |_| LINE);
        let height = top + pitch * self.lanes.len() as f64 + BOTTOM;
        let attributes = [
            ("role", "img".to_owned()),
            ("aria-label", self.title.clone()),
        ];
        let mut svg = Svg::new(WIDTH, height, &attributes, STYLE);
        rect(&mut svg, "card", (0.5, 0.5), (WIDTH - 1.0, height - 1.0));
        let column_width = (WIDTH - LEFT) / self.moments.len() as f64;
        let mut has_logs = false;
        for (row, node) in self.lanes.iter().enumerate() {
            let y = top + pitch * row as f64;
            svg.text("name", (16.0, y + 36.0), node);
            for (position, (at, _)) in self.moments.iter().enumerate() {
                let x = LEFT + column_width * position as f64;
                match state(run, node, *at)? {
                    Some(state) => {
                        has_logs |= state.committed.is_some();
                        self.draw_state(&mut svg, &state, (x, y), column_width - 16.0);
                    }
                    None => svg.text("never-text", (x, y + 36.0), "dead"),
                }
            }
        }
        for (position, (_, text)) in self.moments.iter().enumerate() {
            let x = LEFT + column_width * position as f64;
            if position > 0 {
                svg.line("tick", (x - 14.0, 14.0), (x - 14.0, height - BOTTOM));
            }
            for (line, text) in text.lines().enumerate() {
                svg.text("", (x, 30.0 + LINE * line as f64), text);
            }
        }
        if has_logs {
            legend(&mut svg, height - 18.0);
        }
        Ok(svg.finish())
    }

    /// Draws a node's role, and as many entries as fit in the available width.
    fn draw_state(&self, svg: &mut Svg, state: &State, (x, y): (f64, f64), available_width: f64) {
        let is_leader = ["leader", "primary"].contains(&&*state.role);
        let class = if is_leader { "small leads" } else { "small" };
        svg.text(class, (x, y + 10.0), &state.role_in_term());
        // Skip the no-op entries with which leaders begin their terms. They have no text.
        let entries: Vec<(usize, &Entry)> = state
            .entries_from(self.from_index.unwrap_or(1))
            .filter(|(_, entry)| !entry.text().is_empty())
            .collect();
        let longest = entries.iter().map(|(_, entry)| entry.text().len()).max();
        let width = ENTRY.0.max(CHAR_WIDTH * longest.unwrap_or(0) as f64);
        let visible_max = (available_width / (width + GAP)) as usize;
        let hidden_count = match self.from_index {
            Some(_) => 0,
            None => entries.len().saturating_sub(visible_max),
        };
        for (position, (index, entry)) in
            entries[hidden_count..].iter().take(visible_max).enumerate()
        {
            let is_committed = state.committed.is_none() || state.is_committed(*index);
            let (frame, label) = if is_committed {
                ("safe", "safe-text middle")
            } else {
                ("entry", "middle")
            };
            let left = x + (width + GAP) * position as f64;
            let middle = left + width / 2.0;
            rect(svg, frame, (left, y + 18.0), (width, ENTRY.1));
            svg.text(label, (middle, y + 40.0), &entry.text());
            if let Some(term) = self.from_index.and(entry.term()) {
                svg.text("small middle", (middle, y + 67.0), &format!("term {term}"));
            }
        }
    }
}

/// Draws the legend for committed and uncommitted entries.
fn legend(svg: &mut Svg, y: f64) {
    let entries = [
        ("entry", LEFT, "log entry"),
        ("safe", LEFT + 180.0, "the node knows that it is committed"),
    ];
    for (class, x, text) in entries {
        rect(svg, class, (x, y - 12.0), (26.0, 14.0));
        svg.text("small", (x + 34.0, y), text);
    }
}

/// Returns a node's latest reported state at a time in seconds, or `None` if the node is down then.
fn state(run: &Run, node: &str, at: f64) -> Result<Option<State>, String> {
    let at = (at * 1e6).round() as i64;
    let is_dead = fault_intervals(run.history()).iter().any(|fault| {
        let [from, to] = [fault.from, fault.to].map(|at| at.as_micros() as i64);
        fault.name == "kill"
            && (from..to).contains(&at)
            && fault.nodes.iter().any(|target| target == node)
    });
    if is_dead {
        return Ok(None);
    }
    State::of(run, node, at).map(Some)
}

pub(super) fn rect(svg: &mut Svg, class: &str, at: (f64, f64), size: (f64, f64)) {
    let rect = svg.element("rect").with("class", class);
    rect.with("x", px(at.0))
        .with("y", px(at.1))
        .with("width", px(size.0))
        .with("height", px(size.1))
        .with("rx", px(4.0))
        .empty();
}
