//! Public items that exist only for backward compatibility. Neither the lesson (`README.md`) nor the binary uses them.

/// The algorithm of `simple.rs`, in which each node periodically gossips its whole set. This version implements the
/// `Step` trait.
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

    /// The strategy that sends the whole set to every peer every 400 ms.
    pub struct Whole;

    impl Step for Whole {
        type Message = Elements;

        /// Called when a client adds an element. There is no need to tell the peers now, because the next gossip
        /// message will include the element.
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
