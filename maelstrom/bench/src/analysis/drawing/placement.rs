//! Computes the layout of a timeline, which has one lane per node and one column per point in time. A mark is a shape
//! on the timeline, such as an operation or a message.
//!
//! Columns are in time order, but their spacing grows only with the logarithm of the time between them. This lets gaps
//! of 0.3 ms and 17 s fit in one picture.

use std::time::Duration;

use crate::explanation::{Mark, Shape, Timeline};

use super::Layout;
use super::pen::{Point, text_width, wrap};
use super::space_time::{Lanes, TimeAxis};

/// Timestamps that are closer together than this share a column.
const COLUMN_RESOLUTION: Duration = Duration::from_micros(500);

/// The minimum length of a message along the time axis, in pixels.
pub(super) const MIN_MESSAGE_LENGTH: f64 = 62.0;

/// A mark, with the columns in which it starts and ends.
pub(super) struct PlacedMark<'a> {
    pub mark: &'a Mark,
    pub start_column: usize,
    /// `None` if the mark has no end time, such as a message that never arrived.
    pub end_column: Option<usize>,
}

/// The layout of a timeline.
pub(super) struct Placement<'a> {
    pub timeline: &'a Timeline,
    pub layout: Layout,
    pub marks: Vec<PlacedMark<'a>>,
    /// The time of each column, in ascending order.
    pub column_times: Vec<Duration>,
    /// The position of each column along the time axis.
    pub column_positions: Vec<f64>,
    pub lanes: Lanes,
    /// The position along the time axis at which the lanes end.
    pub end: f64,
}

