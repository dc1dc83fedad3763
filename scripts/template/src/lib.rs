//! Challenge: @NAME@, in steps. The README explains how each step fixes a failure of the previous one.

pub mod steps;

use clap::ValueEnum;
use glomers::{AnyNode, Context};

/// The steps, in the order of the lesson. The last one is the solution.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Reply immediately.
    First,
}

impl Strategy {
    /// Creates a node that follows this strategy. `cx` knows its id, its peers and its services.
    pub fn node(self, cx: &Context) -> AnyNode {
        match self {
            Self::First => AnyNode::new(steps::first::First::new(cx)),
        }
    }
}
