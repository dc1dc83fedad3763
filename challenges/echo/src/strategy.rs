//! The values of `--strategy`, in the order of the lesson (`README.md`).

use clap::ValueEnum;
use glomers::{AnyNode, Error, Result};

use crate::{Echo, simple};

/// A value of `--strategy`: a step of the lesson, or one of the two solutions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Read and write JSON lines by hand. Wrong, because unknown request types get no reply.
    ByHand,
    /// The simple solution, which uses the glomers runtime.
    Simple,
    /// The same node, but faster, and it returns numbers of any length unchanged.
    #[value(alias = "runtime")]
    Hardened,
}

impl Strategy {
    /// Creates a node that follows this strategy.
    ///
    /// # Errors
    ///
    /// Returns an error for [`ByHand`](Self::ByHand), which does not use the runtime. Call
    /// [`by_hand::run`](crate::by_hand::run) instead.
    pub fn node(self) -> Result<AnyNode> {
        match self {
            Self::ByHand => Err(Error::not_supported("by-hand does not use the runtime")),
            Self::Simple => Ok(AnyNode::new(simple::Echo)),
            Self::Hardened => Ok(AnyNode::new(Echo)),
        }
    }
}
