//! Lays out an explanation's timeline as a space-time diagram, and labels it.

use crate::explanation::{Mark, Shape, Timeline, Tone};

use super::Layout;
use super::pen::{self, Pen, Point, width};
use super::placement::{MESSAGE_LENGTH, PlacedMark, Plan};
use super::space_time::{OnLane, cross};

/// Draws a timeline.
pub(super) fn draw(timeline: &Timeline, title: &str, layout: Layout) -> String {
    let plan = Plan::new(timeline, layout);
    pen::draw(plan.size(), title, layout, |pen| {
        for layer in 0..4 {
            let marks = plan.marks.iter();
            for placed in marks.filter(|placed| layer_of(placed.mark.shape) == layer) {
                let Mark { event, tone, .. } = *placed.mark;
                pen.event(event, tone, |pen| plan.mark(pen, placed));
            }
            match layer {
                0 => plan.lanes(pen),
                2 => plan.clash(pen),
                _ => {}
            }
        }
    })
}

/// Returns a shape's z-order. Higher layers are drawn on top.
fn layer_of(shape: Shape) -> usize {
    match shape {
        Shape::Band | Shape::Cut => 0,
        Shape::Span => 1,
        Shape::Message | Shape::Note => 2,
        Shape::Operation => 3,
    }
}

