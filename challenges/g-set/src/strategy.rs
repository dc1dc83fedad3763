//! The values of the `--strategy` option.

use clap::ValueEnum;
use dissemination::Windows;
use glomers::{AnyNode, Context};

use crate::steps::node::StepNode;
use crate::steps::once::Once;
use crate::steps::retry::Retry;
use crate::{GSet, ROUND, simple};

/// How elements reach the other nodes. The strategies appear in the same order as in the lesson (`README.md`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Send each element once. Wrong: if a message is lost, its element never arrives.
    Once,
    /// Retry each element until it is acknowledged.
    Retry,
    /// The one-file solution: gossip the whole set periodically.
    #[value(alias = "whole")]
    Simple,
    /// Gossip in periodic rounds, but send only the elements that the receiver lacks.
    Rounds,
}

impl Strategy {
    /// Creates a node that follows this strategy.
    pub fn node(self, cx: &Context) -> AnyNode {
        match self {
            Self::Once => AnyNode::new(StepNode::from(Once)),
            Self::Retry => AnyNode::new(StepNode::from(Retry)),
            Self::Simple => AnyNode::new(simple::GSet::default()),
            Self::Rounds => AnyNode::new(GSet::new(cx, Windows::every(ROUND))),
        }
    }
}
