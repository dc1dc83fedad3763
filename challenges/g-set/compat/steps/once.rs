//! Kept only for backward compatibility. Read `src/programs/step1_once.rs` instead.

use glomers::prelude::*;

use crate::node::Step;

/// A gossip message with a single element.
#[derive(Deserialize, Serialize)]
#[serde(tag = "type", rename = "gossip")]
pub struct Element {
    /// The element.
    pub element: i64,
}

/// Sends each element in its own message, without retries.
pub struct Once;

impl Step for Once {
    type Message = Element;

    /// Sends a newly added element to all other nodes.
    fn tell(&self, element: i64, cx: &Context) {
        for peer in cx.peers() {
            cx.send(peer, &Element { element });
        }
    }

    fn elements(&self, message: Element, _: &Context) -> impl IntoIterator<Item = i64> {
        [message.element]
    }
}
