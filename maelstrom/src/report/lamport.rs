//! Draws `messages.svg`, a Lamport diagram of the first messages in a run.
//!
//! Maelstrom's tutorials refer to that file, so this harness writes it too.
//!
//! Each endpoint (a client, node or service) has a vertical line called a *lane*, and each event (a send or a receive)
//! has a row. The diagram therefore shows the order of events, but not the time between them.

use std::collections::BTreeSet;

use eddy_harness::cluster::trace::{EndpointRole, MessageRow, MessageTable, role};
use eddy_harness::tools::svg::Svg;
use eddy_harness::tools::text::shortened;
use eddy_inspect::drawing::space_time::{Lanes, OnLane, TimeAxis, cross};

use crate::net::Fate;

/// The maximum number of messages to draw. Browsers open a diagram of this size quickly. To see all messages, users can
/// open the *player* (`messages.html`), a page that replays the run.
const MESSAGES_MAX: usize = 1000;

const ROW_HEIGHT: f64 = 20.0;

/// The endpoint names are repeated after this many rows, so that they stay in view while the user scrolls.
const ROWS_PER_BLOCK: usize = 30;

/// The distance from the top edge to the first row of endpoint names, in pixels.
const TOP_MARGIN: f64 = 84.0;

/// The width of the left and right margins. The left margin contains the timestamps.
const SIDE_MARGIN: f64 = 110.0;

/// The default width of the diagram. The diagram grows if necessary to keep the lanes at least [`LANE_SPACING_MIN`]
/// apart.
const DEFAULT_WIDTH: f64 = 1200.0;

const LANE_SPACING_MIN: f64 = 60.0;

const LABEL_CHARS_MAX: usize = 48;

const TOOLTIP_CHARS_MAX: usize = 500;

const STYLE: &str = "\
    text{font:12px sans-serif;fill:currentColor}\
    .page{fill:#fff}.lane{stroke:#ccc}.time{fill:#777}\
    .name{font-weight:bold;font-size:14px;text-anchor:middle}.link{fill:#0b57d0;text-decoration:underline}\
    .name,.right,.left{paint-order:stroke;stroke:#fff;stroke-width:3px}.left{text-anchor:end}\
    .arrow,.cross{stroke:currentColor}.arrow-tip{fill:currentColor}\
    .server{color:#111}.client{color:#1a6fc4}.error{color:#d6006e}.lost{color:#888}\
    .lost .arrow{stroke-dasharray:4 3}";

/// Draws the diagram. Like Maelstrom, it omits `init` and `init_ok`.
pub(super) fn draw_diagram(table: &MessageTable) -> String {
    let is_shown = |row: &&MessageRow| !matches!(&*table.kinds[row.kind], "init" | "init_ok");
    let mut shown_messages = table.rows.iter().filter(is_shown);
    let messages: Vec<&MessageRow> = shown_messages.by_ref().take(MESSAGES_MAX).collect();
    let total = messages.len() + shown_messages.count();
    let layout = Layout::new(table, &messages);
    let width = layout.width();
    let height = row_y(layout.row_count) + ROW_HEIGHT;
    let mut svg = Svg::new(width, height, &[], STYLE);
    svg.rect("page", (0.0, 0.0), (width, height)).empty();
    let title = format!(
        "{} of {total} messages, without init. Time runs down. Blue: clients. Pink: errors. Dashed: not received.",
        messages.len()
    );
    svg.text("", (12.0, 24.0), &title);
    svg.element("a")
        .with("href", "messages.html")
        .close_with_children(|svg| {
            svg.text(
                "link",
                (12.0, 44.0),
                "Open the player, which has every message and can filter them",
            );
        });
    let lanes = layout.lanes();
    for (lane, &endpoint) in layout.endpoints.iter().enumerate() {
        // Draw the lane's vertical line, and then the endpoint's name above each block of rows.
        lanes.lane(&mut svg, lane, TOP_MARGIN..height);
        for first_row in (0..layout.row_count).step_by(ROWS_PER_BLOCK) {
            let at = (lanes.across(lane), row_y(first_row) - ROW_HEIGHT);
            svg.text("name", at, &table.endpoints[endpoint]);
        }
    }
    for (message, rows) in messages.iter().zip(&layout.message_rows) {
        let ends = [
            layout.lane_position(message.src, rows.send),
            layout.lane_position(message.dest, rows.receive),
        ];
        draw_message(&mut svg, &lanes, table, message, ends);
    }
    svg.finish()
}

/// Assigns each endpoint to a lane, and each event to a row.
struct Layout {
    /// The endpoints from left to right: clients, nodes, services.
    endpoints: Vec<usize>,
    message_rows: Vec<MessageRows>,
    row_count: usize,
}

/// The rows of a message's two events. They are equal if the message was not received.
#[derive(Clone, Copy, Default)]
struct MessageRows {
    send: usize,
    receive: usize,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum EventKind {
    Send,
    Receive,
}

impl Layout {
    fn new(table: &MessageTable, messages: &[&MessageRow]) -> Layout {
        let used_endpoints: BTreeSet<usize> = messages
            .iter()
            .flat_map(|message| [message.src, message.dest])
            .collect();
        let mut endpoints = table.order();
        endpoints.retain(|endpoint| used_endpoints.contains(endpoint));
        // Move the clients to the left.
        endpoints.sort_by_key(|&endpoint| !is_client(table, endpoint));
        // Sort the events by time, and then by message. A request precedes its reply in `messages`,
        // so at equal times the request is received before the reply is sent.
        let mut events = BTreeSet::new();
        for (position, message) in messages.iter().enumerate() {
            events.insert((message.sent_us, position, EventKind::Send));
            if let Some(received_us) = message.received_us {
                let at_us = received_us.max(message.sent_us);
                events.insert((at_us, position, EventKind::Receive));
            }
        }
        let mut message_rows = vec![MessageRows::default(); messages.len()];
        for (row, &(_, position, kind)) in events.iter().enumerate() {
            let rows = &mut message_rows[position];
            if kind == EventKind::Send {
                rows.send = row;
            }
            // If the message was received, that event comes later and overwrites this row.
            rows.receive = row;
        }
        Layout {
            endpoints,
            message_rows,
            row_count: events.len(),
        }
    }

