//! Finds free places for the markers and the labels of a panel.

use std::f64::consts::TAU;

use crate::report::plot::frame::Rect;

/// A position in pixels.
pub(super) type Position = (f64, f64);

/// The height of a label, in pixels.
const LINE_HEIGHT: f64 = 15.0;

/// The distance between a marker's center and an adjacent label, in pixels. A line leads to a label that is further away.
const ADJACENT_DISTANCE: f64 = 9.0;

/// Each further distance that is tried exceeds the previous one by this many pixels.
const DISTANCE_STEP: f64 = 13.0;

/// If two markers are closer than this many pixels, a label could belong to either, so both labels get a line.
const CROWDED_DISTANCE: f64 = 16.0;

/// The directions from a marker to its label, best first: right, left, above, below, then the diagonals.
const DIRECTIONS: [Position; 8] = [
    (1.0, 0.0),
    (-1.0, 0.0),
    (0.0, -1.0),
    (0.0, 1.0),
    (1.0, -1.0),
    (1.0, 1.0),
    (-1.0, -1.0),
    (-1.0, 1.0),
];

impl Rect {
    /// Returns the bounding box of a line from `from` to `to`, widened by `padding` on each side.
    pub(super) fn around(from: Position, to: Position, padding: f64) -> Rect {
        Rect {
            left: from.0.min(to.0) - padding,
            top: from.1.min(to.1) - padding,
            right: from.0.max(to.0) + padding,
            bottom: from.1.max(to.1) + padding,
        }
    }

    fn center(self) -> Position {
        (
            self.left.midpoint(self.right),
            self.top.midpoint(self.bottom),
        )
    }

    fn closest_to(self, (x, y): Position) -> Position {
        (
            x.max(self.left).min(self.right),
            y.max(self.top).min(self.bottom),
        )
    }

    fn contains(self, other: Rect) -> bool {
        self.left <= other.left
            && self.top <= other.top
            && other.right <= self.right
            && other.bottom <= self.bottom
    }

    /// Returns the area of the intersection of two rectangles, in square pixels.
    fn overlap(self, other: Rect) -> f64 {
        let width = self.right.min(other.right) - self.left.max(other.left);
        let height = self.bottom.min(other.bottom) - self.top.max(other.top);
        width.max(0.0) * height.max(0.0)
    }

    fn meets_any(self, others: &[Rect]) -> bool {
        others.iter().any(|&other| self.overlap(other) > 0.0)
    }
}

/// How much a label may give up to get a place. It never covers a marker or another label.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Search {
    /// The label is near its marker, and neither it nor its line crosses anything.
    Tidy,
    /// The label may be anywhere in the panel.
    Anywhere,
}

/// Hands out the space of a panel. What is placed first gets the better places.
pub(super) struct Placer {
    frame: Rect,
    markers: Vec<Rect>,
    labels: Vec<Rect>,
    /// Small squares along the lines that would strike a label out.
    lines: Vec<Rect>,
    /// The bars of the points' ranges. A label may cover one if it would otherwise be far from its marker.
    pub ranges: Vec<Rect>,
}

impl Placer {
    pub(super) fn within(frame: Rect) -> Placer {
        Placer {
            frame,
            markers: Vec::new(),
            labels: Vec::new(),
            lines: Vec::new(),
            ranges: Vec::new(),
        }
    }

    /// Keeps labels away from a line.
    pub(super) fn avoid_line(&mut self, from: Position, to: Position) {
        self.lines.extend(squares_along(from, to));
    }

    /// Takes the space of a marker at `center`, and returns whether it was free.
    pub(super) fn take_marker(&mut self, center: Position, radius: f64) -> bool {
        let area = Rect::around(center, center, radius);
        let is_free = self.is_free(area);
        if is_free {
            self.markers.push(area);
        }
        is_free
    }

