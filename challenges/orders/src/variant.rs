//! The values of `--strategy`.

use clap::ValueEnum;
use clap::builder::PossibleValue;
use glomers::{AnyNode, Context, Result};
use raft::Disk;

use crate::hardened::archive::Files;
use crate::{Options, Strategy, simple};

/// A value of `--strategy`. Callers may match on [`Strategy`] exhaustively, so the one-file solution cannot be added there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Variant {
    /// A step of the lesson. The last step is the hardened solution.
    Step(Strategy),
    /// The one-file solution.
    Simple,
}

impl ValueEnum for Variant {
    /// The hardened solution comes last, where the book expects it.
    fn value_variants<'a>() -> &'a [Self] {
        &[
            Self::Step(Strategy::OneNode),
            Self::Step(Strategy::Bully),
            Self::Step(Strategy::Ring),
            Self::Step(Strategy::OneLog),
            Self::Step(Strategy::Parts),
            Self::Simple,
            Self::Step(Strategy::Sharded),
        ]
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        match self {
            Self::Step(step) => step.to_possible_value(),
            Self::Simple => Some(
                PossibleValue::new("simple")
                    .help("The one-file solution: all nodes share one log in lin-kv"),
            ),
        }
    }
}

impl Variant {
    /// Creates a node of this variant. The arguments and errors are those of [`Strategy::node`].
    pub fn node<D: Disk, F: Files>(
        self,
        cx: &Context,
        storage: impl FnOnce() -> Result<(D, F)>,
        options: &Options,
    ) -> Result<AnyNode> {
        match self {
            Self::Step(strategy) => strategy.node(cx, storage, options).map(AnyNode::new),
            Self::Simple => Ok(AnyNode::new(simple::Orders::default())),
        }
    }
}
