//! Kept only for backward compatibility. Read `src/programs/step2_retry.rs` instead.

use glomers::prelude::*;

use crate::node::Step;
use crate::steps::once::Element;

/// Sends each element in its own message, and retries until the message is acknowledged.
pub struct Retry;

impl Step for Retry {
    type Message = Element;

    /// Sends a newly added element to all other nodes. `deliver` retries in the background.
    fn tell(&self, element: i64, cx: &Context) {
        for peer in cx.peers() {
            cx.deliver(peer, Element { element });
        }
    }

    fn elements(&self, message: Element, _: &Context) -> impl IntoIterator<Item = i64> {
        [message.element]
    }
}
