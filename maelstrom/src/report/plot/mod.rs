//! Draws plots with axes, a grid, a legend and shaded fault intervals.
//!
//! Each data series becomes one SVG path. Overlapping points are drawn only once, so the file size depends on the
//! plot's area in pixels, not on the length of the run. The axis scales are stored as SVG attributes, so that a script
//! in the page can compute the value under the mouse pointer.

mod scale;

use std::time::Duration;

use eddy_harness::cluster::trace::{self, FaultInterval};
pub(super) use scale::Scale;

use eddy_harness::tools::svg::{Svg, px};

/// The style sheet for plots, whether they are standalone files or embedded in a page.
const STYLE: &str = include_str!("../assets/plot.css");

const WIDTH: f64 = 1000.0;
const HEIGHT: f64 = 440.0;
/// The left edge of the plot area, in pixels. `RIGHT`, `TOP` and `BOTTOM` are the other edges.
const LEFT: f64 = 72.0;
const RIGHT: f64 = 812.0;
const TOP: f64 = 46.0;
const BOTTOM: f64 = 388.0;

/// The plot area is divided into square cells with this side length, in pixels. Each series draws at most one point per
/// cell, because further points would overlap.
const GRID_CELL_SIZE: f64 = 2.0;

/// The SVG path data for the small arrow that marks an event. The path starts at the top edge of the plot area.
const EVENT_MARKER: &str = "v13m-3.5-4l3.5 4l3.5-4";

const LEGEND_X: f64 = RIGHT + 22.0;
const LEGEND_LINE_HEIGHT: f64 = 19.0;

/// The shapes of the point markers. Each entry is a pair of a CSS class and SVG path data. The path starts at the
/// point's center. The first shape is a dot, drawn as a zero-length line with a round cap.
const POINT_SHAPES: [(&str, &str); 6] = [
    ("dots", "h0"),
    ("marks", "m-2.5-2.5h5v5h-5z"),
    ("marks", "m0-3.2l3.1 5.4h-6.2z"),
    ("marks", "m-2.7-2.7l5.4 5.4m0-5.4l-5.4 5.4"),
    ("marks", "m0-3.6l3.6 3.6l-3.6 3.6l-3.6-3.6z"),
    ("marks", "m-3.5 0h7m-3.5-3.5v7"),
];

/// The palette for series that are distinguished only by color.
pub(super) const COLORS: [&str; 8] = [
    "#3B82D0", "#E08A1E", "#4C9F70", "#9A63C9", "#C2638A", "#1FA3A3", "#8A7A3B", "#7C8794",
];

/// Points that are drawn in one color and shape.
#[derive(Clone, Default)]
pub(super) struct Series {
    /// The name in the legend.
    pub name: String,
    /// The CSS color.
    pub color: &'static str,
    /// The index of the marker shape in `POINT_SHAPES`, modulo the number of shapes. A curve has no markers, so
    /// `draw_curve` uses this field to select the line style: 0 is solid, and any other value is dashed.
    pub shape_index: usize,
    /// The points, in the units of the axes.
    pub points: Vec<(f64, f64)>,
    /// For each point, the history index of the operation that it represents. Empty if the points do not represent
    /// operations.
    pub operations: Vec<usize>,
}

/// The label of an axis (including its unit), and the scale of that axis.
pub(super) type Axis<'a> = (&'a str, Scale);

/// A plot under construction.
pub(super) struct Plot {
    svg: Svg,
    x: Scale,
    y: Scale,
    /// The top edge of the plot area, in pixels. It is `TOP` plus the plot's top margin.
    top: f64,
    /// The vertical position of the next legend entry, in pixels.
    legend_y: f64,
}

impl Plot {
    /// Creates a plot whose x-axis is the time from 0 to `end`, and shades the fault intervals.
    pub(super) fn over_time(
        title: &str,
        y_label: &str,
        end: Duration,
        y_scale: Scale,
        faults: &[FaultInterval],
    ) -> Plot {
        let time = Scale::linear(end.as_secs_f64().max(0.001));
        let mut plot = Plot::with_axes(title, ("time (s)", time), (y_label, y_scale), 0.0);
        plot.shade_faults(faults);
        plot
    }