impl<'a> Placement<'a> {
    /// Lays out a timeline.
    pub fn new(timeline: &'a Timeline, layout: Layout) -> Placement<'a> {
        let lane_count = timeline.lanes.len().max(1) as f64;
        let lane_spacing = layout.pick(88.0, (300.0 / lane_count).max(84.0));
        let marks = timeline.marks.iter();
        let mut placement = Placement {
            timeline,
            layout,
            marks: marks
                .map(|mark| PlacedMark {
                    mark,
                    start_column: 0,
                    end_column: None,
                })
                .collect(),
            column_times: Vec::new(),
            column_positions: Vec::new(),
            lanes: Lanes {
                time: layout.pick(TimeAxis::Right, TimeAxis::Down),
                first: layout.pick(78.0, 62.0 + lane_spacing / 2.0),
                pitch: lane_spacing,
            },
            end: 0.0,
        };
        placement.assign_columns();
        placement.place_columns();
        placement
    }

    /// Returns the width and the height.
    pub fn size(&self) -> (f64, f64) {
        let lanes_extent =
            self.lanes.across(self.timeline.lanes.len().max(1)) - self.lanes.pitch / 2.0;
        self.layout.pick(
            (self.end + 8.0, lanes_extent + 34.0),
            (lanes_extent + 6.0, self.end + 12.0),
        )
    }

    /// Assigns the start and end of each mark to a column.
    fn assign_columns(&mut self) {
        let mut boundaries = Vec::new();
        for (index, PlacedMark { mark, .. }) in self.marks.iter().enumerate() {
            boundaries.push((mark.from, mark.event, false, index));
            boundaries.extend(mark.to.map(|to| (to, mark.event, true, index)));
        }
        boundaries.sort();
        // The lanes that already have an operation in the current column.
        let mut occupied_lanes: Vec<usize> = Vec::new();
        for (time, _, is_end, index) in boundaries {
            let PlacedMark {
                mark, start_column, ..
            } = self.marks[index];
            let is_operation = mark.shape == Shape::Operation;
            let was_sent_in_this_column = is_end
                && mark.shape == Shape::Message
                && start_column + 1 == self.column_times.len();
            let is_lane_occupied = is_operation && occupied_lanes.contains(&mark.lanes[0]);
            let is_same_time = self
                .column_times
                .last()
                .is_some_and(|last| time.saturating_sub(*last) < COLUMN_RESOLUTION);
            if !is_same_time || was_sent_in_this_column || is_lane_occupied {
                self.column_times.push(time);
                occupied_lanes.clear();
            }
            occupied_lanes.extend(is_operation.then_some(mark.lanes[0]));
            let column = self.column_times.len() - 1;
            if is_end {
                self.marks[index].end_column = Some(column);
            } else {
                self.marks[index].start_column = column;
            }
        }
    }

    /// Positions the columns so that no marks overlap, then spreads the columns across the width of the page.
    fn place_columns(&mut self) {
        let gap = |pair: &[Duration]| (1.0 + (pair[1] - pair[0]).as_secs_f64() * 1000.0).log10();
        let gaps = self
            .column_times
            .windows(2)
            .map(|pair| 1.0 + 0.5 * gap(pair));
        let gaps: Vec<f64> = gaps.collect();
        let name_extent = |name: &String| self.layout.pick(14.0 + text_width(name, 20.0), 30.0);
        // The position at which the free space on each lane starts. Initially this is the end of the lane's name, and
        // later the end of the lane's last operation.
        let mut free_space_starts: Vec<f64> = self.timeline.lanes.iter().map(name_extent).collect();
        let mut position = free_space_starts
            .iter()
            .copied()
            .fold(self.layout.pick(54.0, 30.0), f64::max);
        position += self.layout.pick(64.0, 48.0);
        for column in 0..self.column_times.len() {
            position += column
                .checked_sub(1)
                .map_or(0.0, |gap| self.layout.pick(22.0, 18.0) * gaps[gap]);
            for PlacedMark {
                mark,
                start_column,
                end_column,
            } in &self.marks
            {
                match mark.shape {
                    Shape::Operation if *start_column == column => {
                        position = position
                            .max(free_space_starts[mark.lanes[0]] + self.half_length(mark) + 12.0);
                    }
                    Shape::Message if *end_column == Some(column) => {
                        position =
                            position.max(self.column_positions[*start_column] + MIN_MESSAGE_LENGTH);
                    }
                    _ => {}
                }
            }
            for PlacedMark { mark, .. } in self
                .marks
                .iter()
                .filter(|placed_mark| placed_mark.start_column == column)
            {
                if mark.shape == Shape::Operation {
                    free_space_starts[mark.lanes[0]] = position + self.half_length(mark);
                }
            }
            self.column_positions.push(position);
        }
        let content_end =
            free_space_starts.into_iter().fold(position, f64::max) + self.layout.pick(34.0, 22.0);
        let spare_width = (self.layout.pick(1200.0, 0.0) - content_end).max(0.0);
        let total_gap: f64 = gaps.iter().sum::<f64>().max(1.0);
        let mut shift = 0.0;
        for (position, gap) in self
            .column_positions
            .iter_mut()
            .zip([0.0].iter().chain(&gaps))
        {
            shift += spare_width * gap / total_gap;
            *position += shift;
        }
        self.end = (content_end + shift).max(self.layout.pick(1200.0, 0.0));
    }

    /// Returns half the length of an operation along the time axis.
    pub fn half_length(&self, mark: &Mark) -> f64 {
        let lines = self.label_lines(&mark.label);
        // In the narrow layout, time runs downward, so the annotations above or below the operation (its client and the
        // node's state) add to its length.
        let annotation_height = if mark.beside.len() > 1 { 32.0 } else { 18.0 };
        self.layout.pick(
            text_width(&lines[0], 17.0) / 2.0 + 10.0,
            lines.len() as f64 * 8.5 + annotation_height,
        )
    }

    /// Splits a label into lines that fit the layout.
    pub fn label_lines(&self, label: &str) -> Vec<String> {
        match self.layout {
            Layout::Wide => vec![label.to_owned()],
            Layout::Narrow => wrap(label, 14.0, self.lanes.pitch - 20.0),
        }
    }

    /// Returns the point at `position` on the time axis, shifted sideways from `lane` by `offset` pixels.
    pub fn point(&self, position: f64, lane: usize, offset: f64) -> Point {
        self.lanes
            .point(position, self.lanes.across(lane) + offset)
            .into()
    }

    /// Returns the position of a column along the time axis, or the end of the lanes for `None`.
    pub fn position_or_end(&self, column: Option<usize>) -> f64 {
        column.map_or(self.end - 8.0, |column| self.column_positions[column])
    }
}
