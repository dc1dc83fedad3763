//! Draws the events that led to an anomaly, in the form of a labeled space-time diagram.
//!
//! Each node has a *lane*, which is a line parallel to the time axis. A *mark* is an element of the diagram, such as an
//! operation or a message. A *column* is a position on the time axis at which marks start or end.
//!
//! Time runs to the right in the wide layout, and downward in the narrow layout. Positions are therefore given as
//! `along` (parallel to the time axis) and `across` (perpendicular to it).

use eddy_harness::analysis::explanation::{Mark, Shape, Timeline, Tone};

use super::Layout;
use super::pen::{self, Pen, Point, text_width};
use super::placement::{MIN_MESSAGE_LENGTH, PlacedMark, Placement};
use super::space_time::{OnLane, cross};

/// Draws a timeline as SVG.
pub(super) fn draw(timeline: &Timeline, title: &str, layout: Layout) -> String {
    let placement = Placement::new(timeline, layout);
    pen::draw(placement.size(), title, layout, |pen| {
        // Later shapes are drawn on top of earlier ones.
        placement.draw_layer(pen, Layer::Faults);
        placement.draw_lanes(pen);
        placement.draw_layer(pen, Layer::States);
        placement.draw_layer(pen, Layer::Messages);
        placement.draw_contradiction(pen);
        placement.draw_layer(pen, Layer::Operations);
    })
}

/// A group of marks that are drawn at the same depth.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Layer {
    Faults,
    States,
    Messages,
    Operations,
}

fn layer_of(shape: Shape) -> Layer {
    match shape {
        // A `Band` shows a fault of the whole network, and a `Cut` shows a fault of one node or one link.
        Shape::Band | Shape::Cut => Layer::Faults,
        // A `Span` is a bar that shows how long a node was in some state.
        Shape::Span => Layer::States,
        Shape::Message | Shape::Note => Layer::Messages,
        Shape::Operation => Layer::Operations,
    }
}

