//! Computes the positions of the marks on a timeline. A mark is a shape that represents, for example, an operation or a
//! message. A timeline has one lane per node and a column for each point in time. Each label gets a column
//! of its own, so that labels do not overlap.
//!
//! Columns are in time order, but the distance between two columns grows only with the logarithm of the elapsed time.
//! This lets gaps of 0.3 ms and 17 s fit in one picture.
//!
//! There are two layouts. Time runs to the right in the wide layout, and downward in the narrow layout.
//! `layout.wide_or_narrow(a, b)` returns `a` in the wide layout and `b` in the narrow layout. All positions and lengths
//! are in pixels.

use std::time::Duration;

use eddy_harness::analysis::explanation::{Mark, Shape, Timeline};

use super::Layout;
use super::pen::{Point, text_width, wrap};
use super::space_time::{Lanes, TimeAxis};

/// Timestamps that are closer together than this share a column.
const COLUMN_RESOLUTION: Duration = Duration::from_micros(500);

/// The minimum length of a message's arrow along the time axis, in pixels.
pub(super) const MIN_MESSAGE_LENGTH: f64 = 62.0;

/// A mark, with the columns in which it starts and ends.
pub(super) struct PlacedMark<'a> {
    pub mark: &'a Mark,
    pub start_column: usize,
    /// `None` if the mark has no end time. For example, a lost message has no end time.
    pub end_column: Option<usize>,
}

/// The start or the end of a mark. Boundaries sort by their fields, in this order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Boundary {
    time: Duration,
    /// In a shrunk run, a fault often ends at the instant in which it drops a message. The drop comes first.
    follows_drop: bool,
    /// The index of the event that the mark illustrates, which breaks ties between equal times.
    event: usize,
    /// A message precedes the span that its arrival begins.
    mark_index: usize,
    is_end: bool,
}