    /// Creates a plot with arbitrary axes, and reserves `top_margin` pixels above the plot area.
    pub(super) fn with_axes(
        title: &str,
        x_axis: Axis<'_>,
        y_axis: Axis<'_>,
        top_margin: f64,
    ) -> Plot {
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
        plot.draw_axes(x_label, y_label);
        plot.svg.text("title", (LEFT, 26.0), title);
        plot
    }

    /// Draws a scatter plot of the series, and adds the series to the legend.
    pub(super) fn draw_points(&mut self, series: &Series) {
        let (class, shape) = POINT_SHAPES[series.shape_index % POINT_SHAPES.len()];
        let mut is_cell_occupied =
            vec![[false; (HEIGHT / GRID_CELL_SIZE) as usize]; (WIDTH / GRID_CELL_SIZE) as usize];
        let mut path = String::new();
        let mut operations = Vec::new();
        for (index, &point) in series.points.iter().enumerate() {
            let (x, y) = self.to_pixels(point);
            let (column, row) = ((x / GRID_CELL_SIZE) as usize, (y / GRID_CELL_SIZE) as usize);
            if is_cell_occupied[column][row] {
                continue;
            }
            is_cell_occupied[column][row] = true;
            append_command(&mut path, 'M', (x, y));
            path.push_str(shape);
            if let Some(operation) = series.operations.get(index) {
                operations.push(operation.to_string());
            }
        }
        self.draw_path(series, class, &path, &operations.join(","));
        self.add_legend_entry(series);
    }

    /// Draws points, and connects consecutive points that are at most `max_gap` seconds apart.
    pub(super) fn draw_connected_points(&mut self, series: &Series, max_gap: f64) {
        let mut path = String::new();
        let mut previous_x = None;
        for &(x, y) in &series.points {
            let is_connected = previous_x.is_some_and(|previous_x| x - previous_x <= max_gap);
            let command = if is_connected { 'L' } else { 'M' };
            append_command(&mut path, command, self.to_pixels((x, y)));
            previous_x = Some(x);
        }
        self.draw_path(series, "course", &path, "");
        self.draw_points(series);
    }

    /// Draws a continuous line through the points, and adds a marker at each point whose y value is above zero.
    pub(super) fn draw_line_with_nonzero_markers(&mut self, series: &Series) {
        self.draw_path(series, "course", &self.line_path(&series.points, false), "");
        let nonzero_points = series.points.iter().copied().filter(|(_, y)| *y > 0.0);
        self.draw_points(&Series {
            points: nonzero_points.collect(),
            ..series.clone()
        });
    }

    /// Draws a line without point markers. If `stepped` is true, the line is a staircase that keeps each value until
    /// the next point.
    pub(super) fn draw_curve(&mut self, series: &Series, stepped: bool) {
        let path = self.line_path(&series.points, stepped);
        let class = if series.shape_index == 0 {
            "course"
        } else {
            "course dashed"
        };
        self.draw_path(series, class, &path, "");
        self.add_legend_entry(series);
    }

    /// Fills the area below the points. Adds no legend entry.
    pub(super) fn fill_area(&mut self, series: &Series) {
        let (Some(&(first_x, _)), Some(&(last_x, _))) =
            (series.points.first(), series.points.last())
        else {
            return;
        };
        let mut path = self.line_path(&series.points, true);
        append_command(&mut path, 'L', self.to_pixels((last_x, 0.0)));
        append_command(&mut path, 'L', self.to_pixels((first_x, 0.0)));
        let area = self.svg.element("path").with("class", "area");
        area.with("fill", series.color).with("d", path).empty();
    }

