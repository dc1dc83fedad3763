//! Draws plots with axes, a grid, a legend and shaded fault intervals.
//!
//! Each series becomes one SVG path. Overlapping points are drawn once, so a plot's file size is bounded by its area
//! regardless of the length of the run. The scales are stored as attributes, from which the page computes the value
//! under the pointer.

mod scale;

use std::time::Duration;

use eddy_bench::trace::{self, FaultInterval};
pub(super) use scale::Scale;

use eddy_bench::svg::{Svg, px};

/// The style sheet of plots, both in their own files and in pages.
const STYLE: &str = include_str!("assets/plot.css");

const WIDTH: f64 = 1000.0;
const HEIGHT: f64 = 440.0;
const LEFT: f64 = 72.0;
const RIGHT: f64 = 812.0;
const TOP: f64 = 46.0;
const BOTTOM: f64 = 388.0;

/// The cell size of the grid that detects overlapping points, in pixels. A series draws one point per cell.
const GRID: f64 = 2.0;

/// The path data of an event marker, relative to the top edge.
const EVENT_MARKER: &str = "v13m-3.5-4l3.5 4l3.5-4";

const LEGEND_X: f64 = RIGHT + 22.0;
const LEGEND_PITCH: f64 = 19.0;

/// The point shapes, each as a CSS class and path data relative to the center. The first shape is a dot, drawn as a
/// zero-length line with a round cap.
const MARKS: [(&str, &str); 6] = [
    ("dots", "h0"),
    ("marks", "m-2.5-2.5h5v5h-5z"),
    ("marks", "m0-3.2l3.1 5.4h-6.2z"),
    ("marks", "m-2.7-2.7l5.4 5.4m0-5.4l-5.4 5.4"),
    ("marks", "m0-3.6l3.6 3.6l-3.6 3.6l-3.6-3.6z"),
    ("marks", "m-3.5 0h7m-3.5-3.5v7"),
];

/// The palette for series that are distinguished only by color.
pub(super) const COLOURS: [&str; 8] = [
    "#3B82D0", "#E08A1E", "#4C9F70", "#9A63C9", "#C2638A", "#1FA3A3", "#8A7A3B", "#7C8794",
];

/// Points that are drawn in one color and shape.
#[derive(Clone, Default)]
pub(super) struct Series {
    /// The name in the legend.
    pub name: String,
    /// The CSS color.
    pub colour: &'static str,
    /// The index of the point shape. It wraps around after six shapes.
    pub mark: usize,
    /// The points, in the units of the axes.
    pub points: Vec<(f64, f64)>,
    /// The history index of each point's operation. Empty if the points are not operations.
    pub operations: Vec<usize>,
}

/// An axis label, including the unit, and the axis scale.
pub(super) type Axis<'a> = (&'a str, Scale);

/// A plot under construction.
pub(super) struct Plot {
    svg: Svg,
    x: Scale,
    y: Scale,
    top: f64,
    legend_y: f64,
}

impl Plot {
    /// Creates a plot whose x-axis is the time from 0 to `end`, and shades the fault intervals.
    pub fn over_time(
        title: &str,
        label: &str,
        end: Duration,
        y: Scale,
        faults: &[FaultInterval],
    ) -> Plot {
        let time = Scale::linear(end.as_secs_f64().max(0.001));
        let mut plot = Plot::of_values(title, ("time (s)", time), (label, y), 0.0);
        plot.shade(faults);
        plot
    }

    /// Creates a plot with arbitrary axes, and reserves `room` pixels above them.
    pub fn of_values(title: &str, x_axis: Axis<'_>, y_axis: Axis<'_>, top_margin: f64) -> Plot {
        let ((x_label, x), (y_label, y)) = (x_axis, y_axis);
        let top = TOP + top_margin;
        let range = format!("{LEFT},{RIGHT},{top},{BOTTOM}");
        let data = [
            ("data-range", range),
            ("data-x", x.to_string()),
            ("data-y", y.to_string()),
            ("data-labels", format!("{x_label}|{y_label}")),
        ];
        let mut plot = Plot {
            svg: new_canvas(title, HEIGHT, &data),
            x,
            y,
            top,
            legend_y: TOP + 6.0,
        };
        plot.axes(x_label, y_label);
        plot.svg.text("title", (LEFT, 26.0), title);
        plot
    }

    /// Draws points.
    pub fn points(&mut self, series: &Series) {
        let (class, shape) = MARKS[series.mark % MARKS.len()];
        let mut drawn = vec![[false; (HEIGHT / GRID) as usize]; (WIDTH / GRID) as usize];
        let mut path = String::new();
        let mut operations = Vec::new();
        for (number, &point) in series.points.iter().enumerate() {
            let (x, y) = self.place(point);
            if !std::mem::replace(&mut drawn[(x / GRID) as usize][(y / GRID) as usize], true) {
                append(&mut path, 'M', (x, y));
                path.push_str(shape);
                operations.extend(series.operations.get(number).map(usize::to_string));
            }
        }
        self.draw(series, class, &path, &operations.join(","));
        self.legend(series);
    }

