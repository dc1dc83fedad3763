//! The steps of the lesson by name.

use clap::ValueEnum;
use dissemination::Windows;
use glomers::{AnyNode, Context};

use crate::steps::node::StepNode;
use crate::steps::once::Once;
use crate::steps::retry::Retry;
use crate::steps::whole::Whole;
use crate::{GSet, ROUND};

/// How elements reach the other nodes: the steps of the lesson, in its order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Send each element once. Wrong: a lost message loses the element.
    Once,
    /// Retry each element until it is acknowledged.
    Retry,
    /// Gossip the whole set periodically.
    Whole,
    /// Gossip in rounds, and send only the elements that the receiver lacks.
    Rounds,
}

impl Strategy {
    /// Creates a node that follows this strategy.
    pub fn node(self, cx: &Context) -> AnyNode {
        match self {
            Self::Once => AnyNode::new(StepNode::from(Once)),
            Self::Retry => AnyNode::new(StepNode::from(Retry)),
            Self::Whole => AnyNode::new(StepNode::from(Whole)),
            Self::Rounds => AnyNode::new(GSet::new(cx, Windows::every(ROUND))),
        }
    }
}
