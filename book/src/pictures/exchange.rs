//! Draws a picture of the messages that nodes, services and clients exchange during a short interval. The lessons use
//! such pictures as illustrations.
//!
//! Each node or service has a horizontal line, called its *lane*, and time runs to the right. Arrows between the lanes
//! show messages. A *bar* on a lane shows how long a fault or a node's state lasted.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use eddy_harness::cluster::trace::{EndpointRole, MessageRow, MessageTable, fault_intervals, role};
use eddy_harness::simulation::Run;
use serde::Deserialize;
use serde_json::Value as Json;

use super::canvas::{Canvas, HALF_BAR_HEIGHT, LANES, LEFT, RIGHT};
use super::fault::Fault;
use super::labels::{LabelRules, fill_template};
use super::traffic::Traffic;

/// The CSS class of a bar that shows a fault.
const FAULT_BAR_CLASS: &str = "never";
/// The CSS class of the text on a fault's bar.
const FAULT_TEXT_CLASS: &str = "never-text";
/// The CSS class of a bar that shows a node's state.
const STATE_BAR_CLASS: &str = "has";
/// The CSS class of a state bar that stands out from the others.
const EMPHASIZED_BAR_CLASS: &str = "waits";
/// The CSS class of the arrow for a message with a label.
const LABELED_ARROW_CLASS: &str = "carries";
/// The CSS class of the faint arrow for a message without a label.
const UNLABELED_ARROW_CLASS: &str = "other";
/// The CSS classes of the label on a reply to a client. `halo` outlines text so that it is legible over lines.
const REPLY_LABEL_CLASSES: &str = "waits-text halo";
/// The CSS classes of the label on a lost message.
const LOST_LABEL_CLASSES: &str = "never-text halo";

/// The specification of a picture. It is read from a `[run.exchange]` table in `lesson.toml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Exchange {
    /// The name of the SVG file.
    pub file: String,
    /// The picture's alt text.
    pub title: String,
    /// The names of the nodes and services, from top to bottom. An entry can have a note after the name. For example,
    /// `n0 the leader` draws the note "the leader" below the name `n0`.
    lanes: Vec<String>,
    /// The start time of the picture, in seconds since the run's history began.
    #[serde(rename = "from")]
    start_secs: f64,
    /// The duration that the picture covers, in milliseconds.
    #[serde(rename = "until-ms")]
    duration_ms: u32,
    /// The labels of the messages. A message that matches no rule is drawn faintly, without a label.
    texts: LabelRules,
    /// Whether to leave out the messages that match no rule.
    #[serde(default)]
    labeled_only: bool,
    /// Whether labels go to the right of their arrows, instead of on them. This suits steep arrows that are far apart.
    #[serde(default)]
    labels_beside: bool,
    /// The rule for drawing state bars, as a tuple of a JSON pointer, an expected value and a label template. Each node
    /// [reports](glomers::Context::show) its state as JSON, and the pointer selects a field of that state. The node's
    /// lane has a bar for as long as the field has the expected value. In the expected value, `{}` stands for the
    /// node's name. The expected value `*` matches any value. The state of a key-value service is an object with
    /// all its keys.
    state: Option<(String, String, String)>,
    /// The label of the state bars that should stand out from the others.
    emphasize: Option<String>,
}

