//! Draws charts, each in a wide and a narrow layout. This file has the plots with two axes, a legend and shaded fault
//! intervals. Their scales are stored as SVG attributes, so that a script in the page can compute the value under the
//! mouse pointer.

mod frame;
pub(crate) mod frontier;
mod painter;
mod scale;
pub(super) mod spans;
mod text;

use std::collections::BTreeSet;
use std::time::Duration;

use eddy_harness::cluster::trace::{self, FaultInterval};
use eddy_harness::tools::svg::px;
use eddy_inspect::drawing::Layout;

pub(crate) use self::frame::render_layouts;
use self::frame::{Rect, X_AXIS_HEIGHT, new_canvas};
use self::painter::Painter;
pub(super) use self::scale::Scale;
use self::text::{Block, Font, MARGIN, Symbol};
use crate::chart::Mark;

/// The height of the row of a box plot, in pixels.
const BOX_ROW_HEIGHT: f64 = 20.0;

/// The SVG path data for the small arrow that marks an event. The path starts at the arrow's center.
const EVENT_MARKER: &str = "m0-6.5v13m-3.5-4l3.5 4l3.5-4";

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
    /// The index of the marker shape in `POINT_SHAPES`, modulo the number of shapes. A curve has no markers, so it
    /// uses this field to select the line style: 0 is solid, and any other value is dashed.
    pub shape_index: usize,
    /// The points, in the units of the axes.
    pub points: Vec<(f64, f64)>,
    /// For each point, the history index of the operation that it represents. Empty if the points do not represent
    /// operations.
    pub operations: Vec<usize>,
}

impl Series {
    fn shape(&self) -> (&'static str, &'static str) {
        POINT_SHAPES[self.shape_index % POINT_SHAPES.len()]
    }
}

/// The label of an axis (including its unit), and the scale of that axis.
pub(super) type Axis = (String, Scale);

/// Something that a plot shows.
pub(super) enum Layer {
    /// A marker at each point.
    Points(Series),
    /// A line that connects consecutive points if they are at most `max_gap` apart on the x-axis. It has no legend entry.
    Line { series: Series, max_gap: f64 },
    /// A line without markers. If it is stepped, it is a staircase that keeps each value until the next point.
    Curve { series: Series, is_stepped: bool },
    /// The area below a staircase. It has no legend entry.
    Area(Series),
    /// A horizontal box plot above the plot area, from the minimum, the three quartiles and the maximum.
    BoxPlot {
        color: &'static str,
        quantiles: [f64; 5],
    },
    /// A small arrow at the top edge for each event. Full-height lines would hide the curves when there are many.
    Events { name: String, marks: Vec<Mark> },
}

/// A plot, which can be drawn in either layout.
pub(super) struct Plot<'a> {
    title: String,
    x: Axis,
    y: Axis,
    faults: &'a [FaultInterval],
    pub layers: Vec<Layer>,
}

impl<'a> Plot<'a> {
    /// Creates a plot whose x-axis is the time from 0 to `end`, and which shades the fault intervals.
    pub(super) fn over_time(
        title: &str,
        y_label: &str,
        end: Duration,
        y_scale: Scale,
        faults: &'a [FaultInterval],
    ) -> Plot<'a> {
        let time = Scale::linear(end.as_secs_f64().max(0.001));
        let x = ("time (s)".to_owned(), time);
        let y = (y_label.to_owned(), y_scale);
        Plot {
            faults,
            ..Plot::with_axes(title, x, y)
        }
    }

    /// Creates a plot with arbitrary axes.
    pub(super) fn with_axes(title: &str, x: Axis, y: Axis) -> Plot<'a> {
        Plot {
            title: title.to_owned(),
            x,
            y,
            faults: &[],
            layers: Vec::new(),
        }
    }

    pub(super) fn to_svg(&self, layout: Layout) -> String {
        let ((x_label, x), (y_label, y)) = (&self.x, &self.y);
        let width = frame::width(layout);
        let mut header = Block::new(width, MARGIN);
        header.add_paragraph(Font::Title, &self.title);
        header.add_paragraph(Font::Heading, y_label);
        let is_box_plot = |layer: &&Layer| matches!(layer, Layer::BoxPlot { .. });
        let box_count = self.layers.iter().filter(is_box_plot).count();
        let top = header.bottom + BOX_ROW_HEIGHT * box_count as f64 + MARGIN;
        let height = match layout {
            Layout::Wide => 280.0,
            Layout::Narrow => 200.0,
        };
        let y_ticks = y.ticks();
        let y_labels = y_ticks.iter().filter_map(|tick| tick.label.as_deref());
        let area = Rect::plot_area(width, [top, top + height], y_labels);
        let mut footer = Block::new(width, area.bottom + X_AXIS_HEIGHT);
        footer.add_legend(&self.legend());

        let edges = [area.left, area.right, area.top, area.bottom];
        let data = [
            ("data-range", edges.map(|at| px(at).to_string()).join(",")),
            ("data-x", x.to_string()),
            ("data-y", y.to_string()),
            ("data-labels", format!("{x_label}|{y_label}")),
        ];
        let mut svg = new_canvas(&self.title, (width, footer.bottom + MARGIN), &data);
        header.draw(&mut svg);
        area.draw_y_axis(&mut svg, &y_ticks, |value| y.position_of(value));
        area.draw_x_axis(&mut svg, x_label, &x.ticks(), |value| x.position_of(value));
        let mut painter = Painter {
            svg: &mut svg,
            area,
            x: *x,
            y: *y,
            box_top: header.bottom,
        };
        painter.shade_faults(self.faults, &self.fault_kinds());
        for layer in &self.layers {
            painter.draw(layer);
        }
        footer.draw(&mut svg);
        svg.finish()
    }

    /// Returns the first fault with each label.
    fn fault_kinds(&self) -> Vec<&FaultInterval> {
        let mut seen = BTreeSet::new();
        let faults = self.faults.iter();
        faults.filter(|fault| seen.insert(fault.label())).collect()
    }

    fn legend(&self) -> Vec<(Symbol, String)> {
        let entry = |(class, shape): (&str, &str), color, name: &str| {
            (
                Symbol {
                    class: class.to_owned(),
                    color,
                    shape: shape.to_owned(),
                },
                name.to_owned(),
            )
        };
        let swatch = ("swatch", "m-5-6h10v12h-10z");
        let faults = self
            .fault_kinds()
            .into_iter()
            .map(|kind| entry(swatch, Some(fault_color(&kind.name)), kind.label()));
        let layers = self.layers.iter().filter_map(|layer| match layer {
            Layer::Points(series) | Layer::Curve { series, .. } => {
                Some(entry(series.shape(), Some(series.color), &series.name))
            }
            Layer::Events { name, .. } => Some(entry(("moment", EVENT_MARKER), None, name)),
            Layer::Line { .. } | Layer::Area(_) | Layer::BoxPlot { .. } => None,
        });
        faults.chain(layers).collect()
    }
}

/// Returns the color for a kind of fault. All user-defined faults share one color.
fn fault_color(fault: &str) -> &'static str {
    let entry = trace::COLORS.iter().find(|(kind, _)| *kind == fault);
    entry.map_or("#D2D2D2", |(_, color)| color)
}
