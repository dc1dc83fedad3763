//! Defines the values of `--strategy`. Each is a way to replicate the counter. They appear in the same order as in the
//! lesson (`README.md`).

use clap::ValueEnum;
use dissemination::Windows;
use glomers::{AnyNode, Context};

use crate::simple::Counter;
use crate::steps::changes::Changes;
use crate::steps::node::StepNode;
use crate::steps::retry::Retry;
use crate::steps::totals::Totals;
use crate::{PnCounter, ROUND};

/// How nodes replicate the counter. Each strategy is a step of the lesson.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Send each delta (the amount of an add) once. Wrong: a lost message loses the delta.
    Changes,
    /// Resend each delta until it is acknowledged. Wrong: a delta can be counted twice.
    Retry,
    /// Each node gossips the total of its own deltas. Wrong: a restart resets that total.
    Totals,
    /// The one-file solution: each node gossips all totals, and starts a new total of its own after a restart.
    #[value(alias = "merge")]
    Simple,
    /// Gossip in periodic batches (rounds), and send only the totals that the receiver lacks.
    Rounds,
}

impl Strategy {
    /// Creates a node that follows this strategy.
    pub fn node(self, cx: &Context) -> AnyNode {
        match self {
            Self::Changes => AnyNode::new(StepNode(Changes::default())),
            Self::Retry => AnyNode::new(StepNode(Retry::default())),
            Self::Totals => AnyNode::new(StepNode(Totals::default())),
            Self::Simple => AnyNode::new(Counter::new(cx)),
            Self::Rounds => PnCounter::new(cx, Windows::every(ROUND)).with_wide_reads(),
        }
    }
}
