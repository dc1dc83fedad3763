//! Draws a picture of one value spreading through the cluster. Each node is a horizontal *lane*, and time runs to the
//! right. A bar on a lane shows whether the node has the value, is waiting to forward it, or never gets it. The CSS
//! classes for these three cases are `has`, `waits` and `never`.

use eddy_inspect::drawing::space_time;

use super::canvas::{Canvas, HALF_BAR_HEIGHT, LANES, LEFT, RIGHT};
use super::scene::{Lane, Message, Role, Scene};

/// The approximate width of a character, in pixels.
const CHAR_WIDTH: f64 = 8.6;
/// The approximate width of a bold character, in pixels.
const BOLD_CHAR_WIDTH: f64 = 9.8;
/// A node may wait between receiving the value and forwarding it. The picture shows such a wait only if it lasts at
/// least this many microseconds.
const MIN_WAIT_US: i64 = 20_000;

/// Returns the picture as a standalone SVG document.
pub(super) fn draw(scene: &Scene, title: &str) -> String {
    let mut drawing = Drawing {
        scene,
        canvas: Canvas::new(scene.lanes.len(), scene.span.clone(), title),
    };
    for fault in &scene.faults {
        fault.draw(&mut drawing.canvas);
    }
    drawing.canvas.draw_time_ticks();
    for (index, lane) in scene.lanes.iter().enumerate() {
        drawing.draw_lane(index, lane);
    }
    for message in &scene.messages {
        drawing.draw_message(message);
    }
    for (index, lane) in scene.lanes.iter().enumerate() {
        drawing.draw_labels(index, lane);
    }
    drawing.draw_legend();
    drawing.canvas.svg.finish()
}

struct Drawing<'a> {
    scene: &'a Scene,
    canvas: Canvas,
}

impl Drawing<'_> {
    fn draw_lane(&mut self, index: usize, lane: &Lane) {
        let canvas = &mut self.canvas;
        canvas.draw_lane(index, &lane.name, &lane.note);
        let Some(received_at) = lane.received_at else {
            let start_x = canvas.x(0);
            LANES.bar(
                &mut canvas.svg,
                "never",
                index,
                start_x..RIGHT,
                2.0 * HALF_BAR_HEIGHT,
            );
            return;
        };
        let start_x = canvas.x(received_at);
        if start_x < RIGHT {
            LANES.bar(
                &mut canvas.svg,
                "has",
                index,
                start_x..RIGHT,
                2.0 * HALF_BAR_HEIGHT,
            );
        }
        if let Some(forwarded_at) = delayed_forward_time(lane) {
            let end_x = canvas.x(forwarded_at).min(RIGHT);
            LANES.bar(
                &mut canvas.svg,
                "waits",
                index,
                start_x..end_x,
                2.0 * HALF_BAR_HEIGHT,
            );
        }
    }

    /// Draws a lane's labels. This is done after the messages are drawn, so that no arrow covers a label.
    fn draw_labels(&mut self, index: usize, lane: &Lane) {
        // `across` returns the lane's y coordinate.
        let canvas = &mut self.canvas;
        let y = LANES.across(index);
        let value = &self.scene.value;
        let Some(received_at) = lane.received_at else {
            let position = ((canvas.x(0) + RIGHT) / 2.0, y + 6.0);
            let text = format!("never gets {value}");
            canvas.svg.text("never-text middle", position, &text);
            return;
        };
        let start_x = canvas.x(received_at);
        if let Some(forwarded_at) = delayed_forward_time(lane) {
            let end_x = canvas.x(forwarded_at);
            let text = format!("waits {} ms", (forwarded_at - received_at + 500) / 1000);
            let fits = end_x - start_x - 14.0 > text.len() as f64 * BOLD_CHAR_WIDTH;
            let text_y = if fits {
                y + 6.0
            } else {
                y + HALF_BAR_HEIGHT + 20.0
            };
            let position = ((start_x + end_x) / 2.0, text_y);
            canvas.svg.text("waits-text middle halo", position, &text);
        }
        if lane.is_origin {
            let request_point = canvas.point_on_lane(index, received_at);
            LANES.dot(&mut canvas.svg, "request", request_point);
            let text = format!("a client sends {value}");
            let position = (start_x - 6.0, y - HALF_BAR_HEIGHT - 10.0);
            canvas.svg.text("halo", position, &text);
        }
    }

    fn draw_message(&mut self, message: &Message) {
        let class = css_class(message.role);
        let canvas = &mut self.canvas;
        let source = canvas.point_on_lane(message.from, message.sent_at);
        if let Some(received_at) = message.received_at {
            let endpoints = [source, canvas.point_on_lane(message.to, received_at)];
            LANES.message(&mut canvas.svg, class, endpoints, LEFT..RIGHT);
        } else if message.role == Role::CarriesValue {
            // The message was lost while it carried the value. The argument `true` marks this loss with a cross.
            canvas.draw_lost_message("lost", source, message.to, true);
        } else {
            canvas.draw_lost_message(class, source, message.to, false);
        }
    }

    /// Draws the legend for the bars and for the kinds of messages in the picture.
    fn draw_legend(&mut self) {
        let canvas = &mut self.canvas;
        let y = canvas.axis_y + 42.0;
        let value = &self.scene.value;
        let bar_label = format!("has {value}");
        canvas
            .svg
            .rounded_rect("has", (LEFT, y - 12.0), (LEFT + 26.0, y + 2.0), 4.0);
        canvas.svg.text("small", (LEFT + 34.0, y), &bar_label);
        let mut x = LEFT + 34.0 + bar_label.len() as f64 * CHAR_WIDTH + 18.0;
        let entries = [
            (Role::CarriesValue, format!("message with {value}")),
            (Role::Acknowledgement, "its acknowledgement".to_owned()),
            (Role::Other, "other message".to_owned()),
        ];
        for (role, text) in entries {
            let messages = self.scene.messages.iter();
            if messages.filter(|message| message.role == role).count() == 0 {
                continue;
            }
            canvas
                .svg
                .arrow(css_class(role), (x, y - 5.0), (x + 38.0, y - 5.0));
            canvas.svg.text("small", (x + 46.0, y), &text);
            x += 46.0 + text.len() as f64 * CHAR_WIDTH + 18.0;
        }
        let has_cross =
            |message: &Message| message.role == Role::CarriesValue && message.received_at.is_none();
        if self.scene.messages.iter().any(has_cross) {
            space_time::cross(&mut canvas.svg, (x + 8.0, y - 5.0));
            canvas.svg.text("small", (x + 24.0, y), "dropped");
        }
    }
}

/// Returns the time at which the node forwarded the value. Returns `None` if the node never forwarded the value, or
/// waited less than [`MIN_WAIT_US`].
fn delayed_forward_time(lane: &Lane) -> Option<i64> {
    let received_at = lane.received_at?;
    let forwarded_at = lane.forwarded_at?;
    (forwarded_at - received_at >= MIN_WAIT_US).then_some(forwarded_at)
}

fn css_class(role: Role) -> &'static str {
    match role {
        Role::CarriesValue => "carries",
        Role::Acknowledgement => "acknowledges",
        Role::Other => "other",
    }
}
