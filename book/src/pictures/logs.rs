//! A picture of the logs or values of a few nodes at some moments. An entry is drawn as an outline until its node knows that
//! it is committed.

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
/// The room for the names of nodes.
const LEFT: f64 = 74.0;
/// The room above the first node, for two lines on what happens at each moment.
const TOP: f64 = 70.0;
/// The height of a line of text.
const LINE: f64 = 21.0;
/// The distance of two nodes.
const PITCH: f64 = 74.0;
/// The room below the last node, for the legend.
const BOTTOM: f64 = 44.0;
/// The size of an entry with a short text.
const ENTRY: (f64, f64) = (56.0, 32.0);
const GAP: f64 = 6.0;
/// The width of a character, with its share of the room around a text.
const CHARACTER: f64 = 12.0;

/// What to show, as a lesson says it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Logs {
    pub file: String,
    /// What the picture shows, for those who do not see it.
    pub title: String,
    /// The nodes from top to bottom.
    pub lanes: Vec<String>,
    /// The times in seconds since the history began, and what has happened then.
    pub moments: Vec<(f64, String)>,
    /// If it is given, each log is drawn from this index on, with the term of each entry. By default its end is drawn.
    pub from_index: Option<usize>,
}

impl Logs {
    /// Draws the picture as a file of its own.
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
        let column = (WIDTH - LEFT) / self.moments.len() as f64;
        let mut has_logs = false;
        for (row, node) in self.lanes.iter().enumerate() {
            let y = top + pitch * row as f64;
            svg.text("name", (16.0, y + 36.0), node);
            for (place, (at, _)) in self.moments.iter().enumerate() {
                let x = LEFT + column * place as f64;
                match state(run, node, *at)? {
                    Some(state) => {
                        has_logs |= state.committed.is_some();
                        self.draw_state(&mut svg, &state, (x, y), column - 16.0);
                    }
                    None => svg.text("never-text", (x, y + 36.0), "dead"),
                }
            }
        }
        for (place, (_, text)) in self.moments.iter().enumerate() {
            let x = LEFT + column * place as f64;
            if place > 0 {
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

    /// Draws a node's role, and the entries that fit into a room of this width.
    fn draw_state(&self, svg: &mut Svg, state: &State, (x, y): (f64, f64), room: f64) {
        let leads = ["leader", "primary"].contains(&&*state.role);
        let class = if leads { "small leads" } else { "small" };
        svg.text(class, (x, y + 10.0), &state.role_in_term());
        // A leader begins its term with an entry that has no text.
        let entries: Vec<(usize, &Entry)> = state
            .entries_from(self.from_index.unwrap_or(1))
            .filter(|(_, entry)| !entry.text().is_empty())
            .collect();
        let longest = entries.iter().map(|(_, entry)| entry.text().len()).max();
        let width = ENTRY.0.max(CHARACTER * longest.unwrap_or(0) as f64);
        let fitting = (room / (width + GAP)) as usize;
        let hidden = match self.from_index {
            Some(_) => 0,
            None => entries.len().saturating_sub(fitting),
        };
        for (place, (index, entry)) in entries[hidden..].iter().take(fitting).enumerate() {
            let is_safe = state.committed.is_none() || state.is_committed(*index);
            let (frame, label) = if is_safe {
                ("safe", "safe-text middle")
            } else {
                ("entry", "middle")
            };
            let left = x + (width + GAP) * place as f64;
            let middle = left + width / 2.0;
            rect(svg, frame, (left, y + 18.0), (width, ENTRY.1));
            svg.text(label, (middle, y + 40.0), &entry.text());
            if let Some(term) = self.from_index.and(entry.term()) {
                svg.text("small middle", (middle, y + 67.0), &format!("term {term}"));
            }
        }
    }
}

/// Explains the two forms of an entry.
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

/// Returns what a node showed last before a time; `None` if it is dead.
fn state(run: &Run, node: &str, at: f64) -> Result<Option<State>, String> {
    let at = (at * 1e6).round() as i64;
    let is_dead = fault_intervals(run.history()).iter().any(|fault| {
        let [from, to] = [fault.from, fault.to].map(|at| at.as_micros() as i64);
        fault.name == "kill" && (from..to).contains(&at) && fault.nodes.iter().any(|it| it == node)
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
