//! Draws two lines of JSON: a request that a node reads, and the reply that the node writes. If a value appears in both
//! lines, a connector joins the two occurrences.

use std::ops::Range;

use eddy_harness::cluster::trace::{EndpointRole, MessageRow, MessageTable, role};
use eddy_harness::simulation::Run;
use eddy_harness::tools::svg::{Svg, px};
use serde::Deserialize;
use serde_json::Value as Json;

use super::logs::draw_rect;

const STYLE: &str = concat!(
    include_str!("picture.css"),
    ".code { font: 15px ui-monospace, Menlo, Consolas, monospace; white-space: pre; }\n",
);

/// The CSS class of the box around a value that appears in both lines.
const VALUE_BOX_CLASS: &str = "has";
/// The CSS class of the connector between two such boxes.
const CONNECTOR_CLASS: &str = "carries";

const WIDTH: f64 = 960.0;
const HEIGHT: f64 = 208.0;
const LEFT: f64 = 24.0;
/// The width of one character, in pixels. The JSON text is stretched so that its characters have this width in any
/// font.
const CHAR_WIDTH: f64 = 9.0;
/// The y coordinates of the text baselines for the request and the reply.
const BASELINES: [f64; 2] = [62.0, 162.0];

/// A picture of one client request and its reply, as specified in a `lesson.toml` file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Lines {
    pub file: String,
    /// The picture's alt text.
    pub title: String,
    /// The message type of the request. The first request of this type is shown.
    request: String,
}

impl Lines {
    /// Returns the picture as a standalone SVG document.
    pub(super) fn draw(&self, run: &Run) -> Result<String, String> {
        let table = run.message_table();
        let bodies: Vec<(&MessageRow, Json)> = table
            .rows
            .iter()
            .map(|row| (row, parse_body(&table, row)))
            .collect();
        let is_request = |(row, body): &&(&MessageRow, Json)| {
            role(&table.endpoints[row.src]) == EndpointRole::Client && body["type"] == *self.request
        };
        let request = bodies
            .iter()
            .find(is_request)
            .ok_or_else(|| format!("no client sends {}", self.request))?;
        let reply = bodies.iter().find(|(row, body)| {
            row.dest == request.0.src && body["in_reply_to"] == request.1["msg_id"]
        });
        let reply = reply.ok_or("the request has no reply")?;
        let lines = [request, reply].map(|(row, _)| {
            let [src, dest] = [row.src, row.dest].map(|endpoint| &table.endpoints[endpoint]);
            let body = table.body(row);
            format!(r#"{{"src":"{src}","dest":"{dest}","body":{body}}}"#)
        });
        Ok(draw(&self.title, &lines))
    }
}

fn parse_body(table: &MessageTable, row: &MessageRow) -> Json {
    serde_json::from_str(table.body(row)).unwrap_or_default()
}

/// Returns the byte ranges of the field values in a JSON line. If a value is an object, the result has the ranges of
/// that object's field values instead.
fn value_ranges(line: &str) -> Vec<Range<usize>> {
    let mut ranges = Vec::new();
    let mut offset = 0;
    while let Some(colon) = line[offset..].find(':') {
        offset += colon + 1;
        let mut parser = serde_json::Deserializer::from_str(&line[offset..]).into_iter::<Json>();
        if let Some(Ok(value)) = parser.next()
            && !value.is_object()
        {
            let end = offset + parser.byte_offset();
            ranges.push(offset..end);
            offset = end;
        }
    }
    ranges
}

fn draw(title: &str, lines: &[String; 2]) -> String {
    let attributes = [("role", "img".to_owned()), ("aria-label", title.to_owned())];
    let mut svg = Svg::new(WIDTH, HEIGHT, &attributes, STYLE);
    draw_rect(&mut svg, "card", (0.5, 0.5), (WIDTH - 1.0, HEIGHT - 1.0));
    let [request_ranges, reply_ranges] = lines.each_ref().map(|line| value_ranges(line));
    // The x coordinate of a byte offset in a line.
    let x = |line: &str, offset: usize| LEFT + CHAR_WIDTH * line[..offset].chars().count() as f64;
    let [request_y, reply_y] = BASELINES;
    for request_range in &request_ranges {
        let has_same_text = |reply_range: &&Range<usize>| {
            lines[1][(*reply_range).clone()] == lines[0][request_range.clone()]
        };
        for reply_range in reply_ranges.iter().filter(has_same_text) {
            let occurrences = [
                (&lines[0], request_range, request_y),
                (&lines[1], reply_range, reply_y),
            ];
            let [top_x, bottom_x] = occurrences.map(|(line, range, baseline)| {
                let left = x(line, range.start);
                let right = x(line, range.end);
                let position = (left - 3.0, baseline - 18.0);
                draw_rect(
                    &mut svg,
                    VALUE_BOX_CLASS,
                    position,
                    (right - left + 6.0, 26.0),
                );
                (left + right) / 2.0
            });
            svg.line(
                CONNECTOR_CLASS,
                (top_x, request_y + 8.0),
                (bottom_x, reply_y - 18.0),
            );
        }
    }
    for (line, baseline) in lines.iter().zip(BASELINES) {
        svg.element("text")
            .with("class", "code")
            .with("x", px(LEFT))
            .with("y", px(baseline))
            .with("textLength", px(CHAR_WIDTH * line.chars().count() as f64))
            .close_with_text(line);
    }
    svg.text("small", (LEFT, request_y - 28.0), "The node reads");
    svg.text("small", (LEFT, reply_y + 28.0), "and writes");
    svg.finish()
}
