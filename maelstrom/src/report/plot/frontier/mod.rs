//! Plots latency against messages per operation, to show the trade-off between the two. Each program appears as a
//! point. A challenge (a programming exercise) may limit both metrics. The region within those limits appears as a box.
//!
//! The chart has one *panel* for each latency statistic, such as the median or the maximum. The panels are
//! stacked, because similar programs need the full width to stay apart.

mod axis;
mod panel;
mod placer;

use eddy_harness::tools::text::rounded;
use eddy_inspect::drawing::Layout;

use self::panel::{Key, Panel};
use super::frame::{self, new_canvas};
use super::text::{Block, Font, MARGIN, Symbol};
use crate::comparison::latency_threshold;

/// A chart of latency against messages per operation. The programs with the best trade-offs form the Pareto frontier,
/// which gives the type its name.
pub(crate) struct Frontier {
    /// The title.
    pub title: String,
    /// The subtitle, which says how the points were measured.
    pub subtitle: String,
    /// The latency in each panel, such as `median reply latency`.
    pub panels: Vec<String>,
    /// One point per program.
    pub points: Vec<Point>,
    /// The curves that are drawn beside those points.
    pub curves: Vec<Curve>,
    /// The limits of the challenges, which are drawn as boxes.
    pub limits: Vec<Limit>,
    /// Paragraphs below the panels.
    pub remarks: Vec<String>,
}

/// Where a program comes from. This determines the shape and color of the program's marker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    /// The user's program.
    Own,
    /// This project's simple or hardened solution to the challenge.
    Solution,
    /// An intermediate solution from this project's lesson on the challenge.
    Step,
    /// A solution that someone else has published.
    Published,
}

/// The range of a metric over several runs.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Span {
    /// The minimum.
    pub low: f64,
    /// The value at which the marker is drawn.
    pub value: f64,
    /// The maximum.
    pub high: f64,
}

/// One program's measurements.
pub(crate) struct Point {
    /// The label.
    pub name: String,
    /// Where the program comes from.
    pub kind: Kind,
    /// Whether the program passes the checker. If not, its marker is hollow.
    pub is_correct: bool,
    /// Messages per operation.
    pub msgs_per_op: Span,
    /// The latency for each panel, in milliseconds, if it is known.
    pub latencies: Vec<Option<Span>>,
}

/// The measurements of one program with several settings, which a line connects in this order.
pub(crate) struct Curve {
    /// The name in the legend.
    pub name: String,
    /// The points, all of one kind. A point without a name gets no marker.
    pub points: Vec<Point>,
}

/// The limits of a challenge.
pub(crate) struct Limit {
    /// The label.
    pub name: String,
    /// The maximum number of messages per operation, if there is one.
    pub msgs_per_op: Option<f64>,
    /// The maximum latency for each panel, in milliseconds, if there is one.
    pub latencies: Vec<Option<f64>>,
}

impl Kind {
    const ALL: [Kind; 4] = [Kind::Own, Kind::Solution, Kind::Step, Kind::Published];

    fn class(self) -> &'static str {
        match self {
            Kind::Own => "own",
            Kind::Solution => "solution",
            Kind::Step => "step",
            Kind::Published => "other",
        }
    }

    fn legend(self) -> &'static str {
        match self {
            Kind::Own => "your program",
            Kind::Solution => "our solution",
            Kind::Step => "a step of the lesson",
            Kind::Published => "published, from Maelstrom",
        }
    }

    /// Returns a diamond, a square or a circle, so that the chart does not rely on color alone.
    fn marker(self, is_correct: bool) -> Symbol {
        let class_if_incorrect = if is_correct { "" } else { " wrong" };
        Symbol {
            class: format!("mark {}{class_if_incorrect}", self.class()),
            color: None,
            shape: match self {
                Kind::Own => "m0-6l6 6-6 6-6-6z",
                Kind::Solution => "m-4-4h8v8h-8z",
                Kind::Step | Kind::Published => "m-4 0a4 4 0 1 0 8 0a4 4 0 1 0-8 0z",
            }
            .to_owned(),
        }
    }

    /// Returns the distance from the center of the marker to its edge, in pixels.
    fn marker_radius(self) -> f64 {
        match self {
            Kind::Own => 7.0,
            Kind::Solution | Kind::Step | Kind::Published => 5.0,
        }
    }

    fn font(self) -> Font {
        match self {
            Kind::Own | Kind::Solution => Font::Heading,
            Kind::Step | Kind::Published => Font::Plain,
        }
    }
}