    /// Places a marker as close as possible to a point. Returns `None` if the panel is full.
    pub(super) fn place_marker_near(&mut self, (x, y): Position, radius: f64) -> Option<Position> {
        let on_circle = |distance: u32| {
            (0..16).map(move |index| {
                let (sin, cos) = (TAU * f64::from(index) / 16.0).sin_cos();
                (x + f64::from(distance) * cos, y - f64::from(distance) * sin)
            })
        };
        let center = (1..(self.frame.right - self.frame.left) as u32)
            .flat_map(on_circle)
            .find(|&center| self.take_marker(center, radius))?;
        self.avoid_line((x, y), center);
        Some(center)
    }

    /// Places a label of the given width for the marker at `marker`.
    pub(super) fn place_label(
        &mut self,
        width: f64,
        marker: Position,
        search: Search,
    ) -> Option<Place> {
        let is_crowded = self
            .other_markers(marker)
            .any(|other| gap(other.center(), marker) < CROWDED_DISTANCE);
        let is_struck_out = |place: &Place| place.area.meets_any(&self.lines);
        let is_blocked = |place: &Place| self.is_leader_blocked(marker, place.anchor);
        let places_at = |distance: f64| {
            DIRECTIONS.map(|(dx, dy)| {
                let anchor = (marker.0 + dx * distance, marker.1 + dy * distance);
                Place {
                    has_leader: distance > ADJACENT_DISTANCE,
                    ..Place::new(width, anchor, (dx, dy))
                }
            })
        };
        let place = self
            .distances(search)
            .skip(usize::from(is_crowded))
            .flat_map(places_at)
            .filter(|place| self.is_free(place.area))
            .filter(|place| {
                search == Search::Anywhere || !(is_struck_out(place) || is_blocked(place))
            })
            .min_by_key(|place| {
                // To avoid a flaw, a label moves at most this many pixels further.
                let covered: f64 = self.ranges.iter().map(|&bar| place.area.overlap(bar)).sum();
                let flaws = covered
                    + 100.0 * f64::from(is_struck_out(place))
                    + 50.0 * f64::from(is_blocked(place))
                    + 50.0 * f64::from(self.is_misleading(place, marker));
                (gap(marker, place.anchor) + flaws).round() as u64
            })?;
        if place.has_leader {
            self.avoid_line(marker, place.anchor);
        }
        self.labels.push(place.area);
        Some(place)
    }

    /// Places a label above or below a horizontal line, as far to the left as possible.
    pub(super) fn place_label_along(&mut self, width: f64, y: f64) -> Option<Place> {
        let xs = (self.frame.left as u32 + 4..self.frame.right as u32).step_by(8);
        let place = xs
            .flat_map(|x| {
                [-1.0, 1.0].map(|dy| Place::new(width, (f64::from(x), y + 2.0 * dy), (1.0, dy)))
            })
            .filter(|place| self.is_free(place.area))
            .min_by_key(|place| {
                let is_beside_marker = self
                    .markers
                    .iter()
                    .any(|marker| place.is_adjacent_to(marker.center()));
                (place.area.meets_any(&self.lines), is_beside_marker)
            })?;
        self.labels.push(place.area);
        Some(place)
    }

    fn distances(&self, search: Search) -> impl Iterator<Item = f64> + use<> {
        let count = match search {
            Search::Tidy => 6,
            Search::Anywhere => ((self.frame.right - self.frame.left) / DISTANCE_STEP) as u32,
        };
        (0..count).map(|step| ADJACENT_DISTANCE + DISTANCE_STEP * f64::from(step))
    }

    fn is_free(&self, area: Rect) -> bool {
        self.frame.contains(area) && !area.meets_any(&self.markers) && !area.meets_any(&self.labels)
    }

    fn other_markers(&self, marker: Position) -> impl Iterator<Item = Rect> {
        let markers = self.markers.iter().copied();
        markers.filter(move |other| other.closest_to(marker) != marker)
    }

    /// Returns whether a line from a marker to its label would cross another label or marker.
    fn is_leader_blocked(&self, marker: Position, anchor: Position) -> bool {
        squares_along(marker, anchor).any(|square| {
            square.meets_any(&self.labels)
                || self
                    .other_markers(marker)
                    .any(|other| other.overlap(square) > 0.0)
        })
    }

