//! Lays out and draws the panel of one latency.

use std::ptr;

use eddy_harness::tools::svg::Svg;
use eddy_harness::tools::text::shortened;

use super::axis::Axis;
use super::placer::{Place, Placer, Position, Search};
use super::{Frontier, Kind, Point, Span};
use crate::report::plot::frame::{Rect, X_AXIS_HEIGHT};
use crate::report::plot::text::{Block, Font, MARGIN, Symbol};

/// The height of the plot area, in pixels.
const HEIGHT: f64 = 300.0;

/// The longest label of a limit that fits the narrow layout, in characters.
const LIMIT_CHARS_MAX: usize = 32;

/// The points whose names did not fit beside them. Each is labeled with a letter, which is the same in all panels.
#[derive(Default)]
pub(super) struct Key<'a>(Vec<&'a Point>);

impl<'a> Key<'a> {
    fn letter_of(&mut self, point: &'a Point) -> String {
        let index = self.0.iter().position(|known| ptr::eq(*known, point));
        letter(index.unwrap_or_else(|| {
            self.0.push(point);
            self.0.len() - 1
        }))
    }

    pub(super) fn legend(&self) -> Vec<(Symbol, String)> {
        let entry = |(index, point): (usize, &&Point)| {
            let text = format!("{}: {}", letter(index), point.name);
            (point.kind.marker(point.is_correct), text)
        };
        self.0.iter().enumerate().map(entry).collect()
    }
}

/// Returns A to Z, and then A2 to Z2, and so on.
fn letter(index: usize) -> String {
    let letter = char::from(b'A' + (index % 26) as u8);
    match index / 26 {
        0 => letter.to_string(),
        round => format!("{letter}{}", round + 1),
    }
}

/// A panel whose markers and labels have their places.
pub(super) struct Panel<'a> {
    chart: &'a Frontier,
    /// The index of the panel's entry in the `latencies` of a point or a limit.
    index: usize,
    heading: Block,
    area: Rect,
    x_axis: Axis,
    y_axis: Axis,
    markers: Vec<Marker<'a>>,
    labels: Vec<Label>,
}

struct Marker<'a> {
    point: &'a Point,
    latency: Span,
    /// Where the marker is drawn. It differs from the point's position if another marker is there.
    center: Position,
}

struct Label {
    text: String,
    class: &'static str,
    place: Place,
    /// Where the line to the label starts, if it has one.
    leader_start: Option<Position>,
}

