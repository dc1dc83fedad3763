//! Public items that other crates may depend on. Neither the lesson nor the binary uses them.

/// The one-file solution as a step.
pub mod merge {
    use glomers::{Context, Node};

    use crate::simple::{Counter, Gossip};
    use crate::steps::node::{Step, narrow};

    /// A counter that stores the latest total of each incarnation of each node.
    pub type Merge = Counter;

    /// The message that carries all totals that its sender knows.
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
            narrow(self.sum()).expect("the counter fits in 64 bits")
        }

        async fn background(&self, cx: &Context) {
            Node::background(self, cx).await;
        }
    }
}
