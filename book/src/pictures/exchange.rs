//! Draws the messages that nodes, services and clients exchange during a short interval.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use eddy_bench::simulation::Run;
use eddy_bench::trace::{EndpointRole, MessageRow, MessageTable, fault_intervals, role};
use serde::Deserialize;
use serde_json::Value as Json;

use super::canvas::{BAR, Canvas, END, LANES, LEFT};
use super::fault::Fault;

/// The picture's specification in `lesson.toml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Exchange {
    pub file: String,
    /// The picture's alt text.
    pub title: String,
    /// The nodes and services, from top to bottom. Text after a name becomes a note below it: `n0 the leader`.
    lanes: Vec<String>,
    /// When the picture begins, in seconds since the history began.
    from: f64,
    until_ms: u32,
    /// The message labels, as pairs of a condition and a template. The first matching pair applies, and a message
    /// without a label is drawn faintly.
    ///
    /// A condition is a message type, a [pointer](Json::pointer) to a field that must exist, or a pointer and a value:
    /// `/key=a`. In a template, a pointer in braces is replaced by the field: `["write", "write {/value}"]`.
    texts: Vec<(String, String)>,
    /// A node state to draw as a bar. The elements are a pointer into the state that nodes
    /// [show](glomers::Context::show), the value to match (`{}` is replaced by the node's name), and a label template.
    state: Option<(String, String, String)>,
}

impl Exchange {
    /// Returns the picture as a standalone SVG document.
    pub fn draw(&self, run: &Run) -> Result<String, String> {
        let table = run.message_table();
        let begin = (self.from * 1e6) as i64;
        let span = 0..=i64::from(self.until_ms) * 1000;
        let mut drawing = Drawing {
            exchange: self,
            table: &table,
            begin,
            canvas: Canvas::new(self.lanes.len(), span.clone(), &self.title),
            lane_indexes: BTreeMap::new(),
            span,
        };
        let lanes = self.lanes.iter();
        let lanes = lanes.map(|text| text.split_once(' ').unwrap_or((text, "")));
        let lanes: Vec<(&str, &str)> = lanes.collect();
        let names: Vec<&str> = lanes.iter().map(|(name, _)| *name).collect();
        for fault in Fault::all(run, &names, begin, &drawing.span) {
            if fault.is_partition() {
                fault.draw(&mut drawing.canvas);
            }
        }
        drawing.canvas.times();
        for (index, (name, note)) in lanes.into_iter().enumerate() {
            drawing.canvas.lane(index, name, note);
            drawing.lane_indexes.insert(name, index);
        }
        drawing.states(run);
        drawing.faults(run);
        // Labels are drawn last, on top of all arrows.
        let mut texts = Vec::new();
        for is_labeled in [false, true] {
            for row in &table.rows {
                let text = self.text(&table, row);
                if text.is_some() == is_labeled {
                    texts.extend(drawing.message(row, text));
                }
            }
        }
        if texts.is_empty() {
            return Err(format!("{}: no message has a text", self.file));
        }
        for (class, at, text) in texts {
            drawing.canvas.svg.text(class, at, &text);
        }
        Ok(drawing.canvas.svg.finish())
    }

    /// Returns a message's label.
    fn text(&self, table: &MessageTable, row: &MessageRow) -> Option<String> {
        let body: Json = serde_json::from_str(table.body(row)).ok()?;
        let mut texts = self.texts.iter();
        let (_, text) = texts.find(|(condition, _)| matches_condition(condition, &body))?;
        Some(fill_template(text, &body))
    }
}

/// Replaces each `{pointer}` in a template with that field of `body`.
fn fill_template(text: &str, body: &Json) -> String {
    let mut result = String::new();
    let mut rest = text;
    while let Some((before, (pointer, after))) = rest
        .split_once('{')
        .and_then(|(before, after)| Some((before, after.split_once('}')?)))
    {
        let field = match body.pointer(pointer) {
            Some(Json::String(text)) => text.clone(),
            // Remove the quotes, which would take up most of a typical list.
            Some(field) => field.to_string().replace('"', ""),
            None => "nothing".to_owned(),
        };
        result += before;
        result += &field;
        rest = after;
    }
    result + rest
}

/// A label's CSS class, position and text.
type Label = (&'static str, (f64, f64), String);

struct Drawing<'a> {
    exchange: &'a Exchange,
    table: &'a MessageTable,
    /// When the picture begins, in microseconds since the history began.
    begin: i64,
    canvas: Canvas,
    /// The lanes by name.
    lane_indexes: BTreeMap<&'a str, usize>,
    span: RangeInclusive<i64>,
}