/// A timeline with the positions of its lanes, columns and marks.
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
    pub(super) fn new(timeline: &'a Timeline, layout: Layout) -> Placement<'a> {
        let lane_count = timeline.lanes.len().max(1) as f64;
        let lane_spacing = layout.wide_or_narrow(88.0, (300.0 / lane_count).max(84.0));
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
            // `first` is the position of the first lane, and `pitch` is the distance between neighboring lanes.
            lanes: Lanes {
                time: layout.wide_or_narrow(TimeAxis::Right, TimeAxis::Down),
                first: layout.wide_or_narrow(78.0, 62.0 + lane_spacing / 2.0),
                pitch: lane_spacing,
            },
            end: 0.0,
        };
        placement.assign_columns();
        placement.place_columns();
        placement
    }

    /// Returns the width and the height of the picture.
    pub(super) fn size(&self) -> (f64, f64) {
        // `across(n)` is the position of lane `n`, measured perpendicular to the time axis.
        let lanes_extent =
            self.lanes.across(self.timeline.lanes.len().max(1)) - self.lanes.pitch / 2.0;
        self.layout.wide_or_narrow(
            (self.end + 8.0, lanes_extent + 34.0),
            (lanes_extent + 6.0, self.end + 12.0),
        )
    }

    /// Returns the start and the end of each mark, in time order.
    fn boundaries(&self) -> Vec<Boundary> {
        let marks = &self.timeline.marks;
        let is_drop = |mark: &&Mark| mark.shape == Shape::Message && mark.to.is_none();
        let mut boundaries = Vec::new();
        for (mark_index, mark) in marks.iter().enumerate() {
            for (time, is_end) in [(Some(mark.from), false), (mark.to, true)] {
                let Some(time) = time else { continue };
                let ends_fault = is_end && matches!(mark.shape, Shape::Band | Shape::Cut);
                boundaries.push(Boundary {
                    time,
                    follows_drop: (ends_fault || mark.shape == Shape::Note)
                        && marks.iter().filter(is_drop).any(|drop| drop.from == time),
                    event: mark.event,
                    mark_index,
                    is_end,
                });
            }
        }
        boundaries.sort();
        boundaries
    }

    /// Assigns the start and end of each mark to a column.
    fn assign_columns(&mut self) {
        let mut has_label = false;
        for Boundary {
            time,
            is_end,
            mark_index,
            ..
        } in self.boundaries()
        {
            let mark = self.marks[mark_index].mark;
            let needs_room = mark.shape != Shape::Span;
            let is_same_time = self
                .column_times
                .last()
                .is_some_and(|last| time.saturating_sub(*last) < COLUMN_RESOLUTION);
            if !is_same_time || (needs_room && has_label) || mark.shape == Shape::Operation {
                self.column_times.push(time);
                has_label = false;
            }
            has_label |= needs_room && !is_end;
            let column = self.column_times.len() - 1;
            if is_end {
                self.marks[mark_index].end_column = Some(column);
            } else {
                self.marks[mark_index].start_column = column;
            }
        }
    }

    /// Positions the columns so that no marks overlap. The wide layout also spreads the columns across the width of the
    /// page.
    fn place_columns(&mut self) {
        let log10_of_ms = |gap: Duration| (1.0 + gap.as_secs_f64() * 1000.0).log10();
        let gap_weights: Vec<f64> = self
            .column_times
            .array_windows()
            .map(|&[earlier, later]| 1.0 + 0.5 * log10_of_ms(later - earlier))
            .collect();
        let content_end = self.pack_columns(&gap_weights);
        self.spread_columns(&gap_weights, content_end);
    }

    /// Places each column as early as its marks allow. Returns the position where the content ends.
    fn pack_columns(&mut self, gap_weights: &[f64]) -> f64 {
        let name_width = self
            .timeline
            .lanes
            .iter()
            .map(|name| text_width(name, 20.0))
            .fold(0.0, f64::max);
        let mut position = self.layout.wide_or_narrow(name_width + 56.0, 64.0);
        for column in 0..self.column_times.len() {
            let [before, after] = self.extent(column);
            self.column_positions.push(position + before);
            position += before + after + 10.0 * gap_weights.get(column).unwrap_or(&2.0);
        }
        position
    }

    /// Returns how far the marks that start in a column reach before and after it.
    pub(super) fn extent(&self, column: usize) -> [f64; 2] {
        let labeled = self
            .marks
            .iter()
            .find(|placed| placed.start_column == column && placed.mark.shape != Shape::Span);
        let Some(PlacedMark { mark, .. }) = labeled else {
            return [0.0; 2];
        };
        let label_length = self
            .layout
            .wide_or_narrow(text_width(&mark.label, 17.0), 22.0);
        match mark.shape {
            Shape::Operation => [self.half_length(mark); 2],
            Shape::Message => [label_length / 2.0, MIN_MESSAGE_LENGTH.max(label_length)],
            _ => [0.0, label_length],
        }
    }

    /// Widens the gaps in proportion to their weights until the lanes fill the page.
    fn spread_columns(&mut self, gap_weights: &[f64], content_end: f64) {
        let min_end = self.layout.wide_or_narrow(1200.0, 0.0);
        let spare_width = (min_end - content_end).max(0.0);
        let total_weight = gap_weights.iter().sum::<f64>().max(1.0);
        let mut shift = 0.0;
        // The first column has no gap before it, so it stays in place.
        for (position, weight) in self.column_positions.iter_mut().skip(1).zip(gap_weights) {
            shift += spare_width * weight / total_weight;
            *position += shift;
        }
        self.end = (content_end + shift).max(min_end);
    }

    /// Returns half the length of an operation along the time axis.
    fn half_length(&self, mark: &Mark) -> f64 {
        let lines = self.label_lines(&mark.label);
        // `mark.beside` holds the operation's annotations: its client, and possibly the node's state. The narrow layout
        // draws them above or below the operation. Time runs downward in that layout, so the annotations add to the
        // operation's length.
        let annotation_height = if mark.beside.len() > 1 { 32.0 } else { 18.0 };
        self.layout.wide_or_narrow(
            text_width(&lines[0], 17.0) / 2.0 + 10.0,
            lines.len() as f64 * 8.5 + annotation_height,
        )
    }

    /// Splits a label into lines that fit the layout.
    pub(super) fn label_lines(&self, label: &str) -> Vec<String> {
        match self.layout {
            Layout::Wide => vec![label.to_owned()],
            Layout::Narrow => wrap(label, 14.0, self.lanes.pitch - 20.0),
        }
    }

    /// Returns a point near `lane`. `position` is measured along the time axis, and `offset` is the sideways distance
    /// from the lane.
    pub(super) fn point(&self, position: f64, lane: usize, offset: f64) -> Point {
        self.lanes
            .point(position, self.lanes.across(lane) + offset)
            .into()
    }

    /// Returns the position of `column` along the time axis. If `column` is `None`, returns a position near the end of
    /// the lanes.
    pub(super) fn position_or_end(&self, column: Option<usize>) -> f64 {
        column.map_or(self.end - 8.0, |column| self.column_positions[column])
    }
}

#[cfg(test)]
mod tests {
    use eddy_harness::analysis::explanation::Tone;

    use super::*;

    #[test]
    fn drop_lies_inside_a_partition_that_ends_at_the_same_instant() {
        let mark = |shape, to| Mark {
            event: 0,
            tone: Tone::Wrong,
            label: String::new(),
            shape,
            beside: Vec::new(),
            lanes: [0, 1],
            from: Duration::ZERO,
            to,
        };
        let timeline = Timeline {
            marks: vec![
                mark(Shape::Cut, Some(Duration::ZERO)),
                mark(Shape::Note, None),
                mark(Shape::Message, None),
            ],
            ..Timeline::default()
        };
        let placement = Placement::new(&timeline, Layout::Wide);
        let columns = placement
            .marks
            .iter()
            .map(|placed| (placed.start_column, placed.end_column));
        assert_eq!(
            Vec::from_iter(columns),
            [(0, Some(2)), (2, None), (1, None)]
        );
    }
}
