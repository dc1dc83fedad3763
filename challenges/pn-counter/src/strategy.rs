//! The values of `--strategy`, in the order of the lesson.

use clap::ValueEnum;
use dissemination::Windows;
use glomers::{AnyNode, Context};

use crate::simple::Counter;
use crate::steps::changes::Changes;
use crate::steps::node::StepNode;
use crate::steps::retry::Retry;
use crate::steps::totals::Totals;
use crate::{PnCounter, ROUND};

/// What nodes send each other: the steps of the lesson, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Send each delta once. Wrong: a lost message loses the delta.
    Changes,
    /// Retry each delta until it is acknowledged. Wrong: a retry can be counted twice.
    Retry,
    /// Gossip each node's own total. Wrong: a restarted node loses its old total.
    Totals,
    /// The one-file solution: keep one total per incarnation of a node, and gossip all totals.
    #[value(alias = "merge")]
    Simple,
    /// Gossip in rounds, and send only the totals that the receiver lacks.
    Rounds,
}

impl Strategy {
    /// An alias of [`Simple`](Self::Simple).
    #[allow(non_upper_case_globals, reason = "the alias is named like a variant")]
    pub const Merge: Self = Self::Simple;

    /// Creates a node that follows this strategy.
    pub fn node(self, cx: &Context) -> AnyNode {
        match self {
            Self::Changes => AnyNode::new(StepNode(Changes::default())),
            Self::Retry => AnyNode::new(StepNode(Retry::default())),
            Self::Totals => AnyNode::new(StepNode(Totals::default())),
            Self::Simple => AnyNode::new(Counter::new(cx)),
            Self::Rounds => AnyNode::new(PnCounter::new(cx, Windows::every(ROUND))),
        }
    }
}
