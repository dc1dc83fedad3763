//! Public items that are kept for backward compatibility. Neither the lesson (`README.md`) nor the binary uses them.
//!
//! [`Strategy`] and [`Variant`] are the lists of strategies as they were released. Add a new strategy only to
//! `src/strategy.rs`.

pub mod steps;
mod variant;

use clap::ValueEnum;
use glomers::{AnyNode, Context};

pub use self::variant::Variant;

/// A broadcast strategy: either a step of the lesson or the hardened (fault-tolerant) solution. [`Variant`] offers the
/// same strategies and a few more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Send each value to all neighbors once. Wrong: a lost message is never retried.
    Flood,
    /// Retry each message until it is acknowledged.
    Retry,
    /// Use a star topology, with one central hub, instead of Maelstrom's grid.
    Star,
    /// Use a tree topology instead of the star.
    Tree,
    /// Collect values for 200 ms and send them as a batch.
    Batches,
    /// Schedule each batch to arrive at the hub just before the hub sends its own batch.
    Timed,
    /// Gossip in rounds, with no separate acknowledgements and no fixed hub.
    Rounds,
}

impl Strategy {
    /// Creates a node that follows this strategy.
    pub fn node(self, cx: &Context) -> AnyNode {
        let variant = match self {
            Self::Flood => Variant::Flood,
            Self::Retry => Variant::Retry,
            Self::Star => Variant::Star,
            Self::Tree => Variant::Tree,
            Self::Batches => Variant::Batches,
            Self::Timed => Variant::Timed,
            Self::Rounds => Variant::Rounds,
        };
        variant.node(cx)
    }
}

/// Strategies that send each value in its own message.
pub mod flood {
    use glomers::{AnyNode, Context};

    use crate::Strategy;

    /// The graph whose edges carry the values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Graph {
        /// The graph that the `topology` message describes.
        Topology,
        /// A tree with four children per node.
        Tree,
        /// A star with the cluster's first node at its center.
        Star,
    }

    /// Creates nodes that forward every value in a message of its own.
    pub struct Flood;

    impl Flood {
        /// Creates a node. With `Graph::Topology`, `should_retry` determines whether the node retries unacknowledged
        /// messages. With a tree or a star, the node always retries them.
        #[allow(clippy::new_ret_no_self, reason = "a rename would break callers")]
        pub fn new(cx: &Context, graph: Graph, should_retry: bool) -> AnyNode {
            let strategy = match graph {
                Graph::Topology if !should_retry => Strategy::Flood,
                Graph::Topology => Strategy::Retry,
                Graph::Tree => Strategy::Tree,
                Graph::Star => Strategy::Star,
            };
            strategy.node(cx)
        }
    }
}

/// A strategy that sends values in batches over a star.
pub mod batches {
    use std::time::Duration;

    use glomers::AnyNode;

    use crate::steps;
    use crate::steps::node::StepNode;

    /// Creates nodes that forward values in batches.
    pub struct Batches;

    impl Batches {
        /// Creates a node that forwards its new values once per `window`.
        #[allow(clippy::new_ret_no_self, reason = "a rename would break callers")]
        pub fn new(window: Duration) -> AnyNode {
            AnyNode::new(StepNode::new(steps::batches::Batches::every(window)))
        }
    }
}
