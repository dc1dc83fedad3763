//! The values of `--strategy`.

use clap::ValueEnum;
use glomers::{AnyNode, Context};

use crate::programs::step1_first;
use crate::{hardened, simple};

/// The steps, in the order of the lesson. The last one is the default.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
#[non_exhaustive]
pub enum Strategy {
    /// Reply immediately.
    First,
    /// The one-file solution.
    Simple,
    /// The hardened solution.
    Hardened,
}

impl Strategy {
    /// Creates a node that follows this strategy. `cx` knows its id, its peers and its services.
    pub fn node(self, cx: &Context) -> AnyNode {
        match self {
            Self::First => AnyNode::new(step1_first::MyNode::new(cx)),
            Self::Simple => AnyNode::new(simple::MyNode::new(cx)),
            Self::Hardened => AnyNode::new(hardened::MyNode::new(cx)),
        }
    }
}
