//! The values of `--strategy`, in the order of the lesson (`README.md`).

use std::time::Duration;

use clap::ValueEnum;
use glomers::{AnyNode, Context, Result};

use crate::hardened::GSet;
use crate::programs::{step1_once, step2_retry};
use crate::simple;
use crate::watched::Watched;

/// A value of `--strategy`: a step of the lesson, or one of the two solutions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Send each element once. Wrong: if a message is lost, its element never arrives.
    Once,
    /// Retry each element until it is acknowledged.
    Retry,
    /// The simple solution: gossip the whole set periodically. A crash loses the elements that no peer has.
    Simple,
    /// The hardened solution: gossip in periodic rounds, but send only the elements that the receiver lacks.
    /// Each node keeps its elements on disk, so all nodes may crash.
    #[value(alias = "rounds")]
    Hardened,
}

impl Strategy {
    /// Creates a node that follows this strategy. Only the hardened solution uses `round`, the interval
    /// between its gossip rounds.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk cannot be read or its contents are damaged.
    pub fn node(self, cx: &Context, round: Duration) -> Result<AnyNode> {
        Ok(match self {
            Self::Once => AnyNode::new(Watched {
                node: step1_once::MyNode::new(cx),
                elements_of: |node| &node.elements,
            }),
            Self::Retry => AnyNode::new(Watched {
                node: step2_retry::MyNode::new(cx),
                elements_of: |node| &node.elements,
            }),
            Self::Simple => AnyNode::new(simple::MyNode::new(cx)),
            Self::Hardened => AnyNode::new(GSet::open(cx, round)?),
        })
    }
}