impl<'a> Panel<'a> {
    /// Lays out a panel below the y coordinate `top`, in a chart that is `width` pixels wide. Its axes cover all points
    /// and limits.
    pub(super) fn new(
        chart: &'a Frontier,
        index: usize,
        (width, top): (f64, f64),
        key: &mut Key<'a>,
    ) -> Panel<'a> {
        let mut heading = Block::new(width, top + MARGIN / 2.0);
        heading.add_paragraph(Font::Heading, &format!("{} (ms)", chart.panels[index]));
        let xs = chart
            .points_in(index)
            .flat_map(|(point, _)| [point.msgs_per_op.low, point.msgs_per_op.high])
            .chain(
                chart
                    .limits_in(index)
                    .filter_map(|(limit, _)| limit.msgs_per_op),
            );
        let ys = chart
            .points_in(index)
            .flat_map(|(_, latency)| [latency.low, latency.high])
            .chain(chart.limits_in(index).map(|(_, latency)| latency));
        let y_axis = Axis::covering(ys);
        let y_ticks = y_axis.ticks();
        let y_labels = y_ticks.iter().filter_map(|tick| tick.label.as_deref());
        let top = heading.bottom + MARGIN;
        let mut panel = Panel {
            chart,
            index,
            heading,
            area: Rect::plot_area(width, [top, top + HEIGHT], y_labels),
            x_axis: Axis::covering(xs),
            y_axis,
            markers: Vec::new(),
            labels: Vec::new(),
        };
        let mut placer = Placer::within(Rect {
            top: top - MARGIN,
            right: width,
            ..panel.area
        });
        panel.place_markers(&mut placer);
        panel.place_labels(&mut placer, key);
        panel
    }

    /// Returns the y coordinate below the panel.
    pub(super) fn bottom(&self) -> f64 {
        self.area.bottom + X_AXIS_HEIGHT
    }

    pub(super) fn has_moved_marker(&self) -> bool {
        let is_moved =
            |marker: &Marker<'_>| marker.center != self.position_of(marker.point, marker.latency);
        self.markers.iter().any(is_moved)
    }

    /// Places the markers, the user's first. Those whose position is taken get the nearest place that remains.
    fn place_markers(&mut self, placer: &mut Placer) {
        let mut markers = Vec::new();
        for (point, latency) in self.chart.points_in(self.index) {
            if !point.name.is_empty() {
                let center = self.position_of(point, latency);
                markers.push(Marker {
                    point,
                    latency,
                    center,
                });
            }
        }
        markers.sort_by_key(|Marker { point, .. }| {
            (point.kind != Kind::Own, !point.is_correct, point.kind)
        });
        let mut covered = Vec::new();
        for marker in &mut markers {
            if !placer.take_marker(marker.center, marker.point.kind.marker_radius()) {
                covered.push(marker);
            }
        }
        for marker in covered {
            let place = placer.place_marker_near(marker.center, marker.point.kind.marker_radius());
            marker.center = place.unwrap_or(marker.center);
        }
        self.markers = markers;
    }

    fn place_labels(&mut self, placer: &mut Placer, key: &mut Key<'a>) {
        for (_, from, to) in self.curve_segments() {
            placer.avoid_line(from, to);
        }
        for marker in &self.markers {
            let bars = self.range_bars(marker);
            placer
                .ranges
                .extend(bars.map(|(from, to)| Rect::around(from, to, 1.0)));
        }
        let limits = Vec::from_iter(self.limit_corners());
        for &(_, (right, top)) in &limits {
            placer.avoid_line((self.area.left, top), (right, top));
            placer.avoid_line((right, top), (right, self.area.bottom));
        }
        for (name, (_, top)) in limits {
            let text = shortened(name, LIMIT_CHARS_MAX);
            if let Some(place) = placer.place_label_along(Font::Plain.width(&text), top) {
                self.labels.push(Label {
                    text,
                    class: "limit",
                    place,
                    leader_start: None,
                });
            }
        }
        for &Marker { point, center, .. } in &self.markers {
            let mut label = |text: String, search| {
                let place = placer.place_label(point.kind.font().width(&text), center, search)?;
                Some(Label {
                    text,
                    class: point.kind.class(),
                    leader_start: place.has_leader.then_some(center),
                    place,
                })
            };
            let name = label(point.name.clone(), Search::Tidy);
            self.labels
                .extend(name.or_else(|| label(key.letter_of(point), Search::Anywhere)));
        }
    }

    pub(super) fn draw(&self, svg: &mut Svg) {
        let Panel {
            area,
            x_axis,
            y_axis,
            ..
        } = self;
        self.heading.draw(svg);
        area.draw_y_axis(svg, &y_axis.ticks(), |value| y_axis.position_of(value));
        area.draw_x_axis(svg, "messages per operation", &x_axis.ticks(), |value| {
            x_axis.position_of(value)
        });
        for (_, corner) in self.limit_corners() {
            svg.rect("limit", (area.left, area.bottom), corner).empty();
        }
        for (end, from, to) in self.curve_segments() {
            svg.line(&format!("range {}", end.kind.class()), from, to);
            if end.name.is_empty() {
                svg.circle(&format!("bend {}", end.kind.class()), to, 2.0);
            }
        }
        for marker in &self.markers {
            let class = marker.point.kind.class();
            for (from, to) in self.range_bars(marker) {
                svg.line(&format!("range spread {class}"), from, to);
            }
            let position = self.position_of(marker.point, marker.latency);
            if marker.center != position {
                svg.line(&format!("range {class}"), position, marker.center);
            }
        }
        for label in &self.labels {
            if let Some(start) = label.leader_start {
                svg.line(
                    &format!("leader {}", label.class),
                    start,
                    label.place.anchor,
                );
            }
        }
        // Markers and texts come last, so that they cover any line that could not avoid them.
        for Marker { point, center, .. } in &self.markers {
            point.kind.marker(point.is_correct).draw(svg, *center);
        }
        for Label {
            text, class, place, ..
        } in &self.labels
        {
            let class = format!("label {class} {}", place.alignment);
            svg.text(class.trim_end(), place.text_position(), text);
        }
    }

    /// Returns the name of each limit, and the top right corner of its box.
    fn limit_corners(&self) -> impl Iterator<Item = (&'a str, Position)> {
        self.chart.limits_in(self.index).map(|(limit, latency)| {
            let right = limit
                .msgs_per_op
                .map_or(self.area.right, |limit| self.x(limit));
            (&*limit.name, (right, self.y(latency)))
        })
    }

    /// Returns the lines of all curves, each with the point at which it ends.
    fn curve_segments(&self) -> impl Iterator<Item = (&'a Point, Position, Position)> {
        let position = |point: &Point| Some(self.position_of(point, point.latencies[self.index]?));
        let pairs = self
            .chart
            .curves
            .iter()
            .flat_map(|curve| curve.points.array_windows());
        pairs.filter_map(move |[start, end]| Some((end, position(start)?, position(end)?)))
    }

    /// Returns the ends of the two bars that show how a point's runs have varied.
    fn range_bars(&self, &Marker { point, latency, .. }: &Marker<'_>) -> [(Position, Position); 2] {
        let (x, y) = self.position_of(point, latency);
        let Span { low, high, .. } = point.msgs_per_op;
        [
            ((self.x(low), y), (self.x(high), y)),
            ((x, self.y(latency.low)), (x, self.y(latency.high))),
        ]
    }

    fn position_of(&self, point: &Point, latency: Span) -> Position {
        (self.x(point.msgs_per_op.value), self.y(latency.value))
    }

    fn x(&self, msgs_per_op: f64) -> f64 {
        self.area.x(self.x_axis.position_of(msgs_per_op))
    }

    fn y(&self, latency: f64) -> f64 {
        self.area.y(self.y_axis.position_of(latency))
    }
}
