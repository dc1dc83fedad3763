//! `messages.svg`: a Lamport diagram of the first messages of a run.
//!
//! Maelstrom tutorials refer their readers to this file. Each endpoint has a vertical line, and each event (a send or a
//! receive) has a row, so the diagram shows the order of events but not the time between them.

use std::collections::BTreeSet;

use eddy_bench::drawing::space_time::{Lanes, OnLane, TimeAxis, cross};
use eddy_bench::svg::Svg;
use eddy_bench::text::shortened;
use eddy_bench::trace::{EndpointRole, role};

use super::{MessageRow, MessageTable};
use crate::net::Fate;

/// The maximum number of messages to draw. Browsers open a diagram of this size quickly, and the player shows all
/// messages.
const MESSAGES_MAX: usize = 1000;

const ROW_HEIGHT: f64 = 20.0;

/// The names of the endpoints are repeated after this many rows, so that they are always on the screen.
const ROWS_PER_BLOCK: usize = 30;

/// The distance from the top edge to the first row of names.
const TOP: f64 = 84.0;

/// The left and right margins. The left margin contains the timestamps.
const MARGIN: f64 = 110.0;

/// The width of the diagram. It grows if the columns would be narrower than [`COLUMN_WIDTH_MIN`].
const WIDTH: f64 = 1200.0;

const COLUMN_WIDTH_MIN: f64 = 60.0;

const LABEL_CHARS: usize = 48;

const HOVER_CHARS: usize = 500;

const STYLE: &str = "\
    text{font:12px sans-serif;fill:currentColor}\
    .page{fill:#fff}.lane{stroke:#ccc}.time{fill:#777}\
    .name{font-weight:bold;font-size:14px;text-anchor:middle}.link{fill:#0b57d0;text-decoration:underline}\
    .name,.right,.left{paint-order:stroke;stroke:#fff;stroke-width:3px}.left{text-anchor:end}\
    .arrow,.cross{stroke:currentColor}.arrow-tip{fill:currentColor}\
    .server{color:#111}.client{color:#1a6fc4}.error{color:#d6006e}.lost{color:#888}\
    .lost .arrow{stroke-dasharray:4 3}";

/// Draws the diagram. Like Maelstrom, it omits `init` and `init_ok`.
pub(super) fn diagram(table: &MessageTable) -> String {
    let is_shown = |row: &&MessageRow| !matches!(&*table.kinds[row.kind], "init" | "init_ok");
    let mut all = table.rows.iter().filter(is_shown);
    let messages: Vec<&MessageRow> = all.by_ref().take(MESSAGES_MAX).collect();
    let total = messages.len() + all.count();
    let layout = Layout::new(table, &messages);
    let (width, height) = (layout.width(), y_of(layout.rows) + ROW_HEIGHT);
    let mut svg = Svg::new(width, height, &[], STYLE);
    svg.rect("page", (0.0, 0.0), (width, height)).empty();
    let title = format!(
        "{} of {total} messages, without init. Time runs down. Blue: clients. Pink: errors. Dashed: not received.",
        messages.len()
    );
    svg.text("", (12.0, 24.0), &title);
    svg.element("a")
        .with("href", "messages.html")
        .holding(|svg| {
            svg.text(
                "link",
                (12.0, 44.0),
                "Open the player, which has every message and can filter them",
            );
        });
    let lanes = layout.lanes();
    for (lane, &endpoint) in layout.endpoints.iter().enumerate() {
        lanes.lane(&mut svg, lane, TOP..height);
        for first_row in (0..layout.rows).step_by(ROWS_PER_BLOCK) {
            let at = (lanes.across(lane), y_of(first_row) - ROW_HEIGHT);
            svg.text("name", at, &table.endpoints[endpoint]);
        }
    }
    for (message, rows) in messages.iter().zip(&layout.rows_of_messages) {
        let ends = [
            layout.on(message.src, rows[0]),
            layout.on(message.dest, rows[1]),
        ];
        draw_message(&mut svg, &lanes, table, message, ends);
    }
    svg.finish()
}

/// The columns of the endpoints and the rows of the events.
struct Layout {
    /// The endpoints from left to right: clients, nodes, services.
    endpoints: Vec<usize>,
    /// The send row and the receive row of each message. They are equal if the message was not received.
    rows_of_messages: Vec<[usize; 2]>,
    rows: usize,
}

