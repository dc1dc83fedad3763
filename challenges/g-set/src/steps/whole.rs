//! Step 3: a state-based CRDT, which sends the whole set periodically (anti-entropy).
//!
//! No message needs an acknowledgement, because the next one includes it. But the messages grow with the set.

use std::collections::BTreeSet;
use std::rc::Rc;

use glomers::prelude::*;

use crate::steps::node::{Set, Step};

/// The time between two messages to the same node.
const PERIOD: Duration = Duration::from_millis(400);

/// The message that carries a set from node to node.
#[derive(Deserialize, Serialize)]
#[serde(tag = "type", rename = "gossip")]
pub struct Elements {
    /// All elements that the sender knows.
    pub elements: Rc<BTreeSet<i64>>,
}

/// Sends the whole set to every peer.
pub struct Whole;

impl Step for Whole {
    type Message = Elements;

    fn tell(&self, _: i64, _: &Context) {}

    fn elements(&self, message: Elements, _: &Context) -> impl IntoIterator<Item = i64> {
        Rc::unwrap_or_clone(message.elements)
    }

    async fn background(&self, set: &Set, cx: &Context) {
        loop {
            cx.sleep(PERIOD).await;
            let elements = set.now();
            let message = Elements { elements };
            for peer in cx.peers() {
                cx.send(peer, &message);
            }
        }
    }
}
