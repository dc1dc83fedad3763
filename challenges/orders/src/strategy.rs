//! The values of `--strategy`, in the order of the lesson (`README.md`).

use clap::ValueEnum;
use clap::builder::PossibleValue;
use glomers::{AnyNode, Context, Result};
use raft::Disk;

use crate::hardened::archive::Files;
use crate::{Options, Orders, simple};

/// How the shop replicates its stock and commits orders. Each strategy is a step of the lesson.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// One node holds all the stock. The shop is unavailable if that node dies.
    OneNode,
    /// The node with the highest ID is the primary, and the others are backups. Wrong: a partition causes split brain.
    Bully,
    /// Each shard's primary is its first live replica. Wrong: a partition causes split brain.
    Ring,
    /// Three nodes use Raft to replicate one log of all orders.
    OneLog,
    /// Each shard has a Raft log and sells its products independently. Wrong: an order can be partly filled.
    Parts,
    /// The hardened solution: each shard reserves its products, and an order needs all of its reservations.
    #[value(name = "hardened", alias = "sharded")]
    Sharded,
}

impl Strategy {
    /// Creates a node that follows this strategy.
    ///
    /// The `storage` callback returns a disk for the Raft logs and an archive for old orders. Only the Raft-based
    /// strategies call it.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is unreadable or corrupt.
    pub fn node<D: Disk, F: Files>(
        self,
        cx: &Context,
        storage: impl FnOnce() -> Result<(D, F)>,
        options: &Options,
    ) -> Result<Orders> {
        match self {
            Self::OneNode => Ok(Orders::one_node(cx, options)),
            Self::Bully => Ok(Orders::bully(cx, options)),
            Self::Ring => Ok(Orders::ring(cx, options)),
            Self::OneLog => {
                let single_shard_options = Options {
                    shards: 1,
                    ..options.clone()
                };
                let (disk, files) = storage()?;
                Orders::sharded(cx, disk, files, &single_shard_options)
            }
            Self::Parts => {
                let (disk, files) = storage()?;
                Orders::in_parts(cx, disk, files, options)
            }
            Self::Sharded => {
                let (disk, files) = storage()?;
                Orders::sharded(cx, disk, files, options)
            }
        }
    }
}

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
        self.create(Box::new(|strategy| strategy.node(cx, storage, options)))
    }

    /// This function is not generic, so the nodes are compiled once, and not in every crate that creates one.
    fn create(self, step: Box<dyn FnOnce(Strategy) -> Result<Orders> + '_>) -> Result<AnyNode> {
        match self {
            Self::Step(strategy) => step(strategy).map(AnyNode::new),
            Self::Simple => Ok(AnyNode::new(simple::Orders::default())),
        }
    }
}
