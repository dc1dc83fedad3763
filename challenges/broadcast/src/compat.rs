//! Public items that are kept for backward compatibility. Neither the lesson nor the binary uses them.
//!
//! Callers may match on [`Strategy`] exhaustively, so new strategies go into [`Variant`].

use clap::ValueEnum;
use glomers::{AnyNode, Context};

use crate::Variant;

/// The steps of the lesson and the hardened solution. [`Variant`] has these and the one-file solution.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Send each value to all neighbors once. Wrong: a lost message loses the value.
    Flood,
    /// Retry each message until it is acknowledged.
    Retry,
    /// Use a star topology instead of the grid.
    Star,
    /// Use a tree topology, a variant of the star.
    Tree,
    /// Collect values for 200 ms and send them as a batch.
    Batches,
    /// Time each batch to arrive just before the hub sends its own.
    Timed,
    /// Gossip in rounds, without separate acknowledgements or a fixed hub.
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
        /// A star around the first node of the list.
        Star,
    }

    /// Creates nodes that forward every value in a message of its own.
    pub struct Flood;

    impl Flood {
        /// Creates a node. `retries` applies only to `Graph::Topology`. With a tree or a star, the node always retries
        /// until it gets an acknowledgement.
        #[allow(clippy::new_ret_no_self, reason = "a rename would break callers")]
        pub fn new(cx: &Context, graph: Graph, retries: bool) -> AnyNode {
            let strategy = match graph {
                Graph::Topology if !retries => Strategy::Flood,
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
