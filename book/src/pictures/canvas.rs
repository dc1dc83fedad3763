//! The layout that all of the lessons' space-time diagrams share: a rounded background rectangle, one horizontal lane
//! per node, and a linear time axis.

use std::ops::RangeInclusive;

use eddy_harness::tools::svg::Svg;
use eddy_inspect::drawing::space_time::{self, Lanes, OnLane, TimeAxis};

const STYLE: &str = include_str!("picture.css");

const WIDTH: f64 = 960.0;
/// The x coordinate at which the lanes begin, to the right of the node names.
pub(super) const LEFT: f64 = 118.0;
/// The x coordinate at which the lanes end.
pub(super) const RIGHT: f64 = WIDTH - 36.0;
/// The height of the margin below the last lane. This margin holds the time labels and the legend.
const BOTTOM_MARGIN: f64 = 92.0;
/// Half the height of the bar that shows a node's state.
pub(super) const HALF_BAR_HEIGHT: f64 = 14.0;

/// The geometry of the lanes. Time runs to the right. `first` is the y coordinate of the first lane, and `pitch` is the
/// distance between lanes. `LANES.across(index)` returns a lane's y coordinate.
pub(super) const LANES: Lanes = Lanes {
    time: TimeAxis::Right,
    first: 58.0,
    pitch: 88.0,
};

/// A picture under construction. Times are in microseconds.
pub(super) struct Canvas {
    pub svg: Svg,
    /// The time interval that the picture covers.
    span: RangeInclusive<i64>,
    /// The y coordinate of the time axis.
    pub axis_y: f64,
    /// The lanes that have a partition line below them.
    pub lanes_above_partitions: Vec<usize>,
}

impl Canvas {
    /// Creates a canvas with an opaque background, so that the picture is legible on both light and dark pages.
    pub(super) fn new(lane_count: usize, span: RangeInclusive<i64>, title: &str) -> Canvas {
        let height = LANES.across(lane_count - 1) + BOTTOM_MARGIN;
        let attributes = [("role", "img".to_owned()), ("aria-label", title.to_owned())];
        let mut svg = Svg::new(WIDTH, height, &attributes, STYLE);
        svg.rounded_rect("card", (0.5, 0.5), (WIDTH - 0.5, height - 0.5), 8.0);
        Canvas {
            svg,
            span,
            axis_y: height - BOTTOM_MARGIN + 36.0,
            lanes_above_partitions: Vec::new(),
        }
    }

    /// Returns the x coordinate for a time. The result may lie outside the picture.
    pub(super) fn x(&self, time_us: i64) -> f64 {
        let start = *self.span.start();
        let end = *self.span.end();
        LEFT + (time_us - start) as f64 / (end - start) as f64 * (RIGHT - LEFT)
    }

    /// Returns the point on `lane` at the given time.
    pub(super) fn point_on_lane(&self, lane: usize, time_us: i64) -> OnLane {
        let x = self.x(time_us);
        OnLane { lane, along: x }
    }

    /// Draws labeled ticks on the time axis. The ticks are at least 10 ms apart, and further apart in a picture that
    /// covers more time.
    pub(super) fn draw_time_ticks(&mut self) {
        let start = *self.span.start();
        let end = *self.span.end();
        let spacings_us = [
            10_000, 20_000, 50_000, 100_000, 200_000, 500_000, 1_000_000, 2_000_000, 5_000_000,
        ];
        let spacing_us = spacings_us
            .into_iter()
            .find(|spacing_us| (end - start) / spacing_us <= 9)
            .unwrap_or(10_000_000);
        let first_tick = (start + spacing_us - 1).div_euclid(spacing_us);
        for time_us in (first_tick..=end.div_euclid(spacing_us)).map(|tick| tick * spacing_us) {
            let x = self.x(time_us);
            LANES.tick(&mut self.svg, x, 14.0..self.axis_y);
            let label = format!("{} ms", time_us / 1000);
            self.svg
                .text("small middle", (x, self.axis_y + 18.0), &label);
        }
    }

    /// Draws a lane and its name. `note` appears below the name.
    pub(super) fn draw_lane(&mut self, lane: usize, name: &str, note: &str) {
        LANES.lane(&mut self.svg, lane, LEFT - 12.0..RIGHT);
        let y = LANES.across(lane);
        let name_y = if note.is_empty() { y + 7.0 } else { y };
        self.svg.text("name", (16.0, name_y), name);
        self.svg.text("small", (16.0, y + 19.0), note);
    }

    /// Draws a lost message as a line that stops short of `target_lane`. `class` is the line's CSS class. Returns the
    /// position of the line's end.
    pub(super) fn draw_lost_message(
        &mut self,
        class: &str,
        source: OnLane,
        target_lane: usize,
        ends_in_cross: bool,
    ) -> (f64, f64) {
        // The message would have reached the target lane 75 pixels to the right of `source`. Draw only the first 40% of
        // that path, and stop a tenth of a lane before any partition line.
        let destination = OnLane {
            lane: target_lane,
            along: source.along + 75.0,
        };
        let lane_offset = target_lane as f64 - source.lane as f64;
        let fraction = self
            .lanes_above_partitions
            .iter()
            .map(|&lane| (lane as f64 + 0.5 - source.lane as f64) / lane_offset)
            .filter(|&crossing| crossing > 0.0)
            .map(|crossing| crossing - 0.1 / lane_offset.abs())
            .fold(0.4, f64::min);
        let end = LANES.lost_message(&mut self.svg, class, [source, destination], fraction);
        if ends_in_cross {
            space_time::cross(&mut self.svg, end);
        }
        end
    }
}
