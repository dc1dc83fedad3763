//! Computes the layout of a timeline: the positions of its moments along the time axis, and of its lanes across it.
//!
//! Moments keep their order, but their spacing grows with the logarithm of the time between them, so that gaps of 0.3
//! ms and 17 s fit in one picture.

use std::time::Duration;

use crate::explanation::{Mark, Shape, Timeline};

use super::Layout;
use super::pen::{Point, width, wrap};
use super::space_time::{Lanes, TimeAxis};

/// Moments closer than this share a column.
const SAME_MOMENT: Duration = Duration::from_micros(500);

/// The minimum length of a message along the time axis, in pixels.
pub(super) const MESSAGE_LENGTH: f64 = 62.0;

/// A mark with the columns of its beginning and its end.
pub(super) struct PlacedMark<'a> {
    pub mark: &'a Mark,
    pub from: usize,
    pub to: Option<usize>,
}

/// The layout of a timeline.
pub(super) struct Plan<'a> {
    pub timeline: &'a Timeline,
    pub layout: Layout,
    pub marks: Vec<PlacedMark<'a>>,
    /// The distinct moments, in order: a column for each.
    pub times: Vec<Duration>,
    /// The position of each column along the time axis.
    pub along: Vec<f64>,
    pub lanes: Lanes,
    /// The end of the lanes along the time axis.
    pub end: f64,
}

impl<'a> Plan<'a> {
    /// Lays out a timeline.
    pub fn new(timeline: &'a Timeline, layout: Layout) -> Plan<'a> {
        let count = timeline.lanes.len().max(1) as f64;
        let pitch = layout.pick(88.0, (300.0 / count).max(84.0));
        let marks = timeline.marks.iter();
        let mut plan = Plan {
            timeline,
            layout,
            marks: marks
                .map(|mark| PlacedMark {
                    mark,
                    from: 0,
                    to: None,
                })
                .collect(),
            times: Vec::new(),
            along: Vec::new(),
            lanes: Lanes {
                time: layout.pick(TimeAxis::Right, TimeAxis::Down),
                first: layout.pick(78.0, 62.0 + pitch / 2.0),
                pitch,
            },
            end: 0.0,
        };
        plan.find_columns();
        plan.place_columns();
        plan
    }

    /// Returns the width and the height.
    pub fn size(&self) -> (f64, f64) {
        let across = self.lanes.across(self.timeline.lanes.len().max(1)) - self.lanes.pitch / 2.0;
        self.layout.pick(
            (self.end + 8.0, across + 34.0),
            (across + 6.0, self.end + 12.0),
        )
    }

    fn find_columns(&mut self) {
        let mut moments = Vec::new();
        for (number, PlacedMark { mark, .. }) in self.marks.iter().enumerate() {
            moments.push((mark.from, mark.event, false, number));
            moments.extend(mark.to.map(|to| (to, mark.event, true, number)));
        }
        moments.sort();
        // The lanes that already have an operation in the current column.
        let mut occupied_lanes: Vec<usize> = Vec::new();
        for (at, _, is_end, number) in moments {
            let PlacedMark { mark, from, .. } = self.marks[number];
            let is_operation = mark.shape == Shape::Operation;
            let was_sent_in_this_column =
                is_end && mark.shape == Shape::Message && from + 1 == self.times.len();
            let is_lane_occupied = is_operation && occupied_lanes.contains(&mark.lanes[0]);
            let is_same_moment = self.times.last();
            let is_same_moment =
                is_same_moment.is_some_and(|last| at.saturating_sub(*last) < SAME_MOMENT);
            if !is_same_moment || was_sent_in_this_column || is_lane_occupied {
                self.times.push(at);
                occupied_lanes.clear();
            }
            occupied_lanes.extend(is_operation.then_some(mark.lanes[0]));
            let column = self.times.len() - 1;
            match is_end {
                true => self.marks[number].to = Some(column),
                false => self.marks[number].from = column,
            }
        }
    }

    /// Places the columns so that no mark covers another, and stretches them to the width of the page.
    fn place_columns(&mut self) {
        let gap = |pair: &[Duration]| (1.0 + (pair[1] - pair[0]).as_secs_f64() * 1000.0).log10();
        let gaps = self.times.windows(2).map(|pair| 1.0 + 0.5 * gap(pair));
        let gaps: Vec<f64> = gaps.collect();
        let name = |name: &String| self.layout.pick(14.0 + width(name, 20.0), 30.0);
        // Where the free space on each lane starts: after the lane's name at first, and then after its last operation.
        let mut free_from: Vec<f64> = self.timeline.lanes.iter().map(name).collect();
        let at = free_from.iter().copied();
        let mut at = at.fold(self.layout.pick(54.0, 30.0), f64::max);
        at += self.layout.pick(64.0, 48.0);
        for column in 0..self.times.len() {
            at += column
                .checked_sub(1)
                .map_or(0.0, |gap| self.layout.pick(22.0, 18.0) * gaps[gap]);
            for PlacedMark { mark, from, to } in &self.marks {
                match mark.shape {
                    Shape::Operation if *from == column => {
                        at = at.max(free_from[mark.lanes[0]] + self.half_length(mark) + 12.0);
                    }
                    Shape::Message if *to == Some(column) => {
                        at = at.max(self.along[*from] + MESSAGE_LENGTH);
                    }
                    _ => {}
                }
            }
            for PlacedMark { mark, .. } in self.marks.iter().filter(|placed| placed.from == column)
            {
                if mark.shape == Shape::Operation {
                    free_from[mark.lanes[0]] = at + self.half_length(mark);
                }
            }
            self.along.push(at);
        }
        let content_end = free_from.into_iter().fold(at, f64::max) + self.layout.pick(34.0, 22.0);
        let spare_width = (self.layout.pick(1200.0, 0.0) - content_end).max(0.0);
        let sum: f64 = gaps.iter().sum::<f64>().max(1.0);
        let mut shift = 0.0;
        for (at, gap) in self.along.iter_mut().zip([0.0].iter().chain(&gaps)) {
            shift += spare_width * gap / sum;
            *at += shift;
        }
        self.end = (content_end + shift).max(self.layout.pick(1200.0, 0.0));
    }

    /// Returns half the length of an operation along the time axis.
    pub fn half_length(&self, mark: &Mark) -> f64 {
        let lines = self.lines(&mark.label);
        // The narrow layout puts the client and the state above or below the operation.
        let beside = if mark.beside.len() > 1 { 32.0 } else { 18.0 };
        self.layout.pick(
            width(&lines[0], 17.0) / 2.0 + 10.0,
            lines.len() as f64 * 8.5 + beside,
        )
    }

    /// Returns the lines of a label.
    pub fn lines(&self, label: &str) -> Vec<String> {
        match self.layout {
            Layout::Wide => vec![label.to_owned()],
            Layout::Narrow => wrap(label, 14.0, self.lanes.pitch - 20.0),
        }
    }

    /// Returns the point at position `along` on the time axis, offset from `lane` by `across` pixels.
    pub fn point(&self, along: f64, lane: usize, across: f64) -> Point {
        self.lanes
            .point(along, self.lanes.across(lane) + across)
            .into()
    }

    /// Returns the position of a column along the time axis, or the end of the lanes for `None`.
    pub fn at(&self, column: Option<usize>) -> f64 {
        column.map_or(self.end - 8.0, |column| self.along[column])
    }
}