impl Plan<'_> {
    /// Draws the lanes with their names, and the times.
    fn lanes(&self, pen: &mut Pen<'_>) {
        let (height, lanes) = (self.size().1, &self.timeline.lanes);
        let (mut last_label_at, mut last) = (f64::MIN, String::new());
        for (time, &along) in self.times.iter().zip(&self.along) {
            let start = self.lanes.across(0) - self.lanes.pitch * 0.36;
            let end = self.lanes.across(lanes.len() - 1) + self.lanes.pitch * 0.42;
            self.lanes.tick(pen.svg, along, start..end);
            let seconds = format!("{:.3}", time.as_secs_f64());
            if along - last_label_at >= self.layout.pick(74.0, 17.0) && seconds != last {
                let unit = self.layout.pick(" s", "");
                let place = self.layout.pick((along, height - 14.0), (52.0, along));
                let class = self.layout.pick("small", "small end");
                pen.text(class, place, &format!("{seconds}{unit}"));
                (last_label_at, last) = (along, seconds);
            }
        }
        for (lane, name) in lanes.iter().enumerate() {
            self.lanes
                .lane(pen.svg, lane, self.along[0] - 34.0..self.at(None));
            let place = self.point(self.layout.pick(14.0, 18.0), lane, 0.0);
            pen.text(self.layout.pick("name start", "name"), place, name);
        }
    }

    fn mark(&self, pen: &mut Pen<'_>, placed: &PlacedMark<'_>) {
        let (mark, [from, to]) = (placed.mark, placed.mark.lanes);
        let (begin, end) = (self.along[placed.from], self.at(placed.to));
        let at = |along: f64, across: f64| self.point(along, from, across);
        let on_lane = |lane: usize, along: f64| OnLane { lane, along };
        match mark.shape {
            Shape::Operation => self.operation(pen, mark, at(begin, 0.0)),
            Shape::Message if placed.to.is_some() => {
                let ends = [on_lane(from, begin), on_lane(to, end)];
                self.lanes.message(pen.svg, "arrow", ends, 0.0..self.end);
                pen.token(
                    self.lanes.between(ends[0], ends[1], 0.5).into(),
                    &mark.label,
                );
            }
            Shape::Message => {
                let ends = [on_lane(from, begin), on_lane(to, begin + MESSAGE_LENGTH)];
                let lost_at = self.lanes.lost_message(pen.svg, "arrow", ends, 0.62);
                pen.token(
                    self.lanes.between(ends[0], ends[1], 0.28).into(),
                    &mark.label,
                );
                if mark.tone == Tone::Wrong {
                    cross(pen.svg, lost_at);
                }
            }
            Shape::Span => {
                let width = self.layout.pick(26.0, 16.0);
                self.lanes.bar(pen.svg, "span", from, begin..end, width);
                self.span_label(pen, mark, begin, end);
            }
            // A note describes something that did not happen, and is drawn next to the lane.
            Shape::Note if self.layout == Layout::Wide => {
                let (class, side) = match width(&mark.label, 17.0) < self.end - begin - 20.0 {
                    true => ("note-text start halo", 8.0),
                    false => ("note-text end halo", -8.0),
                };
                pen.line("note", at(begin, 14.0), at(begin, 40.0));
                pen.text(class, at(begin + side, 40.0), &mark.label);
            }
            Shape::Note => {
                let place = (self.size().0 - 8.0, begin + 14.0);
                pen.text("note-text end halo", place, &mark.label);
            }
            Shape::Band | Shape::Cut => self.band(pen, mark, [begin, end]),
        }
    }

    fn operation(&self, pen: &mut Pen<'_>, mark: &Mark, at: Point) {
        let lines = self.lines(&mark.label);
        pen.pill("pill", at, &lines);
        let (joined, separate) = (vec![mark.beside.join(" · ")], mark.beside.clone());
        let texts = self.layout.pick(joined, separate);
        let side = if mark.tone == Tone::Wrong { 1.0 } else { -1.0 };
        for (number, text) in texts.iter().enumerate() {
            let distance = pen.pill_size(&lines).1 / 2.0 + 10.0 + 14.0 * number as f64;
            pen.text("small halo", Point::new(at.x, at.y + side * distance), text);
        }
    }

    /// Labels a state's bar, if the label fits between the operations on its lane.
    fn span_label(&self, pen: &mut Pen<'_>, mark: &Mark, begin: f64, end: f64) {
        let lane = mark.lanes[0];
        let marks = self
            .marks
            .iter()
            .filter(|other| other.mark.lanes[0] == lane);
        let operations = marks.filter(|other| other.mark.shape == Shape::Operation);
        let covered = operations.map(|PlacedMark { mark, from, .. }| {
            let (at, half_length) = (self.along[*from], self.half_length(mark));
            [at - half_length, at + half_length]
        });
        let covered: Vec<[f64; 2]> = covered.collect();
        let covering = covered
            .iter()
            .filter(|[from, to]| *from <= begin && begin <= *to);
        let left = covering.map(|[_, to]| *to).fold(begin + 26.0, f64::max) + 12.0;
        let next = covered
            .iter()
            .map(|[from, _]| *from)
            .filter(|from| *from > left);
        let is_free = left + width(&mark.label, 15.0) < next.fold(end, f64::min);
        if self.layout == Layout::Wide && is_free {
            pen.text("span-text start", self.point(left, lane, 0.0), &mark.label);
        }
    }

    fn band(&self, pen: &mut Pen<'_>, mark: &Mark, [from, to]: [f64; 2]) {
        let ([a, b], side) = (mark.lanes, self.lanes.pitch * 0.45);
        let [first_lane, last_lane] = match a == b && mark.shape == Shape::Cut {
            true => [a, a],
            false => [0, self.timeline.lanes.len() - 1],
        };
        let begin = self.point(from, first_lane, -side);
        let across = self.lanes.across(first_lane) - side..self.lanes.across(last_lane) + side;
        self.lanes
            .band(pen.svg, "band", from..to.max(from + 3.0), across);
        if a != b {
            // Draw the partition line next to lane `b`, on the side that faces lane `a`.
            self.lanes
                .wall(pen.svg, if a < b { b - 1 } else { b }, from..to);
        }
        let wide = (begin.x + 6.0, begin.y - 10.0);
        let place = self.layout.pick(wide, (4.0, begin.y + 14.0));
        pen.text("band-text start halo", place, &mark.label);
    }

    /// Connects the two operations that contradict each other.
    fn clash(&self, pen: &mut Pen<'_>) {
        let Some((correct, wrong)) = self.timeline.clash else {
            return;
        };
        let place = |event: usize| {
            let mut marks = self
                .marks
                .iter()
                .filter(|placed| placed.mark.event == event);
            let operation = marks.find(|placed| placed.mark.shape == Shape::Operation)?;
            Some((self.along[operation.from], operation.mark.lanes[0]))
        };
        let (Some((from, a)), Some((to, b))) = (place(correct), place(wrong)) else {
            return;
        };
        pen.event(wrong, Tone::Wrong, |pen| {
            // If both operations are on the same lane, route the line alongside that lane.
            let line_offset = if a == b { self.lanes.pitch * 0.4 } else { 0.0 };
            let [begin, end] = [
                self.point(from, a, line_offset),
                self.point(to, b, line_offset),
            ];
            if a == b {
                pen.line("clash", self.point(from, a, 0.0), begin);
                pen.line("clash", end, self.point(to, b, 0.0));
            }
            pen.line("clash", begin, end);
            pen.clash(begin.towards(end, 0.5));
        });
    }
}