    /// Draws points, and connects consecutive points that are at most `gap_max` seconds apart.
    pub fn connected_points(&mut self, series: &Series, gap_max: f64) {
        let mut path = String::new();
        let mut last = None;
        for &point in &series.points {
            let joined = last.is_some_and(|last| point.0 - last <= gap_max);
            let command = if joined { 'L' } else { 'M' };
            append(&mut path, command, self.place(point));
            last = Some(point.0);
        }
        self.draw(series, "course", &path, "");
        self.points(series);
    }

    /// Draws a continuous line, and marks its nonzero points.
    pub fn counts(&mut self, series: &Series) {
        self.draw(series, "course", &self.line(&series.points, false), "");
        let marked = series.points.iter().copied().filter(|(_, y)| *y > 0.0);
        self.points(&Series {
            points: marked.collect(),
            ..series.clone()
        });
    }

    /// Draws a line without marks. If `stepped` is set, each value holds until the next point.
    pub fn curve(&mut self, series: &Series, stepped: bool) {
        let path = self.line(&series.points, stepped);
        let class = ["course", "course dashed"][series.mark.min(1)];
        self.draw(series, class, &path, "");
        self.legend(series);
    }

    /// Fills the area below the points, without an entry in the legend.
    pub fn area(&mut self, series: &Series) {
        let (Some(first), Some(last)) = (series.points.first(), series.points.last()) else {
            return;
        };
        let mut path = self.line(&series.points, true);
        append(&mut path, 'L', self.place((last.0, 0.0)));
        append(&mut path, 'L', self.place((first.0, 0.0)));
        let area = self.svg.element("path").with("class", "area");
        area.with("fill", series.colour).with("d", path).empty();
    }

    /// Draws a box plot in the given row of the space reserved above the axes.
    pub fn box_plot(&mut self, colour: &str, row: usize, quantiles: [f64; 5]) {
        let y = TOP + 12.0 + 20.0 * row as f64;
        let [least, lower, middle, upper, greatest] =
            quantiles.map(|value| self.place((value, 0.0)).0);
        let path = format!(
            "M{l} {y}H{a}M{b} {y}H{g}M{l} {t}V{u}M{g} {t}V{u}M{a} {t}H{b}V{u}H{a}zM{m} {t}V{u}",
            l = px(least),
            a = px(lower),
            m = px(middle),
            b = px(upper),
            g = px(greatest),
            t = px(y - 6.0),
            u = px(y + 6.0),
        );
        let [least, lower, middle, upper, greatest] = quantiles.map(|value| format!("{value:.3}"));
        let text = format!(
            "min {least}\nlower quartile {lower}\nmedian {middle}\nupper quartile {upper}\nmax {greatest}"
        );
        let element = self.svg.element("path").with("class", "box");
        element
            .with("stroke", colour)
            .with("d", path)
            .holding(|svg| svg.hover(&text));
    }

    /// Marks an event with a tick and a tooltip at the top edge. Full-height lines would hide the curves if there were
    /// many events.
    pub fn mark_event(&mut self, at: Duration, label: &str, operation: Option<usize>) {
        let (x, _) = self.place((at.as_secs_f64(), 0.0));
        let top = self.top;
        let draw = |svg: &mut Svg| {
            let path = svg.element("path").with("class", "moment");
            path.with("d", format_args!("M{} {}{EVENT_MARKER}", px(x), px(top)))
                .holding(|svg| svg.hover(&format!("{:.3} s: {label}", at.as_secs_f64())));
        };
        match operation {
            Some(index) => {
                let link = self.svg.element("a");
                link.with("href", format_args!("timeline.html#i{index}"))
                    .holding(draw);
            }
            None => draw(&mut self.svg),
        }
    }

    /// Adds a legend entry for the event markers.
    pub fn event_legend(&mut self, text: &str) {
        let path = self.svg.element("path").with("class", "moment");
        let (x, y) = (px(LEGEND_X), px(self.legend_y - 6.0));
        path.with("d", format_args!("M{x} {y}{EVENT_MARKER}"))
            .empty();
        self.legend_text(text);
    }

    /// Returns the finished document.
    pub fn finish(self) -> String {
        self.svg.finish()
    }

    fn line(&self, points: &[(f64, f64)], stepped: bool) -> String {
        let mut path = String::new();
        let mut last: Option<(f64, f64)> = None;
        for &point in points {
            let (x, y) = self.place(point);
            match last {
                None => append(&mut path, 'M', (x, y)),
                // Skip points that fall on the same pixel.
                Some(last) if (last.0 - x).abs() < 0.1 && (last.1 - y).abs() < 0.1 => continue,
                Some(last) => {
                    if stepped {
                        append(&mut path, 'L', (x, last.1));
                    }
                    append(&mut path, 'L', (x, y));
                }
            }
            last = Some((x, y));
        }
        path
    }

    fn place(&self, (x, y): (f64, f64)) -> (f64, f64) {
        let x = LEFT + self.x.place(x) * (RIGHT - LEFT);
        let y = BOTTOM - self.y.place(y) * (BOTTOM - self.top);
        (x, y)
    }

