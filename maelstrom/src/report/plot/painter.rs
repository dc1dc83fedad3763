//! Draws the layers of a plot.
//!
//! Each data series becomes one SVG path. Overlapping points are drawn only once, so the file size depends on the
//! plot's area in pixels, not on the length of the run.

use eddy_harness::cluster::trace::FaultInterval;
use eddy_harness::tools::svg::{Svg, px};

use super::frame::Rect;
use super::{BOX_ROW_HEIGHT, EVENT_MARKER, Layer, Scale, Series, fault_color};
use crate::chart::Mark;

/// The plot area is divided into square cells with this side length, in pixels. Each series draws at most one point per
/// cell, because further points would overlap.
const GRID_CELL_SIZE: f64 = 2.0;

/// A plot area with its scales.
pub(super) struct Painter<'a> {
    pub svg: &'a mut Svg,
    pub area: Rect,
    pub x: Scale,
    pub y: Scale,
    /// The top of the row of the next box plot.
    pub box_top: f64,
}

impl Painter<'_> {
    pub(super) fn draw(&mut self, layer: &Layer) {
        match layer {
            Layer::Points(series) => self.draw_points(series),
            Layer::Line { series, max_gap } => {
                let parts = series.points.chunk_by(|a, b| b.0 - a.0 <= *max_gap);
                let path = String::from_iter(parts.map(|part| self.line_path(part, false)));
                self.draw_path(series, "course", &path, "");
            }
            Layer::Curve { series, is_stepped } => {
                let class = match series.shape_index {
                    0 => "course",
                    _ => "course dashed",
                };
                let path = self.line_path(&series.points, *is_stepped);
                self.draw_path(series, class, &path, "");
            }
            Layer::Area(series) => self.fill_area(series),
            Layer::BoxPlot { color, quantiles } => self.draw_box_plot(color, *quantiles),
            Layer::Events { marks, .. } => {
                for mark in marks {
                    self.mark_event(mark);
                }
            }
        }
    }

    fn draw_points(&mut self, series: &Series) {
        let (class, shape) = series.shape();
        let cell = |at: f64| (at / GRID_CELL_SIZE) as usize;
        let mut is_cell_occupied =
            vec![vec![false; cell(self.area.bottom) + 2]; cell(self.area.right) + 2];
        let mut path = String::new();
        let mut operations = Vec::new();
        for (index, &point) in series.points.iter().enumerate() {
            let (x, y) = self.to_pixels(point);
            if std::mem::replace(&mut is_cell_occupied[cell(x)][cell(y)], true) {
                continue;
            }
            append_command(&mut path, 'M', (x, y));
            path.push_str(shape);
            if let Some(operation) = series.operations.get(index) {
                operations.push(operation.to_string());
            }
        }
        self.draw_path(series, class, &path, &operations.join(","));
    }

    fn fill_area(&mut self, series: &Series) {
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

    fn draw_box_plot(&mut self, color: &str, quantiles: [f64; 5]) {
        let y = self.box_top + 12.0;
        self.box_top += BOX_ROW_HEIGHT;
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

    /// Draws the arrow of an event. It links to the event's operation on the timeline page, if there is one.
    fn mark_event(&mut self, mark: &Mark) {
        let at = mark.at.as_secs_f64();
        let x = px(self.x_pixel(at));
        let y = px(self.area.top + 6.5);
        let draw = |svg: &mut Svg| {
            let path = svg.element("path").with("class", "moment");
            path.with("d", format_args!("M{x} {y}{EVENT_MARKER}"))
                .close_with_children(|svg| svg.add_tooltip(&format!("{at:.3} s: {}", mark.label)));
        };
        match mark.operation {
            Some(index) => {
                let link = self.svg.element("a");
                link.with("href", format_args!("timeline.html#i{index}"))
                    .close_with_children(draw);
            }
            None => draw(self.svg),
        }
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
        (self.x_pixel(x), self.area.y(self.y.position_of(y)))
    }

    fn x_pixel(&self, x: f64) -> f64 {
        self.area.x(self.x.position_of(x))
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
        element.with("color", series.color).with("d", path).empty();
    }

    /// Shades the fault intervals. Each kind of fault has its own horizontal strip, so that simultaneous faults do not
    /// hide each other.
    pub(super) fn shade_faults(&mut self, faults: &[FaultInterval], kinds: &[&FaultInterval]) {
        let height = (self.area.bottom - self.area.top) / kinds.len() as f64;
        for fault in faults {
            let name = fault.label();
            let place = &fault.place;
            let strip = kinds.iter().position(|kind| kind.label() == name);
            let top = self.area.top + height * strip.unwrap_or_default() as f64;
            let from = fault.from.as_secs_f64();
            let to = fault.to.as_secs_f64();
            let [left, right] = [from, to].map(|at| self.x_pixel(at));
            let corner = (right.max(left + 1.0), top + height);
            let rect = self.svg.rect("fault", (left, top), corner);
            rect.with("fill", fault_color(&fault.name))
                .close_with_children(|svg| {
                    svg.add_tooltip(&format!("{name} {from:.2} to {to:.2} s\n{place}"));
                });
        }
    }
}

fn append_command(path: &mut String, command: char, (x, y): (f64, f64)) {
    *path += &format!("{command}{} {}", px(x), px(y));
}
