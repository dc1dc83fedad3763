//! Draws a ranking, or a curve of `eddy tune`, as a chart of latency against messages.

use std::collections::BTreeMap;

use eddy_inspect::drawing::Layout;

use super::{Course, Entry, NAME_CHARS_MAX, Ranking, Row};
use crate::comparison::{Series, Statistic};
use crate::report::plot::frontier::{Curve, Frontier, Kind, Limit, Point, Span};
use crate::results::{Latencies, Latency, Metric, ranked_suites};
use crate::suite::Suite;

impl Ranking {
    /// Returns the chart. It has one panel for each latency metric, and each panel plots that latency against messages
    /// per operation. A program is omitted from the panels whose latency it lacks, and a remark names those in no panel.
    pub(crate) fn to_svg(&self, layout: Layout) -> String {
        let grid = self.grid(|row| match row {
            Row::Measured(entry) => self.short_name(entry, NAME_CHARS_MAX),
            Row::Published(result) => result.name(),
        });
        let mut frontier = self.course.chart(self.methodology(), grid.latencies);
        frontier
            .curves
            .extend(our_curve(&self.entries, grid.latencies));
        let mut omitted: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (row, series) in self.rows().into_iter().zip(&grid.series) {
            let (kind, is_correct, source) = match row {
                Row::Measured(entry) if entry.max_latency_ms().is_some() => continue,
                Row::Measured(entry) => (kind_of(entry), entry.result.is_correct(), "measured"),
                Row::Published(_) => (Kind::Published, true, "published"),
            };
            match chart_point(series, kind, grid.latencies) {
                Some(point) => frontier.points.push(Point {
                    is_correct,
                    ..point
                }),
                None => omitted.entry(source).or_default().push(&series.name),
            }
        }
        let latency = &frontier.panels[0];
        let omissions = omitted.into_iter().map(|(source, names)| {
            format!(
                "Not drawn (no {latency} was {source}): {}.",
                names.join("; ")
            )
        });
        frontier.remarks.extend(omissions.chain(grid.mark_notes()));
        frontier.to_svg(layout)
    }

    /// Returns the default name of the chart's file.
    pub(crate) fn chart_file_name(&self) -> String {
        file_name(&self.course.suites[0])
    }
}

fn kind_of(entry: &Entry) -> Kind {
    match entry.reference {
        None => Kind::Own,
        Some(ours) if ours.is_simple_solution() || ours.is_hardened_solution() => Kind::Solution,
        Some(_) => Kind::Step,
    }
}

/// Returns a name for a chart's file that no other test has. The test that a workload's name selects is named after the
/// workload.
pub(crate) fn file_name(suite: &Suite) -> String {
    let is_main_test = suite.as_built_in().is_some()
        && ranked_suites(&suite.bin).is_ok_and(|suites| suites[0].options == suite.options);
    let stem = if is_main_test {
        &suite.bin
    } else {
        &suite.name
    };
    // The name of a user's test is any text.
    format!("{}.svg", stem.replace('/', "-"))
}

/// Returns the line through the settings of our hardened solution, if `entries` have such settings.
pub(in crate::views) fn our_curve(entries: &[Entry], latencies: Latencies) -> Option<Curve> {
    let mut settings = Vec::from_iter(
        entries
            .iter()
            .filter_map(|entry| Some((entry.max_latency_ms()?, entry))),
    );
    settings.sort_by_key(|(ms, _)| *ms);
    let to_point = |(ms, entry): (u32, &Entry)| {
        let series = Row::Measured(entry).series(format!("{ms} ms"));
        Some(Point {
            is_correct: entry.result.is_correct(),
            ..chart_point(&series, Kind::Solution, latencies)?
        })
    };
    let points = Vec::from_iter(settings.into_iter().filter_map(to_point));
    (!points.is_empty()).then(|| Curve {
        name: "hardened, by --max-latency".to_owned(),
        points,
    })
}

/// Returns the latency in each panel of a chart.
fn panel_metrics(latencies: Latencies) -> Vec<Metric> {
    let mut metrics = latencies.key_metrics();
    // Stale reads are the usual price of fewer messages, so they come first.
    metrics.sort_by_key(|metric| metric.latency() == Some(Latency::Reply));
    metrics
}

/// Returns the point of a series, or `None` if it lacks the messages or the first panel's latency.
pub(in crate::views) fn chart_point(
    series: &Series,
    kind: Kind,
    latencies: Latencies,
) -> Option<Point> {
    let span = |metric: &Metric| {
        let value = series.value(metric, Statistic::Worst)?;
        let spread = series.sample().and_then(|sample| sample.spread(metric));
        Some(Span {
            low: spread.map_or(value, |spread| spread.min),
            value,
            high: value,
        })
    };
    let point = Point {
        name: series.label(),
        kind,
        is_correct: true,
        msgs_per_op: span(&Metric::MsgsPerOp)?,
        latencies: panel_metrics(latencies).iter().map(span).collect(),
    };
    point.latencies[0].is_some().then_some(point)
}

impl Course {
    /// Returns a chart of latency against messages that has the limits, but no points yet.
    pub(in crate::views) fn chart(&self, subtitle: String, latencies: Latencies) -> Frontier {
        let metrics = panel_metrics(latencies);
        let limit = |series: Series| {
            let limit_on = |metric: &Metric| series.value(metric, Statistic::Worst);
            Limit {
                name: series.name.clone(),
                msgs_per_op: limit_on(&Metric::MsgsPerOp),
                latencies: metrics.iter().map(limit_on).collect(),
            }
        };
        Frontier {
            title: self.title(),
            subtitle,
            panels: metrics.iter().map(Metric::phrase).collect(),
            points: Vec::new(),
            curves: Vec::new(),
            remarks: Vec::new(),
            limits: self.limits().into_iter().map(limit).collect(),
        }
    }
}