impl Layout {
    fn new(table: &MessageTable, messages: &[&MessageRow]) -> Layout {
        let used: BTreeSet<usize> = messages.iter().flat_map(|it| [it.src, it.dest]).collect();
        let mut endpoints = table.order();
        endpoints.retain(|endpoint| used.contains(endpoint));
        endpoints.sort_by_key(|&endpoint| !is_client(table, endpoint));
        // Break ties by send order, so that a reply comes after the receipt of its request.
        let mut events = BTreeSet::new();
        for (position, message) in messages.iter().enumerate() {
            events.insert((message.sent_us, 2 * position));
            events.extend(
                message
                    .received_us
                    .map(|at| (at.max(message.sent_us), 2 * position + 1)),
            );
        }
        let mut rows_of_messages = vec![[0; 2]; messages.len()];
        for (row, (_, event)) in events.iter().enumerate() {
            rows_of_messages[event / 2][event % 2..].fill(row);
        }
        Layout {
            endpoints,
            rows_of_messages,
            rows: events.len(),
        }
    }

    fn gaps(&self) -> f64 {
        self.endpoints.len().saturating_sub(1).max(1) as f64
    }

    fn width(&self) -> f64 {
        WIDTH.max(2.0 * MARGIN + self.gaps() * COLUMN_WIDTH_MIN)
    }

    fn lanes(&self) -> Lanes {
        Lanes {
            time: TimeAxis::Down,
            first: MARGIN,
            pitch: (self.width() - 2.0 * MARGIN) / self.gaps(),
        }
    }

    fn on(&self, endpoint: usize, row: usize) -> OnLane {
        let lane = self.endpoints.iter().position(|&it| it == endpoint);
        OnLane {
            lane: lane.expect("every endpoint of a message has a lane"),
            along: y_of(row),
        }
    }
}

fn y_of(row: usize) -> f64 {
    let rows_of_names = row / ROWS_PER_BLOCK + 1;
    TOP + (row + rows_of_names) as f64 * ROW_HEIGHT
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
    let [from, to] = ends.map(|end| lanes.locate(end));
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
    let mut hover = format!(
        "{src} → {dest} {}",
        shortened(table.body(message), HOVER_CHARS)
    );
    if !is_received {
        hover += &format!(" ({})", table.fate(message));
    }
    let fields = table.data(message).into_iter();
    let label = fields.fold(kind.clone(), |label, (name, value)| {
        format!("{label} {name}={value}")
    });
    let seconds = message.sent_us as f64 / 1e6;
    svg.text("time", (12.0, from.1 + 4.0), &format!("{seconds:.4} s"));
    svg.element("g").with("class", class).holding(|svg| {
        svg.hover(&hover);
        if is_received {
            lanes.message(svg, "arrow", ends, 0.0..f64::INFINITY);
        } else {
            let lost_at = lanes.lost_message(svg, "arrow", ends, 1.0);
            cross(svg, lost_at);
        }
        let (side, offset) = if to.0 < from.0 {
            ("left", -6.0)
        } else {
            ("right", 6.0)
        };
        svg.text(
            side,
            (from.0 + offset, from.1 - 3.0),
            &shortened(&label, LABEL_CHARS),
        );
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn diagram_has_an_arrow_per_message_and_links_to_the_player() {
        let log = r#"[1,0,"c0","n1",null,{"type":"init"}]
[2,1,"c3","n1",0,{"type":"write","value":"</svg>"}]
[2,1]
[2,2,"n1","n2",null,{"type":"gossip"}]
[3,2,"partitioned"]
[4,3,"n1","c3",null,{"type":"error","code":11}]
[5,3]
"#;
        let svg = diagram(&MessageTable::read(log.as_bytes()).unwrap());
        let document = roxmltree::Document::parse(&svg).unwrap();
        let attributes = |tag: &str, name: &str| -> Vec<&str> {
            let tagged = document.descendants().filter(|node| node.has_tag_name(tag));
            tagged.filter_map(|node| node.attribute(name)).collect()
        };
        assert_eq!(attributes("g", "class"), ["client", "lost", "error"]);
        assert_eq!(attributes("a", "href"), ["messages.html"]);
        // The arrows end in rows 1 and 4. The lost message has a cross instead of a tip.
        let tips = attributes("path", "d");
        assert!(
            tips.len() == 2 && tips[0].contains(" 124L") && tips[1].contains(" 184L"),
            "{tips:?}"
        );
        assert!(attributes("line", "class").contains(&"cross"));
    }

    #[test]
    fn diagram_of_a_long_run_shows_only_the_first_messages() {
        let line = |id| format!("[{id},{id},\"n0\",\"n1\",null,{{}}]\n");
        let log: String = (0..1500).map(line).collect();
        let svg = diagram(&MessageTable::read(log.as_bytes()).unwrap());
        assert!(svg.contains("1000 of 1500 messages"));
        assert_eq!(svg.matches("<g ").count(), 1000);
    }
}
