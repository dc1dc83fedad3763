//! Public items kept for backward compatibility. Neither the binary nor the lesson in `README.md` uses them.

/// Adapts the one-file solution (`simple.rs`) to `Step`, the trait that the lesson's intermediate solutions implement.
pub mod merge {
    use glomers::{Context, Node};

    use crate::simple::{Counter, Gossip};
    use crate::steps::node::{Step, try_into_i64};

    /// A counter that stores a separate total for each *incarnation* of each node. A node begins a new incarnation
    /// whenever it restarts. `Merge` is an old name for `Counter`.
    pub type Merge = Counter;

    /// A gossip message. It contains every total that the sender knows. `Known` is an old name for `Gossip`.
    pub type Known = Gossip;

    impl Step for Merge {
        type Message = Known;

        fn add(&self, delta: i64, _: &Context) {
            Counter::add(self, delta);
        }

        fn receive(&self, gossip: Known, _: &Context) {
            self.merge(gossip);
        }

        fn value(&self) -> i64 {
            try_into_i64(self.sum()).expect("the counter fits in 64 bits")
        }

        async fn background(&self, cx: &Context) {
            Node::background(self, cx).await;
        }
    }
}