    /// Returns the number of gaps between neighboring lanes, but at least 1.
    fn gap_count(&self) -> f64 {
        self.endpoints.len().saturating_sub(1).max(1) as f64
    }

    fn width(&self) -> f64 {
        DEFAULT_WIDTH.max(2.0 * SIDE_MARGIN + self.gap_count() * LANE_SPACING_MIN)
    }

    fn lanes(&self) -> Lanes {
        Lanes {
            time: TimeAxis::Down,
            first: SIDE_MARGIN,
            pitch: (self.width() - 2.0 * SIDE_MARGIN) / self.gap_count(),
        }
    }

    fn lane_position(&self, endpoint: usize, row: usize) -> OnLane {
        let lane = self.endpoints.iter().position(|&other| other == endpoint);
        OnLane {
            lane: lane.expect("every endpoint of a message has a lane"),
            along: row_y(row),
        }
    }
}

fn row_y(row: usize) -> f64 {
    let header_rows = row / ROWS_PER_BLOCK + 1;
    TOP_MARGIN + (row + header_rows) as f64 * ROW_HEIGHT
}

fn is_client(table: &MessageTable, endpoint: usize) -> bool {
    role(&table.endpoints[endpoint]) == EndpointRole::Client
}

fn draw_message(
    svg: &mut Svg,
    lanes: &Lanes,
    table: &MessageTable,
    message: &MessageRow,
    ends: [OnLane; 2],
) {
    let [(from_x, from_y), (to_x, _)] = ends.map(|end| lanes.locate(end));
    let kind = &table.kinds[message.kind];
    let is_received = message.fate == Some(Fate::Received);
    let class = if !is_received {
        "lost"
    } else if kind == "error" {
        "error"
    } else if is_client(table, message.src) || is_client(table, message.dest) {
        "client"
    } else {
        "server"
    };
    let [src, dest] = table.ends(message);
    let mut tooltip = format!(
        "{src} → {dest} {}",
        shortened(table.body(message), TOOLTIP_CHARS_MAX)
    );
    if !is_received {
        tooltip += &format!(" ({})", table.fate(message));
    }
    let mut label = kind.clone();
    for (name, value) in table.data(message) {
        label += &format!(" {name}={value}");
    }
    let seconds = message.sent_us as f64 / 1e6;
    svg.text("time", (12.0, from_y + 4.0), &format!("{seconds:.4} s"));
    svg.element("g")
        .with("class", class)
        .close_with_children(|svg| {
            svg.add_tooltip(&tooltip);
            if is_received {
                let visible_range = 0.0..f64::INFINITY;
                lanes.message(svg, "arrow", ends, visible_range);
            } else {
                // Draw the line all the way to the destination's lane, and end it with a cross.
                let lost_at = lanes.lost_message(svg, "arrow", ends, 1.0);
                cross(svg, lost_at);
            }
            let (side, offset) = if to_x < from_x {
                ("left", -6.0)
            } else {
                ("right", 6.0)
            };
            svg.text(
                side,
                (from_x + offset, from_y - 3.0),
                &shortened(&label, LABEL_CHARS_MAX),
            );
        });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn diagram_has_an_arrow_per_message_and_links_to_the_player() {
        // Each line starts with a timestamp and a message ID. A line with a body records a send. A line without a body
        // records that the message was received or dropped.
        let log = r#"[1,0,"c0","n1",null,{"type":"init"}]
[2,1,"c3","n1",0,{"type":"write","value":"</svg>"}]
[2,1]
[2,2,"n1","n2",null,{"type":"gossip"}]
[3,2,"partitioned"]
[4,3,"n1","c3",null,{"type":"error","code":11}]
[5,3]
"#;
        let svg = draw_diagram(&MessageTable::read(log.as_bytes()).unwrap());
        let document = roxmltree::Document::parse(&svg).unwrap();
        let attributes = |tag: &str, name: &str| -> Vec<&str> {
            let elements = document.descendants().filter(|node| node.has_tag_name(tag));
            elements.filter_map(|node| node.attribute(name)).collect()
        };
        assert_eq!(attributes("g", "class"), ["client", "lost", "error"]);
        assert_eq!(attributes("a", "href"), ["messages.html"]);
        // The two received messages have arrowheads in row 1 (y = 124) and row 4 (y = 184). The lost message ends in a
        // cross instead of an arrowhead.
        let arrowheads = attributes("path", "d");
        assert!(
            arrowheads.len() == 2
                && arrowheads[0].contains(" 124L")
                && arrowheads[1].contains(" 184L"),
            "{arrowheads:?}"
        );
        assert!(attributes("line", "class").contains(&"cross"));
    }

    #[test]
    fn diagram_of_a_long_run_is_truncated() {
        let line = |id| format!("[{id},{id},\"n0\",\"n1\",null,{{}}]\n");
        let log: String = (0..1500).map(line).collect();
        let svg = draw_diagram(&MessageTable::read(log.as_bytes()).unwrap());
        assert!(svg.contains("1000 of 1500 messages"));
        assert_eq!(svg.matches("<g ").count(), 1000);
    }
}
