//! Draws a chart of time spans, with one row for each distinct `Span::row`.

use std::collections::BTreeMap;
use std::time::Duration;

use eddy_harness::cluster::trace::FaultInterval;
use eddy_harness::tools::svg::Svg;
use eddy_harness::tools::text::shortened;
use eddy_inspect::drawing::Layout;

use super::frame::{self, Rect, X_AXIS_HEIGHT, new_canvas};
use super::text::{Block, Font, MARGIN};
use super::{Scale, fault_color};
use crate::chart::Span;

/// The height of one row, in pixels.
const ROW_HEIGHT: f64 = 24.0;

/// The longest name of a row that leaves room for the spans in the narrow layout, in characters.
const ROW_CHARS_MAX: usize = 14;

/// Draws the chart as SVG. `end` is the time at which the run ended.
pub(in crate::report) fn draw(
    title: &str,
    spans: &[Span],
    end: Duration,
    faults: &[FaultInterval],
    layout: Layout,
) -> String {
    // Sort the rows by name length and then by name, so that `n9` comes before `n10`.
    let mut spans_by_row: BTreeMap<(usize, &str), Vec<&Span>> = BTreeMap::new();
    for span in spans {
        spans_by_row
            .entry((span.row.len(), span.row.as_str()))
            .or_default()
            .push(span);
    }
    let names = Vec::from_iter(
        spans_by_row
            .keys()
            .map(|(_, name)| shortened(name, ROW_CHARS_MAX)),
    );
    let width = frame::width(layout);
    let mut header = Block::new(width, MARGIN);
    header.add_paragraph(Font::Title, title);
    let top = header.bottom + MARGIN / 2.0;
    let bottom = top + ROW_HEIGHT * names.len() as f64;
    let area = Rect::plot_area(width, [top, bottom], names.iter().map(String::as_str));
    let end = spans.iter().map(|span| span.to).fold(end, Duration::max);
    let scale = Scale::linear(end.as_secs_f64().max(0.001));
    let x_of = |at: Duration| area.x(scale.position_of(at.as_secs_f64()));

    let mut svg = new_canvas(title, (width, bottom + X_AXIS_HEIGHT), &[]);
    header.draw(&mut svg);
    area.draw_x_axis(&mut svg, "time (s)", &scale.ticks(), |value| {
        scale.position_of(value)
    });
    for fault in faults {
        let from = x_of(fault.from);
        let to = x_of(fault.to).max(from + 1.0);
        let rect = svg.rect("fault", (from, top), (to, bottom));
        rect.with("fill", fault_color(&fault.name))
            .close_with_children(|svg| {
                svg.add_tooltip(&format!("{}\n{}", fault.label(), fault.place))
            });
    }
    for (index, (name, spans)) in names.iter().zip(spans_by_row.values()).enumerate() {
        let y = top + ROW_HEIGHT * index as f64;
        area.draw_y_label(&mut svg, y + ROW_HEIGHT / 2.0, name);
        svg.line("grid", (area.left, y), (area.right, y));
        for span in spans {
            draw_span(&mut svg, span, [x_of(span.from), x_of(span.to)], y);
        }
    }
    svg.finish()
}

/// Draws a span as a bar in the row whose top edge is at `y`. A span that is part of an anomaly (`span.wrong`) is
/// highlighted.
fn draw_span(svg: &mut Svg, span: &Span, [left, right]: [f64; 2], y: f64) {
    let class = if span.wrong { "span wrong" } else { "span" };
    let width = (right - left).max(1.5);
    let [from, to] = [span.from, span.to].map(|at| at.as_secs_f64());
    let rect = svg.rect(class, (left, y + 3.0), (left + width, y + ROW_HEIGHT - 3.0));
    rect.close_with_children(|svg| {
        svg.add_tooltip(&format!(
            "{}: {} from {from:.3} to {to:.3} s",
            span.row, span.label
        ))
    });
    if Font::Plain.width(&span.label) + 6.0 < width {
        svg.text("in-span", (left + 4.0, y + 16.0), &span.label);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_sorted_and_wrong_spans_are_highlighted() {
        let second = Duration::from_secs(1);
        let span = |row: &str, wrong| Span {
            row: row.to_owned(),
            label: "term 1".to_owned(),
            from: Duration::ZERO,
            to: second,
            wrong,
        };
        let spans = [span("n10", false), span("n9", true), span("n9", false)];
        let text = draw("Tenures", &spans, 2 * second, &[], Layout::Wide);
        assert_eq!(text.matches("class=\"span wrong\"").count(), 1);
        assert!(text.find(">n9<").unwrap() < text.find(">n10<").unwrap());
    }
}
