//! Public items that exist only for backward compatibility. Neither the lesson (`README.md`) nor the binary uses them.

#[deprecated(note = "use `Strategy`")]
pub mod steps;

use std::collections::BTreeSet;
use std::rc::Rc;

use crate::Strategy;
use crate::node::Set;

/// A replication strategy in which each node periodically gossips its whole set. `simple.rs` uses the same algorithm.
pub mod whole {
    use std::collections::BTreeSet;
    use std::rc::Rc;

    use glomers::prelude::*;

    use crate::node::{Set, Step};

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

        /// Does nothing. The node calls this method to tell its peers about a new element, but the next gossip message
        /// will include that element anyway.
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

impl Set {
    /// Deprecated name of [`Self::snapshot`].
    #[deprecated(since = "0.2.0", note = "renamed to `snapshot`")]
    pub fn now(&self) -> Rc<BTreeSet<i64>> {
        self.snapshot()
    }
}

impl Strategy {
    /// The former name of [`Simple`](Self::Simple).
    #[allow(non_upper_case_globals, reason = "the alias is named like a variant")]
    pub const Whole: Self = Self::Simple;
}
