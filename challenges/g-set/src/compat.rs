//! Public items that other crates may depend on. Neither the lesson nor the binary uses them.

/// The algorithm of the one-file solution as a step.
pub mod whole {
    use std::collections::BTreeSet;
    use std::rc::Rc;

    use glomers::prelude::*;

    use crate::steps::node::{Set, Step};

    /// The message that carries a set from node to node.
    #[derive(Deserialize, Serialize)]
    #[serde(tag = "type", rename = "gossip")]
    pub struct Elements {
        /// All elements that the sender knows.
        pub elements: Rc<BTreeSet<i64>>,
    }

    /// Sends the whole set to every peer, every 400 ms.
    pub struct Whole;

    impl Step for Whole {
        type Message = Elements;

        fn tell(&self, _: i64, _: &Context) {}

        fn elements(&self, message: Elements, _: &Context) -> impl IntoIterator<Item = i64> {
            Rc::unwrap_or_clone(message.elements)
        }

        async fn background(&self, set: &Set, cx: &Context) {
            loop {
                cx.sleep(Duration::from_millis(400)).await;
                let elements = set.now();
                let message = Elements { elements };
                for peer in cx.peers() {
                    cx.send(peer, &message);
                }
            }
        }
    }
}
