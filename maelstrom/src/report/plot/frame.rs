//! What all charts have in common: their two layouts, the image and the axes.

use eddy_harness::tools::svg::Svg;
use eddy_inspect::drawing::Layout;
use maud::{Html, html};

use super::scale::Tick;
use super::text::{Font, MARGIN};

/// The style sheet for charts, whether they are standalone files or embedded in a page.
const STYLE: &str = include_str!("../assets/plot.css");

/// The space below a plot area for the labels of its x-axis, in pixels.
pub(super) const X_AXIS_HEIGHT: f64 = 46.0;

/// The smallest space beside a label of an axis, in pixels.
const LABEL_GAP: f64 = 6.0;

/// Returns the width of a chart in pixels. The narrow one fits a phone without scaling its text.
pub(super) fn width(layout: Layout) -> f64 {
    match layout {
        Layout::Wide => 880.0,
        Layout::Narrow => 358.0,
    }
}

/// Renders a chart in both layouts. The page shows the one that fits the screen.
pub(crate) fn render_layouts(draw: impl Fn(Layout) -> String) -> Html {
    html! {
        div.chart {
            div.wide { (Html::from_already_escaped(draw(Layout::Wide))) }
            div.narrow { (Html::from_already_escaped(draw(Layout::Narrow))) }
        }
    }
}

/// Starts an SVG image. `data` contains the data attributes that the page's scripts read.
///
/// The image follows the browser's light or dark theme, which may differ from the theme of the surrounding page. An
/// opaque background keeps it legible in that case.
pub(super) fn new_canvas(
    label: &str,
    (width, height): (f64, f64),
    data: &[(&'static str, String)],
) -> Svg {
    let class = [("class", "plot".to_owned())];
    let aria_attributes = [("role", "img".to_owned()), ("aria-label", label.to_owned())];
    let attributes = [&class, data, &aria_attributes].concat();
    let mut svg = Svg::new(width, height, &attributes, STYLE);
    svg.rect("paper", (0.0, 0.0), (width, height)).empty();
    svg
}

/// A rectangle in pixels.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rect {
    pub left: f64,
    pub top: f64,
    pub right: f64,
    pub bottom: f64,
}

impl Rect {
    /// Returns the plot area of a chart that is `width` pixels wide. It leaves room for the labels of the y-axis.
    pub(super) fn plot_area<'a>(
        width: f64,
        [top, bottom]: [f64; 2],
        y_labels: impl Iterator<Item = &'a str>,
    ) -> Rect {
        let label_widths = y_labels.map(|label| Font::Plain.width(label));
        Rect {
            left: MARGIN + label_widths.fold(0.0, f64::max) + LABEL_GAP,
            top,
            right: width - 2.0 * MARGIN,
            bottom,
        }
    }

    /// Returns the x coordinate of a position on the x-axis, which ranges from 0 to 1.
    pub(super) fn x(self, position: f64) -> f64 {
        self.left + position * (self.right - self.left)
    }

    /// Returns the y coordinate of a position on the y-axis, which ranges from 0 to 1.
    pub(super) fn y(self, position: f64) -> f64 {
        self.bottom - position * (self.bottom - self.top)
    }

    /// Draws a grid line for each tick of the x-axis, and the labels that fit. `position_of` maps a value to 0 to 1.
    pub(super) fn draw_x_axis(
        self,
        svg: &mut Svg,
        caption: &str,
        ticks: &[Tick],
        position_of: impl Fn(f64) -> f64,
    ) {
        let mut free_from = 0.0;
        for tick in ticks {
            let x = self.x(position_of(tick.value));
            svg.line(grid_class(tick), (x, self.top), (x, self.bottom));
            let Some(label) = &tick.label else { continue };
            let half_width = Font::Plain.width(label) / 2.0;
            if x - half_width >= free_from && x + half_width <= self.right + 2.0 * MARGIN {
                svg.text("mid", (x, self.bottom + 20.0), label);
                free_from = x + half_width + LABEL_GAP;
            }
        }
        svg.line("axis", (self.left, self.bottom), (self.right, self.bottom));
        svg.text("heading mid", (self.x(0.5), self.bottom + 37.0), caption);
    }

    /// Draws a grid line for each tick of the y-axis, and its label.
    pub(super) fn draw_y_axis(
        self,
        svg: &mut Svg,
        ticks: &[Tick],
        position_of: impl Fn(f64) -> f64,
    ) {
        for tick in ticks {
            let y = self.y(position_of(tick.value));
            svg.line(grid_class(tick), (self.left, y), (self.right, y));
            if let Some(label) = &tick.label {
                self.draw_y_label(svg, y, label);
            }
        }
    }

    pub(super) fn draw_y_label(self, svg: &mut Svg, y: f64, label: &str) {
        svg.text("end", (self.left - LABEL_GAP, y + 4.0), label);
    }
}

fn grid_class(tick: &Tick) -> &'static str {
    if tick.label.is_some() { "grid" } else { "fine" }
}