    /// Draws a horizontal box plot in the top margin that `with_axes` reserved. The margin can hold several box plots,
    /// one per row. `quantiles` holds the minimum, the three quartiles and the maximum.
    pub(super) fn draw_box_plot(&mut self, color: &str, row: usize, quantiles: [f64; 5]) {
        let y = TOP + 12.0 + 20.0 * row as f64;
        let [min, lower_quartile, median, upper_quartile, max] =
            quantiles.map(|value| self.x_pixel(value));
        let path = format!(
            "M{min} {y}H{q1}M{q3} {y}H{max}M{min} {top}V{bottom}M{max} {top}V{bottom}\
             M{q1} {top}H{q3}V{bottom}H{q1}zM{median} {top}V{bottom}",
            min = px(min),
            q1 = px(lower_quartile),
            median = px(median),
            q3 = px(upper_quartile),
            max = px(max),
            top = px(y - 6.0),
            bottom = px(y + 6.0),
        );
        let [min, lower_quartile, median, upper_quartile, max] =
            quantiles.map(|value| format!("{value:.3}"));
        let text = format!(
            "min {min}\nlower quartile {lower_quartile}\nmedian {median}\nupper quartile {upper_quartile}\nmax {max}"
        );
        let element = self.svg.element("path").with("class", "box");
        element
            .with("stroke", color)
            .with("d", path)
            .close_with_children(|svg| svg.add_tooltip(&text));
    }

    /// Marks an event with a small arrow at the top edge of the plot area. A full-height line per event would hide the
    /// curves when there are many events.
    ///
    /// `label` is the arrow's tooltip. `operation` is an optional history index. If it is given, the arrow links to
    /// that operation on the timeline page.
    pub(super) fn mark_event(&mut self, at: Duration, label: &str, operation: Option<usize>) {
        let x = self.x_pixel(at.as_secs_f64());
        let top = self.top;
        let draw = |svg: &mut Svg| {
            let path = svg.element("path").with("class", "moment");
            path.with("d", format_args!("M{} {}{EVENT_MARKER}", px(x), px(top)))
                .close_with_children(|svg| {
                    svg.add_tooltip(&format!("{:.3} s: {label}", at.as_secs_f64()))
                });
        };
        match operation {
            Some(index) => {
                let link = self.svg.element("a");
                link.with("href", format_args!("timeline.html#i{index}"))
                    .close_with_children(draw);
            }
            None => draw(&mut self.svg),
        }
    }

    /// Adds a legend entry for the event markers.
    pub(super) fn add_event_legend(&mut self, text: &str) {
        let path = self.svg.element("path").with("class", "moment");
        let (x, y) = (px(LEGEND_X), px(self.legend_y - 6.0));
        path.with("d", format_args!("M{x} {y}{EVENT_MARKER}"))
            .empty();
        self.add_legend_text(text);
    }

    /// Returns the finished document.
    pub(super) fn finish(self) -> String {
        self.svg.finish()
    }

    fn line_path(&self, points: &[(f64, f64)], stepped: bool) -> String {
        let mut path = String::new();
        let mut previous: Option<(f64, f64)> = None;
        for &point in points {
            let (x, y) = self.to_pixels(point);
            if let Some((previous_x, previous_y)) = previous {
                // Skip a point that is within a tenth of a pixel of the previous point.
                if (previous_x - x).abs() < 0.1 && (previous_y - y).abs() < 0.1 {
                    continue;
                }
                if stepped {
                    append_command(&mut path, 'L', (x, previous_y));
                }
                append_command(&mut path, 'L', (x, y));
            } else {
                append_command(&mut path, 'M', (x, y));
            }
            previous = Some((x, y));
        }
        path
    }

    fn to_pixels(&self, (x, y): (f64, f64)) -> (f64, f64) {
        (self.x_pixel(x), self.y_pixel(y))
    }

    fn x_pixel(&self, x: f64) -> f64 {
        LEFT + self.x.position_of(x) * (RIGHT - LEFT)
    }

    fn y_pixel(&self, y: f64) -> f64 {
        BOTTOM - self.y.position_of(y) * (BOTTOM - self.top)
    }

    fn draw_path(&mut self, series: &Series, class: &str, path: &str, operations: &str) {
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
        element.with("stroke", series.color).with("d", path).empty();
    }

    fn add_legend_entry(&mut self, series: &Series) {
        let (class, shape) = POINT_SHAPES[series.shape_index % POINT_SHAPES.len()];
        let path = format!("M{} {}{shape}", px(LEGEND_X), px(self.legend_y));
        let marker = self.svg.element("path").with("class", class);
        marker.with("stroke", series.color).with("d", path).empty();
        self.add_legend_text(&series.name);
    }