impl Exchange {
    /// Returns the picture as a standalone SVG document.
    pub(super) fn draw(&self, run: &Run) -> Result<String, String> {
        let table = run.message_table();
        let origin_us = (self.start_secs * 1e6) as i64;
        let span = 0..=i64::from(self.duration_ms) * 1000;
        let mut drawing = Drawing {
            exchange: self,
            table: &table,
            origin_us,
            canvas: Canvas::new(self.lanes.len(), span.clone(), &self.title),
            lane_indexes: BTreeMap::new(),
            span,
        };
        let lanes: Vec<(&str, &str)> = self
            .lanes
            .iter()
            .map(|text| text.split_once(' ').unwrap_or((text, "")))
            .collect();
        let names: Vec<&str> = lanes.iter().map(|(name, _)| *name).collect();
        for fault in Fault::overlapping(run, &names, origin_us, &drawing.span) {
            if fault.is_partition() {
                fault.draw(&mut drawing.canvas);
            }
        }
        drawing.canvas.draw_time_ticks();
        for (index, (name, note)) in lanes.into_iter().enumerate() {
            drawing.canvas.draw_lane(index, name, note);
            drawing.lane_indexes.insert(name, index);
        }
        drawing.draw_state_bars(run);
        drawing.draw_fault_bars(run);
        // Draw the unlabeled arrows first, then the labeled arrows, and finally the labels on top of all arrows.
        let mut labels = Vec::new();
        for is_labeled in [false, true] {
            if self.labeled_only && !is_labeled {
                continue;
            }
            for row in &table.rows {
                let body = serde_json::from_str(table.body(row)).unwrap_or_default();
                let text = self.texts.label(&body);
                if text.is_some() == is_labeled {
                    labels.extend(drawing.draw_message(row, text));
                }
            }
        }
        if labels.is_empty() {
            return Err(format!("{}: no message has a text", self.file));
        }
        move_apart(&mut labels);
        for (class, position, text) in labels {
            drawing.canvas.svg.text(class, position, &text);
        }
        Ok(drawing.canvas.svg.finish())
    }
}

/// Returns the states of a node or service, each with the time from which it holds. The state of a key-value service is
/// an object with all its keys.
fn states(run: &Run, name: &str) -> Vec<(i64, Json)> {
    if role(name) != EndpointRole::Service {
        return run
            .states()
            .iter()
            .filter(|report| report.node == name)
            .map(|report| {
                let state = serde_json::from_str(&report.state).unwrap_or_default();
                (report.at_us, state)
            })
            .collect();
    }
    let mut store = Json::Null;
    let mut states = Vec::new();
    for write in Traffic::of(run).writes(name) {
        if write.is_stored {
            store[write.key] = write.value.clone();
            states.push((write.answered_us, store.clone()));
        }
    }
    states
}

/// A label's CSS class, position and text.
type Label = (&'static str, (f64, f64), String);

/// Moves each label that covers an earlier one, to the right or vertically, whichever is the shorter way.
fn move_apart(labels: &mut [Label]) {
    // The size of a label in DejaVu Sans, the widest of the usual system fonts.
    const CHARACTER_WIDTH: f64 = 9.8;
    const LINE_HEIGHT: f64 = 20.0;
    let extent = |(class, (x, _), text): &Label| {
        let width = CHARACTER_WIDTH * text.chars().count() as f64;
        let left = if class.contains("middle") {
            x - width / 2.0
        } else {
            *x
        };
        left..left + width
    };
    for index in 1..labels.len() {
        let (earlier, later) = labels.split_at_mut(index);
        let label = &mut later[0];
        for other in earlier {
            let (own, taken) = (extent(label), extent(other));
            let (x, y) = &mut label.1;
            let distance = *y - other.1.1;
            let (right, vertical) = (taken.end - own.start, LINE_HEIGHT - distance.abs());
            if right <= 0.0 || vertical <= 0.0 || own.end <= taken.start {
                continue;
            }
            if right < vertical {
                *x += right;
            } else {
                *y += vertical.copysign(distance);
            }
        }
    }
}

struct Drawing<'a> {
    exchange: &'a Exchange,
    table: &'a MessageTable,
    /// The start time of the picture, in microseconds since the run's history began.
    origin_us: i64,
    canvas: Canvas,
    /// The index of each lane, keyed by endpoint name.
    lane_indexes: BTreeMap<&'a str, usize>,
    /// The time interval that the picture covers, in microseconds since `origin_us`.
    span: RangeInclusive<i64>,
}

