//! Draws the charts that a workload defines, all in the same style. There are three kinds: line charts, span charts
//! (rows of time intervals) and distributions.

use std::collections::BTreeMap;
use std::time::Duration;

use eddy_harness::cluster::trace::FaultInterval;

use super::distribution;
use super::plot::{COLORS, Plot, Scale, Series, draw_x_ticks, fault_color, new_canvas};
use crate::chart::{self, Chart, Span};
use eddy_harness::tools::svg::Svg;

// The layout of a span chart, in pixels: the edges of the plot area, and the height of one row.
const LEFT: f64 = 92.0;
const RIGHT: f64 = 980.0;
const TOP: f64 = 46.0;
const ROW_HEIGHT: f64 = 24.0;

/// The approximate width of one character in a label, in pixels.
const CHARACTER_WIDTH: f64 = 6.4;

/// Draws a chart as SVG. `end` is the time at which the run ended. Returns `None` if there is nothing to draw.
pub(super) fn draw(chart: &Chart, end: Duration, faults: &[FaultInterval]) -> Option<String> {
    match chart {
        Chart::Lines {
            title,
            unit,
            series,
            marks,
        } => draw_line_chart(title, unit, series, marks, end, faults),
        Chart::Spans { title, spans } => draw_span_chart(title, spans, end, faults),
        Chart::Distribution {
            title,
            unit,
            groups,
        } => distribution::draw(title, unit, groups),
        _ => None,
    }
}

fn draw_line_chart(
    title: &str,
    unit: &str,
    series: &[chart::Series],
    marks: &[chart::Mark],
    end: Duration,
    faults: &[FaultInterval],
) -> Option<String> {
    if series.iter().all(|line| line.points.is_empty()) {
        return None;
    }
    let values = || {
        series
            .iter()
            .flat_map(|line| &line.points)
            .map(|(_, value)| *value)
    };
    let min_value = values().fold(0.0, f64::min);
    let max_value = values().fold(0.0, f64::max);
    let scale = Scale::linear_around(min_value, max_value);
    let mut plot = Plot::over_time(title, unit, end, scale, faults);
    let non_empty_lines = series.iter().filter(|line| !line.points.is_empty());
    for (index, line) in non_empty_lines.enumerate() {
        let to_seconds = |(at, value): &(Duration, f64)| (at.as_secs_f64(), *value);
        let mut points: Vec<(f64, f64)> = line.points.iter().map(to_seconds).collect();
        if line.stepped
            && let Some(&(last_time, last_value)) = points.last()
        {
            // In a step chart, the last value holds until the end of the run.
            points.push((end.as_secs_f64().max(last_time), last_value));
        }
        let plot_series = Series {
            name: line.name.clone(),
            color: COLORS[index % COLORS.len()],
            // Colors repeat if there are many lines. `draw_curve` draws a dashed line if `shape_index` is nonzero, so
            // that lines of the same color can be told apart.
            shape_index: index / COLORS.len(),
            points,
            ..Series::default()
        };
        plot.draw_curve(&plot_series, line.stepped);
    }
    for mark in marks {
        plot.mark_event(mark.at, &mark.label, mark.operation);
    }
    if !marks.is_empty() {
        plot.add_event_legend(&common_words(marks));
    }
    Some(plot.finish())
}

/// Returns the words that appear in every mark's label. A *mark* highlights an event on the time axis. The legend uses
/// these words to describe all marks at once.
fn common_words(marks: &[chart::Mark]) -> String {
    let is_common = |word: &&str| {
        let mut labels = marks.iter().map(|mark| &mark.label);
        labels.all(|label| label.split(' ').any(|other| other == *word))
    };
    let words = marks.first().map_or("", |mark| &mark.label).split(' ');
    let common: Vec<&str> = words.filter(is_common).collect();
    common.join(" ")
}

