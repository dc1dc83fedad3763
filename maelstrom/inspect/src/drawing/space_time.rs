//! Draws space-time diagrams. Each node has a line called its *lane*, time runs along the lanes, and messages are
//! arrows from one lane to another.
//!
//! A position has two components, both in pixels. The component `along` is parallel to the time axis, and the component
//! `across` is perpendicular to it.
//!
//! This module is used for anomaly reports, for `messages.svg`, and for the pictures in the lessons. The callers differ
//! in their time scales and style sheets. Each caller therefore converts its times to pixels, and styles the shapes
//! through their CSS classes.

use std::ops::Range;

use eddy_harness::tools::svg::Svg;

/// The corner radius of rectangles, in pixels.
const CORNER_RADIUS: f64 = 4.0;

/// The radius of the markers (dots and crosses), in pixels.
const MARKER_RADIUS: f64 = 7.0;

/// A network partition is drawn as a line inside a shaded band. This is the gap between each end of the line and the
/// edge of the band, in pixels.
const PARTITION_LINE_INSET: f64 = 6.0;

/// The direction in which time runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeAxis {
    /// From left to right, with horizontal lanes.
    Right,
    /// From top to bottom, with vertical lanes.
    Down,
}

/// A point on a lane.
#[derive(Clone, Copy, Debug)]
pub struct OnLane {
    /// The index of the lane.
    pub lane: usize,
    /// The position along the time axis, in pixels.
    pub along: f64,
}

/// The lanes of a diagram, which are evenly spaced.
#[derive(Clone, Copy, Debug)]
pub struct Lanes {
    /// The direction in which time runs along the lanes.
    pub time: TimeAxis,
    /// The `across` position of the first lane, in pixels.
    pub first: f64,
    /// The distance between neighboring lanes, in pixels.
    pub pitch: f64,
}

impl Lanes {
    /// Returns the `across` position of a lane, in pixels. For a horizontal lane, this is its y coordinate.
    pub fn across(&self, lane: usize) -> f64 {
        self.first + self.pitch * lane as f64
    }

    /// Converts the components `along` and `across` into `(x, y)` coordinates.
    pub(super) fn point(&self, along: f64, across: f64) -> (f64, f64) {
        match self.time {
            TimeAxis::Right => (along, across),
            TimeAxis::Down => (across, along),
        }
    }

    /// Returns the coordinates of a point on a lane.
    pub fn locate(&self, position: OnLane) -> (f64, f64) {
        self.point(position.along, self.across(position.lane))
    }

    /// Draws the line of a lane.
    pub fn lane(&self, svg: &mut Svg, lane: usize, along: Range<f64>) {
        let [from, to] = [along.start, along.end].map(|along| self.locate(OnLane { lane, along }));
        svg.line("lane", from, to);
    }

    /// Draws a grid line across the lanes, to mark a point in time.
    pub fn tick(&self, svg: &mut Svg, along: f64, across: Range<f64>) {
        let [from, to] = [across.start, across.end].map(|across| self.point(along, across));
        svg.line("tick", from, to);
    }

    /// Draws a delivered message as an arrow. The arrow is clipped to `visible`, a range of the time axis.
    pub fn message(
        &self,
        svg: &mut Svg,
        class: &str,
        [source, destination]: [OnLane; 2],
        visible: Range<f64>,
    ) {
        let point_at = |along: f64| {
            let fraction = (along - source.along) / (destination.along - source.along);
            self.between(source, destination, fraction)
        };
        let from = if source.along < visible.start {
            point_at(visible.start)
        } else {
            self.locate(source)
        };
        if destination.along > visible.end {
            svg.line(class, from, point_at(visible.end));
        } else {
            svg.arrow(class, from, self.locate(destination));
        }
    }

    /// Draws a lost message as a line that covers only `fraction` of the way to the destination. Returns the point at
    /// which the line ends.
    pub fn lost_message(
        &self,
        svg: &mut Svg,
        class: &str,
        [source, destination]: [OnLane; 2],
        fraction: f64,
    ) -> (f64, f64) {
        let end = self.between(source, destination, fraction);
        svg.line(class, self.locate(source), end);
        end
    }

    /// Draws a bar on a node's lane, to mark a period that the node spends in a particular state. `thickness` is in
    /// pixels.
    pub fn bar(&self, svg: &mut Svg, class: &str, lane: usize, along: Range<f64>, thickness: f64) {
        let middle = self.across(lane);
        self.band(
            svg,
            class,
            along,
            middle - thickness / 2.0..middle + thickness / 2.0,
        );
    }

    /// Draws a shaded band across several lanes, to mark a period such as the duration of a fault.
    pub fn band(&self, svg: &mut Svg, class: &str, along: Range<f64>, across: Range<f64>) {
        let from = self.point(along.start, across.start);
        let to = self.point(along.end.max(along.start), across.end);
        svg.rounded_rect(class, from, to, CORNER_RADIUS);
    }

    /// Draws a line that represents a network partition between `lane` and the next lane.
    pub fn partition_line(&self, svg: &mut Svg, lane: usize, along: Range<f64>) {
        let across = self.across(lane) + self.pitch / 2.0;
        let from = self.point(along.start + PARTITION_LINE_INSET, across);
        svg.line(
            "wall",
            from,
            self.point(along.end - PARTITION_LINE_INSET, across),
        );
    }

    /// Draws a dot that represents a client's request or a node's reply to a client.
    pub fn dot(&self, svg: &mut Svg, class: &str, position: OnLane) {
        svg.circle(class, self.locate(position), MARKER_RADIUS);
    }

    /// Returns the point that lies `fraction` of the way between two points. A fraction of 0 gives `from`, and 1 gives
    /// `to`.
    pub fn between(&self, from: OnLane, to: OnLane, fraction: f64) -> (f64, f64) {
        let from = self.locate(from);
        let to = self.locate(to);
        (
            from.0 + (to.0 - from.0) * fraction,
            from.1 + (to.1 - from.1) * fraction,
        )
    }
}

/// Draws a cross at the point where a message was lost.
pub fn cross(svg: &mut Svg, (x, y): (f64, f64)) {
    for slope in [-1.0, 1.0] {
        let end = |sign: f64| (x + MARKER_RADIUS * sign, y + MARKER_RADIUS * sign * slope);
        svg.line("cross", end(-1.0), end(1.0));
    }
}
