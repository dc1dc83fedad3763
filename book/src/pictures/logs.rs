//! A picture of the logs or values of a few nodes at some moments. An entry is drawn as an outline until its node knows that
//! it is committed.

use eddy_bench::simulation::Run;
use eddy_bench::svg::{Svg, px};
use eddy_bench::trace::fault_intervals;
use serde::Deserialize;

const STYLE: &str = concat!(
    include_str!("picture.css"),
    ".entry { fill: var(--card); stroke: var(--link); stroke-width: 2; stroke-dasharray: 4 3; }\n",
    ".safe { fill: var(--link); stroke: var(--link); stroke-width: 2; } .safe-text { fill: var(--card); font-weight: 650; }\n",
    ".leads { font-weight: 700; fill: var(--fg); }\n",
);

const WIDTH: f64 = 960.0;
/// The room for the names of nodes.
const LEFT: f64 = 74.0;
/// The room above the first node, for what happens at each moment.
const TOP: f64 = 70.0;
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
    lanes: Vec<String>,
    /// The times in seconds since the history began, and what has happened then.
    moments: Vec<(f64, String)>,
}

/// What a node [shows](glomers::Context::show) of its log, or of its values.
#[derive(Deserialize)]
struct State {
    role: String,
    term: Option<u64>,
    #[serde(alias = "has")]
    log: Vec<Entry>,
    /// The number of entries before those in `log`.
    #[serde(default)]
    before: usize,
    /// The number of committed entries. Values without a log are always drawn solid.
    committed: Option<usize>,
}

/// An entry or a value, alone or with the term of the entry.
#[derive(Deserialize)]
#[serde(untagged)]
enum Entry {
    Alone(String),
    InTerm { entry: String },
}

impl Entry {
    /// Returns the text of the entry. Keys are JSON; people read them without quotes.
    fn text(&self) -> String {
        let (Self::Alone(text) | Self::InTerm { entry: text }) = self;
        text.replace('"', "")
    }
}

impl Logs {
    /// Draws the picture as a file of its own.
    pub fn draw(&self, run: &Run) -> Result<String, String> {
        let height = TOP + PITCH * self.lanes.len() as f64 + BOTTOM;
        let attributes = [
            ("role", "img".to_owned()),
            ("aria-label", self.title.clone()),
        ];
        let mut svg = Svg::new(WIDTH, height, &attributes, STYLE);
        rect(&mut svg, "card", (0.5, 0.5), (WIDTH - 1.0, height - 1.0));
        let column = (WIDTH - LEFT) / self.moments.len() as f64;
        let mut has_logs = false;
        for (row, node) in self.lanes.iter().enumerate() {
            let y = TOP + PITCH * row as f64;
            svg.text("name", (16.0, y + 36.0), node);
            for (place, (at, _)) in self.moments.iter().enumerate() {
                let x = LEFT + column * place as f64;
                match state(run, node, *at)? {
                    Some(state) => {
                        has_logs |= state.committed.is_some();
                        state.draw(&mut svg, (x, y), column - 16.0);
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
                svg.text("", (x, 30.0 + 21.0 * line as f64), text);
            }
        }
        if has_logs {
            legend(&mut svg, height - 18.0);
        }
        Ok(svg.finish())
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

impl State {
    /// Draws the last entries that fit into a room of this width.
    fn draw(&self, svg: &mut Svg, (x, y): (f64, f64), room: f64) {
        let leads = ["leader", "primary"].contains(&&*self.role);
        let class = if leads { "small leads" } else { "small" };
        let role = match self.term {
            Some(term) => format!("{} in term {term}", self.role),
            None => self.role.clone(),
        };
        svg.text(class, (x, y + 10.0), &role);
        // A leader begins its term with an entry that has no text.
        let entries = self.log.iter().map(Entry::text).enumerate();
        let entries: Vec<(usize, String)> = entries.filter(|(_, text)| !text.is_empty()).collect();
        let longest = entries.iter().map(|(_, text)| text.len()).max();
        let width = ENTRY.0.max(CHARACTER * longest.unwrap_or(0) as f64);
        let fitting = (room / (width + GAP)) as usize;
        let hidden = entries.len().saturating_sub(fitting);
        for (place, (index, word)) in entries[hidden..].iter().enumerate() {
            let committed = self.committed.unwrap_or(usize::MAX);
            let is_safe = self.before + index < committed;
            let class = if is_safe { "safe" } else { "entry" };
            let left = x + (width + GAP) * place as f64;
            rect(svg, class, (left, y + 18.0), (width, ENTRY.1));
            let class = if is_safe {
                "safe-text middle"
            } else {
                "middle"
            };
            svg.text(class, (left + width / 2.0, y + 40.0), word);
        }
    }
}

/// Returns what a node showed last before a time; `None` if it is dead.
fn state(run: &Run, node: &str, at: f64) -> Result<Option<State>, String> {
    let at = (at * 1e6) as i64;
    let mut states = run.states().iter();
    let last = states.rfind(|state| state.node == node && state.at_us <= at);
    let last = last.ok_or_else(|| format!("{node} has shown no state by then"))?;
    let is_dead = fault_intervals(run.history()).iter().any(|fault| {
        let [from, to] = [fault.from, fault.to].map(|at| at.as_micros() as i64);
        fault.name == "kill" && (from..to).contains(&at) && fault.nodes.iter().any(|it| it == node)
    });
    if is_dead {
        return Ok(None);
    }
    let state = serde_json::from_str(&last.state);
    state
        .map(Some)
        .map_err(|error| format!("the state of {node} has no log: {error}"))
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
