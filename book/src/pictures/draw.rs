//! Draws how a value propagates through the cluster.

use super::canvas::{BAR, Canvas, END, LANES, LEFT};
use super::scene::{Lane, Message, Role, Scene};

/// The approximate width of a letter.
const CHAR_WIDTH: f64 = 8.6;
/// The approximate width of a bold letter.
const BOLD_CHAR_WIDTH: f64 = 9.8;
/// The minimum delay, in microseconds, between a node receiving and forwarding the value. Shorter delays are not drawn.
const MIN_WAIT: i64 = 20_000;

/// Returns the picture as a standalone SVG document.
pub(super) fn draw(scene: &Scene, title: &str) -> String {
    let mut drawing = Drawing {
        scene,
        canvas: Canvas::new(scene.lanes.len(), scene.span.clone(), title),
    };
    for fault in &scene.faults {
        fault.draw(&mut drawing.canvas);
    }
    drawing.canvas.times();
    for (index, lane) in scene.lanes.iter().enumerate() {
        drawing.lane(index, lane);
    }
    for message in &scene.messages {
        drawing.message(message);
    }
    for (index, lane) in scene.lanes.iter().enumerate() {
        drawing.labels(index, lane);
    }
    drawing.legend();
    drawing.canvas.svg.finish()
}

struct Drawing<'a> {
    scene: &'a Scene,
    canvas: Canvas,
}

impl Drawing<'_> {
    fn lane(&mut self, index: usize, lane: &Lane) {
        let canvas = &mut self.canvas;
        canvas.lane(index, &lane.name, &lane.note);
        let Some(received_at) = lane.received_at else {
            let from = canvas.x(0);
            LANES.bar(&mut canvas.svg, "never", index, from..END, 2.0 * BAR);
            return;
        };
        let from = canvas.x(received_at);
        if from < END {
            LANES.bar(&mut canvas.svg, "has", index, from..END, 2.0 * BAR);
        }
        if let Some(until) = delayed_forward_time(lane) {
            let to = canvas.x(until).min(END);
            LANES.bar(&mut canvas.svg, "waits", index, from..to, 2.0 * BAR);
        }
    }

    /// Draws a lane's labels on top of the messages.
    fn labels(&mut self, index: usize, lane: &Lane) {
        let (canvas, y) = (&mut self.canvas, LANES.across(index));
        let value = &self.scene.value;
        let Some(received_at) = lane.received_at else {
            let at = ((canvas.x(0) + END) / 2.0, y + 6.0);
            let text = format!("never gets {value}");
            canvas.svg.text("never-text middle", at, &text);
            return;
        };
        let from = canvas.x(received_at);
        if let Some(until) = delayed_forward_time(lane) {
            let to = canvas.x(until);
            let text = format!("waits {} ms", (until - received_at + 500) / 1000);
            let fits = to - from - 14.0 > text.len() as f64 * BOLD_CHAR_WIDTH;
            let at = if fits { y + 6.0 } else { y + BAR + 20.0 };
            let at = ((from + to) / 2.0, at);
            canvas.svg.text("waits-text middle halo", at, &text);
        }
        if lane.is_origin {
            let request = canvas.on(index, received_at);
            LANES.dot(&mut canvas.svg, "request", request);
            let text = format!("a client sends {value}");
            let at = (from - 6.0, y - BAR - 10.0);
            canvas.svg.text("halo", at, &text);
        }
    }

    fn message(&mut self, message: &Message) {
        let class = class(message.role);
        let canvas = &mut self.canvas;
        let sent = canvas.on(message.from, message.sent);
        if let Some(received) = message.received {
            let ends = [sent, canvas.on(message.to, received)];
            LANES.message(&mut canvas.svg, class, ends, LEFT..END);
        } else if message.role == Role::Carries {
            canvas.lost("lost", sent, message.to, true);
        } else {
            canvas.lost(class, sent, message.to, false);
        }
    }

    /// Draws the legend for the bars and for the kinds of messages in the picture.
    fn legend(&mut self) {
        let canvas = &mut self.canvas;
        let y = canvas.bottom + 42.0;
        let value = &self.scene.value;
        let bar_label = format!("has {value}");
        canvas
            .svg
            .rounded_rect("has", (LEFT, y - 12.0), (LEFT + 26.0, y + 2.0), 4.0);
        canvas.svg.text("small", (LEFT + 34.0, y), &bar_label);
        let mut x = LEFT + 34.0 + bar_label.len() as f64 * CHAR_WIDTH + 18.0;
        let entries = [
            (Role::Carries, format!("message with {value}")),
            (Role::Acknowledges, "its acknowledgement".to_owned()),
            (Role::Other, "other message".to_owned()),
        ];
        for (role, text) in entries {
            let messages = self.scene.messages.iter();
            if messages.filter(|message| message.role == role).count() == 0 {
                continue;
            }
            canvas
                .svg
                .arrow(class(role), (x, y - 5.0), (x + 38.0, y - 5.0));
            canvas.svg.text("small", (x + 46.0, y), &text);
            x += 46.0 + text.len() as f64 * CHAR_WIDTH + 18.0;
        }
    }
}

/// Returns when the node forwarded the value, if it waited at least [`MIN_WAIT`] before doing so.
fn delayed_forward_time(lane: &Lane) -> Option<i64> {
    let (received_at, until) = (lane.received_at?, lane.forwarded_at?);
    (until - received_at >= MIN_WAIT).then_some(until)
}

fn class(role: Role) -> &'static str {
    match role {
        Role::Carries => "carries",
        Role::Acknowledges => "acknowledges",
        Role::Other => "other",
    }
}