impl Placement<'_> {
    fn draw_layer(&self, pen: &mut Pen<'_>, layer: Layer) {
        for placed_mark in &self.marks {
            let Mark {
                shape, event, tone, ..
            } = *placed_mark.mark;
            if layer_of(shape) == layer {
                pen.event_group(event, tone, |pen| self.draw_mark(pen, placed_mark));
            }
        }
    }

    /// Draws the lanes, their names and the time labels.
    fn draw_lanes(&self, pen: &mut Pen<'_>) {
        let (_, height) = self.size();
        let lanes = &self.timeline.lanes;
        let mut last_label_position = f64::MIN;
        let mut last_label = String::new();
        for (time, &position) in self.column_times.iter().zip(&self.column_positions) {
            // `pitch` is the distance between neighboring lanes.
            let start = self.lanes.across(0) - self.lanes.pitch * 0.36;
            let end = self.lanes.across(lanes.len() - 1) + self.lanes.pitch * 0.42;
            self.lanes.tick(pen.svg, position, start..end);
            let seconds = format!("{:.3}", time.as_secs_f64());
            if position - last_label_position >= self.layout.wide_or_narrow(74.0, 17.0)
                && seconds != last_label
            {
                let unit = self.layout.wide_or_narrow(" s", "");
                let label_point = self
                    .layout
                    .wide_or_narrow((position, height - 14.0), (52.0, position));
                let class = self.layout.wide_or_narrow("small", "small end");
                pen.text(class, label_point, &format!("{seconds}{unit}"));
                last_label_position = position;
                last_label = seconds;
            }
        }
        for (lane, name) in lanes.iter().enumerate() {
            self.lanes.lane(
                pen.svg,
                lane,
                self.column_positions[0] - 34.0..self.position_or_end(None),
            );
            let label_point = self.point(self.layout.wide_or_narrow(14.0, 18.0), lane, 0.0);
            pen.text(
                self.layout.wide_or_narrow("name start", "name"),
                label_point,
                name,
            );
        }
    }

    fn draw_mark(&self, pen: &mut Pen<'_>, placed_mark: &PlacedMark<'_>) {
        let mark = placed_mark.mark;
        let [from_lane, to_lane] = mark.lanes;
        let start = self.column_positions[placed_mark.start_column];
        let end = self.position_or_end(placed_mark.end_column);
        let on_lane = |lane: usize, along: f64| OnLane { lane, along };
        match mark.shape {
            Shape::Operation => self.draw_operation(pen, mark, self.point(start, from_lane, 0.0)),
            Shape::Message => {
                // The label lies beside the sender's lane, and a cross beside the receiver's.
                let gap = 1.0 / from_lane.abs_diff(to_lane).max(1) as f64;
                let mut ends = [on_lane(from_lane, start), on_lane(to_lane, end)];
                if placed_mark.end_column.is_some() {
                    self.lanes.message(pen.svg, "arrow", ends, 0.0..self.end);
                } else {
                    ends[1].along = start + MIN_MESSAGE_LENGTH;
                    let lost_at = self
                        .lanes
                        .lost_message(pen.svg, "arrow", ends, 1.0 - 0.28 * gap);
                    if mark.tone == Tone::Wrong {
                        cross(pen.svg, lost_at);
                    }
                }
                pen.badge(
                    self.lanes.between(ends[0], ends[1], 0.35 * gap).into(),
                    &mark.label,
                );
            }
            Shape::Span => {
                let width = self.layout.wide_or_narrow(26.0, 16.0);
                self.lanes
                    .bar(pen.svg, "span", from_lane, start..end, width);
                self.draw_span_label(pen, placed_mark);
            }
            Shape::Note => self.draw_note(pen, mark, start),
            Shape::Band | Shape::Cut => self.draw_band(pen, mark, [start, end]),
        }
    }

    /// Draws a note, which says that an expected event did not happen, next to its lane.
    fn draw_note(&self, pen: &mut Pen<'_>, mark: &Mark, start: f64) {
        if self.layout == Layout::Narrow {
            let (width, _) = self.size();
            pen.text(
                "note-text end halo",
                (width - 8.0, start + 14.0),
                &mark.label,
            );
            return;
        }
        let point = |along: f64, across: f64| self.point(along, mark.lanes[0], across);
        pen.line("note", point(start, 14.0), point(start, 36.0));
        pen.text(
            "note-text start halo",
            point(start + 8.0, 30.0),
            &mark.label,
        );
    }

    /// Draws an operation as a pill-shaped label. Its annotations (`mark.beside`) go above the pill, or below the pill
    /// if the operation's result is wrong.
    fn draw_operation(&self, pen: &mut Pen<'_>, mark: &Mark, center: Point) {
        let lines = self.label_lines(&mark.label);
        pen.pill("pill", center, &lines);
        let single_line = vec![mark.beside.join(" · ")];
        let separate_lines = mark.beside.clone();
        let texts = self.layout.wide_or_narrow(single_line, separate_lines);
        let side = if mark.tone == Tone::Wrong { 1.0 } else { -1.0 };
        let (_, pill_height) = pen.pill_size(&lines);
        for (index, text) in texts.iter().enumerate() {
            let distance = pill_height / 2.0 + 10.0 + 14.0 * index as f64;
            pen.text(
                "small halo",
                Point::new(center.x, center.y + side * distance),
                text,
            );
        }
    }

    /// Labels the bar that shows a node's state, in the wide layout, at the first free place on its lane.
    fn draw_span_label(&self, pen: &mut Pen<'_>, span: &PlacedMark<'_>) {
        let Mark { lanes, label, .. } = span.mark;
        let length = text_width(label, 15.0) + 12.0;
        let mut start = self.column_positions[span.start_column];
        let mut others = Vec::from_iter(&self.marks);
        others.retain(|other| matches!(other.mark.shape, Shape::Operation | Shape::Message));
        others.sort_by_key(|other| other.start_column);
        for other in others {
            let [from, to] = other.mark.lanes;
            let at = self.column_positions[other.start_column];
            let [before, after] = self.extent(other.start_column);
            if (from.min(to)..=from.max(to)).contains(&lanes[0]) && at - before < start + length {
                start = start.max(at + after);
            }
        }
        if self.layout == Layout::Wide && start + length < self.position_or_end(span.end_column) {
            let point = self.point(start + 12.0, lanes[0], 0.0);
            pen.text("span-text start", point, label);
        }
    }

    /// Shades the period during which a fault is active. For a partition, also draws a line between the separated
    /// lanes.
    fn draw_band(&self, pen: &mut Pen<'_>, mark: &Mark, [start, end]: [f64; 2]) {
        // For a partition, these lanes are the neighbors on its two sides. Otherwise they are the same lane.
        let [near_lane, far_lane] = mark.lanes;
        let margin = self.lanes.pitch * 0.45;
        let [first_lane, last_lane] = if near_lane == far_lane && mark.shape == Shape::Cut {
            [near_lane, near_lane]
        } else {
            [0, self.timeline.lanes.len() - 1]
        };
        let corner = self.point(start, first_lane, -margin);
        let across = self.lanes.across(first_lane) - margin..self.lanes.across(last_lane) + margin;
        self.lanes
            .band(pen.svg, "band", start..end.max(start + 3.0), across);
        if near_lane != far_lane {
            self.lanes.partition_line(pen.svg, near_lane, start..end);
        }
        let label_point = (
            corner.x + 6.0,
            corner.y + self.layout.wide_or_narrow(-10.0, 14.0),
        );
        pen.text("band-text start halo", label_point, &mark.label);
    }

    /// Draws a line between the two operations that contradict each other (`timeline.clash`).
    fn draw_contradiction(&self, pen: &mut Pen<'_>) {
        let Some((correct_event, wrong_event)) = self.timeline.clash else {
            return;
        };
        let locate_operation = |event: usize| {
            let mut marks = self
                .marks
                .iter()
                .filter(|placed_mark| placed_mark.mark.event == event);
            let operation = marks.find(|placed_mark| placed_mark.mark.shape == Shape::Operation)?;
            Some((
                self.column_positions[operation.start_column],
                operation.mark.lanes[0],
            ))
        };
        let (Some((from, from_lane)), Some((to, to_lane))) = (
            locate_operation(correct_event),
            locate_operation(wrong_event),
        ) else {
            return;
        };
        pen.event_group(wrong_event, Tone::Wrong, |pen| {
            // If both operations are on the same lane, route the line alongside that lane.
            let line_offset = if from_lane == to_lane {
                self.lanes.pitch * 0.4
            } else {
                0.0
            };
            let [start, end] = [
                self.point(from, from_lane, line_offset),
                self.point(to, to_lane, line_offset),
            ];
            if from_lane == to_lane {
                pen.line("clash", self.point(from, from_lane, 0.0), start);
                pen.line("clash", end, self.point(to, to_lane, 0.0));
            }
            pen.line("clash", start, end);
            pen.contradiction_symbol(start.interpolate(end, 0.5));
        });
    }
}
