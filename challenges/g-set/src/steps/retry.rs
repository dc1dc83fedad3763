//! Step 2: an operation-based CRDT, which retries every element until it is acknowledged.
//!
//! An element may arrive twice, which is harmless because insertion is idempotent. Each element costs two messages per
//! peer.

use glomers::prelude::*;

use crate::steps::node::Step;
use crate::steps::once::Element;

/// Sends each element in its own message, and retries until the message is acknowledged.
pub struct Retry;

impl Step for Retry {
    type Message = Element;

    /// Sends a client's new element to all other nodes, with retries.
    fn tell(&self, element: i64, cx: &Context) {
        for peer in cx.peers() {
            cx.deliver(peer, Element { element });
        }
    }

    fn elements(&self, message: Element, _: &Context) -> impl IntoIterator<Item = i64> {
        [message.element]
    }
}
