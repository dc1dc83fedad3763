//! The values of `--strategy`, in the order of the lesson (`README.md`).

use std::time::Duration;

use clap::ValueEnum;
use glomers::{AnyNode, Context, Result};

use crate::hardened::PnCounter;
use crate::programs::{step1_changes, step2_retry, step3_totals};
use crate::simple;
use crate::watched::Watched;

/// A value of `--strategy`: a step of the lesson, or one of the two solutions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Send each delta (the amount of an add) once. Wrong: a lost message loses the delta.
    Changes,
    /// Resend each delta until it is acknowledged. Wrong: a delta can be counted twice.
    Retry,
    /// Each node gossips the total of its own deltas. Wrong: a restart resets that total.
    Totals,
    /// The simple solution: each node gossips all totals, and starts a new total of its own after a restart.
    /// A crash loses the adds that no peer has.
    Simple,
    /// The hardened solution: gossip in periodic batches (rounds), and send only the totals that the receiver lacks.
    /// Each node keeps the totals on disk, so all nodes may crash.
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
            Self::Changes => AnyNode::new(Watched {
                node: step1_changes::MyNode::new(cx),
                value_of: step1_changes::MyNode::sum,
            }),
            Self::Retry => AnyNode::new(Watched {
                node: step2_retry::MyNode::new(cx),
                value_of: step2_retry::MyNode::sum,
            }),
            Self::Totals => AnyNode::new(Watched {
                node: step3_totals::MyNode::new(cx),
                value_of: step3_totals::MyNode::sum,
            }),
            Self::Simple => AnyNode::new(simple::MyNode::new(cx)),
            Self::Hardened => AnyNode::new(PnCounter::open(cx, round)?),
        })
    }
}