/// Draws a chart of time spans, with one row for each distinct `Span::row`.
fn draw_span_chart(
    title: &str,
    spans: &[Span],
    end: Duration,
    faults: &[FaultInterval],
) -> Option<String> {
    if spans.is_empty() {
        return None;
    }
    // Sort the rows by name length and then by name, so that `n9` comes before `n10`.
    let mut spans_by_row: BTreeMap<(usize, &str), Vec<&Span>> = BTreeMap::new();
    for span in spans {
        spans_by_row
            .entry((span.row.len(), span.row.as_str()))
            .or_default()
            .push(span);
    }
    let last_span_end = spans.iter().map(|span| span.to).max().unwrap_or(end);
    let scale = Scale::linear(last_span_end.max(end).as_secs_f64().max(0.001));
    let x_of = |at: Duration| LEFT + scale.position_of(at.as_secs_f64()) * (RIGHT - LEFT);
    let bottom = TOP + ROW_HEIGHT * spans_by_row.len() as f64;
    let mut svg = new_canvas(title, bottom + 48.0, &[]);
    svg.text("title", (LEFT, 26.0), title);
    for fault in faults {
        let from = x_of(fault.from);
        let to = x_of(fault.to).max(x_of(fault.from) + 1.0);
        let rect = svg.rect("fault", (from, TOP), (to, bottom));
        rect.with("fill", fault_color(&fault.name))
            .close_with_children(|svg| {
                svg.add_tooltip(&format!("{}\n{}", fault.name, fault.place))
            });
    }
    for (index, ((_, name), spans)) in spans_by_row.iter().enumerate() {
        let y = TOP + ROW_HEIGHT * index as f64;
        // The first argument is a CSS class. The class "end" right-aligns the text.
        svg.text("end", (LEFT - 8.0, y + 16.0), name);
        svg.line("grid", (LEFT, y + ROW_HEIGHT), (RIGHT, y + ROW_HEIGHT));
        for span in spans {
            draw_span(&mut svg, span, [x_of(span.from), x_of(span.to)], y);
        }
    }
    draw_x_ticks(&mut svg, scale, [LEFT, RIGHT], bottom);
    svg.text("mid", ((LEFT + RIGHT) / 2.0, bottom + 40.0), "time (s)");
    Some(svg.finish())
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
    if CHARACTER_WIDTH * span.label.chars().count() as f64 + 6.0 < width {
        svg.text("in-span", (left + 4.0, y + 16.0), &span.label);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chart::{Mark, Series as Line};

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn line_chart_extends_the_last_value_and_links_each_mark_to_its_operation() {
        let chart = Chart::Lines {
            title: "Stock".to_owned(),
            unit: "pieces".to_owned(),
            series: vec![Line {
                name: "p0".to_owned(),
                points: vec![(Duration::ZERO, 5.0), (SECOND, -2.0)],
                stepped: true,
            }],
            marks: vec![Mark {
                at: SECOND,
                label: "oversold".to_owned(),
                operation: Some(7),
            }],
        };
        let text = draw(&chart, 2 * SECOND, &[]).unwrap();
        assert!(
            text.contains("timeline.html#i7") && text.contains("oversold"),
            "{text}"
        );
        assert!(text.contains("data-name=\"p0\""), "{text}");
        assert_eq!(
            text.matches(">oversold<").count(),
            1,
            "in the legend: {text}"
        );
        // The line reaches the right edge of the plot area, which is at x = 812 in a line chart.
        assert!(text.contains("L812 "), "{text}");
    }

    #[test]
    fn span_chart_sorts_rows_and_highlights_wrong_spans() {
        let span = |row: &str, wrong| Span {
            row: row.to_owned(),
            label: "term 1".to_owned(),
            from: Duration::ZERO,
            to: SECOND,
            wrong,
        };
        let spans = vec![span("n10", false), span("n9", true), span("n9", false)];
        let chart = Chart::Spans {
            title: "Tenures".to_owned(),
            spans,
        };
        let text = draw(&chart, 2 * SECOND, &[]).unwrap();
        assert_eq!(text.matches("class=\"span wrong\"").count(), 1);
        assert!(text.find(">n9<").unwrap() < text.find(">n10<").unwrap());
        let empty = Chart::Spans {
            title: String::new(),
            spans: Vec::new(),
        };
        assert_eq!(draw(&empty, SECOND, &[]), None);
    }
}