    /// Returns whether a label at `place` would seem to belong to another marker.
    fn is_misleading(&self, place: &Place, marker: Position) -> bool {
        self.other_markers(marker).map(Rect::center).any(|other| {
            let is_closer = gap(other, place.anchor) < gap(marker, place.anchor);
            is_closer || place.is_adjacent_to(other)
        })
    }
}

/// The position of a label.
pub(super) struct Place {
    /// The point at which the text is anchored, and at which a line from the marker ends.
    pub anchor: Position,
    pub has_leader: bool,
    /// The CSS class that aligns the text to the anchor. It may be empty.
    pub alignment: &'static str,
    area: Rect,
}

impl Place {
    /// Returns the place of a text that extends from its anchor in the direction `(dx, dy)`. Each of `dx` and `dy` is -1,
    /// 0 or 1, where 0 centers the text on the anchor.
    fn new(width: f64, anchor: Position, (dx, dy): Position) -> Place {
        let left = anchor.0 + (dx - 1.0) * width / 2.0;
        let top = anchor.1 + (dy - 1.0) * LINE_HEIGHT / 2.0;
        let alignment = if dx < 0.0 {
            "end"
        } else if dx > 0.0 {
            ""
        } else {
            "mid"
        };
        Place {
            anchor,
            has_leader: false,
            alignment,
            area: Rect::around((left, top), (left + width, top + LINE_HEIGHT), 0.0),
        }
    }

    fn is_adjacent_to(&self, marker: Position) -> bool {
        gap(marker, self.area.closest_to(marker)) <= ADJACENT_DISTANCE
    }

    /// Returns the position of the text's anchor on its baseline.
    pub(super) fn text_position(&self) -> Position {
        (self.anchor.0, self.area.bottom - 3.5)
    }
}

/// Returns small squares along a line, so close together that no label or marker fits between them.
fn squares_along(from: Position, to: Position) -> impl Iterator<Item = Rect> {
    let steps = (gap(from, to) / 6.0).ceil();
    (0..steps as u32).map(move |step| {
        let share = f64::from(step) / steps;
        let at = (
            from.0 + share * (to.0 - from.0),
            from.1 + share * (to.1 - from.1),
        );
        Rect::around(at, at, 1.0)
    })
}

/// Returns the distance between two points.
fn gap((x1, y1): Position, (x2, y2): Position) -> f64 {
    (x1 - x2).hypot(y1 - y2)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn placer() -> Placer {
        Placer::within(Rect::around((0.0, 0.0), (300.0, 300.0), 0.0))
    }

    #[test]
    fn leader_may_not_cross_another_marker() {
        let mut placer = placer();
        assert!(placer.take_marker((100.0, 100.0), 5.0) && placer.take_marker((125.0, 100.0), 5.0));
        assert!(placer.is_leader_blocked((100.0, 100.0), (150.0, 100.0)));
        assert!(!placer.is_leader_blocked((100.0, 100.0), (100.0, 150.0)));
    }

    #[test]
    fn label_avoids_the_ranges_of_its_point() {
        let mut placer = placer();
        let ranges = [
            Rect::around((30.0, 150.0), (270.0, 150.0), 1.0),
            Rect::around((150.0, 30.0), (150.0, 270.0), 1.0),
        ];
        placer.ranges.extend(ranges);
        let place = placer.place_label(45.0, (150.0, 150.0), Search::Tidy);
        assert!(!place.unwrap().area.meets_any(&ranges));
    }

    #[test]
    fn forty_programs_at_one_point_get_separate_markers_and_labels() {
        let mut placer = placer();
        let markers = [(); 40].map(|()| placer.place_marker_near((20.0, 150.0), 5.0).unwrap());
        for marker in markers {
            placer.place_label(12.0, marker, Search::Anywhere).unwrap();
        }
        let areas = [&placer.markers[..], &placer.labels[..]].concat();
        for (index, area) in areas.iter().enumerate() {
            assert!(placer.frame.contains(*area) && !area.meets_any(&areas[..index]));
        }
    }
}