impl Frontier {
    /// Returns the chart as an SVG document that follows the browser's light or dark theme.
    pub(crate) fn to_svg(&self, layout: Layout) -> String {
        let width = frame::width(layout);
        let mut header = Block::new(width, MARGIN);
        header.add_paragraph(Font::Title, &self.title);
        header.add_paragraph(Font::Plain, &self.subtitle);
        let mut key = Key::default();
        let mut panels = Vec::new();
        let mut remarks = Vec::new();
        let mut top = header.bottom;
        for index in 0..self.panels.len() {
            if let Some(remark) = self.remark_instead_of_panel(index) {
                remarks.push(remark);
            } else {
                let panel = Panel::new(self, index, (width, top), &mut key);
                top = panel.bottom();
                panels.push(panel);
            }
        }
        remarks.extend_from_slice(&self.remarks);
        let mut footer = Block::new(width, top);
        if !panels.is_empty() {
            footer.add_legend(&self.legend());
            footer.add_legend(&key.legend());
            remarks.push("Lower and further left is better.".to_owned());
        }
        if panels.iter().any(Panel::has_moved_marker) {
            remarks.push("A marker that would cover another is moved aside.".to_owned());
        }
        footer.bottom += MARGIN / 2.0;
        for remark in &remarks {
            footer.add_paragraph(Font::Plain, remark);
        }

        let label = format!("{}. {}", self.title, self.subtitle);
        let mut svg = new_canvas(&label, (width, footer.bottom + MARGIN), &[]);
        header.draw(&mut svg);
        for panel in &panels {
            panel.draw(&mut svg);
        }
        footer.draw(&mut svg);
        svg.finish()
    }

    /// Returns the points that have the latency of a panel, with that latency.
    fn points_in(&self, index: usize) -> impl Iterator<Item = (&Point, Span)> {
        let on_curves = self.curves.iter().flat_map(|curve| &curve.points);
        let points = on_curves.chain(&self.points);
        points.filter_map(move |point| Some((point, point.latencies[index]?)))
    }

    /// Returns the limits on the latency of a panel, with their values.
    fn limits_in(&self, index: usize) -> impl Iterator<Item = (&Limit, f64)> {
        let limits = self.limits.iter();
        limits.filter_map(move |limit| Some((limit, limit.latencies[index]?)))
    }

    /// Returns a sentence that replaces a panel, if the panel would tell no programs apart.
    fn remark_instead_of_panel(&self, index: usize) -> Option<String> {
        let name = &self.panels[index];
        let values = Vec::from_iter(self.points_in(index).map(|(_, latency)| latency.value));
        let Some(lowest) = values.iter().copied().reduce(f64::min) else {
            return Some(format!("No {name} was measured."));
        };
        let highest = values.iter().copied().fold(lowest, f64::max);
        // A single program is still set against the limits.
        if values.len() == 1 || highest - lowest > latency_threshold(lowest) {
            return None;
        }
        let [lowest, highest] = [lowest, highest].map(|ms| rounded(ms, 1));
        Some(if lowest == highest {
            format!("Every measured {name} is {highest} ms.")
        } else {
            format!("Every measured {name} is from {lowest} to {highest} ms.")
        })
    }

    fn legend(&self) -> Vec<(Symbol, String)> {
        let has_points = |kind: &Kind| self.points.iter().any(|point| point.kind == *kind);
        let kinds = Kind::ALL.into_iter().filter(has_points);
        let mut entries =
            Vec::from_iter(kinds.map(|kind| (kind.marker(true), kind.legend().to_owned())));
        entries.extend(self.curves.iter().filter_map(|curve| {
            let mut marker_on_line = curve.points.first()?.kind.marker(true);
            marker_on_line.shape.insert_str(0, "m-9 0h18m-9 0");
            Some((marker_on_line, curve.name.clone()))
        }));
        let on_curves = self.curves.iter().flat_map(|curve| &curve.points);
        if self
            .points
            .iter()
            .chain(on_curves)
            .any(|point| !point.is_correct)
        {
            entries.push((Kind::Published.marker(false), "hollow: failed".to_owned()));
        }
        entries
    }
}