impl Drawing<'_> {
    /// Draws a message. A message between two lanes becomes an arrow. A message to or from a client becomes a dot on
    /// the node's lane. Returns the message's label, if there is one, so that the caller can draw it later.
    fn draw_message(&mut self, row: &MessageRow, text: Option<String>) -> Option<Label> {
        let sent_us = row.sent_us - self.origin_us;
        let received_us = row.received_us.map(|time_us| time_us - self.origin_us);
        let [from, to] = [row.src, row.dest].map(|endpoint| {
            let name = self.table.endpoints[endpoint].as_str();
            (self.lane_indexes.get(name).copied(), role(name))
        });
        let is_shown = |time_us: &i64| self.span.contains(time_us);
        match (from, to) {
            ((_, EndpointRole::Client), (Some(lane), _)) => {
                let time_us = received_us.filter(is_shown)?;
                let point = self.canvas.point_on_lane(lane, time_us);
                LANES.dot(&mut self.canvas.svg, "request", point);
                Some(("halo", self.label_position(lane, point.along), text?))
            }
            ((Some(lane), _), (_, EndpointRole::Client)) => {
                let time_us = Some(sent_us).filter(is_shown)?;
                let point = self.canvas.point_on_lane(lane, time_us);
                LANES.dot(&mut self.canvas.svg, "reply", point);
                Some((
                    REPLY_LABEL_CLASSES,
                    self.label_position(lane, point.along),
                    text?,
                ))
            }
            ((Some(from), _), (Some(to), _)) => {
                let Some(received_us) = received_us else {
                    let text = text?;
                    if !is_shown(&sent_us) {
                        return None;
                    }
                    let (x, y) = self.canvas.draw_lost_message(
                        "lost",
                        self.canvas.point_on_lane(from, sent_us),
                        to,
                        true,
                    );
                    return Some((LOST_LABEL_CLASSES, (x + 14.0, y + 5.0), text));
                };
                if !is_shown(&sent_us) && !is_shown(&received_us) {
                    return None;
                }
                let class = if text.is_some() {
                    LABELED_ARROW_CLASS
                } else {
                    UNLABELED_ARROW_CLASS
                };
                let ends = [
                    self.canvas.point_on_lane(from, sent_us),
                    self.canvas.point_on_lane(to, received_us),
                ];
                LANES.message(&mut self.canvas.svg, class, ends, LEFT..RIGHT);
                if self.exchange.labels_beside {
                    let (x, y) = LANES.between(ends[0], ends[1], 0.5);
                    return Some(("halo", (x + 14.0, y + 5.0), text?));
                }
                // The label normally goes at the arrow's midpoint, but that spot is crowded in two cases. The midpoint
                // may lie on another lane. Or the picture may have only two lanes, so that the arrows cross in the
                // middle. In both cases, move the label toward the sender.
                let is_midpoint_crowded =
                    from.abs_diff(to) % 2 == 0 || self.lane_indexes.len() == 2;
                let fraction = if is_midpoint_crowded { 0.3 } else { 0.5 };
                let (x, y) = LANES.between(ends[0], ends[1], fraction);
                Some(("middle halo", (x.clamp(LEFT, RIGHT), y + 5.0), text?))
            }
            _ => None,
        }
    }

    /// Returns the position of the label for a dot on a lane. The label normally goes above the lane. For the bottom
    /// lane it goes below, where there are no arrows.
    fn label_position(&self, lane: usize, x: f64) -> (f64, f64) {
        let is_last = lane + 1 == self.lane_indexes.len();
        let y_offset = if is_last {
            HALF_BAR_HEIGHT + 12.0
        } else {
            -HALF_BAR_HEIGHT - 8.0
        };
        (x - 6.0, LANES.across(lane) + y_offset)
    }

    /// Draws a bar for each interval during which a fault affects a node. Partitions are drawn separately.
    fn draw_fault_bars(&mut self, run: &Run) {
        for fault in fault_intervals(run.history()) {
            let [start_us, end_us] =
                [fault.from, fault.to].map(|time| time.as_micros() as i64 - self.origin_us);
            let text = match &*fault.name {
                "kill" => "is dead",
                "pause" => "is paused",
                "partition" => continue,
                name => name,
            };
            for node in &fault.nodes {
                if let Some(&lane) = self.lane_indexes.get(node.as_str()) {
                    self.draw_bar(
                        FAULT_BAR_CLASS,
                        FAULT_TEXT_CLASS,
                        lane,
                        (start_us, end_us),
                        text,
                    );
                }
            }
        }
    }

    /// Draws a bar for each interval during which a node is in the state that `Exchange::state` selects.
    fn draw_state_bars(&mut self, run: &Run) {
        let Some((pointer, expected_value, template)) = &self.exchange.state else {
            return;
        };
        let faults = fault_intervals(run.history());
        // Collect a tuple `(node, fault name, start, end)` for each fault and each affected node.
        let node_faults = faults.iter().flat_map(|fault| {
            let [start_us, end_us] = [fault.from, fault.to].map(|time| time.as_micros() as i64);
            fault
                .nodes
                .iter()
                .map(move |node| (node.as_str(), &*fault.name, start_us, end_us))
        });
        let node_faults: Vec<(&str, &str, i64, i64)> = node_faults.collect();
        let lanes: Vec<(&str, usize)> = self
            .lane_indexes
            .iter()
            .map(|(&name, &lane)| (name, lane))
            .collect();
        for (name, lane) in lanes {
            let expected_value = expected_value.replace("{}", name);
            let reports = states(run, name).into_iter().map(|(time_us, state)| {
                let is_match = state
                    .pointer(pointer)
                    .is_some_and(|field| expected_value == "*" || *field == *expected_value);
                (time_us, is_match.then(|| fill_template(template, &state)))
            });
            // Each element of `changes` is a time and the label that the bar has from then on. `None` means that there
            // is no bar.
            let mut changes: Vec<(i64, Option<String>)> = reports.collect();
            for &(_, fault, start_us, end_us) in
                node_faults.iter().filter(|(node, ..)| *node == name)
            {
                let previous_change = changes.iter().rfind(|(time_us, _)| *time_us <= start_us);
                let previous_text = previous_change.and_then(|(_, text)| text.clone());
                // A kill ends the bar. A pause only interrupts the bar, because a paused node keeps its state.
                match fault {
                    "kill" => changes.push((start_us, None)),
                    "pause" => changes.extend([(start_us, None), (end_us, previous_text)]),
                    _ => {}
                }
                changes.sort_by_key(|(time_us, _)| *time_us);
            }
            // Close the last bar by adding a change at a time after the end of the picture.
            changes.push((i64::MAX / 2, None));
            let mut open_bar: Option<(i64, String)> = None;
            for (time_us, text) in changes {
                if open_bar.as_ref().map(|(_, text)| text) == text.as_ref() {
                    continue;
                }
                if let Some((start_us, text)) = open_bar.take() {
                    let span = (start_us - self.origin_us, time_us - self.origin_us);
                    if self.exchange.emphasize.as_ref() == Some(&text) {
                        self.draw_bar(EMPHASIZED_BAR_CLASS, "waits-text", lane, span, &text);
                    } else {
                        self.draw_bar(STATE_BAR_CLASS, "small", lane, span, &text);
                    }
                }
                open_bar = text.map(|text| (time_us, text));
            }
        }
    }

    fn draw_bar(
        &mut self,
        class: &str,
        text_class: &str,
        lane: usize,
        span: (i64, i64),
        text: &str,
    ) {
        let from = span.0.max(*self.span.start());
        let to = span.1.min(*self.span.end());
        if from >= to {
            return;
        }
        let from = self.canvas.x(from);
        let to = self.canvas.x(to);
        let y = LANES.across(lane);
        LANES.bar(
            &mut self.canvas.svg,
            class,
            lane,
            from..to,
            2.0 * HALF_BAR_HEIGHT,
        );
        let class = format!("{text_class} middle");
        let position = ((from + to) / 2.0, y + 6.0);
        self.canvas.svg.text(&class, position, text);
    }
}
