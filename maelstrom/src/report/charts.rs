//! Draws the charts that a workload defines, all in the same style. There are three kinds: line charts, span charts
//! (rows of time intervals) and distributions.

use std::time::Duration;

use eddy_harness::cluster::trace::FaultInterval;
use maud::Html;

use super::distribution;
use super::plot::{COLORS, Layer, Plot, Scale, Series, render_layouts, spans};
use crate::chart::{self, Chart};

/// Renders a chart. `end` is the time at which the run ended. Returns `None` if there is nothing to draw.
pub(super) fn render(chart: &Chart, end: Duration, faults: &[FaultInterval]) -> Option<Html> {
    let plot = match chart {
        Chart::Lines {
            title,
            unit,
            series,
            marks,
        } => plot_lines(title, unit, series, marks, end, faults)?,
        Chart::Distribution {
            title,
            unit,
            groups,
        } => distribution::plot(title, unit, groups)?,
        Chart::Spans { title, spans } if !spans.is_empty() => {
            return Some(render_layouts(|layout| {
                spans::draw(title, spans, end, faults, layout)
            }));
        }
        _ => return None,
    };
    Some(render_layouts(|layout| plot.to_svg(layout)))
}

fn plot_lines<'a>(
    title: &str,
    unit: &str,
    series: &[chart::Series],
    marks: &[chart::Mark],
    end: Duration,
    faults: &'a [FaultInterval],
) -> Option<Plot<'a>> {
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
        let series = Series {
            name: line.name.clone(),
            color: COLORS[index % COLORS.len()],
            // Colors repeat if there are many lines. A curve is dashed if `shape_index` is nonzero, so that
            // lines of the same color can be told apart.
            shape_index: index / COLORS.len(),
            points,
            ..Series::default()
        };
        plot.layers.push(Layer::Curve {
            series,
            is_stepped: line.stepped,
        });
    }
    if !marks.is_empty() {
        plot.layers.push(Layer::Events {
            name: common_words(marks),
            marks: marks.to_vec(),
        });
    }
    Some(plot)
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
        let text = render(&chart, 2 * SECOND, &[]).unwrap().into_string();
        assert!(
            text.contains("timeline.html#i7") && text.contains("oversold"),
            "{text}"
        );
        assert!(text.contains("data-name=\"p0\""), "{text}");
        assert_eq!(
            text.matches(">oversold<").count(),
            2,
            "in the legend of each layout: {text}"
        );
        // The line reaches the right edge of the plot area, which is at x = 856 in the wide layout.
        assert!(text.contains("L856 "), "{text}");
    }

    #[test]
    fn chart_without_spans_is_left_out() {
        let empty = Chart::Spans {
            title: String::new(),
            spans: Vec::new(),
        };
        assert!(render(&empty, SECOND, &[]).is_none());
    }
}
