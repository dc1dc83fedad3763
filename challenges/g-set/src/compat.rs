//! Public items kept for backward compatibility. Neither the lesson nor the binary uses them.

/// Implements the algorithm of the one-file solution (`simple.rs`) behind the `Step` trait.
pub mod whole {
    use std::collections::BTreeSet;
    use std::rc::Rc;

    use glomers::prelude::*;

    use crate::steps::node::{Set, Step};

    /// A gossip message with the sender's entire set.
    #[derive(Deserialize, Serialize)]
    #[serde(tag = "type", rename = "gossip")]
    pub struct Elements {
        /// All elements in the sender's replica.
        pub elements: Rc<BTreeSet<i64>>,
    }

    /// Sends the whole set to every peer, every 400 ms.
    pub struct Whole;

    impl Step for Whole {
        type Message = Elements;

        /// Does nothing when a client adds an element, because the next periodic gossip includes the element.
        fn tell(&self, _: i64, _: &Context) {}

        fn elements(&self, message: Elements, _: &Context) -> impl IntoIterator<Item = i64> {
            Rc::unwrap_or_clone(message.elements)
        }

        async fn background(&self, set: &Set, cx: &Context) {
            loop {
                cx.sleep(Duration::from_millis(400)).await;
                let elements = set.snapshot();
                let message = Elements { elements };
                for peer in cx.peers() {
                    cx.send(peer, &message);
                }
            }
        }
    }
}