    fn draw(&mut self, series: &Series, class: &str, path: &str, operations: &str) {
        if path.is_empty() {
            return;
        }
        let mut element = self.svg.element("path").with("class", class);
        if !series.name.is_empty() {
            element = element.with("data-name", &series.name);
        }
        if !operations.is_empty() {
            element = element.with("data-ops", operations);
        }
        element
            .with("stroke", series.colour)
            .with("d", path)
            .empty();
    }

    fn legend(&mut self, series: &Series) {
        let (class, shape) = MARKS[series.mark % MARKS.len()];
        let path = format!("M{} {}{shape}", px(LEGEND_X), px(self.legend_y));
        let unnamed = Series {
            colour: series.colour,
            ..Series::default()
        };
        self.draw(&unnamed, class, &path, "");
        self.legend_text(&series.name);
    }

    fn legend_text(&mut self, text: &str) {
        let at = (LEGEND_X + 14.0, self.legend_y + 4.0);
        self.svg.text("", at, text);
        self.legend_y += LEGEND_PITCH;
    }

    /// Shades the fault intervals. Each kind of fault has its own strip, so that faults do not hide each other.
    fn shade(&mut self, faults: &[FaultInterval]) {
        let mut kinds: Vec<&str> = faults.iter().map(|fault| &*fault.name).collect();
        kinds.dedup();
        let height = (BOTTOM - self.top) / kinds.len() as f64;
        for fault in faults {
            let (name, place) = (&fault.name, &fault.place);
            let strip = kinds.iter().position(|kind| kind == name);
            let top = self.top + height * strip.unwrap_or_default() as f64;
            let (from, to) = (fault.from.as_secs_f64(), fault.to.as_secs_f64());
            let [left, right] = [from, to].map(|at| self.place((at, 0.0)).0);
            let corner = (right.max(left + 1.0), top + height);
            let rect = self.svg.rect("fault", (left, top), corner);
            rect.with("fill", colour(name)).holding(|svg| {
                svg.hover(&format!("{name} {from:.2} to {to:.2} s\n{place}"));
            });
        }
        for kind in kinds {
            let (x, y) = (LEGEND_X, self.legend_y);
            let square = self.svg.rect("", (x - 5.0, y - 6.0), (x + 5.0, y + 6.0));
            square.with("fill", colour(kind)).empty();
            self.legend_text(kind);
        }
    }

    fn axes(&mut self, x_label: &str, y_label: &str) {
        for tick in self.y.ticks() {
            let y = self.place((0.0, tick.value)).1;
            let class = if tick.label.is_some() { "grid" } else { "fine" };
            self.svg.line(class, (LEFT, y), (RIGHT, y));
            if let Some(label) = tick.label {
                self.svg.text("end", (LEFT - 8.0, y + 4.0), &label);
            }
        }
        ticks_below(&mut self.svg, self.x, [LEFT, RIGHT], BOTTOM);
        self.svg.line("axis", (LEFT, BOTTOM), (RIGHT, BOTTOM));
        self.svg.line("axis", (LEFT, self.top), (LEFT, BOTTOM));
        let middle = (LEFT + RIGHT) / 2.0;
        self.svg.text("mid", (middle, BOTTOM + 42.0), x_label);
        let (x, y) = (18.0, (self.top + BOTTOM) / 2.0);
        self.svg
            .element("text")
            .with("class", "mid")
            .with("transform", format_args!("translate({x} {y}) rotate(-90)"))
            .holding_text(y_label);
    }
}

/// Returns the color for a kind of fault. All user-defined faults share one color.
pub(super) fn colour(fault: &str) -> &'static str {
    let known = trace::COLOURS.iter().find(|(kind, _)| *kind == fault);
    known.map_or("#D2D2D2", |(_, colour)| colour)
}

/// Starts an SVG image of the given height. `data` contains attributes for the page's scripts.
pub(super) fn new_canvas(title: &str, height: f64, data: &[(&'static str, String)]) -> Svg {
    let class = [("class", "plot".to_owned())];
    let names = [("role", "img".to_owned()), ("aria-label", title.to_owned())];
    let mut svg = Svg::new(WIDTH, height, &[&class, data, &names].concat(), STYLE);
    let rect = svg.element("rect").with("class", "paper");
    rect.with("width", "100%").with("height", "100%").empty();
    svg
}

/// Draws the ticks of a horizontal axis between two edges.
pub(super) fn ticks_below(svg: &mut Svg, scale: Scale, [left, right]: [f64; 2], y: f64) {
    for tick in scale.ticks() {
        let x = left + scale.place(tick.value) * (right - left);
        svg.line("axis", (x, y), (x, y + 5.0));
        if let Some(label) = tick.label {
            svg.text("mid", (x, y + 20.0), &label);
        }
    }
}

fn append(path: &mut String, command: char, (x, y): (f64, f64)) {
    *path += &format!("{command}{} {}", px(x), px(y));
}