    fn add_legend_text(&mut self, text: &str) {
        let at = (LEGEND_X + 14.0, self.legend_y + 4.0);
        self.svg.text("", at, text);
        self.legend_y += LEGEND_LINE_HEIGHT;
    }

    /// Shades the fault intervals. Each kind of fault has its own horizontal strip, so that simultaneous faults do not
    /// hide each other.
    fn shade_faults(&mut self, faults: &[FaultInterval]) {
        let mut kinds: Vec<&str> = faults.iter().map(|fault| &*fault.name).collect();
        kinds.dedup();
        let height = (BOTTOM - self.top) / kinds.len() as f64;
        for fault in faults {
            let name = &fault.name;
            let place = &fault.place;
            let strip = kinds.iter().position(|kind| kind == name);
            let top = self.top + height * strip.unwrap_or_default() as f64;
            let from = fault.from.as_secs_f64();
            let to = fault.to.as_secs_f64();
            let [left, right] = [from, to].map(|at| self.x_pixel(at));
            let corner = (right.max(left + 1.0), top + height);
            let rect = self.svg.rect("fault", (left, top), corner);
            rect.with("fill", fault_color(name))
                .close_with_children(|svg| {
                    svg.add_tooltip(&format!("{name} {from:.2} to {to:.2} s\n{place}"));
                });
        }
        for kind in kinds {
            let (x, y) = (LEGEND_X, self.legend_y);
            let square = self.svg.rect("", (x - 5.0, y - 6.0), (x + 5.0, y + 6.0));
            square.with("fill", fault_color(kind)).empty();
            self.add_legend_text(kind);
        }
    }

    fn draw_axes(&mut self, x_label: &str, y_label: &str) {
        for tick in self.y.ticks() {
            let y = self.y_pixel(tick.value);
            let class = if tick.label.is_some() { "grid" } else { "fine" };
            self.svg.line(class, (LEFT, y), (RIGHT, y));
            if let Some(label) = tick.label {
                self.svg.text("end", (LEFT - 8.0, y + 4.0), &label);
            }
        }
        draw_x_ticks(&mut self.svg, self.x, [LEFT, RIGHT], BOTTOM);
        self.svg.line("axis", (LEFT, BOTTOM), (RIGHT, BOTTOM));
        self.svg.line("axis", (LEFT, self.top), (LEFT, BOTTOM));
        let middle = (LEFT + RIGHT) / 2.0;
        self.svg.text("mid", (middle, BOTTOM + 42.0), x_label);
        let (x, y) = (18.0, (self.top + BOTTOM) / 2.0);
        self.svg
            .element("text")
            .with("class", "mid")
            .with("transform", format_args!("translate({x} {y}) rotate(-90)"))
            .close_with_text(y_label);
    }
}

/// Returns the color for a kind of fault. All user-defined faults share one color.
pub(super) fn fault_color(fault: &str) -> &'static str {
    let entry = trace::COLORS.iter().find(|(kind, _)| *kind == fault);
    entry.map_or("#D2D2D2", |(_, color)| color)
}

/// Starts an SVG image of the given height. `data` contains the data attributes that the page's scripts read.
pub(super) fn new_canvas(title: &str, height: f64, data: &[(&'static str, String)]) -> Svg {
    let class = [("class", "plot".to_owned())];
    let aria_attributes = [("role", "img".to_owned()), ("aria-label", title.to_owned())];
    let mut svg = Svg::new(
        WIDTH,
        height,
        &[&class, data, &aria_attributes].concat(),
        STYLE,
    );
    let rect = svg.element("rect").with("class", "paper");
    rect.with("width", "100%").with("height", "100%").empty();
    svg
}

/// Draws the ticks and labels of a horizontal axis that extends from `left` to `right`.
pub(super) fn draw_x_ticks(svg: &mut Svg, scale: Scale, [left, right]: [f64; 2], y: f64) {
    for tick in scale.ticks() {
        let x = left + scale.position_of(tick.value) * (right - left);
        svg.line("axis", (x, y), (x, y + 5.0));
        if let Some(label) = tick.label {
            svg.text("mid", (x, y + 20.0), &label);
        }
    }
}

fn append_command(path: &mut String, command: char, (x, y): (f64, f64)) {
    *path += &format!("{command}{} {}", px(x), px(y));
}