impl Drawing<'_> {
    /// Draws a message between two lanes, or between a client and a lane. Returns its label, if any.
    fn message(&mut self, row: &MessageRow, text: Option<String>) -> Option<Label> {
        let sent = row.sent_us - self.begin;
        let received = row.received_us.map(|at| at - self.begin);
        let [from, to] = [row.src, row.dest].map(|end| {
            let name = self.table.endpoints[end].as_str();
            (self.lane_indexes.get(name).copied(), role(name))
        });
        let is_shown = |at: &i64| self.span.contains(at);
        match (from, to) {
            ((_, EndpointRole::Client), (Some(lane), _)) => {
                let at = received.filter(is_shown)?;
                let at = self.canvas.on(lane, at);
                LANES.dot(&mut self.canvas.svg, "request", at);
                Some(("halo", self.label_position(lane, at.along), text?))
            }
            ((Some(lane), _), (_, EndpointRole::Client)) => {
                let at = Some(sent).filter(is_shown)?;
                let at = self.canvas.on(lane, at);
                LANES.dot(&mut self.canvas.svg, "reply", at);
                Some((
                    "waits-text halo",
                    self.label_position(lane, at.along),
                    text?,
                ))
            }
            ((Some(from), _), (Some(to), _)) => {
                let Some(received) = received else {
                    let text = text.filter(|_| is_shown(&sent))?;
                    let (x, y) = self
                        .canvas
                        .lost("lost", self.canvas.on(from, sent), to, true);
                    return Some(("never-text halo", (x + 14.0, y + 5.0), text));
                };
                if !is_shown(&sent) && !is_shown(&received) {
                    return None;
                }
                let class = if text.is_some() { "carries" } else { "other" };
                let ends = [self.canvas.on(from, sent), self.canvas.on(to, received)];
                LANES.message(&mut self.canvas.svg, class, ends, LEFT..END);
                // Move the label off the arrow's midpoint if that point lies on a lane, or if there are only two lanes,
                // where arrows cross in the middle.
                let is_midpoint_crowded =
                    from.abs_diff(to) % 2 == 0 || self.lane_indexes.len() == 2;
                let fraction = if is_midpoint_crowded { 0.3 } else { 0.5 };
                let (x, y) = LANES.between(ends[0], ends[1], fraction);
                Some(("middle halo", (x.clamp(LEFT, END), y + 5.0), text?))
            }
            _ => None,
        }
    }

    /// Returns the position of a label above a lane. The last lane's labels go below it, away from its messages.
    fn label_position(&self, lane: usize, x: f64) -> (f64, f64) {
        let is_last = lane + 1 == self.lane_indexes.len();
        let distance = if is_last { BAR + 12.0 } else { -BAR - 8.0 };
        (x - 6.0, LANES.across(lane) + distance)
    }

    /// Draws a bar where a node is down.
    fn faults(&mut self, run: &Run) {
        for fault in fault_intervals(run.history()) {
            let [from, to] = [fault.from, fault.to].map(|at| at.as_micros() as i64 - self.begin);
            let text = match &*fault.name {
                "kill" => "is dead",
                "pause" => "is paused",
                "partition" => continue,
                name => name,
            };
            for node in &fault.nodes {
                if let Some(&lane) = self.lane_indexes.get(node.as_str()) {
                    self.bar("never", "never-text", lane, (from, to), text);
                }
            }
        }
    }

    /// Draws bars where nodes are in the state that the lesson names.
    fn states(&mut self, run: &Run) {
        let Some((pointer, wanted, text)) = &self.exchange.state else {
            return;
        };
        let faults = fault_intervals(run.history());
        // The node, kind, start and end of each fault. A paused node keeps its state, but a killed node loses it.
        let outages = faults.iter().flat_map(|fault| {
            let [from, to] = [fault.from, fault.to].map(|at| at.as_micros() as i64);
            let nodes = fault.nodes.iter();
            nodes.map(move |node| (node.as_str(), &*fault.name, from, to))
        });
        let outages: Vec<(&str, &str, i64, i64)> = outages.collect();
        let lanes: Vec<(&str, usize)> = self
            .lane_indexes
            .iter()
            .map(|(&name, &at)| (name, at))
            .collect();
        for (name, lane) in lanes {
            let wanted = wanted.replace("{}", name);
            let reports = run.states().iter().filter(|state| state.node == name);
            let reports = reports.map(|state| {
                let at = state.at_us;
                let state: Json = serde_json::from_str(&state.state).unwrap_or_default();
                let is_match = state
                    .pointer(pointer)
                    .is_some_and(|field| *field == *wanted);
                (at, is_match.then(|| fill_template(text, &state)))
            });
            let mut changes: Vec<(i64, Option<String>)> = reports.collect();
            for &(_, fault, from, to) in outages.iter().filter(|(node, ..)| *node == name) {
                let before = changes.iter().rfind(|(at, _)| *at <= from);
                let before = before.and_then(|(_, text)| text.clone());
                match fault {
                    "kill" => changes.push((from, None)),
                    "pause" => changes.extend([(from, None), (to, before)]),
                    _ => {}
                }
                changes.sort_by_key(|(at, _)| *at);
            }
            changes.push((i64::MAX / 2, None));
            let mut current: Option<(i64, String)> = None;
            for (at, text) in changes {
                if current.as_ref().map(|(_, text)| text) == text.as_ref() {
                    continue;
                }
                if let Some((from, text)) = current.take() {
                    let span = (from - self.begin, at - self.begin);
                    self.bar("has", "small", lane, span, &text);
                }
                current = text.map(|text| (at, text));
            }
        }
    }

    fn bar(&mut self, class: &str, text_class: &str, lane: usize, span: (i64, i64), text: &str) {
        let (from, to) = (span.0.max(*self.span.start()), span.1.min(*self.span.end()));
        if from >= to {
            return;
        }
        let (from, to, y) = (self.canvas.x(from), self.canvas.x(to), LANES.across(lane));
        LANES.bar(&mut self.canvas.svg, class, lane, from..to, 2.0 * BAR);
        let class = format!("{text_class} middle");
        let at = ((from + to) / 2.0, y + 6.0);
        self.canvas.svg.text(&class, at, text);
    }
}

/// Returns whether a message body matches a condition: a type, a pointer, or `pointer=value`.
fn matches_condition(condition: &str, body: &Json) -> bool {
    match condition.split_once('=') {
        Some((pointer, value)) => body.pointer(pointer).is_some_and(|field| match field {
            Json::String(text) => text == value,
            // Compare values other than strings as JSON.
            field => serde_json::from_str(value).is_ok_and(|value: Json| value == *field),
        }),
        None => body["type"] == *condition || body.pointer(condition).is_some(),
    }
}
