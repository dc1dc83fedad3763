//! Step 2 of the lesson: an operation-based CRDT that resends each element until the receiver acknowledges it.
//!
//! An element may arrive twice, which is harmless because insertion is idempotent. Each element costs two messages per
//! peer: the element itself and the acknowledgement.

use glomers::prelude::*;

use crate::steps::node::Step;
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
